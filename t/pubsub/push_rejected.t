#!/usr/bin/perl

# Messages that an endpoint rejects do not hold up new ones, while their retries
# still back off. t/unit/pacing_rules.c checks the lengths of the backoffs.

use strict;
use warnings;

use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Idle;
use NgxQueues::PubsubPush;

my $site = NgxQueues::PubsubPush->new(clock => 1);

sub keyed {
    my ($key, $data) = @_;

    return { orderingKey => $key, data => encode_base64($data // $key, '') };
}

sub subscribe {
    my ($ordered) = @_;

    return $site->subscribe(enableMessageOrdering => $ordered ? \1 : \0);
}

# Two messages fail until the backoff is 12.8 s. This runs during the next cases.

my @backing_off = map { subscribe($_) } 0, 1;

for my $subscription (@backing_off) {
    $subscription->on({ status => 500 });
    $subscription->publish(keyed('bad1'), keyed('bad2'));
}

my @cases;

for my $ordered (0, 1) {
    for my $status (400, 429, 500, 503) {
        my $subscription = subscribe($ordered);

        $subscription->on(({ status => $status }) x 3, {});
        $subscription->publish(map { keyed($_) } qw/bad1 bad2 bad3 good/);
        push @cases, [$subscription, "status $status, ordered $ordered"];
    }
}

for my $case (@cases) {
    my ($subscription, $name) = @$case;
    my @requests = ($subscription->wait(4))[0 .. 3];

    is(join(' ', sort map { $subscription->data($_) } @requests),
       'bad1 bad2 bad3 good', "$name: new messages go before retries");
    ok($subscription->done, "$name: the others are retried");
}

# an ordering key still waits for its own rejected message

my $ordered = subscribe(1);

$ordered->on(({ status => 500 }) x 3, {});
$ordered->publish(keyed('key', 'first'), keyed('key', 'second'));
ok($ordered->done, 'an ordering key is delivered');
is($ordered->data, 'first first first first second', 'in order');

# new messages during a long backoff

$_->wait(9, answered => 1, seconds => 60) for @backing_off;
$_->publish(keyed('late')) for @backing_off;

for my $subscription (@backing_off) {
    my @requests = $subscription->wait(10, answered => 1);

    is($subscription->data($requests[9]), 'late', 'a new message is next');
    like($subscription->data(@requests[2 .. 8]), qr/(?:bad1 bad2|bad2 bad1).*(?:bad1 bad2|bad2 bad1)/,
         'the rejected messages took turns');
}

ok(!(within_idle { grep { $_->requests > 10 } @backing_off } 0.5),
   'its failure does not end the backoff of the retries');

for my $subscription (@backing_off) {
    $subscription->on({});
    $subscription->publish(keyed('good'));
    ok((within_idle { $subscription->data =~ /good/ } 1),
       'a new message does not wait for that backoff');
}

# Rejected messages cause no pause, but an unavailable endpoint does.

my ($rejecting, $overloaded) = map { subscribe(0) } 1, 2;

$overloaded->on({ status => 429 });
$overloaded->publish(map { keyed("new$_") } 1 .. 10);
$rejecting->on(({ status => 500 }) x 200, {});
$rejecting->publish((map { keyed("bad$_") } 1 .. 200), keyed('good'));
ok((within_idle { $rejecting->requests > 200 } 10), 'a message passes 200 rejected ones');

my @throttled = $overloaded->wait(4);

cmp_ok($throttled[3]{time} - $throttled[0]{time}, '>', 0.65, 'a 429 causes pauses');
$_->delete for $rejecting, $overloaded;

# more rejected ordering keys than one claim inspects

my $many = $site->subscribe(enableMessageOrdering => \1, push => 0);

$many->publish(map { keyed("bad$_") } 1 .. 250);

my @pages = map { [$many->pull(50)] } 1 .. 5;

$site->api->modify($many->name, 0, @$_) for @pages;
$many->publish(keyed('good'));
$many->on({ status => 500 });
$many->configure({ pushEndpoint => $many->url });
is($many->data(($many->wait(2))[1]), 'good', 'it overtakes 250 ordering keys');
$many->delete;

$site->advance(60);
$_->publish(keyed('wake-up')) for @backing_off;
ok($_->done(40), 'the messages that backed off are acknowledged') for @backing_off;

$site->finish;

done_testing;
