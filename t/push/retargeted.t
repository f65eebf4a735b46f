#!/usr/bin/perl

# After a change of its URL, a subscription does not blame the new target for the old error.

use strict;
use warnings;
use utf8;

use Encode 'encode_utf8';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Pubsub;
use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(server => 'location /v1/projects/ { queues_pubsub_api o; }');
my $cli = NgxQueues::Cli->new(server => $site->server);
my $UNTRIED = qr/The previous target failed, and the new one has yet to get a delivery/;
my $hook = $site->subscribe(retryPolicy => { delaysSeconds => [3600] });
my $other = $site->subscribe;

sub error { return $hook->status->{lastError}{message} }
sub problem { return $hook->queue->get->{json}{problems}[0] }

$hook->on({ status => 404, body => encode_utf8('€' x 300) });
$other->on({ status => 500 });
$hook->send('event');
wait_for { $hook->last_error };

subtest 'a queue' => sub {
    $hook->update(batchSize => 3);
    like(problem()->{message}, qr/^The endpoint returned 404/, 'another setting changes nothing');

    $hook->update(target => { url => $other->url });
    like(problem()->{message}, $UNTRIED, 'the problem');
    like(problem()->{advice}, qr/run the retries now/, 'its advice');
    is($hook->status->{health} . ' ' . $hook->last_error, 'failing http 404', 'the status stays');
    like(error(), qr/^Previous target: The endpoint returned 404\. €+\z/, 'and has whole characters');
    cmp_ok(length error(), '<=', 200, 'within the limit');
    like($cli->ok(qw/queues get/, $hook->queue->name)->{out}, $UNTRIED, 'queuectl queues get');
    like($cli->ok(qw/subscriptions get/, $hook->queue->name)->{out}, qr/^Last error .*: Previous target: /m,
         'queuectl subscriptions get');

    $hook->queue->post('/messages/run-now', {});
    wait_for { $hook->last_error eq 'http 500' };
    like($_, qr/^The endpoint returned 500/, 'the new target has its own error') for error(), problem()->{message};
};

subtest 'Pub/Sub' => sub {
    my $pubsub = NgxQueues::Pubsub->new($site->server, project => 'p');
    my $counts = sub { $site->client->get('/v1/projects/p/subscriptions/billing:counts')->{json} };

    $pubsub->topic('events');
    $pubsub->sub('billing', 'events', pushConfig => { pushEndpoint => $hook->url },
                 retryPolicy => { minimumBackoff => '600s', maximumBackoff => '600s' });
    $pubsub->publish('events', 'x');
    wait_for { $counts->()->{pushStatus}{lastError} };
    $pubsub->call('billing', 'modifyPushConfig', { pushConfig => { pushEndpoint => $other->url } });
    like($counts->()->{problems}[0]{message}, $UNTRIED, 'the problem');
    unlike($counts->()->{problems}[0]{advice}, qr/run the retries/, 'it has no run-now');
    like($cli->ok(qw/subs get billing/)->{out}, qr/^Last error .*: Previous target: /m, 'queuectl');
};

$site->finish;

done_testing;
