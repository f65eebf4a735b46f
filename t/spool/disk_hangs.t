#!/usr/bin/perl

# A spool whose disk hangs: requests time out, and the rest of nginx keeps working.

use strict;
use warnings;

use List::Util 'sum';
use POSIX ();
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Disk;
use NgxQueues::Process qw/reap slurp spurt/;
use NgxQueues::Spool;
use NgxQueues::Wait;

# Each call has an inbox of its own, so that they time out together.

my %CALLS = (mkdir => [mkdir => 'acme.shop.mkdir'], folder => [fsync => 'acme.shop.folder'],
             map { $_ => [$_ => "acme.shop.$_/.*"] } qw/open write fsync close rename/);
my @QUEUES = sort keys %CALLS;
my $PUSH = { items => [{ queue => 'log', payload => 1 }] };

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my $spool = NgxQueues::Spool->new(
    disk => $disk, workers => 1, timeout => scaled(3) . 's',
    http => join('', map { "queues_queue acme/shop/$_;\n" } @QUEUES),
    server => join('', map { "location = /$_ { queues_enqueue acme/shop/$_; }\n" } @QUEUES) . <<'END');
location = /health { queues_health; }
location = /page { root %%DIR%%; aio threads; }
END
my $client = $spool->client;

spurt($spool->dir . '/page', 'another site');

sub start_all {
    my ($body) = @_;

    return map { $client->start(POST => @$_) }
               ['/inbox', $body], ['/fifo', $body], ['/api/v1/push', $PUSH];
}

sub outcomes {
    my @requests = @_;

    return join ' ', map { $_->{body} =~ /"spooled"|"buffered"/ ? 'spooled' : $_->{status} }
                         $client->wait_all(\@requests, 60);
}

sub main_thread_seconds {
    my ($pid) = @_;

    return sum((split ' ', slurp("/proc/$pid/task/$pid/stat"))[13, 14])
           / POSIX::sysconf(POSIX::_SC_CLK_TCK);
}

$spool->redis->shutdown;

subtest 'one call of a write hangs' => sub {
    $disk->hold(@$_) for values %CALLS;

    my %requests = map { $_ => $client->start(POST => "/$_", 'late') } @QUEUES;

    is(outcomes($requests{$_}), 503, "@{ $CALLS{$_} }: 503") for @QUEUES;
    is(scalar $disk->held, scalar @QUEUES, 'each is in its call');
    is($spool->post('/fsync', 'next'), 503, 'the next request gets 503');
    is(scalar $disk->held, scalar @QUEUES, 'without waiting for the disk');
    ok(wait_for(sub { $spool->finding('spool_failing') =~ /did not respond in time/ }), 'spool_failing');

    $disk->release;
    wait_for { @QUEUES == grep { $_->{text} =~ /^unlink/ } $disk->calls };

    ok(wait_for(sub { !grep { -f } glob "$dir/*/{.,}*" }), 'the late writes leave no file');
};

subtest 'more writes hang than nginx has threads' => sub {
    $disk->forget;
    $disk->hold(write => '*');

    my @requests = map { $client->start(POST => '/write', 'late') } 1 .. 40;

    is(outcomes(@requests), join(' ', (503) x 40), 'all get 503');
    is($client->get('/page')->{body}, 'another site', 'a site with "aio threads" responds');

    my $held = $disk->held;
    my $response = $client->post('/write', 'late');

    is($response->{status}, 503, 'the next request gets 503');
    cmp_ok($response->{time}, '<', scaled(2.9), 'without waiting for the timeout');

    $disk->release;
    wait_for { $held <= grep { $_->{text} =~ /^unlink/ } $disk->calls };

    ok(wait_for(sub { $spool->post('/write', 'accepted') eq 'spooled' }), 'the spool recovers');
    is(scalar(grep { $_->{text} =~ /^write/ } $disk->calls), $held + 1,
       'the writes that had no thread are canceled');
};

subtest 'a write hangs while Redis is back and the folders have files' => sub {
    $disk->hold(read => $spool->folder($_) . '/*') for 'inbox', 'fifo', '';

    is(outcomes(start_all('waiting')), 'spooled spooled spooled', 'the replay is held');

    $spool->redis->start;
    $spool->replayed('write');
    $disk->hold(fsync => '*/.*');

    is(outcomes(start_all('overtaking')), '202 503 503', 'only a standard queue still tries Redis');

    $disk->forget;

    is($spool->post('/inbox', 'next'), 'stored', 'so does its next request');
    is(scalar(grep { /^fsync/ } $disk->held), 0, 'without waiting for the disk');

    $disk->release;
    $spool->replayed($_) for 'inbox', 'fifo', '', @QUEUES;

    is(join(' ', sort $spool->bodies('inbox')), 'next overtaking waiting', 'each is stored once');
    is(join(' ', map { $spool->bodies($_) } 'fifo', @QUEUES), 'waiting accepted',
       'and no request that got 503');
};

$spool->quit;

subtest 'the first listing hangs' => sub {
    $disk->hold(open => '.');

    my $started = time;

    $spool->start;

    my @requests = start_all('a');

    $client->wait_any(\@requests, 60);

    cmp_ok(time - $started, '>', 4.9, 'requests wait until 5 seconds after the start');
    is(outcomes(@requests), '202 202 201', 'and then go to Redis');
    cmp_ok($requests[0]->result->{time}, '<', scaled(9), 'without a further wait');
    is($spool->requests('inbox'), -1, 'the metrics do not claim that the folder is empty');

    ok(wait_for(sub { $spool->finding('spool_failing') =~ /did not respond in time/ }), 'spool_failing');
    is($client->get('/health')->{status}, 200, 'the node stays healthy');
    is($client->get('/page')->{body}, 'another site', 'a site with "aio threads" responds');
};

subtest 'a reload and an exit with hung threads' => sub {
    $spool->reload;

    my $response = $client->post('/fifo', 'a');

    ok($response->{json}{messageId}, 'the new worker stores a request');
    cmp_ok($response->{time}, '<', 4.5, 'without waiting for a listing again');
    ok(!wait_at_most(sub { !$spool->finding('spool_failing') }, 2), 'spool_failing continues');

    my @workers = $spool->worker_pids(all => 1);
    my $before = sum map { main_thread_seconds($_) } @workers;

    $spool->signal('QUIT');

    is(reap($spool->pid, 2), undef, 'the workers wait for their threads');
    cmp_ok(sum(map { main_thread_seconds($_) } @workers) - $before, '<', 0.2, 'without a busy loop');

    # On a busy machine, a loop of sched_yield() gets little CPU time, but never sleeps.

    for my $pid (@workers) {
        ok(wait_for(sub { slurp("/proc/$pid/stat") =~ /\) S / }), 'a main thread sleeps');
    }

    $disk->release;
    is(reap($spool->pid, 20), 0, 'and nginx exits when they return');
};

$spool->finish;

done_testing;
