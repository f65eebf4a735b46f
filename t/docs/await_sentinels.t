#!/usr/bin/perl

# The role that src/systemd/queues-await-failover takes from the sentinels. They hold no
# election here: t/systemd/sentinel_restarts.t has that.

use strict;
use warnings;

use Test::More;

use NgxQueues::AwaitFailover;
use NgxQueues::Process qw/free_port slurp spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my @DOWN = map { '127.0.0.1:' . free_port() } 1, 2;
my $conf = temp_dir() . '/redis.conf';

sub run { return NgxQueues::AwaitFailover->new(@_) }
sub server { return NgxQueues::RedisServer->new(port => 1, @_) }
sub addresses { return join ' ', map { $_->tcp_address } @_ }

sub outcome {
    my $run = run(@_);

    return $run->waits ? 'waits' : $run->status . $run->log;
}

# A sentinel that knows no other, and starts no failover by itself

sub sentinel {
    my ($primary, @lines) = @_;

    my $file = temp_dir() . '/sentinel.conf';

    spurt($file, join "\n", 'sentinel monitor queues ' . $primary =~ s/:/ /r . ' 2',
                            'sentinel down-after-milliseconds queues 600000', @lines, '');

    return server(file => $file, config => ['--sentinel']);
}

subtest 'bad input' => sub {
    like(outcome(\@DOWN, SENTINELS => ' '), qr/\A1.*SENTINELS is empty/, 'no sentinels');
    like(outcome(\@DOWN, SENTINELS => join ',', @DOWN), qr/\A1.*sentinel 1 is not HOST:PORT/, 'a list with commas');
    like(outcome(\@DOWN, SENTINELS => $DOWN[0], REDIS_CONF => $_), qr/\A1.*"$_" is not .* correct REDIS_CONF/, "REDIS_CONF='$_'")
        for '', temp_dir(), temp_dir() . '/missing';
};

subtest 'an old primary' => sub {
    my ($own, $new) = @DOWN;
    my ($stale, @current) = map { sentinel($_) } $own, $new, $new;
    my %env = (REDIS_CONF => $conf, SENTINELS => addresses($stale, @current));

    spurt($conf, 'replicaof no one');
    is(outcome(\@DOWN, %env, SENTINELS => addresses($stale)), '0', 'the one that the sentinels name starts immediately');
    $_->kill for @current;

    my $run = run(\@DOWN, %env);

    ok($run->waits(qr/a majority of the sentinels.* names $own; .* names none \(Could not connect/), 'it waits for a majority');
    $current[0]->start;
    ok($run->waits(qr/ names $own; \S+ names $new; /), 'that agrees');
    is(slurp($conf), 'replicaof no one', 'and changes nothing until then');

    $stale->kill;
    $current[1]->start;
    like($run->status . $run->log, qr/\A0.*starting as a replica of $new$/ms, 'it follows their primary, even if that is down');
    is(join(':', @{ server(file => $conf)->command('ROLE') }[ 0 .. 2 ]), "slave:$new", 'and so does Redis');
    is(outcome(\@DOWN, %env, SENTINELS => addresses($stale)), '0', 'a replica needs no sentinel');

    spurt($conf, '');
    like(outcome([ $own, addresses($stale) ], %env), qr/\A1.*the sentinels name $new, which is not an argument/, 'an unknown primary');
    ok(run(\@DOWN, %env, SENTINEL_NAME => 'other')->waits(qr/does not monitor "other"; correct SENTINEL_NAME/), 'a wrong name');

    $_->command(qw/ACL SETUSER watcher on >its-own +sentinel|master +sentinel|get-master-addr-by-name/) for @current;
    $_->command(qw/ACL SETUSER default >right/) for @current;
    $run = run(\@DOWN, %env, REDISCLI_AUTH => 'secret');
    ok($run->waits(qr/rejects the login; correct SENTINEL_AUTH/), 'a wrong password');
    unlike($run->log, qr/secret/, 'which is not logged');

    for ([ REDISCLI_AUTH => 'right', REDIS_CLI_OPTIONS => '--user of-redis' ],
         [ SENTINEL_USER => 'watcher', SENTINEL_AUTH => 'its-own', REDISCLI_AUTH => 'secret' ])
    {
        spurt($conf, '');
        like(outcome(\@DOWN, %env, @$_), qr/\A0.*as a replica/, "a login with $_->[0]");
    }
};

subtest 'a failover that has not ended' => sub {
    my $primary = $DOWN[0];
    my ($chosen, $other) = (server(config => [ '--replicaof', split /:/, $primary ]), server());

    spurt($conf, '');

    # This sentinel cannot promote the replica, so another primary stands for it until the test does.

    my $sentinel = sentinel($primary, 'sentinel known-replica queues 127.0.0.1 ' . $chosen->port,
                            'sentinel rename-command queues SLAVEOF ECHO');

    wait_for { $sentinel->cli(qw/SENTINEL FAILOVER queues/) =~ /^OK/ } 30;

    my $run = run([ $primary, $chosen, $other ], REDIS_CONF => $conf, SENTINELS => addresses($sentinel));

    ok($run->waits(qr/a majority/), 'it waits, although the sentinel still names it');
    $chosen->follow(undef);
    is($run->status . slurp($conf), "0\nreplicaof 127.0.0.1 ${\ $chosen->port}\n", 'and then follows the new primary');
};

done_testing;
