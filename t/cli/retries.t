#!/usr/bin/perl

# queuectl with retry policies, paused queues and jobs that wait for a retry.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Messages qw/peek_all send_all/;
use NgxQueues::Process 'gone';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(http => <<'END');
queues_queue o/p/reports;
queues_schedule leap o/p/reports "cron=0 9 29 feb *";
END
my $cli = NgxQueues::Cli->new(server => $server);
my ($declined, $timeout) = ('worker: card * declined', 'worker: gateway timeout');

sub new_queue {
    my (%settings) = @_;

    return NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 3600, %settings);
}

sub outcome {
    my (@words) = @_;
    my $result = $cli->run({ seconds => 120 }, @words);

    return "$result->{status} $result->{err}";
}

# Fails up to ten jobs. Those with an odd number are declined.

sub fail_batch {
    my ($queue) = @_;
    my @batch = $queue->receive(maxMessages => 10) or return 0;

    expect($server->client->post('/v1/receipts/visibility', { entries => [map {
        +{ receiptHandle => $_->{receiptHandle}, visibilityTimeoutSeconds => 3600,
           reason => $_->{body} =~ /(\d*[13579])\z/ ? "card $1 declined" : 'gateway timeout' }
    } @batch] }), 200);

    return scalar @batch;
}

sub groups {
    my ($queue) = @_;

    return { map { $_->{reason} => "$_->{count} $_->{waiting} $_->{running}" }
             @{ $cli->ok(qw/messages reasons --json/, $queue->name)->{json} } };
}

subtest 'retry policy' => sub {
    like($cli->ok(qw/queues create jobs --retry/, '5s,1m,2h')->{out},
         qr/^State\ +active$ .* ^Retry\ delays\ +5s,\ 1m,\ 2h$/msx, 'create');
    $cli->ok(qw/queues create failed/);
    like($cli->ok(qw/queues update jobs --retention 1h --dead-letter-queue failed
                     --max-receive-count 5/)->{out},
         qr/^Retry delays.*\nWarning +\S.*retention/m, 'a warning');
    is($cli->ok(qw/queues update jobs --retry off --json/)->{json}[0]{retryPolicy}, undef, 'off');
    like(outcome(qw/queues update jobs --retry/, $_), qr/^2 .*--retry \Q$_\E: expected delays/, "--retry $_")
        for '', '0', '5s,', 'soon';
};

wait_for(sub { $cli->run(qw/queues get reports/)->{status} == 0 }, 60);
like($cli->ok(qw/queues get reports/)->{out},
     qr/^Schedule +leap: "0 9 29 feb \*" in UTC, next run \d{4}-02-29T09:00:00Z, last run -$/m, 'a schedule');

subtest 'pause' => sub {
    $cli->ok(qw/send jobs x/);
    like($cli->ok(qw/queues pause jobs/)->{out}, qr/^State +paused$/m, 'pause');
    like($cli->ok(qw/queues list/)->{out}, qr/^jobs +standard +Paused  /m, 'the list');
    like(outcome($_, 'jobs'), qr/^0 .*is paused.*queuectl queues resume jobs$/s, $_)
        for qw/receive drain/;
    is($cli->ok(qw/queues resume jobs --json/)->{json}[0]{state}, 'active', 'resume');
    is($cli->ok(qw/drain jobs --raw/)->{out}, "x\n", 'delivers again');
    is(outcome(qw/receive jobs/), "0 queuectl: no messages\n", 'an empty queue');
    like(outcome(qw/queues pause none/), qr/^3 /, 'no such queue');
};

subtest 'releases without an attempt' => sub {
    my $queue = new_queue();
    my $receives = sub { join ' ', map { $_->{receiveCount} } peek_all($queue) };

    $queue->send(('x' x 100_000) x 3);

    my @release = ('change-visibility', ($queue->receive)[0]{receiptHandle},
                   qw/-t 0 --not-attempted/);

    like(outcome(@release, qw/--reason x/), qr/^2 .*cannot be combined/, 'not with a reason');
    $cli->ok(@release);
    is($receives->(), '0 0 0', '--not-attempted');

    my $shell = sub {
        $cli->run({ command => ['bash', '-o', 'pipefail', '-c', qq("\$0" $_[0]), $cli->binary] });
    };
    my $name = $queue->name;

    like($shell->("drain $name > /dev/full")->{err}, qr/cannot write.*\b0 messages received/s,
         'a full disk');
    is($receives->(), '0 0 0', 'uses no attempt');

    # The reader takes one line. The next two do not fit into the pipe.

    my $result = $shell->("receive $name --max 3 --json | read -r");

    is("$result->{status} $result->{err}", '141 ', 'a closed pipe ends queuectl quietly');
    is($queue->counts . ', ' . $receives->(), '2 1 0, 0 0', 'only the written job stays in flight');
};

for my $kind (qw/standard fifo/) {
    subtest "$kind: waiting and running jobs" => sub {
        my $queue = new_queue(kind => $kind);
        my $name = $queue->name;
        my @ids = send_all($queue, qw/a1 b2 c3/);

        fail_batch($queue);
        push @ids, send_all($queue, qw/d4 e5/);
        $queue->receive;

        is_deeply([map { join ' ', sort @{ $cli->ok('peek', $name, '--raw', '-s', $_)->{lines} } }
                   qw/retrying waiting running inFlight/],
                  ['a1 b2 c3', 'a1 b2 c3', 'd4', 'a1 b2 c3 d4'], 'peek');
        like($cli->ok(qw/queues list --counts --prefix/, $name)->{out},
             qr/^$name +$kind +Jobs are failing  .* 1 +4 +0 +3$/m, 'the list');

        my $shown = $cli->ok(qw/queues get/, $name)->{out};
        my ($advice) = $shown =~ /^Health +Jobs are failing\n(?: .*\n){2}.*reasons: queuectl (.*)$/m;

        like($shown, qr/^In flight +4\n  Running +1\n  Retrying +3$/m, 'get counts the retries');
        like($shown, qr/^Failed attempts +3$/m, 'get counts failed attempts');
        is_deeply([map { "$_->{count} $_->{reason}" } @{ $cli->ok(split(' ', $advice), '--json')->{json} }],
                  ['2 ', "2 $declined", "1 $timeout"], 'and its advice leads to their reasons');
        is($cli->ok('peek', $name, qw/--raw -s running -n 1/)->{out}, "d4\n", '--max counts matches');
        like($cli->ok('peek', $name, qw/-s running/)->{out}, qr/^State +inFlight \(running\)$/m,
             'a running job');

        my $waiting = qr/^State +inFlight \(waiting for a retry\)$/m;
        my $failure = qr/^Next retry +\d{4}-.*Z\nLast error +worker: card 1 declined$/m;

        like($cli->ok('messages', @$_)->{out}, qr/$waiting.*$failure/s, "a waiting job in $_->[0]")
            for ['get', $name, $ids[0]], ['search', $name, 'CARD 1'];
        is_deeply($cli->ok(qw/messages search --json -s inFlight --since 1h/, $name)->{json},
                  [peek_all($queue, 'state=inFlight')], '--json is unchanged');
        is_deeply(groups($queue), { $declined => '2 2 0', $timeout => '1 1 0', '' => '2 0 1' },
                  'reasons');

        my $export = $cli->ok(qw/messages export/, $name)->{out};

        for my $command ([qw/messages import/], [qw/send --jsonl/]) {
            my $copy = new_queue(kind => $kind);

            is($cli->ok({ stdin => $export }, @$command, $copy->name)->{err} . $copy->counts,
               "queuectl: 5 messages sent, 0 lines rejected\n5 0 0", "@$command reads an export");
        }

        is(new_queue(kind => $kind)->post('/messages/import', { messages => [
               peek_all($queue, 'state=inFlight')] })->{status}, 201, 'the API imports them too');

        like(outcome(qw/messages retry/, $name, @$_), qr/^1 .*queuectl messages run-now $name/s,
             'retry points to run-now') for [$ids[0]], ['--reason', $timeout];
        like(outcome(qw/messages run-now/, $name, @ids[0, 3]),
             qr/^1 .*$ids[3] is not waiting.* 1 message due$/s, 'run-now by id');
        like(outcome(qw/messages run-now --match gateway/, $name), qr/^0 .* 1 of 1 message due$/s,
             'by text');
        is_deeply($cli->ok(qw/messages run-now --json/, $name)->{json},
                  [{ due => 1, remaining => 0, failed => [] }], 'all');
        is($queue->counts, '4 1 0', 'the running job is untouched');
        like($cli->ok(qw/queues get/, $name)->{out}, qr/^  Running +1\n  Retrying +0$/m, 'no retry waits');

        $queue->ack(grep { $_->{body} eq 'a1' } $queue->drain);
        like(outcome(qw/messages run-now/, $name, $ids[0]), qr/^3 .*is not in queue/, 'a finished job');
    };
}

subtest 'scheduled jobs, and invalid selections' => sub {
    my $queue = new_queue();
    my @run_now = (qw/messages run-now/, $queue->name);

    $cli->ok('send', $queue->name, qw/report --delay 1h/);
    $cli->ok(@run_now, @$_) for [], [qw/--match report/], [qw/--state retrying/], [qw/--state waiting/];
    like(outcome(@run_now, @$_), qr/^2 /, "usage: @$_")
        for ['x'], [qw/--state running/], ['--reason', ''], [qw/--max 0/];
    is($queue->counts, '0 0 1', 'a scheduled job is not a retry');

    $cli->ok(qw/queues pause/, $queue->name);
    like(outcome(@run_now, qw/--state delayed/), qr/^0 .*1 of 1 message due\n.*is paused/s,
         '--state delayed, in a paused queue');
    is($queue->counts, '1 0 0', 'makes it visible');
};

subtest '5,000 waiting jobs' => sub {
    my $queue = new_queue();
    my @run_now = (qw/messages run-now/, $queue->name);

    $queue->send(map { "$_" } 1 .. 5000);
    1 while fail_batch($queue);

    is($cli->ok(qw/messages reasons/, $queue->name)->{out}
       =~ s/^\w{12} /ID/mgr =~ s/\S+Z/TIME/gr =~ s/ +/ /gr, <<"END", 'one command shows both causes');
ID COUNT WAITING RUNNING NEXT RETRY REASON
ID 2500 2500 0 TIME $declined
ID 2500 2500 0 TIME $timeout
END

    # A worker fails each job again as soon as it is due.

    my $with_worker = sub {
        my $run = $cli->start({ seconds => 120 }, @run_now, @_);
        my $deadline = time + 120;

        fail_batch($queue) while !gone($run->{pid}) && time < $deadline;
        1 while fail_batch($queue);

        return $cli->end($run)->{err};
    };
    my $receives = sub {
        my %count;

        $count{ $_->{body} % 2 . ":$_->{receiveCount}" }++
            for peek_all($queue, 'state=inFlight&limit=100');

        return \%count;
    };

    like($with_worker->('--reason', $declined), qr/ 2500 of 2500 messages due$/, 'one runs a cause');
    is_deeply($receives->(), { '0:1' => 2500, '1:2' => 2500 }, 'exactly those jobs ran, once');
    is($with_worker->(), "queuectl: 5000 messages due\n", 'all jobs');
    is_deeply($receives->(), { '0:2' => 2500, '1:3' => 2500 }, 'ran once more');
};

$server->finish;
done_testing;
