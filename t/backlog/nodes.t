#!/usr/bin/perl

# Two nodes: their findings without traffic, and push while one cannot read.

use strict;
use warnings;

use File::Basename qw/basename dirname/;
use Test::More;

use NgxQueues::Backlog 'backlog_findings';
use NgxQueues::Cli;
use NgxQueues::PackedQueue;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Push;
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';

sub backlog {
    my ($path, $limit) = @_;

    return "queues_backlog_path $path min_free=0; queues_backlog o/p disk after=0 "
           . ($limit // '') . ';';
}

my $push = NgxQueues::Push->new(http => backlog($dir), workers => 2);
my @nodes = ($push->server, $push->node);
my $queue = queue()->add(qw/a1 a2/);

sub queue { return NgxQueues::PackedQueue->new($push->server, $dir, @_) }

sub restart {
    my ($node, $http) = @_;

    $node->quit;
    $node->configure(http => $http . $push->directives);

    return $node->start;
}

sub reload {
    my ($http) = @_;

    for my $node (@nodes) {
        $node->configure(http => $http . $push->directives);
        $node->reload;
    }

    return;
}

sub reports {
    my ($expected, $name) = @_;

    wait_at_most { backlog_findings(@nodes) eq $expected } 30;

    return is(backlog_findings(@nodes), $expected, $name);
}

sub doctors {
    return join ' ', map { NgxQueues::Cli->new(server => $_)->run('doctor')->{status} }
                     @nodes;
}

is(doctors(), '0 0', 'a sound setup');

subtest 'a node with an empty volume' => sub {
    restart($nodes[1], backlog(temp_dir() . '/empty'));
    reports('backlog_mismatch, backlog_path backlog_mismatch', 'both nodes report it');
    is(doctors(), '1 1', 'and so does doctor');

    my @subscriptions = map { $push->subscribe(queue => queue()->add(qw/a1 a2/)) } 1 .. 8;

    is(scalar(grep { $_->done(30) } @subscriptions), 8, 'the other node pushes all');
    is(scalar(grep { $_->{receiveCount} != 1 } map { @{ $_->{json}{messages} } }
              map { $_->requests } @subscriptions), 0, 'at the first attempt');
    like($nodes[1]->error_log, qr/could not unpack/, 'although this one had some');

    restart($nodes[1], backlog($dir));
};

subtest 'the directives are removed' => sub {
    reload('');
    reports('backlog_path, backlog_path', 'both nodes report it');
};

subtest 'the project is at max_size' => sub {
    reload(backlog($dir, 'max_size=1m'));
    reports('none, none', 'not yet');

    my $filler = queue();

    $filler->send((NgxQueues::PackedQueue::content('a1')) x 260);
    reports('backlog_full, backlog_full', 'both nodes report it');
    is(doctors(), '1 1', 'and so does doctor');

    reload(backlog($dir));
    reports('none, none', 'a higher limit ends that');
};

subtest 'the files are missing' => sub {
    my $folder = dirname($queue->file('a1'));

    $queue->lose(qw/a1 a2/);

    # A new worker compares the directory with Redis immediately, also on a new node.
    unlink glob "$folder/*";
    restart($_, backlog($dir)) for @nodes;
    reports('backlog_loss, backlog_loss', 'an empty folder is reported without a receive');
    wait_for { $queue->post('/messages/receive', {})->{status} == 200 };
    reports('backlog_loss, backlog_loss', 'both nodes report the loss');
    is(doctors(), '1 1', 'and so does doctor');

    my @record = ('HGET', $queue->root . ':bh', basename($folder));

    $queue->client->delete($queue->path);
    wait_for { ($queue->redis->call(@record) // 'released') =~ /released/ } 30;
    restart($_, backlog($dir)) for @nodes;

    # The other finding shows that maintenance has run.
    reload(backlog($dir, 'max_size=1m'));
    reports('backlog_full, backlog_full', 'a restart ends the finding');
};

unlike(join('', map { $_->error_log } @nodes), qr/backlog_foreign|Redis has not recorded/,
       'no restart or reload looked like another deployment');

$nodes[1]->finish;
$push->finish;

done_testing;
