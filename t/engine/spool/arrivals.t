#!/usr/bin/perl

# With a ticket, a deduplication window counts from the request's arrival at nginx.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Logs qw/ids log_ack log_configure log_pop pushes/;
use NgxQueues::Seed;
use NgxQueues::Tickets 'replay';

NgxQueues::Functions::start();

my ($WINDOW, $HOUR) = (300, 3600);

my %KINDS = (
    'standard, by id' => ['send_standard', dd => $WINDOW],
    'standard, by content' => ['send_standard', dd => $WINDOW, cbd => 1],
    'fast path, by content' => ['send_with', dd => $WINDOW, cbd => 1],
    'FIFO, by id' => ['send_fifo'],
    'FIFO, by content' => ['send_fifo', cbd => 1],
    'log, by id' => ['log_push', dedup => $WINDOW],
);

my ($target, $has_ids);

sub for_each_kind {
    my ($name, $test) = @_;

    for my $kind (sort keys %KINDS) {
        $r->call('FLUSHALL');
        $target = NgxQueues::Tickets->new(@{ $KINDS{$kind} });
        $has_ids = $kind =~ /by id/;

        subtest "$kind: $name" => sub { $test->(); sound('the invariants hold') };
    }

    return;
}

# A request that arrived so many seconds ago.

sub request {
    my ($body, $age) = @_;

    return $target->request($body, id => $has_ids && $body,
                            arrived => sprintf '%.0f', now_ms() - 1000 * ($age // 0));
}

sub late {
    my ($body, @ages) = @_;

    return map { replay(request($body, $_)) } @ages;
}

sub grouped_request {
    my ($group, $age) = @_;

    return { %{ request('x', $age) }, id => 'd', attributes => qq({"ezgh.groupId":"$group"}) };
}

for_each_kind 'requests an hour apart' => sub {
    is($target->run(late(on => 4 * $HOUR), late(off => 3 * $HOUR), late(on => 2 * $HOUR)),
       'stored stored stored', 'are replayed in one call');
    is($target->run(request(off => $HOUR)), 'stored', 'a first attempt runs late');
    is($target->run(request('off')), 'stored', 'a new request follows');
    is($target->run_without_ticket(request('on')), 'stored', 'and one without a ticket');
    is($target->bodies, 'on off on off off on', 'none is lost');
};

for_each_kind 'retries' => sub {
    my @requests = late(a => $HOUR, $HOUR - $WINDOW + 0.001, $HOUR - $WINDOW, $HOUR - $WINDOW - 1);

    is($target->run(@requests), 'stored duplicate stored duplicate', 'the window is exact');
    is($target->run(late(b => $HOUR, $HOUR + 10)), 'stored duplicate', 'a retry can be first');
    is($target->run(request('c'), request('c'), late(c => 10)), 'stored duplicate duplicate',
       'also if it was not spooled');
    is($target->run(late(d => $WINDOW - 1), request('d')), 'stored duplicate', 'an open window');
    is($target->run_without_ticket(request('d')), 'duplicate', 'applies without a ticket too');
    advance(1);
    is($target->run(request('d')), 'stored', 'and the replay has not extended it');

    advance($HOUR);
    tend();
    is($target->run($requests[1]), 'KNOWN', "a duplicate's second replay stores nothing");
    is($target->bodies, 'a a b c d d', 'the messages');
};

for_each_kind 'a late replay after a newer request' => sub {
    is($target->run(request('a'), late(a => $HOUR)), 'stored stored', 'both are stored');
    is($target->run(request('a')), 'duplicate', 'the newer one keeps its window');
    is($target->run_without_ticket(request('a')), 'duplicate', 'also without a ticket');
};

subtest 'groups share an id' => sub {
    $target = NgxQueues::Tickets->new(send_standard => dd => $WINDOW, fg => 1);

    my $send = sub { return join ' ', map { $target->run(replay(grouped_request(@$_))) } @_ };

    is($send->(['acme', 0]), 'stored', 'the first group');
    advance($WINDOW + 10);
    is($send->(['globex', 0], ['acme', 20]), 'stored duplicate', 'its late retry follows another group');
    is($send->(['initech', $HOUR], ['initech', $HOUR - 10]), 'stored duplicate', 'so do two late requests');
    is($send->(['globex', 0], ['acme', 0], ['globex', 0]), 'duplicate stored duplicate', 'that group keeps its window');
};

# Queues change their hash every 5 minutes, and logs every 15.

for_each_kind 'window turnovers' => sub {
    for my $round (1 .. 10) {
        $target->run(late("a$round", $HOUR), late("b$round", $HOUR), request("c$round"));
        advance(200);
        tend();

        is($target->run(request("b$round"), late("a$round", $HOUR), late("c$round", $HOUR),
                        request("c$round")),
           'stored duplicate stored duplicate', "round $round");
    }
};

for_each_kind 'wrong clocks' => sub {
    is($target->run(request(a => -$HOUR), late(a => -$HOUR)), 'stored duplicate',
       'a retry on a node whose clock is ahead');

    my @spooled = (late(on => 2 * $HOUR), late(off => $HOUR), late(on => 0));

    advance(-3 * $HOUR);
    is($target->run(@spooled), 'stored stored stored', 'the clock goes back before a replay');
    is($target->run(request('b')), 'stored', 'a request after that');
    is($target->run(request('b')), 'duplicate', 'and its retry');
    advance(4 * $HOUR);
};

for_each_kind 'a model' => sub {
    my (%stored, @lost, $duplicates);

    for my $step (1 .. 150) {
        my ($body, $age) = ('k' . int rand 3, rand() < 0.7 ? int rand $HOUR : 0);
        my $request = request($body, $age);
        my $outcome = $age || rand() < 0.5 ? $target->run(replay($request))
                                           : $target->run_without_ticket($request);

        if ($outcome eq 'stored') {
            push @{ $stored{$body} }, $request->{arrived};
        } elsif (grep { abs($_ - $request->{arrived}) < 1000 * $WINDOW } @{ $stored{$body} }) {
            $duplicates++;
        } else {
            push @lost, $step;
        }

        advance(int rand 100);
        tend() if rand() < 0.05;
    }

    is("@lost", '', 'a request is dropped only if a stored one arrived within its window');
    ok($duplicates, 'which happens');
};

# The index has other formats for many ids, and for increasing ones.

my %BATCHES = (few => [qw/c a b/], many => [reverse 'a' .. 'z'], increasing => ['aa' .. 'bz']);

for my $name (sort keys %BATCHES) {
    subtest "a push of $name ids to two partitions" => sub {
        my @ids = @{ $BATCHES{$name} };
        my @steps = ([2 * $HOUR, @ids[1 .. $#ids]], [2 * $HOUR - 1, @ids], [$HOUR, @ids],
                     [$HOUR - 1, @ids], [0, @ids]);

        log_configure($name, dedup => $WINDOW);

        for my $step (@steps) {
            my ($age, @pushed) = @$step;

            f('log_push_once', pushes(map { [$name, $_, @pushed] } qw/p q/),
              sprintf '%x:%d:1 %d r', scalar @ids, $age, now_ms() - 1000 * $age);
        }

        for my $partition (qw/p q/) {
            my $got = log_pop($name, lane => $partition, batch => 500);

            is(ids($got), "@ids[1 .. $#ids, 0] @ids @ids", 'only the retries are dropped');
            log_ack($got, '');
            advance($HOUR);
            is(ids(log_pop($name, lane => $partition)), '', 'equal ids can be acknowledged');
        }

        sound('the invariants hold');
    };
}

subtest 'a large late push shares its arrival times' => sub {
    my @ids = map { sprintf 'id%03d', $_ } 1 .. 200;
    my $fields = sub { map { @{ $r->call('HKEYS', $_) } } @{ $r->call(qw/KEYS *:li:*/) } };

    log_configure('large', dedup => $WINDOW);

    my $before = $fields->();

    f('log_push_once', pushes(['large', 'p', @ids]), sprintf 'f:1:1 %d r', now_ms() - 1000 * $HOUR);
    cmp_ok($fields->() - $before, '<', 50, 'in few fields');

    f('log_push', pushes(['large', 'p', @ids]));
    is(ids(log_pop('large', batch => 500)), "@ids @ids", 'which cover each message');
};

done_testing;
