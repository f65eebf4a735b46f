#!/usr/bin/perl

# queuectl retries and deletes dead letters by reason.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Messages qw/queue_pair send_all peek_all/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

# While the file "slow" exists, one bulk request passes per second. While
# "broken" exists, they fail.

my $dir = temp_dir();
my $server = NgxQueues::Server->new(
    http => 'limit_req_zone $slow zone=slow:1m rate=1r/s;',
    locations => <<"END");
set \$slow "";
if (-f $dir/slow) { set \$slow 1; }
location / { queues_api; }
location ~ /(redrive|messages/delete)\$ {
    if (-f $dir/broken) { return 502; }
    limit_req zone=slow burst=5;
    limit_req_log_level notice;
    queues_api;
}
END
my $cli = NgxQueues::Cli->new(server => $server);

chmod 0755, $dir;

sub triage {
    my (@words) = @_;

    return $cli->run({ seconds => 120 }, 'messages', @words);
}

sub groups {
    my ($dead) = @_;

    return { map { $_->{reason} => $_->{count} }
             @{ triage('reasons', $dead->name, '--json')->{json} } };
}

# Dead-letters up to $limit messages. A body's number selects its cause.

sub fail_messages {
    my ($queue, $limit) = @_;
    my $failed = 0;

    while ($failed < $limit) {
        my @batch = $queue->receive(maxMessages => 10) or last;

        $server->client->post('/v1/receipts/dead-letter', { entries => [map {
            my ($n) = $_->{body} =~ /(\d+)/;

            +{ receiptHandle => $_->{receiptHandle},
               reason => ("timeout after ${n}ms", "timeout after ${n}ms in billing",
                          "no order $_->{messageId}")[$n % 3] }
        } @batch] });
        $failed += @batch;
    }

    return $failed;
}

sub by_group {
    my (@bodies) = @_;
    my %groups;

    push @{ $groups{ substr $_, 0, 1 } }, $_ for @bodies;

    return \%groups;
}

my ($timeout, $billing, $missing) = map { "worker: $_" }
    'timeout after *', 'timeout after * in billing', 'no order *';

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = queue_pair($server, $kind);
    my $name = $dead->name;
    my @bodies = map { ('a' .. 't')[$_ % 20] . $_ } 1 .. 10_000;

    $cli->ok(qw/queues update --retention 4d/, $name);
    send_all($queue, @bodies);
    fail_messages($queue, 10_000);

    is_deeply(groups($dead), { $timeout => 3333, $billing => 3334, $missing => 3333 },
              "$kind: three groups");

    my $pointer = qr/10000 in $name, the oldest expires in (4d|3d23h\w+); .*reasons $name$/m;

    like($cli->ok(qw/queues get/, $queue->name)->{out}, $pointer, 'the source points to them');
    like($cli->ok(@$_)->{err}, $pointer, "so does an empty $_->[0]")
        for ['peek', $queue->name], [qw/messages search/, $queue->name, 'a20'];
    like($cli->ok(qw/queues get/, $name)->{out},
         qr/10000 messages .* expires in [34] days\.\n.*\n.*reasons $name$/m,
         'their queue shows the expiry');

    my $result = triage('retry', $name, '--reason', $timeout);

    like("$result->{status} $result->{err}", qr/^0 .*\b3333 of 3333 messages moved$/s,
         'one command retries a group');
    is_deeply(by_group(map { $_->{body} } peek_all($queue)),
              by_group(grep { substr($_, 1) % 3 == 0 } @bodies),
              'exactly that group moved, in order');
    $cli->ok(qw/queues purge --yes/, $queue->name);

    spurt("$dir/slow", '');

    my $run = $cli->start({ seconds => 120 }, qw/messages retry/, $name, '--reason', $billing);
    my $returned = wait_for(sub { fail_messages($queue, 50) }, 120);

    unlink "$dir/slow";
    like($cli->end($run)->{err}, qr/\b3334 of 3334 messages moved$/, 'failures during a run');
    is_deeply(groups($dead), { $billing => $returned, $missing => 3333 }, 'are not retried again');

    spurt("$dir/slow", '');
    $run = $cli->start(qw/messages delete --yes --quiet --verbose/, $name, '--reason', $missing);
    wait_for(sub { $cli->err($run) =~ /> POST.*> POST/s }, 120);
    $result = $cli->end($run, 'INT');
    unlink "$dir/slow";

    my $left = groups($dead)->{$missing};
    my $deleted = 3333 - $left;

    like("$result->{signal} $result->{err}",
         qr/^2 .*\b$deleted of 3333 messages deleted, $left unchanged$/s,
         'the counts after Ctrl-C are exact');

    my ($id) = triage('reasons', $name)->{out} =~ /^(\w+) .*no order/m;

    is(triage('delete', $name, '--reason', $id)->{status}, 2, 'delete needs confirmation');
    like(($cli->terminal({ stdin => "y\n", seconds => 120 }, qw/messages delete/, $name,
                         '--reason', $id))[1],
         qr/Delete $left messages from queue $name.*100% +$left deleted/s,
         'it shows the count, then progress');
    is_deeply(groups($dead), { $billing => $returned }, 'the other group stays');
    $cli->ok(qw/queues purge --yes/, $_->name) for $queue, $dead;
}

my ($queue, $dead) = queue_pair($server, 'standard');
my $name = $dead->name;
my @ids = send_all($queue, map { "m$_" } 1 .. 3);

fail_messages($queue, 3);
$dead->receive(maxMessages => 1);
send_all($dead, 'm4');

is(triage(@$_)->{status}, 2, "usage: @$_") for map { (['retry', $name, @$_],
                                                      ['delete', '-y', $name, @$_]) }
    [], [qw/--max 1/], ['--match', ''], ['--reason', ' '], [qw/--since yesterday/],
    [qw/--since 1760000000/], [qw/--until 2026/],
    [qw/--reason a --reason b/], [$ids[1], qw/--since 1h/], [$ids[1], qw/--max 1/];

like(triage('retry', $name, qw/--reason timeout/)->{err}, qr/0 found.*whole reason/s,
     'part of a reason selects nothing');
triage('delete', '-y', $name, qw/--until 1h/);
is($dead->counts, '3 1 0', 'nothing has changed');

my $result = triage('retry', $name, qw/--match m --destination nowhere/);

like("$result->{status} $result->{err}", qr/^2 .*0 of 4 messages moved, 4 unchanged$/s,
     'a rejected request');

spurt("$dir/broken", '');
$result = triage('retry', $name, qw/--match m/);
unlink "$dir/broken";
like("$result->{status} $result->{err}", qr/^5 .*0 of 4 messages moved, 4 unconfirmed$/s,
     'a failed request');

$result = triage('retry', $name, qw/--since 1h/);
like("$result->{status} $result->{err}",
     qr/^1 .*2 of 4 messages moved, 1 in flight or delayed, 1 without a source/s,
     'messages that cannot move');

$server->finish;
done_testing;
