#!/usr/bin/perl

# A volume that fails, is slow, or runs out of inodes.

use strict;
use warnings;

use Errno qw/EIO ESTALE/;
use Test::More;

use NgxQueues::Backlog 'backlog_findings';
use NgxQueues::Disk;
use NgxQueues::Findings 'findings';
use NgxQueues::Messages 'consume_all';
use NgxQueues::Metrics;
use NgxQueues::PackedQueue qw/content labels/;
use NgxQueues::Stored 'forms';
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my $http = "queues_backlog_path $dir min_free=1m; queues_backlog o/p disk after=0;";
my $server = $disk->server(
    http => "$http queues_redis_timeout 60s;", redis => { clock => 1 },
    locations => 'location / { queues_api; }
                  location = /metrics { queues_metrics; queues_auth off; }');

sub queue { return NgxQueues::PackedQueue->new($server, $dir, @_) }
sub finding { return join '', map { $_->{message} } findings($server, 'backlog_path') }

sub next_form {
    my ($queue) = @_;

    $queue->send(content('a1'));

    return forms($queue) =~ s/.* //r;
}

for my $case (['', EIO], ['.fifo', ESTALE]) {
    my ($suffix, $errno) = @$case;

    subtest "queue$suffix: every read fails with error $errno" => sub {
        my @labels = map { "a$_" } 10 .. 39;
        my $dead = queue(name => "dead$suffix");
        my $queue = queue(name => "source$suffix", redrivePolicy =>
            { deadLetterQueueId => $dead->name, maxReceiveCount => 1 })->add(@labels);

        # The id and the tokens are still in the page cache.
        $disk->fail(read => $_, $errno) for 'o/p/*', 'id.probe';
        $queue->post('/messages/receive', { maxMessages => 10 });
        $queue->counts;
        $server->redis->advance(31);

        is($queue->post('/messages/receive', {})->{status}, 503, 'receives fail');
        is(next_form(queue()), 'record', 'sends store records');
        like(finding(), qr/\($errno: /, 'the finding has the error');

        $disk->release;
        ok((wait_for { $queue->get('/messages')->{status} == 200 }), 'a probe ends that');

        my @messages = consume_all($queue);

        @messages = sort { $a->{body} cmp $b->{body} } @messages if !$suffix;
        is(labels(@messages), "@labels", 'all are delivered, a FIFO group in order');
        is(scalar(grep { $_->{receiveCount} > 1 } @messages) . ', ' . $dead->counts,
           '0, 0 0 0', 'no attempt was used');
        ok((wait_for { backlog_findings($server) eq 'none' }), 'the finding ends');
    };
}

subtest 'many bad files on a volume that works' => sub {
    my %earlier = map { $_ => 1 } glob "$dir/o/p/*/*";
    my $queue = queue()->add(map { "a$_" } 10 .. 59);
    my $receive = sub { $queue->post('/messages/receive', { maxMessages => 10 }) };
    my $response;

    $disk->fail(read => s{^\Q$dir\E/}{}r, EIO) for grep { !$earlier{$_} } glob "$dir/o/p/*/*";
    $queue->add('b1');

    wait_at_most { ($response = $receive->())->{json}{messages}[0] } 20;
    is(labels(@{ $response->{json}{messages} }), 'b1', 'the intact message is delivered');

    $server->redis->advance(31);
    is(join(' ', map { $receive->()->{status} } 1 .. 3), '200 200 200',
       'their next failure stops no receive');

    $disk->release;
    ok((wait_for { backlog_findings($server) eq 'none' }), 'the finding ends');
};

subtest 'a tenth of the inodes stays free' => sub {
    my $queue = queue();
    my $metrics = NgxQueues::Metrics->new($server->client);

    $disk->free_inodes(101);
    ok((wait_for { finding() =~ /out of inodes \(101 are free\)/ }), 'without traffic');
    is($metrics->value('queues_backlog_free_inodes'), 101, 'the metric');
    is(next_form($queue), 'record', 'sends store records');

    $disk->free_inodes(102);
    is(next_form($queue), 'reference', 'until there are enough');
    is(backlog_findings($server), 'none', 'which ends the finding');
    $disk->release;
};

subtest 'after a timeout, sends do not wait for the disk' => sub {
    my $queue = queue();

    $server->configure(http => "$http queues_redis_timeout " . scaled(3) . 's;');
    $server->reload(drained => 20);
    $disk->hold(fsync => '*');
    is(next_form($queue), 'record', 'the first one times out');

    $disk->forget;
    is(next_form($queue), 'record', 'the next one is a record');
    wait_for { grep { $_ eq 'fsync id.probe' } $disk->held };
    is(next_form($queue), 'record', 'also while a background write is late');
    is(scalar(grep { $_->{text} =~ m{ o/p} } $disk->calls), 0, 'neither tried a file');
    like(finding(), qr/timed out/, 'it is a finding');

    $disk->release;
    ok((wait_for { backlog_findings($server) eq 'none' }), 'which ends without traffic');
    is(next_form($queue), 'reference', 'and sends write files again');
};

is_deeply([ grep { $_->{thread} eq 'main' && $_->{pid} != $server->pid }
            $disk->calls(all => 1) ], [], 'no main thread of a worker did I/O');

$server->finish;

done_testing;
