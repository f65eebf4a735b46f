package WebhookServers;

# The servers that WebhookPeers.pm measures. Each runs with its databases on one core,
# and syncs them before it confirms an event. A start function returns a hash:
#
#     name, scheme   the table's heading, and the signature scheme of deliveries.mjs
#     pids           the processes whose CPU time and memory count, with their children
#     host           the endpoints' host name, which it resolves to 127.0.0.1
#     headers        those of a send
#     subscribe      takes a name, an endpoint's URL and an event as JSON text; returns the
#                    url and body of a send to that endpoint, and its signing secret
#     stop

use strict;
use warnings;

use Cwd 'abs_path';
use JSON::PP 'encode_json';

use NgxQueues::Api 'expect';
use NgxQueues::Client;
use NgxQueues::Dns;
use NgxQueues::Postgresql;
use NgxQueues::Process qw/children free_port temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;

use Bench;
use Brokers;
use Push 'HOST';

use constant TIMEOUT => 15;     # seconds per attempt

sub redis_with_sync {
    my $redis = NgxQueues::RedisServer->new(aof => 1, port_only => 1,
        config => [qw/--appendfsync always --auto-aof-rewrite-percentage 0/]);

    Bench::pin($redis->pid);

    return $redis;
}

# Options: module (another build), reports (1: they go to one queue, which nothing reads).

sub ngx_queues {
    my ($ca, %options) = @_;

    my $redis = redis_with_sync();
    my $dns = NgxQueues::Dns->new(HOST, { A => ['127.0.0.1'] });
    my $server = NgxQueues::Server->new(redis => $redis, module => $options{module}, log_level => 'warn',
        main => 'worker_rlimit_nofile 8192;', server => 'access_log off;', http => <<"END");
resolver ${\ $dns->address};
queues_push_allow_address 127.0.0.1;
queues_push_allow_port 1024-65535;
queues_push_trusted_certificate $ca;
END
    my $client = $server->client;
    my $project = Bench::API . '/p';

    Bench::pin($server->pid, $server->worker_pids);
    expect($client->post("$project/queues", { name => 'reports' }), 201) if $options{reports};

    my $subscribe = sub {
        my ($name, $url, $event) = @_;

        expect($client->post("$project/queues", { name => $name }), 201);

        my $subscription = expect($client->post("$project/subscriptions", {
            queueId => $name, target => { url => $url, format => 'raw', timeoutSeconds => TIMEOUT },
            retryPolicy => { delaysSeconds => [5, 300, 1800, 7200] },
            $options{reports} ? (reportQueueId => 'reports') : (),
        }), 201);

        return { url => $server->url . "$project/queues/$name/messages", body => encode_json({ body => $event }),
                 secret => $subscription->{standardWebhooksSecret} };
    };

    return {
        name => $options{reports} ? 'ngx_queues with reports' : 'ngx_queues', scheme => 'standard', host => HOST,
        pids => [$server->pid, $redis->pid], headers => { Authorization => 'Bearer ' . $server->key },
        subscribe => $subscribe, stop => sub { $server->terminate; $redis->kill; undef $dns },
    };
}

# Returns a peer's Redis, its PostgreSQL, and the members host, pids and stop.

sub databases {
    my $redis = redis_with_sync();
    my $postgresql = NgxQueues::Postgresql->new(qw/-c fsync=on -c max_connections=300/);

    Bench::pin($postgresql->pid, children($postgresql->pid));

    return ($redis, $postgresql, host => 'localhost', pids => [$redis->pid, $postgresql->pid],
            stop => sub { Brokers::stop(); $postgresql->stop; $redis->kill });
}

# A peer gets no proxy, telemetry address or other setting from the user's environment or
# directory.

sub isolated {
    my ($program, $ca, %env) = @_;

    my $dir = temp_dir();

    return ('env', '-i', "--chdir=$dir", "SSL_CERT_FILE=$ca", "SSL_CERT_DIR=$dir", "OPENSSL_CONF=$ENV{OPENSSL_CONF}",
            (map { "$_=$env{$_}" } keys %env), abs_path($program));
}

sub output {
    my (@command) = @_;

    open my $pipe, '-|', @command or die "$command[-1]: $!\n";

    my $text = do { local $/; <$pipe> };

    close $pipe or die "@command failed\n";

    return $text;
}

# Svix reports nothing unless it is given an address for OpenTelemetry or Sentry.

sub svix {
    my ($ca, $program) = @_;

    my ($redis, $postgresql, %server) = databases();
    my $port = free_port();
    my @svix = isolated($program, $ca, RUST_LOG => 'warn',
        SVIX_LISTEN_ADDRESS => "127.0.0.1:$port", SVIX_JWT_SECRET => 'benchmark' x 4,
        SVIX_DB_DSN => 'postgresql://test@localhost/postgres?host=' . $postgresql->socket_dir,
        SVIX_REDIS_DSN => 'redis://127.0.0.1:' . $redis->port,
        SVIX_WHITELIST_SUBNETS => '[127.0.0.1/32]', SVIX_WHITELABEL_HEADERS => 'true',
        SVIX_WORKER_REQUEST_TIMEOUT => TIMEOUT);
    my ($token) = output(@svix, qw/jwt generate/) =~ /(\S+)$/;
    my $client = NgxQueues::Client->new(port => $port, key => $token);
    my $secret = 'whsec_' . 'a' x 32;

    output(@svix, 'migrate');
    push @{ $server{pids} }, Brokers::daemon($port, @svix);

    my $subscribe = sub {
        my ($name, $url, $event) = @_;

        my $app = '/api/v1/app/' . expect($client->post('/api/v1/app', { name => $name }), 201)->{id};

        expect($client->post("$app/endpoint", { url => $url, secret => $secret }), 201);

        return { url => "http://127.0.0.1:$port$app/msg", body => qq({"eventType":"bench","payload":$event}),
                 secret => $secret };
    };

    return { %server, name => 'Svix ' . (output(@svix, '--version') =~ /(\d[\d.]+)/)[0], scheme => 'standard',
             headers => { Authorization => "Bearer $token" }, subscribe => $subscribe };
}

# With async => 1, it confirms an event from Redis instead of PostgreSQL.

sub webhookx {
    my ($ca, $program, %options) = @_;

    my ($redis, $postgresql, %server) = databases();
    my ($port, $admin_port) = (free_port(), free_port());

    # Without GODEBUG, Go would also prepare a post-quantum key for each handshake.
    my @webhookx = isolated($program, $ca, GODEBUG => 'tlsmlkem=0', WEBHOOKX_ANONYMOUS_REPORTS => 'false',
        WEBHOOKX_PROXY_LISTEN => "127.0.0.1:$port", WEBHOOKX_ADMIN_LISTEN => "127.0.0.1:$admin_port",
        WEBHOOKX_STATUS_LISTEN => 'off', WEBHOOKX_LOG_LEVEL => 'warn', WEBHOOKX_ACCESS_LOG_ENABLED => 'false',
        WEBHOOKX_DATABASE_USERNAME => 'test', WEBHOOKX_DATABASE_DATABASE => 'postgres',
        WEBHOOKX_DATABASE_PARAMETERS => 'sslmode=disable&host=' . $postgresql->socket_dir,
        WEBHOOKX_REDIS_PORT => $redis->port, WEBHOOKX_PROXY_QUEUE_REDIS_PORT => $redis->port,
        WEBHOOKX_WORKER_DELIVERER_ACL_DENY => '@private,@linklocal,@reserved,::1/128');
    my $admin = NgxQueues::Client->new(port => $admin_port);
    my $create = sub { expect($admin->post("/workspaces/default/$_[0]", $_[1]), 201)->{id} };
    my $secret = 'a' x 32;

    output(@webhookx, qw/db up/);
    push @{ $server{pids} }, Brokers::daemon($admin_port, @webhookx, 'start');
    $create->(sources => { type => 'http', async => $options{async} ? \1 : \0,
                           config => { http => { path => '/', methods => ['POST'] } } });

    my $subscribe = sub {
        my ($name, $url, $event) = @_;

        my $id = $create->(endpoints => { request => { url => $url, timeout => 1000 * TIMEOUT }, events => [$name] });

        $create->(plugins => { name => 'webhookx-signature', endpoint_id => $id,
                               config => { signing_secret => $secret } });

        return { url => "http://127.0.0.1:$port/", body => qq({"event_type":"$name","data":$event}), secret => $secret };
    };

    my ($name) = output(@webhookx, 'version') =~ /(WebhookX \S+)/;

    return { %server, name => $options{async} ? "$name, async" : $name, scheme => 'webhookx',
             headers => {}, subscribe => $subscribe };
}

1;
