#!/usr/bin/perl

# Workers' check-ins and their hold on the schedules. Extra runs and fetched lists.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Filler 'random_text';
use NgxQueues::Queue;
use NgxQueues::Schedules qw/stopped_clock rfc3339 set_schedules schedules/;
use NgxQueues::Server;

my $clock = stopped_clock(1_901_149_199);
my %permissions = (receiver => 'messages.receive', sender => 'messages.send', operator => 'redrive',
                   updater => 'messages.receive,queues.update');
my %keys = map { $_ => "qk_test-$_-0123456789abcdefghijklmn" } keys %permissions;
my $server = NgxQueues::Server->new(workers => 2, redis => { clock => $clock, down_after => 86_400_000 },
    keys => [ map { sha256_hex($keys{$_}) . " $_ queues.$permissions{$_} *" } keys %keys ],
    server => 'location /v1/organizations/o/projects/p/queues/live/workers { queues_api live; }',
    http => <<'END');
queues_project_limit o/small memory=1m;
queues_queue o/p/declared priorities=on;
queues_schedule year o/p/declared cron=@yearly body=hidden priority=6;
END
my $client = $server->client;
my $queue;

sub as { return headers => { Authorization => "Bearer $keys{$_[0]}" } }
sub fresh { return $queue = NgxQueues::Queue->new($server, @_) }
sub yearly { return map { +{ name => $_, cron => '@yearly' } } split //, $_[0] }
sub stored { return join '', map { $_->{name} } @{ schedules($queue) } }
sub listed { return map { $_->{name} } @{ expect($queue->get('/workers'), 200)->{workers} } }

sub check_in {
    my ($id, $list, $state, $key) = @_;

    return $client->post($queue->path('/workers'),
        { workerId => "$id", name => "$id", state => $state, defined $list ? (schedules => [ yearly($list) ]) : () },
        $key ? as($key) : ());
}

# Each worker has the name of its list.

sub start { return check_in("w$_[0]", $_[0], 'starting') }

sub run_for {
    my ($seconds, @lists) = @_;

    for (1 .. $seconds / 15) {
        $clock->advance(15);
        expect(check_in("w$_", $_), 200) for @lists;
    }

    return stored();
}

subtest 'an old worker restarts during a rollout' => sub {
    for my $old ('a', '') {
        fresh();
        start($_) for 'ab', $old;
        is(run_for(240, 'ab', $old), $old, "the list '$old' stays while it runs");
        is(run_for(180, 'ab'), $old, 'and for three minutes more');
        is(run_for(15, 'ab'), 'ab', 'then the other worker restores its own');
    }
};

subtest 'an outage' => sub {
    fresh();
    start($_) for qw/a ab/;
    $clock->advance(3600);
    is(run_for(30, 'a'), 'ab', 'the first worker to return waits for the others');
    is(run_for(60, 'ab', 'a'), 'ab', 'which renew their hold');
};

subtest "an operator's list" => sub {
    for my $list ('', 'a') {
        fresh();
        start($_) for qw/ab a/;
        set_schedules($queue, yearly($list));
        is(run_for(240, 'ab'), $list, "'$list' stays");
    }

    my $before = $queue->get->{json}{updatedAt};

    ok(!start('a')->{json}{schedulesChanged}, 'a start with the same list');
    is($queue->get->{json}{updatedAt}, $before, 'is no update');
    is(run_for(240, 'ab'), 'a', 'and starts no hold');
};

subtest 'the list of workers' => sub {
    fresh();
    check_in($_) for qw/b a/;
    $clock->advance(59);
    check_in('b');
    is_deeply([listed], [qw/a b/], 'by name');
    $clock->advance(1);
    is_deeply([listed], ['b'], 'for a minute');

    my $key = $queue->key =~ s/:h:/:wk:/r;
    my $entry = $queue->redis->call('HGET', $key, 'b');

    $queue->redis->call('HSET', $key, map { $_ => $entry } 1 .. 998);
    is(join('', map { 0 + check_in($_)->{json}{listed} } qw/c d b/), '101', 'at most 1,000');
    $client->delete($queue->path);
    is($queue->redis->call('EXISTS', $key), 0, 'it is deleted with its queue');

    fresh(project => 'o/small');

    for my $size (20_000, 100) {
        1 while $queue->post('/messages', { messages => [ { body => random_text($size) } ] })->{status} == 201;
    }

    is(start('a')->{status}, 429, 'a full project takes no schedule');
    check_in($_) for 1 .. 12;
    is(scalar listed(), 10, 'but lists ten workers');
    $clock->advance(1);
    set_schedules($queue);
    $queue->post('/purge');
    is(check_in(1, 'a', 'starting')->{status} . stored(), 200, "one that still waits leaves an operator's later list");
};

subtest 'permissions' => sub {
    fresh(schedules => [ yearly('a') ]);
    is(join(' ', map { check_in('w', undef, undef, $_)->{status} } qw/receiver sender/), '200 403', 'a check-in');
    is(check_in('w', '', 'starting', 'receiver')->{status}, 403, 'schedules need queues.update');
    is(check_in('w', 'b', 'starting', 'updater')->{status}, 403, 'and queues.messages.send');
    is($client->get($queue->path('/workers'), as('receiver'))->{status}, 403, 'the list');
    is($client->post($queue->path('/schedules/a/run-now'), {}, as($_))->{status}, 403,
       "an extra run needs more than the $_ has") for qw/sender operator/;

    fresh(name => 'live');
    is(check_in('w')->{status} . ' ' . start('a')->{status}, '200 403', 'schedules need the part control');
};

subtest 'an extra run' => sub {
    for my $settings ([], [ kind => 'fifo' ], [ fairGroups => \1 ]) {
        fresh(@$settings, schedules => [ { name => 'a', cron => '@yearly', body => 'b', overlap => 'skip',
                                           @$settings ? (groupId => 'g') : () } ]);

        my $next = schedules($queue)->[0]{nextRunAt};
        my $run = sub { expect($queue->post('/schedules/a/run-now', {}), 201)->{messages}[0] };
        my ($first, $second, $job) = ($run->(), $run->(), $queue->receive);

        is_deeply([ @$job{qw/messageId seq body/}, $job->{attributes}{'ezgh.schedule'} ],
                  [ @$first{qw/messageId seq/}, qw/b a/ ], 'is a job of the schedule');
        is($second->{duplicate} && $second->{messageId}, $job->{messageId}, 'which skips the next');
        $queue->ack($job);
        $clock->advance(5);
        is_deeply([ $run->()->{messageId}, $next ], [ @{ schedules($queue)->[0] }{qw/lastMessageId nextRunAt/} ],
                  'it becomes the last run, and the next one stays');
        is(schedules($queue)->[0]{lastRunAt}, rfc3339($queue->redis->call('TIME')->[0]), 'lastRunAt is its time');
    }
};

subtest 'priorities, and a fetched list' => sub {
    $queue = NgxQueues::Queue->existing($server, 'o/p', 'declared');
    set_schedules($queue, { name => 'a', cron => '@yearly', body => 'first', priority => 7 });
    $queue->send({ body => 'job', priority => 5 });
    expect($queue->post("/schedules/$_/run-now", {}), 201) for qw/year a/;
    is(join(' ', map { ($queue->receive)[0]{body} } 1 .. 3), 'first hidden job', 'runs have their priority');

    my $list = schedules($queue);

    is_deeply(expect(set_schedules($queue, @$list), 200)->{schedules}, $list, 'an update accepts the list of a get');
    is(set_schedules($queue, @$list, { name => 'b', everySeconds => 9, groupId => 'g' })->{json}{field},
       'schedules[2].groupId', 'an error counts the declared entry');

    fresh(priorities => \1, schedules => [ { name => 'a', cron => '@yearly', priority => 7 } ]);
    expect($client->patch($queue->path, { priorities => \0 }), 200);
    expect(set_schedules($queue, @{ schedules($queue) }), 200);
    expect($queue->post('/schedules/a/run-now', {}), 201);
    is(scalar(() = $queue->receive), 1, 'the runs continue without priorities');
};

$server->finish;

done_testing;
