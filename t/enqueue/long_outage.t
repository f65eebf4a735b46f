#!/usr/bin/perl

# The example inbox outlasts a day of errors. The test adds up the stored
# retry delays of a webhook, and ends each of them early.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'time';

use NgxQueues::Client;
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project queue subscription/;
use NgxQueues::Process 'free_port';
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my %port = (3000 => $app->port, 8000 => free_port());
my $server = NgxQueues::Server->new(
    http => inbox_conf()
            =~ s/:(3000|8000)\b/:$port{$1}/gr);
my $admin = $server->client;
my $redis = $server->redis->client;
my $sender = NgxQueues::Client->new(port => $port{8000});
my $id = subscription($admin, 'inbox')->{subscription};
my ($record) = @{ $redis->call('KEYS', '*:s:' . substr $id, 4) };
my $inbox = substr queue($admin, 'inbox')->{queue}, 4;
my $concurrency = 10;

# Makes the waiting message due, and returns the seconds that it had left.

sub skip_delay {
    my ($deadlines) = @{ $redis->call('KEYS', "*:f:$inbox:*") } or return;
    my ($message, $due) = @{ $redis->call('ZRANGE', $deadlines, 0, 0,
                                          'WITHSCORES') };

    $redis->call('ZADD', $deadlines, 'XX', 1, $message);
    $redis->call('HSET', $record =~ s/:s:.*/:h:$inbox/r, 't', 0);

    # New settings close the breaker and make the owner claim again.

    $admin->patch(project . "/subscriptions/$id",
                  { maxConcurrency => ++$concurrency });

    return $due / 1000 - time;
}

my $dead_letters = 0;

for my $case ([500], [503, 'Retry-After' => 1], [429, 'Retry-After' => 0]) {
    my ($status, @headers) = @$case;
    my $failures = $redis->call('HGET', $record, 'ne') + 1;
    my $seconds = 0;

    $app->on('*', { status => $status, headers => \@headers });
    $sender->post('/webhooks', { status => $status });

    # The first delay is short, and passes by itself.

    while (wait_for { $redis->call('HGET', $record, 'ne') > $failures } 60) {
        $failures++;
        $seconds += skip_delay() // last;
    }

    cmp_ok($seconds, '>', 86400, sprintf '%s: retries last %.1f hours',
           "@$case", $seconds / 3600);
    is(queue($admin, 'failed')->{totals}{sent}, ++$dead_letters,
       '... and end in the dead-letter queue');
}

$server->finish;

done_testing;
