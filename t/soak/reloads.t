#!/usr/bin/perl

# Ten reloads of 3 seconds each, under continuous load and with the default
# timeouts, cause no 503 and end no wait for a reply.

use strict;
use warnings;

use POSIX ();
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target subscription/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Replies 'summary';
use NgxQueues::Server;
use NgxQueues::SlowReload 'slow_reload';

my $dir = temp_dir();
my $app = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(workers => 2, http => <<'END',
queues_redis_connect_timeout 1s;
queues_queue acme/shop/jobs;
queues_queue acme/shop/render push=app max_concurrency=4;
END
    server => app_target($app)
              . 'location = /render { queues_enqueue acme/shop/render request reply=1m; }');

my %CLIENTS = (
    reply => sub {
        my ($client, $body) = @_;

        return summary($client->post('/render', $body, close => 1)) =~ s/^200 $body\z/ok/r;
    },
    send => sub {
        my ($client, $body) = @_;

        return $client->post(project . '/queues/jobs/messages', { body => $body }, close => 1)
            ->{status} =~ s/^201\z/ok/r;
    },
);

sub start_client {
    my ($kind, $number) = @_;

    my $pid = fork // die "fork: $!\n";

    return $pid if $pid;

    NgxQueues::Process::die_with_parent('KILL');

    my $client = $server->client(timeout => 90);
    my @results;

    while (!-e "$dir/stop") {
        push @results, eval { $CLIENTS{$kind}->($client, "$number-" . @results) } // 'error';
    }

    spurt("$dir/$kind.$number", join "\n", @results, '');

    return POSIX::_exit(0);
}

# Eight clients share four slots, so each reload meets running and queued requests.

$app->on('*', { echo => 1, delay => 0.5 });
subscription($server->client, 'render');

my @pids = map { start_client($_ <= 8 ? 'reply' : 'send', $_) } 1 .. 10;

slow_reload($server, 3) for 1 .. 10;
spurt("$dir/stop", '');
waitpid $_, 0 for @pids;

for my $kind (sort keys %CLIENTS) {
    my %counts;

    $counts{ s/ .*//r }++ for map { split /\n/, slurp($_) } glob "$dir/$kind.*";

    my $report = join ', ', map { "$_: $counts{$_}" } sort keys %counts;

    is_deeply([keys %counts], ['ok'], "$kind ($report)");
}

$server->finish;

done_testing;
