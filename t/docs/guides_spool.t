#!/usr/bin/perl

# Follows docs/operate/spool.md: the example on "make run", and the operator's tasks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs qw/block blocks/;
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Docs::Guides;
use NgxQueues::Launcher qw/launch share_oidc_key/;
use NgxQueues::Process qw/slurp spurt stop/;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $PAGE = 'docs/operate/spool.md';

subtest 'try it' => sub {
    my $guides = NgxQueues::Docs::Guides->new;
    my ($dir, %port) = ($guides->dir, $guides->ports);

    symlink "$NgxQueues::Process::top/docs", "$dir/docs" or die "symlink: $!\n";
    share_oidc_key("$dir/run");

    my ($run) = launch(RUN_DIR => "$dir/run", PORT => $port{8080});

    spurt("$dir/run/http.d/inbox.conf", $guides->with_ports(inbox_conf()));

    # As in a reader's shell, doctor's exit status must not fail its pipeline.

    $guides->after_quickstart({ page => $PAGE, line => 1, kind => 'sh', text => 'set +o pipefail; run/reload' },
                              grep { $_->{text} !~ /^rsync/ } blocks($PAGE));
    stop($run, 'INT', 20);
};

my $node = NgxQueues::Spool->new;
my @events = map { "event$_" } 1 .. 20;

subtest 'copy the spool of a retired node' => sub {
    my $retired = NgxQueues::Spool->new(node_of => $node);
    my @paths = ($retired->path, $node->path);
    my $rsync = block($PAGE, qr/^rsync/) =~ s/www-data/$>/r =~ s{\S*/var/lib/nginx/spool}{shift @paths}ger;

    $node->redis->shutdown;
    $retired->post('/fifo', $_) for @events;
    $retired->quit;
    $node->redis->start;

    for my $expected (\@events, []) {
        is(system($rsync), 0, 'rsync succeeds');
        $node->emptied('fifo');
        is_deeply([sort $node->bodies('fifo')], [sort @$expected], 'the other node stores each request once');
    }
};

subtest 'retry the files of a secret that was removed too early' => sub {
    my $file = $node->{secret_file};
    my ($old, $new) = (slurp($file), 'n' x 48 . "\n");

    $node->redis->shutdown;
    $node->post('/fifo', $_) for @events;
    $node->quit;
    spurt($file, $new);
    $node->redis->start;
    $node->start;

    ok(wait_for(sub { $node->finding('spool_rejected') =~ /has 20 files/ }), 'they are rejected');
    like($node->error_log, qr/rejected.*secret/, 'the log gives the cause');

    spurt($file, $new . $old);
    $node->reload;
    rename $_, s{/rejected/}{/}r or die "$_: $!\n" for $node->rejected('fifo');
    $node->emptied('fifo');

    is_deeply([sort $node->bodies('fifo')], [sort @events], 'one folder up, they are replayed');
    ok(wait_for(sub { !$node->finding('spool_rejected') }), 'and the finding ends');
};

$node->finish;

done_testing;
