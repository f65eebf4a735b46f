package NgxQueues::Burst;

# Delivers requests to a worker in one event loop iteration, so that they share
# Redis calls. A request is [path, body].
#
#     my $burst = NgxQueues::Burst->new($server);
#     my @responses = $burst->run(@requests);
#     my @pending = $burst->start(@requests);

use strict;
use warnings;

use NgxQueues::Process 'slurp';
use NgxQueues::Wait;

sub new {
    my ($class, $server) = @_;

    return bless { server => $server, client => $server->client(timeout => 60) },
                 $class;
}

sub client { return $_[0]{client} }

sub start {
    my ($self, @requests) = @_;

    my $client = $self->{client};
    my ($worker) = $self->{server}->worker_pids;

    # nginx accepts one connection per iteration, so they are opened first.
    $client->wait_all([map { $client->start(GET => '/v1') } @requests], 60);

    kill 'STOP', $worker;
    wait_for { slurp("/proc/$worker/stat") =~ /\) T / } 30;

    my @pending = map { $client->start(POST => @$_) } @requests;

    kill 'CONT', $worker;

    return @pending;
}

sub run {
    my ($self, @requests) = @_;

    return $self->{client}->wait_all([$self->start(@requests)], 60);
}

1;
