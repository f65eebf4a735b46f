#!/usr/bin/perl

# Failed deliveries show in dead letters, subscription health and the error log.

use strict;
use warnings;

use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Messages qw/queue_pair send_all peek_all redrive_ids reason/;
use NgxQueues::PubsubPush;
use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(workers => 2);
my $server = $site->server;

sub dead_letters {
    my ($dead, $count) = @_;

    wait_for { $dead->counts eq "$count 0 0" } or die "no dead letters\n";

    return peek_all($dead);
}

sub logged {
    my ($node, $text) = @_;

    wait_for { index($node->error_log, $text) >= 0 };

    my $level = $text =~ /has healthy/ ? 'warn' : 'error';

    return scalar(() = $node->error_log =~ /\[$level\].*\Q$text/g);
}

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = queue_pair($server, $kind);
    my $hook = $site->subscribe(queue => $queue);
    my $name = 'queue "' . $queue->name . '"';

    $hook->on({ status => 500, body => qq{"private"\\ 100%\n\xc3\xa9\xff"\x7d} });

    my ($id) = $queue->send({ body => 'a', attributes => { order => '7' },
        $kind eq 'fifo' ? (groupId => 'a', deduplicationId => 'a') : () });

    is(reason(dead_letters($dead, 1)),
       qq{http 500: The endpoint returned 500. "private"\\ 100% \xe9\x{fffd}"\x7d},
       "$kind: the reason has the class, status and excerpt");

    $hook->on({ raw => 'not HTTP', end => 'reset' });
    redrive_ids($dead, $id);
    like(reason(dead_letters($dead, 1)), qr/^connection: \w/,
         'another failure replaces it');
    is_deeply(($hook->messages)[1]{attributes}, { order => '7' },
              'the retry had the original attributes');

    $dead->post('/purge', {});
    $hook->on({ failed => { index => [1] } });
    send_all($queue, qw/a1 a2/);
    like(reason(dead_letters($dead, 1)), qr/^http 200: .* failed messages\. \{/,
         'a message listed in "failed"');
    is($hook->status->{health}, 'healthy', 'a partial failure is healthy');

    $hook->on({ failed => { all => 1 } });
    send_all($queue, qw/a3 a4/);
    dead_letters($dead, 3);
    is($hook->status->{health}, 'failing', 'a batch of failures is not');

    my $list = $site->client->get("$queue->{queues}?view=full&prefix=" . $queue->name);

    is_deeply($list->{json}{queues}[0]{subscription},
              { %{ $hook->get }{qw/subscription state status/} },
              'the queue list shows it');
    is(logged($server, "$name $_"), 1, "logged once: $_")
        for 'has failing push deliveries', 'has healthy push deliveries again',
            'is dead-lettering messages';
}

unlike($server->error_log, qr/private/, 'responses are not logged');
is_deeply($server->redis->client->call('KEYS', '*:dr:*'), [], 'no key is left');

subtest 'a batch too large to move in one call' => sub {
    my ($queue, $dead) = queue_pair($server, 'standard', maxMessageBytes => 1 << 20);
    my @ids = map { $queue->send(random_text(290_000)) } 1 .. 9;

    push @ids, $queue->send('last');

    my $hook = $site->subscribe(queue => $queue, state => 'paused');

    $hook->on({ status => 502 });
    $hook->resume;
    wait_for { $dead->counts eq '10 0 0' } 30;
    like(reason($dead->get("/messages/$ids[-1]")->{json}), qr/^http 502: /,
         'the last message has the reason');
};

subtest 'an explanation after a long list of failed ids' => sub {
    my ($queue, $dead) = queue_pair($server, 'standard');
    my $ids = join ',', map { qq{"$_"} } send_all($queue, map { "a$_" } 0 .. 9);
    my $hook = $site->subscribe(queue => $queue, state => 'paused');

    $hook->on({ status => 200, body => qq({"failed":[$ids],"error":"no SKU"}) });
    $hook->resume;
    like(reason(dead_letters($dead, 10)),
         qr/ \{"failed":\[\x{2026}\],"error":"no SKU"\}\z/, 'is in the reason');
};

subtest 'a redrive policy set after the failure' => sub {
    my $dead = NgxQueues::Queue->new($server);
    my $hook = $site->subscribe(queue => { visibilityTimeoutSeconds => 1 });

    $hook->on({ status => 502 });
    $hook->send('a');
    wait_for { $hook->status->{lastError} };
    $site->client->patch($hook->queue->path, { redrivePolicy => {
        deadLetterQueueId => $dead->name, maxReceiveCount => 1 } });
    like(reason(dead_letters($dead, 1)), qr/http 502: /, 'the error is included');
};

subtest 'the log does not end on a failure that is over' => sub {
    my $hook = $site->subscribe(queue => {});
    my $name = 'queue "' . $hook->queue->name . '"';

    $hook->on({ status => 502 });
    $hook->send('a');
    logged($server, "$name has failing");

    # a new library starts a new rate limit window
    $hook->pause;
    $server->redis->client->call(qw/FUNCTION FLUSH/);
    $hook->on({}, { status => 502 }, {});
    $hook->resume;
    logged($server, "$name has healthy");
    $hook->send('b');

    ok(wait_for(sub { logged($server, "$name has healthy") == 2 }),
       'the second recovery of a window is logged');
};

$site->finish;

subtest 'Pub/Sub' => sub {
    my $pubsub = NgxQueues::PubsubPush->new;
    my $client = $pubsub->server->client;
    my $hook = $pubsub->subscribe(name => 'pushed');
    my $pull = $pubsub->subscribe(name => 'pulled', push => 0);
    my $path = '/v1/' . $hook->full;
    my $status = sub { $client->get("$path:counts")->{json}{pushStatus} };

    $hook->on({ status => 500, body => 'no database' });
    $hook->publish('a');
    ok(wait_for(sub { $status->()->{health} eq 'failing' }), 'failing');
    like($status->()->{lastError}{message}, qr/no database/, 'the last error');
    unlike($client->get($path)->{body}, qr/health/, "Google's resource has none");

    my $list = $path =~ s{/pushed\z}{:counts?pageSize=1}r;
    my $page = $client->get($list)->{json};

    is($page->{subscriptions}[0]{name}, $pull->full, 'the list of counts');
    ok(!exists $page->{subscriptions}[0]{pushStatus}, 'pull has no status');
    $page = $client->get("$list&pageToken=$page->{nextPageToken}")->{json};
    is($page->{subscriptions}[0]{pushStatus}{health}, 'failing', 'push has one');
    ok(logged($pubsub->server, 'subscription "pushed" has failing push '
                               . 'deliveries (http 500)'), 'it is logged');

    $hook->on({});
    ok(wait_for(sub { $status->()->{health} eq 'healthy' }), 'it recovers');
    $pubsub->finish;
};

done_testing;
