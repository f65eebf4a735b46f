#!/usr/bin/perl

# The fields of JSON Lines input: nulls, unknown names, and the spellings of
# times that databases and spreadsheets use.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Messages qw/bodies peek_all/;
use NgxQueues::Pubsub;
use NgxQueues::Queue;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(locations => '
    location / { queues_api; }
    location /v1/projects/ { queues_pubsub_api o; }
    location /api/ { queues_queen_api o/p; }');
my $cli = NgxQueues::Cli->new(server => $server);
my $queue = NgxQueues::Queue->new($server, name => 'q');
my $day = strftime('%F', gmtime time + 2 * 86_400);
my @send = qw/send q --jsonl/;
my @import = qw/messages import q/;

# Sends a line with a body for each list of further fields.

sub run_lines {
    my ($command, @fields) = @_;

    $queue->post('/purge');

    return $cli->run({ stdin => join '', map { qq({"body":"x",$_}\n) } @fields }, @$command);
}

sub due_times {
    return [map { $_->{deliverAt} =~ s/\.0+Z/Z/r } peek_all($queue, 'state=delayed&limit=100')];
}

my @times = map { "$day$_" } 'T10:00:00Z', 't10:00:00z', ' 10:00:00Z', ' 12:00:00+02:00',
    'T12:00:00+0200', ' 12:00:00+02', ' 04:30:00 -0530', ' 10:00:00 UTC', 'T10:00Z',
    'T10:00:00.000000000000Z', 'T10:00:00,0+00:00';

is(run_lines(\@import, '"nextAttemptAt":"2026-08-01T12:00:00Z","lastFailure":"worker: no","stack":"at f","progress":40')
       ->{status} . ' ' . $queue->counts, '0 1 0 0', "the server accepts the fields of a job's last attempt");

for my $command (\@send, \@import) {
    my $result = run_lines($command, map { qq("deliverAt":"$_") } @times);

    is_deeply(due_times(), [("${day}T10:00:00Z") x @times], "@$command: timestamps");

    $result = run_lines($command, join ',', qq("deliverAt":"$times[0]"), map { qq("$_":null) }
                        qw/delaySeconds seq groupId deduplicationId attributes note/);
    is($result->{err}, "queuectl: 1 message sent, 0 lines rejected\n", 'null fields');
    is_deeply(due_times(), [$times[0]], 'are omitted fields');

    $result = run_lines([@$command, '--keep-going'], map { qq("deliverAt":"$_") } "$day 10:00:00",
                        $day, '2026-02-30 10:00:00Z', "$day 10:00:00+2", "$times[0]\\u0000");
    is(() = $result->{err} =~ /deliverAt.*with a time zone/g, 5, 'invalid timestamps');

    like(run_lines($command, qq("deliver_at":"$times[0]"))->{err}, qr/deliver_at/,
         'a misspelled field is named');
    is($queue->counts, '0 0 0', 'and its line is not sent');
}

run_lines(\@send, map { qq("delaySeconds":$_) } qw/3600 3600.0 3.6e3 "3600"/);
is($queue->counts, '0 0 4', 'spellings of a delay');
$cli->ok(qw/send q x --deliver-at/, "$day 12:00:00+0200");
is(due_times()->[4], $times[0], '--deliver-at takes the same timestamps');

is(() = run_lines([@send, '--keep-going'], map { qq("delaySeconds":$_) }
                  qw/0.5 -1.0 1e99 "3.600" "" true/)->{err} =~ /was rejected/g,
   6, 'invalid delays');
like(run_lines(\@send, qq("deliverAt":"$times[0]","delaySeconds":5))->{err},
     qr/deliverAt.*cannot be combined/, 'neither of two due times is dropped');

my $result = run_lines(\@send, '"sentAt":"x","state":"x"', ('"priority":1') x 2);

is_deeply([$result->{err} =~ /unknown field "(\w+)", first on line (\d)/g], [priority => 2],
          'one warning names an unknown field, but not history');
is("$result->{status} " . bodies(peek_all($queue)), '0 x x x', 'and the lines are sent');

NgxQueues::Pubsub->new($server, project => 'p')->topic('news');

like($cli->run({ stdin => '{"data":"eA==","ordering_key":"k"}' },
               qw/topics publish news --jsonl/)->{err},
     qr/"ordering_key"; rename it to "orderingKey".*nothing was sent/s, 'topics check fields too');
like($cli->run({ stdin => '{"payload":1,"trace_id":"k"}' }, qw/logs push l --jsonl/)->{err},
     qr/"trace_id"; rename it to "traceId".*nothing was sent/s, 'so do logs');

$cli->ok(qw/logs push l 1/);

$cli->ok(qw/logs ack --dlq/, $cli->ok(qw/logs pop l --group g/)->{out} =~ /^Handle +(\S+)$/m);

for my $source ([qw/messages l/], [qw/pop l/], [qw/dead l/]) {
    unlike($cli->ok({ stdin => $cli->ok('logs', @$source, '--json')->{out} },
                    qw/logs push copy --jsonl/)->{err},
           qr/warning/, "the output of logs $source->[0] has no unknown field");
}

for my $command (\@send, [qw/topics publish news --jsonl/], [qw/logs push l --jsonl/]) {
    like($cli->run({ stdin => '{"orderId": 1}' }, @$command)->{err},
         qr/the line has no "\w+".* field; use --lines to send each line as/, "@$command");
}

like($cli->run({ stdin => '{"body":"a","key":"k","ifExists":"replace","replaces":"x"}' }, @send)->{err},
     qr/replaces" is not allowed in a batch.*nothing was sent/s, 'a condition is not dropped');

$server->finish;
done_testing;
