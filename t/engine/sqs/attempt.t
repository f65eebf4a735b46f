#!/usr/bin/perl

# ReceiveRequestAttemptId.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

my $next_token = 0;

# Returns the token that holds the messages, and their bodies.

sub attempt {
    my ($queue, $id, $timeout) = @_;

    my $reply = f('sqs_receive', "q$queue", 3, $timeout // '', 0, ++$next_token,
                  $id);

    return $reply->[0], join ' ', map { /"(\w+)"/ } @$reply;
}

sub filled {
    my ($name, %settings) = @_;

    my $queue = create($name, kind => 'fifo', vt => 200, %settings);

    put_fifo($queue, 'a', qw/one two/);
    put_fifo($queue, 'b', 'three');

    return $queue;
}

subtest 'a retry returns the same delivery' => sub {
    my $queue = filled('retry');
    my @first = attempt($queue, 'id');

    is($first[1], 'one two three', 'the first attempt');
    is((attempt($queue, 'other'))[1], '', 'another id gets nothing');
    is($r->call('EXISTS', key('ra', $queue, 'other')), 0, 'and is not stored');
    is_deeply([ attempt($queue, 'id', 3600) ], \@first, "retry $_") for 1, 2;
    cmp_ok($r->call('TTL', key('ra', $queue, 'id')), '<=', 300,
           'the record lasts 5 minutes at most');

    advance(300);
    is(join(' ', map { $_->{count} } peek($queue, 'f')), '1 1 1',
       'the timeout restarts, and the receive counts stay');

    advance(3600);

    my @second = attempt($queue, 'again');

    is($second[1], 'one two three', 'a redelivery');
    is_deeply([ attempt($queue, 'again') ], \@second, 'can be retried too');
    is(f('ack', $queue, 1, $second[0], '1:1 1:2 2:1'), '111', 'handles work');
};

# The visibility timeout is shorter than the life of the attempt's record.

my %changes = (
    'an ack' => sub { ack($_[0], 1, '2:1', $_[1]) },
    'a release' => sub { visibility($_[0], 1, '1:2', $_[1], 0) },
    'a timeout' => sub { advance(200) },
    'another receive' => sub { advance(200); take_fifo($_[0], 3) },
    'a purge' => sub { f('sqs_purge', "q$_[0]") },
    'expiry' => sub { retention($_[0], 0) },
    'a pause' => sub { f('queue_update', "q$_[0]", pa => 1) },
    'a release into a retry delay' => sub {
        f('queue_update', "q$_[0]", rp => 60);
        visibility($_[0], 1, '1:2', $_[1], 0);
    },
);

for my $change (sort keys %changes) {
    my $queue = filled($change);

    $changes{$change}->($queue, attempt($queue, 'id'));

    my ($token) = attempt($queue, 'id');

    is($token, $next_token, "after $change, a retry is a new receive");
}

is((attempt(filled('zero', vt => 0), 'id'))[1], 'one two three', 'timeout 0');

my $with_policy = filled('policy', rp => 60);
my @first = attempt($with_policy, 'id');

is_deeply([ attempt($with_policy, 'id') ], \@first, 'a retry policy allows a retry');

my $standard = create('standard');

put($standard, '', 1 .. 4);
attempt($standard, 'id');
is((attempt($standard, 'id'))[1], '4', 'a standard queue ignores the id');

sound('the store is consistent');

done_testing;
