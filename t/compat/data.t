#!/usr/bin/perl

# One version runs the scenarios of NgxQueues::Scenario, and the other checks them: after an
# upgrade with a Redis restart, in both directions while the versions run side by side, and in a
# cluster. The single Redis has the release's ACL. deadlines.t has those in which time passes,
# and spool_files.t the spool.

use strict;
use warnings;

use List::Util 'sum';
use Test::More;

use NgxQueues::Api 'expect';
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
run_scenarios('new-to-old', $current, sub { $release });

# Each safe retry of docs/jobs/duplicates.md: the queue's settings, the request's headers, and
# the fields of each message. The packages send a slot with their key.

my %key = ('Idempotency-Key' => 'key');
my %slot = (%key, 'Idempotency-Slot' => 'slot');
my %content = (contentBasedDeduplication => \1);
my %name = (attributes => { 'job.name' => 'refund' });
my %fair = (fairGroups => \1);
my %retries = (
    "a group's id"                     => { settings => \%fair, kinds => ['standard'], message => sub {
        (groupId => "g@_", deduplicationId => "id-@_")
    } },
    "a group's content"                => { settings => { %fair, %content }, kinds => ['standard'],
                                            message => sub { (groupId => "g@_", %name) } },
    'a key'                            => { headers => \%key },
    'a key and a slot'                 => { headers => \%slot },
    'a deduplication id'               => { message => sub { (deduplicationId => "id-@_") } },
    'content'                          => { settings => \%content },
    'named content'                    => { settings => \%content, message => sub { %name } },
    'named content, a key and a slot'  => { settings => \%content, message => sub { %name }, headers => \%slot },
    'a key, with ?delaySeconds=0'      => { headers => \%key, kinds => ['standard'], query => '?delaySeconds=0' },
    'a key, with ?delaySeconds=600'    => { headers => \%key, kinds => ['standard'], query => '?delaySeconds=600' },
    'a key, with a delay in a message' => { headers => \%key, kinds => ['standard'], message => sub {
        $_[0] == 2 ? (delaySeconds => 5) : $_[0] == 3 ? (deliverAt => '2020-01-01T00:00:00Z') : ()
    } },
);

sub is_stored_once {
    my ($retry, $kind, $count, $nodes, $title) = @_;

    my $has_window = $kind eq 'standard' && ($retry->{settings} || !$retry->{headers});
    my $queue = NgxQueues::Queue->new($release, kind => $kind, %{ $retry->{settings} // {} },
                                      $has_window ? (deduplicationWindowSeconds => 600) : ());
    my @messages = map {
        +{ body => "refund $_", $kind eq 'fifo' ? (groupId => 'g') : (), $retry->{message} ? $retry->{message}->($_) : () }
    } 1 .. $count;
    my ($first, $second) = map {
        expect($_->client->post($queue->path('/messages' . ($retry->{query} // '')),
                                $count == 1 ? $messages[0] : { messages => \@messages },
                                headers => $retry->{headers} // {}), 201)->{messages};
    } @$nodes;

    return is_deeply([ sum(split ' ', $queue->counts), map { $_->{duplicate} && $_->{messageId} } @$second ],
                     [ $count, map { $_->{messageId} } @$first ], $title);
}

for my $title (sort keys %retries) {
    for my $kind (@{ $retries{$title}{kinds} // [qw/standard fifo/] }) {
        for my $count (1, 3) {
            is_stored_once($retries{$title}, $kind, $count, [ $release, $current ], "$title: $count $kind, old then new");
            is_stored_once($retries{$title}, $kind, $count, [ $current, $release ], "$title: $count $kind, new then old");
        }
    }
}

# The release takes a second group's job for the first one's, so only this build stores it.

for my $nodes ([$release, $current], [$current, $release]) {
    my $queue = NgxQueues::Queue->new($release, %fair, deduplicationWindowSeconds => 600);

    $queue->send({ at => $current->client }, { body => 'x', groupId => 'first', deduplicationId => 'd' });
    $queue->send({ at => $_->client }, { body => 'x', groupId => 'second', deduplicationId => 'd' }) for @$nodes;
    is($queue->counts, '2 0 0', "a second group's repeat of an id is stored once");
}

subtest "a second group's retry after the first group's window" => sub {
    my $queue = NgxQueues::Queue->new($release, %fair, deduplicationWindowSeconds => 600);
    my $hash = $queue->key =~ s/:h:/:w:/r . ':1';
    my @jobs = map { +{ body => 'x', groupId => $_, deduplicationId => 'd' } } qw/first second/;

    $queue->send({ at => $current->client }, $jobs[0]);

    # Other checks need Redis's real clock.
    $queue->redis->call('HSET', $hash, 'dd', $queue->redis->call('HGET', $hash, 'dd') =~ s/\d+$/$& - 300_000/er);

    my ($id) = $queue->send({ at => $current->client }, $jobs[1]);

    expect($client->request(PATCH => $queue->path, { deduplicationWindowSeconds => 290 }), 200);
    is(($queue->send({ at => $release->client }, $jobs[1]))[0], $id, 'the release finds its job');
};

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
