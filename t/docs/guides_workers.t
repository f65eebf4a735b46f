#!/usr/bin/perl

# With the example worker, only a job that ran and failed uses an attempt.
# t/soak/workers runs this file with 1,000 jobs and 20 restarts.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages qw/bodies delete_message peek_all queue_pair/;
use NgxQueues::Process qw/reap slurp/;
use NgxQueues::Programs 'done';
use NgxQueues::Queue;
use NgxQueues::Relay;
use NgxQueues::Server;
use NgxQueues::Wait;

my $ENDLESS = '{"seconds": 3600}';
my $VISIBILITY = 600;
my $RESTARTS = $ENV{WORKER_RESTARTS} || 2;
my $JOBS = 50 * $RESTARTS;

my @languages = 'go';
my $server = NgxQueues::Server->new(redis => { clock => 1 });
my $programs = NgxQueues::Programs->new('queues', {
    QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
    QUEUES_PROJECT => 'o/p', VISIBILITY => $VISIBILITY });

sub done_file {
    my ($language, $queue) = @_;

    return $programs->dir . "/$language-" . $queue->name;
}

sub start_worker {
    my ($language, $queue, %env) = @_;

    return $programs->start('worker', $language,
        { DONE => done_file($language, $queue), %env }, $queue->name);
}

sub kill_worker {
    my ($worker) = @_;

    kill KILL => $worker->{pid};
    reap($worker->{pid}, 20);

    return;
}

sub signal_worker {
    my ($worker, $signal) = @_;

    kill $signal => $worker->{pid};
    wait_for { $programs->out($worker) =~ /shutting down/ };

    return;
}

sub acknowledged {
    my ($queue) = @_;

    return expect($queue->get(''), 200)->{totals}{acknowledged};
}

sub in_flight {
    my ($queue) = @_;

    return peek_all($queue, 'limit=100&state=inFlight');
}

sub visible_receive_counts {
    my ($queue) = @_;

    return join ' ', map { $_->{receiveCount} } peek_all($queue);
}

sub new_job {
    my ($id, $body, %fields) = @_;

    return { body => $body, attributes => { id => "$id" }, %fields };
}

subtest "one of $JOBS jobs kills its worker; then $RESTARTS restarts" => sub {
    my (%queue, %dead, %worker);
    my @healthy = map { new_job($_, '{"seconds": 0.001}') } 1 .. $JOBS - 1;
    my @first = splice @healthy, 0, $RESTARTS * 5 - 1;
    my $allow_receives = sub {
        my ($language, $count) = @_;

        expect($server->client->patch($queue{$language}->path, { redrivePolicy => {
            deadLetterQueueId => $dead{$language}->name, maxReceiveCount => $count,
        } }), 200);
    };

    for my $language (@languages) {
        ($queue{$language}, $dead{$language}) = queue_pair($server, 'standard');
        $allow_receives->($language, 3);
        $queue{$language}->send(@first[0 .. 3], $ENDLESS, @first[4 .. $#first]);
    }

    # The test kills a worker that has this job, as the kernel would for memory.

    for my $crash (1 .. 3) {
        $worker{$_} = start_worker($_, $queue{$_}) for @languages;

        for my $language (@languages) {
            wait_for { grep { $_->{body} eq $ENDLESS && $_->{receiveCount} == $crash }
                            in_flight($queue{$language}) };
            kill_worker($worker{$language});
        }

        $server->redis->advance($VISIBILITY + 1);
    }

    # From here on, a job that loses a single attempt is dead-lettered.

    $allow_receives->($_, 1) for @languages;

    for my $restart (1 .. $RESTARTS) {
        my @jobs = splice @healthy, 0, 45;
        my %before = map { $_ => acknowledged($queue{$_}) } @languages;
        my @statuses;

        $queue{$_}->send(@jobs) for @languages;

        for my $language (@languages) {
            my $worker = start_worker($language, $queue{$language});

            wait_for { acknowledged($queue{$language}) > $before{$language} };
            kill $restart % 2 ? 'TERM' : 'INT', $worker->{pid};
            push @statuses, reap($worker->{pid}, 20);
        }

        is_deeply(\@statuses, [0], "restart $restart is graceful");
    }

    $worker{$_} = start_worker($_, $queue{$_}) for @languages;

    for my $language (@languages) {
        my $queue = $queue{$language};

        wait_for { $queue->counts eq '0 0 0' } 120;
        kill_worker($worker{$language});

        is(bodies(peek_all($dead{$language})), $ENDLESS,
           "$language: exactly that job is dead-lettered");
        is(acknowledged($queue), $JOBS - 1, 'the others are acknowledged');
        is_deeply([sort { $a <=> $b } done(done_file($language, $queue))],
                  [1 .. $JOBS - 1], 'and done once each');
    }
};

subtest 'a job that a poll returns after the signal is released' => sub {
    for my $language (@languages) {
        for my $kind (qw/standard fifo/) {
            my $relay = NgxQueues::Relay->new($server);
            my ($queue) = queue_pair($server, $kind);
            my $worker = start_worker($language, $queue, QUEUES_URL => $relay->url);
            my $poll = $relay->take;

            signal_worker($worker, 'TERM');
            $queue->send({ body => '{}', $kind eq 'fifo'
                           ? (groupId => 'g', deduplicationId => 'd') : () });
            $relay->pass($poll);
            $relay->reject($relay->take, 503);
            $relay->pass($relay->take);
            $programs->ends($worker);

            is(visible_receive_counts($queue), '0', "$kind: it used no attempt");
        }
    }
};

subtest 'a pending ack survives errors and a shutdown' => sub {
    for my $language (@languages) {
        my $relay = NgxQueues::Relay->new($server);
        my $queue = NgxQueues::Queue->new($server);

        $queue->send(('{}') x 4);

        my $worker = start_worker($language, $queue, QUEUES_URL => $relay->url);
        my $request = $relay->take;

        for my $status (429, 502) {
            my $handle = $relay->pass($request)->{json}{messages}[0]{receiptHandle};

            $request = $relay->take;
            is_deeply($request->{json}{ack}, [$handle], "$language: ack in a receive");
            $relay->reject($request, $status);

            $request = $relay->take;
            is_deeply($request->{json}, { receiptHandles => [$handle] },
                      "after $status, the ack is sent alone");
            $relay->reject($request, $status);

            $request = $relay->take;
            is_deeply($request->{json}{ack}, [$handle], 'and again in the receive');
        }

        $relay->pass($request);
        $request = $relay->take;
        signal_worker($worker, 'INT');
        close $request->{socket};
        $relay->reject($relay->take, 503) for 1, 2;
        $relay->pass($relay->take);
        $programs->ends($worker);

        is($queue->counts, '1 0 0', 'the last ack is retried before the exit');
    }
};

subtest 'a failed job waits for the retry policy' => sub {
    for my $language (@languages) {
        my $queue = NgxQueues::Queue->new($server, kind => 'fifo',
            retryPolicy => { delaysSeconds => [3600] });

        $queue->send(map {
            +{ body => $_->[1], groupId => $_->[0] =~ s/\d//r, deduplicationId => $_->[0] }
        } [a1 => 'x' . "\x{1F600}" x 50], [a2 => '{}'], [b1 => '{}']);

        my $worker = start_worker($language, $queue, MAX_MESSAGES => 10);

        wait_for { $queue->counts eq '1 1 0' };
        kill_worker($worker);

        my ($failed) = in_flight($queue);

        like($failed->{lastFailure}, qr/^worker: .*invalid character/,
             "$language: the reason is reported");
        ok($failed->{nextAttemptAt}, 'and the job waits');
        is(visible_receive_counts($queue), '0', 'its successor used no attempt');
        is(acknowledged($queue), 1, 'the other group continues');
    }
};

subtest 'a shutdown cancels a long job at its deadline' => sub {
    my %queue = map { $_ => (queue_pair($server, 'standard'))[0] } @languages;
    my %worker;

    for my $language (@languages) {
        my $queue = $queue{$language};

        $queue->send('{}', $ENDLESS, '{}');
        $worker{$language} = start_worker($language, $queue,
            MAX_MESSAGES => 10, SHUTDOWN_SECONDS => 1);

        ok(wait_for(sub { $queue->counts eq '0 2 0' }),
           "$language: in a batch, a job is acknowledged before the next starts");
        signal_worker($worker{$language}, 'TERM');
    }

    for my $language (@languages) {
        $programs->ends($worker{$language});
        is(visible_receive_counts($queue{$language}), '0 0', 'no attempt is used');
    }
};

subtest 'a job with a stale handle is cancelled' => sub {
    for my $language (@languages) {
        my $queue = NgxQueues::Queue->new($server);
        my ($id) = $queue->send($ENDLESS, new_job('next', '{}'));
        my $worker = start_worker($language, $queue, VISIBILITY => 1);

        wait_for { grep { $_->{receiveCount} } in_flight($queue), peek_all($queue) };
        delete_message($queue, $id);
        wait_for { $queue->counts eq '0 0 0' };
        kill_worker($worker);

        is_deeply([done(done_file($language, $queue))], ['next'],
                  "$language: the worker continues with the next job");
    }
};

subtest 'over HTTPS, a connection is reused until nginx closes it' => sub {
    my $node = NgxQueues::Server->new(node_of => $server, tls => 1,
        http => 'log_format connections "$uri $connection";',
        server => 'access_log %%DIR%%/connections connections;');
    my %env = (QUEUES_URL => 'https://127.0.0.1:' . $node->tls_port,
               SSL_CERT_FILE => $node->ca);
    my %queue = map { $_ => NgxQueues::Queue->new($server) } @languages;
    my (%producer, %worker);
    my $connections = sub {
        my ($queue, $path) = @_;

        my $uri = $queue->path . $path;

        return scalar uniq slurp($node->dir . '/connections') =~ /^\Q$uri\E (\d+)/mg;
    };

    for my $language (@languages) {
        $producer{$language} =
            $programs->start('producer', $language, \%env, $queue{$language}->name);
        $programs->feed($producer{$language}, "{}\n" x 20);
    }

    wait_for { $connections->($_, '/messages') && $_->counts eq '20 0 0' } 60
        for values %queue;
    $node->reload(drained => 20);

    for my $language (@languages) {
        $programs->feed($producer{$language}, "{}\n" x 20);
        $programs->fed($producer{$language});
        $worker{$language} = start_worker($language, $queue{$language}, %env);
    }

    for my $language (@languages) {
        my $queue = $queue{$language};

        $programs->ends($producer{$language});
        wait_for { acknowledged($queue) == 40 } 60;
        kill_worker($worker{$language});

        is($connections->($queue, '/messages'), 2, 'the producer reconnects once');
        is($programs->out($producer{$language}), '', 'without an error');
        is($connections->($queue, '/messages/receive'), 1,
           'the worker has one connection');
    }

    $node->finish;
};

for my $language (@languages) {
    my $worker = $programs->start('worker', $language, { VISIBILITY => '30s' }, 'q');

    ok(reap($worker->{pid}, 20), "$language: a bad setting is rejected");
    like($programs->out($worker), qr/VISIBILITY must be a positive integer/, 'by name');
}

$server->finish;
done_testing;
