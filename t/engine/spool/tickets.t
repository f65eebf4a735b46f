#!/usr/bin/perl

# The functions NAME_once store a request once, and after its predecessor.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Logs qw/log_set pushes/;
use NgxQueues::Redis;
use NgxQueues::Seed;
use NgxQueues::Tickets 'replay';

NgxQueues::Functions::start();

my @FUNCTIONS = qw/send_with send_standard send_fifo log_push/;
my $DAY = 86_400;

# The test gets a new target, and requests with the bodies 0 to 5.

sub for_each_function {
    my ($name, $test) = @_;

    for my $function (@FUNCTIONS) {
        my $target = NgxQueues::Tickets->new($function);

        subtest "$function: $name" => $test, $target, map { $target->request($_) } 0 .. 5;
    }

    return;
}

sub writes { return ($r->call(qw/INFO persistence/) =~ /changes_since_last_save:(\d+)/)[0] }

for_each_function 'known tickets' => sub {
    my ($target, @request) = @_;

    is($target->run($request[0]), 'stored', 'a first attempt');

    for my $again ($request[0], replay($request[0])) {
        my $writes = writes();

        is($target->run($again), 'KNOWN', 'is not repeated');
        cmp_ok(writes(), '>', $writes, 'and WAIT has a write to wait for');
    }

    is($target->run(replay($request[1])), 'stored', 'a replay');
    is($target->run(@request[1, 2, 0, 3]), 'KNOWN stored KNOWN stored', 'and its late first attempt');
    is($target->run($request[4], replay($request[4]), (replay($request[5])) x 2, $request[5]),
       'stored KNOWN stored KNOWN KNOWN', 'several attempts in one call');
    is($target->run({ %{ $request[0] }, page => "f$target->{page}", body => 6 }), 'stored',
       'another worker has its own slots');
    is($target->bodies, '0 1 2 3 4 5 6', 'each is stored once');
};

for_each_function 'a reused slot' => sub {
    my ($target) = @_;

    my @requests = map { $target->request($_, slot => 0, serial => $_) } 9, 10, 4_294_967_297;

    is($target->run($_), 'stored', "serial number $_->{serial}") for @requests;
    is($target->run($_), 'KNOWN', 'a late attempt does not lower the number') for @requests;
    is($r->call('HLEN', $target->key), 1, 'they share a field');
};

sub commands {
    my ($code) = @_;

    $r->call(qw/CONFIG RESETSTAT/);
    $code->();

    return ($r->call(qw/INFO stats/) =~ /total_commands_processed:(\d+)/)[0];
}

for_each_function 'the cost' => sub {
    my ($target, @request) = @_;

    $_->{slot} = 0 for @request;
    $target->run($_) for @request[0, 1];

    is(commands(sub { $target->run($request[2]) }),
       commands(sub { $target->run_without_ticket($request[3]) }) + 2, 'two more commands');
};

for_each_function 'predecessors' => sub {
    my ($target, @request) = @_;

    my @chain = map { replay(@request[$_, $_ - 1]) } 1 .. 3;

    $target->run($target->request('earlier', slot => $request[0]{slot}, serial => 1));

    is($target->run($chain[0]), 'OUTOFTURN', 'an earlier use of its slot does not count');
    is($target->run(@chain), 'OUTOFTURN OUTOFTURN OUTOFTURN', 'a gap stops all that follow');
    is($target->run($request[0], @chain), 'stored stored stored stored', 'until it is filled');
    is($target->run(replay(@request[3, 5])), 'KNOWN', 'a known ticket needs no predecessor');

    $request[4]{page} = "f$target->{page}";

    is($target->run(replay(@request[4, 3]), replay(@request[5, 4])), 'stored stored',
       'it can be from another worker');
    is($target->bodies, 'earlier 0 1 2 3 4 5', 'the order');
};

for_each_function 'an error that Redis raises' => sub {
    my ($target, @request) = @_;

    $r->call(qw/ACL SETUSER default -hmget/);
    like($target->run(@request[0, 1], replay($request[2]), replay(@request[3, 2])),
         qr/\A(?:(?:ERR|NOPERM) ){3}OUTOFTURN\z/, 'fails its requests');
    $r->call(qw/ACL SETUSER default +hmget/);

    is($r->call('EXISTS', $target->key), 0, 'and records no ticket');
    is($target->run(replay($request[0])), 'stored', 'so the replay stores them');
};

for_each_function 'malformed arguments' => sub {
    my ($target, @request) = @_;

    is($target->run($target->request('bad', argument => $_)), 'ARGUMENT', "the ticket '$_'")
        for '', 'a:1:1', 'a:1 5', 'x:1:1 5', 'a:1:-1 5', 'a:1:1 r';
    is($target->run({ %{ $request[0] }, suffix => ' rx' }), 'OUTOFTURN', 'a predecessor');
    like(f("$target->{function}_once", @$_), qr/ARGUMENT/, 'no request')
        for [], ["q$target->{id}", "$target->{page}:1:1 5"];
    is($r->call('EXISTS', $target->key), 0, 'nothing is recorded');
    is($target->run($request[0], $target->request('bad', argument => ''), $request[1]),
       'stored ARGUMENT stored', 'the rest of a call runs');
    is($target->bodies, '0 1', 'and only that');
};

for_each_function 'damaged keys' => sub {
    my ($target, @request) = @_;

    $r->call('SET', $target->key, 'x');
    is($target->run(@request[0, 1]), 'stored stored', 'a wrong type');
    $r->call('HSET', $target->key, $request[2]{slot}, 'x');
    is($target->run($request[2]), 'stored', 'a wrong value');
    is($target->run(@request[0 .. 2]), 'KNOWN KNOWN KNOWN', 'both are replaced');
};

for my $function (grep { /send/ } @FUNCTIONS) {
    subtest "$function: rejected requests" => sub {
        my $target = NgxQueues::Tickets->new($function, mx => 2, max => 1024);
        my $other = NgxQueues::Tickets->new($function);
        my @request = map { $target->request($_) } 0 .. 4, 'x' x 1025;
        my @chain = map { replay(@request[$_, $_ - 1]) } 1 .. 4;

        is($target->run(@request[0, 5, 1, 2], $other->request('other')),
           'stored TOOBIG stored QUEUEFULL stored', 'each has its own result');
        is($r->call('HLEN', $target->key), 2, 'only stored requests are recorded');
        is($target->run(@chain), 'KNOWN QUEUEFULL OUTOFTURN OUTOFTURN', 'a replay at the limit');
        is($target->bodies, '0 1', 'a consumer frees capacity');
        is($target->run(@chain), 'KNOWN stored stored QUEUEFULL', 'the limit holds within a call');
        is($target->bodies, '2 3', 'the order');
    };
}

subtest 'log_push: rejected requests' => sub {
    my ($plain, $encrypted) = map { NgxQueues::Tickets->new('log_push', enc => $_) } 0, 1;
    my @requests = ($plain->request(0), $encrypted->request(1), $plain->request(2));

    is($plain->run(@requests), 'stored SEAL stored', 'each has its own result');
    log_set($encrypted->{name}, enc => 0);
    is($plain->run(map { replay($_) } @requests), 'KNOWN stored KNOWN', 'and its own ticket');
};

for_each_function 'project limits' => sub {
    my ($target) = @_;

    my $request = replay($target->request('x' x 5000));

    for my $case ([2000, 'PROJECTCAP'], [20_000, 'PROJECTLIMIT'], [1e9, 'stored']) {
        local $NgxQueues::Functions::limit = $case->[0];

        tend();
        is($target->run($request), $case->[1], "a limit of $case->[0] bytes");
    }
};

like($r->call('FCALL', "${lib}_log_push_once", 2, $root, "$root:limit:0:1",
              pushes([qw/new p a/]), 'b:0:1 5 r'),
     qr/PROJECTCAP The project has \d+ queues/, 'consumers cannot cure the limit of queues');

for_each_function 'a model' => sub {
    my ($target) = @_;

    my @requests = map { $target->request($_, page => $_ % 3 . $target->{page}) } 0 .. 69;
    my (%is_stored, %was_attempted, @order, @got, @expected);

    for my $oldest (0 .. 60) {
        my @call;

        for (0 .. rand 6) {
            my ($number, $before) = map { $oldest + int rand 10 } 1, 2;
            my $is_first = rand() < 0.3 && !$was_attempted{$number}++;
            my $is_ordered = !$is_first && rand() < 0.7;

            push @call, $is_first ? $requests[$number]
                                  : replay($requests[$number], $is_ordered && $requests[$before]);
            push @expected, $is_stored{$number} ? 'KNOWN'
                            : $is_ordered && !$is_stored{$before} ? 'OUTOFTURN' : 'stored';
            $is_stored{$number} = push @order, $number if $expected[-1] eq 'stored';
        }

        push @got, $target->run(@call);
        advance(int rand 600);
    }

    is("@got", "@expected", 'the replies');
    is($target->bodies, "@order", 'the messages');
};

sound('the invariants hold');
$r->call('FLUSHALL');

subtest 'lifetime' => sub {
    my $target = NgxQueues::Tickets->new('send_with');

    $target->run($target->request('first', slot => 0));
    advance($DAY);

    my $request = $target->request('last', slot => 0);

    $target->run($request);
    is(lifetime($target->key), 7 * $DAY * 1000, "a worker id's last ticket has a week, and no expiry");

    for my $step ([7 * $DAY - 1, 'a replay in its last second'], [60, 'and the second replay']) {
        advance($step->[0]);
        tend();
        is($target->run(replay($request)), 'KNOWN', $step->[1]);
    }

    advance(8 * $DAY);
    tend();
    is($r->call('EXISTS', $target->key), 0, 'maintenance deletes the tickets');
    is($target->run(replay($request)), 'stored', 'a later replay is doubled, and not lost');
};

# Sends rarely reach the work limit, so this library has reached it from the start.

my (undef, $library) = NgxQueues::Redis::library(folder());

$library =~ s/Context\.work *>= *Context\.WORK/true/ or die "Context.spent() has changed\n";
is($r->call(qw/FUNCTION LOAD REPLACE/, $library), $lib, 'a library without a budget');

for_each_function 'the work limit' => sub {
    my ($target, @request) = @_;

    my $second = $target->{function} eq 'send_standard' ? 'deferred' : 'stored';

    is($target->run(replay($request[0]), replay(@request[1, 0]), $request[2]),
       'stored deferred deferred', 'the first request always runs');
    is($target->run(@request[1, 2], replay($request[3])), "stored $second deferred",
       'a replay does not overtake');
    $target->run($_) for @request[2, 3];
    is($target->bodies, '0 1 2 3', 'deferred requests can be sent again');
};

sound('the invariants still hold');

done_testing;
