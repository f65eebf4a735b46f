#!/usr/bin/perl

# A parameter that was removed from queues_queue is reported until it ends.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Enqueue qw/project queue redeclare removed_parameters wait_until_recorded/;
use NgxQueues::Location 'targets';
use NgxQueues::Server;
use NgxQueues::Wait;

# A queue's name => [the removed parameters, those that stay, the advice].
my %cases = (
    backlog => ['max_backlog=5', '', 'max_backlog=0'],
    retention => ['retention=14d', '', 'retention=400d'],
    archive => ['retention=14d', '', 'retention=4d'],
    delay => ['delay=5s', '', 'delay=0'],
    size => ['max_message_size=1k', '', 'max_message_size=262144'],
    content => ['content_deduplication=on', 'fifo', 'content_deduplication=off'],
    groups => ['max_in_flight_per_group=2', '', 'fair_groups=off max_in_flight_per_group=0'],
    rate => ['receive_rate=5/s', '', 'receive_rate=off'],
    retry => ['retry=5s', '', 'retry=off'],
    expiry => ['on_expiry=delete', 'dead_letter=dead max_receives=2', 'on_expiry=dead_letter'],
    kept => ['on_expiry=delete', 'retry=1s dead_letter=dead max_receives=2',
             'on_expiry=dead_letter'],
    target => ['push_timeout=5s batch_size=2 max_concurrency=3 retry=5s push_rate=1/s', 'push=app',
               'push_timeout=30s batch_size=10 max_concurrency=10 retry=off push_rate=off'],
    pushed => ['push=app batch_size=2', '', 'queuectl subscriptions delete -p acme/shop pushed'],
    failing => ['dead_letter=dead max_receives=2 on_expiry=dead_letter', '',
                'queuectl queues update --no-dead-letter-queue -p acme/shop failing'],
    defaults => ['retention=400d retry=off max_backlog=0', '', ''],
    updated => ['max_backlog=5', '', ''],
);
my @names = sort keys %cases;

sub directives {
    my (%more) = @_;

    return join '', map { "queues_queue acme/shop/$_ $cases{$_}[1] " . ($more{$_} // '') . ";\n" }
                        @names;
}

my $locations = targets(app => 'return 204;')
                . 'location = /in { queues_enqueue acme/shop/backlog copy=archive; }';
my $server = NgxQueues::Server->new(workers => 2, server => $locations,
                                    http => directives(map { $_ => $cases{$_}[0] } @names));
my $cli = NgxQueues::Cli->new(server => $server);

sub advice {
    my ($name) = @_;

    return join ' ', $server->error_log
        =~ m{\[error\].*"queues_queue acme/shop/$name" no longer sets .*to end it, \w+ "(.*?)"}g;
}

wait_until_recorded($server, grep { $_ ne 'defaults' } @names);
is(removed_parameters($server), '', 'nothing was removed yet');

$cli->ok(qw{queues update -p acme/shop updated --max-backlog 6 --delay 5});
$cli->ok(qw{queues update -p acme/shop rate --rate 5/s --burst 3});
$cli->ok(qw{subscriptions update -p acme/shop target --retry 5s --pause-on 410});

$server->quit;
$server->configure(http => directives());
$server->start;

wait_for { !grep { advice($_) ne $cases{$_}[2] } @names };
is(advice($_), $cases{$_}[2], "after a restart, the log's advice for $_") for @names;
like($server->error_log, qr/"retention=4d" and reload, which deletes messages older than that/,
     "the advice for an archive's retention has a warning");
like($server->error_log, qr/"retention=400d" and reload\)/, 'that for the longest has none');
is(queue($server->client, 'retention')->{retentionSeconds}, 14 * 86_400, 'nothing is reset');

my $finding = removed_parameters($server);
my $named = () = $finding =~ /no longer sets/g;
my ($omitted) = $finding =~ /; the error log has (\d+) more: .* its setting\z/;

is($named + $omitted, 19, 'a long finding counts the parameters that it omits');

redeclare($server, directives(map { $_ => $cases{$_}[2] } grep { $cases{$_}[2] =~ /=/ } @names));
wait_for { removed_parameters($server) =~ /no longer.*no longer/ };

my $doctor = $cli->run('doctor')->{out};
my @commands = $doctor =~ /run "queuectl ((?:queues|subscriptions) .*?)"/g;

like($doctor, qr{^warn: removed_parameter\n.*acme/shop/pushed" no longer sets "push="}m,
     'doctor names the queue and the parameter');
is(scalar @commands, 2, 'and the commands');

$cli->ok(split(' '), /delete/ ? '--yes' : ()) for @commands;
ok((wait_for { removed_parameters($server) eq '' }), 'following the advice ends the finding');

# The last queue to be checked shows that the others have been.

$server->client->patch(project . '/queues/backlog', { maxBacklog => 5 });
redeclare($server, 'queues_queue acme/shop/last push=app batch_size=1;' . directives());
wait_until_recorded($server, 'last');
is(removed_parameters($server), '', 'the defaults can then be removed, and the API can set a value');

$server->finish;
done_testing;
