package Brokers;

# The brokers that Compare.pm measures. Each is a hash of a name and two
# functions, produce and consume, which take a batch size and options for the
# load generator, and return its figures.

use strict;
use warnings;

use IO::Socket::INET;
use JSON::PP 'encode_json';

use NgxQueues::Process qw/spawn free_port temp_dir slurp/;
use NgxQueues::Wait;

use Bench;

my $BODY = Bench::BODY;
my $SIZE = length $BODY;

my (%instances, %peers, @pids);

# nginx and Redis on one core, for the module in an environment variable

sub build_of {
    my ($variable) = @_;

    return $instances{$variable} ||= do {
        my $instance = Bench::instance(
            $ENV{$variable} // die "$variable is not set\n");

        Bench::pin($instance->worker_pids, $instance->redis->pid);
        $instance;
    };
}

sub stop {
    for my $instance (values %instances) {
        warn $instance->error_log if length $instance->error_log;
        $instance->quit;
        $instance->redis->kill;
    }

    NgxQueues::Process::stop($_, 'TERM', 5) for splice @pids;
    %instances = %peers = ();
}

# Options: message (additional fields), spread (the number of queues or groups
# that "%%%%" stands for).

sub ngx_queues {
    my ($name, $instance, $queue, %options) = @_;

    my %fields = %{ $options{message} || {} };
    my %position = (produce => 0, consume => 0);

    my $run = sub {
        my ($mode, $path, $body, $batch, %load) = @_;

        my $first = $position{$mode};

        $position{$mode} += $load{n} * $batch;

        return Bench::on($instance, sub {
            load($mode, r => request('p', "$queue/$path", $body), b => $batch,
                 a => ack_head(), g => $options{spread} // 1, i => $first,
                 %load);
        });
    };

    return {
        name => $name,
        produce => sub {
            $run->('produce', 'messages',
                   $_[0] == 1 ? one(%fields) : ten(%fields), @_);
        },
        consume => sub {
            $run->('consume', 'messages/receive', { maxMessages => 0 + $_[0] },
                   @_);
        },
    };
}

sub nats {
    return $peers{nats} if $peers{nats};

    my $port = free_port();
    my $pid = daemon($port, 'nats-server', '-a', '127.0.0.1', '-p', $port,
                     '-js', '-sd', temp_dir());
    my $publish = sub {
        "PUB $_[0] inbox.\@\@\@\@ " . length($_[1]) . "\r\n$_[1]\r\n";
    };
    my $broker = peer('NATS JetStream', 'nats', $port, $pid,
        produce => sub { $publish->('q', $BODY) x $_[0] },
        consume => sub { $publish->('$JS.API.CONSUMER.MSG.NEXT.q.c', $_[0]) });

    for my $call (
        ['STREAM.CREATE.q', { name => 'q', subjects => ['q'],
                              retention => 'workqueue', storage => 'file' }],
        ['CONSUMER.DURABLE.CREATE.q.c', { stream_name => 'q', config => {
            durable_name => 'c', ack_policy => 'explicit' } }])
    {
        $broker->{produce}->(1, c => 1, n => 1, r => Bench::file(
            $publish->("\$JS.API.$call->[0]", encode_json($call->[1]))));
    }

    return $peers{nats} = $broker;
}

sub beanstalkd {
    return $peers{beanstalkd} if $peers{beanstalkd};

    my $port = free_port();
    my $pid = daemon($port, 'beanstalkd', '-l', '127.0.0.1', '-p', $port,
                     '-b', temp_dir(), '-f', 1000);

    return $peers{beanstalkd} = peer('beanstalkd', 'beanstalk', $port, $pid,
        produce => sub { "put 0 0 600 $SIZE\r\n$BODY\r\n" x $_[0] },
        consume => sub { "reserve\r\n" x $_[0] });
}

sub versions {
    local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

    return map { `$_ -v` =~ /(\d[\d.]+)/ ? "$_ $1" : $_ }
           qw/nats-server beanstalkd/;
}

sub peer {
    my ($name, $protocol, $port, $pid, %request) = @_;

    my %broker = (name => $name);

    for my $mode (keys %request) {
        $broker{$mode} = sub {
            my ($batch, %load) = @_;

            return load($mode, p => $protocol, port => $port, b => $batch,
                        cpu => "peer:$pid",
                        r => Bench::file($request{$mode}->($batch)), %load);
        };
    }

    return \%broker;
}

# Pinned from the start, so that Go sizes its scheduler for one core.

sub daemon {
    my ($port, @command) = @_;

    my $log = temp_dir() . '/log';

    push @pids, spawn({ out => $log, env => { PATH => "$ENV{PATH}:/usr/sbin" } },
                      'taskset', '-c', Bench::server_core(), @command);

    wait_for { IO::Socket::INET->new("127.0.0.1:$port") } 10
        or die "$command[0] did not start: ", slurp($log);

    return $pids[-1];
}

1;
