#!/usr/bin/perl

# queuectl prints the server's problems, and has no verdict of its own.

use strict;
use warnings;

use JSON::XS 'encode_json';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;

my $dir = temp_dir();
my $server = NgxQueues::Server->new(locations => <<"END");
location ~ /projects/mock/. { alias $dir/response; }
location / { queues_api; }
END
my $cli = NgxQueues::Cli->new(server => $server);
my $mock = NgxQueues::Cli->new(server => $server, project => 'o/mock');

chmod 0755, $dir;

sub serve { my ($response) = @_; return spurt("$dir/response", encode_json($response)) }

sub problem {
    my ($title, $severity, $rank) = @_;

    return { code => lc $title, title => $title, severity => $severity, rank => $rank,
             message => "100%s\e[2J\nforged", advice => 'Call the owner.' };
}

my @resources = map { +{ counts => { visible => 9, oldestMessageAgeSeconds => 86_400 }, %$_ } }
    { name => 'a', problems => [] },
    { name => 'b' },
    { name => 'c', problems => [problem('Calm', 'info', 300)] },
    { name => 'd', problems => [problem('Odd', 'warning', 20)] },
    { name => 'e', problems => [problem('Odd', 'warning', 20)] },
    { name => 'f', problems => [problem('On fire', 'error', 3), problem('Odd', 'warning', 20)] };

for my $group (qw/queues gates subs/) {
    subtest "$group with unknown codes" => sub {
        serve({ map { $_ => \@resources } qw/queues gates subscriptions/ });

        my $list = $mock->ok($group, 'list');
        my %rows = map { /^(\w) / ? ($1 => $_) : () } @{ $list->{lines} };

        is(join('', $list->{out} =~ /^(\w) /mg), 'fdecab', 'the worst first, and then by name');
        like($rows{f}, qr/  On fire, Odd(?:  |$)/, 'every title');
        like($rows{a}, qr/  healthy/i, 'counts alone are no problem');
        like($rows{b}, qr/  Not checked/, 'no verdict');
        like($list->{err}, qr/\Aqueuectl: f: On fire\. 100%s\\u001b\S+forged$/m, 'the cause, as text');
        like($list->{err}, qr/: 3 \w+ need attention.* $group get f\n\z/, 'info needs no attention');
        is($mock->ok($group, qw/list --names/)->{out} =~ tr/\n//dr, 'abcdef', '--names keeps its order');

        serve($resources[-1]);
        like($mock->ok($group, qw/get f/)->{out},
             qr/^Health +On fire\n +100%s\\u001b\S+forged\n +Call the owner\.\n +Odd$/m, 'get');

        serve($resources[1]);
        like($mock->ok($group, qw/get b/)->{out}, qr/^Health +Not checked$/m, 'get without a verdict');
    };
}

serve({ queues => [map { +{ name => $_, problems => [{ %{ problem('Odd', $_, 1) }, minor => \1 }] } } qw/error warning/] });
like($mock->ok(qw/queues list/)->{err}, qr/\Aqueuectl: error: .*\n.* 1 queue needs attention/,
     'a minor error needs attention, and a minor warning does not');

my %busy = (name => 'a', counts => { visible => 9, inFlight => 2, running => 1, retrying => 1 });

serve({ %busy,
        problems => [map { problem($_, 'warning', 1) } qw/no_workers retries_failing schedule_blocked results_dropped/] });
is(join(' ', $mock->ok(qw/queues get a/)->{out} =~ /: queuectl \w+ (\S+)/g),
   'workers reasons history run-now search list', 'the commands for problems of jobs');

serve({ %busy, problems => [map { problem($_, 'warning', 1) } qw/no_handler old_backlog/] });
like($mock->ok(qw/queues get a/)->{out}, qr/reasons a --state retrying\n.* run-now.*peek a --state running$/ms,
     'and for a missing handler and a backlog');

serve({ name => 'a', counts => { visible => 0, inFlight => 0, running => 0, retrying => 0 },
        problems => [map { problem($_, 'warning', 1) } qw/jobs_failing retries_failing old_backlog/] });
is(join(' ', $mock->ok(qw/queues get a/)->{out} =~ /: queuectl \w+ (\S+)/g), 'history history history',
   'no command that would find no message');

serve({ %{ $resources[0] }, deliveriesChecked => \0 });
like($mock->ok(qw/queues get a/)->{out}, qr/^Health +Push deliveries not checked$/m, 'a partial verdict');

for my $case ([2.5, 'growing by 2.5 per minute'], [0, 'not shrinking'], [-1e-300, 'not shrinking'],
              [-3, 'shrinking by 3.0 per minute: gone in about 3m'],
              [-60, 'shrinking by 60 per minute: gone in less than a minute'],
              [undef, 'no recent history for a forecast'])
{
    serve({ %{ $resources[0] }, backlogChangePerMinute => $case->[0] });
    like($mock->ok(qw/queues get a/)->{out}, qr/^Backlog +9 messages, \Q$case->[1]\E$/m, $case->[1]);
}

subtest 'jobs that have just failed' => sub {
    my $dead = NgxQueues::Queue->new($server, name => 'dead');

    for my $number (0 .. 16) {
        my $queue = NgxQueues::Queue->new($server, name => "jobs$number",
            redrivePolicy => { deadLetterQueueId => 'dead', maxReceiveCount => $number ? 5 : 1 });

        $queue->send(('job') x 10);

        my ($good, @bad) = $queue->drain;

        $queue->ack($good);
        $queue->fail(0, 'card declined', @bad);
    }

    $dead->fail(0, 'ticket system down', $dead->drain);

    my $list = $cli->ok(qw/queues list --verbose/);

    is(scalar(() = $list->{out} =~ /^jobs\d+ +standard +Jobs are failing  /mg), 17, 'every queue is named');
    like($list->{lines}[-1], qr/^dead +standard +Dead letters  /, 'dead letters that failed again');
    is(scalar(() = $list->{err} =~ /\bGET /g), 1, 'in one request');
    is(scalar(() = $list->{err} =~ /^queuectl: jobs\d+: /mg), 10, 'the first causes follow');

    my $shown = $cli->ok(qw/queues get jobs0 --verbose/);

    like($shown->{out}, qr/^Health +Jobs are failing\n.*^Dead letters +9 in dead, .*reasons dead$/ms,
         'an empty queue points to the reasons');
    unlike($shown->{err}, qr{/history}, 'without reading the history');
};

subtest 'where the messages are' => sub {
    my $queue = NgxQueues::Queue->new($server, name => 'mixed', visibilityTimeoutSeconds => 3600);

    $queue->send(({ body => 'later', delaySeconds => 3600 }) x 4);
    like($cli->ok(qw/peek mixed/)->{err},
         qr/no visible messages, but 4 delayed; see: queuectl peek mixed --state delayed$/, 'scheduled jobs');

    $queue->send(('job') x 6);
    $queue->postpone(3600, $queue->receive(maxMessages => 3));
    like($cli->ok(qw/peek mixed --state running/)->{err},
         qr/no running messages, but 3 visible, 3 retrying, 4 delayed;/, 'every other state');
    $queue->receive(maxMessages => 2);

    my (undef, $screen) = $cli->terminal({}, qw/queues list --prefix mixed --color never/);

    like($screen =~ s/ +/ /gr,
         qr/\ANAME KIND STATUS VISIBLE RUNNING RETRYING DELAYED OLDEST MEMORY\r\nmixed standard Retrying 1 2 3 4 \d/,
         'a terminal has the counts');
};

$server->finish;
done_testing;
