package Soak::SharedDisk;

# Soak::Faults for several nodes that share a backlog directory. The faults
# "worker", "node" and "reload" hit a random node. One more kind:
#
#     disk     the directory's file system is full, until every node has
#              failed to write a file and has stored records instead
#
# Further options: nodes, and mount (the file system's root).

use strict;
use warnings;

use parent 'Soak::Faults';

use List::Util 'all';

use NgxQueues::Metrics;
use NgxQueues::Wait 'scaled';
use Soak::Journal 'now';

my @FALLBACK_METRICS = ('queues_backlog_errors_total{reason="write"}',
                        'queues_backlog_packed_total{form="record"}');

sub on_random_node {
    my ($self, $fault) = @_;

    local $self->{server} = $self->{nodes}[rand @{ $self->{nodes} }];

    return Soak::Faults->can($fault)->($self);
}

sub worker { return $_[0]->on_random_node('worker') }
sub node { return $_[0]->on_random_node('node') }
sub reload { return $_[0]->on_random_node('reload') }

sub fallback_counts {
    my ($self) = @_;

    return map {
        my $metrics = NgxQueues::Metrics->new($_->client);

        map { $metrics->value($_) } @FALLBACK_METRICS;
    } @{ $self->{nodes} };
}

# Cleanup frees space, so this has to be repeated.

sub fill {
    my ($file) = @_;

    open my $filler, '>>:raw', $file or die "$file: $!\n";
    1 while syswrite $filler, "\0" x 2**20;
    $!{ENOSPC} or die "$file: $!\n";

    return close $filler;
}

sub disk {
    my ($self) = @_;

    my $file = "$self->{mount}/filler";
    my @before = $self->fallback_counts;
    my $begin = now;
    my $noticed;

    while (!$noticed && now() < $begin + scaled(60)) {
        for (1 .. 30) {
            fill($file);
            $self->rest(0.1);
        }

        my @after = $self->fallback_counts;

        $noticed = all { $after[$_] > $before[$_] } 0 .. $#after;
    }

    unlink $file or die "$file: $!\n";
    $self->done(disk => $begin);

    return $noticed || die "a node stored no records while the disk was full\n";
}

1;
