#!/usr/bin/perl

# "copy=" of queues_enqueue, on a primary with a replica. cluster.t has Cluster,
# and providers_client.t a replay to Stripe's library.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target queue subscription/;
use NgxQueues::Filler 'random_text';
use NgxQueues::Metrics;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $file = temp_dir() . '/token';

spurt($file, "open sesame\n");

my $app = NgxQueues::Endpoint->new(plain => 1);
my $redis = NgxQueues::RedisServer->new(port => 1, clock => 1);
my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);
my $http = <<"END";
queues_redis_timeout 60s;
queues_redis_replicas 1 60s;
queues_signature plain token header=X-Token secret_file=$file;
queues_project_limit acme/small memory=1m;
queues_queue acme/shop/inbox push=app deduplication_window=1h;
queues_queue acme/shop/archive deduplication_window=1h content_deduplication=on;
queues_queue acme/shop/inbox.fifo push=app;
queues_queue acme/shop/archive.fifo;
queues_queue acme/shop/other push=app;
queues_queue acme/shop/plain max_backlog=100;
queues_queue acme/shop/tight max_backlog=1 max_message_size=1k;
queues_queue acme/shop/kept;
queues_queue acme/small/inbox;
queues_queue acme/small/archive;
END
my $locations = app_target($app) . <<'END';
location = /standard { queues_enqueue acme/shop/inbox request verify=plain
    copy=archive attribute=a:b deduplication_id=$arg_id delay=$arg_delay; }
location = /fifo { queues_enqueue acme/shop/inbox.fifo request verify=plain
    copy=archive.fifo group_id=g deduplication_id=$arg_id; }
location = /open { queues_enqueue acme/shop/inbox request copy=archive; }
location = /plain { queues_enqueue acme/shop/plain copy=kept; }
location = /tight { queues_enqueue acme/shop/plain copy=tight; }
location = /metrics { queues_metrics; }
location = /small { queues_enqueue acme/small/inbox copy=archive; }
END

$replica->synced;

my $server = NgxQueues::Server->new(redis => $redis, http => $http,
                                    server => $locations);
my $client = $server->client;
my %token = (headers => { 'X-Token' => 'open sesame' });

subscription($client, $_) for qw/inbox inbox.fifo other/;

sub messages {
    my ($name) = @_;

    return @{ $client->get(project . "/queues/$name/messages?limit=100")
                  ->{json}{messages} };
}

sub bodies { return join ' ', map { $_->{body} } messages(@_) }

sub counted {
    return NgxQueues::Metrics->new($client)
        ->value(qq{queues_enqueue_copies_total{outcome="$_[0]"}});
}

sub delivered {
    my ($count) = @_;

    my @requests = $app->wait($count, seconds => 60);

    $app->forget;

    return @requests;
}

sub replay {
    my ($from, $to, $count) = @_;

    $client->post(project . "/queues/$from/redrive", { destinationQueueId => $to });

    return delivered($count);
}

sub not_copied {
    my ($path, $body, $outcome, $cause) = @_;

    my $before = counted($outcome);

    is($client->post($path, $body)->{status}, 202, "$cause: the request succeeds");
    is(counted($outcome), $before + 1, "... counts as $outcome");
    like($server->error_log, qr/\[error\].* but not copied to "\w+": \Q$cause/,
         '... and is logged');

    return;
}

for (['standard', ''], ['fifo', '.fifo']) {
    my ($kind, $suffix) = @$_;

    subtest "a $kind queue" => sub {
        my $before = counted('stored');

        $client->post("/$kind?id=$_", "\xff", %token) for 1, 2, 1;
        is($client->post("/$kind?id=3", 'forged')->{status}, 401, 'a forgery');

        my @first = delivered(2);

        is(bodies("archive$suffix"), '/w== /w==',
           'equal bodies are copied, but no duplicate or forgery');
        is(counted('stored'), $before + 2, 'both are counted');

        my @again = replay("archive$suffix", "inbox$suffix", 2);

        is_deeply(map({ [ sort map { "$_->{body} " . $_->{head} =~ s/^ezgh-.*//mgir }
                              @$_ ] } \@again, \@first),
                  'a replay repeats the request');
        is($again[0]{headers}{'x-token'}, 'open sesame', '... with the token');
        is(bodies("archive$suffix"), '', '... and leaves no copy');
    };
}

subtest 'a replay obtains no token that the original would not get' => sub {
    $client->post('/standard', 'verified', %token);
    delivered(1);
    is((replay('archive', 'other', 1))[0]{headers}{'x-token'}, undef,
       'in another queue');

    $client->post('/open', 'unverified');
    delivered(1);
    is((replay('archive', 'inbox', 1))[0]{headers}{'x-token'}, undef,
       'from a location without verify=');
};

subtest 'delay=' => sub {
    my $id = $client->post('/standard?delay=1h', 'later', %token)->{json}{messageId};
    my $original = $client->get(project . "/queues/inbox/messages/$id")->{json};
    my ($copy) = messages('archive');

    is($original->{state}, 'delayed', 'the message waits');
    is_deeply([@$copy{qw/body attributes/}], [@$original{qw/body attributes/}],
              'its copy is visible, with the same body and attributes');
};

subtest 'a client disconnects and nginx reloads before the response' => sub {
    # The stopped replica holds the response back.

    $replica->stop;

    my $request = $client->start(POST => '/plain', 'gone');

    wait_for { bodies('plain') eq 'gone' } 60;
    $request->reset;
    $server->reload;
    $replica->cont;
    $client = $server->client;

    is(bodies('kept'), 'gone', 'the copy is stored');
};

subtest 'replicas' => sub {
    my $stream = 'ngxq:{acme/shop}:m:' . substr(queue($client, 'kept')->{queue}, 4);

    is($client->post('/plain', 'safe')->{status}, 202, 'a confirmed request');
    is($replica->command(XLEN => "$stream:1"), 2, 'has its copy on the replica');
};

subtest 'an archive that cannot take the copy' => sub {
    not_copied('/tight', 'x' x 1025, failed => "the body exceeds the archive's");
    $client->post('/tight', 'fits');
    not_copied('/tight', 'a', failed => 'the archive is at its max_backlog');
    is(bodies('tight'), 'fits', 'it has only what fits');

    $client->delete(project . '/queues/kept');

    my $failed = counted('failed');

    is($client->post('/plain', 'lost')->{status}, 202, 'a missing archive');

    # A periodic check may have been the first to create it.

    is(counted('failed') - $failed + queue($client, 'kept')->{counts}{visible}, 1,
       'the copy is counted as failed, or is stored');
    $client->post('/plain', 'again');
    like(bodies('kept'), qr/again$/, 'the archive is created again');
};

subtest 'half of maxmemory' => sub {
    my ($used) = $redis->command(INFO => 'memory') =~ /^used_memory:(\d+)/m;

    $redis->command(SETRANGE => 'ballast', 2 * $used, 'x');
    $redis->command(CONFIG => SET => maxmemory => 5 * $used);
    $redis->advance(1);
    not_copied('/plain', 'a', skipped => 'Redis is above half of maxmemory');

    $redis->command(CONFIG => SET => maxmemory => 20 * $used);
    $redis->advance(1);
    $client->post('/plain', 'room');
    like(bodies('kept'), qr/again room$/, 'copies resume');
};

subtest "half of the project's limit" => sub {
    my $queues = '/v1/organizations/acme/projects/small/queues';
    my $copies = sub { $client->get("$queues/archive")->{json}{counts}{visible} };
    my $accepted = 0;

    $accepted++ while $accepted < 100
                      && $client->post('/small', random_text(26_000))->{status} == 202;

    # 1 MiB holds 49 such messages once they are compressed, less their overhead.

    ok($copies->() >= 8 && $copies->() <= 14, 'copies stop at half of the limit')
        or diag $copies->();
    cmp_ok($accepted, '>', 2 * $copies->(), 'requests use the other half');
    like($server->error_log, qr/not copied.*above half of its memory limit/,
         'the log names the limit');

    $client->post("$queues/$_/purge", {}) for qw/inbox archive/;

    ok(wait_for(sub {
        $redis->advance(1);
        $client->post('/small', 'a');
        $copies->();
    }, 30), 'copies resume after a purge');
};

$server->finish;
is_deeply([ $redis->check ], [], 'the stored state is consistent');

done_testing;
