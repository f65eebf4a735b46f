#!/usr/bin/perl

# The claim that takes a queue's last message also waits for the next one, so a lone
# event costs three Redis calls. Both clocks are the test's: on a slow machine, most
# events would otherwise coincide with nginx's periodic calls.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use List::Util 'sum0';
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Docs 'blocks';
use NgxQueues::Idle;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

my $EVENTS = 15;
my $SECRET = 'whsec_' . 'a' x 48;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $secret_file = temp_dir() . '/stripe.secret';

spurt($secret_file, "$SECRET\n", oct 600);

my $guide = join '', map { $_->{text} } blocks('docs/deploy.md');
my $inbox = join '', $guide =~ m{^(queues_(?:spool|project_limit|signature|queue acme/shop/inbox) .*\n)}mg;
my $push = NgxQueues::StoppedPush->new(
    http => $inbox =~ s{/var/lib/nginx}{%%DIR%%}r =~ s{secret_file=\K[^;]+}{$secret_file}r
            . 'queues_history off; queues_redis_timeout 60s;',
    server => ($guide =~ m{^(location = /webhooks/.*\n)}m)[0] . <<"END");
location = /_app {
    internal;
    queues_push_target app acme/shop/inbox unwrap;
    proxy_pass http://127.0.0.1:${\ $app->port};
}
END
my $redis = $push->server->redis;
my $monitor = NgxQueues::Calls->new($redis);

sub cost_of_event {
    my ($send) = @_;

    # A lone event finds no recent reading of Redis's free memory.
    $redis->advance(0.2);
    $push->elapse(0.2);
    $monitor->forget;
    $send->();
    wait_for { $monitor->seen('push_done') };
    sleep_idle(0.01);

    my @calls = $monitor->seen;

    # A send's call is followed by one command that detects data loss.
    return [scalar @calls, 1 + @calls + sum0(map { $_->{commands} } @calls)];
}

# The median leaves out the events that coincide with a lease renewal or maintenance.

sub check_cost {
    my ($title, $expected_commands, $send) = @_;

    my ($calls, $commands) = @{ (sort { $a->[1] <=> $b->[1] } map { cost_of_event($send) } 1 .. $EVENTS)[$EVENTS / 2] };

    is($calls, 3, "$title: Redis calls");

    return is($commands, $expected_commands, "$title: Redis commands, with the calls");
}

for my $format (qw/raw batch/) {
    my $subscription = $push->subscribe(format => $format);

    check_cost($format, 32, sub { $subscription->send('event') });
}

check_cost('the inbox of deploy.md', 36, sub {
    my $time = time;
    my $signature = "t=$time,v1=" . hmac_sha256_hex("$time.{}", $SECRET);

    $push->client->post('/webhooks/stripe', '{}', headers => { 'Stripe-Signature' => $signature })->{status} == 200
        or die "the webhook was rejected\n";
});

$push->finish;

done_testing;
