#!/usr/bin/perl

# Behind a proxy that hides the replicas or maxmemory, or rejects WAIT, no send is confirmed and then lost.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Findings qw/findings risks/;
use NgxQueues::ManagedProxy;
use NgxQueues::RedisServer;
use NgxQueues::Unsafe qw/safe_redis site refusal failing apply_directives bodies health $JOBS/;
use NgxQueues::Wait;

sub errors { my ($site) = @_; return join ' ', map { $_->{check} } findings($site, 'error') }

# Returns the site, the proxy, the primary and the replica.

sub service {
    my (%options) = @_;

    my $primary = safe_redis(qw/--maxmemory 100mb/);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
    my $proxy = NgxQueues::ManagedProxy->new($primary);

    return (site(0, %options, http => 'queues_redis ' . $proxy->address . '; ' . ($options{http} // '')),
            $proxy, $primary, $replica);
}

subtest 'a placeholder instead of the replica' => sub {
    my ($site, $proxy, $primary, $replica) = service();
    my $text = refusal($site);

    is(failing($text), 'hidden_replicas', 'a send is rejected');
    like($text, qr/`queues_redis_replicas 1 2s;`.*`queues_redis_replicas off;`/, 'with both choices');
    is(bodies($site), '', 'and is not stored');
    is(errors($site), 'hidden_replicas', 'doctor reports it');
    is(risks($site)->{hidden_replicas}, 1, 'so do the metrics');
    is(health($site), 503, 'and the health check');

    apply_directives($site, $text, qr/ 1 2s/);
    is(refusal($site, 'replicated'), '', 'the first choice lets sends pass');
    like($replica->cli(qw/KEYS ngxq:*:m:*/), qr/:m:/, 'once the replica has them');
    is(errors($site), '', 'doctor has no error');

    $replica->stop;
    like(refusal($site), qr/Too few replicas confirmed/, 'without the replica, none is confirmed');

    $site->configure(http => $site->{http} =~ s/queues_redis_replicas.*//r);
    apply_directives($site, $text, qr/ off/);
    is(refusal($site), '', 'unless the second choice accepts that');
    $site->finish;
};

subtest 'the offset of the placeholder' => sub {
    my $timers = NgxQueues::Clock->new(monotonic => 1);
    my ($site, $proxy, $primary, $replica) = service(http => 'queues_redis_replicas 1 2s;', timers => $timers);

    # A replica is behind if it lacks what the primary had two samples earlier.

    for (1 .. 3) {
        wait_for { !refusal($site) };
        findings($site);
        $timers->advance(6);
    }

    is(scalar findings($site, 'replica_lag'), 0, 'is no lag');
    $site->finish;
};

subtest 'waiting for all replicas' => sub {
    my ($site, $proxy, $primary, $replica) = service(http => 'queues_redis_replicas all 1s;');

    ok(wait_for(sub { !refusal($site) }), 'sends pass');
    is(errors($site), '', 'and doctor does not call them paused');
    like((findings($site, 'few_replicas'))[0]{message}, qr/count is 1,/, 'the placeholder counts as one replica');

    $replica->stop;
    like(refusal($site), qr/Too few replicas confirmed/, 'without the replica, none is confirmed');
    is(scalar findings($site, 'replica_lag'), 1, 'which doctor reports');
    $site->finish;
};

subtest 'a proxy that rejects WAIT' => sub {
    my ($site, $proxy, $primary, $replica) = service(http => 'queues_redis_replicas 1 2s;', workers => 4);

    is(refusal($site, 'before'), '', 'sends pass at first');

    $proxy->reject('WAIT');
    like(refusal($site, 'unconfirmed'), qr/Retry the request/, 'the first error leaves the outcome open');

    # Each of these has its own connection, so they reach several workers.

    my @retries = map { $site->client->start(POST => "$JOBS/messages", { body => 'retry' }) } 1 .. 40;

    is(scalar(grep { $_->{json}{message} =~ /Redis denies WAIT.*`queues_redis_replicas off;`/ }
              map { $_->{client}->wait_all([$_], 60) } @retries), 40, 'the retries get the cause and the fix');
    is(bodies($site), 'before unconfirmed', 'and store no copy');
    like(join(' ', map { @$_{qw/message fix/} } findings($site, 'missing_commands')),
         qr/^Redis denies WAIT.*queues_redis_replicas off/, 'doctor reports it');

    $proxy->reject;
    ok(wait_for(sub { !refusal($site) }), 'sends resume when the proxy allows it again');
    is(errors($site), '', 'and the finding ends');
    $site->finish;
};

subtest 'sends behind the rejected WAIT' => sub {
    my ($site, $proxy, $primary, $replica) = service(http => 'queues_redis_replicas 1 2s;');
    my $client = $site->client;

    is(refusal($site, 'before'), '', 'sends pass at first');
    $proxy->reject('WAIT');
    $proxy->hold('WAIT-');

    my $first = $client->start(POST => "$JOBS/messages", { body => 'unconfirmed' });

    wait_for { bodies($site) =~ /unconfirmed/ };

    my @later = map { $client->start(POST => "$JOBS/messages", { body => 'later' }) } 1 .. 5;

    # The worker has read those requests when it responds to this one.

    bodies($site);
    $proxy->hold;

    my (undef, @responses) = $client->wait_all([ $first, @later ], 60);

    is(scalar(grep { $_->{json}{message} =~ /allow it in the proxy/ } @responses), 5, 'they get the cause');
    is(bodies($site), 'before unconfirmed', 'and are not stored');
    $site->finish;
};

subtest 'before the first send' => sub {
    my ($site, $proxy, $primary, $replica) = service(http => 'queues_redis_replicas 1 2s;');

    $proxy->reject('WAIT');
    is(errors($site), 'missing_commands', 'doctor finds a rejected WAIT');
    like(refusal($site), qr/Redis denies WAIT/, 'and a send is then rejected');
    is(bodies($site), '', 'without being stored');
    $site->finish;
};

subtest 'INFO without maxmemory' => sub {
    my $redis = safe_redis(qw/--maxmemory 32mb --maxmemory-policy allkeys-lru/);
    my $proxy = NgxQueues::ManagedProxy->new($redis);
    my $site = site(0, http => 'queues_redis ' . $proxy->address . ';');

    is(failing(refusal($site)), 'eviction', 'allkeys-lru stops sends');
    is(errors($site), 'eviction', 'doctor reports it');

    $redis->command(qw/CONFIG SET maxmemory-policy noeviction/);
    ok(wait_for(sub { !refusal($site) }), 'noeviction lets them pass');
    $site->finish;
};

done_testing;
