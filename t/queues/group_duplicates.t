#!/usr/bin/perl

# In a fair queue, one group's send neither drops nor replaces another group's job.

use strict;
use warnings;

use List::Util 'first';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Seed;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Stored 'forms';

my $WINDOW = 600;

my $dir = temp_dir() . '/backlog';
my %options = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%options, redis => { clock => 1 }, http => <<"HTTP", server => <<'SERVER');
$options{http}
queues_redis_timeout 60s;
queues_backlog_path $dir min_free=0;
queues_backlog o/compress compress after=0;
queues_backlog o/disk disk after=0;
queues_queue o/p/inbox fair_groups=on deduplication_window=1h;
HTTP
location = /hook { queues_auth off; queues_enqueue o/p/inbox group_id=$arg_group deduplication_id=$arg_id; }
SERVER
my %numbers;

sub queue {
    my @settings = @_;

    %numbers = ();

    return NgxQueues::Queue->new($server, fairGroups => \1, priorities => \1, visibilityTimeoutSeconds => 600,
                                 deduplicationWindowSeconds => $WINDOW, @settings);
}

# A sender is a group's name, "-" for no group, or a priority.

sub job {
    my ($sender, %fields) = @_;

    return { body => 'x' x 2000, %fields,
             $sender eq '-' ? () : $sender =~ /\d/ ? (priority => 0 + $sender) : (groupId => $sender) };
}

# Numbers each queue's message ids from 1. "=" marks a duplicate, and "!" a replacement.

sub describe {
    my @results = @_;

    return join ' ', map {
        my $count = keys %numbers;

        ($_->{duplicate} ? '=' : $_->{replaced} ? '!' : '') . ($numbers{ $_->{messageId} } //= $count + 1)
        . (exists $_->{seq} ? ' with a seq' : '');
    } @results;
}

sub in_batch {
    my ($queue, @jobs) = @_;

    my $response = $queue->post('/messages', { messages => \@jobs });

    return $response->{status} == 201 ? describe(@{ $response->{json}{messages} })
                                      : "$response->{status} $response->{json}{field}";
}

sub in_turn {
    my ($queue, @jobs) = @_;

    return join ' ', map { in_batch($queue, $_) } @jobs;
}

sub with_id { my @senders = @_; return map { job($_, deduplicationId => 'd') } @senders }

for my $form (['o/p', 'plain'], ['o/compress', 'record'], ['o/disk', 'reference']) {
    my ($project, $name) = @$form;

    for my $kind (['id', [], [deduplicationId => 'd']], ['content', [contentBasedDeduplication => \1], []]) {
        my ($title, $settings, $fields) = @$kind;

        subtest "$name: the same $title" => sub {
            for my $case (['acme globex acme globex initech', '1 2 =1 =2 3'], ['acme globex - 5', '1 2 =2 =2'],
                          ['- acme globex', '1 =1 =1'], ['5 acme 7 globex', '1 =1 =1 =1'])
            {
                my ($senders, $expected) = @$case;

                for my $send (\&in_turn, \&in_batch) {
                    my $queue = queue(project => $project, @$settings);
                    my @jobs = map { job($_, @$fields) } split ' ', $senders;

                    is($send->($queue, @jobs), $expected, $senders);
                    is(in_batch($queue, @jobs), $expected =~ s/=?(\d)/=$1/gr, 'and their repeats');
                    is(forms($queue), join(' ', ($name) x keys %numbers), 'each is stored once, in that form');
                }
            }
        };
    }

    subtest "$name: a job key" => sub {
        my %states = (waiting => {}, delayed => { delaySeconds => 60 }, returned => {}, running => {});

        for my $state (sort keys %states) {
            my $queue = queue(project => $project);

            in_turn($queue, job('acme', key => 'k', %{ $states{$state} }));
            $queue->postpone(0, $queue->receive) if $state eq 'returned';
            $queue->receive if $state eq 'running';

            my $counts = $queue->counts;

            for my $action ($state eq 'running' ? () : qw/replace keep/, 'keepUnfinished') {
                is(in_batch($queue, job('globex'), job('globex', key => 'k', ifExists => $action)), '400 messages[1].key',
                   "another group cannot $action a $state job");
            }

            is($queue->counts, $counts, 'nothing has changed');
            is(in_turn($queue, job('acme', key => 'k', ifExists => 'keepUnfinished')), '=1', 'its own group keeps it');
            is(in_turn($queue, job($state eq 'running' ? 'globex' : 'acme', key => 'k')), $state eq 'running' ? 2 : '!2',
               $state eq 'running' ? 'a running job has freed its key' : 'and replaces it');
        }
    };
}

subtest 'other uses of a job key' => sub {
    my $queue = queue();

    is(in_batch($queue, with_id('acme', 'acme'), map { job($_, key => 'k') } qw/acme globex/), '400 messages[3].key',
       'two groups in one batch, after a duplicate');
    is(in_turn($queue, map { job($_, key => 'k') } qw/acme - globex 5 acme/), '1 !2 !3 !4 !5',
       'between a group and a priority or no group');

    my $holder = first { $numbers{$_} == 5 } keys %numbers;

    is(describe(@{ expect($queue->post('/messages', job('globex', key => 'k', replaces => $holder)), 201)->{messages} }),
       '!6', 'with "replaces"');
    expect($queue->post('/messages/import',
                        { messages => [{ body => 'x', groupId => 'acme', attributes => { 'ezgh.key' => 'k' } }] }), 201);
    is($queue->counts, '2 0 0', 'an import is stored without the key');
    expect($queue->post('/messages/delete', { keys => ['k'] }), 200);
    is(in_turn($queue, job('acme', key => 'k')), 7, 'after a cancel');
};

subtest 'each group has its own window' => sub {
    my $queue = queue();

    is(in_turn($queue, with_id('acme')), 1, 'one group');
    $server->redis->advance($WINDOW * 2 / 3);
    is(in_turn($queue, with_id('globex')), 2, 'a later one');
    $server->redis->advance($WINDOW * 2 / 3);
    is(in_turn($queue, with_id(qw/globex - globex acme/)), '=2 =2 =2 3', "its record outlasts the first group's");
    $server->redis->advance($WINDOW * 2 / 3);
    is(in_turn($queue, with_id(qw/globex acme/)), '4 =3', 'and then expires');
};

subtest 'after fair groups have ended' => sub {
    my $queue = queue();

    in_turn($queue, with_id(qw/acme globex/));
    expect($server->client->request(PATCH => $queue->path, { fairGroups => \0 }), 200);
    is(in_turn($queue, with_id(qw/globex acme - initech/)), '=2 =1 =2 400 messages[0].groupId', 'a retry finds its own job');
};

subtest 'random sends' => sub {
    my $queue = queue();
    my ($now, $count, @stored, @got, @expected) = (0, 0);

    for (1 .. 150) {
        my @sends = map { [(qw/acme globex initech -/)[rand 3.3], 'id' . int rand 4] } 0 .. rand 4;
        my $seconds = 70 * int rand 3;

        push @got, in_batch($queue, map { job($_->[0], body => 'x', deduplicationId => $_->[1]) } @sends);
        @stored = grep { $now - $_->{time} < $WINDOW } @stored;
        push @expected, join ' ', map {
            my ($group, $id) = @$_;
            my $earlier = first { $_->{id} eq $id && ($_->{group} eq $group || "$_->{group}$group" =~ /-/) } @stored;

            unshift @stored, { id => $id, group => $group, time => $now, number => ++$count } if !$earlier;
            $earlier ? "=$earlier->{number}" : $count;
        } @sends;

        $now += $seconds;
        $server->redis->advance($seconds) if $seconds;
    }

    is_deeply(\@got, \@expected, 'every group is deduplicated as if it were alone, and no group matches the latest');
};

subtest 'an inbox' => sub {
    %numbers = ();
    is(describe(map { expect($server->client->post("/hook?id=d&group=$_", 'event'), 202) } qw/acme globex globex/, ''),
       '1 2 =2 =2', 'has the same rule');
};

subtest 'SQS' => sub {
    my $sqs = NgxQueues::Sqs->new($server);

    for my $case (['fair', '1 2 2', FairGroups => 'true'], ['limited', '1 2 2', MaxInFlightPerGroup => '1'],
                  ['plain', '1 1 1'], ['ordered.fifo', '1 1 1', FifoQueue => 'true'])
    {
        my ($name, $expected, %attributes) = @$case;

        $attributes{DeduplicationWindowSeconds} = "$WINDOW" if !$attributes{FifoQueue};
        $sqs->call(CreateQueue => QueueName => $name, Attributes => \%attributes);
        %numbers = ();

        is(describe(map { +{ messageId => $sqs->call(SendMessage => QueueUrl => $name, MessageBody => 'x', MessageGroupId => $_,
                                                     MessageDeduplicationId => 'd')->{MessageId} } } qw/acme globex globex/),
           $expected, "the queue $name");
    }
};

done_testing;
