#!/usr/bin/perl

# Without queues_redis_replicas, in standalone mode: sends wait only while a
# replica is in sync. replicas_failover.t has the failovers.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Fencing qw/node sends awaited/;
use NgxQueues::Findings 'findings';
use NgxQueues::Process qw/spawn spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Shards qw/bodies connections send_status/;
use NgxQueues::Wait;

my $primary = NgxQueues::RedisServer->new(port => 1);
my $server = node($primary, 'queues_redis_timeout 120s;');
my $queue = NgxQueues::Queue->new($server);

sub listed {
    my ($pattern) = @_;

    wait_for { $primary->command(qw/INFO replication/) =~ $pattern }
        or die "the primary does not list $pattern\n";

    return;
}

# A diagnostics request makes the worker inspect Redis.

sub inspect { return findings($server) }

sub needs_no_wait {
    my ($name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $waits = $primary->calls('wait');

    return is(send_status($queue) . ' ' . $primary->calls('wait'), "201 $waits",
              "$name: a send needs no WAIT");
}

subtest 'without replicas' => sub {
    my $monitor = $primary->client;

    $monitor->call('MONITOR');
    inspect();
    needs_no_wait('after an inspection');
    is(connections($primary), 'commands hints', 'there is no third connection');

    sleep 1;    # two periods of the polling
    $primary->command(qw/ECHO done/);

    my $commands = '';

    $commands .= $monitor->get . "\n" while $commands !~ /"ECHO"/;
    unlike($commands, qr/"INFO" "replication"|"ROLE"|ngxq:round/,
           'and no polling');
};

subtest 'a backup is no replica' => sub {
    my $dir = temp_dir();
    my @cli = ({ out => "$dir/out" }, 'redis-cli', $primary->where);

    # This one stays online and never reports an offset.

    my @backups = spawn(@cli, '--replica');

    listed(qr/port=0,state=online/);
    $primary->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    push @backups, spawn(@cli, '--rdb', "$dir/dump.rdb");
    listed(qr/port=0,state=wait_bgsave/);

    $server->reload(drained => 30);
    needs_no_wait('a new worker');
    is(connections($primary), 'commands hints', 'there is no third connection');

    NgxQueues::Process::stop($_, 'KILL', 10) for @backups;
    $primary->command(qw/CONFIG SET rdb-key-save-delay 0/);
    $primary->restart;
    $server->reload(drained => 30);
    $queue = NgxQueues::Queue->new($server);
};

subtest 'a replica in its first sync' => sub {

    # 2,000 keys at 0.1 s each keep it loading.

    $primary->command(MSET => map { ("ngxq:pad$_" => 'x' x 2000) } 1 .. 2000);
    $primary->command(qw/CONFIG SET rdbcompression no/);

    my $loading = NgxQueues::RedisServer->new(port => 1, config => [
        qw/--key-load-delay 100000 --loading-process-events-interval-bytes
           1024/ ]);

    $loading->follow($primary);
    listed(qr/state=online/);
    send_status($queue);
    inspect();
    needs_no_wait('while it loads');
    $loading->kill;
    $primary->command(DEL => map { "ngxq:pad$_" } 1 .. 2000);
};

subtest 'sends keep their order when the last replica dies' => sub {
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
    my $fifo = NgxQueues::Queue->new($server, kind => 'fifo');
    my $client = $fifo->client;
    my (@requests, $blocked);

    # The worker has read a request once it has responded to a later one.

    my $send = sub {
        my ($body) = @_;

        push @requests, $client->start(POST => $fifo->path('/messages'),
            { body => $body, groupId => 'g', deduplicationId => $body },
            fresh => 1, timeout => 60);
        $client->get($fifo->path, fresh => 1);
    };

    ok(wait_for(sub { awaited($queue, $primary) == 1 }), 'a new replica counts');

    $replica->command(qw/CLIENT PAUSE 120000 WRITE/);
    $send->('first');
    wait_for {
        ($blocked) = $primary->command(qw/CLIENT LIST/)
                     =~ /^id=(\d+) .* name=ngx_queues-sends.* flags=b/m
    } or die "no send waits\n";
    $send->('second');

    $replica->kill;
    ok(wait_for(sub {
        $server->error_log =~ /\[error\].* no longer wait .* 0 of 1 are in sync/
    }), 'the default log level shows that it has stopped counting');
    $send->('third');

    my $waits = $primary->calls('wait');

    $primary->command(qw/CLIENT UNBLOCK/, $blocked);
    is(join(' ', map { $_->{status} } $client->wait_all(\@requests, 60)),
       '201 201 201', 'no send fails');
    is(bodies($fifo->receive(maxMessages => 10)), 'first second third',
       'none overtakes another');
    cmp_ok($primary->calls('wait'), '<=', $waits + 1, 'the others get no WAIT');
    needs_no_wait('afterwards');
};

subtest 'a replica that is behind' => sub {
    my ($fast, $slow) = map {
        NgxQueues::RedisServer->new(port => 1, replica_of => $primary)
    } 1, 2;
    my $address = $slow->tcp_address;

    ok(wait_for(sub { awaited($queue, $primary) == 2 }), 'both replicas count');
    $server->configure(http => 'queues_redis_timeout 4s;', accept => 'no_aof');
    $server->reload(drained => 30);

    $slow->command(qw/CLIENT PAUSE 120000 WRITE/);

    my $response = $queue->post('/messages', { body => 'x' });

    is($response->{status}, 503, 'the send is not confirmed');
    cmp_ok($response->{time}, '>', 3.79, 'within 95% of queues_redis_timeout');
    like($response->{body},
         qr/replica \Q$address\E is behind.*may be stored\. Retry.*queues_redis_replicas off;/,
         'the error names that replica, and the directive');

    $slow->command(qw/CLIENT UNPAUSE/);
    sends($queue, 'sends resume when it has caught up');
    $server->reload(drained => 30);
    like(join('', map { $_->{message} } findings($server, 'replica_lag')),
         qr/last minute, replica \Q$address\E /, 'other workers still report it');
};

$server->finish;

subtest 'a denied INFO' => sub {
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
    my $password = temp_dir() . '/password';

    spurt($password, "sesame\n", 0600);
    $primary->command(qw/ACL SETUSER queues on >sesame ~* &* +@all -info/);

    $server = node($primary, "queues_redis_user queues;
        queues_redis_password_file $password; queues_redis_accept no_info;");
    $queue = NgxQueues::Queue->new($server);
    is(awaited($queue, $primary), 1, 'ROLE shows the replica to the first send');

    $primary->command(qw/ACL SETUSER queues -role/);
    $server->reload(drained => 30);
    needs_no_wait('if ROLE is denied too');

    $primary->command(qw/ACL SETUSER queues +info/);
    inspect();
    is(awaited($queue, $primary), 1, 'granting INFO needs no reload');
    $server->finish;
};

done_testing;
