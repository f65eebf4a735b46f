package Brokers;

# The brokers that Compare.pm measures. Each is a hash of a name and the
# functions produce, consume and work (an ack and the next receive together),
# which take a batch size and options for the load generator, and return its
# figures.

use strict;
use warnings;

use IO::Socket::INET;
use JSON::PP 'encode_json';

use NgxQueues::Process qw/spawn free_port temp_dir slurp spurt/;
use NgxQueues::Wait;

use Bench;

our $BODY = Bench::json_body(200);
my $SIZE = length $BODY;

our $is_pinned = 1;             # servers share one core, and clients have another

my (%instances, @pids);

# nginx and Redis on one core, for the module in an environment variable

sub build_of {
    my ($variable, @redis_options) = @_;

    return $instances{"$variable @redis_options"} ||= do {
        my $instance = Bench::instance(
            $ENV{$variable} // die("$variable is not set\n"), @redis_options);

        Bench::pin($instance->worker_pids, $instance->redis->pid);
        $instance;
    };
}

sub stop {
    Bench::stop_instance($_) for values %instances;
    NgxQueues::Process::stop($_, 'TERM', 5) for reverse splice @pids;
    %instances = ();
}

# Options: message (additional fields), spread (the number of queues or groups
# that "%%%%" stands for).

sub ngx_queues {
    my ($name, $instance, $queue, %options) = @_;

    my %fields = %{ $options{message} || {} };
    my %position = map { $_ => 0 } qw/produce consume work/;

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
        map {
            my $mode = $_;

            $mode => sub {
                $run->($mode, 'messages/receive', { maxMessages => 0 + $_[0] },
                       @_);
            };
        } qw/consume work/
    };
}

sub has_nats { return -f ($ENV{BENCH_NATS} // '') }

# Returns its name, port and process id. Options: dir (its data), sync (its
# sync_interval) and launcher (what precedes its command).

sub start_nats {
    my (%options) = @_;

    my ($port, $dir) = (free_port(), $options{dir} // temp_dir());
    my $sync = $options{sync} // 'always';

    spurt("$dir/conf", qq(jetstream { store_dir: "$dir", sync_interval: "$sync" }\n));

    return 'NATS ' . version($ENV{BENCH_NATS}), $port,
           daemon($port, @{ $options{launcher} // [] }, $ENV{BENCH_NATS},
                  '-a', '127.0.0.1', '-p', $port, '-c', "$dir/conf");
}

sub nats_publish {
    my ($subject, $body) = @_;

    return "PUB $subject inbox.\@\@\@\@ " . length($body) . "\r\n$body\r\n";
}

# Returns a data directory with the streams and their consumers. This server
# does not sync each write, which would double the time to create them.

sub nats_streams {
    my ($queue, $count) = @_;

    my $dir = temp_dir();
    my (undef, $port) = start_nats(dir => $dir, sync => '2m');

    # "k" is the number of places in the request that name the queue

    for my $call (
        ["STREAM.CREATE.$queue", 3, {
            name => $queue, subjects => [$queue], retention => 'workqueue',
            storage => 'file' }],
        ["CONSUMER.DURABLE.CREATE.$queue.c", 2, {
            stream_name => $queue,
            config => { durable_name => 'c', ack_policy => 'explicit' } }])
    {
        my ($subject, $places, $body) = @$call;

        load('produce', p => 'nats', port => $port, c => 8, g => $count, n => $count, k => $places,
             r => Bench::file(nats_publish("\$JS.API.$subject", encode_json($body))));
    }

    NgxQueues::Process::stop(pop @pids, 'TERM', 120);

    return $dir;
}

# The peers sync before each confirmation. They take the option spread (the
# number of queues).

sub nats {
    my (%options) = @_;

    my $queue = $options{spread} ? 'q%%%%' : 'q';
    my $count = $options{spread} // 1;
    my ($name, $port, $pid) = start_nats(dir => nats_streams($queue, $count));

    return peer($name, { p => 'nats', port => $port, cpu => "peer:$pid", g => $count },
        produce => sub { nats_publish($queue, $BODY) x $_[0] },
        consume => sub { nats_publish("\$JS.API.CONSUMER.MSG.NEXT.$queue.c", $_[0]) });
}

sub beanstalkd {
    my (%options) = @_;

    my $port = free_port();
    my $pid = daemon($port, 'beanstalkd', '-l', '127.0.0.1', '-p', $port,
                     '-b', temp_dir(), '-f', 0);
    my $name = 'beanstalkd ' . version('beanstalkd');
    my $put = "put 0 0 600 $SIZE\r\n$BODY\r\n";
    my %load = (p => 'beanstalk', port => $port, cpu => "peer:$pid",
                g => $options{spread} // 1);

    return peer($name, \%load, produce => sub { $put x $_[0] },
                consume => sub { "reserve\r\n" x $_[0] })
        if !$options{spread};

    return peer($name, \%load,
        produce => sub { "use q%%%%\r\n$put", e => 1 },
        consume => sub {
            "watch q%%%%\r\nreserve\r\nignore q%%%%\r\n", e => 2, k => 2;
        });
}

sub version {
    my ($program) = @_;

    local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

    return (`\Q$program\E -v` // '') =~ /(\d[\d.]+)/ ? $1
           : die "$program does not run\n";
}

# A request function returns the text for a batch, and further load options.

sub peer {
    my ($name, $common, %request) = @_;

    my %broker = (name => $name, syncs_each_message => 1);

    $request{work} = $request{consume};

    for my $mode (keys %request) {
        my $position = 0;

        $broker{$mode} = sub {
            my ($batch, %load) = @_;

            my ($text, %more) = $request{$mode}->($batch);
            my $first = $position * ($more{k} // 1);

            $position += $load{n};

            return load($mode, %$common, b => $batch, i => $first,
                        r => Bench::file($text), %more, %load);
        };
    }

    return \%broker;
}

sub on_core {
    my ($core) = @_;

    return $is_pinned ? ('taskset', '-c', $core) : ();
}

# Pinned from the start, so that Go sizes its scheduler for one core.

sub daemon {
    my ($port, @command) = @_;

    my $log = temp_dir() . '/log';

    push @pids, spawn({ out => $log, env => { PATH => "$ENV{PATH}:/usr/sbin" } },
                      on_core(Bench::server_core()), @command);

    wait_for { IO::Socket::INET->new("127.0.0.1:$port") } 60
        or die "$command[0] did not start: ", slurp($log);

    return $pids[-1];
}

1;
