#!/usr/bin/perl

# A Redis that is there and cannot be used for a while: it loads its file, or
# wants another password. 503 in the meantime, waits go on, few attempts to
# connect and few lines in the log, and nginx comes back by itself.

use strict;
use warnings;

use Test::More;
use Time::HiRes qw/sleep time/;

use NgxQueues::Idle;
use NgxQueues::Metrics;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(aof => 1);
my $s = NgxQueues::Server->new(redis => $redis, workers => 2,
    server => 'location = /status { stub_status; }'
              . ' location = /metrics { queues_metrics; queues_auth off; }');
my $c = $s->client;
my $q = NgxQueues::Queue->new($s, client => $c,
                              visibilityTimeoutSeconds => 60);

sub unavailable {
    my ($r, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    is("$r->{status} " . ($r->{json}{error} // $r->{error} // '')
       . ($r->{headers}{'retry-after'} // ''), '503 unavailable1', $name);
}

sub returns {
    my ($name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    ok(within_idle(sub {
        4 == (() = $redis->cli(qw/CLIENT LIST/) =~ /name=ngx_queues-/g)
    }, 2), "$name: the links are back");
    ok(wait_for(sub {
        30 == grep { $_->{status} == 200 } $c->wait_all([map {
            $c->start(GET => $q->{queues}, undef, fresh => $_ > 2)
        } 1 .. 30])
    }), "$name: and what they are for");
}

# lines of the links in the log from a place on

sub lines_of {
    my ($from) = @_;

    return grep { /\[(?:error|warn)\]/ && !/Redis request failed/ }
        split /\n/, substr $s->error_log, $from;
}

sub connections {
    $c->get('/status', close => 1)->{body} =~ /Active connections: (\d+)/
        ? $1 : 0
}

my $before = connections();

# 300 receives wait; Redis dies, and takes its time to load what it has. It
# loads keys as slowly as it is told, and a queue has few: so it gets more

my $admin = $redis->client;

sub accepted {
    return ($admin->call(qw/INFO stats/) =~ /^total_connections_received:(\d+)/m)[0];
}

$admin->call('EVAL', 'for i = 1, 3000 do redis.call("SET", "key" .. i, ARGV[1]) end',
             0, 'x' x 1024);
$admin->call(qw/CONFIG SET rdbcompression no/);
$admin->call('BGREWRITEAOF');
wait_for {
    $redis->cli(qw/INFO persistence/) =~ /aof_rewrite_in_progress:0/
    && $redis->cli(qw/INFO persistence/) =~ /aof_rewrite_scheduled:0/
};
$q->send(map { "before $_" } 1 .. 10);

my ($done, @rest) = $q->receive(maxMessages => 2);

is($q->ack($done), 'ok', 'one is acknowledged');
$redis->written;

my $other = NgxQueues::Queue->new($s, client => $c, name => 'other');
my @parked = map { $other->park(fresh => 1, waitSeconds => 20) } 1 .. 300;

# A receive whose first call is still in progress would get 503 instead.

ok(NgxQueues::Metrics->new($c)->is('queues_parked_requests', 300), 'all wait');

my $from = length $s->error_log;

$redis->kill;
$redis->start(qw/--key-load-delay 20000 --loading-process-events-interval-bytes
                 1024/);
is($redis->cli('PING') =~ /^LOADING/ ? 1 : 0, 1, 'it is loading');
unavailable($c->get($q->path), 'loading');
unavailable($q->post('/messages', { body => 'x' }), 'loading: send');

$admin = $redis->client;

my $begin = time;
my $accepted = accepted();

sleep 1.5;
wait_at_most { accepted() > $accepted + 2 } 5;

my $attempts = accepted() - $accepted;
my $took = time - $begin;

is($redis->cli('PING') =~ /^LOADING/ ? 1 : 0, 1, 'it is loading still');

# two workers, two links; once in half a second each

cmp_ok($attempts, '<=', 4 * (2 * $took + 4), "few attempts: $attempts");
cmp_ok($attempts, '>', 2, 'but there are some');
cmp_ok(scalar(lines_of($from)), '<=', 24, 'few lines: ' . lines_of($from));
is((grep { $_->answered } @parked), 0, 'no long poll has a response');
ok((wait_for { asleep($s->worker_pids) }), 'the workers do not spin');
like($redis->cli('PING'), qr/^LOADING/, 'while it is loading');
is($redis->cli(qw/CONFIG SET key-load-delay 0/), "OK\n", 'the rest loads fast');
wait_for { $redis->cli('PING') =~ /^PONG/ } 20;
returns('loaded');
delete $_->{redis} for $q, $other;
is($q->counts, '8 1 0', 'what was stored and acknowledged has stayed so');

# what is sent now comes to those who wait

$other->send(map { "m$_" } 1 .. 300);

my @r = responses_within(2, @parked);

is((grep { @{ $_->{json}{messages} || [] } == 1 } @r), 300,
   'each of those who waited gets a message');
$c->{idle} = [];
$_->close for @parked;
wait_for { connections() <= $before + 2 };
cmp_ok(connections(), '<=', $before + 2, 'connections are as many as before');

# another password, for a while

$from = length $s->error_log;
$admin = $redis->client;

# A new queue, since "parked" would mistake the earlier long polls for this one.

my $unused = NgxQueues::Queue->new($s, client => $c);
my $h = $unused->park(fresh => 1, waitSeconds => 20);

$unused->parked;
is($admin->call(qw/CONFIG SET requirepass changed/), 'OK', 'a password');
$admin->call(qw/CLIENT KILL TYPE/, $_) for qw/normal pubsub/;
wait_for { $c->get($q->path)->{status} == 503 };
unavailable($q->post('/messages', { body => 'x' }), 'a password is wanted');
sleep 1;
unavailable($q->post('/messages', { body => 'x' }), 'and still');
cmp_ok(scalar(lines_of($from)), '<=', 24, 'few lines: ' . lines_of($from));
like(join("\n", lines_of($from)), qr/Redis requires a password/,
     'which say why');

# nginx gets a wrong one, then the right one

$from = length $s->error_log;
$redis->{password} = 'wrong';
$s->configure;
$s->reload(drained => 20);
responses_within(2, $h);
is($h->result->{status}, 200, 'a reload ends the wait');
unavailable($q->post('/messages', { body => 'x' }), 'a wrong password');
wait_for { join('', lines_of($from)) =~ /rejected the user name/ };
like(join("\n", lines_of($from)), qr/rejected the user name or password/,
     'the log says so');
$redis->{password} = 'changed';
$s->configure;
$s->reload(drained => 20);
returns('the right password');

# and Redis wants none again: nginx has one too many, which is no matter

is($redis->client->call('CONFIG', 'SET', 'requirepass', ''), 'OK', 'none');
$redis->{password} = undef;
$redis->client->call(qw/CLIENT KILL TYPE normal/);

$s->configure;
$s->reload(drained => 20);
returns('no password');
unlike($s->error_log, qr/"changed"|"wrong"/, 'no password in the log');
$c->{idle} = [];
wait_for { connections() <= $before + 2 };
cmp_ok(connections(), '<=', $before + 2, 'connections are as many as before');
delete $_->{redis} for $q, $other;
is($q->ack(@rest), 'ok', 'and all goes on');
$redis->client->call('DEL', map { "key$_" } 1 .. 3000);
$s->finish;
is(join("\n", $redis->check), '', 'Redis has what it should have');
$redis->shutdown;

done_testing;
