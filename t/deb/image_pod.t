#!/usr/bin/perl

# The image as the pod of docs/examples/kubernetes/queues.yaml, with the files
# of docs/install/kubernetes.md and a stand-in for the cluster's DNS.

use strict;
use warnings;

use JSON::XS qw/decode_json encode_json/;
use List::Util 'sum';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Dns;
use NgxQueues::Docs 'block';
use NgxQueues::Filler 'random_text';
use NgxQueues::Image qw/start result output/;
use NgxQueues::Process qw/gone stop spurt slurp/;
use NgxQueues::Sigv4 'signed';
use NgxQueues::Tls;
use NgxQueues::Wait;

my @domains = qw/queues.svc.cluster.local svc.cluster.local cluster.local/;
my $container = NgxQueues::Image->new('ngx_queues', search => \@domains, ndots => 5);
my $dir = $container->dir;
my $dns = NgxQueues::Dns->on_port(53);

my %objects = map { ("$_->{kind}/$_->{metadata}{name}" => $_) } @{ decode_json(
    output('/usr/bin/python3', '-c',
           'import json, sys, yaml; print(json.dumps([*yaml.safe_load_all(sys.argv[1])]))',
           slurp("$NgxQueues::Process::top/docs/examples/kubernetes/queues.yaml"))) };
my $pod = $objects{'Deployment/queues'}{spec}{template}{spec};
my ($spec) = @{ $pod->{containers} };
my %ports = map { $_->{name} => $_->{containerPort} } @{ $spec->{ports} };

# As the kubelet does, root owns every volume, and fsGroup can write to some.

for my $name ('files', map { $_->{name} } @{ $pod->{volumes} }) {
    mkdir "$dir/$name";
    chown 0, $pod->{securityContext}{fsGroup}, "$dir/$name";
    chmod 02775, "$dir/$name";
}

mkdir "$dir/backlog/lost+found", 0700;

my ($status, $out) = $container->execute(
    { volumes => [{ source => 'files', target => '/mnt' }] },
    'bash', '-ec', "cd /mnt\n" . block('docs/install/kubernetes.md', qr/keys create/));

is($status, 0, "the page's commands create the files") or BAIL_OUT($out);

my $config = $objects{'ConfigMap/queues'}{data};

spurt("$dir/secrets/$_", slurp("$dir/files/$_"), 0644) for 'admin.key',
    block('docs/install/kubernetes.md', qr/kubectl apply/) =~ /generic broker (.*)/
    ? "$1" =~ /--from-file (\S+)/g : ();
spurt("$dir/conf/$_", $config->{$_} =~ s{set_real_ip_from \K[^;]+}{127.0.0.1}r, 0644)
    for keys %$config;

my %service = (
    user => join(':', @{ $pod->{securityContext} }{qw/runAsUser runAsGroup/}),
    environment => { map { $_->{name} => $_->{value} } @{ $spec->{env} } },
    volumes => [
        map { { source => $_->{name}, target => $_->{mountPath},
                read_only => $_->{readOnly} } } @{ $spec->{volumeMounts} },
    ],
);

# Each worker reconnects to Redis by itself, and a probe reaches only one.

$service{environment}{QUEUES_WORKERS} = 1;

sub client {
    my ($key, $port) = @_;

    return NgxQueues::Client->new(port => $ports{ $port // 'http' },
        key => $key && slurp("$dir/files/$key") =~ s/\n//r);
}

sub readiness {
    my $probe = $spec->{readinessProbe}{httpGet};

    return client(undef, $probe->{port})->get($probe->{path})->{status};
}

sub start_redis {
    my ($address, @arguments) = @_;

    return start(qw/redis-server --requirepass PASSWORD --appendonly yes --appendfsync always
                    --maxmemory 1gb --dir/, $dir, '--bind', $address, @arguments);
}

# Redis and its name appear after the broker, and then move.

my $name = 'redis.queues.svc.cluster.local';
my $broker = $container->run(\%service);

wait_for { gone($broker->{pid}) || eval { readiness() } } 60;
is(readiness(), 503, 'without Redis, the pod is not ready')
    or BAIL_OUT(slurp($broker->{out}));
ok(client(undef, $spec->{livenessProbe}{tcpSocket}{port})->get('/')->{status},
   'but it is live');

my $redis = start_redis('127.0.0.2', qw/--appendfsync everysec/);

$dns->set($name => { A => ['127.0.0.2'] });
ok(wait_for(sub { slurp($broker->{out}) =~ /CONFIG SET appendfsync always/ }, 30),
   'once the short name resolves, the log names the fix for a Redis that does not sync')
    or BAIL_OUT(slurp($broker->{out}));
is(readiness(), 503, 'the pod is still not ready');

output(qw/redis-cli -h 127.0.0.2 -a PASSWORD CONFIG SET appendfsync always/);
ok(wait_for(sub { readiness() == 200 }, 30), 'but it is after that fix');

stop($redis->{pid}, 'TERM', 30);
wait_for { readiness() == 503 };
$dns->set($name => { A => ['127.0.0.3'] });
$redis = start_redis('127.0.0.3');
ok(wait_for(sub { readiness() == 200 }, 60), 'and follows it to a new address');

my $queue = '/v1/organizations/acme/projects/shop/queues/orders';

wait_for { client('admin.key')->get($queue)->{status} == 200 };

is(($container->execute(\%service, qw{env QUEUES_KEY_FILE=/etc/queues/admin.key
                                      queuectl send orders first}))[0],
   0, "queuectl accepts root's key file with mode 0644");
is(client()->get('/metrics')->{status}, 401, 'metrics need a key');
like(client('prometheus.key')->get('/metrics')->{body}, qr/^queues_redis_up 1$/m,
     'which Prometheus has');

client('admin.key')->post("$queue/messages", { body => random_text(250_000) },
    headers => { 'X-Forwarded-For' => '192.0.2.7' }) for 1 .. 6;
ok(scalar(() = glob "$dir/backlog/acme/shop/*/*"), 'a long backlog is in the volume');

client('admin.key')->post("$queue/messages", { body => 'later', delaySeconds => 3600 });
client('worker.key')->post("$queue/messages/receive",
                           { maxMessages => 2, visibilityTimeoutSeconds => 3600 });

# KEDA adds up these attributes, and fails if one is missing.

my $trigger = $objects{'ScaledObject/worker'}{spec}{triggers}[0]{metadata};
my %credentials = map { $_->{parameter} => slurp("$dir/files/$_->{key}") }
    @{ $objects{'TriggerAuthentication/queues'}{spec}{secretTargetRef} };

sub keda_length {
    my (%metadata) = @_;

    my @names = map { "ApproximateNumberOfMessages$_" } '',
        ($metadata{scaleOnInFlight} // 'true') eq 'true' ? 'NotVisible' : (),
        ($metadata{scaleOnDelayed} // 'false') eq 'true' ? 'Delayed' : ();
    my ($host, $port) = $metadata{awsEndpoint} =~ m{^http://(.*:(\d+))$};
    my ($target) = map { $_->{targetPort} } grep { $_->{port} == $port }
                   @{ $objects{'Service/queues'}{spec}{ports} };
    my $request = signed(
        id => $credentials{awsAccessKeyID}, secret => $credentials{awsSecretAccessKey},
        region => $metadata{awsRegion},
        headers => { Host => $host, 'X-Amz-Target' => 'AmazonSQS.GetQueueAttributes',
                     'Content-Type' => 'application/x-amz-json-1.0',
                     'X-Amzn-Query-Mode' => 'true' },
        body => encode_json({ AttributeNames => \@names,
                              QueueUrl => $metadata{queueURL} }));
    my $body = client(undef, $target)
        ->request(@$request{qw/method url body/}, headers => $request->{headers})->{body};

    return sum map { decode_json($body)->{Attributes}{$_} // die "no $_ in $body\n" } @names;
}

is(keda_length(%$trigger), 5, "KEDA's request counts the visible messages");
is(keda_length(%$trigger, scaleOnInFlight => undef), 7, 'by default also those in flight');
is(keda_length(%$trigger, scaleOnDelayed => 'true'), 6, 'and on request the delayed ones');

$container->signal_stop("$dir/tmp");
($status, $out) = result($broker);

is($status, 0, 'the pod stops');
like($out, qr/"client":"192\.0\.2\.7"/, "the log has the client's address");
like($out, qr/the Redis host redis is \Q$name\E$/m, 'and the full name');
unlike($out, qr/PASSWORD|lost\+found/, 'but not the password or the foreign folder');

unlike(slurp("$dir/tmp/ngx_queues/$_.conf"), qr/\bPASSWORD\b/, "nor has $_.conf the password")
    for qw/redis http/;

delete $service{environment}{QUEUES_REDIS_PASSWORD_FILE};

# Other forms of address. Returns the directives that the entrypoint generates.

sub completed {
    my ($addresses, $mode) = @_;

    spurt("$dir/secrets/redis", $addresses);
    local $service{environment}{QUEUES_REDIS_MODE} = $mode // '';

    my ($failed, $log) = $container->execute(\%service, qw/queues-entrypoint nginx -t/);

    return $failed ? $log : slurp("$dir/tmp/ngx_queues/redis.conf") =~ tr/"\n//dr;
}

$dns->set($_ => { A => ['127.0.0.3'] })
    for qw/redis redis.cache.svc.cluster.local redis.example.com/;

is(completed("\xef\xbb\xbf# Redis\r\n\"redis://u:a\@b/c\@redis.cache/2?db=2\" \r\n"),
   'queues_redis redis://u:a@b/c@redis.cache.svc.cluster.local/2?db=2;',
   'a URL with a namespace, in a file from Windows');
is(completed("redis:1\nredis.cache.svc redis.example.com localhost 127.0.0.3 [::1]:2 none",
             'cluster'),
   "queues_redis $name:1 redis.cache.svc.cluster.local redis.example.com localhost"
   . ' 127.0.0.3 [::1]:2 none;', 'only short names that resolve are completed');
is(completed('unix:/tmp/redis'), 'queues_redis unix:/tmp/redis;', 'a socket is no name');
is(completed('rediss://redis', 'cluster'), 'queues_redis rediss://redis;',
   'a cluster with TLS keeps the name of its certificate');

my $tls = NgxQueues::Tls->new->files('redis');

start(qw/redis-server --port 0 --tls-port 6380 --bind 127.0.0.3 --tls-auth-clients no
         --appendonly yes --appendfsync always/,
      '--dir', "$dir/files", '--tls-cert-file', $tls->{certificate},
      '--tls-key-file', $tls->{key});
spurt("$dir/conf/ca.pem", slurp($tls->{ca}), 0644);
spurt("$dir/conf/tls.conf", 'queues_redis_trusted_certificate conf.d/ca.pem;', 0644);

like(completed('rediss://redis:6380'), qr/\Q$name:6380/, 'one server with TLS is completed');
$broker = $container->start_broker(\%service);
$container->signal_stop("$dir/tmp");
result($broker);

# Docker's DNS knows the short name, and resolv.conf has the host's domains.

unlink "$dir/conf/tls.conf";
$container = NgxQueues::Image->new('ngx_queues', search => \@domains, ndots => 0);
is(completed('redis:6379'), 'queues_redis redis:6379;', 'with ndots:0, the name stays');

$dns->set("late.$domains[0]" => { A => ['127.0.0.3'] });
is(completed('late:6379'), 'queues_redis late:6379;', 'also if only a search domain has it');

done_testing;
