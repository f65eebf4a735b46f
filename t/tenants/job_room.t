#!/usr/bin/perl

# A full project or queue drains although each job sends its next step before its ack.

use strict;
use warnings;

use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $LIMIT = 2 << 20;
my $DOCUMENT = random_text(50_000);

my $dir = temp_dir() . '/backlog';
my $server = NgxQueues::Server->new(workers => 2, http => <<"END");
queues_redis_timeout 60s;
queues_project_limit limited/* memory=$LIMIT;
queues_backlog_path $dir min_free=0;
queues_backlog */compress compress after=0;
queues_backlog */disk disk after=0;
END
my $serial = 0;

# name => the queue's settings, and the fields of a message
my %KINDS = (
    plain => [{}, sub { }],
    compress => [{}, sub { }],
    disk => [{}, sub { }],
    attributes => [{}, sub { attributes => { step => 'next' } }],
    keys => [{}, sub { key => 'k' . ++$serial }],
    fair => [{ fairGroups => \1 }, sub { groupId => 'tenant' }],
    fifo => [{ kind => 'fifo' }, sub { groupId => 'g' . ++$serial, deduplicationId => "$serial" }]);

sub start_send {
    my ($queue, $fields, $body, $job) = @_;

    return $queue->client->start(POST => $queue->path('/messages'), { body => $body, $fields->() },
                                 headers => { 'Receipt-Handle' => $job && $job->{receiptHandle} });
}

sub statuses {
    my ($queue, @sends) = @_;

    $queue->client->wait_all(\@sends, 60);

    return map { $_->result->{status} } @sends;
}

sub status { my (@send) = @_; return (statuses($send[0], start_send(@send)))[0] }

# Returns how many fit. In a project, a rejection is final once the size is measured.
sub fill {
    my ($size, $queue, @send) = @_;

    my $accepted = 0;

    wait_for {
        $accepted++ while $accepted < 200 && status($queue, @send) == 201;
        ($queue->redis->call(HGET => $queue->root . ':u', 'bytes') // 0) >= $size;
    };

    return $accepted;
}

my $elsewhere = NgxQueues::Queue->new($server, project => 'other/p');

$elsewhere->send('x');

my ($foreign_job) = $elsewhere->receive;

for my $kind (sort keys %KINDS) {
    my ($settings, $fields) = @{ $KINDS{$kind} };

    subtest "maxBacklog: $kind" => sub {
        my $queue = NgxQueues::Queue->new($server, project => "o/$kind", maxBacklog => 9, %$settings);

        is(fill(0, $queue, $fields, $DOCUMENT), 9, 'other sends stop at the limit');

        my ($job) = $queue->receive;

        is(status($queue, $fields, 'x', $foreign_job), 429, "as do those with another project's handle");

        my @statuses = statuses($queue, map { start_send($queue, $fields, $DOCUMENT, $_) } ($job, undef) x 5);

        is(join(' ', sort @statuses[0, 2, 4, 6, 8]), '201 201 201 429 429', "a job's get a quarter more, rounded up");
        is("@statuses[1, 3, 5, 7, 9]", '429 429 429 429 429', 'which concurrent sends do not share');
    };

    next if $kind eq 'disk';        # its references would take too long to fill a project

    subtest "the project's limit: $kind" => sub {
        my $queue = NgxQueues::Queue->new($server, project => "limited/$kind", %$settings);
        my $documents = fill($LIMIT, $queue, $fields, $DOCUMENT);
        my ($job) = $queue->receive;
        my $rejection = $queue->post('/messages', { body => $DOCUMENT, $fields->() });

        like("$rejection->{status} $rejection->{body}", qr/^429 .*memory limit.*Receipt-Handle/, 'is reached');
        is(status($queue, $fields, $DOCUMENT, $foreign_job), 429, "also with another project's handle");
        is(status($queue, $fields, 'x', $job), 201, "a job's send fits");
        is(status($queue, $fields, 'x' x 100), 429, 'and leaves no credit to others');

        my $more = fill(1.25 * $LIMIT, $queue, $fields, $DOCUMENT, $job) / $documents;

        ok($more > 0.12 && $more < 0.35, sprintf 'jobs add %.0f%%', 100 * $more);
    };
}

subtest 'every chain of three steps finishes beside a producer that never stops' => sub {
    my $queue = NgxQueues::Queue->new($server, project => 'limited/chains');
    my $none = sub { };
    my $accepted = fill($LIMIT, $queue, $none, "1$DOCUMENT");
    my ($finished, $failed, $rounds) = (0, 0, 0);

    while (my @jobs = $queue->receive(maxMessages => 4)) {
        my @steps = grep { $_->{body} !~ /^3/ } @jobs;
        my @sends = map { start_send($queue, $none, (substr($_->{body}, 0, 1) + 1) . $DOCUMENT, $_) } @steps;
        my @uploads = $rounds++ < 50 ? map { start_send($queue, $none, "1$DOCUMENT") } 1 .. 4 : ();

        $failed += grep { $_ != 201 } statuses($queue, @sends);
        $accepted += grep { $_ == 201 } statuses($queue, @uploads);
        $finished += @jobs - @steps;
        $queue->ack(@jobs);
    }

    is("$finished finished, $failed failed", "$accepted finished, 0 failed", "$accepted documents");
};

$server->finish;

done_testing;
