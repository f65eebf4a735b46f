#!/usr/bin/perl

# A request that neither the queue nor its fallback takes is a rejected send.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Enqueue 'queue';
use NgxQueues::Server;
use NgxQueues::Wait;

my $large = 'x' x 1_300_000;

# Each queue is full. By its name: error_page, the request, the application's
# status, the sender's status, and the two statuses in the problem.

my %cases = (
    stopped => ['413 = @stopped', POST => $large, 0, 502, '413 502'],
    failing => ['413 = @app', POST => 'x' x 30_000, 500, 500, '413 500'],
    full => ['503 = @app', POST => 'x', 504, 504, '503 504'],
    invalid => ['400 = @app', POST => 'x', 500, 500, '400 500'],
    hidden_failure => ['413 =202 @app', POST => $large, 500, 202, '413 500'],
    hidden_success => ['503 @app', POST => 'x', 200, 503],
    accepted => ['413 = @app', POST => $large, 200, 200],
    declined => ['503 = @app', POST => 'x', 422, 422],
    handshake => ['405 = @stopped', GET => undef, 0, 502],
);

my $hanging = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 1, Timeout => scaled(20))
    or die "listen: $!\n";
my $server = NgxQueues::Server->new(
    http => join('', 'client_max_body_size 2m; queues_auth off;',
        map { "queues_queue acme/shop/$_ max_backlog=1 max_message_size=1k;" }
            'hanging', keys %cases),
    locations => join('', <<'END',
location / { queues_api; queues_auth off; }
location = /metrics { queues_metrics project=acme/shop; queues_auth off; }
location @stopped { proxy_pass http://unix:%%DIR%%/none; }
location @app { proxy_pass http://127.0.0.1:%%PORT%%/$arg_status; }
location = /hanging { queues_enqueue acme/shop/hanging; error_page 413 = @hanging; }
END
        'location @hanging { proxy_pass http://127.0.0.1:' . $hanging->sockport . '; }',
        (map { "location = /$_ { return $_; }" } 200, 422, 500, 504),
        map { "location = /$_ { queues_enqueue acme/shop/$_ delay=\$arg_delay;
                                error_page $cases{$_}[0]; }" } keys %cases));
my $client = $server->client;

sub problem {
    my ($name) = @_;

    return join "\n", grep { /^\w*reject/ } map { "$_->{code}: $_->{message}" }
        @{ queue($client, $name)->{problems} };
}

# A request counts when it ends, just before it is logged.

sub webhook {
    my ($name, $status) = @_;

    my $uri = "/$name?status=$status&delay=" . ($name eq 'invalid' ? 'soon' : 0);
    my $logged = length $server->access_log;
    my $response = $client->request($cases{$name}[1], $uri, $cases{$name}[2]);

    wait_for { substr($server->access_log, $logged) =~ /\Q$uri/ };

    return $response->{status};
}

for my $name (sort keys %cases) {
    my ($application, $sender, $statuses) = @{ $cases{$name} }[3 .. 5];

    queue($client, $name);
    $client->post("/$name?delay=0", 'x');

    is(webhook($name, $application), $sender, "$name: the response");
    is(problem($name) =~ s/^recent_rejections: 1 .*\((\d+)\).*fallback.*\((\d+)\).*/$1 $2/r,
       $statuses // '', "$name: the problem");
}

webhook(accepted => $_) for (500, 200) x 3;
like(problem('accepted'), qr/^recent_rejections: 3 of the last 6/, 'successes count too');

queue($client, 'hanging');

my $request = $client->start(POST => '/hanging', 'x' x 30_000);
my $unanswered = $hanging->accept;

$request->reset;
like((wait_for { problem('hanging') }), qr/\(413\).* before the sender left \(499\)/,
     'the application hangs');

my $cause = qr/\(413\), and the fallback "\@stopped" failed \(502\)/;
my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');

webhook(stopped => 0) for 1 .. 3;
like(problem('stopped'), qr/^sends_rejected: 4 of the last 4 .*$cause/, 'four in a row');
like($cli->ok(qw/queues get stopped/)->{out} =~ s/\s+/ /gr, $cause, 'queuectl');
like($client->get('/metrics')->{body},
     qr/^queues_problem\{.*"stopped".*"sends_rejected".*"error"\} 1$/m, 'the metrics');
like($server->error_log, qr{\[error\].*"acme/shop/stopped".*$cause}, 'the log');

$server->finish(allow => [qr{/none failed}]);

done_testing;
