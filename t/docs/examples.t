#!/usr/bin/perl

# docs/examples: each configuration is started as it is there (only folders,
# addresses and ports are others), after the commands of its README.md, and
# called as its README.md says and further.

use strict;
use warnings;

use List::Util 'sum0';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Example;
use NgxQueues::Metrics;
use NgxQueues::Process qw/spawn reap slurp spurt temp_dir/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $P = '/v1/organizations/acme/projects/shop';

sub bearer { ('-H', "Authorization: Bearer $_[0]") }

sub body { ('-d', $_[0]) }

# what a folder's Redis on a Unix socket is asked by

sub by_socket { (ping => ['-s', "$_[0]{dir}/run/redis/redis.sock"]) }

# Returns once $count long polls wait on the given nodes together.

sub waiting {
    my ($e, $count, $port, @nodes) = @_;

    my @metrics = map {
        NgxQueues::Metrics->new(NgxQueues::Client->new(
            port => $e->port($port, $_), key => $e->set('KEY')))
    } @nodes;

    wait_for {
        $count == sum0 map { $_->value('queues_parked_requests') } @metrics
    } or die "$count receives do not wait\n";
}

my $access_logs = block('docs/operate/monitoring.md', qr/^log_format queues/);

sub round_trip {
    my ($e, $url) = @_;

    my @key = bearer($e->set('KEY'));

    $e->curl("$url$P/queues", @key, body('{"name":"orders"}'));
    $e->curl("$url$P/queues/orders/messages", @key, body('{"body":"hello"}'));

    return is($e->curl("$url$P/queues/orders/messages/receive", @key, body('{}'))
                  ->{json}{messages}[0]{body}, 'hello', 'sent and received');
}

is(join(' ', grep { slurp($_) =~ /queues_redis_accept/i } glob "$top/docs/examples/{two-hosts,several-nodes,kubernetes}/*"),
   '', 'the examples for production accept no check of Redis');

subtest 'all four APIs' => sub {
    my $e = NgxQueues::Example->new('debian');

    $e->start_broker($access_logs);

    my $url = 'http://127.0.0.1:8080';
    my @key = bearer($e->set('KEY'));

    is($e->curl("$url/healthz")->{json}{status}, 'ok', 'it is well');
    round_trip($e, $url);
    like($e->script('SQS', <<'END'), qr{<QueueUrl>[^<]*/orders<}, 'SQS lists the queue');
curl -sS --aws-sigv4 aws:amz:us-east-1:sqs --user "admin:$SECRET" http://127.0.0.1:9324/ -d Action=ListQueues
END
    is($e->curl("$url/v1/projects/shop/topics/orders", '-X', 'PUT', @key,
                body('{}'))->{status}, 200, 'a topic');
    is($e->curl("$url/api/v1/push", @key,
                body('{"items":[{"queue":"l","payload":1}]}'))->{status}, 201,
       'a log');
    like($e->curl("$url/dashboard/")->{body}, qr/<html/, 'a page for people');
    is($e->curl("$url$P/queues", bearer('none'))->{status}, 401,
       'not without a key');
    is($e->curl('http://127.0.0.1:9324/?Action=ListQueues')->{status}, 403,
       'SQS needs a signature');
    like($e->curl("$url/metrics", @key)->{body},
         qr/^queues_messages_sent_total\{api="queen"\} 1$/m, 'metrics');

    like(slurp("$e->{dir}/var/log/nginx/queues.log")
         || (wait_for { slurp("$e->{dir}/var/log/nginx/queues.log") } 5),
         qr/"operation":"CreateQueue","queue":"acme\/shop/, 'the log of calls');

    # nothing is lost with Redis, as its settings say

    $e->curl("$url$P/queues/orders/messages", @key, body('{"body":"kept"}'));
    $e->stop('redis');
    $e->redis_start('redis');

    my $r;
    wait_for {
        $r = $e->curl("$url$P/queues/orders/messages/receive", @key, body('{}'));
        $r->{status} == 200
    } 10;

    is($r->{json}{messages}[0]{body}, 'kept', 'a restart of Redis keeps it');
    $e->finish;
};

# the steps of docs/security.md, one after the other

subtest 'a new secret and a new API key' => sub {
    my $e = NgxQueues::Example->new('debian');

    $e->start_broker;
    $e->{systemctl} = 1;

    my $url = 'http://127.0.0.1:8080';
    my @key = bearer($e->set('KEY'));
    my $receive = sub {
        $e->curl("$url$P/queues/orders/messages", @key, body('{"body":"x"}'));
        $e->curl("$url$P/queues/orders/messages/receive", @key, body('{}'))
            ->{json}{messages}[0]{receiptHandle};
    };
    my $acknowledge = sub {
        my $result = $e->curl("$url/v1/receipts/ack",
                              body(qq({"receiptHandles":["$_[0]"]})))
            ->{json}{results}[0];

        $result->{ok} ? 'ok' : $result->{error};
    };

    $e->curl("$url$P/queues", @key, body('{"name":"orders"}'));

    my @old = map { $receive->() } 1 .. 2;

    # As an editor can save the file: with a byte order mark and a comment, and without a last line end.
    my $file = "$e->{dir}/etc/nginx/queues.secret";
    my $saved = "\xef\xbb\xbf# queues\n" . slurp($file) =~ s/\n\z//r;
    my $remove = sub { $e->script('alone', block('docs/security.md', qr/# 3: alone/)) };

    spurt($file, $saved, 0600);
    $remove->();
    is(slurp($file), $saved, 'the only secret is never removed');

    $e->script('below, then first', block('docs/security.md', qr/# 2: first/));

    my $new = $receive->();

    is($acknowledge->($old[0]), 'ok', 'a handle of the old line');
    spurt($file, slurp($file) . "\n# a comment\n", 0600);
    $remove->();
    is($acknowledge->($old[1]), 'receipt_handle_invalid', 'its end');
    is($acknowledge->($new), 'ok', 'a handle of the new one');
    is((stat $file)[2] & 077, 0, 'the file is for its owner alone');

    my $step = sub { $e->script($_[0], block('docs/security.md', $_[1])) };
    my $as = sub { bearer(slurp("$e->{dir}/home/$_[0].key") =~ s/\n//r) };
    my $send = sub {
        $e->curl("$url$P/queues/orders/messages", $as->(@_), body('{"body":"x"}'))
            ->{status};
    };

    $step->('create an API key', qr{--secret-file ~/worker\.key});
    is($send->('worker'), 201, 'the key works');
    $step->('add its replacement', qr/worker-new\.key/);
    is($send->($_), 201, "$_.key works during the switch") for qw/worker worker-new/;

    my $handle = $e->curl("$url$P/queues/orders/messages/receive", $as->('worker'),
                          body('{}'))->{json}{messages}[0]{receiptHandle};

    # As Windows saves the file, with the old key's line first and its hash in capitals.

    my $keys = "$e->{dir}/etc/nginx/queues.keys";
    my @lines = split /^/, slurp($keys);
    my ($old) = grep { / worker / } @lines;

    spurt($keys, join '', "\xef\xbb\xbf", $old =~ s/^(\w+)/\U$1/r, grep { $_ ne $old } @lines);

    $step->('remove the old key', qr/^HASH=/);
    like($step->('try the old key', qr/^curl -i .*worker\.key/), qr{^HTTP/1.1 401 },
         'the old key is rejected');
    is($send->('worker-new'), 201, 'the new key still works');
    is($acknowledge->($handle), 'ok', 'so does a handle from the old key');
    is((stat $keys)[2] & 077, 0,
       'the key file stays private');
    $e->finish;
};

subtest 'the TLS server of security.md' => sub {
    my $e = NgxQueues::Example->new('debian');

    # A busy machine cannot outpace the example's rate.

    $e->{replace}{'queue=200/s'} = 'queue=1/s';
    $e->certificate('etc/nginx/tls/fullchain.pem', 'etc/nginx/tls/privkey.pem',
                    'queues.example.com');
    $e->start_broker($access_logs . block('docs/security.md', qr/ssl http2/));
    round_trip($e, 'https://queues.example.com');

    my $url = 'https://queues.example.com';
    my @key = bearer($e->set('KEY'));
    my $r = $e->curl("http://queues.example.com$P/queues", @key, body('{}'));

    is($r->{status}, 308, 'HTTP leads to HTTPS');
    like($r->{head}, qr/^Location: \Q$url$P\E\/queues\r$/m, 'the same path');

    $e->curl("$url$P/queues", @key, body('{"name":"wait"}'));

    # two receives wait over HTTP/2; a send ends one of them, the other goes on

    my @waits = map {
        $e->later("$url$P/queues/wait/messages/receive", @key,
                  body('{"waitSeconds":' . $_ . '}'))
    } 20, 20;

    waiting($e, 2, 8080, 'nginx');
    $r = $e->curl("$url$P/queues/wait/messages", @key,
                  body('{"messages":[{"body":"a"},{"body":"b"}]}'));
    is($r->{status}, 201, 'a send');

    my @got = map { $_->() } @waits;

    is(join(' ', map { $_->{version} } @got), '2 2', 'over HTTP/2');
    is(join(' ', sort map { $_->{body} } map { @{ $_->{json}{messages} || [] } } @got),
       'a b', 'both get theirs') or diag(map { $_->{said}, $_->{body} } @got);

    like($e->script('gRPC', <<'END'), qr/^grpc-status: 0\s*$/m, 'a topic is created over gRPC');
printf '\0\0\0\0\035\n\033projects/shop/topics/orders' | curl -sS -D - -o /dev/null \
    -H "Authorization: Bearer $KEY" -H 'Content-Type: application/grpc' \
    --data-binary @- https://queues.example.com/google.pubsub.v1.Publisher/CreateTopic
END

    $e->curl("$url$P/queues/none", @key);
    ok((wait_for {
        slurp("$e->{dir}/var/log/nginx/queues_errors.log")
            =~ /"error":"queue_not_found"/
    } 5), 'errors have a log of their own');
    is($e->curl("$url/healthz", @key)->{status}, 404, 'health is not for clients');

    is($e->curl("$url/dashboard/")->{status}, 403, 'the page is for within');

    my $many = $e->curl(@key, '-Z', '--parallel-max', 40, '-w',
                        "%{http_code}\n", "$url$P/queues/wait?[1-600]")->{said};

    like($many, qr/^429$/m, 'a queue that is called too often is limited');
    cmp_ok(scalar(() = $many =~ /^200$/mg), '>=', 390,
           'its burst of 400 passes, less the requests above');
    $e->finish;
};

subtest 'two-hosts' => sub {
    my $e = NgxQueues::Example->new('two-hosts');

    $e->{replace}{'10.0.0.0/8'} = '127.0.0.0/8';
    $e->certificate('etc/nginx/tls/fullchain.pem', 'etc/nginx/tls/privkey.pem',
                    'queues.example.com');
    $e->sh('Set up');
    $e->redis('redis.conf', by_socket($e));
    $e->nginx('nginx.conf');

    my $said = $e->sh('Try it');

    like($said, qr/"body": ?"hello"/, 'sent and received');
    like($said, qr/HTTP\/2 404/, 'the control API is not public');

    my $inner = "http://queues.internal:8080";
    my $public = 'https://queues.example.com';
    my @admin = bearer($e->set('ADMIN'));
    my @shop = bearer($e->set('SHOP'));
    my $status = sub { $e->curl(@_)->{status} };

    is($status->("$inner/metrics", @$_[1 .. $#$_]), $_->[0], 'metrics are for a key')
        for [401], [403, @shop], [200, @admin];
    is($status->("$public$P/queues", @admin, body('{"name":"x"}')), 404,
       'no queue is made there');
    is($status->("$public$P/queues/orders", @admin, '-X', 'DELETE'), 404,
       'none deleted');
    is($status->("$public$P/subscriptions", @admin), 404, 'no subscriptions');
    is($status->("$inner$P/queues/orders/messages", @admin,
                 body('{"body":"x"}')), 405, 'nothing is sent within');
    is($status->("$inner$P/queues/orders/messages/receive", @admin,
                 body('{}')), 404, 'or received');
    is($status->("$inner/v1/receipts/ack", body('{"receiptHandles":[]}')), 404,
       'no receipts within');
    is($status->("$public$P/queues/orders/messages/receive", @shop,
                 body('{}')), 403, 'the shop does not receive');

    $e->curl("$public$P/queues/orders/messages", @shop, body('{"body":"one"}'));

    my $r = $e->curl("$public$P/queues/orders/messages/receive",
                     bearer($e->set('WAREHOUSE')), body('{"waitSeconds":5}'));
    my $handle = $r->{json}{messages}[0]{receiptHandle};

    is($status->("$public/v1/receipts/ack",
                 body(qq({"receiptHandles":["$handle"]}))), 200,
       'a handle is enough');
    $e->finish;
};

subtest 'several-nodes' => sub {
    my $e = NgxQueues::Example->new('several-nodes');

    my ($redis, $replica, $second) =
        map { $e->port(6379, $_) } qw/redis replica second/;
    my $ca = "$e->{dir}/etc/redis/tls/internal-ca.pem";

    $e->{replace} = {
        'redis.internal:6379' => "127.0.0.1:$redis",
        'bind 10.0.0.20' => 'bind 127.0.0.1', 'tls-port 6379' => "tls-port $redis",
        '10.0.0.20 6379' => "127.0.0.1 $redis",
        '10.0.0.10' => '127.0.0.1', '-h 10.0.0.21' => "-h 127.0.0.1 -p $replica",
        '-h 10.0.0.22' => "-h 127.0.0.1 -p $second",
        '10.0.0.21 6379' => "127.0.0.1 $replica",
        map { ("10.0.0.1$_:8080" => '127.0.0.1:' . $e->port(8080, "node$_")) }
            1, 2
    };

    $e->certificate('etc/nginx/tls/fullchain.pem', 'etc/nginx/tls/privkey.pem',
                    'queues.example.com');
    $e->certificate('etc/redis/tls/redis.pem', 'etc/redis/tls/redis.key',
                    'redis.internal', '127.0.0.1');
    spurt("$e->{dir}/etc/$_/tls/internal-ca.pem", slurp($e->{tls}->ca))
        for qw/redis nginx/;
    $e->install($_, "etc/redis/$_") for qw/users.acl redis.conf/;
    $e->sh('Set up');
    $e->{replace}{'REPLICA-PASSWORD'} = $e->set('REPLICA');

    my @ask = ('--tls', '--cacert', $ca, '--no-auth-warning', '--user', 'admin',
               '--pass', $e->set('ADMIN'), '-p');

    $e->redis('redis.conf', ping => [@ask, $redis]);

    for my $name (qw/replica second/) {
        my $port = $e->port(6379, $name);

        $e->redis('redis.conf', name => $name, ping => [@ask, $port],
                  change => sub {
            $_[0] =~ s/^# (replicaof )/$1/mr =~ s/^tls-port .*/tls-port $port/mr
        });
    }

    wait_for {
        $e->redis_cli('redis', 'INFO', 'replication') =~ /(state=online.*){2}/s
    } 30 or die 'no replicas';

    $e->nginx('node.conf', name => "node$_") for 1, 2;
    $e->nginx('balancer.conf');

    my $said = $e->sh('Try it');

    like($said, qr/"body": ?"hello"/, 'sent and received');

    # the user of security.md

    my ($acl) = slurp("$top/docs/security.md")
        =~ /^ACL SETUSER queues on >PASSWORD (.*?)^```/ms;
    my ($user) = slurp("$top/docs/examples/several-nodes/users.acl")
        =~ /^user queues on \S+ (.*)/m;

    is($user, join(' ', split ' ', $acl), 'its rights are those of security.md');

    my $url = 'https://queues.example.com';
    my @key = bearer($e->set('KEY'));
    my $call = sub { $e->curl("$url$P/queues/$_[0]", @key, body($_[1])) };
    my %log = map { $_ => "$e->{dir}/var/log/nginx/node$_/queues.log" } 1, 2;
    my $calls = sub { my @n = slurp($log{$_[0]}) =~ /"SendMessages"/g; @n + 0 };

    $e->curl("$url$P/queues", @key, body('{"name":"a"}'));

    for (1 .. 6) {
        is($call->('a/messages', qq({"body":"$_"}))->{status}, 201, "send $_");
    }

    ok((wait_for { $calls->(1) && $calls->(2) } 5), 'both nodes have work');
    like($e->curl("http://127.0.0.1:" . $e->port(8081, 'node1') . '/metrics',
                  @key)->{body}, qr/^queues_redis_links\{kind="sends"\} [12]$/m, 'metrics');
    like(slurp($log{1}) . slurp($log{2}), qr/"address":"127\.0\.0\.1"/,
         'and know who called');

    # one node is lost: receives that wait there end with 503, the next calls
    # go to the other one, and each send is there once

    my @waits = map {
        $e->later("$url$P/queues/orders/messages/receive", @key,
                  body('{"waitSeconds":20}'))
    } 1 .. 4;

    waiting($e, 4, 8081, qw/node1 node2/);
    $e->kill('node1');

    for (7 .. 12) {
        is($call->('a/messages', qq({"body":"$_"}))->{status}, 201,
           "send $_, without the node");
    }

    my $sent = $call->('orders/messages',
                       '{"messages":[{"body":"w"},{"body":"w"},{"body":"w"},'
                       . '{"body":"w"}]}');
    is($sent->{status}, 201, 'what they wait for');

    my @got = map { $_->() } @waits;

    is(join(' ', sort map { $_->{status} } @got), '200 200 503 503',
       'receives there end with 503, the others get theirs')
        or diag(map { "$_->{said}\n$_->{head}" } @got), diag($e->log);
    is($_->{json}{error}, 'unavailable', 'an error in the form of the API')
        for grep { $_->{status} == 503 } @got;

    my %count;

    wait_for {
        my $r = $call->('a/messages/receive', '{"maxMessages":10}');

        $count{ $_->{body} }++ for @{ $r->{json}{messages} || [] };
        keys %count == 12
    } 20;

    is(join(' ', map { $count{$_} // 0 } 1 .. 12), join(' ', (1) x 12),
       'each message is there once');

    $e->nginx_start('node1');

    my $before = $calls->(1);

    ok((wait_for {
        $call->('a/messages', '{"body":"again"}');
        $calls->(1) > $before
    } 20), 'a node that is back is asked again');

    # both away

    $e->stop($_) for qw/node1 node2/;

    my $r = $call->('a/messages', '{"body":"lost"}');

    is($r->{status}, 503, 'without nodes: 503');
    like($r->{head}, qr/^Retry-After: 1\r$/mi, 'with a time');
    is($r->{json}{error}, 'unavailable', 'in the form of the API');

    # Redis 7.0 loads its append-only file with the permissions of the user "default".

    $e->nginx_start($_) for qw/node1 node2/;
    wait_for { $e->curl("$url$P/queues", @key, body('{"name":"kept"}'))->{status} == 201 };
    $call->('kept/messages', qq({"body":"$_"})) for 1 .. 3;

    $e->stop('redis');
    $e->redis_start('redis');
    wait_for { $e->redis_cli('redis', 'INFO', 'replication') =~ /(state=online.*){2}/s };
    wait_for { ($r = $call->('kept/messages/receive', '{"maxMessages":10}'))->{status} != 503 };

    is(join(' ', map { $_->{body} } @{ $r->{json}{messages} }), '1 2 3',
       'a restart of Redis keeps the messages');
    like($e->redis_cli('redis', qw/AUTH default any/), qr/^WRONGPASS/,
         'nobody can log in as "default"');

    like($e->script('a backup', <<"END"), qr/dump-\w+\.rdb$/, 'the user "admin" makes a backup');
REDIS_SOCKET=/run/redis/redis.sock BACKLOG_DIR=/var/lib/nginx/queues \\
    REDISCLI_AUTH=\$ADMIN REDIS_CLI_OPTIONS='--user admin' '$top/src/systemd/queues-backup' /var/backups/queues
END

    # the primary dies, its replica takes over; the name is a port here

    $e->kill('redis');
    $e->sh('Fail over');
    like($e->redis_cli('replica', 'INFO', 'replication'), qr/^role:master/m,
         'the replica is promoted');
    like($e->redis_cli('replica', 'KEYS', 'ngxq:*'), qr/acme\/shop/,
         'and has the messages');
    ok((wait_for {
        $e->redis_cli('replica', 'INFO', 'replication') =~ /state=online/
    } 30), 'the other replica follows it');
    $e->finish;
};

subtest 'systemd' => sub {
    my $from = "$top/docs/examples/systemd";
    my $units = temp_dir();

    # beside the units of Debian, and the programs that they name

    for (qw/nginx redis-server redis-server@queues/) {
        spurt("$units/$_.service", slurp('/lib/systemd/system/' . s/@\K.*//r . '.service'));
        mkdir "$units/$_.service.d";
        spurt("$units/$_.service.d/queues.conf",
              slurp("$from/$_.service.d/queues.conf"));
    }

    for (qw/queues-backup.service queues-backup.timer/) {
        spurt("$units/$_", slurp("$from/$_")
              =~ s{/usr/local/sbin/queues-backup}{$from/queues-backup}r);
    }

    my ($worker) = block('docs/deploy.md', qr/^ExecStart/m) =~ /^(\[Unit\].*)^END$/ms;

    spurt("$units/queues-worker.service", $worker =~ s{^ExecStart=\K\S+}{/bin/true}mr);

    my $out = "$units/out";
    my $status = reap(spawn({ out => $out, env => {
        SYSTEMD_UNIT_PATH => "$units:", SYSTEMD_LOG_LEVEL => 'warning',
    } }, 'systemd-analyze', 'verify', '--man=no', '--recursive-errors=no',
        map { "$units/$_" } qw/nginx.service redis-server.service redis-server@queues.service
                               queues-worker.service queues-backup.service queues-backup.timer/), 60);

    is($status, 0, 'systemd takes the units');
    is(join("\n", grep { /queues/ } split /\n/, slurp($out)), '',
       'and says nothing about what is here');

    my @unknown = grep {
        my $file = "/proc/sys/$_" =~ s{(?<=.)\.}{/}gr; !-e $file
    } slurp("$from/60-queues.conf") =~ /^(\S+) = /mg;

    is("@unknown", '', 'the kernel has the settings');
    ok(-x "$from/queues-backup", 'the backup can be run');
};

done_testing;
