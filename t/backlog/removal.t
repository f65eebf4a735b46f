#!/usr/bin/perl

# Removals stay within the backlog directory, and leave no rejected or consumed file.

use strict;
use warnings;

use File::Basename 'dirname';
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Findings 'findings';
use NgxQueues::Messages qw/consume_all queue_pair/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Stored qw/files forms/;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my $body = 'message ' x 100;
my $outside = temp_dir();

my $server = $disk->server(
    redis => { clock => 1 },
    http => "queues_backlog_path $dir keep=10m; queues_redis_timeout 10m;
             queues_backlog */* disk after=0;");
my $redis = $server->redis;

spurt("$outside/kept", '');

sub queue {
    my ($project) = @_;

    return NgxQueues::Queue->new($server, project => $project);
}

# A write makes the node run the project's maintenance a second later.

sub advance {
    my ($seconds, @projects) = @_;

    $redis->advance($seconds);
    queue($_) for @projects;

    return;
}

sub finding {
    return join '', map { $_->{message} } findings($server, 'backlog_path');
}

sub consumed_folder {
    my ($project) = @_;

    my $queue = queue($project);

    $queue->send($body);
    $queue->ack($queue->receive);

    return dirname((files("$dir/$project"))[0]);
}

my @projects = qw{o/entries o/folder o/late};
my ($with_links, $link) = map { consumed_folder($_) } @projects[0, 1];

symlink $outside, "$with_links/directory";
symlink "$outside/kept", "$with_links/file";

rename $link, "$outside/folder" or die "$link: $!\n";
symlink $outside, $link;

my $late = queue('o/late');

$disk->hold(fsync => 'o/late/*/*');

my $client = $server->client(timeout => 120);
my $send = $client->start(
    POST => $late->path . '/messages', { messages => [{ body => $body }] });

wait_for { $disk->held };
advance(3700, @projects);
wait_for { $redis->command('ZCARD', "ngxq:{$_}:br") } for @projects;
$disk->release;

is(($client->wait_all([$send], 120))[0]{status}, 201,
   'a send outlasts its folder');
is(forms($late), 'record', 'and is stored as a record');
ok((wait_for { !(() = glob "$dir/o/late/*") }),
   'its file and the empty folder are removed before "keep" ends');

advance(700, @projects);

ok((wait_for { !-e $with_links }), 'a folder with symbolic links is removed');
ok((wait_for { finding() =~ /^cannot remove "\Q$link\E"/ }),
   'a folder that is a link is a finding');
ok(-e "$outside/kept", 'no link was followed');

unlink $link;
advance(20, 'o/folder');

ok((wait_for { finding() eq '' }), 'a missing folder counts as removed');

subtest 'one dead letter in 500 messages' => sub {
    my ($queue, $dead) = queue_pair($server, 'standard', project => 'o/dead');
    my @bodies = map { "$_ $body" } 1 .. 1500;

    $queue->send(@bodies);

    while (my ($first, @others) = $queue->receive(maxMessages => 10)) {
        my $fails = ($first->{body} =~ s/ .*//r) % 500 == 1;

        $queue->dead_letter('failed', $first) if $fails;
        $queue->ack($fails ? () : $first, @others);
    }

    wait_for {
        advance(310, 'o/dead');
        wait_at_most { files("$dir/o/dead") <= 3 } 2;
    } 40;

    is(scalar files("$dir/o/dead"), 3, 'only their files remain');
    ok((wait_for { $dead->get->{json}{counts}{approximateDiskBytes} == 3 * 4096 }),
       'and count');
    is_deeply([ map { $_->{body} } consume_all($dead) ], [ @bodies[ 0, 500, 1000 ] ],
              'they are intact');
};

is_deeply([ grep { $_->{thread} eq 'main' && $_->{pid} != $server->pid }
            $disk->calls ], [], 'the main thread of the worker did no I/O');

$server->finish;

done_testing;
