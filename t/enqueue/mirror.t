#!/usr/bin/perl

# A mirrored copy outlives its client, and a reload.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target queue/;
use NgxQueues::Process qw/reap spawn spurt/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $origin = 'proxy_pass http://127.0.0.1:' . $app->port;
my $server = NgxQueues::Server->new(http2 => 1, http => <<'END',
queues_redis_timeout 60s;
queues_queue acme/shop/plain push=app;
queues_queue acme/shop/ordered fifo push=app;
queues_queue acme/shop/tiny max_message_size=1k;
END
    server => app_target($app) . <<"END",
queues_auth off;
location = /plain { queues_enqueue acme/shop/plain; }
location = /ordered { queues_enqueue acme/shop/ordered group_id=\$host; }
location = /tiny { queues_enqueue acme/shop/tiny; }
location / { mirror /plain; mirror /ordered; mirror /tiny; $origin; }
END
    locations => 'location /v1/ { queues_api; queues_auth off; }');
my $client = $server->client;
my $file = $server->dir . '/body';
my %protocols = ('--http1.1' => $server->port,
                 '--http2-prior-knowledge' => $server->h2_port);

sub aborted { return scalar(() = $server->access_log =~ /" 499 /g) }
sub lost { return scalar(() = $server->error_log =~ /not enqueued/g) }

sub abort_request {
    my ($protocol, $body) = @_;

    my $before = aborted;

    spurt($file, $body);

    my $curl = spawn({ out => "$file.out" }, 'curl', $protocol, '--data-binary',
                     "\@$file", "http://127.0.0.1:$protocols{$protocol}/slow");

    $app->wait(1, path => '/slow');
    kill KILL => $curl;
    reap($curl, 10);

    return wait_for { aborted > $before };
}

# Runs an action while Redis stalls. Two queues take the body; one rejects it.

sub copies_survive {
    my ($name, $body, $action) = @_;

    my $before = lost;

    $server->redis->stop;
    ok($action->($body), $name);
    $server->redis->cont;

    is(scalar(grep { $_->{body} eq $body } $app->wait(2, path => '/webhooks')),
       2, '... both copies are delivered');
    ok((wait_for { lost == $before + 1 }), '... the rejected copy is logged');

    return $app->forget;
}

$app->on('/slow', { hold => 'forever' });
queue($client, $_) for qw/plain ordered tiny/;

for my $protocol (sort keys %protocols) {
    for my $body ('x' x 2000, qq("\n) x 50_000) {
        copies_survive("$protocol, " . length($body) . ' bytes: client aborts',
                       $body, sub { abort_request($protocol, @_) });
    }
}

copies_survive('a reload after the response', 'y' x 2000, sub {
    my $status = $server->client->post('/fast', @_)->{status};

    $server->reload;

    return $status == 200;
});

$server->redis->command('FLUSHALL');
copies_survive('an abort and a reload while Redis is empty', "\xff" x 2000, sub {
    my $aborted = abort_request('--http1.1', @_);

    $server->reload;

    return $aborted;
});

$server->finish;

done_testing;
