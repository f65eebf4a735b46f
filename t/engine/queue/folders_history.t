#!/usr/bin/perl

# Random sends, acks and moves: no folder is released while a queue refers to it,
# and none is left at the end.  Without holders for moves, the same histories fail.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::CheckBacklog;
use NgxQueues::Folders ':all';
use NgxQueues::Functions;
use NgxQueues::Seed;

NgxQueues::Folders::start();

my $STEPS = 400 * ($ENV{NGX_QUEUES_ROUNDS} // 1);

my ($kind, @queues, %opened, $redriven);

sub any { return $_[ rand @_ ] }

sub send_reference {
    my ($queue) = @_;
    my @options = $kind eq 'fifo' ? (group => any(qw(a b c)))
                                  : (delay => any(0, 0, 0, 20));
    my $folder = put_reference($queue, @options);

    record_files($queue, $folder, 999) if rand() < 0.4;     # fills it

    return $opened{$folder} = 1;
}

my @ACTIONS = (
    (\&send_reference) x 5,
    sub { $kind eq 'fifo' ? put_fifo($_[0], any(qw(a d)), 'x') : put($_[0], '', 'x') },
    sub { $opened{ (open_folder($_[0]))[0] } = 1 },         # a send that crashes
    (sub { consume($_[0], any(1, 3)) }) x 3,
    (sub { receive($_[0], any(1, 3)) }) x 3,                # becomes a dead letter
    (sub {
        my ($queue) = @_;
        my $destination = any('', map { "q$_" } grep { $_ ne $queue } @queues);

        $redriven += f('redrive', "q$queue", $destination, any(1, 5))->[0];
    }) x 3,
    sub { f('queue_purge', "q$_[0]") if rand() < 0.2 },
    sub { advance(any(0.001, 0.001, -20)) },
    (sub { advance(any(1, 6, 12)); tend() }) x 4,
);

# The folders of stored references that are released or removed.
sub lost_folders {
    my %held = map { $_ => 1 } split / /, held();

    return grep { !$held{$_} } map { $_->[1] =~ m{/(\w+)/} }
           map { NgxQueues::CheckBacklog::packed_messages($r, $root, $_) } @queues;
}

# The files of stored references that a node has deleted from closed folders.
sub lost_files {
    my ($survivors) = @_;

    return grep {
        my ($folder, $file) = split m{/};

        $survivors->{$folder} && !grep { $_ eq $file } @{ $survivors->{$folder} };
    } map { $_->[1] =~ m{/(\w+/\w+)} }
      map { NgxQueues::CheckBacklog::packed_messages($r, $root, $_) } @queues;
}

# Returns the first problem, or an empty string.
sub history {
    my (@removed, %survivors);

    ($kind, $redriven, %opened) = (@_, 0);
    srand seed();
    $r->call('FLUSHALL');

    @queues = create('last', kind => $kind, ret => 300);
    push @queues, create($_, kind => $kind, dlq => $queues[-1], mrc => 1)
        for qw(second first);

    for my $step (1 .. $STEPS) {
        any(@ACTIONS)->(any(@queues));
        next if $step % 4;

        my @lost = lost_folders();

        return "step $step: folder @lost was released" if @lost;
        push @removed, split / /, remove_folders(0, \%survivors);

        @lost = lost_files(\%survivors);

        return "step $step: file @lost was removed" if @lost;
    }

    my @problems = NgxQueues::Check::check($r);

    return "@problems" if @problems;
    return 'too little happened' if $redriven < 10 || @removed < 10 || !%survivors;

    f('queue_delete', "q$_") for reverse @queues;
    pass_time(20);
    push @removed, split / /, remove_folders(0);

    return 'the removed folders are not those that were opened'
        if join(' ', sort @removed) ne join ' ', sort keys %opened;

    return join ' ', @{ $r->call('KEYS', "$root:b?") };
}

is(history($_), '', "$_ queues") for qw(standard fifo);

NgxQueues::Folders::load(
    [ 'queue/append.lua', 'Folders.enter(queue, body, added)', '' ],
    [ 'fifo/send.lua', 'queue.sub and 0', 'not admit and 0' ]);

like(history($_), qr/was (?:released|removed)/, "$_ queues, without holders for moves")
    for qw(standard fifo);

done_testing();
