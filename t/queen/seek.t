#!/usr/bin/perl

# A seek of all partitions: to a future time, and the status of the messages that it passes.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Queen;

my $server = NgxQueues::Queen::server(redis => { clock => 1 });
my $queen = NgxQueues::Queen->new($server);
my $clock = $server->redis->clock;

sub time_in { return strftime('%FT%TZ', gmtime $clock->now + $_[0]) }
sub seek_to { return expect($queen->post("consumer-groups/$_[1]/queues/$_[0]/seek", $_[2]), 200) }
sub push_to { return $queen->push(shift, map { { partition => substr($_, 0, 1), payload => $_ } } @_) }

sub consume {
    my ($log, $group, %query) = @_;

    return join ' ', sort map { $_->{data} }
        $queen->messages($log, consumerGroup => $group, batch => 100, partitions => 10,
                         autoAck => 'true', %query);
}

sub statuses {
    my ($log) = @_;

    my $list = expect($queen->get('messages', queue => $log, from => time_in(-86400),
                                  to => time_in(86400)), 200);

    return join ' ', sort map { "$_->{data}:$_->{status}" } @{ $list->{messages} };
}

subtest 'a future time is the end' => sub {
    push_to(future => qw/a1 b1/);
    seek_to(future => g => { timestamp => time_in(3600) });
    push_to(future => qw/a2 c1/);
    is(expect($queen->get('consumer-groups'), 200)->[0]{totalLag}, 2, 'later messages are lag');
    is(statuses('future'), 'a1:completed a2:pending b1:completed c1:pending', 'and pending');
    is(consume(future => 'g'), 'a2 c1', 'and are delivered');

    is(consume(future => 'later', subscriptionFrom => time_in(3600)), '', 'subscriptionFrom');
    push_to(future => 'a3');
    is(consume(future => 'later'), '', 'still waits for its time');
};

for my $group ('g', '__QUEUE_MODE__') {
    subtest "$group: consumed messages stay completed" => sub {
        my $log = "of-$group";
        my $pending = sub {
            join ' ', map { $_->{stats}{pending} } sort { $a->{name} cmp $b->{name} }
                @{ expect($queen->get("resources/queues/$log"), 200)->{partitions} };
        };

        push_to($log => qw/a1 b1/);
        is(consume($log => $group), 'a1 b1', 'consumed');
        seek_to($log => $group => { toEnd => \1 });
        push_to($log => 'a2');
        is(statuses($log), 'a1:completed a2:pending b1:completed', 'after a seek to the end');
        is($pending->(), '1 0', 'also in the partitions') if $group ne 'g';

        seek_to($log => $group => { timestamp => time_in(-3600) });
        is(statuses($log), 'a1:pending a2:pending b1:pending', 'until a seek back');
        is($pending->(), '2 1', 'also in the partitions') if $group ne 'g';
    };
}

$server->finish;

done_testing;
