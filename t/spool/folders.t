#!/usr/bin/perl

# Spool folders that nginx.conf no longer names, that come from another node, or that are many.

use strict;
use warnings;

use File::Basename 'basename';
use File::Copy 'copy';
use Test::More;

use NgxQueues::Process 'spurt';
use NgxQueues::Spool;
use NgxQueues::Wait;

my $spool = NgxQueues::Spool->new;
my %base = map { $_ => $spool->{$_} } qw/http server/;

sub use_inboxes {
    my @queues = @_;

    $spool->configure(
        http => join("\n", $base{http}, map { "queues_queue acme/shop/$_;" } @queues),
        server => join("\n", $base{server},
                       map { "location = /$_ { queues_enqueue acme/shop/$_; }" } @queues));

    return $spool->reload(drained => 20);
}

# As rsync does it: each file has a temporary name until it is complete.

sub copy_files {
    my @files = @_;

    for my $file (@files) {
        my $folder = $spool->path . '/' . (split m{/}, $file)[-2];
        my $name = basename($file);

        mkdir $folder;
        copy($file, "$folder/.$name.AbCdEf") or die "$file: $!\n";
        rename "$folder/.$name.AbCdEf", "$folder/$name";
    }

    return;
}

subtest 'an inbox is removed while it has files' => sub {
    use_inboxes('removed');
    ok(wait_for(sub { $spool->post('/removed', 'a') eq 'stored' }), 'its queue exists');

    $spool->redis->shutdown;
    use_inboxes('removed', 'uncreated');
    is($spool->post("/$_", 'b'), 'spooled', "$_ has a file") for qw/removed uncreated/;

    mkdir $spool->path . '/lost+found';
    spurt($spool->path . '/notes.txt', 'x');
    use_inboxes();

    ok(wait_for(sub { $spool->requests('removed') == 1 }), 'the folder keeps its metrics');

    $spool->kill_worker($_) for $spool->worker_pids;
    $spool->redis->start;
    $spool->emptied($_) for qw/removed uncreated/;

    is(join(' ', sort $spool->bodies('removed')), 'a b', 'it is replayed, also after a crash');
    is_deeply([sort $spool->metrics->scrape =~ /^queues_spool_bytes\{folder="(.*?)"/mg],
              [map { $spool->folder($_) } '', qw/fifo inbox removed uncreated/],
              'the metrics have each folder once, and nothing else');
    is($spool->finding('spool_failing'), '', 'other entries are no failure');
    like($spool->error_log, qr{uncreated/rejected/.*the queue does not exist},
         'a request whose queue was never created is rejected');

    use_inboxes('uncreated');
    rename $_, s{/rejected}{}r for $spool->rejected('uncreated');
    $spool->replayed('uncreated');

    is_deeply([$spool->bodies('uncreated')], ['b'], 'and can be retried with its declaration');
};

subtest 'the folders of a retired node' => sub {
    my $retired = NgxQueues::Spool->new(
        node_of => $spool, workers => 1, http => 'queues_queue acme/shop/own;',
        server => 'location = /own { queues_enqueue acme/shop/own; }');

    $spool->redis->shutdown;
    $retired->post('/own', 'replayed');
    $spool->redis->start;
    $retired->replayed('own');
    $spool->redis->shutdown;

    ($_ % 2 ? $retired : $spool)->post('/fifo', $_) for 1 .. 6;
    $retired->post('/inbox', 'copied');
    $retired->quit;

    copy_files(map { ($retired->unsent($_), $retired->kept($_)) } qw/fifo inbox own/);

    ok(wait_for(sub { $spool->requests('fifo') == 6 }), 'a running node finds the copies');
    ok(wait_for(sub { $spool->requests('own') == 1 }), 'also if a folder has only kept files');

    $spool->redis->start;
    $spool->emptied($_) for qw/fifo inbox own/;

    is_deeply([map { $spool->bodies($_) } qw/fifo inbox own/], [1 .. 6, 'copied', 'replayed'],
              'each is stored once, in the order of arrival');

    $retired->start;
    $retired->replayed($_) for qw/fifo inbox/;

    is_deeply([map { $spool->bodies($_) } qw/fifo inbox own/], [], 'even if the other node returns');
    $retired->finish;
};

subtest 'more than 256 inboxes' => sub {
    my @queues = map { "q$_" } 1 .. 260;
    my @sample = @queues[0, 255 .. 259];

    use_inboxes(@queues);

    wait_for { $spool->client->get("/v1/organizations/acme/projects/shop/queues/$_")->{status} == 200 }
        for @sample;

    is_deeply([grep { $spool->post("/$_", 'a') ne 'stored' } @sample], [], 'they use a healthy Redis');

    $spool->redis->shutdown;

    is_deeply([grep { $spool->post("/$_", 'b') ne 'spooled' } @sample], [], 'and spool without it');
    ok(wait_for(sub { 260 == (() = $spool->metrics->scrape =~ /^queues_spool_bytes\S+\.q\d/mg) }),
       'all have metrics');

    mkdir $spool->path . "/acme.shop.$_" for @queues;
    use_inboxes();

    $spool->redis->start;
    $spool->replayed($_) for @sample;

    is_deeply([map { sort $spool->bodies($_) } @sample], [qw/a b/ x @sample],
              'they are replayed, even if nginx.conf names none');
};

subtest 'a whole spool is copied into the directory' => sub {
    mkdir $spool->path . '/spool';
    ok(wait_for(sub { $spool->finding('spool_failing') =~ /is not replayed/ }), 'spool_failing');

    rmdir $spool->path . '/spool';
    ok(wait_for(sub { !$spool->finding('spool_failing') }), 'until it is removed');
};

subtest 'no location of the module is left' => sub {
    $spool->redis->shutdown;
    $spool->post('/inbox', 'last');

    $spool->configure(http => $base{http} =~ s/queues_queue .*//gr, server => '', locations => '');
    $spool->reload(drained => 20);
    $spool->redis->start;

    ok($spool->replayed('inbox'), 'the directive alone replays');

    $spool->configure(%base, locations => undef);
    $spool->reload;

    is_deeply([$spool->bodies('inbox')], ['last'], 'into the queue');
};

$spool->finish;

done_testing;
