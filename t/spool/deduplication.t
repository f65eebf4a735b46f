#!/usr/bin/perl

# A deduplication window counts from a request's arrival, whatever Redis's clock shows.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/request_for consume tickets/;
use NgxQueues::Wait;

my $HOUR = 3600;
my @FOLDERS = ('ids', 'content', 'ordered', '');

my $clock = NgxQueues::Clock->new;
my $spool = NgxQueues::Spool->new(redis => { aof => 1, clock => 1 }, workers => 1, start => 0,
                                  http => <<'END', server => <<'END');
queues_queue acme/shop/ids deduplication_window=5m;
queues_queue acme/shop/content deduplication_window=5m content_deduplication=on;
queues_queue acme/shop/ordered fifo content_deduplication=on;
END
location = /ids { queues_enqueue acme/shop/ids deduplication_id=$arg_id; }
location = /content { queues_enqueue acme/shop/content; }
location = /ordered { queues_enqueue acme/shop/ordered group_id=g; }
END
my $redis = $spool->redis;

sub start { return $clock->run(sub { $spool->start }) }

sub advance {
    my ($seconds) = @_;

    $_->advance($seconds) for $clock, $redis;

    return;
}

sub post_after {
    my ($seconds, $body) = @_;

    my $client = $spool->client(timeout => 60);

    advance($seconds);

    my @responses = $client->wait_all(
        [map { $client->start(POST => request_for($_, $body, $body)) } @FOLDERS], 60);

    return is_deeply([map { $_->{status} } @responses], [202, 202, 202, 201], "'$body' is accepted");
}

sub all_have {
    my ($expected, $name) = @_;

    $spool->replayed($_) for @FOLDERS;
    is(consume($spool, $_), $expected, "'$_': $name") for @FOLDERS;

    return;
}

start();
NgxQueues::Queen->new($spool)->configure('log', dedupWindowSeconds => 300);

for my $hours (0, -2, 2) {
    subtest "Redis's clock differs by $hours hours" => sub {
        $redis->shutdown;
        advance(10 * $HOUR);
        $redis->clock->set($clock->{offset} + $hours * $HOUR);

        post_after(@$_) for [0, 'on'], [60, 'on'], [$HOUR, 'off'], [$HOUR, 'on'];

        # The new worker finds the files before it can know that clock.

        $spool->quit;
        $redis->start;
        start();
        all_have('on off on', 'only the retry is dropped');

        post_after(0, $_) for qw/on off/;
        all_have('off', 'only the last window is still open');

        my $sent = NgxQueues::Queue->existing($spool, 'acme/shop', 'content')
            ->post('/messages', { messages => [{ body => 'on' }] });

        like($sent->{body}, qr/"duplicate": ?true/, 'also for a send without a ticket');
    };
}

subtest 'a stalled Redis runs the first attempt hours late' => sub {
    $spool->emptied($_) for @FOLDERS;
    $spool->quit;
    $spool->configure(http => $spool->{http} =~ s/queues_redis_timeout \K\w+/scaled(3) . 's'/er);
    start();
    $spool->wait_for_connections;

    my $slots = tickets($redis);

    $redis->stop;
    post_after($HOUR, $_) for qw/on off on/;
    is(scalar $spool->unsent($_), 3, "'$_': all are spooled") for @FOLDERS;

    $spool->freeze;
    $redis->cont;
    ok(wait_for(sub { tickets($redis) == $slots + @FOLDERS }), 'Redis runs the first ones');
    $spool->kill;

    start();
    all_have('on off on', 'none is lost or doubled');
};

$spool->finish;

done_testing;
