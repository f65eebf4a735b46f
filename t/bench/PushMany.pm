package PushMany;

# One event for each of 1,000 HTTPS endpoints, with and without hanging ones, what a
# TLS handshake adds to a delivery, what an event costs that travels alone, and the memory
# of an idle connection.

use strict;
use warnings;

use Time::HiRes qw/sleep time/;

use NgxQueues::Dns;
use NgxQueues::Process 'slurp';
use NgxQueues::Tls;
use NgxQueues::Wait;

use Bench;
use Figures;
use Push 'call';

use constant {
    ENDPOINTS => 1000,
    HANGING => 300,
    DELIVERIES => 1000,         # per measurement of CPU time
};

# An nginx that serves all host names. While the file "hang" exists, it never
# responds below /flaky. It logs the key exchange of the other requests.

sub endpoints {
    my ($files) = @_;

    local $ENV{NGX_QUEUES_MODULE} = '';

    my $port = NgxQueues::Process::free_port();
    my $silent = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 4096)
        or die "listen: $!\n";
    my $server = NgxQueues::Server->new(
        redis => 0, queues => 0, connections => 8192, log_level => 'warn',
        main => 'worker_rlimit_nofile 8192;', http => 'log_format curve $ssl_curve;',
        server => <<"        END",
        listen 127.0.0.1:$port ssl backlog=4096;
        ssl_certificate $files->{certificate};
        ssl_certificate_key $files->{key};
        ssl_protocols TLSv1.3;
        keepalive_requests 1000000;
        END
        locations => <<"        END");
        location / { access_log %%DIR%%/arrived.log curve; return 200; }
        location /close {
            access_log %%DIR%%/arrived.log curve;
            keepalive_timeout 0;
            return 200;
        }
        location /flaky {
            keepalive_timeout 0;
            if (!-f %%DIR%%/hang) { return 200; }
            proxy_pass http://127.0.0.1:${\ $silent->sockport};
        }
        END

    return { server => $server, port => $port, silent => $silent };
}

sub subscribe {
    my ($endpoints, $name, $path, %settings) = @_;

    return call(POST => '', { queueId => queue($name), %settings, target => {
        url => "https://$name.example.com:$endpoints->{port}$path",
        format => 'raw' } }, 201)->{subscription};
}

sub await_arrivals {
    my ($endpoints, $count, $start) = @_;

    my $log = $endpoints->{server}->dir . '/arrived.log';
    my $expected = $count + slurp($log) =~ tr/\n//;

    $start->();
    wait_with_progress { slurp($log) =~ tr/\n// >= $expected } sub { -s $log }, 35
        or die "deliveries stalled\n", substr(server()->error_log, 0, 2000);

    return;
}

# Sends to the flaky endpoints first. Returns the seconds until the last of the
# others has its event.

sub broadcast {
    my ($endpoints) = @_;

    my $began = time;

    await_arrivals($endpoints, ENDPOINTS - HANGING, sub {
        client()->post(Bench::API . "/p/queues/c$_/messages", one())
            for 1 .. ENDPOINTS;
    });

    return time - $began;
}

sub peak_memory {
    my ($pid) = server()->worker_pids;

    return (slurp("/proc/$pid/status") =~ /^VmHWM:\s+(\d+)/m)[0] * 1024;
}

# Both kinds of connection drain a backlog, so they differ only in the handshake.

sub cost {
    my ($endpoints, $name, $path) = @_;

    my $id = subscribe($endpoints, $name, $path, state => 'paused');

    fill($name, DELIVERIES / 10);

    my $spent = spent(sub {
        await_arrivals($endpoints, DELIVERIES, sub { call(POST => "/$id/resume") });
    });

    return $spent->{nginx} * 1e6 / DELIVERIES;
}

# From the send to the ack, on a kept connection.

sub lone_cost {
    my ($endpoints) = @_;

    subscribe($endpoints, 'lone', '/');

    my $spent = spent(sub {
        await_arrivals($endpoints, DELIVERIES, sub {
            for (1 .. DELIVERIES) {
                client()->post(Bench::API . '/p/queues/lone/messages', one());
                sleep 0.005;
            }
        });
    });

    return cpu_of({ %$spent, answers => DELIVERIES });
}

sub handshake_row {
    my ($endpoints, $settings) = @_;

    my $cost = cost($endpoints, 'new', '/close');
    my ($curve) = slurp($endpoints->{server}->dir . '/arrived.log') =~ /(.*)/;

    return row("nginx CPU per raw delivery, new TLS connection with $settings",
               values => [micro($cost), ["key exchange $curve"]]);
}

sub measure {
    my ($endpoints) = @_;

    handshake_row($endpoints, "the machine's `openssl.cnf`");
    row('nginx CPU per raw delivery, kept connection', values => [micro(cost($endpoints, 'kept', '/'))]);
    row('One raw event at a time, from its send to its ack', cpu => [lone_cost($endpoints)]);

    # Without closes, each round would use the connections of the previous one.

    subscribe($endpoints, "c$_", $_ <= HANGING ? '/flaky' : '/close') for 1 .. ENDPOINTS;

    # The first round fills the DNS cache.

    broadcast($endpoints);

    my $undisturbed = broadcast($endpoints);

    NgxQueues::Process::spurt($endpoints->{server}->dir . '/hang', '');

    my $disturbed = broadcast($endpoints);
    my $megabytes = peak_memory() / 1e6;

    row('An event for each of 1,000 endpoints',
        values => [[sprintf('%.1f s', $undisturbed)]]);
    row('The same, while 300 of them hang', values => [
        [sprintf('%.1f s', $disturbed), $disturbed <= $undisturbed + 10,
         '<= 10 s more'],
        [sprintf('%.0f MB peak RSS', $megabytes), $megabytes < 100, '< 100']]);

    return;
}

sub with_endpoints {
    my ($workload, $certificates) = @_;

    my $tls = NgxQueues::Tls->new;
    my $issuer = $tls;

    $issuer = $issuer->intermediate for 2 .. $certificates // 1;

    my $dns = NgxQueues::Dns->new('*' => { A => ['127.0.0.1'] });
    my $endpoints = endpoints($issuer->files('*.example.com'));
    my $broker = Bench::instance($ENV{MODULE});

    Bench::on($broker, sub {
        Bench::configure(connections => 4096, http => <<"        END");
        resolver ${\ $dns->address};
        queues_push_allow_address 127.0.0.1;
        queues_push_allow_port $endpoints->{port};
        queues_push_trusted_certificate ${\ $tls->ca};
        END
        $workload->($endpoints);
    });

    # Closing this socket ends the hanging deliveries.

    close $endpoints->{silent};
    $_->quit for $broker, $endpoints->{server};

    return;
}

# The first round fills the DNS cache and the allocator's free lists, on connections that close.

sub idle_connection_bytes {
    my ($endpoints) = @_;

    my $count = 500;
    my @ids = map { subscribe($endpoints, "c$_", '/close') } 1 .. $count;
    my $round = sub {
        await_arrivals($endpoints, 1, sub { client()->post(Bench::API . "/p/queues/c$_/messages", one()) })
            for 1 .. $count;
    };

    $round->();
    call(PATCH => "/$ids[$_ - 1]", { target => { url => "https://c$_.example.com:$endpoints->{port}/" } })
        for 1 .. $count;

    my $before = dirty();

    $round->();

    my ($pid) = server()->worker_pids;

    die "the connections were closed\n" if (() = glob "/proc/$pid/fd/*") < $count;

    return (dirty() - $before) / $count;
}

sub idle_connections {
    for my $certificates (1, 3) {
        with_endpoints(sub {
            row("Idle webhook connection, certificate chain of $certificates",
                values => [[sprintf '%.0f bytes in nginx', idle_connection_bytes(@_)]]);
        }, $certificates);
    }

    return;
}

sub lines {
    {
        # The machine's openssl.cnf can prefer a key exchange that costs several times as much.
        local $ENV{OPENSSL_CONF} = '/dev/null';

        with_endpoints(sub { handshake_row(@_, "OpenSSL's defaults") });
    }

    return with_endpoints(\&measure);
}

1;
