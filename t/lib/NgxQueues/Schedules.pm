package NgxQueues::Schedules;

# For tests of the setting "schedules". A QUEUE is an NgxQueues::Queue.

use strict;
use warnings;

use Exporter 'import';
use POSIX 'strftime';

use NgxQueues::Clock;
use NgxQueues::Messages 'peek_all';
use NgxQueues::Wait;

our @EXPORT_OK = qw/stopped_clock rfc3339 tick set_schedules schedules runs await_runs/;

# It stands 50 ms before a full second, so a node with a tick() asks that often.

sub stopped_clock {
    my ($time) = @_;
    my $clock = NgxQueues::Clock->new(stopped_at => $time);

    $clock->advance(0.95);

    return $clock;
}

sub rfc3339 { my ($time) = @_; return strftime('%FT%TZ', gmtime $time) }

sub tick { my (%fields) = @_; return { name => 'tick', everySeconds => 1, %fields } }

sub set_schedules {
    my ($queue, @entries) = @_;

    return $queue->client->patch($queue->path, { schedules => \@entries });
}

sub schedules { my ($queue) = @_; return $queue->get->{json}{schedules} }

sub runs {
    my ($queue) = @_;

    return [ sort map { $_->{attributes}{'ezgh.scheduledFor'} } peek_all($queue) ];
}

sub await_runs {
    my ($queue, $count) = @_;

    wait_for { @{ runs($queue) } >= $count } 30;

    return runs($queue);
}

1;
