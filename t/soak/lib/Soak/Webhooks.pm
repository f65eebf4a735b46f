package Soak::Webhooks;

# Soak::Clients for the spool. Like GitHub, a sender never repeats a request. Each
# has its own FIFO group or partition, and one request at a time.
#
# A flow is { name, kind, project, path }, and its kind (inbox, fifo or log) is also
# the name of its queue. A log's path is that of Queen's API. The journal has:
#
#     send  queue, status (201 for any success), outcome (spooled, stored or failed)

use strict;
use warnings;

use parent 'Soak::Clients';

use JSON::XS 'encode_json';
use List::Util 'all';
use Time::HiRes 'sleep';

use NgxQueues::Api 'expect';
use NgxQueues::Process 'slurp';
use NgxQueues::Queue;

use Soak::Journal 'now';
use Soak::Ledger;

sub program { return \&send_webhooks }

# A fifth of the bodies are large enough to be compressed.

sub body { return "$_[0] " x ($_[0] =~ /[05]\z/ ? 400 : 40) }

sub send_webhooks {
    my ($client) = @_;

    my ($flow, $name) = @$client{qw/flow name/};
    my $group = $flow->{kind} eq 'inbox' ? '' : $name;

    srand $client->{seed} + $client->{started};

    for (my $serial = 1; !-e $client->{stop}; $serial++) {
        my $key = "$name-$serial";
        my $item = { queue => 'log', partition => $group, payload => body($key) };
        my @request = $flow->{kind} eq 'log'
            ? ("$flow->{path}/push", encode_json({ items => [$item] }))
            : ("$flow->{path}?g=$group", body($key));

        # New connections reach every worker.

        my $begin = now;
        my ($status, $text) = $client->{http}->post(@request, close => 1);
        my $outcome = $status !~ /^2/ ? 'failed'
                      : $text =~ /"spooled"|"buffered"/ ? 'spooled' : 'stored';

        $client->{journal}->write(send => $begin, now,
            { queue => $flow->{name}, outcome => $outcome,
              status => $outcome eq 'failed' ? $status : 201 }, "$key:0::$group");

        sleep rand 2 / $client->{rate};
    }

    return;
}

# Whether the latest request of each sender of these flows had that outcome.

sub all_are {
    my ($self, $outcome, @flows) = @_;

    my %is_selected = map { $_->{name} => 1 } @flows;

    return all {
        slurp("$self->{journals}/sender$_") =~ /.*outcome=(\w+),queue=([^,]+),/s
        && (!$is_selected{$2} || $1 eq $outcome)
    } 1 .. $self->{started};
}

sub reader {
    my ($flow, $server) = @_;

    my $client = $server->client(timeout => 60);
    my $pop = "$flow->{path}/pop/queue/log?batch=200&autoAck=true";

    return sub {
        my $response = $client->get($pop);

        return if $response->{status} == 204;
        return map { $_->{data} } @{ expect($response, 200)->{messages} };
    } if $flow->{kind} eq 'log';

    my $queue = NgxQueues::Queue->existing($server, @$flow{qw/project kind/});

    return sub {
        my @messages = $queue->receive(maxMessages => 10) or return;

        $queue->ack(@messages);

        return map { $_->{body} } @messages;
    };
}

# Call this after the faults, so that a second delivery means a second message.

sub receive_all {
    my ($self, $flow, $server) = @_;

    my $journal = Soak::Journal->new($self->{journals}, 'receiver');
    my $read = reader($flow, $server);

    while (my @bodies = $read->()) {
        $journal->write(recv => now, now, { queue => $flow->{name}, status => 200 },
            map { my ($key) = split / /; "$key:0:" . ($_ eq body($key)) } @bodies);
    }

    return;
}

# A request may fail only without a response, and only if nginx was killed meanwhile.

sub problems {
    my ($self) = @_;

    my @records = $self->records;
    my @kills = grep { $_->{event} eq 'fault' && $_->{kind} =~ /^(?:worker|node)$/ } @records;
    my $was_cut_off = sub {
        my ($record) = @_;

        return ($record->{status} // '') =~ /^none:(?!timeout)/
               && grep { $_->{begin} <= $record->{end} && $record->{begin} <= $_->{end} } @kills;
    };
    my $ledger = Soak::Ledger->new(grep { !$was_cut_off->($_) } @records);

    return $ledger->problems(0), map { 'doubled: ' . Soak::Journal::show($_) }
        grep { $_->{event} eq 'send' && $ledger->deliveries($_->{items}[0] =~ s/:.*//r) > 1 }
        @records;
}

1;
