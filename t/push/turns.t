#!/usr/bin/perl

# The order in which subscriptions get a worker's only delivery slot.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my $LONGER_THAN_A_TURN = 0.15;

# While the clock stands still, a stalled worker keeps its subscriptions.

my $app = NgxQueues::Endpoint->new(plain => 1);
my $push = NgxQueues::Push->new(
    redis => NgxQueues::RedisServer->new(clock => NgxQueues::Clock->new(stopped_at => time)),
    dns => { '*' => { A => ['127.0.0.1'], delay => $LONGER_THAN_A_TURN } },
    push => 'queues_push_max_deliveries 1; queues_redis_timeout 60s;', server => <<"END");
location = /app {
    internal;
    queues_push_target app * unwrap;
    proxy_pass http://127.0.0.1:${\ $app->port};
}
END
my ($endpoint, $hosts, %subscriptions) = ($push->endpoint, 0);

# Sends each subscription so many messages with its name.

sub send_to {
    my ($count, @names) = @_;

    $subscriptions{$_}->send(($_) x $count) for @names;

    return sleep_idle(0.05);
}

sub await_owner {
    wait_for { !$push->server->redis->command(qw/SCARD ngxq:{o\/p}:pf/) };

    return sleep_idle(0.05);
}

sub release_and_list {
    $endpoint->release('slot');
    $_->done(60) or die "deliveries are missing\n" for values %subscriptions;

    my $order = join '', map { $_->{body} } $endpoint->requests;

    $endpoint->forget;

    return $order;
}

# Returns the order for backlogs whose first connections are slow, because of their DNS lookups.

sub order_after_connecting {
    my ($count, $response_delay) = @_;

    $endpoint->on('*', { hold => 'slot' }, { delay => $response_delay });
    %subscriptions = map {
        $_ => $push->subscribe(format => 'raw', host => 'host' . ++$hosts . '.example.com', state => 'paused')
    } 'A' .. 'F';

    send_to($count, keys %subscriptions);
    $_->resume for values %subscriptions;
    $endpoint->wait(1);
    await_owner();

    return release_and_list();
}

like(substr(order_after_connecting(5, 0), 2, 16), qr/(.)\1/,
     'a subscription that had to connect keeps the slot for several quick deliveries');
unlike(substr(order_after_connecting(3, $LONGER_THAN_A_TURN), 2, 12), qr/(.)\1\1/, 'but not for slow ones');

%subscriptions = map { $_ => $push->subscribe(format => 'raw', host => lc "$_.example.com") } qw/A z/;
$endpoint->on('*', {});
$push->dns->set('a.example.com' => { A => ['127.0.0.1'], hold => 1 });
await_owner();
send_to(10, 'A');
wait_for { $push->dns->queries('a.example.com') };
send_to(1, 'z');
$push->dns->set('a.example.com' => { A => ['127.0.0.1'] });
$push->dns->release;
like(release_and_list(), qr/^A{0,3}z/, 'a lone event ends a turn');

# Deliveries to a location wait for no connection, and never stall, which would free the
# slot. With "unwrap", a claim can drain a queue and still leave a backlog.

$endpoint = $app;
%subscriptions = map {
    $_ => $push->subscribe(target => { kind => 'location', name => 'app' }, endpoint => $app)
} 'A' .. 'D', 'w' .. 'z';

send_to(1, keys %subscriptions);
release_and_list();

$app->on('*', { hold => 'slot' }, {});
send_to(8, 'A' .. 'D');
$app->wait(1);
unlike(substr(release_and_list(), 4, 20), qr/(.)\1/, 'without a connection to save, backlogs take single turns');

$app->on('*', { hold => 'slot' }, ({}) x 7, { hold => 'slot' }, {});
send_to(8, 'A' .. 'D');
$app->wait(1);
$app->release('slot');
$app->wait(9);
send_to(1, 'w' .. 'z');
like(substr(release_and_list(), 9), qr/^w[A-D]x[A-D]y[A-D]z/, 'lone events alternate with the backlogs');

$app->on('*', { hold => 'slot' }, {});
send_to(8, 'A');
$app->wait(1);
send_to(1, 'w' .. 'z');
like(release_and_list(), qr/^AwxyzA/, 'a backlog that has just had the slot goes behind a burst of lone events');

$subscriptions{s} = $push->subscribe(target => { kind => 'location', name => 'app' }, endpoint => $app,
                                     timeoutSeconds => 1);
$app->on('*', { hold => 'timeout' }, { hold => 'slot' }, {});
await_owner();
send_to(1, 's');
$app->wait(1);
send_to(12, 'A', 'B');
$app->wait(2);
$push->advance(5);
send_to(1, 's');
sleep_idle(3);
like(release_and_list(), qr/^s[AB]{1,5}s/, 'a subscription that has timed out does not wait until the backlogs end');

$push->finish;

done_testing;
