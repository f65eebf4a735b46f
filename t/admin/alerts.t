#!/usr/bin/perl

# Records the metrics of 80 minutes of failures and of healthy traffic, on Redis's clock.
# promtool then evaluates the unchanged example rules on them. RULES=FILE tries other rules.

use strict;
use warnings;

use JSON::PP ();
use Test::More;

use NgxQueues::History 'next_minute';
use NgxQueues::Process qw/reap slurp spawn spurt temp_dir/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $MINUTES = 80;
my $site = NgxQueues::Push->new(clock => 1, http => 'queues_redis_accept clock;',
                                server => 'location = /metrics { queues_metrics; }');
my $server = $site->server;
my (%queues, %series, @long_job, %has_handler);

sub queue { return $queues{ $_[0] } //= NgxQueues::Queue->new($server, name => @_) }

sub postpone {
    my ($job, $seconds, @fields) = @_;

    return $server->client->post('/v1/receipts/visibility', { entries => [ {
        receiptHandle => $job->{receiptHandle}, attempted => \0, visibilityTimeoutSeconds => $seconds, @fields } ] });
}

# Works like a package. A job's body says what its handler does. The default delays are
# shortened to end in the middle of a minute, so that they do not race the next round.

sub work {
    my ($queue) = @_;

    for my $job ($queue->drain) {
        my ($body, $attempt) = @$job{qw/body receiveCount/};

        if ($body eq 'new' && !$has_handler{ $queue->name }) {
            postpone($job, 30, reason => 'new: Error: this worker has no handler for "new"');
        } elsif ($body eq 'postpone') {
            postpone($job, 90);
        } elsif ($body eq 'bad' || $body eq 'once' && $attempt == 1) {
            $queue->fail($body eq 'once' ? 0 : (10, 30, 270, 1770)[ $attempt - 1 ] // 7200, 'no', $job);
        } else {
            $queue->ack($job);
        }
    }

    return;
}

my $schedules = [ { name => 'sync', everySeconds => 1, overlap => 'skip' } ];

wait_for { queue('blocked', schedules => $schedules)->receive(visibilityTimeoutSeconds => 43_200) };
queue('mailing', rateLimit => { messages => 2, periodSeconds => 60, burst => 2 })->send(('x') x 120);
queue('address')->send(('x') x 50);
$site->subscribe(queue => queue('customer', maxBacklog => 3), retryPolicy => { delaysSeconds => [5], pauseOn => [410] })
    ->on({ status => 410 });

# Each jump of the clock ends its lease, which takes real time to renew. So it runs for only 20 minutes.
my $reporting = $site->subscribe(queue => queue('reporting'), format => 'raw', reportQueueId => queue('reports')->name);

$server->client->delete(queue('reports')->path);

queue($_)->send('new') for qw/renamed rollout/;
queue('backup')->send('x');
queue($_)->send('x') for qw/hung redeployed burst/;

my %running = map { $_ => queue($_)->receive(visibilityTimeoutSeconds => 7200) } qw/hung redeployed burst/;

queue('scheduled')->send(map { +{ body => 'x', delaySeconds => $_ } } 3630, 86_400);
queue('postponed')->send('postpone');
queue('burst')->send(('once') x 6);
work(queue('burst'));

for my $minute (1 .. $MINUTES) {
    queue('codes')->send('x') if $minute % 3 == 1;
    queue('keyed')->send({ body => 'x', key => 'k' });
    queue('emails')->send(('x') x 9, $minute <= 18 && $minute % 3 == 0 ? 'bad' : ());
    queue($_)->send('bad') for $minute == 8 ? qw/address backup/ : ();
    queue($_)->post('/messages', { body => 'x' }) for 'customer', $minute <= 20 ? 'reporting' : ();

    queue('healthy')->send('x', { body => 'reminder', delaySeconds => 1500 }, { body => 'x', key => 'k', delaySeconds => 5 });
    @long_job = queue('healthy')->receive(visibilityTimeoutSeconds => 7200) if $minute == 5;
    queue('healthy')->ack(@long_job) if $minute == 70;

    queue('hung')->send('x');
    queue('scheduled')->receive(visibilityTimeoutSeconds => 7200);
    queue($_)->ack($running{$_}) for $minute == 15 ? 'burst' : $minute == 76 ? qw/hung redeployed/ : ();

    if ($minute % 5 == 0 && $minute < 76) {
        postpone($running{redeployed}, 0);
        ($running{redeployed}) = queue('redeployed')->receive(visibilityTimeoutSeconds => 7200);
    }

    %has_handler = (rollout => $minute > 8, renamed => $minute > 60);

    if ($minute == 61) {
        queue('backup')->post('/messages/run-now', {});
        queue('backup')->ack(queue('backup')->receive);
    }

    my $is_deploying = $minute >= 30 && $minute <= 32;

    work(queue($_)) for qw/emails address mailing backup burst renamed rollout hung postponed/, $is_deploying ? () : 'healthy';
    wait_for { queue('reporting')->counts eq '0 0 0' && $reporting->status->{health} eq 'healthy' } if $minute <= 20;
    $server->client->delete($reporting->{at}) if $minute == 20;
    wait_for { queue('blocked')->get->{json}{problems}[0] } if $minute == 63;

    my %values = $server->client->get('/metrics')->{body} =~ /^(queues_(?:problem|queue_|messages_|sends_)\S+) (\S+)$/mg;

    $series{$_} //= [ ('_') x $minute ] for keys %values;
    push @{ $series{$_} }, $values{$_} // 'stale' for keys %series;
    next_minute($server, queue('healthy'));
}

my @expected = (
    (map { sprintf '{queue="%s", code="%s", severity="warning"}', split }
         'codes no_workers', 'codes old_backlog', 'keyed no_workers', 'emails retries_failing',
         'blocked schedule_blocked', 'reporting reports_dropped', 'address jobs_failing',
         'address retries_failing', 'backup jobs_failing', 'backup retries_failing',
         'renamed no_handler', 'keyed old_backlog',
         'customer full', 'customer subscription_paused', 'customer old_backlog', 'customer deliveries_failing'),
    (map { qq({queue="$_", severity="warning"}) } qw/hung redeployed blocked/),    # QueuesJobUnfinished
    '{reason="queue_full", severity="warning"}',
);
my $dir = temp_dir();

spurt("$dir/test.json", JSON::PP->new->pretty->encode({
    rule_files => [ $ENV{RULES} // "$NgxQueues::Process::top/docs/examples/prometheus/alerts.yml" ],
    tests => [ {
        interval => '1m',
        input_series => [ map { +{ series => $_, values => "@{ $series{$_} }" } } keys %series ],
        promql_expr_test => [ {
            expr => 'max by (queue, code, reason, severity) (max_over_time(ALERTS{alertstate="firing"}[2h]))',
            eval_time => "${MINUTES}m", exp_samples => [ map { +{ labels => $_, value => 1 } } @expected ],
        }, {
            # Both fire without a gap from their start until their fix, and then end.
            expr => 'changes((max by (queue) (ALERTS{alertstate="firing", queue=~"backup|renamed"}) '
                    . 'or 0 * max by (queue) (queues_queue_messages{queue=~"backup|renamed"}))[1h:1m])',
            eval_time => '60m',
            exp_samples => [ map { +{ labels => qq({queue="$_"}), value => 1 } } qw/backup renamed/ ],
        }, {
            expr => 'ALERTS{queue=~"backup|renamed"}', eval_time => '67m', exp_samples => [],
        }, {
            expr => 'ALERTS{queue=~"hung|redeployed"}', eval_time => '78m', exp_samples => [],
        } ],
    } ],
}));

is(reap(spawn({ out => "$dir/out" }, qw/promtool test rules/, "$dir/test.json"), 120), 0,
   'each failure alerts, none is critical, and the other queues are silent')
    or diag(slurp("$dir/out") =~ s/, [{]/\n{/gr);

$site->finish;

done_testing;
