#!/usr/bin/perl

# "Managed services" of docs/install/support.md: on a Redis with a service's traits,
# the page's lines lead to a stored message.

use strict;
use warnings;

use Test::More;

use NgxQueues::ManagedProxy;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisServer;
use NgxQueues::Restarts 'skips_denied_writes';
use NgxQueues::Server;
use NgxQueues::Tls;

my $PASSWORD = 'PASSWORD';
my @VOLATILE = (policy => 'volatile-lru');

# "missing" commands are unknown to the server, and "denied" ones get NOPERM.
# t/redis imitates the other traits: ElastiCache's failover by DNS, its tokens and
# Azure's, Memorystore's private CA, and Azure's nodes that are announced by IP address.

my %SERVICES = (
    'Amazon ElastiCache'  => { missing => ['CONFIG'], @VOLATILE },
    'Durable ElastiCache' => { missing => ['CONFIG'], tls => 1, cluster => 1 },
    'Amazon MemoryDB'     => { missing => ['CONFIG'], tls => 1, cluster => 1, user => 1 },
    'Google Memorystore'  => { denied => [qw/config acl/], aof => 1, @VOLATILE },
    'Azure Managed Redis' => { missing => ['CONFIG'], aof => 1, tls => 1, proxy => 1, @VOLATILE },
    'Redis Cloud'         => { missing => ['CONFIG'], aof => 1, proxy => 1, @VOLATILE },
    'Heroku'              => { missing => ['CONFIG'], aof => 1, self_signed => 1 },
    'Aiven'               => { missing => [qw/CONFIG ACL/], tls => 1, user => 1 },
    'OCI Cache'           => { missing => ['ACL'], tls => 1 },
    'Upstash'             => { missing => ['SSUBSCRIBE'], tls => 1 },
);

my $tls = NgxQueues::Tls->new;
my $password_file = temp_dir() . '/password';

spurt($password_file, $PASSWORD, oct 600);

my ($services, $conditions) = slurp("$NgxQueues::Process::top/docs/install/support.md")
    =~ /^\| (?:Service|If) \|.*\n.*\n((?:\|.*\n)+)/mg;

sub lines_of {
    my ($table, $text) = @_;

    my @rows = grep { /^\| [^|]*\Q$text/ } split /^/, $table;

    die scalar @rows, " rows have \"$text\"\n" if @rows != 1;

    return map { s/USER/queues/r } $rows[0] =~ /`(queues_[^`]+;)`/g;
}

# Returns the primary, the address for nginx, and what must stay alive.

sub imitate {
    my (%traits) = @_;

    my @rules = ('on', ">$PASSWORD", qw/~* &* +@all/, map { "-$_" } @{ $traits{denied} // [] });
    my $file = temp_dir() . '/redis.conf';

    spurt($file, join "\n", 'maxmemory 100mb', 'maxmemory-policy ' . ($traits{policy} // 'noeviction'),
                 (map { qq{rename-command $_ ""} } @{ $traits{missing} // [] }),
                 'user ' . ($traits{user} ? 'queues' : 'default') . " @rules");

    my @options = (password => $PASSWORD, config => ['--include', $file], aof => $traits{aof});

    if ($traits{cluster}) {
        my $cluster = NgxQueues::RedisCluster->new(@options, shards => 1, replicas => 1, tls => $tls);

        return ($cluster->primaries, $cluster->address, $cluster);
    }

    my $certificate = $traits{self_signed} ? $tls->self_signed('other.test') : $traits{tls} && $tls->files('127.0.0.1');
    my $primary = NgxQueues::RedisServer->new(@options, port => 1, tls => $certificate);
    my $replica = NgxQueues::RedisServer->new(password => $PASSWORD, port => 1, replica_of => $primary);

    return ($primary, ($traits{self_signed} ? 'rediss://' : '') . $primary->tcp_address, $replica) if !$traits{proxy};

    my $proxy = NgxQueues::ManagedProxy->new($primary, tls => $certificate);

    return ($primary, $proxy->address, [ $replica, $proxy ]);
}

# Returns the response to a send, and the bodies in the queue afterwards.

sub send_with {
    my ($address, @lines) = @_;

    # The test's CA stands in for a public one.

    push @lines, 'queues_redis_trusted_certificate ' . $tls->ca . ';' if grep { /_tls on/ } @lines;

    my $server = NgxQueues::Server->new(redis => 0, accept => '',
        http => "queues_redis $address; queues_redis_password_file $password_file; @lines");
    my $queue = NgxQueues::Queue->new($server, name => 'q' . $server->port);
    my $response = $queue->post('/messages', { body => 'stored' });
    my $bodies = join ' ', map { $_->{body} } @{ $queue->get('/messages')->{json}{messages} };

    $server->finish;

    return ($response, $bodies);
}

sub stores_ok {
    my ($address, @lines) = @_;

    my ($response, $bodies) = send_with($address, @lines);

    return is("$response->{status} $bodies", '201 stored', "a message is stored with: @lines") || diag($response->{body});
}

sub rejects_ok {
    my ($address, $fix, @lines) = @_;

    my ($response, $bodies) = send_with($address, @lines);

    return like("$response->{status} [$bodies] $response->{body}", qr/^503 \[\] .*$fix/, "a send needs $fix");
}

is(scalar(split /^/, $services), scalar keys %SERVICES, 'every service is imitated');

for my $name (sort keys %SERVICES) {
    subtest $name => sub {
        my @lines = lines_of($services, $name);
        my ($primary, $address, $others) = imitate(%{ $SERVICES{$name} });

        rejects_ok($address, 'no_aof', grep { !/_accept/ } @lines) if !$SERVICES{$name}{aof};
        rejects_ok($address, 'hidden_replicas', grep { !/_replicas/ } @lines) if $SERVICES{$name}{proxy};
        stores_ok($address, @lines);
        is(!!$primary->calls('wait'), !$SERVICES{$name}{cluster}, 'it waits for the replica, unless the service has a log');
    };
}

subtest 'a service that denies WAIT' => sub {
    my ($primary, $address, $replica) = imitate(aof => 1, denied => [qw/config wait/]);

    rejects_ok($address, 'queues_redis_replicas off');
    stores_ok($address, lines_of($conditions, '`WAIT`'));
};

subtest 'a user without ACL DRYRUN' => sub {
    my ($primary, $address, $replica) = imitate(aof => 1, user => 1, denied => [qw/config acl/]);
    my @login = lines_of($conditions, 'Entra ID');

    rejects_ok($address, 'default_user', @login) if skips_denied_writes($primary);
    stores_ok($address, @login, lines_of($conditions, '`ACL DRYRUN`'));
};

done_testing;
