#!/usr/bin/perl

# Ordering: of one key the messages come in the order in which they were
# published, and one that comes again has the later ones of its key come after
# it; keys do not wait for one another.

use strict;
use warnings;
use utf8;

use Test::More;

use NgxQueues::Pubsub;
use NgxQueues::Seed;
use NgxQueues::Wait;

my $s = NgxQueues::Pubsub::server(workers => 2, redis => { clock => 1 });
my $p = NgxQueues::Pubsub->new($s);

sub data { NgxQueues::Pubsub::data(@_) }

sub keyed { NgxQueues::Pubsub::keyed(@_) }

# messages of a key, and their data

sub of {
    my ($key, @m) = @_;

    return data(grep { ($_->{message}{orderingKey} // '') eq $key } @m);
}

# what one who acknowledges all of it gets, key by key

sub drain {
    my ($sub) = @_;

    my @all;

    while (my @m = $p->pull($sub, 10)) {
        $p->ack($sub, @m);
        push @all, @m;
    }

    return @all;
}

$p->topic('topic');
$p->sub('mine', 'topic', enableMessageOrdering => \1, ackDeadlineSeconds => 600);
$p->sub('loose', 'topic');

is($p->get('subscriptions', 'mine')->{json}{enableMessageOrdering}, 1, 'ordered');

# three keys, and none

$p->publish('topic', map { my $n = $_; map { keyed($_, "$_$n") } qw/a b c/ } 1 .. 30);
$p->publish('topic', map { "x$_" } 1 .. 10);

my @all = drain('mine');

for my $k (qw/a b c/) {
    is(of($k, @all), join(' ', map { "$k$_" } 1 .. 30), "key $k");
}

is(of('', @all), join(' ', map { "x$_" } 1 .. 10), 'without a key');
is(scalar(drain('loose')), 100, 'a subscription that does not care');

# while a message of a key is out, none of the key comes

$p->publish('topic', map { keyed('a', $_) } 1 .. 5);
$p->publish('topic', keyed('b', 'b1'), 'x');

my @m = $p->pull('mine', 1);

is(data(@m), '1', 'the first one');

my @others = $p->pull('mine', 100);

is(join(' ', sort map { data($_) } @others), 'b1 x', 'others flow');
is(scalar $p->pull('mine', 100), 0, 'of that key nothing');
$p->publish('topic', keyed('a', '6'));
is(scalar $p->pull('mine', 100), 0, 'nor what is new');
$p->ack('mine', @others, @m);
is(data(drain('mine')), '2 3 4 5 6', 'then the rest');

# a nack has it come again, before the later ones

$p->publish('topic', map { keyed('n', $_) } 1 .. 6);
@m = $p->pull('mine', 3);
is(data(@m), '1 2 3', 'three in one pull');
$p->ack('mine', @m[0, 2]);
$p->modify('mine', 0, $m[1]);
is(data(drain('mine')), '2 3 4 5 6', 'the nacked one and all later ones');

# Publishes 1 to 4 with one key, and pulls them.

sub four {
    my ($sub, $topic) = @_;

    $p->publish($topic, map { keyed('k', $_) } 1 .. 4);

    return $p->pull($sub, 4);
}

sub counts {
    return $s->client->get($p->path('subscriptions', shift, 'counts'))->{json};
}

@m = four('mine', 'topic');
$p->ack('mine', $_) for reverse @m;
is(counts('mine')->{counts}{$_}, 0, "acks in reverse order leave nothing $_")
    for qw/visible inFlight/;

@m = four('mine', 'topic');
$p->modify('mine', 0, $m[1]);
$p->ack('mine', @m[0, 2, 3]);
$p->modify('mine', 600, @m[2, 3]);
is(data(drain('mine')), '2 3 4', 'acks after the nack, and a late extension');

# Google's clients extend a lease on receipt, which a fast handler's ack overtakes.

for my $seconds (600, 0) {
    my $name = "late$seconds";

    $p->topic($name);
    $p->sub($name, $name, enableMessageOrdering => \1, ackDeadlineSeconds => 600,
            retryPolicy => { minimumBackoff => '600s' });
    @m = four($name, $name);
    $p->publish($name, keyed('k', 5));
    $p->ack($name, @m[1 .. 3]);
    $p->modify($name, $seconds, @m[1 .. 3]);
    is(counts($name)->{counts}{inFlight}, 1, "deadline $seconds after an ack leases nothing");
    $p->ack($name, $m[0]);
    is(data(drain($name)), '5', 'and does not block the key');
}

@m = four('mine', 'topic');
$p->ack('mine', @m[0, 2]);
$p->modify('mine', 0, @m[1, 3]);

my @alone = $p->pull('mine', 1);

$p->ack('mine', $m[3]);
$p->ack('mine', @alone);
is(data(@alone, drain('mine')), '2 3 4', 'a redelivery cancels earlier ack ids');

@m = four('mine', 'topic');
$p->ack('mine', @m[0, 2, 3]);
$p->modify('mine', 60, $m[1]);
$s->redis->advance(61);
@m = $p->pull('mine', 10);
$p->ack('mine', @m);
is(data(@m), '2 3 4', 'acknowledged messages follow an expired one');

$p->topic($_) for qw/poison dead once/;
$p->sub('dead', 'dead');
$p->sub('poison', 'poison', enableMessageOrdering => \1, deadLetterPolicy =>
        { deadLetterTopic => 'dead' });
@m = four('poison', 'poison');
$p->ack('poison', shift @m);

for my $attempt (1 .. 5) {
    is(join(' ', map { $_->{deliveryAttempt} } @m), "$attempt 1 1",
       "attempt $attempt counts only for the nacked message");
    $p->ack('poison', @m[1, 2]);
    $p->modify('poison', 600, @m);
    $p->modify('poison', 0, $m[0]);
    @m = $p->pull('poison', 10);
}

is(counts('poison')->{counts}{inFlight}, 0, 'no lease outlasts the dead letter');
is(data(@m), '', 'the acks take effect after the dead letter');
is(data(drain('dead')), '2', 'which is the only one');
is(counts('poison')->{totals}{acknowledged}, 3, 'and they are counted');

# The reasons with which exactly-once delivery rejects the acks of messages.

sub rejected {
    my @ids = map { $_->{ackId} } @_;
    my $error = $p->call('once', 'acknowledge', { ackIds => \@ids })->{json}{error};

    return join ' ', map { $error->{details}[0]{metadata}{$_} // 'none' } @ids;
}

my $unordered = 'TRANSIENT_FAILURE_UNORDERED_ACK_ID';

$p->sub('once', 'once', enableMessageOrdering => \1, ackDeadlineSeconds => 600,
        enableExactlyOnceDelivery => \1);
@m = four('once', 'once');
is(rejected(@m[0, 2, 3]), "none $unordered $unordered", 'early acks are rejected');
is(rejected($m[1]), 'none', 'the missing ack');
is(scalar $p->pull('once', 10), 0, 'the others are still leased');
is(rejected(@m[2, 3]), 'none none', 'and their retry succeeds');

@m = four('once', 'once');
rejected(@m[1 .. 3]);
is(rejected($_), 'none', 'after the missing ack, retries succeed in any order')
    for @m[0, 3, 1];
$p->modify('once', 0, $m[2]);
is(data(drain('once')), '', 'an ack before a confirmed one holds without a retry');

$p->sub('expiring', 'poison', enableMessageOrdering => \1, ackDeadlineSeconds => 600,
        enableExactlyOnceDelivery => \1, deadLetterPolicy => { deadLetterTopic => 'dead' });
@m = four('expiring', 'poison');
$p->ack('expiring', shift @m);

for my $attempt (1 .. 5) {
    is(join(' ', map { $_->{deliveryAttempt} } @m), "$attempt 1 1",
       "attempt $attempt counts only for the message without an ack");
    $p->call('expiring', 'acknowledge', { ackIds => [map { $_->{ackId} } @m[1, 2]] });
    $p->modify('expiring', 0, @m);
    @m = $p->pull('expiring', 10);
}

is(data(@m), '3 4', 'leases that end together spare the acknowledged messages');
is(data(drain('dead')), '2', 'and dead-letter the other one');

@m = four('once', 'once');
rejected(@m[0, 2]);
$p->modify('once', 0, $m[1]);
is(scalar $p->pull('once', 10), 0, 'a message in progress delays the redelivery');
is(rejected($m[3]), $unordered, 'an ack after the nack is not confirmed');
is(rejected($m[2]), 'PERMANENT_FAILURE_INVALID_ACK_ID', 'nor is a retry');
is(data(drain('once')), '2 3 4', 'unconfirmed acks do not delay it');

$p->publish('topic', map { keyed('n', $_) } 1 .. 4);
@m = $p->pull('mine', 3);
$p->modify('mine', 0, @m);
is(data(drain('mine')), '1 2 3 4', 'all of them nacked');

# the end of a deadline

$p->publish('topic', map { keyed('e', $_) } 1 .. 4);
@m = $p->pull('mine', 2);
$p->modify('mine', 60, @m);
$s->redis->advance(61);

my @again = $p->pull('mine', 10);

$p->ack('mine', @again);
is(data(@again, drain('mine')), '1 2 3 4', 'after the end of a deadline');

# keys of any text

my @keys = ('', ' ', 'k:1', 'm5-0', 'с ключом 😀', "\0", 'a' x 1024, '{x}', '%41');

for my $n (1 .. 3) {
    $p->publish('topic', map { length $keys[$_] ? keyed($keys[$_], "$_.$n")
                                            : "$_.$n" } 0 .. $#keys);
}

@all = drain('mine');

for my $i (0 .. $#keys) {
    is(of($keys[$i], @all), "$i.1 $i.2 $i.3", "key $i");
}

# many at once: pulls of two workers, acks and nacks, and each key in its order

my @clients = map { $s->client } 1 .. 8;
my $path = $p->path('subscriptions', 'mine', 'pull');
my $body = { maxMessages => 7, returnImmediately => \1 };
my (%last, %seen, $wrong);
my $sent = 0;

for my $n (1 .. 40) {
    $p->publish('topic', map { keyed("k$_", $n) } 1 .. 10);
    $sent += 10;
}

wait_for {
    my @h = map { $_->start(POST => $path, $body) } @clients;

    for my $r ($clients[0]->wait_all(\@h, 40)) {
        my %nacked;

        for my $m (@{ ($r->{json} || {})->{receivedMessages} || [] }) {
            my $k = $m->{message}{orderingKey};
            my $n = data($m);

            if ($nacked{$k} || rand() < 0.2) {
                $nacked{$k} = 1;
                $p->modify('mine', 0, $m);
                next;
            }

            $wrong++ if $n != ($last{$k} // 0) + 1;
            $last{$k} = $n;
            $seen{"$k $n"}++;
            $p->ack('mine', $m);
        }
    }

    keys %seen == $sent
} 60;

is(scalar keys %seen, $sent, 'all have come');
ok(!$wrong, 'each key in its order');
is(scalar(grep { $_ != 1 } values %seen), 0, 'once');

$s->finish;

done_testing;
