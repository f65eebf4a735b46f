package Soak::Clients;

# The client processes of the topology soak. A flow is one queue or log:
# { name, kind, project }. Sends are journaled as in Soak::Sender, and:
#
#     recv  queue, status; key:0:exact of each message
#     ack   queue, status; the keys that were acknowledged

use strict;
use warnings;

use JSON::XS qw/decode_json encode_json/;
use POSIX ();
use Time::HiRes 'sleep';

use NgxQueues::Process ();

use Soak::Body;
use Soak::Http;
use Soak::Journal 'now';
use Soak::Sender;

my $GROUPS = 4;

# dir, seed, rate (requests per second and sender), batch

sub new {
    my ($class, %options) = @_;

    mkdir "$options{dir}/journals";

    return bless { %options, journals => "$options{dir}/journals" }, $class;
}

sub records { Soak::Journal::load($_[0]{journals}) }

# The role is "sender" or "consumer".

sub start {
    my ($self, $role, $flow, $server) = @_;

    my $name = $role . ++$self->{started};
    my $pid = fork // die "fork: $!";

    return push @{ $self->{pids}{$role} }, $pid if $pid;

    NgxQueues::Process::die_with_parent('KILL');
    local @SIG{qw/INT TERM HUP ALRM/} = ('DEFAULT') x 4;

    my $client = {
        %$self, name => $name, flow => $flow, stop => "$self->{dir}/stop_$role",
        port => $server->port, key => $server->key, timeout => 90,
        path => "/v1/organizations/o/projects/$flow->{project}/queues",
        api => "/$flow->{project}/api/v1",
        journal => Soak::Journal->new($self->{journals}, $name),
    };

    $client->{http} = Soak::Http->new(%$client);

    my $run = $self->program($role, $flow);

    eval { $run->($client); 1 } or print STDERR "$name: $@";
    POSIX::_exit($@ ? 1 : 0);
}

sub program {
    my ($self, $role, $flow) = @_;

    return $role eq 'consumer' ? \&consume
           : $flow->{kind} eq 'log' ? \&append : \&send_to_queue;
}

sub stop {
    my ($self, $role) = @_;

    NgxQueues::Process::spurt("$self->{dir}/stop_$role", '');

    for my $pid (@{ delete $self->{pids}{$role} }) {
        waitpid $pid, 0;
        die "a $role exited with status $?\n" if $?;
    }
}

sub send_to_queue {
    my ($client) = @_;

    my $flow = $client->{flow};

    # New connections reach every worker.

    Soak::Sender::run({ %$client, stop_senders => $client->{stop} },
        $client->{name}, %$client{qw/rate batch/}, queues => [ $flow->{name} ],
        $flow->{kind} =~ /fifo/ ? (groups => $GROUPS) : (fresh => 1));
}

# Journals a request with the items that $describe makes of a successful
# response. Returns whether it succeeded.

sub request {
    my ($client, $event, $path, $body, $describe) = @_;

    my $http = $client->{http};
    my $begin = now;
    my ($status, $text) = $body ? $http->post($path, encode_json($body))
        : $http->end($http->client->start(GET => $path));
    my $success = $status =~ /^2/;

    $client->{journal}->write($event, $begin, now,
        { queue => $client->{flow}{name}, status => $status },
        $success && length $text ? $describe->($text) : ());

    sleep 0.05 if !$success;

    return $success;
}

sub append {
    my ($client) = @_;

    my $serial = 0;

    until (-e $client->{stop}) {
        my @items = map { +{
            queue => $client->{flow}{name}, partition => 'g' . $_ % $GROUPS,
            transactionId => "$client->{name}-$_",
            payload => "$client->{name}-$_",
        } } $serial + 1 .. $serial + $client->{batch};

        $serial += @items if request($client, send => "$client->{api}/push",
            { items => \@items },
            sub { map { "$_->{payload}:0::$_->{partition}" } @items });

        sleep 1 / $client->{rate};
    }
}

sub consume {
    my ($client) = @_;

    my $step = $client->{flow}{kind} eq 'log' ? \&pop_and_ack
                                              : \&receive_and_ack;

    $step->($client) until -e $client->{stop};
}

sub acknowledged {
    my ($results, @messages) = @_;

    return map { shift(@$results)->{ok} ? $_->{key} : () } @messages;
}

# Acknowledges the messages in @acks, and returns the next ones.

sub receive {
    my ($client, @acks) = @_;

    my ($queue, $begin, @messages) = ($client->{flow}{name}, now);

    request($client, recv => "$client->{path}/$queue/messages/receive",
        { maxMessages => 10, waitSeconds => 1,
          @acks ? (ack => [ map { $_->{handle} } @acks ]) : () }, sub {
            my ($text) = @_;

            $client->{journal}->write(ack => $begin, now,
                { queue => $queue, status => 200 },
                acknowledged(decode_json($1), @acks))
                if $text =~ s/,"ackResults":(\[[^\]]*\])\}\z/}/;

            @messages = @{ Soak::Body::messages($text) };
            return map { "$_->{key}:0:$_->{exact}" } @messages;
        });

    return @messages;
}

# Acknowledges one batch in a receive, and the next in its own request.

sub receive_and_ack {
    my ($client) = @_;

    my @messages = receive($client) or return;

    @messages = receive($client, @messages) or return;

    request($client, ack => '/v1/receipts/ack',
        { receiptHandles => [ map { $_->{handle} } @messages ] },
        sub { acknowledged(decode_json(shift)->{results}, @messages) });
}

sub pop_and_ack {
    my ($client) = @_;

    my @messages;

    request($client, recv => "$client->{api}/pop/queue/$client->{flow}{name}"
        . '?consumerGroup=soak&batch=10&leaseSeconds=2&wait=true&timeout=1000',
        undef, sub {
            @messages = @{ decode_json(shift)->{messages} };
            return map {
                "$_->{transactionId}:0:" . ($_->{data} eq $_->{transactionId})
            } @messages;
        });

    return if !@messages;

    my @acks = map {
        +{ %$_{qw/transactionId partitionId leaseId/}, status => 'completed' }
    } @messages;

    request($client, ack => "$client->{api}/ack/batch",
        { consumerGroup => 'soak', acknowledgments => \@acks }, sub {
            my @results = @{ decode_json(shift) };
            return map { shift(@results)->{success} ? $_->{data} : () }
                @messages;
        });
}

1;
