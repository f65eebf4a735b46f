package NgxQueues::StoppedPush;

# An NgxQueues::Push whose worker's timers stand still, as does Redis's clock.
#
#     my $p = NgxQueues::StoppedPush->new;
#     my $s = $p->customer;               with an endpoint of its own
#     my $request = $p->deliver($s);
#     $p->elapse(4);                      and runs the timers that are then due
#     $p->kept($s);                       its connections that nginx has open

use strict;
use warnings;

use parent 'NgxQueues::Push';

use List::Util 'min';

use NgxQueues::Clock;
use NgxQueues::Process qw/gone slurp/;
use NgxQueues::Wait;

my $SOCKET_ESTABLISHED = '01';

sub new {
    my ($class, %options) = @_;

    return $class->SUPER::new(
        redis => { clock => NgxQueues::Clock->new(stopped_at => time) },
        timers => NgxQueues::Clock->new(stopped_at => 1000, monotonic => 1), %options);
}

# Takes a hash of options for each subscription. All share one client connection.

sub subscribe_all {
    my ($self, @options) = @_;

    my @subscriptions = map {
        $self->SUPER::subscribe(%$_, queue => { client => $self->client, maxMessageBytes => 1_048_576 })
    } @options;

    # A worker takes a few subscriptions at a time, with short timers between the steps.

    $self->elapse(0.06) for 1 .. 5 + @options / 8;

    return @subscriptions;
}

sub subscribe {
    my ($self, %options) = @_;

    return ($self->subscribe_all(\%options))[0];
}

# Options: endpoint (its options), and those of subscribe.

sub customer {
    my ($self, %options) = @_;

    my %endpoint = (files => $self->{files} //= $self->tls->files('*.example.com'),
                    %{ delete $options{endpoint} // {} });
    my $endpoint = NgxQueues::Endpoint->new(%endpoint);
    my $url = ($endpoint{plain} ? 'http' : 'https') . '://hooks.example.com:' . $endpoint->port . '/';

    return $self->subscribe(endpoint => $endpoint, url => $url, path => '/', batchSize => 1, %options);
}

# Returns the last request for the message, once it is acknowledged.

sub deliver {
    my ($self, $subscription, $body) = @_;

    $subscription->send($body // 'x');
    $subscription->done or die 'not delivered: ', $subscription->last_error, "\n";

    return ($subscription->requests)[-1];
}

# Longer steps would cost the worker its leases.

sub elapse {
    my ($self, $seconds) = @_;

    while ($seconds > 0.0005) {
        my $step = min($seconds, 2);

        $self->server->{timers}->advance($step);
        $seconds -= $step;

        # Timers run after an iteration's requests, so it takes two.

        $self->client->get('/v1/organizations/o/projects/p/queues') for 1, 2;
    }

    return;
}

# A worker needs its timers to exit.

sub finish {
    my ($self, %options) = @_;

    $self->server->signal('QUIT');
    wait_for { $self->server->{timers}->advance(0.02); gone($self->server->pid) };

    return $self->SUPER::finish(%options);
}

# Takes subscriptions, endpoints or ports. It asks the kernel, because an endpoint
# notices a close only later.

sub kept {
    my ($self, @targets) = @_;

    my %ports = map { (ref ? ($_->{endpoint} // $_)->port : $_) => 1 } @targets;
    my %seen;

    for (split /\n/, slurp('/proc/net/tcp')) {
        my ($from, $port, $state) = /^\s*\d+: (\S+) \w+:(\w+) (\w+)/ or next;

        $seen{"$from $port"} = 1 if $ports{ hex $port } && $state eq $SOCKET_ESTABLISHED;
    }

    return scalar keys %seen;
}

1;
