package NgxQueues::Handshakes;

# An NgxQueues::Push whose test decides which events reach the worker in the
# same iteration of its event loop.
#
#     my $p = NgxQueues::Handshakes->new;
#     my $s = $p->backlog(100, port => $p->own_port);    all wait for DNS
#     $p->at_once(sub { $p->dns->release });
#     $p->trace;                  the worker's debug log since then
#
# The worker itself serves an HTTPS endpoint on own_port, so the machine's load
# cannot make that endpoint slower than the sender. It closes each connection to
# /close. Redis's clock is stopped, so no lease expires.

use strict;
use warnings;

use parent 'NgxQueues::Push';

use POSIX 'mkfifo';

use NgxQueues::Clock;
use NgxQueues::Process qw/free_port slurp/;
use NgxQueues::Wait;

sub new {
    my ($class, %options) = @_;

    my $locations = delete $options{locations} // '';
    my $clock = NgxQueues::Clock->new(stopped_at => time);
    my $self = $class->SUPER::new(start => 0, redis => { clock => $clock }, %options);
    my $files = $self->tls->files('*.example.com');

    $self->{own_port} = free_port();
    $self->server->configure(
        main => ($options{main} // '') . 'error_log %%DIR%%/trace.log debug_event;',
        http => $self->directives . <<"        END", locations => <<"        END");
        error_log %%DIR%%/error.log info;
        log_format arrival '\$uri \$connection';
        server {
            listen 127.0.0.1:$self->{own_port} ssl;
            ssl_certificate $files->{certificate};
            ssl_certificate_key $files->{key};
            ssl_protocols TLSv1.3;
            access_log %%DIR%%/arrivals.log arrival;
            location / { return 204; }
            location /close { keepalive_timeout 0; return 204; }
        }
        END
        location / { queues_api; }
        location /fifo { root %%DIR%%; access_log %%DIR%%\$uri; return 204; }
        $locations
        END
    $self->server->start;

    return $self;
}

sub own_port { my ($self) = @_; return $self->{own_port} }
sub file { my ($self, $name) = @_; return $self->server->dir . "/$name" }
sub trace { my ($self) = @_; return slurp($self->file('trace.log')) }

# The requests to own_port since at_once, as { path, connection }.

sub arrivals {
    my ($self) = @_;

    return map { /(\S+) (\d+)/ ? { path => $1, connection => $2 } : () }
        split /\n/, slurp($self->file('arrivals.log'));
}

# Returns a subscription with this many attempts, which wait for DNS. Options:
# host, address, port, path, timeout. It has had a response, or it would start only two.

sub backlog {
    my ($self, $count, %options) = @_;

    my $host = $options{host} // 'held' . ++$self->{hosts} . '.example.com';
    my $port = $options{port} // $self->endpoint->port;
    my $s = $self->subscribe(batchSize => 1, maxConcurrency => 100,
                             port => $self->own_port);

    $s->send('first');
    $s->done or die "no first delivery\n";

    $self->dns->set($host => { A => [$options{address} // '127.0.0.1'], hold => 1 });
    $s->update(target => { url => "https://$host:$port" . ($options{path} // $s->path),
                           timeoutSeconds => $options{timeout} // 60 });
    $s->send(map { "m$_" } 1 .. $count);

    wait_for { $s->counts eq "0 $count 0" && $self->dns->queries($host) >= 2 }
        or die 'the attempts did not start: ', $s->counts, "\n";

    return $s;
}

# Runs each function while the worker is blocked. Between two of them, it runs a
# few iterations. It blocks after a response, by opening a FIFO as its log.
# SIGSTOP would not do: after it, nginx runs its timers before it reads events.

sub at_once {
    my ($self, @functions) = @_;

    my $fifo;

    for my $function (@functions) {
        my $name = 'fifo' . ++$self->{fifos};
        my $connection = $self->server->client(timeout => 60)->connect;

        mkfifo($self->file($name), oct 600) or die "mkfifo: $!\n";
        $connection->write("GET /$name HTTP/1.0\r\n\r\n");
        slurp($fifo) if $fifo;
        $connection->response->{status} == 204 or die "nginx did not block\n";
        $fifo = $self->file($name);

        truncate $self->file($_), 0 for qw/trace.log arrivals.log/;
        $function->();
    }

    slurp($fifo);

    return;
}

1;
