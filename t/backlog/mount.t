#!/usr/bin/perl

# A FUSE mount that fails or denies chown() does not keep nginx from starting.

use strict;
use warnings;

use FindBin;
use lib "$FindBin::Bin/../soak/lib";

use Test::More;

use NgxQueues::Backlog qw/backlog_findings directory_id/;
use NgxQueues::PackedQueue;
use NgxQueues::Process qw/reap spawn temp_dir/;
use NgxQueues::Server;
use NgxQueues::Stored 'forms';
use NgxQueues::Wait;

use Soak::Mount;

plan skip_all => 'needs root, bindfs and a mount namespace'
    if $< || !-w '/dev/fuse' || system('bindfs --version >/dev/null 2>&1')
       || !Soak::Mount::enter_namespace();

my $OTHER_USER = 12_345;
my $shared = temp_dir();
my $mount = Soak::Mount->new($shared, temp_dir() . '/mount');
my $server = NgxQueues::Server->new(start => 0, server => 'location = /site { return 204; }');

sub use_directory {
    my ($path) = @_;

    return $server->configure(
        http => "queues_backlog_path $path min_free=0; queues_backlog * disk after=0;");
}

sub stored_form {
    my $queue = NgxQueues::PackedQueue->new($server, $shared);

    $queue->send(NgxQueues::PackedQueue::content('a1'));

    return forms($queue);
}

sub loads {
    my ($warning) = @_;

    like(join(' ', $server->test_configuration), qr/\A1 .*\[warn\][^\n]*$warning/s,
         'nginx -t passes with a warning');
    $server->start;
    $server->reload(drained => 20);

    return is($server->client->get('/site')->{status}, 204, 'nginx starts and reloads');
}

subtest 'a working directory' => sub {
    chown $OTHER_USER, -1, $shared;
    chmod oct 50, $shared;
    use_directory($shared);
    $server->test_configuration;
    is(sprintf('%o %d', (stat $shared)[2, 4]), '40750 0', 'is given to the worker user');
};

directory_id($shared);
$mount->attach('-o', 'attr_timeout=0');
$mount->fail;

for my $below ('/queues', '') {
    subtest "MOUNT$below has failed" => sub {
        $server->quit if $server->pid;
        use_directory($mount->point . $below);
        loads('not connected');
        ok((wait_for { backlog_findings($server) eq 'backlog_path' }), 'the finding');
        is(stored_form(), 'record', 'messages stay in Redis');
    };
}

subtest 'it returns, and maps all users to one owner' => sub {
    $mount->detach;
    $mount->attach("--force-user=$OTHER_USER", '--chown-deny');
    ok((wait_for { backlog_findings($server) eq 'none' } 30), 'the node recovers');

    $server->quit;
    loads('not permitted');
    is(stored_form() . ' ' . backlog_findings($server), 'reference none', 'and writes files');
};

subtest 'it hangs' => sub {
    use_directory($mount->point . '/uncached');
    $mount->hang;
    is(reap(spawn({ out => "$shared/out" }, $server->command, qw/-s reopen/), 20), 0,
       'nginx -s does not wait for it');
    $mount->resume;
};

$server->finish;
$mount->detach;

done_testing;
