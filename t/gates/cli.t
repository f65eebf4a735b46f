#!/usr/bin/perl

# queuectl gates.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Gates;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', locations => <<'END');
location /v1/organizations/o/projects/p/gates/app {
    if (-f %%DIR%%/api_is_down) { return 502; }
    queues_api;
}
location /v1/organizations/o/projects/p/gates/recounting {
    return 200 '{"state": "paused", "counts": {"running": 0, "waiting": 0, "incomplete": true}}';
}
END
my $c = NgxQueues::Cli->new(server => $site->node);
my $outage = $site->node->dir . '/api_is_down';

sub gate_state { return $site->gate->{state} }

# One test for the exit code, and one for the message.

sub fails {
    my ($result, $status, $message, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;
    is($result->{signal} ? 'signal' : $result->{status}, $status, $name);

    return like($result->{err}, $message, "$name: the message");
}

sub start_drain {
    my (@flags) = @_;

    my $command = $c->start(qw/gates pause app --wait 5m/, @flags);

    wait_for { $c->err($command) =~ /waiting up to 5m for 1 running request$/m };

    return $command;
}

# Makes the API fail until a poll has noticed it.

sub fail_api {
    my $failures = sub { scalar(() = slurp($site->node->dir . '/gate.log') =~ /app 502 /g) };
    my $before = $failures->();

    spurt($outage, '');

    return wait_for { $failures->() > $before };
}

my @pending = $site->start('/first');
my $running = $site->app->take;

push @pending, $site->start('/second');
$site->await_counts(1, 1);

subtest 'list, get and update' => sub {
    like($c->ok(qw/gates list/)->{out}, qr/^NAME .*\napp +active +1 +1 +1 +- +1000 +Healthy$/, 'list');
    is($c->ok(qw/gates list --names/)->{out}, "app\n", '--names');
    is_deeply($c->ok('gates', @$_, '--json')->{json}, [$site->gate], "@$_ --json")
        for ['list'], [qw/get app/], [qw/resume app/], [qw/update app --max-waiting 9/];
    like($c->ok(qw{gates list --project o/other})->{err}, qr{no gates in o/other}, 'no gates');
    like($c->ok(qw/gates get app/)->{out}, qr/^Waiting +1\n.*per group +no limit$/ms, 'get');
    like($c->ok(qw/gates update app --max-concurrency-per-group 3/)->{out},
         qr/^Max concurrency +1\nMax concurrency per group +3\nMax waiting +9$/m, 'update');
    fails($c->run(qw/gates update app/), 2, qr/specify --max-concurrency/, 'no change');
    fails($c->run(qw/gates update app --max-concurrency 0/), 2,
          qr/--max-concurrency 0: expected 1 to 10000/, 'a limit out of range');
    fails($c->run(qw/gates pause typo --wait 1s/), 3, qr/queuectl gates list\n\z/, 'an unknown gate');
    fails($c->run(qw/gates pause app --for 2d/), 2, qr/1s to 1d/, 'a pause out of range');
    fails($c->run(qw/gates pause app --for 1m --wait 1m/), 2, qr/longer than --wait/,
          'a pause that ends during the wait');
};

subtest 'a failed wait undoes its own pause' => sub {
    fails($c->run(qw/gates pause app --wait 1s/), 1, qr/still has 1 running.*undone/s, 'a timeout');
    is(gate_state(), 'active', 'the gate is active');

    for my $signal (qw/INT TERM/) {
        fails($c->end(start_drain(qw/--for 1h/), $signal), 'signal', qr/is undone/, "SIG$signal");
        is(gate_state(), 'active', 'the gate is active');
    }

    my $command = start_drain();

    fail_api();
    fails($c->end($command, 'INT'), 'signal', qr/could not be undone.*gates resume app/, 'no API');
    unlink $outage;
    is(gate_state(), 'paused', 'the gate is still paused');
};

subtest 'another pause stays' => sub {
    fails($c->run(qw/gates pause app --wait 0/), 1, qr/stays paused/, 'a timeout');
    fails($c->run(qw/gates pause app --for 1h/), 6, qr/already paused, and/, '--for');
    is_deeply([@{ $site->gate }{qw/state pausedUntil/}], ['paused', undef], 'it has no end');

    $c->ok(qw/gates resume app/);

    my $end = $c->ok(qw/gates pause app --for 1h --json/)->{json}[0]{pausedUntil};

    like($c->ok(qw/gates list/)->{out}, qr/paused until $end/, 'a pause with an end');
    like($c->ok(qw/gates get app/)->{out}, qr/^Health +Paused\n.*queuectl gates resume app$/ms, 'is a problem');
    fails($c->end(start_drain(), 'INT'), 'signal', qr/stays paused/, 'Ctrl-C');
    fails($c->run(qw/gates pause app --wait 1m --for 2h/), 6, qr/until $end/, 'a second deploy');
    is($site->gate->{pausedUntil}, $end, 'its end is unchanged');
    cmp_ok($c->ok(qw/gates pause app --for 2h --json/)->{json}[0]{pausedUntil}, 'gt', $end,
           '--for alone extends it');

    my $command = start_drain();

    $c->ok(qw/gates resume app/);
    fails($c->end($command), 1, qr/was resumed before/, 'a resume during the wait');
};

subtest 'a drain' => sub {
    fails($c->run(qw/gates pause recounting --wait 1s/), 1, qr/still registering/,
          'needs complete counts');

    my $command = start_drain(qw/--for 1h --json/);

    fail_api();
    unlink $outage;
    $site->app->respond($running);

    my $result = $c->end($command);

    is($result->{status}, 0, 'succeeds despite a failed poll');
    is_deeply($result->{json}[0]{counts}, { running => 0, waiting => 1 }, 'once nothing runs');
    like($c->ok(qw/gates resume app/)->{err}, qr/gate app is active/, 'resume');
    $site->app->serve;
    is(statuses(@pending), '200 200', 'both requests are served');
};

$site->finish;

done_testing;
