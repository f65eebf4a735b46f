#!/usr/bin/perl

# Real servers with their default settings get events at and around their idle limits,
# and those of the pool. No attempt fails, and no event is handled twice.

use strict;
use warnings;

use IO::Socket::IP;
use List::Util qw/max uniq/;
use Test::More;
use Time::HiRes qw/sleep time/;

use NgxQueues::Api 'expect';
use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Process qw/children free_port slurp spawn spurt stop temp_dir/;
use NgxQueues::Push;
use NgxQueues::Toolchains qw/output_of python_env/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $apache = "$top/build/interop/idle_limits/apache";
my $HOSTS = 20;         # per server and limit, each with its own connection
my $SECONDS = 56;       # of events
my $SPREAD = 0.05;      # seconds before and after a limit

# The downloads need the network, so they precede the namespace. Apache is only unpacked.

my $in_namespace = enter_network_namespace(prepare => sub {
    my ($suite) = slurp('/etc/os-release') =~ /^VERSION_CODENAME=(\w+)/m;
    my $t64 = $suite eq 'bookworm' ? '' : 't64';

    -d $apache
        or system("$top/t/tools/unpack_debs", $apache, 'usr', $suite,
                  'apache2-bin', "libapr1$t64", "libaprutil1$t64") == 0
        or die "cannot download Apache\n";

    return python_env('t/interop/idle_limits/python');
});
my ($python) = @ARGV;

my $p = NgxQueues::Push->new(main => 'worker_rlimit_nofile 8192;',
    http => q{log_format attempts '$host $status "$upstream_addr" $request_time $queues_error_message';},
    server => 'location @urls { queues_push_url_log; access_log %%DIR%%/attempts.log attempts; }');
my ($certificate, $key) = @{ $p->tls->files('*.example.com') }{qw/certificate key/};

# Each of these returns a server's command. The server records event ids in $dir/handled.

sub gunicorn {
    my ($dir, $port, @options) = @_;

    return ("HOME=$dir", $python, qw/-m gunicorn endpoint:wsgi/, "--bind=127.0.0.1:$port",
            "--certfile=$certificate", "--keyfile=$key", @options);
}

sub uvicorn {
    my (undef, $port) = @_;

    return ($python, qw/-m uvicorn endpoint:asgi/, "--port=$port",
            "--ssl-certfile=$certificate", "--ssl-keyfile=$key");
}

sub node {
    my (undef, $port) = @_;

    return ('node', "$top/t/interop/idle_limits/endpoint.mjs", $port, $certificate, $key);
}

sub apache {
    my ($dir, $port) = @_;

    my ($libraries) = glob "$apache/lib/*-linux-*";

    chmod 0755, $dir;
    spurt("$dir/events", '', 0644);
    spurt("$dir/httpd.conf", <<"    END");
    LoadModule mpm_event_module $apache/lib/apache2/modules/mod_mpm_event.so
    LoadModule authz_core_module $apache/lib/apache2/modules/mod_authz_core.so
    LoadModule ssl_module $apache/lib/apache2/modules/mod_ssl.so
    ServerName localhost
    Listen 127.0.0.1:$port
    User nobody
    Group nogroup
    DefaultRuntimeDir $dir
    PidFile $dir/pid
    DocumentRoot $dir
    ErrorLog $dir/error.log
    CustomLog $dir/handled %{EZGH-Message-Id}i
    SSLEngine on
    SSLCertificateFile $certificate
    SSLCertificateKeyFile $key
    END

    # Apache signals its whole process group when it stops.

    return ("LD_LIBRARY_PATH=$libraries", 'setsid', "$apache/sbin/apache2", '-DFOREGROUND',
            '-d', $dir, '-f', "$dir/httpd.conf");
}

sub nginx {
    my ($dir, $port) = @_;

    my $temp_paths = join ' ', map { "${_}_temp_path $dir;" } qw/client_body proxy fastcgi scgi uwsgi/;

    spurt("$dir/nginx.conf", <<"    END");
    daemon off;
    pid $dir/pid;
    events {}
    http {
        $temp_paths
        log_format id \$http_ezgh_message_id;
        server {
            listen 127.0.0.1:$port ssl;
            ssl_certificate $certificate;
            ssl_certificate_key $key;
            access_log $dir/handled id;
            return 204;
        }
    }
    END

    return ($ENV{TEST_NGINX_BINARY}, '-e', 'stderr', '-p', $dir, '-c', "$dir/nginx.conf");
}

# The pool's limits are 4 and 55 seconds. gunicorn's sync worker keeps no connection.
# gunicorn gets few hosts, because its handshakes take much CPU time.
# Node.js announces 5 seconds, and closes after 6. nginx closes after 75.
#
# On a busy machine, a server can stall at its limit and close long after the request has
# come. That is a failed attempt by design: after the probation, and on a recent connection
# as soon as the kernel has acknowledged the request. late_after is that time in seconds,
# and 1 by default.

my @servers = (
    { name => 'gunicorn-sync', limits => [2], hosts => 2, command => \&gunicorn },
    { name => 'gunicorn-threads', limits => [2], hosts => 8, late_after => 0.03,
      command => sub { gunicorn(@_, '--threads=4') } },
    { name => 'uvicorn', limits => [4, 5], command => \&uvicorn, stalls => 1 },
    { name => 'apache', limits => [4, 5], command => \&apache, stalls => 1 },
    { name => 'node', limits => [4, 5, 6, 55], command => \&node },
    { name => 'nginx', limits => [4, 55], command => \&nginx },
);
my @hosts;

for my $server (@servers) {
    my ($dir, $port) = @$server{qw/dir port/} = (temp_dir(), free_port());

    $server->{pid} = spawn({ out => "$dir/out", death => 'TERM', env => { HANDLED => "$dir/handled" } },
        'env', "--chdir=$top/t/interop/idle_limits/python", $server->{command}->($dir, $port));

    for my $limit (@{ $server->{limits} }) {
        push @hosts, map {
            +{ server => $server, limit => $limit,
               subscription => $p->subscribe(queue => { client => $p->client }, format => 'raw',
                   url => "https://$server->{name}.example.com:$port/events" =~ s/\./-$limit-$_./r) }
        } 1 .. $server->{hosts} // $HOSTS;
    }
}

for my $server (@servers) {
    wait_for { IO::Socket::IP->new(PeerHost => '127.0.0.1', PeerPort => $server->{port}) } 60
        or die "$server->{name}: ", slurp("$server->{dir}/out"), "\n";
}

my @sends;

# It does not wait for the response, which a delay on loopback would slow too.

sub send_event {
    my ($host) = @_;

    my $path = $host->{subscription}->queue->path('/messages');

    push @sends, $p->client->start(POST => $path, { messages => [{ body => 'x' }] });
    push @{ $host->{server}{sends} }, $sends[-1];

    return;
}

# Meanwhile it reads the responses to sends, so that their connections are reused.

sub wait_until {
    my ($time) = @_;

    while (@sends = grep { !$_->result } @sends) {
        $p->client->wait_any(\@sends, max(0, $time - time)) or last;
    }

    return sleep max(0, $time - time);
}

sub wait_until_delivered {
    my (@to) = @_;

    $p->client->wait_all(\@sends);
    $_->{subscription}->done(60) or die $_->{subscription}->url, ": not delivered\n" for @to;

    return;
}

# A stalled server's kernel acknowledges the requests. When the server continues, its
# idle timers have expired, so it closes the connections without reading them.
# Requests thus meet a closing connection even without a delay on loopback.

sub send_during_stall {
    my @to = grep { $_->{server}{stalls} && $_->{limit} == 5 } @hosts;
    my @pids = map { ($_->{pid}, children($_->{pid})) } grep { $_->{stalls} } @servers;
    my $first_idle = time;

    send_event($_) for @to;
    wait_until_delivered(@to);

    my $last_idle = time;

    wait_until($first_idle + 4.5);
    kill STOP => @pids;
    wait_until($last_idle + 5.2);
    send_event($_) for @to;
    wait_until(time + 0.3);
    kill CONT => @pids;

    return wait_until_delivered(@to);
}

# Half of the intervals differ from the limit by less than an eighth of the spread.

sub send_around_limits {
    my $start = time;
    my @events;

    for my $host (@hosts) {
        for (my $at = rand 0.9; $at < $SECONDS; $at += $host->{limit} + $SPREAD * (rand(2) - 1) ** 3) {
            push @events, { time => $start + $at, host => $host };
        }
    }

    for my $event (sort { $a->{time} <=> $b->{time} } @events) {
        wait_until($event->{time});
        send_event($event->{host});
    }

    return wait_until_delivered(@hosts);
}

send_event($_) for @hosts;
wait_until_delivered(@hosts);
send_during_stall();

my $has_delay = $in_namespace && output_of(qw/tc qdisc add dev lo root netem delay 20ms/) eq '';

note($has_delay ? 'the round trip takes 40 ms' : 'no delay on loopback: it needs a network namespace and netem');
send_around_limits();
$p->finish;

my @attempts = split /\n/, slurp($p->server->dir . '/attempts.log');

for my $server (@servers) {
    stop($server->{pid}, 'TERM');

    my $name = $server->{name};
    my @sent = map { expect($_->result, 201)->{messages}[0]{messageId} } @{ $server->{sends} };
    my @own = grep { /^$name-/ } @attempts;
    my @failed = grep { !/^\S+ 20[04] / } @own;
    my $late_after = ($server->{late_after} // 1) + ($has_delay ? 0.04 : 0);
    my @unexpected = grep { !(/" ([\d.]+) The endpoint (?:closed|aborted)/ && $1 >= $late_after) } @failed;
    my @handled = split /\n/, slurp("$server->{dir}/handled");
    my %count = map { $_ => 0 } @sent;

    $count{$_}++ for @handled;

    # $upstream_addr has an address for each connection of an attempt.

    note(sprintf '%s: %d events, %d resent, %d failed, %d handled twice', $name, scalar @sent,
         scalar(grep { /"\S+, \S+"/ } @own), scalar @failed, @handled - uniq @handled);

    is(join("\n", @unexpected), '', "$name: no attempt fails");
    is(@own - @failed, scalar @sent, "$name: each event has one successful attempt");
    is_deeply([grep { $count{$_} != 1 } keys %count], [], "$name: each event is handled once");
}

done_testing;
