#!/usr/bin/perl

# The setting "schedules": its messages, permissions and limits.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use JSON::PP ();
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Metrics;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Schedules qw/stopped_clock rfc3339 tick set_schedules schedules runs await_runs/;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

# A second later, Berlin's clocks skip 02:30.

my $clock = stopped_clock(my $now = 1_901_149_199);
my $app = NgxQueues::Endpoint->new(plain => 1);
my $dir = temp_dir();
my %sqs = NgxQueues::Sqs::server_options();
my %keys = map { $_ => "qk_test-$_-0123456789abcdefghijklmn" } qw/admin owner/;

chmod 0777, $dir;

my $server = NgxQueues::Server->new(redis => { clock => $clock }, keys => [
    sha256_hex($keys{admin}) . ' admin queues.create,queues.update,queues.list *',
    sha256_hex($keys{owner})
    . ' owner queues.update,queues.list,queues.get,queues.messages.send o/keys/own*',
], http => $sqs{http} . <<"END", server => <<"END");
queues_backlog_path $dir min_free=0;
queues_backlog o/disk disk after=0;
queues_project_limit o/small memory=1m;
queues_queue o/p/pushed push=app;
END
location = /_app {
    internal;
    queues_push_target app o/p/* unwrap;
    proxy_pass http://127.0.0.1:@{[ $app->port ]};
}
location /sqs { queues_sqs_api o/p; }
location = /metrics { queues_metrics; }
END
my $client = $server->client;
my $yearly = { name => 'year', cron => '@yearly' };

sub queue { return NgxQueues::Queue->new($server, @_) }
sub advance { $clock->advance($_[0]); return $now += $_[0] }
sub outcome { return "$_[0]{status} " . ($_[0]{json}{field} // '-') }

subtest 'a run is an ordinary message in every kind of queue' => sub {
    my %entry = (name => 'report', cron => '30 2 * * *', timeZone => 'Europe/Berlin',
                 body => qq/{"a":\n1}/, attributes => { 'job.name' => 'sales' });
    my $grouped = { %entry, groupId => 'g"' };
    my @cases = map { [ @$_[0, 1], queue(@$_[2 .. $#$_]) ] }
        [ standard => undef, schedules => [\%entry] ],
        [ FIFO => 'report', schedules => [\%entry], kind => 'fifo' ],
        [ 'FIFO with a group' => 'g"', schedules => [$grouped], kind => 'fifo' ],
        [ fair => 'g"', schedules => [$grouped], maxInFlightPerGroup => 1 ];
    my $disk = queue(project => 'o/disk', schedules => [\%entry]);

    $disk->send('x' x 20_000) for 1, 2;
    wait_for { $client->patch('/v1/organizations/o/projects/p/queues/pushed',
                              { schedules => [\%entry] })->{status} == 200 };
    advance(1);

    for my $case (@cases) {
        my ($name, $group, $queue) = @$case;
        my $message = wait_for { ($queue->receive)[0] };

        is_deeply([ $message->{body}, $message->{groupId} // $message->{attributes}{'ezgh.groupId'},
                    @{ $message->{attributes} }{qw/job.name ezgh.schedule ezgh.scheduledFor/} ],
                  [ $entry{body}, $group, 'sales', 'report', '2030-03-31T01:00:00Z' ], $name);
    }

    is(($app->wait(1))[0]{body}, $entry{body}, 'push');
    wait_for { schedules($disk)->[0]{lastRunAt} };
    cmp_ok($disk->get->{json}{counts}{approximateDiskBytes}, '>', 0, 'a backlog on disk');
    is(($disk->drain)[2]{body}, $entry{body}, 'gets the run');
    is_deeply([ @{ schedules($disk)->[0] }{qw/lastRunAt nextRunAt/} ],
              [qw/2030-03-31T01:00:00Z 2030-04-01T00:30:00Z/], 'the last and the next run');
};

subtest 'overlap, a purge, a new body and a removal' => sub {
    my $queue = queue(schedules => [ tick(overlap => 'skip') ]);
    my $other = queue(schedules => [ tick() ]);

    advance(1);
    await_runs($_, 1) for $queue, $other;
    advance(1);
    ok(wait_for(sub { $server->error_log =~ /"tick" of queue "o.p.q\d+" skipped the run/ }), 'skip');
    await_runs($other, 2);

    is(set_schedules($queue, tick(body => 'new'))->{json}{schedules}[0]{lastRunAt},
       rfc3339($now - 1), 'the same timing keeps the state');
    $queue->post('/purge', {});
    advance(1);
    is(wait_for(sub { ($queue->receive)[0] })->{body}, 'new', 'the list survives a purge');
    await_runs($other, 3);

    set_schedules($queue);
    advance(1);
    await_runs($other, 4);
    is_deeply(runs($queue), [], 'a removed entry stops');
    is($client->delete($other->path)->{status}, 204, 'a deleted queue');
    is_deeply(schedules(queue(name => $other->name)), [], 'returns without its list');
};

subtest 'a rejected run is reported and retried' => sub {
    my $queue = queue(name => 'full', maxBacklog => 1,
                      schedules => [ tick(everySeconds => 60) ]);
    my $pacer = queue(schedules => [ tick() ]);

    $queue->send('a');

    my $run = rfc3339(advance(60 - $now % 60));

    ok(wait_for(sub { $server->error_log =~ /could not send the run of $run.*queue is full/ }),
       'in the log');
    is(NgxQueues::Metrics->new($client)->value('queues_schedule_runs_total{outcome="failed"}'),
       1, 'in the metrics');
    like($client->get($queue->path)->{json}{problems}[-1]{message}, qr/a schedule's run/,
         'in the problems');
    advance(11);
    is(schedules($queue)->[0]{overdueSince}, $run, 'in the entry');

    $queue->post('/purge', {});
    advance(10);
    is_deeply(await_runs($queue, 1), [$run], 'it is sent later');
    is(schedules($queue)->[0]{overdueSince}, undef, 'which ends the report');
    set_schedules($_) for $queue, $pacer;
};

subtest 'an update cannot make an entry invalid' => sub {
    my $queue = queue(fairGroups => JSON::PP::true,
                      schedules => [ { %$yearly, groupId => 'g', body => 'x' x 2000 } ]);
    my %breaking = (fairGroups => JSON::PP::false, maxMessageBytes => 1999);

    is(outcome($client->patch($queue->path, { $_ => $breaking{$_} })), "400 $_", $_)
        for sort keys %breaking;
    like(NgxQueues::Sqs->new($server, path => '/sqs')->call(SetQueueAttributes =>
             QueueUrl => $queue->name, Attributes => { FairGroups => 'false' })->{message},
         qr/schedule "year" has a groupId/, 'through SQS');
    is(outcome($client->patch($queue->path, { %breaking, schedules => [$yearly] })), '200 -',
       'unless it replaces the entry');
};

subtest 'a repeated create' => sub {
    my @responses = map {
        $client->post('/v1/organizations/o/projects/p/queues',
                      { name => 'once', schedules => [$yearly] },
                      headers => { 'Idempotency-Key' => 'k' });
    } 1, 2;

    is("$_->{status} $_->{json}{schedules}[0]{name}", '201 year', 'has the list') for @responses;
};

subtest 'permissions and the list' => sub {
    my ($own) = map { queue(project => 'o/keys', name => $_, schedules => [$yearly]) } qw/own x/;
    my ($admin, $owner) = map { $server->client(key => $keys{$_}) } qw/admin owner/;
    my $queues = '/v1/organizations/o/projects/keys/queues';
    my $listed = sub { join ' ', map { $_->{name} } @{ $_[0]{json}{queues} } };

    like($admin->post($queues, { name => 'new', schedules => [$yearly] })->{json}{message},
         qr/needs the permission queues.messages.send/, 'a create');
    is($admin->patch($own->path, { maxBacklog => 1 })->{status}, 200, 'another update');

    for my $ref ($own->name, $own->is('queue')) {
        is(join(' ', map { $_->patch("$queues/$ref", { schedules => [$yearly] })->{status} }
                         $admin, $owner), '403 200', "an update of $ref");
    }

    is_deeply([ map { $listed->($_->get("$queues?view=schedules")) } $client, $owner, $admin ],
              [ 'own x', 'own', '' ], 'the list needs queues.get');

    my $token = $client->get("$queues?view=schedules&pageSize=1")->{json}{nextPageToken};

    is($listed->($client->get("$queues?view=schedules&pageToken=$token")), 'x', 'it has pages');
};

subtest "the list counts toward the project's memory" => sub {
    my @queues = map { queue(project => 'o/small') } 1 .. 25;
    my $large = { %$yearly, body => 'x' x 60_000 };

    like(join(' ', map { set_schedules($_, $large)->{status} } @queues),
         qr/^(200 ){10,19}429/, 'lists fill the project');
    is(set_schedules($queues[0], $large)->{status}, 200, 'the same list still fits');
};

$server->finish;

done_testing;
