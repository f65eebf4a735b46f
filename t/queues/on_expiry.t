#!/usr/bin/perl

# redrivePolicy.onExpiry in the Queues API, SQS, nginx.conf and queuectl.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my %options = NgxQueues::Sqs::server_options();

$options{http} .= 'queues_queue o/p/failed;' . join '', map {
    "queues_queue o/p/$_ dead_letter=failed max_receives=2 on_expiry=$_;"
} qw/dead_letter delete/;

my $server = NgxQueues::Server->new(%options, redis => { clock => 1 });
my $sqs = NgxQueues::Sqs->new($server);
my $queue = NgxQueues::Queue->new($server, name => 'jobs');
my %policy = (deadLetterQueueId => 'failed', maxReceiveCount => 3);

sub describe {
    my ($is) = @_;
    my $policy = $is->{redrivePolicy};

    return ($policy ? $policy->{onExpiry} // 'unset' : 'none')
           . ($is->{deadLettersOnExpiry} ? ', moves' : ', deletes');
}

sub current { return describe($queue->client->get("$queue->{queues}/$_[0]")->{json}) }
sub patch { return $queue->client->patch($queue->path, {@_}) }
sub update { return describe(expect(patch(@_), 200)) }

ok(wait_for { current('dead_letter') eq 'deadLetter, moves' }, 'on_expiry=dead_letter');
ok(wait_for { current('delete') eq 'delete, deletes' }, 'on_expiry=delete');

is(update(retryPolicy => { delaysSeconds => [5] }), 'none, deletes',
   'without a dead-letter queue');
is(update(redrivePolicy => \%policy), 'unset, moves', 'with a retry policy');
is(update(redrivePolicy => { %policy, onExpiry => 'delete' }), 'delete, deletes', 'delete');
is(update(retryPolicy => undef), 'delete, deletes', 'another update keeps it');
is(update(redrivePolicy => \%policy), 'unset, moves', 'a new policy resets it');
is(update(redrivePolicy => { %policy, onExpiry => 'deadLetter' }), 'deadLetter, moves',
   'deadLetter');

for my $value ('dead_letter', '', 1, {}) {
    my $response = patch(redrivePolicy => { %policy, onExpiry => $value });

    like("$response->{status} $response->{body}", qr/^400 .*redrivePolicy\.onExpiry/,
         'an invalid value');
}

is(patch(deadLettersOnExpiry => \1)->{status}, 400, 'the effect is read-only');

my ($url, $dead_url) = map { $sqs->call(GetQueueUrl => QueueName => $_)->{QueueUrl} } qw/jobs failed/;
my $arn = $sqs->attributes(QueueUrl => $dead_url)->{QueueArn};
my $redrive = qq({"deadLetterTargetArn":"$arn","maxReceiveCount":4});

sub set_by_sqs {
    my ($text) = @_;

    return $sqs->error(SetQueueAttributes => QueueUrl => $url,
                       Attributes => { RedrivePolicy => $text })
           || current('jobs');
}

is(set_by_sqs($redrive), 'deadLetter, moves', 'SQS keeps it');
unlike(join(' ', %{ $sqs->attributes(QueueUrl => $url) }), qr/expiry/i, 'and does not show it');
ok(!exists $sqs->attributes(QueueUrl => $url)->{''}, 'not even without a name');
is(set_by_sqs(''), 'none, deletes', 'it has no effect while SQS has removed the policy');
is(set_by_sqs($redrive), 'deadLetter, moves', 'and returns with the policy');
is(update(redrivePolicy => undef), 'none, deletes', 'the Queues API removes the policy');
is(set_by_sqs($redrive), 'unset, moves', 'with the setting');

my $cli = NgxQueues::Cli->new(server => $server);
my @flags = qw/--dead-letter-queue failed --max-receive-count 2/;

for my $action (qw/dead-letter delete/) {
    like($cli->ok(qw/queues create/, "c-$action", @flags, '--on-expiry', $action)->{out},
         qr/^On expiry +$action$/m, "queuectl: $action");
}

is(current('c-delete'), 'delete, deletes', 'it is stored');

$cli->ok(qw/queues update c-dead-letter --dead-letter-queue failed --max-receive-count 7/);
is(current('c-dead-letter'), 'deadLetter, moves', 'an update of the count keeps it');
like($cli->ok(qw/queues update c-dead-letter --on-expiry delete/)->{out},
     qr/\b7 receives.*^On expiry +delete$/ms, 'and it can be changed alone');

# Queues that SQS creates delete expired messages, unless they have a retry policy.

sub create_by_sqs {
    my ($name, %attributes) = @_;

    return $sqs->call(CreateQueue => QueueName => $name,
                      Attributes => { RedrivePolicy => $redrive, %attributes })->{QueueUrl};
}

create_by_sqs('as-aws');
is(current('as-aws'), 'unset, deletes', 'a queue of SQS');
$cli->ok(qw/queues update as-aws/, @flags);
is(current('as-aws'), 'delete, deletes', 'queuectl keeps that when it changes the count');

my %retry = (retryPolicy => { delaysSeconds => [5] });
my $subscriptions = $queue->{queues} =~ s/queues$/subscriptions/r;

sub subscribe {
    my ($name, %settings) = @_;
    my $created = expect($queue->client->post($subscriptions, { queueId => $name, state => 'paused',
        target => { url => 'https://hooks.example.com/' }, %settings }), 201);

    return "$subscriptions/$created->{subscription}";
}

create_by_sqs('plain-push');
expect($queue->client->delete(subscribe('plain-push')), 204);
is(current('plain-push'), 'unset, deletes', 'so does a subscription without a retry policy');

my %removals = (
    'by-sqs' => sub {
        $sqs->call(SetQueueAttributes => QueueUrl => $_[0], Attributes => { RetryDelaysSeconds => '' });
    },
    'by-api' => sub {
        expect($queue->client->patch("$queue->{queues}/by-api", { retryPolicy => undef }), 200);
    },
    'push-updated' => sub { expect($queue->client->patch($_[0], { retryPolicy => undef }), 200) },
    'push-deleted' => sub { expect($queue->client->delete($_[0]), 204) },
);

for my $name (sort keys %removals) {
    my $is_pushed = $name =~ /^push/;
    my $created = create_by_sqs($name, MessageRetentionPeriod => '60',
                                $is_pushed ? () : (RetryDelaysSeconds => '5'));
    my $owner = $is_pushed ? subscribe($name, %retry) : $created;

    is(current($name), 'unset, moves', "$name: with a retry policy");
    $removals{$name}->($owner);
    is(current($name), 'unset, moves', "$name: and after its removal");
    $sqs->call(SendMessage => QueueUrl => $created, MessageBody => $name);
}

$server->redis->advance(61);
ok(wait_for { $sqs->attributes(QueueUrl => $dead_url)->{ApproximateNumberOfMessages} == keys %removals },
   'their expired messages are dead-lettered');

update(redrivePolicy => undef);
is($cli->run(qw/queues update jobs/, @$_)->{status}, 2, "usage: @$_")
    for [qw/--on-expiry delete/], [@flags, qw/--on-expiry keep/],
        [@flags, qw/--on-expiry delete --no-dead-letter-queue/];

done_testing;
