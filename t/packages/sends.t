#!/usr/bin/perl

# The requests and the Redis memory that the sends of both packages take.

use strict;
use warnings;

use List::Util qw/sum0 uniq/;
use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Packages 'scenario';
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(http => 'queues_project_limit small/* memory=128k;');

scenario $server, 'a fast producer under a project limit', sub {
    my ($app) = @_;

    my $producer = $app->another(QUEUES_PROJECT => "small/$app->{language}");
    my $redis = $server->redis->client;
    my $bytes = sub { sum0 map { $redis->call(qw/MEMORY USAGE/, $_, SAMPLES => 0) } @{ $redis->call(KEYS => '*:w:*') } };
    my $before = $bytes->();

    $producer->queue(deduplicationWindowSeconds => 86_400);

    for (1 .. 20) {
        my $sent = $producer->call(sendMany => 'q', [({ name => 'job' }) x 100]);

        $producer->api(post => '/q/messages/delete', { messageIds => [map { $_->{messageId} } @$sent] });
    }

    cmp_ok($bytes->() - $before, $_->[0], $_->[1], "2,000 finished jobs leave @$_ bytes")
        for ['>', 0], ['<=', 2000 * 15];
    $producer->crash;
};

scenario $server, 'slots', sub {
    my ($app) = @_;

    my $relay = NgxQueues::Relay->new($server);

    # Returns the slot of a send. Each uses a new Queue.

    my $send = sub {
        my ($disturb, %connection) = @_;

        $app->queue(connection => { url => $relay->url, %connection })->begin(send => 'q', 'job');

        my $request = $relay->take;

        $relay->pass($disturb ? $disturb->($request) : $request);
        $app->response;

        return $request->{headers}{'idempotency-slot'};
    };

    $app->api(post => '', { name => 'q' });
    ok(wait_for(sub { $send->() eq $send->() }), 'are reused');
    isnt($send->(sub { sleep 0.3; $_[0] }), $send->(), 'but not after a slow response');

    my $late;

    isnt($send->(sub { $relay->reject($late = $_[0], 504); $relay->take }), $send->(), 'or a retry');
    ok($relay->forward($late)->{json}{messages}[0]{duplicate}, 'so a late first attempt finds its record');
    is($send->(undef, idempotency => \0), undef, 'without idempotency, there is none');
};

scenario $server, 'deduplication by content compares the name', sub {
    my ($app) = @_;

    for my $settings ({ name => 'standard', deduplicationWindowSeconds => 600 }, { name => 'q.fifo', kind => 'fifo' }) {
        my $name = $settings->{name};
        my @jobs = map { +{ name => $_, data => { order => 7 }, $settings->{kind} ? (groupId => 'g') : () } }
                   'charge', 'ship', "\x{e9}", 'ship', "\x{e9}";

        $app->api(post => '', { %$settings, contentBasedDeduplication => \1 });
        $app->call(queue => $name, {}, {});
        is(join(' ', map { $app->call(sendMany => $name, [$_])->[0]{duplicate} ? 'duplicate' : 'new' } @jobs),
           'new new new duplicate duplicate', $name);
    }
};

scenario $server, 'batchSize', sub {
    my ($app) = @_;

    my @jobs = map { +{ name => 'job', data => $_ } } 1 .. 1000;
    my $path = $app->path . '/q/messages';
    my $requests = sub { $app->api(get => '/q'); scalar(() = $server->access_log =~ /POST \Q$path\E/g) };

    $app->queue->call(configure => 'q');
    is(uniq(map { $_->{messageId} } @{ $app->call(sendMany => 'q', \@jobs, { batchSize => 100 }) }),
       1000, '1,000 jobs');
    is($requests->(), 10, 'take 10 requests');

    $jobs[150]{priority} = 10;

    my $error = $app->error(sendMany => 'q', \@jobs, { batchSize => 100 });

    is("$error->{field} " . @{ $error->{sent} }, 'messages[150].priority 100', 'an error names the job');
    is($requests->(), 12, 'and ends the call');
    like($app->error(sendMany => 'q', [], { batchSize => 0 + $_ })->{message}, qr/1 to 100/, "$_ is rejected")
        for 0, 101;
};

$server->finish;
done_testing;
