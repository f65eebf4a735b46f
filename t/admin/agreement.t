#!/usr/bin/perl

# The API, queuectl and Prometheus with the example rules name the same problems, and
# none in a working project. t/client/dashboard compares the dashboard with the API.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Client;
use NgxQueues::Filler 'random_text';
use NgxQueues::History 'next_minute';
use NgxQueues::Process qw/free_port slurp spawn spurt temp_dir/;
use NgxQueues::Pubsub;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my ($dir, $closed, $prometheus_port) = (temp_dir(), free_port(), free_port());
my @projects = qw/p tiny fine/;

spurt("$dir/token", "right\n", oct 600);

my $server = NgxQueues::Server->new(workers => 2, redis => { clock => 1 }, http => <<"END",
queues_redis_accept clock;
queues_signature token token secret_file=$dir/token header=X-Token;
queues_project_limit o/tiny memory=1m;
queues_queue o/p/inbox;
queues_queue o/p/pushed push=app retry=1h;
queues_queue o/fine/inbox;
queues_queue o/fine/copies;
queues_gate o/p/site max_concurrency=4;
END
    locations => <<"END");
location /v1/ { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location = /metrics { queues_metrics; queues_auth off; }
location = /inbox { queues_enqueue o/p/inbox verify=token; }
location = /fine { queues_enqueue o/fine/inbox verify=token copy=copies; }
location = /down { queues_wait o/p/site timeout=200ms; proxy_pass http://127.0.0.1:$closed; }
location = /up { queues_wait o/p/site; proxy_pass http://127.0.0.1:%%PORT%%/app; }
location = /_app { internal; queues_push_target app o/p/*; proxy_pass http://127.0.0.1:%%PORT%%/app; }
location = /app { if (-f $dir/broken) { return 503; } return 200; }
END
my $client = $server->client;
my $cli = NgxQueues::Cli->new(server => $server);

# Prometheus's clock cannot be set, so the rules get short durations.
spurt("$dir/alerts.yml",
      slurp("$NgxQueues::Process::top/docs/examples/prometheus/alerts.yml")
      =~ s/for: \d+[mh]/for: 1s/gr =~ s/\[\d+[mh]\]/[2s]/gr);
spurt("$dir/prometheus.yml", <<"END");
global: {scrape_interval: 500ms, evaluation_interval: 500ms}
rule_files: [alerts.yml]
scrape_configs: [{job_name: queues, static_configs: [{targets: ["127.0.0.1:@{[ $server->port ]}"]}]}]
END
spawn({ out => "$dir/prometheus.log" }, 'prometheus', "--config.file=$dir/prometheus.yml",
      "--storage.tsdb.path=$dir/data", "--web.listen-address=127.0.0.1:$prometheus_port");

# Each of these returns "PROJECT NAME CODE" for the errors and warnings, sorted.

my %code_of;

sub from_api {
    my @found;

    for my $project (@projects) {
        my $base = "/v1/organizations/o/projects/$project";

        for my $resource (map { @$_ } grep { ref } map { values %{ $client->get($_)->{json} } }
                          "$base/queues?view=full", "$base/gates",
                          "/v1/projects/$project/subscriptions:counts")
        {
            for my $problem (grep { $_->{severity} ne 'info' } @{ $resource->{problems} }) {
                $code_of{ $problem->{title} } = $problem->{code};
                push @found, join ' ', $project, $resource->{name} =~ s{.*/}{}r, $problem->{code};
            }
        }
    }

    return join ', ', sort @found;
}

sub from_queuectl {
    my @found;

    for my $project (@projects) {
        for my $line (map { @{ $cli->run({ env => { QUEUES_PROJECT => "o/$project" } }, @$_)->{lines} } }
                      [qw/queues list --counts/], [qw/gates list/], [qw/subs list/])
        {
            push @found, map { join ' ', $project, $line =~ /^(\S+)/, $code_of{$_} }
                grep { index($line, $_) >= 0 } keys %code_of;
        }
    }

    return join ', ', sort @found;
}

sub from_prometheus {
    my $alerts = eval {
        NgxQueues::Client->new(port => $prometheus_port)->get('/api/v1/alerts')->{json}{data}{alerts};
    } or return 'not ready';

    return join ', ', sort map {
        join ' ', $_->{project}, ($_->{queue} // $_->{gate} // '-') =~ s/^gcp\.sub\.//r,
            $_->{code} // $_->{alertname}
    } grep { $_->{project} } map { $_->{labels} } grep { $_->{state} eq 'firing' } @$alerts;
}

sub all_report {
    my ($name, $problems, @other_alerts) = @_;
    my $expected = join ', ', sort @$problems;
    my $alerts = join ', ', sort @$problems, @other_alerts;

    ok(wait_for(sub { from_api() eq $expected }), "$name: the API") or diag from_api();
    is(from_queuectl(), $expected, "$name: queuectl");
    ok(wait_for(sub { from_prometheus() eq $alerts }, 60), "$name: Prometheus")
        or diag from_prometheus();

    return;
}

sub queue { return NgxQueues::Queue->new($server, project => "o/$_[0]", name => $_[1]) }
sub webhook { return $client->post($_[0], 'x', headers => { 'X-Token' => $_[1] }) }

sub work {
    my ($queue, $batches) = @_;

    for (1 .. $batches) {
        $queue->send(('x') x 10);
        $queue->ack($queue->receive(maxMessages => 10));
    }

    return;
}

my ($stopped, $failing, $large, $working)
    = map { queue(split) } 'p stopped', 'p failing', 'tiny large', 'fine jobs';
my $pushed = '/v1/organizations/o/projects/p/queues/pushed/messages';

$working->send('postponed', 'failed');
$working->postpone(7200, $working->receive);
$working->fail(7200, 'once', $working->receive);
webhook('/fine', 'right');
$client->post('/v1/organizations/o/projects/fine/queues/inbox/messages/receive',
              { visibilityTimeoutSeconds => 7200 });
$stopped->send('x');
$server->redis->advance(901);

work($working, 100);
webhook('/fine') for 1 .. 10;

$failing->send(('x') x 5);
$failing->fail(7200, 'declined', $failing->receive(maxMessages => 5));
webhook('/inbox', 'outdated') for 1 .. 3;

# Visible messages would raise no_workers after two samples of the history.
$large->post('/messages', { body => random_text(20_000), delaySeconds => 7200 }) for 1 .. 100;
spurt("$dir/broken", '');
$client->post($pushed, { messages => [ { body => 'x' } ] });

my $failed = 0;

# After a jump of the clock, the gate starts no request until its nodes have registered.
$client->get('/up');
wait_for { $client->get('/down')->{status} == 502 && ++$failed == 3 };

my $pubsub = NgxQueues::Pubsub->new($server, project => 'p');

$pubsub->topic($_) for qw/events dead/;
$pubsub->sub('nacks', 'events', deadLetterPolicy => { deadLetterTopic => 'dead' });
$pubsub->publish('events', 'x');
$pubsub->modify('nacks', 0, $pubsub->pull('nacks', 1)) for 1 .. 5;

$pubsub->topic($_) for qw/looping gone unread/;
$pubsub->sub("to-$_", 'looping', deadLetterPolicy => { deadLetterTopic => $_ }) for qw/looping gone unread/;
$pubsub->delete('topics', 'gone');

all_report('the faults',
           [ 'p inbox signatures_rejected', 'tiny large project_full', 'p site application_failing',
             'p nacks messages_dropped', 'p stopped old_backlog', 'p pushed deliveries_failing',
             'p to-looping dead_letter_loop', 'p to-gone dead_letter_topic_deleted',
             'p to-unread dead_letters_not_kept',
             'p stopped no_workers', 'p failing jobs_failing' ], 'tiny - QueuesProjectMemoryHigh');
like($cli->run('doctor')->{out}, qr{^error: project_full\n  "o/tiny"}m, 'doctor names the project');

# The first sample after a gap has no point, so it must precede the successful jobs.
next_minute($server, $failing, 600);
unlink "$dir/broken";
webhook('/inbox', 'right');

# After two minutes of a slow run, that message would raise no_workers.
$client->post('/v1/organizations/o/projects/p/queues/inbox/purge');
$client->get('/up');
$client->post("$pushed/run-now", {});
$stopped->ack($stopped->receive);
work($failing, 2);
$large->post('/purge');
wait_for { $large->post('/messages', { messages => [ { body => 'x' } ] })->{status} == 201 };
work($large, 10);
$pubsub->topic('gone');
$pubsub->sub("from-$_", $_) for qw/dead gone unread/;
$pubsub->delete('subscriptions', 'to-looping');

all_report('after the fixes', []);
unlike($cli->run('doctor')->{out}, qr/project_full/, 'doctor agrees');

# One failure is now the last delivery of an endpoint that usually works.

my $queue_path = $pushed =~ s{/messages}{}r;

sub push_one {
    my ($total) = @_;
    my $before = $client->get($queue_path)->{json}{totals}{$total};

    $client->post($pushed, { messages => [ { body => 'x' } ] });

    return wait_for { $client->get($queue_path)->{json}{totals}{$total} > $before };
}

push_one('acknowledged') for 1 .. 10;
spurt("$dir/broken", '');
push_one('failedAttempts');
is(from_api(), '', 'one failed delivery among many is no error');
$server->redis->advance(3);
push_one('failedAttempts');
is(from_api(), 'p pushed deliveries_failing', 'a second one, 3 seconds later, is');

$server->finish;

done_testing;
