#!/usr/bin/perl

# Without queues_project_limit, one project cannot fill Redis for the others.

use strict;
use warnings;

use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Filler 'random_text';
use NgxQueues::Queue;
use NgxQueues::RedisMemory qw/collect_garbage used_memory/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $MAXMEMORY = 24 << 20;
my $BODY = random_text(100_000);
my $MESSAGE = qq({"body":"$BODY"});

my $server = NgxQueues::Server->new(workers => 2, redis => { shards => 1 }, http => <<"END", server => <<'END');
queues_redis_timeout 60s;
queues_project_limit own/limit memory=$MAXMEMORY;
queues_project_limit acme/shop queues=40;
queues_spool %%DIR%%/spool min_free=0;
queues_queue acme/shop/inbox;
queues_queue acme/shop/ordered fifo;
queues_queue small/p/inbox;
END
location = /inbox { queues_enqueue acme/shop/inbox; }
location = /ordered { queues_enqueue acme/shop/ordered group_id=g; }
location = /small { queues_enqueue small/p/inbox; }
location /v1/projects/ { queues_pubsub_api acme; }
location /api/v1/ { queues_queen_api acme/shop; }
END
my $client = $server->client(timeout => 60);
my $redis = ($server->redis->primaries)[0]->client;
my $small = NgxQueues::Queue->new($server, project => 'small/p');
my $serial = 0;

sub used { return used_memory($redis) / $MAXMEMORY }
sub outcome { my ($response) = @_; return $response->{body} =~ /"spooled"|"buffered"/ ? 'spooled' : $response->{status} }

sub stops_near {
    my ($share, $name) = @_;

    my $used = used();

    return ok($used > $share - 0.05 && $used <= $share + 0.02, sprintf '%s at %.2f of maxmemory', $name, $used);
}

# Returns the first response that stores nothing in Redis. Newer servers count Lua's garbage.
sub flood {
    my ($request) = @_;

    for (1 .. 1000) {
        collect_garbage($redis);

        my $response = $request->();

        return $response if outcome($response) !~ /^20[0-2]/;
    }

    die "the flood does not stop\n";
}

sub others_continue {
    is($small->post('/messages', { body => 'x' })->{status}, 201, "another organization's send");
    is(outcome($client->post('/small', 'x')), 202, 'its webhook');

    return is($client->post($small->{queues}, { name => 'new' . ++$serial })->{status}, 201, 'its new queue');
}

sub fill_to {
    my ($share, $queue) = @_;

    while ((my $missing = $share - used()) > 0) {
        expect($queue->post('/messages', $MESSAGE), 201) for 0 .. $missing * $MAXMEMORY / 4 / length $BODY;
    }

    return;
}

sub await_room { return wait_for { used() < 0.5 } }

sub shop_queue { return NgxQueues::Queue->new($server, project => 'acme/shop', @_) }

NgxQueues::Queue->existing($server, split /:/) for qw{acme/shop:inbox acme/shop:ordered small/p:inbox};
$redis->call(qw/CONFIG SET maxmemory/, $MAXMEMORY);

subtest 'a runaway producer' => sub {
    my $queue = shop_queue(finishedRetentionSeconds => 600);
    my $send = sub { $queue->post('/messages', $MESSAGE, headers => { 'Receipt-Handle' => shift }) };

    fill_to(0.7, $queue);
    is($redis->call(HEXISTS => 'ngxq:{acme/shop}:u', 'added'), 0, 'is not charged while Redis has room');

    my $response = flood($send);

    like("$response->{status} $response->{body}", qr/^503 .*more memory than is still free.*85%.*Receipt-Handle/, 'gets 503');
    stops_near(0.85, 'it stops');
    others_continue();

    my ($job) = $queue->receive;

    like(flood(sub { $send->($job->{receiptHandle}) })->{body}, qr/88%/, "its jobs' sends continue");
    stops_near(0.88, 'they stop');
    others_continue();

    my $created = $client->post($queue->{queues}, { name => 'more' });

    like("$created->{status} $created->{body}", qr/^503 .*more memory than is still free/, 'it cannot create a queue');
    like($client->put('/v1/projects/shop/topics/more', {})->{body}, qr/more memory than is still free/, 'nor a topic');
    is($queue->ack($job), 'ok', 'but it can acknowledge');
    is($queue->get("/messages/$job->{messageId}")->{status}, 200, 'and keeps the finished job');

    $queue->ack($queue->receive(maxMessages => 10)) for 1 .. 2;
    collect_garbage($redis);
    is($send->()->{status}, 201, 'its sends resume with the first free memory');

    $client->delete($queue->path);
    await_room();
};

for my $inbox (qw/inbox ordered/) {
    subtest "a flood on the public queue $inbox" => sub {
        my ($jobs, $requests) = (shop_queue(), 0);

        fill_to(0.72, $jobs);
        is(outcome(flood(sub { $client->post("/$inbox", ++$requests . $BODY) })), 'spooled', 'goes to the spool');
        stops_near(0.8, 'it stops');
        is($jobs->post('/messages', $MESSAGE)->{status}, 201, "its own project's sends continue");
        others_continue();

        my $queue = NgxQueues::Queue->existing($server, 'acme/shop', $inbox);

        $client->delete($jobs->path);
        ok(wait_for(sub { $queue->counts eq "$requests 0 0" }), 'the spooled request arrives when there is room');
        $queue->post('/purge');
        await_room();
    };
}

subtest 'small messages with many copies' => sub {
    my $message = { messages => [({ data => encode_base64(random_text(1500), '') }) x 10] };

    $client->put('/v1/projects/shop/topics/events', {});
    $client->put("/v1/projects/shop/subscriptions/sub$_", { topic => 'projects/shop/topics/events' }) for 1 .. 30;
    is(flood(sub { $client->post('/v1/projects/shop/topics/events:publish', $message) })->{status}, 503, 'get 503');
    stops_near(0.84, 'they stop');
    others_continue();

    $client->delete("/v1/projects/shop/subscriptions/sub$_") for 1 .. 30;
    await_room();
};

subtest 'consumer groups that exist before their partitions' => sub {
    my $pop = sub { $client->get("/api/v1/pop/queue/log?consumerGroup=$_[0]&autoAck=true&batch=500&partitions=500") };
    my $group = 0;

    $client->post('/api/v1/configure', { queue => 'log' });
    $pop->("g$_") for 1 .. 60;
    $client->post('/api/v1/push', { items => [map { +{ queue => 'log', partition => "p$_", payload => 1 } } 1 .. 1000] });

    my $ballast = shop_queue();

    fill_to(0.78, $ballast);

    my $response = flood(sub {
        my $popped = $pop->('g' . ($group + 1));

        $group++, $popped->{status} = 200 if $popped->{status} == 204 && $group < 59;

        return $popped;
    });

    like("$response->{status} $response->{body}", qr/^503 .*88%.*Delete unused groups/, "group $group gets 503");
    stops_near(0.88, 'they stop');
    is($pop->('g1')->{status}, 204, 'a group that has read every partition continues');
    others_continue();

    $client->delete($_) for $ballast->path, '/api/v1/resources/queues/log';
    await_room();
};

subtest 'the rule does not apply' => sub {
    my $own = NgxQueues::Queue->new($server, project => 'own/limit');
    my $queue = shop_queue();

    fill_to(0.9, $own);
    is($own->post('/messages', $MESSAGE)->{status}, 201, 'with a memory limit');
    is($queue->post('/messages', { body => 'x' })->{status}, 201, 'to the small projects beside that');
    $client->delete($own->path);
    await_room();

    fill_to(0.78, $queue);
    flood(sub { $queue->post('/messages', $MESSAGE) });
    $redis->call(qw/CONFIG SET maxmemory-policy volatile-lru/);
    is($queue->post('/messages', $MESSAGE)->{status}, 201, "under a volatile policy: send $_") for 1 .. 5;

    $redis->call(qw/CONFIG SET maxmemory-policy noeviction maxmemory 0/);
    is($queue->post('/messages', $MESSAGE)->{status}, 201, 'without maxmemory');
};

$server->finish(allow => [qr/out of memory/, qr/spool/]);

done_testing;
