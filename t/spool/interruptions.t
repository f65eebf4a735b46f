#!/usr/bin/perl

# A replay whose calls or listings fail halfway, or whose directory a reload changes.

use strict;
use warnings;

use Errno 'EMFILE';
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Enqueue 'queue';
use NgxQueues::Filler 'random_text';
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/consume post_each/;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $spool = NgxQueues::Spool->new(disk => $disk, workers => 1,
                                  http => 'queues_project_limit acme/shop memory=100k;');
my $redis = $spool->redis;

queue($spool->client, $_) for qw/inbox fifo/;

sub maxmemory { return $redis->command(qw/CONFIG SET maxmemory/, @_) }

sub spool_and_quit {
    my ($folder, @bodies) = @_;

    maxmemory(1);
    is(post_each($spool, [$folder], @bodies), 'spooled', 'an outage');
    $spool->quit;
    maxmemory(0);

    return $spool->unsent($folder);
}

subtest 'a request in the middle of a batch was stored by its first attempt' => sub {
    my $padding = random_text(64_000);

    $spool->post('/inbox', $padding);

    my @files = spool_and_quit('fifo', 1 .. 3, "large$padding", 'early', 'last');
    my $early = splice @files, 4, 1;

    rename $_, "$_.hidden" for @files;
    $spool->start;
    wait_for { $spool->kept('fifo') };
    $spool->quit;
    rename $_, $early for $spool->kept('fifo');
    rename "$_.hidden", $_ for @files;
    $spool->start;

    wait_for { $spool->error_log =~ /the replay of "acme.shop.fifo" waits: the project/ };
    is(consume($spool, 'fifo'), 'early 1 2 3', 'the next one still waits for the one before it');

    consume($spool, 'inbox');
    $spool->emptied('fifo');
    is(consume($spool, 'fifo') =~ s/\Q$padding//r, 'large last', 'and follows it');
};

subtest 'the first listing lacks file descriptors' => sub {
    spool_and_quit('fifo', 'first');
    $disk->fail(open => 'acme.shop.fifo', EMFILE);
    $disk->forget;

    local $spool->{wait_for_redis} = 0;

    $spool->start;
    wait_for { grep { $_->{text} eq 'open acme.shop.fifo' } $disk->calls };
    $disk->release;
    $spool->post('/fifo', 'second');
    $spool->emptied('fifo');

    is(consume($spool, 'fifo'), 'first second', 'a new request does not overtake');
};

subtest 'the worker dies just after it has restored a request' => sub {
    my ($file) = spool_and_quit('inbox', 'lost');

    $disk->hold(read => '.acme.shop.inbox/*');
    $disk->forget;
    utime 1, 1, $file;
    rename $file, $file =~ s{/(?=acme[.]shop)}{/.}r;
    $spool->start;
    wait_for { $disk->held };

    $disk->set_rules("utimens * -1\n");
    wait_for { grep { /^utimens/ } $disk->held };
    $spool->kill_worker;
    $disk->release;

    ok(wait_for(sub { grep { (stat)[9] > 1 } $spool->kept('inbox') }), 'the file waits again');
    $spool->emptied('inbox');
    is(consume($spool, 'inbox'), 'lost', 'and is stored once');
};

subtest 'a ticket cannot be read' => sub {
    $disk->hold(read => '.acme.shop.inbox/*');
    maxmemory(1);
    $spool->post('/inbox', 'kept');
    maxmemory(0);
    $spool->replayed('inbox');

    $redis->command(qw/ACL SETUSER default -hget/);
    is($spool->post('/inbox', 'denied'), 503, 'the request fails');
    $redis->command(qw/ACL SETUSER default +hget/);

    $disk->release;
    $spool->emptied('inbox');
    is(consume($spool, 'inbox'), 'kept', 'the other tickets remain');
};

subtest 'a reload changes the directory' => sub {
    maxmemory(1);
    $spool->post('/fifo', 'left');
    $spool->reload;
    unlike($spool->error_log, qr/still has accepted/, 'the same directory needs no error');

    $spool->configure(http => $spool->{http} =~ s{queues_spool \K\S+}{%%DIR%%/other}r);
    $spool->reload;
    maxmemory(0);

    is_deeply([$spool->error_log =~ /\[error\].*"(\S+)" still has accepted requests/g],
              [$disk->dir . '/acme.shop.fifo'], 'the log names the files that stay behind');
};

$spool->finish(allow => [qr/function failed in Redis/]);

done_testing;
