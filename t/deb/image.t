#!/usr/bin/perl

# The container image, under buildah. The services run with the commands,
# variables and volumes that Docker Compose reads from compose.yaml; Redis is
# this machine's. "make image-test" runs this file in a private network.

use strict;
use warnings;

use JSON::XS 'decode_json';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Endpoint;
use NgxQueues::Process qw/spawn gone reap stop temp_dir spurt slurp/;
use NgxQueues::Wait;

chdir $NgxQueues::Process::top or die "chdir: $!\n";

my $dir = temp_dir();
my $runs = 0;

sub start {
    my @command = @_;

    my $out = "$dir/out" . $runs++;

    return { out => $out, pid => spawn({ out => $out }, @command) };
}

# Returns a process's wait status and output.

sub result {
    my ($process) = @_;

    return (reap($process->{pid}, 120) // -1, slurp($process->{out}));
}

sub output {
    my @command = @_;

    my ($status, $out) = result(start(@command));

    die "@command failed:\n$out\n" if $status;

    return $out =~ s/\n\z//r;
}

local $ENV{QUEUES_BACKLOG} = '* disk after=0';

my %services = %{ decode_json(output(split(' ', $ENV{COMPOSE}),
    qw{-f src/docker/compose.yaml config --format json}))->{services} };
my $image = decode_json(output(qw/buildah inspect --type image ngx_queues/))
    ->{Docker}{config};
my $container = output(qw/buildah from --pull-never --add-host redis:127.0.0.1
                          --dns 127.0.0.1 ngx_queues/);
my $root = output(qw/buildah mount/, $container);

# An engine gives a new volume the owner and mode of the directory in the image.

output('cp', '-a', "$root/var/lib/ngx_queues", "$dir/secrets");
output('cp', '-a', "$root/var/lib/nginx/queues", "$dir/backlog");
mkdir "$dir/$_" for qw/messages conf.d/;

sub run_service {
    my ($service) = @_;

    my $environment = $service->{environment} // {};

    return start(qw/buildah run/,
        ($service->{user} ? ('--user', $service->{user}) : ()),
        '-v', "$dir/conf.d:/etc/nginx/conf.d:ro",
        (map { ('-e', "$_=$environment->{$_}") } keys %$environment),
        (map { ('-v', "$dir/$_->{source}:$_->{target}"
                      . ($_->{read_only} ? ':ro' : '')) }
             @{ $service->{volumes} }),
        $container, '--',
        @{ $image->{Entrypoint} }, @{ $service->{command} // $image->{Cmd} });
}

# like "docker compose exec queues COMMAND"

sub execute {
    my @command = @_;

    return result(run_service({ %{ $services{queues} }, command => \@command }));
}

sub healthy {
    my (undef, @command) = @{ $image->{Healthcheck}{Test} };

    return (execute(@command))[0] == 0;
}

sub start_redis {
    my @arguments = @_;

    return start(@{ $services{redis}{command} }, '--dir', "$dir/messages",
                 @arguments);
}

sub start_broker {
    my ($service) = @_;

    my $broker = run_service($service);

    wait_for { gone($broker->{pid}) || healthy() } 60;
    ok(healthy(), 'the health check passes')
        or BAIL_OUT(slurp($broker->{out}));

    return $broker;
}

sub master { return slurp("$root/tmp/ngx_queues/nginx.pid") =~ s/\s+//r }

sub signal_stop { return kill $image->{StopSignal} =~ s/^SIG//r, master() }

sub setup_key {
    my ($status, $out) = result(run_service($services{setup}));
    my $port = $services{queues}{ports}[0]{published};

    is($status, 0, 'setup succeeds') or diag($out);
    like($out, qr{^Base URL +http://127\.0\.0\.1:$port$}m, 'and prints the URL');

    return ($out =~ /^API key +(qk_\S+)$/m)[0];
}

sub refused {
    my ($environment, $message, $name) = @_;

    my ($status, $out) = result(run_service({ environment => $environment }));

    isnt($status, 0, "no start $name");

    return like($out, $message, 'and the error names the cause');
}

my %valid = (QUEUES_REDIS => 'redis', QUEUES_SECRET => 's' x 40);

refused({}, qr/set QUEUES_REDIS/, 'without Redis');
refused({ QUEUES_REDIS => 'redis' }, qr/set QUEUES_SECRET/, 'without a secret');
refused(\%valid, qr/queues_api_keys/, 'without a key');
refused({ %valid, QUEUES_SECRET_FILE => '/etc/passwd' }, qr/not both/,
        'with a value and a file');
refused({ %valid, QUEUES_API_KEYS_FILE => '/etc/shadow' },
        qr/QUEUES_API_KEYS_FILE .* user 33/, 'with an unreadable file');
refused({ %valid, QUEUES_PROJECT => '' }, qr/QUEUES_PROJECT must be/,
        'with an empty project');
refused({ %valid, QUEUES_WORKERS => 0 }, qr/QUEUES_WORKERS/, 'without workers');
refused({ %valid, QUEUES_BACKLOG => '* disk' }, qr/mount a volume/,
        'with a backlog on disk but no volume');
refused({ %valid, QUEUES_BACKLOG => 'disk' }, qr/QUEUES_BACKLOG must be/,
        'with a backlog mode but no pattern');
refused({ %valid, QUEUES_REDIS_MODE => 'standalone"; queues_push "off' },
        qr/invalid "queues_redis_mode standalone";/, 'with a directive in a value');

my $endpoint = NgxQueues::Endpoint->new(plain => 1);

spurt("$dir/conf.d/inbox.conf", <<"END");
queues_queue acme/shop/inbox push=app;

server {
    listen 8080;
    server_name other.test;     # must not become the default server

    location = /_app {
        internal;
        queues_push_target app acme/shop/inbox unwrap;
        proxy_pass http://127.0.0.1:${\ $endpoint->port}/hook;
    }
}
END
chmod 0755, "$dir/conf.d";
chmod 0644, "$dir/conf.d/inbox.conf";

my $key = setup_key();
my $redis = start_redis();
my $broker = start_broker($services{queues});
my $queues = '/v1/organizations/acme/projects/shop/queues';

sub client {
    my @options = @_;

    return NgxQueues::Client->new(port => 8080, key => $key, @options);
}

like(slurp('/proc/' . master() . '/status'), qr/^Uid:\s+33\s/m, 'not as root');
is(client(key => 'qk_other')->get($queues)->{status}, 401, 'a key is needed');
is(client()->get($_)->{status}, 200, "GET $_")
    for qw{/dashboard/ /metrics /v1/projects/shop/topics /api/v1/resources/queues};
is(client()->post($queues, { name => 'orders' })->{status}, 201, 'create');
is((execute(qw/queuectl send orders hello/))[0], 0, 'send with queuectl');
like((execute(qw/queuectl doctor/))[1], qr/No problems found/,
     'Redis has the production settings');

my $packed = 'packed' x 200;

client()->post($queues, { name => 'long' });
client()->post("$queues/long/messages", { body => $packed });
is(scalar(() = glob "$dir/backlog/acme/shop/*/*"), 1, 'a message is in the volume');

# A stop waits for the delivery in progress.

$endpoint->on('/hook', { hold => 'first' }, {});
wait_for { client()->get("$queues/inbox")->{status} == 200 };
client()->post("$queues/inbox/messages", { body => 'event' });
is(($endpoint->wait(1))[0]{body}, 'event', 'deliver');

signal_stop();
wait_for { slurp($broker->{out}) =~ /gracefully shutting down/ };
ok(!gone($broker->{pid}), 'the container waits for the delivery');
$endpoint->release('first');

my ($status, $log) = result($broker);

is($status, 0, 'and then exits');
like($log, qr/"status":201,.*"operation":"CreateQueue"/, 'requests are logged');
unlike($log, qr/\Q$key\E|\[(?:warn|error|crit|alert|emerg)\]/,
       'without the key, and without warnings');

stop($redis->{pid}, 'TERM', 30);

is(setup_key(), $key, 'the key survives a restart');

# The second start takes everything from variables, and runs as root.

$redis = start_redis('--requirepass', my $password = 'a "quoted" password');
$broker = start_broker({ user => 'root', environment => {
    QUEUES_BACKLOG         => "acme/shop compress\r\n",
    QUEUES_REDIS           => "redis://redis:6379\r\n",
    QUEUES_WORKERS         => "1\n",
    QUEUES_REDIS_PASSWORD  => $password,
    QUEUES_SECRET          => slurp("$dir/secrets/secret"),
    QUEUES_API_KEYS        => slurp("$dir/secrets/keys"),
    QUEUES_SQS_CREDENTIALS => 'TEST ' . 'x' x 40 . ' test * *',
}, volumes => [grep { $_->{source} eq 'backlog' } @{ $services{queues}{volumes} }] });

is(client()->post("$queues/long/messages/receive", {})->{json}{messages}[0]{body},
   $packed, 'the message in the volume survives too');

my $message =
    client()->post("$queues/orders/messages/receive", {})->{json}{messages}[0];

is($message->{body}, 'hello', 'and so does the one in Redis');
ok(client()->post('/v1/receipts/ack',
                  { receiptHandles => [$message->{receiptHandle}] })
   ->{json}{results}[0]{ok}, 'acknowledge');
is(client()->post("$queues/orders/messages", { body => 'x' x 200_000 })
   ->{status}, 201, 'workers can buffer a body in a file');
is_deeply([@{ client()->get("$queues/inbox")->{json}{counts} }
           {qw/visible inFlight/}], [0, 0], 'the last delivery was recorded');
like(output(qw{curl -sS --noproxy * --aws-sigv4 aws:amz:us-east-1:sqs -u},
            'TEST:' . 'x' x 40, qw{-d Action=ListQueues http://127.0.0.1:9324/}),
     qr{/orders</QueueUrl>}, 'credentials enable SQS');

stop($redis->{pid}, 'TERM', 30);
ok(!healthy(), 'the health check fails without Redis');

# Only /etc/hosts has the name "redis", and nginx's resolver does not read it.

$redis = start_redis('--requirepass', $password);
ok(wait_for(\&healthy, 60), 'and passes when Redis is back');

signal_stop();
unlike((result($broker))[1], qr/quoted/, 'the password is not logged');

done_testing;
