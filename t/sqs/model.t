#!/usr/bin/perl

# Random histories of a queue and its dead-letter queue against a model of the
# rules for receipt handles. They use HTTP, so their number is a tenth of
# MODEL_HISTORIES; their seeds are consecutive. Timeouts are 0 or long, so speed
# does not matter.

use strict;
use warnings;

use JSON::PP 'encode_json';
use List::Util qw/min/;
use POSIX 'ceil';
use Test::More;

use NgxQueues::Seed;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options());
my $client = $server->client;
my $signed = NgxQueues::Sqs->new($server);
my $queues = '/v1/organizations/o/projects/p/queues';

# A message has stays, one per queue that it entered; the last is the current
# one. A stay has queue, purges (at its start), count, hidden, via (the API of
# the latest receive), and once it is over, end. A handle is of one stay.

my ($sqs, $source, $dead, $is_fifo, $max_receives);
my (%messages, @handles, %purges, @log, %covered);

sub pick { my @list = @_; return $list[ rand @list ] }

sub expect {
    my ($got, $expected, $what) = @_;

    die "$what: got '$got', expected '$expected'\n" if $got ne $expected;
    return;
}

sub stays_in {
    my ($queue) = @_;

    return grep { $_->{queue} eq $queue && !$_->{end} }
           map { $messages{$_} } sort keys %messages;
}

sub enter {
    my ($body, $queue) = @_;

    return $messages{$body} = { body => $body, queue => $queue, count => 0,
                                purges => $purges{$queue} // 0, via => '' };
}

sub move {
    my ($stay, $queue, $end) = @_;

    @$stay{qw/end next/} = ($end, enter($stay->{body}, $queue));
    return;
}

sub send_message {
    my $body = 'm' . keys %messages;

    $sqs->call(SendMessage => QueueUrl => $source, MessageBody => $body, $is_fifo
               ? (MessageGroupId => $body, MessageDeduplicationId => $body) : ());
    enter($body, $source);

    return "send $body";
}

sub receive {
    my ($queue, $via) = (pick(($source) x 5, $dead), pick(qw/sqs sqs sqs queues/));
    my ($max, $timeout) = (pick(1, 3), pick(0, 0, 600));
    my @got = $via eq 'sqs'
        ? map { [ @$_{qw/Body ReceiptHandle/} ] } $sqs->receive(QueueUrl => $queue,
              MaxNumberOfMessages => $max, VisibilityTimeout => $timeout)
        : map { [ @$_{qw/body receiptHandle/} ] }
          @{ $client->post("$queues/$queue/messages/receive", { maxMessages => $max,
                 visibilityTimeoutSeconds => $timeout })->{json}{messages} };

    expect(scalar @got, min($max, scalar grep { !$_->{hidden} } stays_in($queue)),
           'messages received');

    for my $message (@got) {
        my $stay = $messages{ $message->[0] };

        expect($stay->{end} || $stay->{hidden} || $stay->{queue}, $queue, $stay->{body});
        @$stay{qw/hidden via/} = ($timeout, $via);
        $stay->{count}++;
        push @handles, { text => $message->[1], stay => $stay, count => $stay->{count} }
            if $via eq 'sqs';
    }

    return "receive $queue by $via for $timeout: " . join ' ', map { $_->[0] } @got;
}

sub is_latest {
    my ($handle) = @_;

    return !$handle->{stay}{end} && $handle->{count} == $handle->{stay}{count};
}

# The name of the rule that applies to a handle in an SQS action.

sub rule {
    my ($handle) = @_;

    my $stay = $handle->{stay};
    my $end = $stay->{end} // '';

    return 'latest' if is_latest($handle);
    return 'purged' if $stay->{purges} != ($purges{ $stay->{queue} } // 0);
    return 'redriven' if $end eq 'redriven';

    if ($is_fifo) {
        return 'purged' if $end eq 'dead'
                           && $stay->{next}{purges} != ($purges{$dead} // 0);
        return $end eq 'deleted' && $handle->{count} == $stay->{count}
               ? 'repeated' : 'expired';
    }

    return 'deleted' if $end eq 'deleted';
    return 'protected' if $stay->{via} ne 'sqs';
    return 'earlier' if !$end;
    return $stay->{next}{end} || $stay->{next}{count} ? 'dead letter taken'
                                                      : 'dead letter';
}

# Both update the model and return the expected error, or ''.

sub model_delete {
    my ($stay, $rule) = @_;

    $stay->{end} = 'deleted' if $rule eq 'latest' || $rule eq 'earlier';
    $stay->{next}{end} = 'deleted' if $rule eq 'dead letter';

    return $rule eq 'expired' ? 'has expired' : '';
}

sub model_visibility {
    my ($stay, $rule, $timeout) = @_;

    return 'not available' if $rule ne 'latest' && $rule ne 'earlier';

    $stay->{hidden} = $timeout;

    return '';
}

# Recent handles of one queue, each of another message.

sub some_handles {
    my @picked = map { $handles[ -1 - int rand min(12, scalar @handles) ] } 0 .. rand 3;
    my %seen;

    return grep { $_->{stay}{queue} eq $picked[0]{stay}{queue}
                  && !$seen{ $_->{stay}{body} }++ } @picked;
}

sub use_handles {
    my $action = pick(qw/DeleteMessage ChangeMessageVisibility/);
    my @picked = some_handles();
    my @entries = map { +{ Id => "$_", ReceiptHandle => $picked[$_]{text},
                           VisibilityTimeout => pick(0, 0, 600) } } keys @picked;
    my @queue = (QueueUrl => $picked[0]{stay}{queue});
    my %errors = @picked == 1
        ? (0 => $sqs->call($action, @queue, %{ $entries[0] })->{message})
        : map { @$_{qw/Id Message/} }
          @{ $sqs->call("${action}Batch", @queue, Entries => \@entries)->{Failed} // [] };
    my $model = $action eq 'DeleteMessage' ? \&model_delete : \&model_visibility;

    for my $index (keys @picked) {
        my ($stay, $rule) = ($picked[$index]{stay}, rule($picked[$index]));

        $covered{$rule}++ if $action eq 'DeleteMessage';
        push @log, "$action $stay->{body} ($rule)";
        expect(($errors{$index} // '') =~ s/.*(has expired|not available).*/$1/r,
               $model->($stay, $rule, $entries[$index]{VisibilityTimeout}), 'error');
    }

    return;
}

sub native_ack {
    my ($handle) = some_handles();

    $client->post('/v1/receipts/ack', { receiptHandles => [ $handle->{text} ] });
    $handle->{stay}{end} = 'deleted' if is_latest($handle);

    return "ack $handle->{stay}{body}";
}

sub redrive {
    expect($client->post("$queues/$dead/redrive", {})->{status}, 200, 'redrive');
    move($_, $source, 'redriven') for grep { !$_->{hidden} } stays_in($dead);

    return 'redrive';
}

sub purge {
    my $queue = pick($source, $dead);

    $sqs->call(PurgeQueue => QueueUrl => $queue);
    $_->{end} = 'purged' for stays_in($queue);
    $purges{$queue}++;

    return "purge $queue";
}

# Counting the source moves its dead letters.

sub compare_counts {
    move($_, $dead, 'dead')
        for grep { !$_->{hidden} && $_->{count} >= $max_receives } stays_in($source);

    for my $queue ($source, $dead) {
        my $counts = $client->get("$queues/$queue")->{json}{counts};
        my @stays = stays_in($queue);
        my $hidden = grep { $_->{hidden} } @stays;

        expect("@$counts{qw/visible inFlight/}", @stays - $hidden . " $hidden", $queue);
    }

    return;
}

sub history {
    my ($seed) = @_;

    srand $seed;
    %messages = @handles = @log = ();
    ($is_fifo, $max_receives) = ($seed % 3 == 0, pick(1, 2, 3));
    ($source, $dead) = map { "$_$seed" . ($is_fifo ? '.fifo' : '') } qw/source dead/;

    $signed->queue($dead);
    $signed->queue($source, RedrivePolicy => encode_json({
        deadLetterTargetArn => "arn:aws:sqs:us-east-1:000000000000:$dead",
        maxReceiveCount => $max_receives }));

    for (1 .. 120) {
        my $step = pick((\&send_message) x 10, (\&receive) x 18, (\&redrive) x 3, \&purge,
                        @handles ? ((\&use_handles) x 14, (\&native_ack) x 2) : ());

        $sqs = $signed->as(protocol => pick(qw/json query/));
        push @log, $step->();
        compare_counts();
    }

    return 1;
}

my $first = seed();
my $count = ceil(($ENV{MODEL_HISTORIES} // 90) / 10);

for my $seed ($first .. $first + $count - 1) {
    my $passed = eval { history($seed) };

    ok($passed, "seed $seed") or diag(join "\n", @log, $@);
}

# Only the first nine histories are known to meet every rule.

if ($first == 1 && $count >= 9) {
    ok($covered{$_}, "a delete met the rule: $_")
        for qw/latest earlier protected purged redriven deleted repeated expired/,
            'dead letter', 'dead letter taken';
}

$server->finish;

done_testing;
