#!/usr/bin/perl

# Both packages: check-ins, settings during a deployment, and stacks.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Packages 'scenario';
use NgxQueues::Server;
use NgxQueues::Wait;

local $ENV{CHECK_IN_MS} = 100;

my %key = map { $_ => "qk_${_}_" . 'k' x 32 } qw/send receive/;
my $server = NgxQueues::Server->new(workers => 2,
    keys => [ map { sha256_hex($key{$_}) . " $_ queues.get,queues.messages.$_ *" } keys %key ],
    http => 'queues_project_limit o/node memory=1m; queues_project_limit o/python memory=1m;');
my $yearly = { name => 'job', cron => '@yearly' };

sub schedules { return @{ $_[0]->api(get => '/q')->{schedules} } }
sub workers { return @{ $_[0]->call(workers => 'q') } }

scenario $server, 'a busy worker checks in', sub {
    my ($app) = @_;

    is(scalar workers($app->queue), 0, 'a missing queue has no workers');
    $app->job(1);
    $app->call(worker => ['q'], { job => {} }, {});
    $app->call('drain');
    is(scalar workers($app), 0, 'drain() does not check in');

    $app->work({}, concurrency => 2)->job($app->blocked(1));
    $app->job($app->blocked(1));

    my $worker = wait_for { (grep { $_->{running} == 2 } workers($app))[0] };

    like("$worker->{name} $worker->{concurrency}", qr/.:$app->{pid} 2\z/, 'with its name and counts');
    $app->unblock(1);
    $app->call('stop');
    $app->await('stopped');
    is(scalar workers($app), 0, 'and leaves when it stops');
};

scenario $server, 'a full project drains, and then gets its schedules', sub {
    my $app = $_[0]->another(QUEUES_PROJECT => "o/$_[0]{language}");
    my $sent = 1;

    $app->queue->job($app->blocked(1));

    for my $size (20_000, 100) {
        my $job = { body => '"' . random_text($size) . '"', attributes => { 'job.name' => 'job' } };

        $sent++ while $server->client->post($app->path . '/q/messages', { messages => [$job] })->{status} == 201;
    }

    $app->queue(schedules => [ +{ %$yearly, body => '1' x 20_000 } ], maxBacklog => 9999)->work({}, concurrency => 1);
    $app->await('start');
    ok(wait_for(sub { $app->logged =~ /schedules were not applied.*keeps offering/ }), 'the worker warns');
    is($app->api(get => '/q')->{maxBacklog}, 9999, 'and applies its other settings');
    $app->unblock(1);
    $app->await(start => $sent);
    ok(wait_for(sub { scalar schedules($app) }), 'the schedule follows');
    is(scalar(() = $app->logged =~ /were not applied/g), 1, 'after one warning');
    $app->crash;
};

scenario $server, 'schedules that cannot be set', sub {
    my ($app) = @_;

    $app->queue(schedules => [ +{ %$yearly, groupId => 'g' } ], fairGroups => \1)->job(1);
    $app->queue(schedules => [ { name => 'a', cron => 'never' } ])->work;
    is($app->await('stopped')->{error}{field}, 'schedules[0].cron', 'an invalid list ends run()');

    $app->queue(schedules => [], connection => { key => $key{receive} })->work;
    ok(wait_for(sub { workers($app) && $app->logged =~ /schedules were not applied.*queues\.update/ }),
       'without the permission, the worker warns and is listed');
    $app->call('stop');
    $app->await(stopped => 2);

    $app->queue(schedules => [$yearly], fairGroups => \0)->work;
    ok(wait_for(sub { !$app->api(get => '/q')->{fairGroups} }), 'a setting goes with the list that needed it');
};

scenario $server, 'a producer starts before the worker with its new settings', sub {
    my ($app) = @_;

    my %settings = (priorities => \1, maxInFlightPerGroup => 2, maxBacklog => 9, finishedRetentionSeconds => 60);
    my $stored = sub { join ' ', map { 0 + ($_ // 0) } @{ $app->api(get => '/q') }{qw/priorities maxInFlightPerGroup maxBacklog/} };
    my $id = $app->queue->job(1);

    is($app->error(send => 'q', 'job', 1, { priority => 3 })->{status}, 400, 'an undeclared feature');
    like($app->queue(%settings, connection => { key => $key{send} })->error(send => 'q', 'job', 1, { priority => 3 })->{message},
         qr/priorities.*configure\(\)/, 'without the permission');
    $app->queue(%settings)->job(1);
    $app->error(send => 'q', 'job', 1, { priority => 99 });
    is($stored->(), '0 0 0', 'an accepted or invalid send changes nothing');
    $app->job(1, priority => 3);
    is($stored->(), '1 0 0', 'a priority turns on only priorities');
    $app->job(1, groupId => 'g');
    is($stored->(), '1 2 0', 'and a group only groups');
    is(scalar(() = $app->logged =~ /applied the settings/g), 2, 'both are logged');
    is($app->total('sent'), 4, 'each job is stored once');
    like($app->error(result => 'q', $id)->{message}, qr/configure\(\)/, 'result() names the fix');
};

scenario $server, 'why a job failed', sub {
    my ($app) = @_;

    $app->queue(finishedRetentionSeconds => 60, finishedBodies => \1)->work({ delaysSeconds => [600] });

    my ($retrying, $dead, $unknown, $done) = map {
        my $id = $_;

        wait_for { (grep { $_->{lastFailure} || $_->{finishedAt} } $app->call(get => 'q', $id))[0] };
    } $app->job({ fail => 'no' }), $app->job({ permanent => 'no' }),
      $app->call(send => 'q', 'jbo')->{messageId}, $app->job({ user_id => 7 });

    like($_->{stack}, qr/\Aat \S*(?:run|finish) \(\S+driver\.\w+:\d+\)$/m, 'the innermost frame is first') for $retrying, $dead;
    like($retrying->{stack}, qr/\A(?!.*hidden).*^caused by TypeError$/ms, 'a cause has no message');
    unlike($retrying->{stack}, qr{src/clients}, "the package's frames are omitted");
    like($retrying->{lastFailure}, qr/^worker: job: \w*Error: no\z/, 'the reason has neither');
    like($unknown->{lastFailure}, qr/no handler for "?jbo/, 'a missing handler is named');
    is($app->total('failedAttempts'), 2, 'and is no failure');
    is_deeply($done->{data}, { user_id => 7 }, 'a finished job has its data');
};

$server->finish;

done_testing;
