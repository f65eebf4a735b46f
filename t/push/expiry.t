#!/usr/bin/perl

# With the retry policy of docs/webhooks/send.md, an endpoint that fails until the
# retention ends leaves every event in the dead-letter queue.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages qw/consume_all reason/;
use NgxQueues::PackedQueue qw/directives content labels/;
use NgxQueues::Process qw/slurp temp_dir/;
use NgxQueues::Push;
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my $push = NgxQueues::Push->new(clock => 1, http => directives($dir));
my ($delays) = slurp("$NgxQueues::Process::top/docs/webhooks/send.md")
               =~ /"delaysSeconds": \[([\d, ]+)\], "pauseOn": \[410\]/;

# It is bound but does not listen, so it refuses connections.
my $closed = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Proto => 'tcp');

my %kinds = (standard => [], fair => [ maxInFlightPerGroup => 2 ],
             fifo => [ kind => 'fifo' ]);
my %endpoints = (
    connection => { subscription => [ port => $closed->sockport ] },
    timeout => { subscription => [ timeoutSeconds => 1 ], does => { hold => 'forever' } },
    'http 500' => { does => { status => 500 } },
    'http 410' => { does => { status => 410 } },
);
my @labels = map { ("a$_", "b$_") } 1 .. 6;
my $REASON = "expired: The retention ended. The subscription's last error was";
my @cases;

sub start_case {
    my ($project, $kind, $error) = @_;
    my @common = ($push->server, $dir, project => $project);
    my $dead = NgxQueues::PackedQueue->new(@common, retentionSeconds => 1_209_600,
                                           $kind eq 'fifo' ? (kind => 'fifo') : ());
    my $queue = NgxQueues::PackedQueue->new(@common, @{ $kinds{$kind} },
        retentionSeconds => 345_600,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 10 });
    my $hook = $push->subscribe(
        queue => $queue, format => 'raw', @{ $endpoints{$error}{subscription} || [] },
        retryPolicy => { delaysSeconds => [ map { $_ + 0 } split /,/, $delays ],
                         pauseOn => [410] });

    $hook->on($endpoints{$error}{does} || {});
    $queue->send(map { +{ body => content($_),
                          $kind ne 'standard' ? (groupId => substr($_, 0, 1)) : (),
                          $kind eq 'fifo' ? (deduplicationId => $_) : () } } @labels);

    return { name => "$project, $kind, $error", error => $error, kind => $kind,
             queue => $queue, dead => $dead, hook => $hook };
}

# Only o/p keeps its messages on disk.

for my $project (qw{o/memory o/p}) {
    for my $kind (sort keys %kinds) {
        push @cases, map { start_case($project, $kind, $_) } sort keys %endpoints;
    }
}

for my $case (@cases) {
    wait_for { $case->{hook}->last_error eq $case->{error} } 60
        or die "$case->{name}: no failure\n";
}

ok(scalar(() = glob "$dir/*/*"), 'messages are on disk');
$push->advance(345_600);

# A write makes nginx run the project's maintenance.
NgxQueues::Queue->new($push->server, project => $_)->send('x') for qw{o/memory o/p};

for my $case (@cases) {
    subtest $case->{name} => sub {
        ok(wait_for(sub { $case->{dead}->counts eq '12 0 0' }, 60), 'all have moved');

        my $queue = expect($case->{queue}->get, 200);
        my @letters = consume_all($case->{dead});
        my @order = split / /, labels(@letters);

        ok($queue->{deadLettersOnExpiry}, 'as the queue reports');
        is("@{ $queue->{totals} }{qw/deadLettered expired/}", '12 0', 'the totals');
        @order = $case->{kind} eq 'fifo' ? ((grep { /^a/ } @order), grep { !/^a/ } @order)
                                         : sort @order;
        is("@order", join(' ', sort @labels), 'each event arrives once, with its body');
        is_deeply([ grep { !/^\Q$REASON $case->{error}: / }
                    map { reason($_) } @letters ], [], 'and the error');
    };
}

done_testing;
