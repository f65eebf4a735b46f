#!/usr/bin/perl

# A location target in front of a real PHP-FPM.

use strict;
use warnings;

use Test::More;

use JSON::XS 'decode_json';

use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Process qw/spawn slurp spurt temp_dir/;
use NgxQueues::Push;
use NgxQueues::Wait;

my ($fpm) = glob '/usr/sbin/php-fpm*';

plan skip_all => 'needs the package php-fpm' if !$fpm;

my $dir = temp_dir();

spurt("$dir/fpm.conf", <<"EOF");
error_log = $dir/fpm.log
[jobs]
listen = $dir/fpm.sock
pm = static
pm.max_children = 1
[recycled]
listen = $dir/recycled.sock
pm = static
pm.max_children = 1
pm.max_requests = 1
EOF

spurt("$dir/jobs.php", <<'EOF');
<?php
$body = file_get_contents('php://input');
file_put_contents(__DIR__ . '/requests', json_encode([
    'method' => $_SERVER['REQUEST_METHOD'], 'time' => time(), 'body' => $body,
    'headers' => array_change_key_case(getallheaders()),
    'json' => json_decode($body),
]) . "\n", FILE_APPEND);

$failed = [];
foreach (json_decode($body)->messages as $message) {
    if ($message->body == 'crash') {
        throw new Exception('crash');
    }
    if ($message->body == 'killed') {
        echo '{"failed": [';
        flush();
        exec('kill -9 ' . getmypid());
    }
    if ($message->body == 'retry' && $message->receiveCount == 1) {
        $failed[] = $message->messageId;
    }
}
echo json_encode(['failed' => $failed]);
EOF

spurt("$dir/server.php", <<'EOF');
<?php
unset($_SERVER['REQUEST_TIME'], $_SERVER['REQUEST_TIME_FLOAT']);
file_put_contents(__DIR__ . '/seen', json_encode([$_SERVER, $_GET, $_POST]) . "\n",
                  FILE_APPEND);
EOF

spurt("$dir/import.php", <<'EOF');
<?php
for ($row = 1; $row <= 13000; $row++) {
    echo "Imported row $row of the price list, no errors\n";
}
file_put_contents(__DIR__ . '/imports', 'finished ', FILE_APPEND);
EOF

spurt("$dir/endings.php", <<'EOF');
<?php
$ending = json_decode(file_get_contents('php://input'))->messages[0]->body;
file_put_contents(__DIR__ . '/runs', "$ending ", FILE_APPEND);

switch ($ending) {
case 'no_content':
    http_response_code(204);
    break;
case 'exit':
    exit('ok');
case 'length':
    header('Content-Length: 2');
    echo 'ok';
    break;
case 'late_crash':
    echo 'ok';
    fastcgi_finish_request();
    exec('kill -9 ' . getmypid());
}
EOF

my $pid = spawn({ death => 'TERM' },
                $fpm, qw/-F -R -n -d display_errors=0 -y/, "$dir/fpm.conf");

wait_for { -S "$dir/fpm.sock" && -S "$dir/recycled.sock" } 30 or die slurp("$dir/fpm.log");

my $pass = <<"EOF";
    fastcgi_pass unix:$dir/fpm.sock;
    fastcgi_param SCRIPT_FILENAME $dir/jobs.php;
    fastcgi_param REQUEST_METHOD \$request_method;
    fastcgi_param CONTENT_TYPE \$content_type;
    fastcgi_param CONTENT_LENGTH \$content_length;
EOF
my $import = $pass =~ s/jobs\.php/import.php/r;
my $ending = $pass =~ s/jobs\.php/endings.php/r;
my %endings = (buffered => $ending, unbuffered => "fastcgi_buffering off; $ending",
               kept => "fastcgi_keep_conn on; $ending",
               recycled => $ending =~ s/fpm\.sock/recycled.sock/r);

my $p = NgxQueues::Push->new(tls => 1, http => 'queues_queue o/p/inbox push=inbox;',
    server => targets(php => $pass, %endings,
                      import => $import, import_stream => "fastcgi_buffering off; $import")
              . <<"EOF");
location = /_import { internal; queues_push_target unwrapped * unwrap; $import }
location /hooks {
    if (\$http_cookie) { rewrite ^ /index.php last; }
    queues_auth off;
    queues_enqueue o/p/inbox request;
}
location = /_inbox { internal; queues_push_target inbox * unwrap; rewrite ^ /index.php last; }
location = /index.php {
    include /etc/nginx/fastcgi_params;
    fastcgi_param SCRIPT_FILENAME $dir/server.php;
    fastcgi_pass unix:$dir/fpm.sock;
}
EOF
my $s = subscribe($p, 'php');

$s->send('x' x 200_000, 'retry');
ok($s->done(30), 'all messages are acknowledged');

my @requests = map { decode_json($_) } split /\n/, slurp("$dir/requests");

is(scalar @requests, 2, 'in two deliveries');
is($requests[0]{method}, 'POST', 'method');
is($requests[0]{headers}{'content-type'}, 'application/json', 'content type');
is($s->verify(@requests), '', 'PHP receives the signed bytes');
is($s->bodies($requests[1]), 'retry', 'the failure list is applied');

my $crash = subscribe($p, 'php');

$crash->send('crash');
is(outcome($crash), 'http 500', 'an exception fails the delivery');

my $killed = subscribe($p, 'php');

$killed->send('killed');
is(outcome($killed), 'connection', 'so does a crash during the response');

$_->delete for $crash, $killed;

for my $name (sort keys %endings) {
    my $hook = subscribe($p, $name);
    my @jobs = qw/no_content empty exit length late_crash/;

    spurt("$dir/runs", '');

    for my $job (@jobs) {
        $hook->send($job);
        ok($hook->done(30), "$name: $job is acknowledged");
    }

    is(slurp("$dir/runs"), "@jobs ", "$name: each has run once");
}

unlike($p->server->error_log, qr/cannot verify/, 'FastCGI causes no warning');

# PHP ends a script whose output cannot be written.

for my $name (qw/import import_stream unwrapped/) {
    my $hook = subscribe($p, $name);

    spurt("$dir/imports", '');
    $hook->send('job');
    ok($hook->done(30), "$name: a job that prints 600 KB is acknowledged");
    is(slurp("$dir/imports"), 'finished ', '... after it has finished once');
}

# With a cookie, the request bypasses the queue.

my $sender = $p->server->client(tls => 1, key => undef);

$sender->post('/hooks/a?order=7', 'From=%2B1', headers => { Cookie => $_,
    'Content-Type' => 'application/x-www-form-urlencoded', 'X-Event' => 'a' })
    for 'a=1', undef;
wait_for { slurp("$dir/seen") =~ /\n.*\n/ } 30;

my ($direct, $queued) = map { decode_json($_) } split /\n/, slurp("$dir/seen");

delete $direct->[0]{HTTP_COOKIE};
delete @{ $queued->[0] }{ grep { /^HTTP_(?:EZGH|ACCEPT_ENC)/ } keys %{ $queued->[0] } };
is($queued->[0]{HTTPS}, 'on', 'an enqueued request keeps its scheme');
is_deeply($queued, $direct, 'PHP sees the same request as without the queue');

$p->finish;
NgxQueues::Process::stop($pid, 'TERM', 10);

done_testing;
