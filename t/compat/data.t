#!/usr/bin/perl

# One version runs the scenarios of NgxQueues::Scenario, and the other checks them: after an
# upgrade with a Redis restart, in both directions while the versions run side by side, and in a
# cluster. The single Redis has the release's ACL. deadlines.t has those in which time passes,
# and spool_files.t the spool.

use strict;
use warnings;

use Test::More;

use NgxQueues::Metrics;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::Release 'release_version';
use NgxQueues::Replies qw/take reply summary/;
use NgxQueues::Scenario ();
use NgxQueues::ScenarioSite;
use NgxQueues::Scenarios::Requests ();
use NgxQueues::Traffic;

my @scenarios = grep { !$_->{after_hours} && !$_->{without_redis} } NgxQueues::Scenario::of_version(release_version());
my $site = NgxQueues::ScenarioSite->new(scenarios => \@scenarios, redis => { aof => 1 }, acl => 1);
my ($release, $client, $app) = ($site->server, $site->client, $site->app);
my $current;

sub queue { return NgxQueues::Queue->new($release, client => $client, visibilityTimeoutSeconds => 600) }

sub run_scenarios {
    my ($round, $writer, $get_reader) = @_;

    $site->route_to($writer);

    my $notes = $site->store($round);

    $site->route_to($get_reader->());
    $site->load($notes);
    $site->check_views($round);

    return $site->check($round);
}

run_scenarios('upgrade', $release, sub {
    $release->quit;
    $release->redis->restart;
    return $current = $site->current;
});

$release->start;
run_scenarios('old-to-new', $release, sub { $current });

{
    local $site->{rollback_version} = release_version();

    run_scenarios('new-to-old', $current, sub { $release });
}

for ([standard => ''], [standard => '?delaySeconds=0'], [standard => '?delaySeconds=600'], [fifo => '']) {
    my ($kind, $query) = @$_;
    my $queue = NgxQueues::Queue->new($release, kind => $kind);
    my @messages = $kind eq 'fifo' ? ({ groupId => 'g' }) x 2 : ({}, { delaySeconds => 5 }, { deliverAt => '2020-01-01T00:00:00Z' });
    my ($first, $retry) = map {
        $_->client->post($queue->path("/messages$query"), { messages => [map { { body => 'a', %$_ } } @messages] },
                         headers => { 'Idempotency-Key' => 'key' })->{json}{messages};
    } $release, $current;

    is_deeply([map { $_->{duplicate} && $_->{messageId} } @$retry], [map { $_->{messageId} } @$first],
              "the retry of a batch to the release is a duplicate: $kind$query");
    is(scalar @$retry, scalar @messages, 'as a whole');
}

for my $nodes ([$release, $current], [$current, $release]) {
    my $queue = queue();
    my $poll = $queue->park(at => $nodes->[0]->client);

    $queue->parked;
    $queue->send({ at => $nodes->[1]->client }, 'wake');
    is(($client->wait_all([$poll], 30))[0]{json}{messages}[0]{body}, 'wake',
       'a long poll gets a message from the other version');

    my ($sender, $worker) = map { $_->client } @$nodes;
    my $request = $sender->start(POST => '/pulled', 'wake');

    NgxQueues::Metrics->new($sender, '/prometheus')->is('queues_reply_waiting_requests', 1, 60);
    reply($worker, take($worker, 'jobs'));
    is(summary($request), '200 re: wake', 'a waiting sender gets its reply from it');

    my $path = '/gated/' . $queue->name;

    $app->on($path, { hold => $path }, {});

    my @gated = $sender->start(POST => $path, 'first', timeout => 120);

    $app->wait(1, path => $path);
    push @gated, $worker->start(POST => $path, 'second', timeout => 120);
    ok(NgxQueues::Scenarios::Requests::gate_has($client, 1, 1), "both versions share a gate's only slot");
    $app->release($path);
    is(($_->{client}->wait_all([$_], 60))[0]{status}, 200, 'and take turns') for @gated;
}

my $traffic = NgxQueues::Traffic->new(queue(), at => [$release->client, $current->client]);

ok($traffic->run(60, sub { $traffic->stored > 300 }), 'traffic through both versions');
$traffic->finish;
is($traffic->problems, '', 'no message is lost, or delivered after its ack');
is($traffic->count(503), 0, 'no request fails');

$current->finish;
$release->quit;

my $cluster = NgxQueues::RedisCluster->new(password => 'sesame', tls => $site->tls);
my ($writer, $reader) = ($site->node(start => 0), $site->current(start => 0));

$site->use_redis($_, $cluster) for $writer, $reader;
$writer->start;

run_scenarios('cluster', $writer, sub {
    $writer->finish;
    $reader->start;
    return $reader;
});

$reader->finish;
is_deeply([$cluster->check], [], 'the data in the cluster is consistent');
$site->finish;

done_testing;
