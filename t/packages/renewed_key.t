#!/usr/bin/perl

# After a 401, both packages read QUEUES_KEY_FILE again.

use strict;
use warnings;

use POSIX 'mkfifo';
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Jwt;
use NgxQueues::Packages 'scenario';
use NgxQueues::Process qw/slurp spawn spurt/;
use NgxQueues::Relay;
use NgxQueues::Server;
use NgxQueues::Wait;

my $LIFETIME = 300;
my $issuer = NgxQueues::Jwt->secret;

# nginx's wall clock, by which the tokens expire

my $clock = NgxQueues::Clock->new;
my $server = NgxQueues::Server->new(workers => 2, timers => $clock, http => $issuer->directive,
    server => <<'END');
location /echo/ {
    access_log %%DIR%%/echoes;
    return 401 '{"error": "unauthenticated", "message": "neither qk_old nor $http_authorization."}';
}
END

sub token_for { return $issuer->token({ sub => 'worker', roles => ['*@*'], exp => int $clock->now + $_[0] }) }

sub write_key {
    my ($app, $key) = @_;

    spurt("$app->{dir}/key.new", "# a comment\n$key\n");

    return rename "$app->{dir}/key.new", "$app->{dir}/key";
}

sub with_key_file {
    my ($app, %env) = @_;

    return $app->another(QUEUES_KEY => '', QUEUES_KEY_FILE => "$app->{dir}/key", %env);
}

scenario $server, 'three renewals of a token', sub {
    my ($app) = @_;

    write_key($app, token_for($LIFETIME));

    my ($producer, $worker) = map { with_key_file($app)->queue } 1, 2;

    # Its two queues poll concurrently. Each job sends another, in Python from a child process.

    $worker->call(queue => 'idle', {}, {});
    $producer->job($worker->blocked('long'));
    $worker->work({}, queues => [qw/q idle/], concurrency => 4, visibilityTimeoutSeconds => 600);

    for my $renewals (0 .. 3) {
        if ($renewals) {
            my $old = token_for($LIFETIME);

            write_key($app, token_for(3 * $LIFETIME));
            $clock->advance(2 * $LIFETIME);
            is($server->client(key => $old)->get($app->path)->{status}, 401, 'the token has expired');
        }

        $producer->job({ followUp => 1 }) for 1 .. 6;
        ok(wait_for(sub { $app->total('acknowledged') == 12 * ($renewals + 1) }), "jobs run after $renewals renewals")
            or diag($worker->logged);
    }

    $worker->unblock('long');
    ok(wait_for(sub { $app->total('acknowledged') == 49 }), 'a job outlasts all of them');
    is($worker->events('start'), 49, 'none is repeated');
    is_deeply([map { $worker->events($_) } qw/error stopped/], [], 'or fails');

    $clock->advance(2 * $LIFETIME);
    $app->queue->job({});
    is($worker->await('stopped')->{error}{status}, 401, 'without a renewal, the worker stops');
    $_->crash for $producer, $worker;
};

scenario $server, 'the repeated request', sub {
    my ($app) = @_;

    my $relay = NgxQueues::Relay->new($server);

    $app->api(post => '', { name => 'q' });
    write_key($app, 'qk_old');

    my $producer = with_key_file($app, QUEUES_URL => $relay->url)->queue;

    # Each key is in the file before the previous request gets its response.

    my $send_with = sub {
        my (@keys) = @_;
        my @requests;

        $producer->begin(send => 'q', 'job', 'data');

        for my $key (@keys) {
            push @requests, $relay->take;
            write_key($app, $key);
            $requests[-1]{headers}{authorization} eq 'Bearer ' . $server->key
                ? $relay->pass($requests[-1]) : $relay->reject($requests[-1], 401);
        }

        return @requests;
    };

    $send_with->('qk_wrong', $server->key);
    is($producer->response->{error}{status}, 401, 'a request is repeated only once');

    my ($first, $repeat) = map { [$_->{body}, $_->{headers}{'idempotency-key'} // die "no Idempotency-Key\n"] }
                           $send_with->(($server->key) x 2);

    ok($producer->response->{value}{messageId}, 'the next one gets the valid key');
    is_deeply($repeat, $first, 'and keeps its body and its Idempotency-Key');
    $producer->crash;
};

scenario $server, 'files without another key', sub {
    my ($app) = @_;

    my $file = "$app->{dir}/key";
    my $producer = with_key_file($app, QUEUES_URL => $server->url . '/echo')->queue;

    # The error's status, and the end of its message, which has the last key that was sent

    my $failure = sub {
        my $error = $producer->error(send => 'q', 'job');

        return "$error->{status} " . $error->{message} =~ s/.*: //r;
    };
    my $REDACTED = '401 neither [key] nor Bearer [key].';

    mkfifo($file, oct 600) or die "mkfifo: $!\n";
    spawn({}, 'sh', '-c', 'echo qk_old >"$0"', $file);
    is($failure->(), $REDACTED, 'a named pipe is read only once');

    unlink $file;
    is($failure->(), $REDACTED, 'a missing file');

    for my $text ('', 'two words', "\xff", 'qk_old') {
        write_key($app, $text);
        is($failure->(), $REDACTED, 'a file with ' . length($text) . ' bytes');
    }

    write_key($app, 'qk_old_and_new');
    is($failure->(), $REDACTED, 'after a renewal, both keys are redacted');
    ok(wait_for(sub { 8 == (() = slurp($server->dir . '/echoes') =~ /\Q${\ $app->path }/g) }), 'only that request was repeated');

    write_key($app, $server->key);
    $producer->queue(connection => { url => $server->url, key => 'qk_given' });
    is($producer->error(send => 'q', 'job')->{status}, 401, 'the file does not replace a key from an option');
    $producer->crash;
};

$server->finish;

done_testing;
