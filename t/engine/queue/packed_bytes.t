#!/usr/bin/perl

# Replies and pages are bounded by the unpacked sizes of their messages.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

my $SIZE = 600_000;
my $record = "\x01$SIZE:$SIZE:frame";

sub filled {
    my ($name, $kind, $count) = @_;

    my $queue = create($name, kind => $kind, max => $SIZE);

    for my $number (1 .. $count) {
        $kind eq 'fifo'
            ? send_fifo("q$queue", 1, $number, "d$number", $record, '')
            : f('send', "q$queue", 1, $record);
    }

    f('queue_update', "q$queue", 'max', 1024);

    return $queue;
}

sub count_messages { return scalar grep { index($_, $record) >= 0 } @{ $_[0] } }

# Eight requests each: the string of argument counts, and the arguments.

my %calls = (
    single => sub { chr(5) x 8, map { ($_[0], 1, 600, 0, $_) } 1 .. 8 },
    pairs => sub { chr(5) x 8, map { ($_[0], 2, 600, 0, $_) } 1 .. 8 },
    merged => sub { chr(5) . chr(0) x 7, $_[0], 1, 600, 0, join ' ', 1 .. 8 },
);

for my $kind (qw/standard fifo/) {
    for my $name (sort keys %calls) {
        my $queue = filled("$kind-$name", $kind, 8);

        is(count_messages(f('receive_many', $calls{$name}->("q$queue"))), 4,
           "$kind, $name: the reply ends after 2 MiB");

        f('receive', "q$queue", 10, 600, 0, 9);
        advance(601);

        is(count_messages(f('receive_many', $calls{$name}->("q$queue"))), 4,
           'also with redeliveries');

        # Only a queue that has had a receive takes the fast path.

        $queue = filled("$kind-$name-used", $kind, 9);
        f('receive', "q$queue", 1, 600, 0, 9);

        is(count_messages(f('receive_many', $calls{$name}->("q$queue"))), 4,
           'and after another receive');
    }

    my @queues = map { filled("$kind-$_", $kind, 1) } 1 .. 8;

    is(count_messages(f('receive_many', chr(5) x 8,
                        map { ("q$_", 1, 600, 0, 1) } @queues)), 4,
       "$kind: and with several queues");

    my $queue = filled("$kind-page", $kind, 10);
    my $page = f('peek', "q$queue", 'v', 100, '');

    is(count_messages($page), 7, "$kind: a page ends after 4 MiB");
    is(count_messages(f('peek', "q$queue", 'v', 100, $page->[0])), 3, 'and continues');
}

done_testing;
