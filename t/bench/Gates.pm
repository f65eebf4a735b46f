package Gates;

# Gates: their Redis calls and CPU, the handover of a slot, the memory of waiting
# requests, restarts of the application, and a slow disk.

use strict;
use warnings;

use List::Util 'sum';
use POSIX ();
use Socket ();
use Time::HiRes qw/sleep time/;

use NgxQueues::Gates ();
use NgxQueues::Process ();
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::SlowSync;
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

use Bench;
use Figures;

use constant {
    GATE => Bench::API . '/p/gates/app',
    LONE_REQUESTS => 500,
    PAUSE => 0.002,             # seconds after a lone request
    HANDOVERS => 300,
    WAITERS => 5000,
    RESTARTS => 6,
    SYNC_MS => 4,
    SLOTS => 8,
    REQUEST_MS => 20,
    SLOW_LONE_REQUESTS => 100,
};

sub get_file { my ($path) = @_; return Bench::file("GET $path HTTP/1.1\r\nHost: localhost\r\n\r\n") }
sub counts { return client()->get(GATE)->{json}{counts} }
sub function_calls { return sum map { redis()->calls($_) } qw/fcall fcall_ro/ }

sub post {
    my ($path, $body) = @_;

    my $response = client()->post($path, $body // {});

    die "$path: $response->{status} $response->{body}\n" if $response->{status} !~ /^2/;

    return $response->{json};
}

# Returns Redis's calls and µs for each run of the code, with pauses in between.

sub lone_cost {
    my ($code) = @_;

    my $calls = function_calls();
    my $cpu = spent(sub {
        for (1 .. LONE_REQUESTS) {
            $code->();
            sleep PAUSE;
        }
    });

    return { calls => (function_calls() - $calls) / LONE_REQUESTS,
             micros => 1e6 * $cpu->{redis} / LONE_REQUESTS };
}

sub lone_requests {
    my $messages = Bench::API . '/p/queues/' . queue('lone') . '/messages';
    my (@gated, @ratios);

    for (1 .. rounds) {
        push @gated, lone_cost(sub { post('/gated') });
        push @ratios, $gated[-1]{micros} / lone_cost(sub {
            post($messages, one());
            post('/v1/receipts/ack',
                 { receiptHandles => [post("$messages/receive")->{messages}[0]{receiptHandle}] });
        })->{micros};
    }

    # One decimal leaves out the few calls of background maintenance.

    my $calls = sprintf '%.1f', median(map { $_->{calls} } @gated);

    return row('One request at a time', values => [
        ["$calls Redis calls each", $calls <= 2, '<= 2'],
        micro(median(map { $_->{micros} } @gated), 'in Redis'),
        share(median(@ratios), 'send, receive and ack', 0.8)]);
}

sub saturation {
    my (@direct, @gated);

    for (1 .. rounds) {
        push @direct, blast(1, r => get_file('/direct'));

        my $before = function_calls();

        push @gated, blast(1, r => get_file('/gated'));
        $gated[-1]{calls} = (function_calls() - $before) / $gated[-1]{total};
    }

    my $calls = median(map { $_->{calls} } @gated);

    row('Baseline: `proxy_pass`', numbers(1, '', @direct));

    return row('With `queues_wait`', numbers(1, '', @gated),
               values => [[sprintf('%.2f Redis calls each', $calls), $calls <= 1, '<= 1']]);
}

sub memory {
    workers(1);
    post('/gated');
    post(GATE . '/pause');

    my $before = dirty();
    my $run = load_start('park', c => WAITERS, r => get_file('/gated'));

    wait_for { counts()->{waiting} == WAITERS } or die "not all requests wait\n";

    my $kb = (dirty() - $before) / WAITERS / 1024;

    load_stop($run);
    wait_for { counts()->{waiting} == 0 } or die "some requests still wait\n";
    post(GATE . '/resume');

    return row(WAITERS . ' waiting GET requests',
               values => [[sprintf('%.1f KB each, with the connection', $kb), $kb <= 16, '<= 16']]);
}

# The load generator fails at the first response that is not 2xx.

sub restarts {
    my ($app) = @_;

    my $request = Bench::file(Bench::post_text('/gated', Bench::BODY));
    my $pid = open(my $load, '-|') // die "fork: $!\n";

    if (!$pid) {
        syswrite STDOUT, eval { blast(RESTARTS + 1, r => $request)->{total} } // 0;
        POSIX::_exit(0);
    }

    for (1 .. RESTARTS) {
        sleep 0.5;
        post(GATE . '/pause');
        wait_for { counts()->{running} == 0 } or die "the gate does not drain\n";
        $app->terminate;
        $app->start;
        post(GATE . '/resume');
    }

    my $total = readline $load;

    close $load;

    return row(RESTARTS . ' restarts with a pause',
               values => [[$total ? "no error in $total requests" : 'errors', $total > 0, '= 0']]);
}

# The requests alternate between two nodes, so each slot moves through Redis.

sub handover {
    my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', nodes => 2, workers => 1);
    my (@pending, @ms);

    for my $waiting (0 .. HANDOVERS) {
        push @pending, $site->start('/', node => $waiting % 2);
        wait_for { $site->counts eq "1 $waiting" } or die "a request does not wait\n";
    }

    for (1 .. HANDOVERS) {
        my $request = $site->app->take;

        sleep PAUSE;

        my $start = time;

        $site->app->respond($request);
        $site->app->has_connection(20) or die "the next request does not start\n";
        push @ms, 1000 * (time() - $start);
    }

    $site->node($_)->terminate for 0, 1;
    $site->redis->shutdown;

    return row('From a response to the next start, on another node',
               values => [[sprintf('p50 %.2f ms', median(@ms)), median(@ms) <= 3, '<= 3']]);
}

sub lines {
    my $app = NgxQueues::Server->new(redis => 0, queues => 0, log_level => 'warn',
        locations => 'location / { access_log off; keepalive_requests 1000000000; return 200; }');
    my $broker = Bench::instance($ENV{MODULE});

    $broker->configure(http => <<"END", locations => <<'END');
queues_push off;
queues_gate o/p/app max_waiting=${\ WAITERS};
upstream app { server 127.0.0.1:${\ $app->port}; keepalive 100; }
END
proxy_http_version 1.1;
proxy_set_header Connection "";
location /gated { queues_wait o/p/app timeout=5m; proxy_pass http://app; }
location /direct { proxy_pass http://app; }
location / { queues_api; }
END
    $broker->reload(drained => 20);

    Bench::on($broker, sub {
        post('/gated');
        lone_requests();
        saturation();
        restarts($app);
        memory();
    });

    $_->terminate for $broker, $app;
    $broker->redis->shutdown;

    return handover();
}

# A process that serves each request in REQUEST_MS, until the benchmark ends.

sub fork_application {
    my ($app) = @_;

    my $parent = $$;
    my $pid = fork // die "fork: $!\n";

    return $pid if $pid;

    local @SIG{qw/TERM INT/} = ('DEFAULT') x 2;
    $app->listener->sockopt(Socket::SO_RCVTIMEO, pack 'l!l!', 1, 0);

    while (getppid == $parent) {
        my $socket = $app->listener->accept or next;

        sysread $socket, my $request, 4096;
        sleep REQUEST_MS / 1000;
        $app->respond({ socket => $socket }, body => '');
    }

    return POSIX::_exit(0);
}

sub slow_site {
    my ($disks, $module, $busy_app) = @_;

    my $redis = $disks->run(sub { NgxQueues::RedisServer->new(aof => 1, config => [qw/--appendfsync always/]) });
    my $address = $busy_app->address;

    return NgxQueues::Gates->new(gate => 'max_concurrency=' . SLOTS, modules => [$module], redis => $redis,
                                 log_level => 'warn', http => 'queues_push off;', locations => <<"END");
location /gated/busy  { queues_wait o/p/app timeout=5m; proxy_pass http://$address; }
location /gated/lone  { queues_wait o/p/app timeout=5m; proxy_pass http://APP; }
location /direct/busy { proxy_pass http://$address; }
location /direct/lone { proxy_pass http://APP; }
END
}

sub slow_round {
    my ($disks, $site, $path, $clients) = @_;

    my $client = $site->node->client(key => undef);
    my $rate = Bench::on($site->node, sub { blast(2, c => $clients, r => get_file("$path/busy"))->{rate} });
    my @ms;

    wait_for { $site->counts eq '0 0' } or die "the gate does not drain\n";

    my $syncs = $disks->count($site->redis, sub {
        for (1 .. SLOW_LONE_REQUESTS) {
            my $start = time;
            my $pending = $client->start(GET => "$path/lone");

            $site->app->has_connection(20) or die "the request does not start\n";
            push @ms, 1000 * (time() - $start);
            $site->app->serve;
            NgxQueues::Gates::statuses($pending) == 200 or die "a request has failed\n";

            # The slot's release must not delay the next request.
            sleep 2 * SYNC_MS / 1000;
        }
    });

    return { rate => $rate, ms => median(@ms), syncs => $syncs / SLOW_LONE_REQUESTS };
}

sub slow_disk {
    my $app = NgxQueues::SteppedApp->new;
    my @pids = map { fork_application($app) } 1 .. 2 * SLOTS;
    my $disks = NgxQueues::SlowSync->new;
    my @sites = map { slow_site($disks, $ENV{$_} // die("$_ is not set\n"), $app) } qw/MODULE RELEASE_MODULE/;

    # Without a gate, the clients limit the concurrency.

    my @cases = ((map { [ $_, '/gated', 4 * SLOTS ] } @sites), [ $sites[0], '/direct', SLOTS ]);
    my @runs;

    $disks->every(SYNC_MS);

    for my $round (1 .. rounds) {
        push @{ $runs[$_] }, slow_round($disks, @{ $cases[$_] }) for $round % 2 ? 0 .. $#cases : reverse 0 .. $#cases;
    }

    $disks->every(0);
    Bench::stop_instance($_->node) for @sites;
    NgxQueues::Process::stop($_, 'TERM', 5) for @pids;

    my $medians = sub {
        my ($figure, $format) = @_;

        return map { sprintf $format, median(map { $_->{$figure} } @$_) } @runs;
    };
    my $share = median(map { $runs[0][$_]{rate} / $runs[2][$_]{rate} } 0 .. $#{ $runs[0] });
    my ($syncs) = $medians->(syncs => '%.2f');

    summary_table('With ' . SYNC_MS . ' ms per sync', [ 'Workload', 'ngx_queues', 'Last release', 'Without a gate' ],
        [ 'A gate with ' . SLOTS . ' slots and requests of ' . REQUEST_MS . ' ms, per second', $medians->(rate => '%.0f') ],
        [ 'Time until a lone gated request reaches the application, ms', $medians->(ms => '%.1f') ],
        [ 'Syncs per lone gated request', $medians->(syncs => '%.2f') ]);

    return row('A gate with ' . SYNC_MS . ' ms per sync', internal => 1,
               values => [[sprintf('%.2fx the rate without a gate', $share), $share >= 0.9, '>= 0.9'],
                          ["$syncs syncs per lone request", $syncs <= 0.2, '<= 0.2']]);
}

1;
