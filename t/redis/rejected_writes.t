#!/usr/bin/perl

# A Redis that rejects writes but serves reads.

use strict;
use warnings;

use Test::More;

use NgxQueues::Metrics;
use NgxQueues::Pubsub;
use NgxQueues::Push;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $redis = do {
    local $SIG{XFSZ} = 'IGNORE';        # a write fails instead of killing Redis
    NgxQueues::RedisServer->new(aof => 1);
};
my $s = NgxQueues::Server->new(NgxQueues::Sqs::server_options(),
                               redis => $redis, locations => <<'END');
location / { queues_sqs_api o/p; }
location /v1/ { queues_api; }
location /v1/projects/ { queues_pubsub_api o; queues_auth off; }
location /api/v1/ { queues_queen_api o/p; queues_auth off; }
location = /metrics { queues_metrics project=o/p; queues_auth off; }
location = /health { queues_health; }
END

my $client = $s->client;
my $metrics = NgxQueues::Metrics->new($client);
my $pubsub = NgxQueues::Pubsub->new($s);
my $queen = NgxQueues::Queen->new($s);
my $sqs = NgxQueues::Sqs->new($s);

my %queues = map {
    $_ => NgxQueues::Queue->new($s, name => $_, kind => $_,
                                visibilityTimeoutSeconds => 600)
} qw/standard fifo/;
my $probe = NgxQueues::Queue->new($s, name => 'probe');
my %ids;

$pubsub->topic('topic');
$pubsub->sub('sub', 'topic');
$pubsub->publish('topic', 'a');
$queen->push('log', 1);

sub limit_files {
    system('prlimit', '--pid', $redis->pid, "--fsize=$_[0]:") == 0
        or die "prlimit failed\n";

    return;
}

sub send_status { return $probe->post('/messages', { body => 'x' })->{status} }
sub health { return $client->get('/health', fresh => 1)->{status} }

sub save_snapshot {
    wait_for { $redis->cli('BGSAVE') =~ /started/ };
    wait_for { $redis->cli(qw/INFO persistence/) =~ /rdb_bgsave_in_progress:0/ };

    return;
}

# Four messages each, of which the first two are in flight in one batch.

sub fill {
    for my $kind (keys %queues) {
        my $q = $queues{$kind};

        $q->post('/purge', {});
        $ids{$kind} = [ $q->send(map { {
            body => $_,
            $kind eq 'fifo' ? (groupId => 'g', deduplicationId => $_) : ()
        } } map { "$_[0] $_" =~ tr/ /-/r } 1 .. 4) ];
        $q->receive(maxMessages => 2);
    }

    return;
}

sub reads_work {
    my ($when) = @_;

    is(health(), 200, "$when: health");

    for my $kind (sort keys %queues) {
        my $q = $queues{$kind};
        my @found = map { $q->get("/messages/$_")->{json} } @{ $ids{$kind} }[1, 2];

        is($metrics->value('queues_queue_messages{organization="o",project="p",'
                           . qq(queue="$kind",state="visible"})),
           2, "$when, $kind: metrics");
        is($q->get('')->{json}{counts}{inFlight}, 2, "$when, $kind: GetQueue");
        is(scalar @{ $q->get('/messages')->{json}{messages} // [] }, 2,
           "$when, $kind: peek");
        is(join(' ', map { $_ // '-' } map { @$_{qw/state receiveCount/} } @found),
           'inFlight 1 visible 0', "$when, $kind: get by id");
    }

    is($client->get("$probe->{queues}?view=full")->{status}, 200, "$when: list");
    is($pubsub->counts('sub')->{status}, 200, "$when: Pub/Sub counts");
    is($queen->get($_)->{status}, 200, "$when: Queen $_")
        for qw{dlq system/maintenance traces/by-name/name};
    is($sqs->call($_->[0], @$_[ 1 .. $#$_ ])->{error}, undef, "$when: $_->[0]")
        for [ GetQueueAttributes => QueueUrl => 'standard',
              AttributeNames => ['All'] ],
            [ ListMessageMoveTasks =>
              SourceArn => 'arn:aws:sqs:us-east-1:000000000000:standard' ];

    return;
}

my @causes = (
    { name => 'append-only file', log => qr/cannot persist its data: .*AOF/,
      start => sub { limit_files(1) },
      end => sub { limit_files('unlimited') } },
    { name => 'snapshot', log => qr/cannot persist its data: .*RDB/,
      start => sub {
          $redis->command(qw/CONFIG SET appendonly no save/, '3600 1000000');
          limit_files(1);
          save_snapshot();
      },
      end => sub { limit_files('unlimited'); save_snapshot() } },
    { name => 'replicas', log => qr/Redis has too few replicas/,
      start => sub { $redis->command(qw/CONFIG SET min-replicas-to-write 1/) },
      end => sub { $redis->command(qw/CONFIG SET min-replicas-to-write 0/) } },
    { name => 'memory', log => qr/Redis is out of memory/,
      start => sub { $redis->command(qw/CONFIG SET maxmemory 1/) },
      end => sub { $redis->command(qw/CONFIG SET maxmemory 0/) } },
);

for my $cause (@causes) {
    my $name = $cause->{name};

    fill($name);
    $cause->{start}->();
    wait_for { send_status() == 503 };
    reads_work($name);

    $s->reload(drained => 1);
    reads_work("$name, reloaded");
    is(send_status(), 503, "$name: sends are rejected");
    like($s->error_log, $cause->{log}, "$name: the log names the cause");

    if ($name eq 'append-only file') {
        my $pings = sub {
            $redis->cli(qw/INFO commandstats/) =~ /^cmdstat_ping:.*rejected_calls=(\d+)/m;
            return $1;
        };
        my $before = $pings->();

        is($queen->post('system/maintenance', { enabled => \1 })->{status}, 503,
           'a read-only fallback does not confirm a write');

        # each idle connection sends one
        wait_for { $pings->() > $before } 60;
        wait_for {
            grep { /name=ngx_queues-hints .*cmd=ping/ && /age=(\d+) idle=(\d+)/ && $1 > $2 + 5 }
                split /\n/, $redis->cli(qw/CLIENT LIST/);
        } 60;
        health();
        unlike($s->error_log, qr/could not subscribe/, 'PING is no subscription');
    }

    $cause->{end}->();
    ok((wait_for { send_status() == 201 }), "$name: sends resume");
    is(scalar $queues{standard}->receive(maxMessages => 10), 2,
       "$name: receives resume");
}

# More batches in flight than one step reads.

for my $kind (sort keys %queues) {
    my $q = $queues{$kind};

    $q->post('/purge', {});
    $q->send(map { {
        body => 'x',
        $kind eq 'fifo' ? (groupId => 'g' . int($_ / 2), deduplicationId => "d$_") : ()
    } } 0 .. 899);

    my ($latest) = map { $q->receive(maxMessages => 2,
                                     visibilityTimeoutSeconds => 2000 - $_) } 1 .. 450;

    $causes[2]{start}->();
    is($q->get("/messages/$latest->{messageId}")->{json}{state}, 'inFlight',
       "$kind: a message of the last batch");
    $causes[2]{end}->();
}

# A replica reports these errors before READONLY.

my $unstarted = NgxQueues::RedisServer->new(port => 1, start => 0);

$redis->command(qw/CONFIG SET replica-ignore-maxmemory no/);

for my $cause (@causes[ 1, 3 ]) {
    my $name = "$cause->{name}, demoted";

    $cause->{start}->();
    wait_for { send_status() == 503 };
    $redis->command('REPLICAOF', '127.0.0.1', $unstarted->port);
    ok((wait_for { send_status() && health() == 503 }), "$name: the worker leaves");

    $s->reload(drained => 1);
    is(health(), 503, "$name: a new worker does not use it");

    $redis->command(qw/REPLICAOF NO ONE/);
    ok((wait_for { health() == 200 }), "$name: a primary again");
    $cause->{end}->();
    wait_for { send_status() == 201 };
}

$s->finish;
is(join("\n", $redis->check), '', 'the data is consistent');

# Push delivery resumes without a request.

my $push = NgxQueues::Push->new(redis => $redis);
my $subscription = $push->subscribe;
my $rejected = sub {
    return ($redis->cli(qw/INFO errorstats/) =~ /MISCONF:count=(\d+)/)[0];
};

$subscription->send({ body => 'delayed', delaySeconds => 2 });
$causes[1]{start}->();

my $before = $rejected->();

wait_for { $rejected->() >= $before + 8 } 60;
$causes[1]{end}->();
is(scalar $subscription->wait(1), 1, 'the delayed message is delivered');
$push->finish;
$redis->shutdown;

done_testing;
