#!/usr/bin/perl

# keepUnfinished with concurrent senders and failing workers on two nodes.
# UNIQUE_SENDS sets the number of sends.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Jobs;
use NgxQueues::Queue;
use NgxQueues::Server;

my $SENDS = $ENV{UNIQUE_SENDS} // 500;
my $server = NgxQueues::Server->new(redis => { clock => 1 });
my $other = NgxQueues::Server->new(node_of => $server);
my @clients = map { $_->client } $server, $other;
my $queue = NgxQueues::Queue->new($server);
my (@running, %is_unfinished);
my ($started, $acknowledged, $duplicated) = (0, 0, 0);

sub start { return $clients[$started++ % 2]->start(POST => @_) }
sub messages_of { return @{ expect($_[0]->response, $_[1])->{messages} // [] } }
sub job { return { body => $_[0], key => $_[0], ifExists => 'keepUnfinished' } }

for (1 .. $SENDS / 10) {
    my @keys = (qw/a b c d e/) x 2;
    my @done = grep { $_->{receiveCount} == 3 } @running;
    my @work = ((map { start(@{ failure_request($_) }) } grep { $_->{receiveCount} < 3 } @running),
                start($queue->path('/messages/receive'),
                      { maxMessages => 3, ack => [map { $_->{receiptHandle} } @done] }));
    my @sends = map { start($queue->path('/messages'), job($_)) } @keys;

    $is_unfinished{ shift @keys }{ $_->{messageId} } = 1 for map { messages_of($_, 201) } @sends;
    @running = map { messages_of($_, 200) } @work;
    delete $is_unfinished{ $_->{body} }{ $_->{messageId} } for @done;
    $acknowledged += @done;
    $duplicated += grep { keys %$_ > 1 } values %is_unfinished;
}

is($duplicated, 0, "$SENDS sends never leave two jobs of one key");
cmp_ok($acknowledged, '>', $SENDS / 100, "an ack frees the key: $acknowledged jobs ran");

my $expiring = job_queue($server, retentionSeconds => 600);
my ($id) = $expiring->send(job('a'));

$expiring->receive(visibilityTimeoutSeconds => 900);
$server->redis->advance(700);
is(($expiring->send(job('a')))[0], $id, 'a job that runs past its retention keeps the key');
$server->redis->advance(300);
isnt(($expiring->send(job('a')))[0], $id, 'until its attempt ends');

$_->finish for $other, $server;

done_testing;
