package Replies;

# "reply=" of queues_enqueue: its latency, a restart of the application, and the
# cost of waiting clients.

use strict;
use warnings;

use Time::HiRes qw/sleep time/;

use NgxQueues::Enqueue qw/app_target subscription/;
use NgxQueues::Replies 'waiting';
use NgxQueues::Server;

use Bench;
use Figures;

use constant {
    REQUESTS => 1000,
    CLIENTS => 500,
    OUTAGE => 10,               # seconds
    WAITERS => 10_000,
    QUIET => 10,                # seconds
};

# Runs the code on a broker of its own, and passes it the application.

sub with_application {
    my ($code) = @_;

    my $app = NgxQueues::Server->new(redis => 0, queues => 0, log_level => 'warn',
        locations => 'location / { access_log off; return 200 "client $arg_n"; }');
    my $broker = Bench::instance($ENV{MODULE});

    $broker->configure(connections => 2 * WAITERS, http => <<'END',
queues_queue acme/shop/render push=app max_concurrency=4 retry=1s,5s;
queues_queue acme/shop/unserved;
END
        locations => app_target($app) . <<"END");
location /render { queues_enqueue acme/shop/render request reply=5m; }
location /unserved { queues_enqueue acme/shop/unserved request reply=5m; }
location /direct { proxy_pass http://127.0.0.1:${\ $app->port}; }
location /metrics { queues_metrics; }
location / { queues_api; }
END
    $broker->reload(drained => 20);

    Bench::on($broker, sub {
        subscription(client(), 'render');
        timed('/render', 0);
        $code->($app);
    });

    $_->terminate for $broker, $app;
    $broker->redis->shutdown;

    return;
}

sub timed {
    my ($path, $number) = @_;

    my $start = time;
    my $response = client()->post("$path?n=$number", Bench::BODY);
    my $ms = 1000 * (time() - $start);

    die "$path: $response->{status}\n" if $response->{body} ne "client $number";

    return $ms;
}

sub latency {
    return with_application(sub {
        my (@direct, @queued);

        for my $number (1 .. REQUESTS) {
            push @direct, timed('/direct', $number);
            push @queued, timed('/render', $number);
        }

        my $added = median(@queued) - median(@direct);

        row('Baseline: `proxy_pass`', values => [[sprintf 'p50 %.2f ms', median(@direct)]]);
        row('With `reply=`', values => [[sprintf('%.2f ms more', $added), $added < 5, '< 5']]);
    });
}

sub restart {
    return with_application(sub {
        my ($app) = @_;

        my @requests;

        $app->terminate;

        my $stopped = time;

        for my $number (1 .. CLIENTS) {
            push @requests, client()->start(POST => "/render?n=$number", Bench::BODY);
            sleep 0.001 while time() < $stopped + OUTAGE * $number / CLIENTS;
        }

        $app->start;

        my $started = time;
        my @responses = client()->wait_all(\@requests, 300);
        my $own = grep { ($responses[$_ - 1]{body} // '') eq "client $_" } 1 .. CLIENTS;
        my $errors = grep { $_->{status} >= 500 } @responses;

        row('Application stopped for ' . OUTAGE . ' s', values => [
            ["$own own responses", $own == CLIENTS, '= ' . CLIENTS],
            ["$errors with 5xx", $errors == 0, '= 0'],
            [sprintf 'the last %.1f s after its start', time() - $started]]);
    });
}

sub idle {
    return with_application(sub {
        my $request = Bench::file(Bench::post_text('/unserved', Bench::BODY));
        my $before = dirty();
        my $run = load_start('park', c => WAITERS, r => $request);

        waiting(client(), WAITERS) or die "not all clients wait\n";

        my $bytes = (dirty() - $before) / WAITERS;
        my $socket = redis()->socket;
        my $commands = qx(timeout ${\ QUIET} redis-cli -s $socket MONITOR);
        my @functions = $commands =~ /"FCALL(?:_RO)?" "(\w+)"/g;
        my $reads = grep { /reply_get/ } @functions;

        die "MONITOR failed\n" if $commands !~ /^OK/;
        die "some clients did not wait\n" if load_stop($run)->{early};

        row(WAITERS . ' waiting clients', values => [
            [sprintf '%.0f bytes each, with the connection', $bytes],
            ["$reads reads of replies in " . QUIET . ' s', $reads == 0, '= 0'],
            [@functions - $reads . ' background calls']]);
    });
}

1;
