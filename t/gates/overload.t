#!/usr/bin/perl

# busy_timeout= and its suspension, and the problems of an overloaded or stopped application.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', nodes => 2, workers => 1,
                                 redis => { clock => 1 }, locations => <<'END');
location /busy  { queues_wait o/p/app timeout=5m busy_timeout=20ms; proxy_pass http://APP; }
location /short { queues_wait o/p/app timeout=200ms; proxy_pass http://APP; }
location /brief { queues_wait o/p/app timeout=20s busy_timeout=20ms; proxy_pass http://APP; }
END
my ($app, $redis) = ($site->app, $site->redis);
my $KEY = $NgxQueues::Gates::KEY;

sub problems { return join "\n", map { "$_->{code}: $_->{message}" } @{ $site->gate->{problems} } }
sub interruption { return split ' ', $redis->command('HGET', $KEY, 'i') }

sub alerts {
    my ($code) = @_;

    return scalar $site->node->client->get('/metrics')->{body}
                  =~ /^queues_problem\{.*gate="app",code="$code",severity="error"\} 1$/m;
}

# Returns a request that has waited for longer than its busy_timeout=.

sub overdue {
    my ($running, $waiting) = @_;

    my $pending = $site->start('/busy', node => 1);

    $site->await_counts($running, $waiting);
    response($site->start('/short', node => 1));

    return $pending;
}

sub rejects_when_busy {
    my ($name) = @_;

    $site->await_counts(0, 0);

    my $pending = $site->start('/busy');
    my $request = $app->take;

    is(statuses($site->start('/busy/rejected', node => 1)), 503, $name);
    $app->respond($request);

    return is(statuses($pending), 200, 'a request with a slot is not affected');
}

subtest 'overload' => sub {
    rejects_when_busy('busy_timeout= ends a wait');
    like($site->logged('/busy/rejected'), qr/^503 timeout /, 'the outcome');
    like($site->node(1)->error_log, qr/no slot was free within "busy_timeout="/, 'the log');
};

subtest 'clients that give up' => sub {
    my $pending = $site->start('/');
    my $request = $app->take;
    my @impatient = map { $site->start('/') } 1 .. 3;

    $site->await_counts(1, 3);
    $_->close for @impatient;
    $site->await_counts(1, 0);
    like(problems(), qr/^requests_rejected: .* the client left/, 'are a problem');
    ok(alerts('requests_rejected'), 'that alerts');
    $app->respond($request);
    response($pending);
};

subtest 'a pause suspends busy_timeout=' => sub {
    $site->api(POST => '/pause');

    my @pending = overdue(0, 1);

    $site->api(POST => '/resume');

    my $request = $app->take;

    push @pending, overdue(1, 1);
    $redis->command('HSET', $KEY, 'i', (interruption())[0] - 20_000 . ' 0 0');
    is(statuses($site->start('/brief')), 503, 'for at most timeout= afterwards');
    like($site->node->error_log, qr/"busy_timeout=".*GET \/brief/, 'then it applies');
    $app->respond($request);
    $app->serve;
    is(statuses(@pending), '200 200', 'also for requests behind its backlog');
    rejects_when_busy('until the backlog is gone');
};

subtest 'so does a failed connect on another node' => sub {
    $app->down;

    my @pending = $site->start('/');

    wait_for { (interruption())[2] };
    push @pending, overdue(1, 1);
    unlike(problems(), qr/application_failing/, 'a restart is no problem');

    my $is_reported = wait_for {
        my @times = interruption();

        $redis->command('HSET', $KEY, 'i', join ' ', $times[0], $times[2] - 10_000, $times[2]);
        problems() =~ /^application_failing: .* reconnecting/m && alerts('application_failing');
    };

    ok($is_reported, '10 seconds of reconnects are');
    $app->up;
    $app->serve for @pending;
    is(statuses(@pending), '200 200', 'no request fails');
    $site->await_counts(0, 0);
    $redis->advance(1.5);
    unlike(problems(), qr/application_failing/, 'the problem ends');
    rejects_when_busy('and so does the suspension');
};

$site->finish;

done_testing;
