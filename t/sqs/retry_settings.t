#!/usr/bin/perl

# The attributes RetryDelaysSeconds and Paused.

use strict;
use warnings;

use Test::More;

use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options(
    operator => 'queues.pause o/p/json',
    deployer => 'queues.create,queues.update *',
));
my $sqs;

sub stored {
    my (@queue) = @_;
    my $all = $sqs->attributes(@queue);

    return { map { $_ => $all->{$_} } grep { /^(?:Retry|Paused)/ } keys %$all };
}

sub change {
    my ($client, $name, %attributes) = @_;

    return $client->call(SetQueueAttributes => QueueUrl => $name,
                         Attributes => \%attributes)->{message} // 'ok';
}

sub create {
    my ($client, $name, %attributes) = @_;

    return $client->call(CreateQueue => QueueName => $name,
                         Attributes => \%attributes)->{message} // 'ok';
}

for my $protocol (qw/json query/) {
    $sqs = NgxQueues::Sqs->new($server, protocol => $protocol);

    my %both = (RetryDelaysSeconds => '5,60,300', Paused => 'true');
    my @queue = $sqs->queue($protocol, %both);
    my $queue = $server->client->get("/v1/organizations/o/projects/p/queues/$protocol");

    is_deeply(stored(@queue), \%both, "$protocol: both are stored");
    is_deeply([@{ $queue->{json} }{qw/retryPolicy state/}],
              [{ delaysSeconds => [5, 60, 300] }, 'paused'], 'the Queues API has them');

    is(create($sqs, $protocol, %$_), 'ok', 'a repeated create succeeds')
        for {}, { VisibilityTimeout => 30 }, \%both;
    like(create($sqs, $protocol, @$_), qr/different value for attribute $_->[0]/,
         "but not with another $_->[0]")
        for [Paused => 'false'], [RetryDelaysSeconds => '5'], [RetryDelaysSeconds => ''];

    like(change($sqs, $protocol, RetryDelaysSeconds => $_),
         qr/^RetryDelaysSeconds must be empty, or 1 to 20 integers from 1 to 86400/,
         "\"$_\" is rejected")
        for '0', '86401', '5,,6', '5,', ',', '5, 60', '5 410', '5s', '-1', '1.5',
            '1,' x 20 . '1';
    like(change($sqs, $protocol, Paused => $_, RetryDelaysSeconds => 1),
         qr/^Paused must be/, "Paused=$_ is rejected") for '', '1';
    change($sqs, $protocol, DelaySeconds => 1);
    is_deeply(stored(@queue), \%both, 'none of that changes them');

    change($sqs, $protocol, Paused => 'False', RetryDelaysSeconds => '86400');
    is_deeply(stored(@queue), { RetryDelaysSeconds => 86_400 }, 'they are changed');
    change($sqs, $protocol, RetryDelaysSeconds => '');
    is_deeply(stored(@queue), {}, 'and are returned only while they are set');
}

subtest 'permissions' => sub {
    my ($operator, $deployer) = map { NgxQueues::Sqs->new($server, id => $_) }
                                qw/operator deployer/;
    my $pause = qr/lacks the permission queues\.pause/;

    like(change($deployer, 'json', Paused => $_), $pause, "Paused=$_") for qw/true false/;
    like(change($deployer, 'json', Paused => 'true', DelaySeconds => 2), $pause,
         'among other attributes');
    like(create($deployer, 'new', Paused => 'true'), $pause, 'in a new queue');
    is(create($deployer, 'new', Paused => 'false'), 'ok', 'unless it is the default');
    is(change($deployer, 'new', RetryDelaysSeconds => 5), 'ok', 'a policy is an update');

    like(change($operator, 'json', Paused => 'true', DelaySeconds => 2),
         qr/lacks the permission queues\.update/, 'queues.pause allows nothing else');
    like(change($operator, 'query', Paused => 'true'), $pause, 'and no other queue');
    is_deeply(stored(QueueUrl => 'json'), {}, 'nothing was changed');
    is($operator->error(GetQueueUrl => QueueName => 'json'), '', 'it finds the URL');
    is(change($operator, 'json', Paused => 'true'), 'ok', 'and pauses');
    is_deeply(stored(QueueUrl => 'json'), { Paused => 'true' }, 'the queue');
};

subtest 'retries that outlast the retention are logged' => sub {
    create($sqs, 'brief', RetryDelaysSeconds => '30,30', MessageRetentionPeriod => 60);
    change($sqs, 'brief', @$_)
        for [Paused => 'true'], [MessageRetentionPeriod => 100],
            [RetryDelaysSeconds => '30,40'], [MessageRetentionPeriod => 70],
            [RetryDelaysSeconds => '80'],
            [RedrivePolicy => '{"maxReceiveCount":3,"deadLetterTargetArn":'
                              . '"arn:aws:sqs:us-east-1:000000000000:new"}'];

    is(join(' ', $server->error_log
                 =~ /\[warn\].* "o.p.brief" .* take (\d+) seconds, .* after (\d+)/g),
       '60 60 70 70 80 70 160 70', 'after each request that causes it');
};

subtest 'the delays of a queue with a subscription' => sub {
    create($sqs, 'pushed');
    $server->client->post('/v1/organizations/o/projects/p/subscriptions',
        { queueId => 'pushed', state => 'paused', target => { url => 'https://hooks.example.com/' } });
    change($sqs, 'pushed', RetryDelaysSeconds => '60');
    is_deeply($server->client->get('/v1/organizations/o/projects/p/queues/pushed')->{json}{retryPolicy},
              { delaysSeconds => [60] }, 'are stored');
    unlike($server->error_log, qr/"o.p.pushed"/, 'without a warning');
};

$server->finish(allow => [qr/outlasts its retention/]);

done_testing;
