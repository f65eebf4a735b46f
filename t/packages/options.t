#!/usr/bin/perl

# The options of a send, the handler "*" and the fields of a job, in both packages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/relay_locations scenario/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(server => relay_locations('/v1/receipts/visibility'));
my @RECORDS = (finishedRetentionSeconds => 600);

sub reported_delay {
    my ($relay) = @_;

    my $entry = {};

    until ($entry->{reason} || exists $entry->{attempted}) {
        my $request = $relay->take;

        $relay->pass($request);
        $entry = $request->{json}{entries}[0];
    }

    return $entry->{visibilityTimeoutSeconds};
}

scenario $server, 'the handler "*"', sub {
    my ($app) = @_;

    $app->queue->call(send => 'q', $_) for qw/job other/;
    $app->api(post => '/q/messages', { body => '1' });

    my ($first) = $app->messages('visible');

    $app->call(worker => ['q'], { job => {}, '*' => { attempts => 1 } }, {});
    $app->call('run');
    $app->await(start => 3);
    is(join(' ', map { "$_->{name}:$_->{isLastAttempt}" } $app->events('start')),
       'job:0 other:1 default:1', 'runs the jobs without a handler, with its own options');
    is_deeply([@{ $app->await('start') }{qw/queue sentAt/}], ['q', $first->{sentAt}],
              'a job has its queue and timestamp');
};

scenario $server, 'job.outcome', sub {
    my ($app) = @_;

    my $errors = 0;
    my $outcome = sub { $app->await(error => ++$errors)->{outcome} };

    $app->queue(@RECORDS)->work({ attempts => 2, delaysSeconds => [0] })->job({ fail => 'x' });
    is($outcome->(), $_, "a failure: $_") for qw/retrying deadLettered/;
    $app->call(send => 'q', 'newer');
    is($outcome->(), 'postponed', 'no handler');
    $app->job({ notJson => 1 });
    is($outcome->(), 'acknowledged', 'an unusable result');
    $app->api(patch => '/q', { redrivePolicy => undef });
    $app->job({ permanent => 'x' });
    is($outcome->(), $_, "a permanent error whose report fails: $_") for qw/deadLettered unknown/;
};

scenario $server, "a send overrides the handler's options", sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->work({ delaysSeconds => [10_000], timeoutSeconds => 600 });
    $app->job({ fail => 'x' }, retryDelaysSeconds => [0.25, 1000]);
    is(reported_delay($relay), 0, 'the first delay');
    cmp_ok(abs(reported_delay($relay) - 1000), '<=', 200, 'the second');
    is($app->await('start')->{attributes}{'job.retryDelaysSeconds'}, '0.25,1000', 'their attribute');

    $app->job($app->blocked('forever'), timeoutSeconds => 0.1, attempts => 1);
    like($app->await(error => 3)->{error}{message}, qr/timed out after 1 second/, 'the timeout is rounded up');

    for my $text ('1,,2', '-1', '1s', '43201', join ',', (1) x 21) {
        $app->job({ fail => 'x' }, attributes => { map { ("job.${_}Seconds" => $text) } qw/retryDelays timeout/ });
        cmp_ok(abs(reported_delay($relay) - 10_000), '<=', 2000, "the attribute $text is ignored");
    }

    for my $options ((map { +{ retryDelaysSeconds => $_ } } [], [(1) x 21], [-1], [43_201], 5),
                     { timeoutSeconds => 0 })
    {
        like($app->error(send => 'q', 'job', 1, $options)->{message}, qr/(?:delays|timeout)_?seconds must/i,
             'an invalid option is rejected');
    }

    $app->job({ postpone => -5 });
    is(reported_delay($relay), 0, 'a negative Postpone means now');
};

scenario $server, 'ordinary arguments', sub {
    my ($app) = @_;

    $app->queue(@RECORDS, retentionSeconds => 600);
    is($app->call(get => 'q', $app->job(1, delaySeconds => 598.25))->{state}, 'delayed', 'a fractional delay');
    is($app->error(send => 'q', 'job', 1, { delaySeconds => $_ })->{field}, 'delaySeconds',
       'is rounded up, and must be a number') for 599.25, '5';
    is($app->call(get => 'q', $app->job(1, delaySeconds => -0.5))->{state}, 'visible', 'a negative delay');

    for my $id ('123', 'user:7/..', '') {
        is($app->call(get => 'q', $id), undef, "get '$id'");
        ok(!$app->call(cancel => 'q', $id), 'cancel');
        is($app->error(result => 'q', $id)->{state}, 'unknown', 'result');
    }

    my $id = $app->job({ result => 'x' x 300_000 });

    is(length $app->work->call(result => 'q', $id), 300_000, 'a job and a result of 300 KB');
    is($app->queue(connection => { url => $server->url . '/v1' })->error(get => 'q', $id)->{status}, 404,
       'a wrong URL is no unknown id');
};

$server->finish;
done_testing;
