#!/usr/bin/perl

# The replay waits at a limit that can pass, and rejects a request that never fits.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/project queue/;
use NgxQueues::Filler 'random_text';
use NgxQueues::Queen;
use NgxQueues::RedisMemory qw/collect_garbage used_memory/;
use NgxQueues::Spool;
use NgxQueues::Wait;

my ($spool, $redis);
my $padding = random_text(30_000);

sub start {
    my (%options) = @_;

    $spool = NgxQueues::Spool->new(workers => 1, %options);
    $redis = $spool->redis;

    queue($spool->client, $_) for $spool->{http} =~ m{queues_queue acme/shop/([\w.]+)}g;

    return;
}

sub maxmemory { return $redis->command(qw/CONFIG SET maxmemory/, shift) }
sub item { return { items => [{ queue => shift, payload => shift }] } }

sub spooled {
    my ($path, @bodies) = @_;

    return is_deeply([map { $spool->post($path, $_) } @bodies], [('spooled') x @bodies],
                     "$path: spooled");
}

sub rejections {
    return join ' ',
        $spool->metrics->scrape =~ /^queues_sends_rejected_total\{reason="(\w+)"\} ([1-9]\d*)/mg;
}

# A new worker logs its first obstacle without a pause.

sub waits {
    my ($name, $obstacle) = @_;

    my $folder = $spool->folder($name);

    $spool->reload(drained => 30);

    my $workers = join '|', $spool->worker_pids;

    return wait_for { $spool->error_log =~ / (?:$workers)#.*replay of "$folder" waits: .*$obstacle/ } 60;
}

# The logged reason of each rejected file.

sub reasons {
    my ($name) = @_;

    $spool->replayed($name);

    return join "\n", map { $spool->error_log =~ /\Q$_\E": (.*)/ } $spool->rejected($name);
}

sub consume {
    my ($name) = @_;

    my @bodies;

    wait_for { push @bodies, $spool->bodies($name); !$spool->unsent($name) } 60;

    return map { s/\Q$padding//r } @bodies, $spool->bodies($name);
}

sub reconfigure {
    my ($from, $to) = @_;

    $spool->configure(map { $_ => $spool->{$_} =~ s/$from/$to/gr } qw/http server/);
    $spool->reload(drained => 30);

    return;
}

subtest "Redis's memory" => sub {
    start();

    $redis->command(SETRANGE => 'ballast', 30_000_000, 'x');
    collect_garbage($redis->client);
    maxmemory(int(used_memory($redis->client) / 0.95));

    spooled('/fifo', 'a');
    ok(waits('fifo', 'nearly out of memory'), 'the replay waits at 90% of maxmemory');
    spooled('/fifo', 'b');
    is($spool->post('/api/v1/push', item(log => 1)), 'stored', 'the reserve is left to others');
    is(rejections(), '', 'no rejection is counted');
    is_deeply([$spool->error_log =~ /operation on \S+ rejected.*/g], [], 'or logged');

    $redis->command(DEL => 'ballast');

    is_deeply([consume('fifo')], [qw/a b/], 'it continues when memory is free');
    $spool->finish;
};

subtest 'max_backlog' => sub {
    my @names = qw/short short.fifo/;

    start(workers => 2, http => join('', map { "queues_queue acme/shop/$_ max_backlog=2;" } @names),
          server => <<'END');
location = /short { queues_enqueue acme/shop/short; }
location = /short.fifo { queues_enqueue acme/shop/short.fifo group_id=g; }
END
    my $response = sub { join ' ', @{ $spool->client->post("/$_[0]", 'no') }{qw/status body/} };

    for my $name (@names) {
        $spool->post("/$name", $_) for 1, 2;
        like($response->($name), qr/^503 .*the queue is full/, "$name: a full queue does not spool");
    }

    maxmemory(1);
    spooled("/$_", 3 .. 6) for @names, 'inbox';
    maxmemory(0);

    for my $name (@names) {
        ok(waits($name, 'the queue is full'), "$name: the replay waits");
        like($response->($name), qr/^503 .*the queue is full/, "a new request gets the limit's error");
        is(scalar $spool->unsent($name), 4, 'and no file');
    }

    is(rejections(), 'queue_full 4', 'only the failed requests are counted');
    is_deeply([sort(consume('inbox'))], [3 .. 6], 'another folder goes on');

    $redis->shutdown;

    for my $name (@names) {
        ok(wait_for(sub { $spool->post("/$name", 7) eq 'spooled' }), "$name: an outage spools again");
    }

    $redis->start;

    is_deeply([sort { $a <=> $b } consume('short')], [1 .. 7], 'consumers make room for all');
    is_deeply([consume('short.fifo')], [1 .. 7], 'in order');
    is($spool->post("/$_", 8), 'stored', "$_: the limit's error ends") for @names;
    $spool->finish;
};

subtest "a project's limits" => sub {
    start(http => 'queues_project_limit acme/shop memory=100k queues=3;');

    my $queen = NgxQueues::Queen->new($spool);

    maxmemory(1);
    spooled('/fifo', 'a', random_text(200_000), 'b');
    spooled('/api/v1/push', item(log => 'a'), item(log => '.' x 200_000), item(fourth => 1),
            item(log => 'b'));
    maxmemory(0);

    like(reasons('fifo'), qr/\A.*memory limit is 102400 bytes.*\z/, 'a request that never fits');
    like(reasons(''), qr/\A.*memory limit is 102400 bytes.*\n.*its limit is 3 .*\z/,
         'such a push, and one log too many');
    is_deeply([consume('fifo')], [qw/a b/], 'the group continues');
    is(NgxQueues::Queen::data($queen->messages('log', batch => 10, autoAck => 'true')), 'a b',
       'and the partition');
    ok(wait_for(sub { $queen->get('system/maintenance')->{json}{bufferStats}{failed} == 2 }),
       'bufferStats has the rejected items');

    maxmemory(1);
    spooled('/fifo', map { $_ . $padding } 1 .. 6);
    maxmemory(0);

    ok(waits('fifo', 'the project has reached its limit'), 'the replay waits for memory');
    is($spool->post('/api/v1/push', item(log => $padding)), 429, 'a full project does not spool');

    maxmemory(1);
    spooled('/api/v1/push', item(log => $padding));
    maxmemory(0);

    ok(waits('', 'the project has reached its limit'), 'a push waits too');
    like(join(' ', @{ $queen->post('push', item(log => 'no')) }{qw/status body/}),
         qr/^429 .*memory limit is 102400 bytes.*raise the limit/, "a new push gets the limit's error");
    waits('fifo', 'has reached its limit');
    like(join(' ', @{ $spool->client->post('/fifo', 'no') }{qw/status body/}),
         qr/^503 .*the project has reached its limit/, 'and so does a new request');
    is(rejections(), 'project_limit 3', 'only the failed requests are counted');

    is_deeply([consume('fifo')], [1 .. 6], 'consumers make room');
    $spool->replayed('');
    is_deeply([map { length $_->{data} } $queen->messages('log', batch => 10)], [30_000], 'for both');
    $spool->finish;
};

subtest 'a request that does not fit beside the empty queues' => sub {
    start(http => 'queues_project_limit acme/shop memory=100k; queues_backlog * off;');

    # A project without any queue would just have room for it, at its exact size.
    my $body = '.' x 89_000;

    is($spool->post('/inbox', $body), 503, 'Redis rejects it');

    maxmemory(1);
    spooled('/inbox', $body, 'next');
    maxmemory(0);

    like(reasons('inbox'), qr/memory limit/, 'and so does the replay');
    is_deeply([$spool->bodies('inbox')], ['next'], 'the folder continues');
    $spool->finish;
};

subtest 'an unapplied declaration' => sub {
    start(http => 'queues_project_limit acme/shop queues=2;',
          server => 'location = /third { queues_enqueue acme/shop/third group_id=g; }');
    reconfigure('queues=2;', 'queues=2; queues_queue acme/shop/third fifo;');

    maxmemory(1);
    spooled($_, qw/a b/) for '/third', '/fifo';
    maxmemory(0);

    ok(waits('third', '"queues_queue" is not applied'), 'the replay waits');
    is_deeply([consume('fifo')], [qw/a b/], 'another folder goes on');
    spooled('/third', 'c');

    reconfigure('queues=2', 'queues=3');

    is_deeply([consume('third')], [qw/a b c/], 'it continues when the queue exists');
    $spool->finish;
};

subtest 'settings that differ in Redis' => sub {
    start(http => <<'HTTP', server => <<'SERVER');
queues_queue acme/shop/changed deduplication_window=1h fair_groups=on;
queues_queue acme/shop/removed;
HTTP
location = /changed { queues_enqueue acme/shop/changed deduplication_id=$arg_id group_id=$arg_g delay=$arg_d; }
location = /removed { queues_enqueue acme/shop/removed; }
SERVER
    my $update = sub {
        is($spool->client->patch(project . '/queues/' . shift, {@_})->{status}, 200, 'an update');
    };

    $update->('fifo', maxMessageBytes => 1024);
    $update->('changed', deduplicationWindowSeconds => 0, fairGroups => \0, retentionSeconds => 600);

    maxmemory(1);
    spooled('/fifo', qw/a b c/, "large$padding", qw/d e/);
    spooled("/changed?$_", $_) for qw/id=1 g=1 d=1h plain/;
    maxmemory(0);

    like(reasons('fifo'), qr/\A.*exceeds the queue's max_message_size\z/, 'a body that is too large');
    is_deeply([consume('fifo')], [qw/a b c d e/], 'its group continues');
    like(reasons('changed'), qr/\A.*deduplication_window.*\n.*fair_groups.*\n.*retention.*\z/,
         'each reason names the setting');
    is_deeply([consume('changed')], ['plain'], 'the folder continues');
    $spool->metrics->is('queues_spool_outcomes_total{outcome="rejected"}', 4);

    $update->('fifo', maxMessageBytes => 32_768);
    rename $_, s{/rejected/}{/}r or die "rename: $!\n" for $spool->rejected('fifo');

    is_deeply([consume('fifo')], ['large'], 'after the fix, a file that is moved up is stored');

    maxmemory(1);
    spooled('/removed', 'a');
    reconfigure(qr/.*removed.*/, '');
    $spool->client->delete(project . '/queues/removed');
    maxmemory(0);

    like(reasons('removed'), qr/the queue does not exist/, 'a queue that is gone');
    $spool->finish;
};

done_testing;
