package Soak::Resources;

# Checks that the workers' allocated memory and open files return to their level
# at startup, once nginx has closed its idle connections. It sees only what the
# workers have leaked since the last kill or reload: about 6,000 deliveries and
# 1,000 connections. A part of t/soak/push.

use strict;
use warnings;

use List::Util qw/all max/;
use Time::HiRes 'sleep';

use NgxQueues::Process qw/preload_library slurp temp_dir/;
use NgxQueues::Wait;

# Allocated on first use: OpenSSL's and the resolver's caches, and Redis's buffers
my $EXTRA_KB = 512;

# The resolver's socket, and the soak's own clients
my $EXTRA_FILES = 3;

# An idle connection to an endpoint stays for 55 seconds, and a client's for 75.
my ($ENDPOINT_IDLE, $CLIENT_IDLE) = (55, 75);

sub new {
    my ($class, %options) = @_;

    return bless { dir => temp_dir(), %options }, $class;
}

# The sanitizers have their own allocator, so only the files are checked there.

sub start_server {
    my ($self) = @_;

    local %ENV = (%ENV, $ENV{NGX_QUEUES_SANITIZE} ? ()
                        : (LD_PRELOAD => preload_library('heap'), HEAP_DIR => $self->{dir}));

    return $self->{server}->start;
}

sub samples_kb {
    my ($self, $pid) = @_;

    return $ENV{NGX_QUEUES_SANITIZE} ? 0 : map { $_ / 1024 } slurp("$self->{dir}/$pid") =~ /(\d+)\n/g;
}

sub levels {
    my ($self) = @_;

    return map {
        my @samples = $self->samples_kb($_) or die "worker $_ has not reported its memory\n";
        my @files = glob "/proc/$_/fd/*";
        my ($resident) = slurp("/proc/$_/status") =~ /^RssAnon:\s+(\d+)/m;

        +{ pid => $_, kb => $samples[-1], peak => max(@samples), resident => $resident,
           files => scalar @files };
    } $self->{server}->worker_pids;
}

sub describe {
    my ($level) = @_;

    return sprintf 'worker %d: %d files, %d KB allocated (peak %d KB, resident %d KB)',
        @$level{qw/pid files kb peak resident/};
}

# Workers that replace killed ones start at the same level.

sub record {
    my ($self) = @_;

    sleep 3;    # until each worker has reported again, with its connections to Redis

    my @levels = $self->levels;

    $self->{say}->(describe($_)) for @levels;
    $self->{limit} = { kb => $EXTRA_KB + max(map { $_->{kb} } @levels),
                       files => $EXTRA_FILES + max(map { $_->{files} } @levels) };

    return;
}

sub has_returned {
    my ($self, $level) = @_;

    return all { $level->{$_} <= $self->{limit}{$_} } qw/kb files/;
}

sub judge {
    my ($self) = @_;

    $self->{say}->(describe($_)) for $self->levels;

    sleep $ENDPOINT_IDLE + 3;
    wait_at_most { all { $self->has_returned($_) } $self->levels } $CLIENT_IDLE - $ENDPOINT_IDLE;

    for my $level ($self->levels) {
        $self->{say}->(describe($level));
        $self->{problem}->(leak => describe($level)) if !$self->has_returned($level);
    }

    return;
}

1;
