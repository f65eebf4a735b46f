#!/usr/bin/perl

# A queue in which all 300 jobs have failed shows that in GetQueue, the list,
# the metrics, the history and peek.

use strict;
use warnings;

use List::Util qw/sum0 uniq/;
use Test::More;

use NgxQueues::History 'next_minute';
use NgxQueues::Messages qw/peek_all redrive_ids/;
use NgxQueues::Metrics;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(clock => 1, locations => <<'END');
location / { queues_api; }
location = /metrics { queues_metrics; }
END
my $metrics = NgxQueues::Metrics->new($site->client);

my @POLICY = (retryPolicy => { delaysSeconds => [86400] });
my %KINDS = (standard => [], fair => [fairGroups => \1], fifo => [kind => 'fifo']);

sub new_queue {
    my ($name, $kind, @settings) = @_;

    return NgxQueues::Queue->new($site->server, name => $name, @{ $KINDS{$kind} },
                                 visibilityTimeoutSeconds => 43200, @settings);
}

# A failed FIFO message blocks its group, so each job has its own.

sub send_jobs {
    my ($queue, $kind, @bodies) = @_;

    return $queue->send(map {
        +{ body => "$_", $kind eq 'standard' ? () : (groupId => "g$_"),
           $kind eq 'fifo' ? (deduplicationId => "d$_") : () }
    } @bodies);
}

sub numbers {
    my ($queue) = @_;

    return join ' ', @{ $queue->{counts} }{qw/inFlight retrying/},
                     $queue->{totals}{failedAttempts};
}

# $expected has inFlight, retrying and failedAttempts.

sub reports {
    my ($queue, $expected) = @_;
    my $name = $queue->name;
    my $labels = qq{organization="o",project="p",queue="$name"};
    my $list = $queue->client->get($queue->path =~ s{/[^/]+\z}{?view=full&prefix=$name}r);

    is(numbers($queue->get('')->{json}), $expected, 'GetQueue');
    is(numbers($list->{json}{queues}[0]), $expected, 'the list');

    wait_for { $metrics->scrape =~ /\Q$labels/ };
    is(join(' ', map { $metrics->look("queues_queue_$_") }
                 qq{messages{$labels,state="in_flight"}}, "retrying_messages{$labels}",
                 "failed_attempts_total{$labels}"), $expected, 'the metrics');

    next_minute($site->server, $queue);

    my @points = @{ $queue->get('/history')->{json}{points} };

    is(join(' ', @{ $points[-1] }{qw/inFlight retrying/},
            sum0 map { $_->{failedAttempts} } @points), $expected, 'the history');

    return;
}

sub lists {
    my ($queue, $ids, $reason) = @_;
    my @messages = peek_all($queue, 'state=retrying&limit=100');

    is_deeply([sort map { $_->{messageId} } @messages], [sort @$ids], 'peek');
    is_deeply([uniq map { $_->{lastFailure} } @messages], [$reason], 'with the reason');

    return;
}

for my $kind (sort keys %KINDS) {
    subtest "$kind, by pull" => sub {
        my $queue = new_queue("pull-$kind", $kind, @POLICY);
        my @ids = send_jobs($queue, $kind, 1 .. 300);
        my @jobs = $queue->drain;

        is(numbers($queue->get('')->{json}), '300 0 0', 'running jobs are not retrying');

        while (my @batch = splice @jobs, 0, 10) {
            $queue->fail(0, 'card declined', @batch);
        }

        send_jobs($queue, $kind, 'running');
        $queue->receive;
        reports($queue, '301 300 300');
        lists($queue, \@ids, 'worker: card declined');
        is(scalar peek_all($queue, 'state=inFlight&limit=100'), 301,
           'inFlight includes them');

        $queue->post('/purge', {});
        is(numbers($queue->get('')->{json}), '0 0 0', 'a purge restarts the numbers');
    };

    subtest "$kind, by push" => sub {
        my $queue = new_queue("push-$kind", $kind);

        $site->subscribe(queue => $queue, batchSize => 10, @POLICY)->on({ status => 400 });

        my @ids = send_jobs($queue, $kind, 1 .. 300);
        my $retrying = sub { $queue->get('')->{json}{counts}{retrying} };

        wait_with_progress { $retrying->() == 300 } $retrying, 10;
        reports($queue, '300 300 300');
        lists($queue, \@ids, 'http 400');
    };
}

for my $kind (qw/standard fifo/) {
    subtest "$kind, redriven by id" => sub {
        my $dead = new_queue("dead-$kind", $kind);
        my $queue = new_queue("fixed-$kind", $kind,
                              redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });
        my $codes = sub { join ' ', map { $_->{code} } @{ $queue->get('')->{json}{problems} } };
        my @ids = send_jobs($queue, $kind, 1 .. 5);

        $queue->fail(0, 'card declined', $queue->drain);
        is($codes->(), 'jobs_failing', 'the jobs have failed');
        redrive_ids($dead, @ids);
        $queue->ack($queue->drain);
        is($codes->(), '', 'and then succeeded');
    };
}

$site->finish;

done_testing;
