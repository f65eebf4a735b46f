package NgxQueues::Calls;

# The calls of functions that a Redis has had since, by its own clock: what a busy
# machine does late, it was asked for at a moment that is known.
#
#     my $calls = NgxQueues::Calls->new($s->redis);
#     my @settled = $calls->seen('push_settle');      all until now, in order
#
# A call: name, at (seconds), key, args (a list), commands (how many it ran).

use strict;
use warnings;

my $marks = 0;

sub new {
    my ($class, $redis) = @_;

    my @shards = map { [ $_->client, $_->client ] } $redis->primaries;

    $_->[0]->call('MONITOR') for @shards;

    return bless { shards => \@shards, calls => [] }, $class;
}

sub seen {
    my ($self, $name) = @_;

    $self->collect(@$_) for @{ $self->{shards} };

    return grep { !defined $name || $_->{name} eq $name }
        sort { $a->{at} <=> $b->{at} } @{ $self->{calls} };
}

# Makes seen() start from now.

sub forget {
    my ($self) = @_;

    $self->seen;
    $self->{calls} = [];

    return;
}

sub collect {
    my ($self, $monitor, $redis) = @_;

    my $mark = 'mark ' . ++$marks;
    my $call;

    $redis->call('PING', $mark);

    while (1) {
        my $line = $monitor->get;

        last if $line =~ /\] "PING" "$mark"\z/;

        if ($line =~ /^\S+ \[\d+ lua\]/) {
            $call->{commands}++ if $call;
            next;
        }

        undef $call;

        my ($at, $words) = $line =~ /^([\d.]+) \[[^\]]*\] "FCALL" (.*)\z/ or next;
        my ($function, undef, $key, @args) = map { s/\\(.)/$1/gr }
            $words =~ /"((?:[^"\\]|\\.)*)"/g;

        push @{ $self->{calls} }, $call = {
            name => $function =~ s/^ngxq_[0-9a-f]+_//r,
            at => $at, key => $key, args => \@args, commands => 0,
        };
    }
}

# The retries that push deliveries scheduled for a queue, in order: at (when)
# and seconds (the delay).

sub retries {
    my ($self, $queue_id) = @_;

    my @retries;

    for my $call ($self->seen('push_settle')) {
        my @args = @{ $call->{args} };

        next if $args[6] ne $queue_id;

        for (my $i = 11; $i < @args; $i += 3) {
            push @retries, { at => $call->{at}, seconds => $args[$i] / 1000 };
        }
    }

    return @retries;
}

1;
