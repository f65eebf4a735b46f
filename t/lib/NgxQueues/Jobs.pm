package NgxQueues::Jobs;

# The job queue of docs/jobs/http.md, and consumers that make the requests of
# t/bench/jobs.mjs: long polls that acknowledge the previous job.
#
#     my $server = job_server(workers => 8);
#     my $queue = job_queue($server);
#     my $jobs = NgxQueues::Jobs->new($queue, sub { ... });    true: the job succeeded
#     $jobs->add_consumers($server, 5);                        on each nginx worker
#     $jobs->work_until(sub { $jobs->succeeded == 100 }, 3);

use strict;
use warnings;

use Exporter 'import';
use List::Util 'max';
use Time::HiRes 'time';

use NgxQueues::Api 'expect';
use NgxQueues::Idle;
use NgxQueues::Process 'free_port';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

our @EXPORT = qw/job_server job_server_options job_queue receive_request failure_request/;

my $projects = 0;

# Without reuseport, a few workers would accept all connections.

sub job_server_options {
    my $port = free_port();

    return (
        consumer_port => $port,
        http => 'queues_history off; queues_push off; queues_redis_timeout 60s;'
                . ' keepalive_timeout 10m;',
        server => "listen 127.0.0.1:$port reuseport; location = /pid { return 200 \$pid; }");
}

sub job_server { return NgxQueues::Server->new(job_server_options(), @_) }

# Each queue has its own project, and so its own maintenance.

sub job_queue {
    my ($server, %settings) = @_;

    my @project = (project => 'o/jobs' . ++$projects);

    NgxQueues::Queue->new($server, @project, name => 'orders-dead');

    return NgxQueues::Queue->new($server, @project, name => 'orders',
        retryPolicy => { delaysSeconds => [60, 600] },
        redrivePolicy => { deadLetterQueueId => 'orders-dead', maxReceiveCount => 3 },
        %settings);
}

# A request is [path, body], as in NgxQueues::Burst.

sub receive_request {
    my ($queue, @finished) = @_;

    return [$queue->path('/messages/receive'), {
        ack => [map { $_->{receiptHandle} } @finished], maxMessages => 1, waitSeconds => 20 }];
}

sub failure_request {
    my ($message) = @_;

    return ['/v1/receipts/visibility', { entries => [{
        receiptHandle => $message->{receiptHandle}, visibilityTimeoutSeconds => 0,
        reason => 'Error: the attempt failed' }] }];
}

sub new {
    my ($class, $queue, $handler) = @_;

    return bless { queue => $queue, handler => $handler, consumers => [], succeeded => 0 }, $class;
}

sub succeeded { return $_[0]{succeeded} }
sub requests { return map { $_->{request} } @{ $_[0]{consumers} } }

sub add_consumers {
    my ($self, $server, $per_worker) = @_;

    my %missing = map { $_ => $per_worker } $server->worker_pids;
    my $deadline = time + scaled(60);

    while (max(values %missing) > 0) {
        die "a worker accepts no connections\n" if time > $deadline;

        my $client = $server->client(port => $server->{consumer_port}, timeout => 60);
        my $consumer = { client => $client, worker => $client->get('/pid')->{body} };

        if ($missing{ $consumer->{worker} }-- > 0) {
            start_request($consumer, receive_request($self->{queue}));
            push @{ $self->{consumers} }, $consumer;
        } else {
            $client->idle_connection->close;
        }
    }

    return;
}

# Disconnects the consumers of the workers with these process ids, or else all.

sub disconnect {
    my ($self, @workers) = @_;

    my %is_selected = map { $_ => 1 } @workers;

    for my $consumer (splice @{ $self->{consumers} }) {
        if (!@workers || $is_selected{ $consumer->{worker} }) {
            $consumer->{request}->reset;
        } else {
            push @{ $self->{consumers} }, $consumer;
        }
    }

    return;
}

sub start_request {
    my ($consumer, $request) = @_;

    return $consumer->{request} = $consumer->{client}->start(POST => @$request);
}

sub next_request {
    my ($self, $response) = @_;

    for my $result (map { @{ $_ // [] } } @$response{qw/ackResults results/}) {
        die "a receipt handle was rejected: $result->{error}\n" if !$result->{ok};
    }

    my $message = $response->{messages}[0] or return receive_request($self->{queue});

    return failure_request($message) if !$self->{handler}->($message);

    $self->{succeeded}++;

    return receive_request($self->{queue}, $message);
}

# Handles the responses that arrive within these seconds, and those that have arrived.

sub work_for {
    my ($self, $seconds) = @_;

    my $end = time + $seconds;

    while ($self->{queue}->client->wait_any([$self->requests], max(0.001, $end - time))) {
        for my $consumer (@{ $self->{consumers} }) {
            my $result = $consumer->{request}->result or next;

            start_request($consumer, $self->next_request(expect($result, 200)));
        }

        last if time >= $end;
    }

    return;
}

# Returns false if the condition is not met after these seconds of idle time: see
# NgxQueues::Idle. They start again with each job that succeeds.

sub work_until {
    my ($self, $condition, $idle_seconds) = @_;

    until ($condition->()) {
        my $before = $self->succeeded;

        within_idle { $self->work_for(0); $self->succeeded > $before || $condition->() }
            $idle_seconds or return timed_out();
    }

    return 1;
}

1;
