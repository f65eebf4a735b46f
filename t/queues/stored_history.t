#!/usr/bin/perl

# GetQueueHistory, queues_history and "queuectl queues history".  The rules of
# sampling are in t/engine/queue/sampling.t.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use JSON::PP 'decode_json';
use POSIX 'strftime';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Docs 'block';
use NgxQueues::Docs::Shape qw/shown fits/;
use NgxQueues::History 'next_minute';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(workers => 2, redis => { clock => 1 }, keys => [
    map { sha256_hex("qk_$_") . " $_ queues.$_ *" } qw/get list/]);
my $off = NgxQueues::Server->new(node_of => $server, http => 'queues_history off;');
my ($redis, $clock) = ($server->redis->client, $server->redis->clock);
my $cli = NgxQueues::Cli->new(server => $server);

# The first minute then ends an hour, and real time does not reach its end.
$server->redis->advance(3600 + 3541 - int($clock->now) % 3600);

my $unsampled = NgxQueues::Queue->new($off, project => 'o/off');
my ($standard, $fifo) = map {
    NgxQueues::Queue->new($server, project => 'o/p', kind => $_,
                          visibilityTimeoutSeconds => 43200)
} qw/standard fifo/;

$unsampled->send('a');
$standard->send(qw/a b c d/, { body => 'e', delaySeconds => 900 });
$fifo->send(map { { body => $_, groupId => $_, deduplicationId => $_ } } qw/a b c d e/);

for my $queue ($standard, $fifo) {
    $queue->ack($queue->receive(maxMessages => 1));
    $queue->receive(maxMessages => 1);
}

is_deeply($standard->get('/history')->{json}, { stepSeconds => 60, points => [] },
          'no point before the first step ends');

wait_for { $redis->call('EXISTS', $unsampled->root . ':a') } or die "no maintenance\n";
is_deeply($redis->call('KEYS', $unsampled->root . ':hs*'), [], 'off: nothing is stored');
is_deeply($unsampled->get('/history')->{json}{points}, [], 'and the route has no points');

next_minute($server, $standard);

my $at = strftime('%FT%H:00:00Z', gmtime $clock->now);
my %point = (at => $at, sent => 5, acknowledged => 1, deadLettered => 0, visible => 2,
             inFlight => 1, delayed => 1, retrying => 0, failedAttempts => 0);
my $minutes = { stepSeconds => 60, points => [\%point] };

is_deeply($standard->get($_)->{json}, $minutes, $_) for '/history', '/history?range=3h';
is(join("\n", fits(shown(block('docs/reference/queues-api.md', qr/"stepSeconds"/)), $minutes)), '',
   'as the reference shows');
is_deeply($standard->get('/history?range=7d')->{json},
          { stepSeconds => 3600, points => [\%point] }, 'by hour');
is_deeply($fifo->get('/history')->{json}{points}, [{ %point, visible => 3, delayed => 0 }],
          'a FIFO queue');
is_deeply($off->client->get($standard->path('/history'))->{json}, $minutes,
          'a node with history off returns what others have stored');

for my $query (qw/range= range=3H range=3h&range=7d step=60/) {
    my $response = $standard->get("/history?$query");
    my ($name) = split /=/, $query;

    like("$response->{status} $response->{json}{message}", qr/^400 .*"$name"/, $query);
}

is(join(' ', map {
    $server->client(key => "qk_$_")->get($standard->path('/history'))->{status}
} qw/get list/), '200 403', 'it needs queues.get');

my @command = (qw/queues history/, $standard->name);

is_deeply([map { [split /  +/] } @{ $cli->ok(@command)->{lines} }],
          [['TIME', qw/SENT ACKNOWLEDGED DEAD-LETTERED VISIBLE/, 'IN FLIGHT',
            qw/DELAYED RETRYING FAILED/],
           [$at, 5, 1, 0, 2, 1, 1, 0, 0]], 'queuectl prints a table');
is_deeply(decode_json($cli->ok(@command, qw/--range 7d --json/)->{out}),
          { stepSeconds => 3600, points => [\%point] }, 'or the response');
like($cli->run(@command, qw/--range 1h/)->{err}, qr/--range 1h: expected 3h or 7d/,
     'and rejects other ranges');

# After an hour without a change, only the retention is left in the registry.
# Workers report activity late, so the number of passes varies. While a pass is
# scheduled, the test advances the clock by an hour, which makes the project overdue.

$off->finish;

ok(wait_for(sub {
    my $left = ($redis->call('ZSCORE', 'ngxq:projects', $standard->root) // 0) / 1000
               - $clock->now;

    $server->redis->advance(3600) if $left > 0 && $left <= 3600;

    return $left > 3600;
}, 60), 'an idle project with messages is no longer sampled');

unlike($redis->call('GET', $standard->root . ':hs') // '', qr/^\d/, 'no pass is scheduled');

$server->finish;

done_testing;
