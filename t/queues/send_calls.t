#!/usr/bin/perl

# The Redis calls of a steady stream of sends, for each API and kind of queue. After
# a worker's first send, only the packing exchange takes a second call.

use strict;
use warnings;

use List::Util 'pairs';
use Test::More;
use Time::HiRes qw/clock_gettime CLOCK_MONOTONIC/;

use NgxQueues::Calls;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $SENDS = 12;

# No name ends in ".fifo", which would give the kind away.

my @kinds = (
    plain        => {},
    fair         => { fair => 1, group => 1 },
    ungrouped    => { fair => 1 },
    id           => { window => 1, id => 1 },
    fair_id      => { window => 1, id => 1, fair => 1, group => 1 },
    delayed_id   => { window => 1, id => 1, fair => 1, group => 1, delay => 1 },
    content      => { window => 1, content => 1 },
    fifo_id      => { fifo => 1, group => 1, id => 1 },
    fifo_content => { fifo => 1, group => 1, content => 1 },
    fifo_inbox   => { fifo => 1, group => 1, only_enqueue => 1 },
);

my @projects = qw/memory short disk/;
my %options = NgxQueues::Sqs::server_options();
my $locations = "location /v1/ { queues_api; }\n";

$options{http} .= 'queues_backlog_path ' . temp_dir() . "/backlog min_free=0;\n"
                  . "queues_backlog o/short disk after=100m;\n"
                  . "queues_backlog o/disk disk after=0;\n"
                  . "queues_redis_timeout 60s;\n";

for my $project (@projects) {
    $locations .= "location /sqs-$project/ { queues_sqs_api o/$project; }\n";

    for (pairs @kinds) {
        my ($name, $kind) = @$_;

        $options{http} .= join ' ', "queues_queue o/$project/declared-$name",
            $kind->{fifo} ? 'fifo' : (), $kind->{fair} ? 'fair_groups=on' : (),
            $kind->{window} ? 'deduplication_window=5m' : (),
            $kind->{content} ? 'content_deduplication=on' : (), ";\n";

        $locations .= join ' ', "location = /$project/$_-$name {",
            "queues_enqueue o/$project/$_-$name", $kind->{group} ? 'group_id=g' : (),
            $kind->{id} ? 'deduplication_id=$arg_id' : (),
            $kind->{delay} ? 'delay=60' : (), "; }\n" for qw/declared enqueue/;
    }
}

my $server = NgxQueues::Server->new(%options, locations => $locations);
my $client = $server->client;
my $calls = NgxQueues::Calls->new($server->redis);
my $serial = 0;

sub enqueue {
    my ($project, $queue, undef, $body) = @_;

    return $client->post("/$project/$queue?id=$serial", $body)->{status} == 202;
}

my %sqs = map { $_ => NgxQueues::Sqs->new($server, path => "/sqs-$_/") } @projects;

# Each sends one message, and returns whether it was accepted.

my %apis = (
    declared => \&enqueue,
    enqueue  => \&enqueue,

    api => sub {
        my ($project, $queue, $kind, $body) = @_;

        return $client->post("/v1/organizations/o/projects/$project/queues/$queue/messages",
            { body => $body, $kind->{group} ? (groupId => 'g') : (),
              $kind->{id} ? (deduplicationId => "$serial") : (),
              $kind->{delay} ? (delaySeconds => 60) : () })->{status} == 201;
    },

    sqs => sub {
        my ($project, $queue, $kind, $body) = @_;

        return $sqs{$project}->call(SendMessage => QueueUrl => $queue,
            MessageBody => $body, $kind->{group} ? (MessageGroupId => 'g') : (),
            $kind->{id} ? (MessageDeduplicationId => "$serial") : (),
            $kind->{delay} ? (DelaySeconds => 60) : ())->{MessageId};
    },
);

sub create {
    my ($project, $queue, $kind) = @_;

    return NgxQueues::Queue->new($server, project => "o/$project", name => $queue,
        $kind->{fifo} ? (kind => 'fifo') : (), $kind->{fair} ? (fairGroups => \1) : (),
        $kind->{window} ? (deduplicationWindowSeconds => 300) : (),
        $kind->{content} ? (contentBasedDeduplication => \1) : ());
}

# Returns the calls for so many sends, and how many of them had a plain body.

sub measure {
    my ($count, $api, $project, $queue, $kind) = @_;

    $calls->forget;

    for (1 .. $count) {
        $apis{$api}->($project, $queue, $kind, ++$serial . 'x' x 1000)
            or die "$queue rejected a send\n";
    }

    my @calls = grep { ($_->{args}[0] // '') eq "n$queue" } $calls->seen;

    # A worker may still be applying the declaration.
    @calls = grep { $_->{name} =~ /^send/ } @calls if $api eq 'declared';

    return scalar @calls, scalar grep { "@{ $_->{args} }" =~ /x{1000}/ } @calls;
}

for my $project (@projects) {
    for (pairs @kinds) {
        my ($name, $kind) = @$_;

        for my $api ($kind->{only_enqueue} ? qw/declared enqueue/ : sort keys %apis) {
            my @send = ($api, $project, "$api-$name", $kind);

            create($project, "$api-$name", $kind) if $api ne 'declared';

            my $start = clock_gettime(CLOCK_MONOTONIC);

            measure(1, @send);

            my ($all, $plain) = measure($SENDS, @send);
            my $seconds = int clock_gettime(CLOCK_MONOTONIC) - $start + 0.1;

            if ($project ne 'disk') {
                is("$all $plain", "$SENDS $SENDS", "$project, $api, $name: one call");

            } elsif ($kind->{id} || $kind->{content}) {
                is("$all $plain", 2 * $SENDS . " $SENDS",
                   "disk, $api, $name: Redis rules out a duplicate first");

            } else {

                # A permit lasts a second.
                ok($plain <= $seconds && $all == $SENDS + $plain,
                   "disk, $api, $name: one call, without the body")
                    or diag "$all calls, $plain with the body, in $seconds s";
            }
        }
    }
}

subtest 'the APIs share what a worker has learned, until the kind changes' => sub {
    my $name = 'enqueue-fair';

    for my $kind ({ fifo => 1, group => 1, content => 1 }, { fair => 1, group => 1 }) {
        $client->delete("/v1/organizations/o/projects/memory/queues/$name");
        create('memory', $name, $kind);

        is_deeply([ map { (measure(1, $_, 'memory', $name, $kind))[0] }
                    qw/api sqs enqueue/ ], [2, 1, 1], $kind->{fifo} ? 'FIFO' : 'standard');
    }
};

done_testing;
