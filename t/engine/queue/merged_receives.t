#!/usr/bin/perl

# How merged receives of one message are divided among replies.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

# Returns "MESSAGES/REQUESTS" for each reply; a deferred one has "-" messages.

sub receive_merged {
    my ($queue, $requests, $visibility) = @_;

    my $flat = f('receive_many', chr(5) . chr(0) x ($requests - 1), "q$queue", 1,
                 $visibility, 0, join ' ', 1001 .. 1000 + $requests);
    my @replies;

    while (defined(my $head = shift @$flat)) {
        if ($head == -3) {
            $replies[-1][1]++;

        } elsif ($head == -1) {
            push @replies, ['-', 1];

        } else {
            my @words = split ' ', (splice @$flat, 0, $head)[4];

            push @replies, [@words - 1, 1];
        }
    }

    return join ' ', map { join '/', @$_ } @replies;
}

sub filled {
    my ($name, $count, $attributes) = @_;

    my $queue = create($name, max => 1 << 20);

    f('receive', "q$queue", 1, 600, 0, 1);      # the first one is served alone
    send_by('send_with', "q$queue", 1, { attributes => $attributes },
            map { qq("$_") } 1 .. $count);

    return $queue;
}

is(receive_merged(filled('full', 30), 20, 600), '8/8 8/8 4/4',
   'one reply has at most 8 MiB by the size limit');
is(receive_merged(filled('short', 11), 20, 600), '8/8 3/3 0/5 0/4',
   'the requests without a message get empty replies');
is(receive_merged(filled('visible', 3), 4, 0), '1/1 1/1 1/1 1/1',
   'without a visibility timeout, each request is served alone');
is(receive_merged(filled('large', 8, 'x' x 600_000), 8, 600), '4/4 -/4',
   'attributes count towards the work limit');

my $failing = filled('failing', 30);
my (undef, $failed) = take($failing, 1);

f('report_failure', $failing, 1, token(), 600, 'worker: no', $failed->[0]);
is(join(' ', map { receive_merged($failing, 5, 600) && hot($failing, 'nb') } 1 .. 3), '0 0 5',
   'the ten messages after a failure share no batch');

# One receive moves at most 50 messages to the dead-letter queue.

my $exhausted = create('exhausted', dlq => create('dead'), mrc => 1);

put($exhausted, '', 1 .. 40) for 1 .. 3;
f('receive', "q$exhausted", 40, 600, 0, $_) for 1 .. 3;
advance(900);

is(receive_merged($exhausted, 8, 600), '0/1 0/1 0/6',
   'an empty reply is not shared while messages are still due');

sound('the invariants hold');

done_testing;
