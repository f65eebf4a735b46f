#!/usr/bin/perl

# Whatever a target location does, the outcome is right and nothing leaks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Push;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $pass = 'proxy_pass http://127.0.0.1:' . $app->port . ';';
my $cut = { body => '{"failed":[', length => 60, end => 'close' };

sub accel {
    my ($uri, $status) = @_;

    return { status => $status // 200, headers => ['X-Accel-Redirect' => $uri] };
}

# name => [outcome, directives, the application's response]

my %cases = (
    empty => ['ok', 'return 200;'],
    text => ['ok', 'return 200 fine;'],
    no_content => ['ok', 'return 204;'],
    unavailable => ['http 503', 'return 503;'],
    moved => ['http 302', 'return 302 /ok;'],
    closed => ['connection', 'return 444;'],
    no_handler => ['http 404', ''],
    api => ['http 500', 'queues_api;'],
    rewritten => ['ok', 'rewrite ^ /ok last;'],
    cycle => ['http 500', 'rewrite ^ /cycle last;'],
    tried => ['ok', 'try_files /none @ok;'],
    denied => ['ok', "deny all; auth_request /none; mirror /ok; $pass"],
    refused => ['connection', 'proxy_pass http://unix:%%DIR%%/file;'],
    proxied_204 => ['ok', $pass, { status => 204 }],
    failed => ['http 500', $pass, { status => 500 }],
    intercepted => ['http 502', "proxy_intercept_errors on; $pass",
                    { status => 502 }],
    truncated => ['connection', $pass, $cut],
    truncated_stream => ['connection', "proxy_buffering off; $pass", $cut],
    endless => ['timeout', $pass,
                { body => ' ' x 200_000, length => 9_000_000, end => 'hang' }],
    upgrade => ['connection', $pass, { status => 101, end => 'close' }],
    hangs => ['timeout', $pass, { cut => 0 }],
    drips => ['timeout', $pass,
              { body => 'x' x 500, drip => [1, 0.2], drip_after => 'head' }],
    impatient => ['timeout', "proxy_read_timeout 50ms; $pass", { cut => 0 }],
    accel => ['ok', $pass, accel('@ok')],
    accel_file => ['ok', $pass, accel('/file')],
    accel_failed => ['http 500', $pass, accel('/ok', 500)],
    accel_missing => ['http 500', $pass, accel('@none')],
);

my $p = NgxQueues::Push->new(
    connections => 48, clock => 1,
    main => 'worker_shutdown_timeout 1s;',
    http => 'log_format name $queues_subscription;
             limit_req_zone $uri zone=slow:1m rate=1r/m;
             limit_req_zone $uri zone=fast:1m rate=10r/s;
             server {
                 listen unix:%%DIR%%/targets.sock;
                 root %%DIR%%;
                 access_log %%DIR%%/push.log name;
                 error_page 302 404 500 502 503 504 =200 /ok;
                 post_action /ok;
                 log_subrequest on;
                 lingering_close always;
                 reset_timedout_connection on;
                 limit_rate 1;
                 sendfile on;
                 aio threads;
                 location = /ok { return 200 fine; }
                 location @ok { return 200 fine; }'
            . targets((map { $_ => $cases{$_}[1] } keys %cases),
                      paced => "limit_req zone=fast burst=9; $pass",
                      rejected => "limit_req zone=slow; $pass",
                      delayed => "limit_req zone=slow burst=99; $pass",
                      held => $pass) . '}',
    server => 'location = /status { stub_status; }');
my $server = $p->server;

spurt($server->dir . '/file', 'x' x 40_000);

for my $name (sort keys %cases) {
    my ($expected, undef, $response) = @{ $cases{$name} };
    my $s = subscribe($p, $name, endpoint => $app,
                      timeoutSeconds => $name =~ /hangs|drips|endless/ ? 1 : 30);
    my $id = $s->is('subscription');

    $s->on($response) if $response;
    $s->send('x');
    is(outcome($s), $expected, "$name: $expected");

    if ($expected eq 'ok') {
        is(scalar(() = slurp($server->dir . '/push.log') =~ /$id/g), 1,
           "$name: logged once");

    } else {
        isnt($s->counts, '0 0 0', "$name: the message is kept");
    }

    $s->delete;
}

my $paced = subscribe($p, 'paced', batchSize => 1);

$paced->send(qw/a b c d/);
ok($paced->done(30), 'limit_req delays deliveries');
is($paced->last_error, '', 'without an error');

for my $case ([rejected => 'http 503'], [delayed => 'timeout']) {
    my ($name, $error) = @$case;
    my $s = subscribe($p, $name, batchSize => 1, timeoutSeconds => 1);

    $s->send(qw/a b/);
    ok(wait_for(sub { $s->last_error eq $error }, 30), "limit_req: $error");
    $s->delete;
}

# More failures than the worker has connections.

my $many = subscribe($p, 'truncated', endpoint => $app, batchSize => 1);

$many->on(($cut) x 60, {});
$many->send(map { "m$_" } 1 .. 60);
ok($many->done(60), 'delivery continues after 60 failures');
unlike($server->error_log, qr/worker_connections are not enough$/m,
       'no connection slot is lost');
ok(wait_for(sub { $p->client->get('/status')->{body} =~ /Reading: 0 / }, 30),
   'no request is left');

# An attempt is open while its worker ends.

for my $how (qw/reload kill_worker/) {
    my $s = subscribe($p, 'held', endpoint => $app, timeoutSeconds => 60);
    my $before = $s->requests;

    $s->on({ cut => 0 }, {});
    $s->send('x');
    $s->wait($before + 1);
    $how eq 'reload' ? $server->reload(drained => 30) : $server->kill_worker;

    # The new worker's timer would not follow the clock. A resume makes it claim.

    $s->pause;
    $p->advance(60 + 30);
    $s->resume;
    ok($s->done(60), "$how: the message is delivered again");
}

# At exit, a worker logs an alert for each socket or attempt that is left.

$p->finish;

done_testing;
