#!/usr/bin/perl

# The order in which subscriptions get a worker's only delivery slot.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::RedisServer;

my $LONGER_THAN_A_TURN = 0.15;

# An application in a location has no stalled attempts, which would free the slot. While
# the clock stands still, a stalled worker keeps its subscriptions. With "unwrap", a claim
# can drain a queue and still leave a backlog.

my $app = NgxQueues::Endpoint->new(plain => 1);
my $push = NgxQueues::Push->new(
    redis => NgxQueues::RedisServer->new(clock => NgxQueues::Clock->new(stopped_at => time)),
    push => 'queues_push_max_deliveries 1; queues_redis_timeout 60s;', server => <<"END");
location = /app {
    internal;
    queues_push_target app * unwrap;
    proxy_pass http://127.0.0.1:${\ $app->port};
}
END

my %subscriptions = map {
    $_ => $push->subscribe(target => { kind => 'location', name => 'app' }, endpoint => $app)
} 'A' .. 'D', 'w' .. 'z';

# Each has delivered once, and is idle.

$_->send('-') for values %subscriptions;
$_->done or die "a first delivery is missing\n" for values %subscriptions;

# Sends each subscription so many messages with its name.

sub send_to {
    my ($count, @names) = @_;

    $subscriptions{$_}->send(($_) x $count) for @names;

    return sleep_idle(0.05);
}

# The application holds one request, and then responds to all after a delay.

sub hold_after {
    my ($count, $delay) = @_;

    $app->forget;

    return $app->on('*', ({ delay => $delay }) x $count, { hold => 'slot' }, { delay => $delay });
}

sub release_and_list {
    sleep_idle($LONGER_THAN_A_TURN);
    $app->release('slot');
    $_->done(60) or die "deliveries are missing\n" for values %subscriptions;

    return join '', map { $_->{body} } $app->requests;
}

hold_after(0, 0);
send_to(10, 'A' .. 'D');
like(substr(release_and_list(), 5, 20), qr/(.)\1/, 'a backlog keeps the slot for several quick deliveries');

hold_after(0, $LONGER_THAN_A_TURN);
send_to(4, qw/A B/);
unlike(release_and_list(), qr/(.)\1\1/, 'but not for slow ones');

hold_after(8, $LONGER_THAN_A_TURN);
send_to(6, 'A' .. 'D');
$app->wait(9);
send_to(1, 'w' .. 'z');
like(substr(release_and_list(), 9), qr/^w[A-D]x[A-D]y[A-D]z/, 'lone events alternate with the backlogs');

$push->finish;

done_testing;
