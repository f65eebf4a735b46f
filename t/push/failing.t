#!/usr/bin/perl

# "failingSince", "pauseAfterSeconds" and "pausedBy", on Redis's test clock.

use strict;
use warnings;

use Digest::SHA 'sha1_hex';
use Test::More;

use NgxQueues::Process 'free_port';
use NgxQueues::Push;
use NgxQueues::Wait;

my $p = NgxQueues::Push->new(clock => 1,
    http => 'limit_req_zone $uri zone=once:1m rate=1r/m;',
    server => 'location = /limited { internal; queues_push_target limited *;'
              . ' limit_req zone=once; limit_req_log_level info; empty_gif; }');
my %policy = (delaysSeconds => [86400], pauseAfterSeconds => 60);

sub subscribe { return $p->subscribe(format => 'raw', retryPolicy => \%policy, @_) }

sub key_of {
    my ($hook) = @_;

    return $hook->queue->root . ':s:' . substr($hook->is('subscription'), 4);
}

sub stored {
    my ($hook, $field) = @_;

    return $hook->queue->redis->call('HGET', key_of($hook), $field);
}

# Sends an event, and returns the status after its delivery has settled.

sub deliver {
    my ($hook, $status) = @_;

    my $before = stored($hook, 'nd');

    $hook->on({ status => $status }) if $status;
    $hook->send('event');
    wait_for { stored($hook, 'nd') > $before } 30;

    return $hook->status;
}

my $refusing = subscribe(port => free_port());
my $flaky = subscribe();
my $unlimited = subscribe(retryPolicy => undef);
my $since = deliver($refusing)->{failingSince};

ok($since, 'a refused connection starts a series');
ok(deliver($flaky, 404)->{failingSince}, 'so does a 4xx response');
is(deliver($flaky, 200)->{failingSince}, undef, 'a success ends it');
ok(deliver($unlimited, 404)->{failingSince}, 'a series needs no policy');
deliver($flaky, 404);

$p->server->reload(drained => 30);
$p->advance(61);

is_deeply([@{ deliver($refusing) }{qw/failingSince pausedBy/}],
          [$since, 'pauseAfterSeconds'], 'a later failure pauses, also after a reload');
is($refusing->get->{state}, 'paused', '... in the same call');
ok((wait_for {
    $p->server->error_log =~ /\[error\].*pausing subscription .*"pauseAfterSeconds"/
}), '... which is logged');
is($refusing->pause->{status}{pausedBy}, 'pauseAfterSeconds', 'a second pause keeps the cause');
is_deeply([@{ $refusing->resume->{status} }{qw/failingSince pausedBy/}], [undef, undef],
          'a resume ends the series');
is(deliver($refusing)->{pausedBy}, undef, '... so the next failure does not pause');
ok($refusing->update(maxConcurrency => 2, target => { url => $refusing->url })
            ->{status}{failingSince}, 'an update keeps the series');
is($refusing->update(target => { url => $refusing->url . '/new' })->{status}{failingSince},
   undef, '... unless it changes the target');
is($refusing->pause->{status}{pausedBy}, 'request', 'paused by a request');

deliver($flaky, 200);
is(deliver($flaky, 404)->{pausedBy}, undef, 'an endpoint with successes is not paused');
is($unlimited->get->{state}, 'active', 'nor is one without the setting');
$unlimited->delete;

$since = $flaky->status->{failingSince};
$p->advance(48 * 3600 + 10);

cmp_ok(deliver($flaky)->{failingSince}, 'gt', $since, 'a failure after 48 hours starts a new series');
is($flaky->get->{state}, 'active', '... and does not pause');

# The stored format: a series is marked with a hash of the number of successes and the URL.

my $restored = subscribe();
my $mark = substr sha1_hex('0 ' . $restored->url), 0, 12;

$restored->queue->redis->call('HSET', key_of($restored), fs => "1700000000 1700000030 $mark");
is($restored->status->{failingSince}, '2023-11-14T22:13:20Z', 'a stored series applies');

my $gone = subscribe(retryPolicy => { %policy, pauseOn => [410] });

deliver($gone, 410);
is((wait_for { $gone->status->{pausedBy} }), 'pauseOn', 'paused by a status');

my $limited = subscribe(target => { name => 'limited' });

deliver($limited);
$limited->$_ for qw/pause resume/;
is_deeply([@{ deliver($limited) }{qw/health failingSince/}], ['failing', undef],
          "nginx's own limit starts no series");

$p->finish;
done_testing;
