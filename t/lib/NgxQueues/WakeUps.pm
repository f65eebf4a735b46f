package NgxQueues::WakeUps;

# A random history of long polls, sends and failures on nodes with one worker each.
# After each step, no message may stay visible while a long poll waits.
#
#     run_history([@nodes], 60, kind => 'fifo');       steps, and the queue's settings

use strict;
use warnings;

use Exporter 'import';
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Idle;
use NgxQueues::Process 'slurp';
use NgxQueues::Queue;
use NgxQueues::Seed;
use NgxQueues::Wait;

our @EXPORT = 'run_history';
our @EXPORT_OK = qw/listed_poll stop_worker/;

my ($queue, @nodes, @polls, $sent, $is_fifo);

# Starts a long poll, and returns it once its worker has joined the queue's list.

sub listed_poll {
    my ($polled, $node) = @_;

    my $list = sub { $polled->redis->call('HGET', $polled->key, 'ww') // '' };
    my $before = $list->();
    my $request = $polled->park(at => $node->client, fresh => 1);

    wait_for { $list->() ne $before };

    return $request;
}

# Redis keeps the connections of a stopped worker, as after a power failure.

sub stop_worker {
    my ($node) = @_;

    my ($worker) = $node->worker_pids;

    kill STOP => $worker;
    wait_for { slurp("/proc/$worker/stat") =~ /\) T / };

    return $worker;
}

sub any_of { return $_[ rand @_ ] }

sub waiting {
    @polls = grep { !$_->{request}->answered } @polls;

    return @polls;
}

sub poll {
    my ($node, $seconds) = @_;

    my $request = $queue->park(at => $node->client, fresh => 1, waitSeconds => $seconds // 20,
                               maxMessages => any_of(1, 1, 3));

    push @polls, { node => $node, request => $request };

    return $request;
}

sub send_messages {
    my ($node, $count) = @_;

    my @messages = map { { body => 'job ' . ++$sent } } 1 .. $count;

    @$_{qw/groupId deduplicationId/} = ($_->{body} =~ tr/ /-/r) x 2 for $is_fifo ? @messages : ();

    return $queue->send({ at => $node->client }, @messages);
}

sub visible {
    my ($node) = @_;

    return $node->client->get($queue->path)->{json}{counts}{visible};
}

# The notification may go to the stopped worker. The message must then be received
# when another long poll ends.

sub send_while_stopped {
    my ($node) = @_;

    my ($worker) = $node->worker_pids;
    my $other = any_of(grep { $_ != $node } @nodes);

    kill STOP => $worker;

    my $started = time;
    my $short = poll($other, 1);

    send_messages($other, 1);
    sleep_idle(0.02);

    # On a slow machine, the poll can have ended before the send.  It also returns the
    # message to the queue if Redis needs over 200 ms for the last receive.

    my $was_waiting = !$short->answered;
    my ($response) = $short->{client}->wait_all([$short], 30);
    my $was_in_time = $was_waiting && time - $started < 1.2;
    my $left = $was_in_time && !@{ $response->{json}{messages} } && visible($other);

    kill CONT => $worker;

    return $left ? "$left visible after a long poll has ended" : ();
}

sub leave_during_send {
    my ($node) = @_;

    $_->{request}->reset for grep { $_->{node} == $node } @polls;
    @polls = grep { $_->{node} != $node } @polls;
    send_messages(any_of(@nodes), 1);

    return;
}

# The old worker has ended its long polls, and is about to exit.

sub send_during_reload {
    my ($node) = @_;

    my @old = $node->worker_pids;
    my ($poll) = grep { $_->{node} == $node } @polls;

    $node->signal('HUP');
    $poll->{request}{client}->wait_all([ $poll->{request} ], 30) if $poll;
    send_messages(any_of(grep { $_ != $node } @nodes), 1);
    $node->await_reload(\@old, drained => 20);

    return;
}

my @steps = (
    ([ poll => sub { poll(any_of(@nodes)) for 0 .. rand 4; return } ]) x 6,
    ([ send => sub { send_messages($_[0], any_of(1, 1, 1, 2, 5)); return } ]) x 5,
    ([ disconnect => \&leave_during_send ]) x 3,
    [ kill => sub { $_[0]->kill_worker; return } ],
    ([ reload => \&send_during_reload ]) x 2,
    [ unsubscribe => sub { $queue->redis->call(qw/CLIENT KILL TYPE pubsub/); return } ],
);

sub run_history {
    my ($servers, $count, %settings) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    @nodes = @$servers;
    $is_fifo = ($settings{kind} // '') eq 'fifo';
    $queue = NgxQueues::Queue->new($nodes[0], visibilityTimeoutSeconds => 3600, %settings);

    my (@history, @problems);

    while (@history < $count && !@problems) {
        my ($name, $step) = @history % 20 == 19 ? (stop => \&send_while_stopped) : @{ any_of(@steps) };
        my $index = int rand @nodes;

        push @history, "$name $index";
        @problems = $step->($nodes[$index]);

        # Without a notification, a long poll would need 20 seconds.

        push @problems, 'a message is visible while a long poll waits'
            if !within_idle { !waiting() || visible($nodes[0]) == 0 } 3;
    }

    $_->{request}->reset for splice @polls;

    return is("@problems", '', "no wake-up is lost in $count steps") || diag(join ', ', @history);
}

1;
