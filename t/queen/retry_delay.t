#!/usr/bin/perl

# An explicit retryDelay holds a partition back after a failed ack.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'time';

use NgxQueues::Idle;
use NgxQueues::Queen;

use constant HOUR => 3_600_000;

my $server = NgxQueues::Queen::server();
my $queen = NgxQueues::Queen->new($server);

sub popped { NgxQueues::Queen::data($queen->messages(@_, autoAck => 1)) }
sub options { $queen->get("resources/queues/$_[0]")->{json}{options} }

# Nacks the first of two new messages, and returns it.
sub nack {
    my ($queue, $status) = @_;

    $queen->post("consumer-groups/__QUEUE_MODE__/queues/$queue/seek",
                 { toEnd => JSON::PP::true });
    $queen->push($queue, 1, 2);

    my ($message) = $queen->messages($queue);

    $queen->ack([$message], $status // 'failed');

    return $message;
}

sub waits { nack(@_); return popped($_[0]) eq '' }

ok(!waits('default'), 'a queue created by a push does not wait');
$queen->configure('default', %{ options('default') });
ok(!waits('default'), 'nor after its options are written back');
$queen->configure('default', %{ options('default') }, leaseTime => 9);
ok(!waits('default'), 'with another option changed');
is($queen->configure('default', retryDelay => 1000)->{options}{effectiveRetryDelay},
   1000, 'an explicit value takes effect, even if it is the reported one');
$queen->configure('default', %{ options('default') }, retryDelay => HOUR);
$queen->configure('default', %{ options('default') });
ok(waits('default'), 'writing the options back keeps a delay');
$queen->configure('default');
ok(waits('default'), 'and so does omitting the option');
$queen->configure('default', mode => 'replace');
ok(!waits('default'), 'except with the mode "replace"');
$queen->configure('default', retryDelay => HOUR);
$queen->configure('default', retryDelay => undef);
ok(!waits('default'), 'null removes it');
$queen->configure('default', leaseTime => 9);
ok(!waits('default'), 'another option does not start it');
$queen->configure('default', %{ options('default') }, retryDelay => HOUR);
ok(waits('default'), 'a changed value among all options takes effect');
$queen->configure('default', %{ options('default') }, retryDelay => 0);
ok(!waits('default'), '0 removes it');

is($queen->post('configure', '{"queue":"float","retryDelay":1.0001e3}')
         ->{json}{options}{effectiveRetryDelay}, 1001, 'fractions are rounded up');

$queen->configure('slow', retryDelay => HOUR);
ok(!waits('slow', $_), "$_ does not wait") for qw(retry dlq);

my $failed = nack('slow');

$queen->push('slow', 3, { partition => 'other', payload => 4 });
is(popped('slow', batch => 9, partitions => 9), 4,
   'only the partition of the failed message waits');
is(popped('slow', partition => 'Default'), '', 'also for a pop that names it');
is(popped('slow', partition => 'Default', consumerGroup => 'g'), 1,
   'other groups do not wait');

my $path = "messages/$failed->{partitionId}/$failed->{transactionId}";

is($queen->get($path)->{json}{status}, 'pending', 'the delay is not a lease');
is($queen->get('resources/queues/slow')->{json}{partitions}[0]{leasedUntil}, undef,
   'nor is it in the partition list');

$queen->ack([$failed], 'completed', leaseId => undef);

my ($next) = $queen->messages('slow');

is($next->{data}, 2, 'completing the message ends the delay');
ok($queen->post('transaction', { operations => [
       { %$next{qw(transactionId partitionId)}, type => 'ack', status => 'failed' }
   ] })->{json}{success}, 'a failed ack in a transaction');
is(popped('slow'), '', 'waits too');

$queen->post('consumer-groups/__QUEUE_MODE__/queues/slow/partitions/Default/seek',
             { timestamp => '2000-01-01' });
is(popped('slow'), 1, 'a seek ends the delay');

$queen->configure('last', retryDelay => HOUR, retryLimit => 0);
nack('last');
is(popped('last'), 2, 'the message after a dead letter does not wait');

# The polls start while the partition is leased for five minutes.

$queen->configure('poll', retryDelay => 300);
$queen->push('poll', 1);

my @leased = $queen->messages('poll');

for my $options ([], [partition => 'Default']) {
    my $poll = $queen->park('poll', @$options, timeout => 20_000,
                            at => $server->client);

    sleep_idle(0.1);

    my $start = time;

    $queen->ack(\@leased, 'failed');

    my ($response) = responses_within(2, $poll);

    @leased = @{ $response->{json}{messages} // [] };
    is(NgxQueues::Queen::data(@leased), 1, "a waiting poll gets the retry: @$options");
    cmp_ok(time - $start, '>', 0.299, 'after the delay');
}

$server->finish;

done_testing;
