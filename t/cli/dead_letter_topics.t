#!/usr/bin/perl

# queuectl and dead-letter topics: loops, deletions, and the problems that the server reports.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Pubsub;

my $server = NgxQueues::Pubsub::server(auth => 1, keys => [
    sha256_hex('qk_narrow') . ' narrow pubsub.subscriptions.update,pubsub.publish,pubsub.topics.delete acme/shop/*']);
my $api = NgxQueues::Pubsub->new($server);
my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');
my $narrow = { env => { QUEUES_KEY => 'qk_narrow' } };

sub run { my (@words) = @_; return join ' ', @{ $cli->run(@words) }{qw/status err/} }
sub policy { my ($name) = @_; return $api->get('subscriptions', $name)->{json}{deadLetterPolicy} }
sub dead_letters_to { my ($topic) = @_; return deadLetterPolicy => { deadLetterTopic => $topic } }

$api->topic($_) for qw/orders failed spare/;
$api->sub('letters', 'failed');

subtest 'its own topic' => sub {
    my $rejected = qr/\A2 .*--dead-letter-topic orders is the subscription's own topic/;

    like(run(qw/topics subscribe orders billing --dead-letter-topic orders/), $rejected, 'subscribe');
    is($api->get('subscriptions', 'billing')->{status}, 404, 'creates nothing');

    like($cli->ok(qw/topics subscribe orders billing --dead-letter-topic failed/)->{out}, qr/ healthy$/m, 'another topic');
    like(run(qw/subs update billing --dead-letter-topic/, $_), $rejected, "update to $_")
        for 'orders', 'projects/shop/topics/orders';
    is(policy('billing')->{deadLetterTopic}, 'projects/shop/topics/failed', 'changes nothing');
    like(run($narrow, qw/subs update billing --dead-letter-topic failed/), qr/\A0 /, 'a key that cannot read it can update it');

    $api->sub('stored', 'orders', dead_letters_to('orders'));
    $cli->ok(qw/subs update stored --ack-deadline 1m --max-delivery-attempts 9/);
    is(policy('stored')->{maxDeliveryAttempts}, 9, 'a stored loop allows other updates');
    like($cli->ok(qw/subs list/)->{out}, qr/^stored .* dead-letter loop /mi, 'and is listed as a problem');
    $api->delete('subscriptions', 'stored');
};

like($cli->ok(qw/subs update letters --dead-letter-topic orders/)->{out}, qr/can return from its dead-letter topic "orders"/,
     'an update shows the loop that it closes');
$cli->ok(qw/subs update letters --no-dead-letter-topic/);

subtest 'deleting a topic' => sub {
    $api->sub('detached', 'orders', dead_letters_to('failed'));
    $cli->ok(qw/subs detach detached --yes/);

    like(($cli->terminal({ stdin => "n\n" }, qw/topics delete failed/))[1],
         qr{warning: failed is the dead-letter topic of billing\. .*\[y/N\]}s, 'the question follows a warning');
    is(run(qw/topics delete spare --yes/), "0 queuectl: deleted spare\n", 'another topic has none');

    $api->topic('spare');
    like(run($narrow, qw/topics delete spare --yes/), qr/\A0 .*cannot list the subscriptions.*deleted spare/s,
         'a key that cannot check');

    $api->sub("source-$_", 'orders', dead_letters_to('failed')) for 100 .. 200;
    like(run(qw/topics delete failed --yes/), qr/\A0 .* of billing, source-100, .*, source-108 and 92 more\./, 'several pages');
    like($cli->ok(qw/subs get billing/)->{out}, qr/dead-letter topic "failed" was deleted/, 'the subscription has a problem');
};

$server->finish;
done_testing;
