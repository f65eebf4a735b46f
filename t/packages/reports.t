#!/usr/bin/perl

# What both packages do if a send, or the report of a job's outcome, is rejected.

use strict;
use warnings;

use JSON::XS 'encode_json';
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Packages qw/relay_locations scenario/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(server => relay_locations(
    '/v1/receipts/(?:reply|dead-letter)|/.*/sends/messages|/.*/ordered/messages/receive'));

# Returns the seconds until the request is repeated. A slow machine only adds to them.

sub retry_delay {
    my ($relay) = @_;
    my ($request, $start) = ($relay->take, time);

    $relay->reject($request, 429, "Retry-After: 1\r\n");
    $request = $relay->take;

    my $seconds = time - $start;

    $relay->pass($request);

    return $seconds;
}

# Rejects reports until one request has those of both jobs.

sub take_batch {
    my ($relay) = @_;

    my $request;

    $relay->reject($request, 503) while @{ ($request = $relay->take)->{json}{entries} } < 2;

    return $request;
}

# A receive would carry results that are much smaller than 1,000 bytes.

sub finish_together {
    my ($app, @sizes) = @_;

    my @ids = map { $app->job($app->blocked(1, resultBytes => $_)) } @sizes;

    $app->work({}, concurrency => 2, visibilityTimeoutSeconds => 600)->await(start => 2);
    $app->unblock(1);

    return @ids;
}

scenario $server, 'a rejected send', sub {
    my ($app) = @_;
    my ($relay, %relayed) = $app->relay;

    $app->call(queue => 'sends', {}, $relayed{connection});
    $app->call(configure => 'sends');
    $app->begin(send => 'sends', 'job');
    cmp_ok(retry_delay($relay), '>', 0.9, 'waits for Retry-After');
    ok($app->response->{value}{messageId}, 'and then succeeds');

    $app->begin(send => 'sends', 'job');
    $relay->reject($relay->take, 400);
    is($app->response->{error}{status}, 400, 'a 400 is not retried');
};

scenario $server, 'a rejected report', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->work->job({ permanent => 'x' });
    cmp_ok(retry_delay($relay), '>', 0.9, 'waits for Retry-After');
    is($app->messages(visible => 'q-dead'), 1, 'and then succeeds');
};

scenario $server, 'a rejected batch of reports', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    my @ids = finish_together($app->queue(@relayed, finishedRetentionSeconds => 600), 1001, 1002);

    $relay->reject(take_batch($relay), 413);
    is(@{ $relay->pass($relay->take)->{json}{results} }, 1, 'is split') for 1, 2;
    is(join(' ', map { length $app->call(result => 'q', $_) } @ids), '1001 1002',
       'both jobs have their results');
};

scenario $server, 'one rejected report in a batch', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed, finishedRetentionSeconds => 600, maxMessageBytes => 1024);

    my @ids = finish_together($app, 1000, 2000);

    $relay->pass(take_batch($relay));
    $relay->pass($relay->take);
    like($app->error(result => 'q', $ids[1])->{message}, qr/too large/, 'is replaced');
    is(join(' ', map { $_->{id} } $app->events('error')), $ids[1], 'and does not affect the other');
};

scenario $server, 'a rejected ack in a FIFO group', sub {
    my ($app) = @_;
    my ($relay, %relayed) = $app->relay;

    $app->call(queue => 'ordered', { kind => 'fifo' }, $relayed{connection});

    my ($first) = map { $app->call(send => 'ordered', 'job', $_, { groupId => 'g' }) } $app->blocked(1), 2;

    # The worker gets both jobs in its first receive. The relay holds back later ones.

    $app->work({}, queues => ['ordered'], visibilityTimeoutSeconds => 600);

    my $receive = $relay->take;

    $relay->pass({ %$receive, body => encode_json({ %{ $receive->{json} }, maxMessages => 2 }) });
    $app->await('start');
    $app->call(cancel => 'ordered', $first->{messageId});
    $app->unblock(1);
    wait_for { $app->messages(visible => 'ordered') || $app->events('start') > 1 };
    is($app->events('start'), 1, 'returns the next job instead of running it');
};

scenario $server, 'a shutdown while reports fail', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    close $relay->{listener};
    $app->queue(@relayed)->work({}, shutdownSeconds => 0)->job({ permanent => 'x' });
    wait_for { $app->logged =~ /retrying/ };
    $app->call('stop');
    $app->await('stopped');
    like(join(' ', $app->logged, map { $_->{error}{message} } $app->events('error')),
         qr/not (?:be )?reported/, 'ends, and says that the job may run again');
};

$server->finish;
done_testing;
