package Bench;

# What the benchmark's lines have in common: the servers, requests as files for
# the load generator, and its runs. What is made of their numbers: Figures.pm.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Exporter 'import';
use IPC::Open2;
use JSON::PP ();

use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

our @EXPORT = qw/build start server redis client queue queues id purge request
                 ack_head load load_start load_stop rounds connections backlog
                 blast fill cycle drain one ten receive_ten receive_one
                 workers used_memory spent dirty commands alone/;

use constant {
    API => '/v1/organizations/o/projects',
    BASE => 'none',             # the project that "return 200" answers for
    BODY => 'x' x 200,

    # Unlike the tests' list, this leaves the checks of the AOF in force.
    RISKS => 'no_maxmemory memory_high slow_disk few_replicas replica_lag '
             . 'missing_replica global_keys secret_mismatch config_mismatch',
};

my $program;

our ($server, $redis, $client);
our $pin_client;                # keep the load generator off server_core()

sub rounds { $ENV{BENCH_ROUNDS} || 3 }
sub connections { $ENV{BENCH_CONNECTIONS} || 32 }
sub backlog { $ENV{BENCH_BACKLOG} || 1_000_000 }


sub build {
    my ($top) = @_;

    my $dir = "$top/build/bench";
    my @files = glob "$top/t/bench/*.c";

    $program = "$dir/load";

    return if -e $program
              && !grep { -M $_ <= -M $program } glob "$top/t/bench/*.[ch]";

    system('mkdir', '-p', $dir) == 0 or die "mkdir $dir\n";
    system($ENV{CC} || 'cc', '-O2', '-W', '-Wall', '-Werror', '-o', $program,
           @files) == 0 or die "the load generator does not compile\n";
}


sub start {
    $ENV{TEST_NGINX_BINARY} = $ENV{NGINX_BINARY} || '/usr/sbin/nginx';
    $ENV{NGX_QUEUES_MODULE} = $ENV{MODULE};
    delete $ENV{NGX_QUEUES_SANITIZE};

    $server = instance($ENV{MODULE});
    $redis = $server->redis;
    $client = $server->client(timeout => 30);
}

# The options of a Redis that syncs before it confirms, as the module requires

sub synced_redis {
    my (@config) = @_;

    return aof => 1, config => [qw/--appendfsync always --auto-aof-rewrite-percentage 0/, @config];
}

# nginx with a build of the module, and its own Redis

sub instance {
    my ($module, @redis_options) = @_;

    return NgxQueues::Server->new(
        redis => { synced_redis(@redis_options) }, accept => RISKS,
        module => $module, connections => 16384, log_level => 'warn',
        main => 'worker_rlimit_nofile 20000;', http => 'queues_push off;',
        server => 'access_log off; keepalive_requests 1000000000;',
        locations => locations());
}

sub stop_instance {
    my ($instance) = @_;

    warn $instance->error_log if length $instance->error_log;
    $instance->quit;
    $instance->redis->kill;
}

# Runs code with this file's functions directed at another instance.

sub on {
    my ($instance, $code) = @_;

    local $server = $instance;
    local $redis = $instance->redis;
    local $client = $instance->client(timeout => 30);

    return $code->();
}

# Runs a workload on a new broker. On a shared one, the maintenance of one
# workload's queues counts in the figures of the next.

sub alone {
    my ($workers, $workload) = @_;
    my $instance = instance($ENV{MODULE});

    my $passed = eval { on($instance, sub { workers($workers); $workload->() }); 1 };
    my $error = $@;

    stop_instance($instance);
    die $error if !$passed;
}

# A directory whose subdirectories ext4 spreads over its block groups. Without
# a journal, ext4 skips a group's recently deleted inodes one by one for each
# new file, so one measurement's cleanup would slow the next.

sub spreading_dir {
    my $dir = temp_dir();

    # Other file systems reject the attribute.
    system 'sh', '-c', 'chattr +T "$0" 2>/dev/null', $dir;

    return $dir;
}

sub cores {
    my ($list) = slurp('/proc/self/status') =~ /^Cpus_allowed_list:(.*)/m;

    return $list =~ /(\d+)/g;
}

sub server_core { (cores())[0] }
sub client_core { (cores())[-1] }

sub pin {
    my $core = server_core();

    system("taskset -a -p -c $core $_ >/dev/null") == 0
        or die "taskset failed\n" for @_;
}

sub locations {
    return 'location ' . API . '/' . BASE . '/ { return 200; } '
           . Queen::locations() . Pubsub::locations()
           . 'location / { queues_api; }';
}

sub server { $server }
sub redis { $redis }
sub client { $client }


# a queue of that name; nothing comes back by itself during a run

sub queue {
    my ($name, %settings) = @_;

    my $r = $client->post(API . '/p/queues', {
        name => $name, visibilityTimeoutSeconds => 43200, %settings });

    die "queue $name: $r->{status} $r->{body}\n" if $r->{status} != 201;

    return $name;
}

# the part of its keys that is its own

sub id {
    my ($name) = @_;

    return $client->get(API . "/p/queues/$name")->{json}{queue} =~ s/^que_//r;
}

sub purge { $client->post(API . "/p/queues/$_/purge", undef) for @_ }

# w0000 and so on: at least so many; returns how many were made now

my %made;

sub queues {
    my ($n) = @_;

    my $made = $made{ $server->dir } // 0;
    my $more = $n - $made;

    return 0 if $more <= 0;

    load('blast', c => connections(), n => $more, i => $made,
         r => request('p', '',
             { name => 'w####', visibilityTimeoutSeconds => 43200 }));
    $made{ $server->dir } = $n;

    return $more;
}


# messages as they are sent: one, and ten; for FIFO queues each has a group

sub one {
    my (%more) = @_;

    return { body => BODY, %more };
}

# A JSON document of short fields. The load generator replaces the number signs
# with running numbers, so that all bodies differ.

sub json_body {
    my ($size) = @_;

    my $free = $size - length '{"end":""}';
    my $field = qq("field_%02d":"value-0-########",);
    my $field_size = length sprintf $field, 0;

    return '{' . join('', map { sprintf $field, $_ % 100 } 1 .. $free / $field_size)
           . '"end":"' . 'x' x ($free % $field_size) . '"}';
}

# A JSON document whose values differ.  From 2 KB, nginx would compress repeated ones to nothing.

sub varied_json {
    my ($size) = @_;

    my $field = 0;

    return json_body($size) =~ s/value-0-#{8}/substr md5_hex(++$field), 0, 16/ger;
}

sub ten { { messages => [ map { one(@_) } 1 .. 10 ] } }

sub receive_ten { request('p', "$_[0]/messages/receive",
                          { maxMessages => 10 }) }
sub receive_one { request('p', "$_[0]/messages/receive", {}) }


# the file with a request: project, path below its queues, body

sub request {
    my ($project, $path, $body) = @_;

    return file(post_text(API . "/$project/queues"
                          . ($path eq '' ? '' : "/$path"), $body));
}

sub post_text {
    my ($path, $body) = @_;

    my $text = ref $body ? JSON::PP->new->canonical->encode($body) : $body;

    return head($path, $server->key) . 'Content-Length: ' . length($text)
           . "\r\n\r\n$text";
}

my $ack_head;

sub ack_head { $ack_head ||= file(head('/v1/receipts/ack')) }

sub head {
    my ($path, $key) = @_;

    return "POST $path HTTP/1.1\r\nHost: localhost\r\n"
           . ($key ? "Authorization: Bearer $key\r\n" : '')
           . "Content-Type: application/json\r\n";
}

my %files;

sub file {
    my ($text) = @_;

    return $files{$text} if $files{$text};

    my $name = $server->dir . '/request-' . (1 + keys %files);

    spurt($name, $text);

    return $files{$text} = $name;
}


# the arguments for a run, with all servers

sub arguments {
    my (%options) = @_;

    my $n = 0;
    my @cpu = map { 'cpu=nginx' . $n++ . ":$_" } $server->worker_pids;

    return ("port=" . $server->port, @cpu,
            $redis->running ? 'cpu=redis:' . $redis->pid : (),
            map { "$_=$options{$_}" } sort keys %options);
}


# runs the generator; its numbers, and "nginx" for all workers together

sub load {
    my ($mode, %options) = @_;

    my @pin = $pin_client ? ('taskset', '-c', client_core()) : ();

    open my $out, '-|', @pin, $program, $mode, arguments(%options)
        or die "$program: $!\n";

    my %numbers = map { /^(\S+) (\S+)$/ ? ($1 => $2) : () } <$out>;

    close $out or die "load $mode failed\n", $server->error_log;

    return sum_workers(\%numbers);
}

sub sum_workers {
    my ($numbers) = @_;

    for my $name (keys %$numbers) {
        $numbers->{"$1nginx"} += $numbers->{$name} if $name =~ /^(.*)nginx\d/;
    }

    return $numbers;
}


# the same request for so many seconds

sub blast {
    my ($seconds, @options) = @_;

    return load('blast', c => connections(), w => 0.2, s => $seconds,
                @options);
}

# so many times ten messages

sub fill {
    my ($queue, $tens, %more) = @_;

    my $message = delete $more{message} || ten();

    return load('blast', c => connections(), n => $tens,
                r => request('p', "$queue/messages", $message), %more);
}

# so many receives of ten, or what else is asked for, and acknowledgements

sub cycle {
    my ($queue, $n, %more) = @_;

    return load('cycle', c => connections(), n => $n, a => ack_head(),
                r => receive_ten($queue), %more);
}

# 100 receives of ten, and then all acknowledgements

sub drain {
    my ($queue) = @_;

    my $n = load('drain', c => 8, n => 100, a => ack_head(),
                 r => receive_ten($queue));

    die "drain: $n->{receive_answers} received, $n->{ack_answers} "
        . "acknowledged\n"
        if $n->{receive_answers} != 1000 || $n->{ack_answers} != 1000;

    return $n;
}


# "park" in the background: returns when all wait

sub load_start {
    my ($mode, %options) = @_;

    my %run;

    $run{pid} = open2($run{out}, $run{in}, $program, $mode,
                      arguments(%options));

    my $line = readline($run{out}) // '';

    die "load $mode failed\n" if $line ne "ready\n";

    return \%run;
}

sub load_stop {
    my ($run) = @_;

    close $run->{in};

    my %numbers = map { /^(\S+) (\S+)$/ ? ($1 => $2) : () }
        readline($run->{out});

    waitpid $run->{pid}, 0;

    return \%numbers;
}


# a fresh worker, or several

sub workers { configure(workers => $_[0]) }

# with more configuration: http, locations

sub configure {
    my (%options) = @_;

    $server->configure(%options);
    $server->reload(drained => 20);
}

# of Redis, once what was purged is freed

sub used_memory {
    wait_for {
        $redis->cli('INFO', 'memory') =~ /^lazyfree_pending_objects:0\b/m
    } 20 or die "timed out waiting for Redis to free memory\n";

    my ($bytes) = $redis->cli('INFO', 'memory') =~ /^used_memory:(\d+)/m;

    return $bytes;
}

sub aof_bytes {
    my ($instance) = @_;

    return ($instance->command(qw/INFO persistence/) =~ /^aof_current_size:(\d+)/m)[0];
}

# seconds of CPU while something is done: { nginx, redis }

sub spent {
    my ($code) = @_;

    my %pids = (nginx => [$server->worker_pids], redis => [$redis->pid]);
    my %before = map { $_ => cpu_time(@{ $pids{$_} }) } keys %pids;

    $code->();

    return { map { $_ => cpu_time(@{ $pids{$_} }) - $before{$_} } keys %pids };
}

sub cpu_time {
    my @pids = @_;

    my $ns = 0;

    $ns += (split ' ', slurp($_))[0] // 0
        for map { glob "/proc/$_/task/*/schedstat" } @pids;

    return $ns / 1e9;
}

# bytes that the one worker has written to

sub dirty {
    my ($pid) = $server->worker_pids;
    my ($kb) = slurp("/proc/$pid/smaps_rollup") =~ /^Private_Dirty:\s+(\d+)/m;

    return $kb * 1024;
}

# calls of all commands until now, INFO excepted

sub commands {
    my %calls;

    for (split /\n/, $redis->cli('INFO', 'commandstats')) {
        $calls{$1} = $2 if /^cmdstat_(\S+?):calls=(\d+)/ && $1 ne 'info';
    }

    return \%calls;
}


1;
