#!/usr/bin/perl

# An attempt that nginx holds back is not a receive of a signed batch, nor a
# delivery attempt of Pub/Sub.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe/;
use NgxQueues::Push;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $address = '127.0.0.1:' . $app->port;
my $pass = "proxy_pass http://$address;";

# name => [directives, timeout, last error]; the first request uses up the limit

my %cases = (
    rejected => ["limit_req zone=rate; $pass", 30, qr/^http .*limit_req/],
    closed => ["limit_req zone=rate; limit_req_status 444; $pass", 30,
               qr/^connection /],
    delayed => ["limit_req zone=rate burst=99; $pass", 1, qr/^timeout .*A limit in nginx/],
    busy => ["limit_conn open 1; $pass", 30, qr/^http .*limit_conn/],
    max_conns => ['proxy_pass http://single;', 30, qr/^connection .*max_conns/],
);

my $site = NgxQueues::Push->new(
    main => 'worker_shutdown_timeout 1s;',
    http => "limit_req_zone \$uri zone=rate:1m rate=1r/m;
             limit_conn_zone \$uri zone=open:1m;
             upstream single { server $address max_conns=1; }
             upstream stopped { server unix:%%DIR%%/nginx.pid; }",
    server => 'location /v1/projects/ { queues_pubsub_api acme; }'
              . targets((map { $_ => $cases{$_}[0] } keys %cases),
                        (map { $_ => $cases{delayed}[0] } qw/reloaded paused/),
                        pubsub => $cases{rejected}[0],
                        refused => 'proxy_pass http://stopped;'));
my $client = $site->client;
my %hooks;

sub send_two {
    my ($name, $timeout) = @_;

    my $hook = subscribe($site, $name, endpoint => $app, batchSize => 1,
                         timeoutSeconds => 60);

    $hook->send('first');
    $hook->wait(1);
    $hook->update(target => { timeoutSeconds => $timeout });
    $hook->send('second');

    return $hooks{$name} = $hook;
}

$app->on("/$_", { hold => 'first' }, {}) for qw/busy max_conns/;
send_two($_, $cases{$_}[1]) for keys %cases;

for my $name (sort keys %cases) {
    my $error = wait_for { $hooks{$name}->status->{lastError} };

    like("$error->{class} $error->{message}", $cases{$name}[2], "$name: the error");
}

$app->release('first');

# limit_req still delays these when the subscription or the worker stops

for my $name (qw/reloaded paused/) {
    send_two($name, 60);
    wait_for { $site->server->error_log =~ /delaying request.*"$name"/ }
        or die "$name is not delayed\n";
}

$hooks{paused}->pause;
ok((wait_for { $hooks{paused}->counts eq '1 0 0' }),
   'a pause releases a delayed delivery');

my $project = '/v1/projects/shop';

$client->put("$project/topics/$_", {}) for qw/events dead/;
$client->put("$project/subscriptions/events", {
    topic => 'projects/shop/topics/events',
    deadLetterPolicy => { deadLetterTopic => 'projects/shop/topics/dead' },
    pushConfig => { pushEndpoint => 'location:pubsub' } });
$client->post("$project/topics/events:publish",
              { messages => [ map { { data => 'eA==' } } 1, 2 ] });
wait_for { $site->server->error_log =~ /limiting requests.*"pubsub"/ }
    or die "pubsub is not limited\n";

my $refused = subscribe($site, 'refused', endpoint => $app);

$refused->send('message');
wait_for { $refused->last_error };

$hooks{delayed}->update(target => { timeoutSeconds => 60 });
$site->server->configure(server =>
    targets(map { $_ => $pass } keys %hooks, qw/pubsub refused/));
$site->server->reload(drained => 20);
$hooks{paused}->resume;

for my $name (sort keys %hooks) {
    my $message = ($hooks{$name}->wait(2))[1]{json}{messages}[0];

    is("$message->{body} $message->{receiveCount}", 'second 1', "$name: no receive");
}

is(($app->wait(2, path => '/pubsub'))[1]{json}{deliveryAttempt}, 1,
   'Pub/Sub: no delivery attempt');
cmp_ok(($refused->wait(1))[0]{json}{messages}[0]{receiveCount}, '>', 1,
       'a refused connection is a receive');

$site->finish;

done_testing;
