#!/usr/bin/perl

# Large bodies beside a node of the release.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Server;
use NgxQueues::Stored 'forms';

my $BODY = "caf\x{e9} \"\n" x 500;

my $current = NgxQueues::Server->new;
my $release = NgxQueues::Server->new(node_of => $current, redis => $current->redis,
                                     module => NgxQueues::Release::release_module());
my @directions = ([ $current->client, $release->client ], [ $release->client, $current->client ]);

for my $kind (qw/standard fifo/) {
    my $queue = NgxQueues::Queue->new($current, name => "plain.$kind" =~ s/\.standard//r, kind => $kind);

    $queue->send({ at => $_->[0] }, { body => $BODY, attributes => { name => 'value' },
                                      $kind eq 'fifo' ? (groupId => 'g', deduplicationId => "$_") : () })
        for @directions;

    is(forms($queue), 'record record', "$kind: both versions compress");

    for my $direction (@directions) {
        my ($message) = $queue->receive(at => $direction->[1], maxMessages => 1);

        is_deeply([ @$message{qw/body attributes/} ], [ $BODY, { name => 'value' } ], 'the other one delivers it');
        $queue->ack($message);
    }

    $queue = NgxQueues::Queue->new($current, name => "hashed.$kind" =~ s/\.standard//r, kind => $kind,
        contentBasedDeduplication => \1, $kind eq 'fifo' ? () : (deduplicationWindowSeconds => 600));

    for my $number (0, 1) {
        my ($first, $second) = map {
            $queue->send({ at => $_ }, { body => "$number$BODY", $kind eq 'fifo' ? (groupId => 'g') : () })
        } @{ $directions[$number] };

        is($second, $first, "one version finds the other's content hash");
    }
}

for my $number (0, 1) {
    my ($writer, $reader) = @{ $directions[$number] };
    my $queue = NgxQueues::Queue->new($current, client => $writer, name => "finished$number",
                                      finishedRetentionSeconds => 600, finishedBodies => \1);
    my ($id) = $queue->send($BODY);

    $queue->ack($queue->receive);
    is(expect($reader->get($queue->path("/messages/$id")), 200)->{body}, $BODY,
       "one version reads the other's finished job");
}

$release->finish;
$current->finish;

done_testing;
