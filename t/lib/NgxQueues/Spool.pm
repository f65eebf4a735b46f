package NgxQueues::Spool;

# A server with queues_spool, two workers and a Redis with an AOF. In the project acme/shop, it
# has the inboxes /inbox and /fifo (?g=GROUP, optional), and Queen's API. It also has /metrics.
#
#     my $spool = NgxQueues::Spool->new;
#
#     $spool->redis->shutdown;
#     $spool->post('/inbox', 'a');       "spooled", "stored", or the status of an error
#     $spool->unsent('inbox');           paths; also kept() and rejected(); '' is the logs' folder
#     $spool->redis->start;
#     $spool->replayed('inbox');         waits for the first replay
#     $spool->emptied('inbox');          brings the second replay forward, and waits for it
#     $spool->bodies('inbox');           receives and acknowledges all messages
#
# The options are those of NgxQueues::Server, and:
#
#     parameters    of queues_spool (default: min_free=0)
#     timeout       queues_redis_timeout (default: 60s, so that a slow machine spools nothing)
#     disk          an NgxQueues::Disk for the spool's directory

use strict;
use warnings;

use parent 'NgxQueues::Server';

use NgxQueues::Findings ();
use NgxQueues::Metrics;
use NgxQueues::Process 'slurp';
use NgxQueues::Queue;
use NgxQueues::Wait;

my $LOCATIONS = <<'END';
location = /inbox { queues_enqueue acme/shop/inbox; }
location = /fifo { queues_enqueue acme/shop/fifo group_id=g$arg_g; }
location /api/v1/ { queues_queen_api acme/shop; }
location = /metrics { queues_metrics; }
END

sub new {
    my ($class, %options) = @_;

    my $path = $options{disk} ? $options{disk}->dir : '%%DIR%%/spool';
    my $http = sprintf <<'END', $path, $options{parameters} // 'min_free=0', $options{timeout} // '60s';
queues_spool %s %s;
queues_redis_timeout %s;
queues_queue acme/shop/inbox;
queues_queue acme/shop/fifo fifo;
END

    return $class->SUPER::new(workers => 2, ($options{node_of} ? () : (redis => { aof => 1 })),
                              %options, http => $http . ($options{http} // ''),
                              server => $LOCATIONS . ($options{server} // ''));
}

sub start {
    my ($self, @options) = @_;

    my $start = sub { $self->SUPER::start(@options) };

    return $self->{disk} ? $self->{disk}->run($start) : $start->();
}

sub path {
    my ($self) = @_;

    return $self->{disk} ? $self->{disk}->dir : $self->dir . '/spool';
}

sub folder {
    my ($self, $queue) = @_;

    return join '.', 'acme.shop', $queue || ();
}

# A new connection for each request, so that any worker can get it.

sub post {
    my ($self, @request) = @_;

    my $response = $self->client->post(@request);

    return $response->{status} >= 300 ? $response->{status}
           : $response->{body} =~ /"spooled"|"buffered"/ ? 'spooled' : 'stored';
}

sub list {
    my ($self, $format, $queue) = @_;

    my @files = grep { -f } glob sprintf "%s/$format/*", $self->path, $self->folder($queue);

    return @files;
}

sub unsent { return shift->list('%s', @_) }
sub kept { return shift->list('.%s', @_) }
sub rejected { return shift->list('%s/rejected', @_) }

sub metrics { return NgxQueues::Metrics->new(shift->client) }

# queues_spool_requests, or -1 while that is absent

sub requests {
    my ($self, $queue, $state) = @_;

    my $metrics = $self->metrics;

    $metrics->scrape;

    return $metrics->look(sprintf 'queues_spool_requests{folder="%s",state="%s"}',
                                  $self->folder($queue), $state // 'waiting') // -1;
}

# The message of a finding, or an empty string.

sub finding {
    my ($self, $check) = @_;

    return join '', map { $_->{message} } NgxQueues::Findings::findings($self, $check);
}

sub replayed {
    my ($self, $queue) = @_;

    return wait_with_progress { !$self->unsent($queue) } sub { scalar $self->unsent($queue) }, 30;
}

# A kept file's 10 seconds count from its modification time.

sub emptied {
    my ($self, $queue) = @_;

    return wait_with_progress {
        utime 1, 1, $self->kept($queue);
        !$self->unsent($queue) && !$self->kept($queue) && $self->requests($queue) == 0;
    } sub { $self->unsent($queue) . ' ' . $self->kept($queue) }, 30;
}

# Each worker reconnects by itself. This is for one shard.

sub wait_for_connections {
    my ($self) = @_;

    my $metrics = $self->metrics;

    return wait_for {
        $metrics->value('queues_redis_links{kind="commands"}') >= $self->{workers}
    } 60;
}

# Stops the workers, but keeps their connections open. After a kill, a Redis that
# still had a reply to write would drop the connection with its unread commands.

sub freeze {
    my ($self) = @_;

    my @workers = $self->worker_pids;

    CORE::kill STOP => @workers;

    return wait_for { !grep { slurp("/proc/$_/stat") !~ /\) T / } @workers };
}

sub bodies {
    my ($self, $name) = @_;

    $self->wait_for_connections;

    my $queue = NgxQueues::Queue->existing($self, 'acme/shop', $name);
    my @bodies;

    while (my @messages = $queue->receive(maxMessages => 10)) {
        push @bodies, map { $_->{body} } @messages;
        $queue->ack(@messages);
    }

    return @bodies;
}

1;
