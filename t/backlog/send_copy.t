#!/usr/bin/perl

# "copy=" of queues_enqueue with packed messages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Metrics;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Stored qw/stored forms files/;

my $dir = temp_dir() . '/backlog';
my ($http, $locations) = (<<"END", '');
queues_redis_timeout 60s;
queues_backlog_path $dir min_free=0;
queues_backlog o/* disk after=2000;
queues_backlog o/small disk after=0 max_size=16k;
END

for (['standard', '', ''], ['fifo', '.fifo', 'group_id=g'], ['small', '', '']) {
    my ($project, $suffix, $group) = @$_;

    $http .= "queues_queue o/$project/$_$suffix;\n" for qw/inbox archive/;
    $locations .= "location = /$project { queues_enqueue o/$project/inbox$suffix "
                  . "copy=archive$suffix $group attribute=a:b; }\n";
}

my $server = NgxQueues::Server->new(http => $http, server => <<"END");
$locations
location = /metrics { queues_metrics; }
END
my $client = $server->client;

sub queues {
    my ($project, $suffix) = @_;

    return map { NgxQueues::Queue->existing($server, "o/$project", "$_$suffix") }
        qw/inbox archive/;
}

sub body { return $_[0] . 'x' x 1000 }

sub enqueue {
    my ($project, @numbers) = @_;

    is($client->post("/$project", body($_))->{status}, 202, "request $_") for @numbers;

    return;
}

sub contents { return [map { "$_->{attributes}{a} $_->{body}" } @_] }

for (['standard', ''], ['fifo', '.fifo']) {
    my ($project, $suffix) = @$_;

    subtest "a $project queue" => sub {
        my ($inbox, $archive) = queues($project, $suffix);

        enqueue($project, 1, 2);
        is(forms($archive), 'plain plain', 'a short archive is not packed');

        $inbox->ack($inbox->drain);
        enqueue($project, 3, 4);
        is(forms($inbox), 'plain plain', 'a short queue stays plain');
        is(forms($archive), 'plain plain reference reference',
           '... while its long archive is packed');

        # A worker packs only the copies for a second more.
        $server->reload;
        enqueue($project, 5);
        is((stored($inbox))[-1][0], (stored($archive))[-1][0],
           'a long queue shares its file with the archive');
        is(scalar(files("$dir/o/$project")), 3, '... so it is written once');

        is_deeply(contents($inbox->drain), [map { 'b ' . body($_) } 3 .. 5],
                  'the queue delivers its messages');
        is_deeply(contents($archive->drain), [map { 'b ' . body($_) } 1 .. 5],
                  'the archive has all');
    };
}

subtest 'an archive leaves half of max_size to its queue' => sub {
    my ($inbox, $archive) = queues('small', '');

    enqueue('small', 1 .. 4);
    is(forms($inbox), 'reference reference reference reference', 'the queue has all');
    is(forms($archive), 'reference reference', 'the archive has two');
    is(NgxQueues::Metrics->new($client)
           ->value('queues_enqueue_copies_total{outcome="skipped"}'), 2,
       'the others are counted');
    like($server->error_log, qr/not copied to "archive": .* half of its max_size/,
         '... and logged');
};

$server->finish;

done_testing;
