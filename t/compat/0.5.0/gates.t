#!/usr/bin/perl

# A node of 0.5.0 and a current one share a gate.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Release 'release_module';
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.5.0');

my ($CURRENT, $RELEASE) = (0, 1);
my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', nodes => 2, workers => 1,
                                 modules => [ undef, release_module() ]);
my $app = $site->app;

$site->configure($CURRENT, locations => <<'END')->reload(drained => 20);
location /busy  { queues_wait o/p/app timeout=5m busy_timeout=20ms; proxy_pass http://APP; }
location /short { queues_wait o/p/app timeout=200ms; proxy_pass http://APP; }
END

for my $index ($RELEASE, $CURRENT) {
    subtest "a deploy through node $index" => sub {
        my $client = $site->node($index)->client;

        $client->post("$NgxQueues::Gates::GATES/app/pause", {});
        ok(wait_for(sub { $site->metric('paused', 1 - $index) }), 'the other node learns of the pause');

        my @pending = ($site->start('/', node => $RELEASE), $site->start('/busy'));

        response($site->start('/short'));
        $site->await_counts(0, 2, 'it suspends busy_timeout=');
        $client->post("$NgxQueues::Gates::GATES/app/resume", {});
        $site->await_counts(1, 1, 'one limit applies to both');
        $app->serve for @pending;
        is(statuses(@pending), '200 200', 'no request fails');
        $site->await_counts(0, 0);
    };
}

subtest 'the release has the slot' => sub {
    wait_for { $site->redis->command('HGET', $NgxQueues::Gates::KEY, 'i') =~ /^0 / };

    my @pending = $site->start('/', node => $RELEASE);
    my $request = $app->take;

    is(statuses($site->start('/busy')), 503, 'busy_timeout= applies');
    push @pending, $site->start('/');
    $site->await_counts(1, 1);
    $site->redis->command('FLUSHALL');
    $site->await_open;
    $site->await_counts(1, 1, 'both register again after a flush');
    $app->respond($request);
    $app->serve;
    is(statuses(@pending), '200 200', 'no request fails');
};

$site->finish;
is_deeply([ $site->redis->check ], [], 'the keys are consistent');

done_testing;
