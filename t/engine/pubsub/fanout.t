#!/usr/bin/perl

# The fan-out limits count copies after filters, and a filter that matches nothing is free.

use strict;
use warnings;

use FindBin;
use List::Util 'sum0';
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Topics;

NgxQueues::Functions::start();

sub per_customer {
    my ($topic, $count) = @_;

    topic($topic);
    subscribe("$topic$_", $topic, filter => filter([ e => customer => "c$_" ])) for 1 .. $count;

    return;
}

sub for_customers { return map { [ "m$_", customer => "c$_" ] } @_ }

sub publish_within {
    my ($limits, $topic, @messages) = @_;

    return '' . f('topic_publish', $topic, (map { message(@$_) } @messages), $limits);
}

sub commands_of_publish {
    my ($topic) = @_;

    publish($topic, for_customers(1));
    $r->call(qw/CONFIG RESETSTAT/);
    publish($topic, for_customers(1));

    return sum0 $r->call(qw/INFO commandstats/) =~ /:calls=(\d+)/g;
}

per_customer(few => 30);
per_customer(many => 300);

subtest 'a subscription per customer' => sub {
    is(scalar(() = publish(many => for_customers(1 .. 100))), 100, 'a batch of 100');
    is(datas(pull("many$_")), "m$_", "customer $_ gets one") for 1, 100;
    is(datas(pull('many101')), '', 'others get none');
    is(commands_of_publish('many'), commands_of_publish('few'),
       'ten times the subscriptions cost the same commands');
};

subtest 'real copies' => sub {
    per_customer(t => 3);
    subscribe('all', 't');
    snapshot('n00000000001', 'of-t1', 't1');

    # Three copies of the first message, and two of the second.

    my @messages = for_customers(1, 2);
    my $bytes = 5 * length((message(@{ $messages[0] }))[0]);

    like(publish_within("4 $bytes", t => @messages),
         qr/^QUEUES LIMIT .* would store 5 messages, .* limit of 4 messages/, 'one too many');
    like(publish_within('5 ' . ($bytes - 1), t => @messages),
         qr/^QUEUES LIMIT .* would store $bytes bytes/, 'one byte too many');
    is(datas(map { pull($_) } qw/all t1 t2/), '', 'a rejected publish stores nothing');
    like(publish_within("5 $bytes", t => @messages), qr/^\d+-\d+$/, 'at both limits');
    is(datas(map { pull($_) } qw/all t1 t2 t3/), 'm1 m2 m1 m2', 'the copies');
};

subtest 'the work of filters' => sub {
    my @messages = for_customers(('none') x 4);

    like(publish_within('12 1000000', many => @messages), qr/^\d+-\d+$/, 'at its limit');
    like(publish_within('11 1000000', many => @messages),
         qr/^QUEUES LIMIT .* 1200 steps, .* limit of 1100 .* at most 3 messages/, 'above it');
};

sound('all is well');

done_testing();
