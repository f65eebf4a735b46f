#!/usr/bin/perl

# Waiting receives: whoever makes a message receivable, the answer comes at
# once; the end of a wait; the order of those who wait.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'time';

use NgxQueues::Idle;
use NgxQueues::Process 'slurp';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $s = NgxQueues::Server->new(workers => 2);
my $node = NgxQueues::Server->new(node_of => $s);

my $c = $s->client;
my $q = NgxQueues::Queue->new($s, visibilityTimeoutSeconds => 60);

# a parked receive answers with the body, at this moment (now: undef)

sub woken {
    my ($h, $body, $at, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    responses_within(defined $at ? 1.5 : 0.5, $h);

    my @m = @{ $h->result->{json}{messages} || [] };

    is(join(' ', map { $_->{body} } @m), $body, $name)
        or diag(explain($h->result));
    cmp_ok(time, '>', $at - 0.05, "$name: and not before") if defined $at;
    is($q->ack(@m), join(' ', ('ok') x @m), "$name: ack") if @m;

    return @m;
}

# by a send: the worker of the waiter and another one (the kernel chooses one
# for each connection: with so many of them both come), and another node

for my $n (1 .. 12) {
    my $h = $q->park(fresh => 1);

    $q->parked;
    $q->send({ at => $s->client }, "m$n");
    woken($h, "m$n", undef, "a send, connection $n");
}

my $h = $q->park;

$q->parked;
$q->send({ at => $node->client }, 'node');
woken($h, 'node', undef, 'a send through another node');

my $back = $q->park(at => $node->client);

$q->parked;
$q->send('back');
woken($back, 'back', undef, 'and the other way round');

# by the end of a visibility timeout, with no other traffic

$q->send('expires');

my $begin = time;
my ($m) = $q->receive(visibilityTimeoutSeconds => 1);

$h = $q->park;
($m) = woken($h, 'expires', $begin + 1, 'the end of visibility');
is($m->{receiveCount}, 2, 'received twice');

# by a release, by an extension that is shorter than the time was

$q->send('released');
($m) = $q->receive;
$h = $q->park;
$q->parked;
is($q->visibility(0, $m), 'ok', 'release');
woken($h, 'released', undef, 'a release');

$q->send('shortened');
($m) = $q->receive;
$h = $q->park;
$q->parked;
$begin = time;
is($q->visibility(1, $m), 'ok', 'an end that comes earlier');
woken($h, 'shortened', $begin + 1, 'the earlier end');

# by a delayed message, sent before and while the receive waits

$begin = time;
$q->send({ body => 'delayed', delaySeconds => 1 });
$h = $q->park;
woken($h, 'delayed', $begin + 1, 'the end of a delay');

$h = $q->park;
$q->parked;
$begin = time;
$q->send({ body => 'later', delaySeconds => 2 },
         { body => 'sooner', delaySeconds => 1 });
woken($h, 'sooner', $begin + 1, 'of the shorter of two delays');
woken($q->park, 'later', $begin + 2, 'and then of the longer one');

# the wait ends: at its time, with an empty list; also where nginx' timeouts
# are shorter, by HTTP/1.0, and where the queue says how long

# On a node of its own, because keepalive_timeout can close a connection just as
# the client uses it again.

my $impatient = NgxQueues::Server->new(node_of => $s, server =>
    'send_timeout 1s; keepalive_timeout 1s; client_header_timeout 1s;'
    . ' client_body_timeout 1s; lingering_timeout 1s;');
my ($worker) = $impatient->worker_pids;
my @ending;

# The requests are complete before the worker starts their timeouts.

kill STOP => $worker;
wait_for { slurp("/proc/$worker/stat") =~ /\) T / };

for my $how ('', 'HTTP/1.0', 'queue') {
    my $own = NgxQueues::Queue->new($s,
                                    receiveWaitSeconds => $how ? 2 : 0);
    my $body = $how eq '' ? '{"waitSeconds":2}' : '{}';
    my $version = $how eq 'HTTP/1.0' ? $how : 'HTTP/1.1';

    push @ending, $impatient->client->start(POST => '', undef, raw => 'POST '
        . $own->path('/messages/receive') . " $version\r\nHost: a\r\n"
        . 'Authorization: Bearer ' . $s->key . "\r\nContent-Length: "
        . length($body) . "\r\n\r\n$body");
}

kill CONT => $worker;

while (my @open = grep { !$_->{done} } @ending) {
    within_idle { $c->wait_any(\@open, 0.003) } 2.5 or last;
}

for my $r ($c->wait_all(\@ending, 0)) {
    is($r->{body}, '{"messages":[]}', 'the end of a wait');
    cmp_ok($r->{time}, '>=', 1.99, 'not before');
}

$impatient->finish;

my $patient = NgxQueues::Queue->new($s, receiveWaitSeconds => 20);

is((responses_within(0.5, $patient->park(waitSeconds => 0)))[0]{status}, 200,
   'waitSeconds 0 overrides the queue setting');

# a deleted queue

my $gone = NgxQueues::Queue->new($s);
my $calls = $gone->calls;
my @h = map { $gone->park(fresh => 1) } 1 .. 4;

$gone->parked;
wait_for { $gone->calls >= $calls + 4 };
is($c->delete($gone->path)->{status}, 204, 'delete');
is(join(' ', map { $_->{status} . $_->{json}{error} } $c->wait_all(\@h, 10)),
   join(' ', ('404queue_not_found') x 4), 'who waits for it is told');

# a queue that has the name of the deleted one is another one

my $name = $gone->name;

$gone = NgxQueues::Queue->new($s, name => $name);
$gone->send('new');
is(($gone->receive)[0]{body}, 'new', 'its name lives on');

# an update of the retention, a purge, an ack wake nobody wrongly

$h = $gone->park(waitSeconds => 1);
$gone->parked;
is($c->post($gone->path('/purge'))->{status}, 202, 'purge');
is($c->patch($gone->path, { retentionSeconds => 60 })->{status}, 200, 'update');
is(($c->wait_all([$h]))[0]{body}, '{"messages":[]}', 'still an empty end');

# many in turns: none waits to its end where a message is there (the look at
# the queue and the wait have no gap between them)

my $race = NgxQueues::Queue->new($s, visibilityTimeoutSeconds => 600);

for my $n (1 .. 500) {
    my $h = $race->park;

    $race->send({ at => $n % 2 ? $c : $node->client }, "r$n");
    responses_within(0.5, $h);
    last if !@{ $h->result->{json}{messages} || [] };
}

is($race->counts, '0 500 0', 'no send is missed');

$node->finish;
$s->finish;

done_testing;
