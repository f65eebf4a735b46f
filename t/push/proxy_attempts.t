#!/usr/bin/perl

# What a failed tunnel costs, with and without a retry policy. Redis has a test clock.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Messages 'reason';
use NgxQueues::Proxy;
use NgxQueues::PubsubPush;
use NgxQueues::Push;
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

my $proxy = NgxQueues::Proxy->new;
my $directive = 'queues_push_proxy ' . $proxy->address . ' address_check=proxy;';
my $p = NgxQueues::Push->new(clock => 1, workers => 2, push => $directive);
my $cli = NgxQueues::Cli->new(server => $p->server);

sub respond_with { return $proxy->on('*', { respond => ["HTTP/1.1 $_[0] No\r\nRetry-After: 86400\r\n\r\n"] }) }

# Options: policy (further fields of a retry policy), and the queue's settings.

sub customer {
    my (%options) = @_;

    my $policy = delete $options{policy};
    my @kind = $options{kind} ? (kind => $options{kind}) : ();
    my $dead = NgxQueues::Queue->new($p->server, @kind);
    my $redrive = { deadLetterQueueId => $dead->name, maxReceiveCount => delete $options{attempts} // 1 };

    # A delivery that is open while the clock advances by a minute must stay hidden, or it would use its attempt.
    my $s = $p->subscribe(format => 'raw', timeoutSeconds => 60, queue => { %options, redrivePolicy => $redrive },
                          $policy ? (retryPolicy => { delaysSeconds => [3600], %$policy }) : ());

    $s->on({ headers => [Connection => 'close'] });
    $s->send(map { @kind ? { body => $_, groupId => 'g', deduplicationId => $_ } : $_ } qw/a b c/);
    $s->{dead} = $dead;

    return $s;
}

# Waits for a failure that began after now. Run-now ends the backoff.

sub await_failure {
    my ($s) = @_;

    my $count = sub {
        $s->queue->redis->call('HGET', $s->queue->root . ':s:' . substr($s->is('subscription'), 4), 'nd') // 0;
    };
    my $before = $count->();

    $s->queue->post('/messages/run-now', {});

    return wait_for { $count->() > $before || $s->get->{state} eq 'paused' } 30;
}

sub advice { return expect($_[0]->queue->get, 200)->{problems}[0]{advice} }

my %outages = ('an unreachable proxy' => sub { $proxy->down }, 'a refusal' => sub { respond_with(503) });

for my $outage (sort keys %outages) {
    subtest $outage => sub {
        my $is_unreachable = $outage =~ /unreachable/;

        $outages{$outage}->();

        my @patient = (customer(policy => {}), customer(policy => {}, kind => 'fifo'));
        my @expiring = map { customer(retentionSeconds => 60, attempts => 3, @$_) } [policy => {}], [];
        my $pausing = customer(policy => { pauseAfterSeconds => 60 });
        my $plain = customer();

        if ($is_unreachable) {
            ok(await_failure($plain), "without a policy, failure $_") for 1, 2;
            is($plain->{dead}->counts, '0 0 0', 'uses no attempt');
            push @patient, $plain;

        } else {
            ok(wait_for(sub { $plain->{dead}->counts eq '3 0 0' }), 'without a policy, it uses the attempts');
            like(reason(($plain->{dead}->receive)[0]), qr/The sender's proxy/, 'and is the reason of the dead letters');
            ok($plain->status->{failingSince}, 'and starts a series of failures');
        }

        await_failure($_) for @patient, $pausing, $expiring[0];
        like(advice($patient[0]), $is_unreachable ? qr/^Check that the proxy .* is running/
                                                  : qr/^The endpoint may be down, or the proxy full/,
             'the advice names the proxy');
        like($cli->ok(qw/queues get/, $patient[0]->queue->name)->{out}, qr/The sender's proxy.*"queues_push_proxy"/s,
             'also in queuectl');

        $is_unreachable
            ? await_failure($expiring[1])
            : wait_for { $expiring[1]->queue->post('/messages/run-now', {}); $expiring[1]->{dead}->counts eq '3 0 0' } 30;
        $p->advance(61);
        await_failure($pausing);
        is($pausing->status->{pausedBy}, $is_unreachable ? undef : 'pauseAfterSeconds', 'pauseAfterSeconds');
        ok(wait_for(sub { $expiring[0]->{dead}->counts eq '3 0 0' }, 30), 'with a policy, expired events are kept');
        like(reason(($expiring[0]->{dead}->receive)[0]), qr/^expired: .*The sender's proxy/, 'with the reason');
        ok(wait_for(sub { $expiring[1]->{dead}->counts eq '3 0 0' }, 30), 'and without one');
        is(expect($_->queue->get, 200)->{totals}{expired}, 0, 'none is deleted') for @expiring;

        $proxy->on('*', {});
        $proxy->up;

        for my $s (@patient) {
            $s->queue->post('/messages/run-now', {});
            ok($s->done(30), 'afterwards, the queue drains');
            is(join(' ', sort map { "$_->{body}$_->{headers}{'ezgh-receive-count'}" } $s->requests), 'a1 b1 c1',
               'each event in its first attempt');
        }

        is(join('', map { $_->{body} } $patient[1]->requests), 'abc', 'a FIFO group keeps its order');
        $_->delete for @patient, @expiring, $pausing, $is_unreachable ? () : $plain;
    };
}

subtest "the proxy's status is not the attempt's" => sub {
    for my $status (410, 302, 429) {
        respond_with($status);

        my $s = customer(policy => { pauseOn => [410], acknowledgeOn => [302] });

        await_failure($s);
        is($s->last_error, 'connection', "$status: the error has no status");
        like(advice($s), qr/^Check the log, rules and connection limit of the proxy/, "$status: the advice");
        $proxy->on('*', {});
        ok(wait_for(sub { $s->requests == 3 }, 30), "$status: all arrive, without a pause or a day's delay");
    }
};

subtest "an endpoint's failure counts, and keeps its advice" => sub {
    $p->endpoint->on('/imitator', { status => 500, body => "The sender's proxy is unreachable." });

    my $s = $p->subscribe(path => '/imitator', retryPolicy => { delaysSeconds => [3600] });

    $s->send('x');
    wait_for { $s->last_error };
    is($s->counts, '0 1 0', 'it waits for a retry');
    like(advice($s), qr/^Check the subscription's endpoint/, 'the advice');
};

subtest 'a reload while the proxy has not responded' => sub {
    $proxy->on('held.example.com', { hold => 1 }, {});

    my $s = $p->subscribe(host => 'held.example.com', retryPolicy => { delaysSeconds => [3600] });

    $s->send('x');
    wait_for { $proxy->requests('held.example.com') };

    my @old = $p->server->worker_pids;

    $p->server->reload;
    $proxy->release;
    $p->server->await_reload(\@old, drained => 30);
    ok($s->done(30), 'the event is delivered');
    is(join(' ', map { $_->{receiveCount} } $s->messages), '1', 'once, in its first attempt');
};

unlike($p->server->error_log, qr/pausing.*endpoint/, 'the log of a pause does not blame the endpoint');
is(scalar(() = $p->dns->queries('hooks.example.com')), 0, 'nginx has resolved no name');
$p->finish;

subtest 'Pub/Sub' => sub {
    my $pubsub = NgxQueues::PubsubPush->new(push => $directive);

    $pubsub->api->topic('dead');

    my $s = $pubsub->subscribe(tls => 1, url => 'https://pubsub.example.com:' . $pubsub->tls->port . '/',
        path => '/', retryPolicy => { minimumBackoff => '0s', maximumBackoff => '0s' },
        deadLetterPolicy => { deadLetterTopic => 'dead', maxDeliveryAttempts => 5 });

    $proxy->on('pubsub.example.com', { respond => [], close => 1 }, {});
    $s->publish('a');
    is(($s->wait(1))[0]{json}{deliveryAttempt}, 2, 'a failed tunnel uses an attempt, also with a retry policy');

    my $failures = sub { scalar(() = $pubsub->server->error_log =~ /failed after .*proxy is unreachable/g) };

    wait_for { $pubsub->server->error_log =~ /returned 200/ };
    $proxy->down;
    $s->publish('b');
    ok(wait_for(sub { $failures->() >= 2 }, 30), 'an unreachable proxy is tried again');
    $proxy->up;
    is(($s->wait(2, seconds => 30))[1]{json}{deliveryAttempt}, 1, 'and uses no attempt');
    $pubsub->finish;
};

# Stopped timers keep a reused tunnel on probation.

subtest 'the proxy dies while the endpoint has a request' => sub {
    my $stopped = NgxQueues::StoppedPush->new(push => $directive);

    for my $case ([new => '1 2'], [reused => '1 1']) {
        my ($tunnel, $counts) = @$case;
        my $s = $stopped->subscribe(host => "$tunnel.example.com");

        $stopped->deliver($s, 'earlier') if $tunnel eq 'reused';

        my $earlier = $s->requests;

        $s->on({ hold => $tunnel }, {});
        $s->send('x');
        $s->wait($earlier + 1);
        $proxy->down;
        wait_for { $s->last_error };
        $proxy->up;
        wait_for { $s->queue->post('/messages/run-now', {}); $stopped->elapse(0.06); $s->counts eq '0 0 0' } 30;

        is(join(' ', map { $_->{receiveCount} } grep { $_->{body} eq 'x' } $s->messages), $counts,
           "the attempts after a $tunnel tunnel");
    }

    $stopped->finish;
};

done_testing;
