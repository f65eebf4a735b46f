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

my $server = NgxQueues::Server->new(%options);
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

update(redrivePolicy => undef);
is($cli->run(qw/queues update jobs/, @$_)->{status}, 2, "usage: @$_")
    for [qw/--on-expiry delete/], [@flags, qw/--on-expiry keep/],
        [@flags, qw/--on-expiry delete --no-dead-letter-queue/];

done_testing;
