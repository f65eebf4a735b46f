#!/usr/bin/perl

# nginx reads an application's 2xx response to its end, although it keeps only 64 KiB.

use strict;
use warnings;

use IO::Compress::Gzip 'gzip';
use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Process 'spurt';
use NgxQueues::Push;
use NgxQueues::Upstream;

# More than the sockets and nginx's buffers hold, so that only reading lets it through.
my $LONG = ' ' x 1_500_000;

# The longest timeout
my @PATIENT = (timeoutSeconds => 60);

my (%apps, %targets);

# Each case has its own socket, which the retries of another cannot reach.

sub add_target {
    my ($name, $protocol, $directives) = @_;

    $apps{$name} = NgxQueues::Upstream->new($protocol);
    $targets{$name} = ($directives // '') . $apps{$name}->pass;

    return $name;
}

my (@complete, @truncated);

for my $protocol (qw/proxy fastcgi uwsgi scgi/) {
    for my $buffering (qw/on off/) {
        my @target = ($protocol, "${protocol}_buffering $buffering;");

        push @complete, add_target("$protocol-$buffering", @target);
        push @truncated, add_target("$protocol-$buffering-truncated", @target);
    }
}

add_target($_, 'proxy') for qw/gzip list raw failed moved accel reply/;

my $push = NgxQueues::Push->new(
    http => 'queues_queue o/p/asked push=asked push_timeout=1m;',
    server => targets(%targets, returned => 'return 200 $request_body;') . <<"END");
location = /file { internal; root %%DIR%%; }
location = /ask { queues_auth off; queues_enqueue o/p/asked request reply=5m; }
location = /_asked { internal; queues_push_target asked * unwrap; $targets{reply} }
END

sub deliver {
    my ($name, %options) = @_;

    my $hook = subscribe($push, $name, @PATIENT, %options);

    $hook->send('job');

    return ($hook, $apps{$name});
}

for my $name (@complete) {
    my ($hook, $app) = deliver($name);

    $app->respond(200);
    ok($app->output($LONG), "$name: a long body is read");
    is($hook->counts, '0 1 0', '... and acknowledges nothing before its end');
    $app->end;
    ok($hook->done(30), '... but then does');
}

for my $name (@truncated) {
    my ($hook, $app) = deliver($name);

    $app->respond(200, $name =~ /uwsgi|scgi/ ? ('Content-Length' => 1 + length $LONG) : ());
    $app->output($LONG);
    $app->break_off;
    is(outcome($hook), 'connection', "$name: the attempt fails");
    isnt($hook->counts, '0 0 0', '... and the message is kept');
    $hook->delete;
}

subtest 'a long body has no list of failed messages' => sub {
    my $hook = subscribe($push, 'list', @PATIENT);
    my ($id) = $hook->send('job');

    # Only the short list causes a retry.

    for my $padding ('', $LONG) {
        $apps{list}->respond(200);
        $apps{list}->output(qq({"failed": ["$id"]}$padding));
        $apps{list}->end;
    }

    ok($hook->done(30), 'the message is acknowledged');
};

subtest 'a compressed body' => sub {
    my ($hook, $app) = deliver('gzip');

    gzip(\random_text(100_000), \my $member) or die 'gzip failed';

    $app->respond(200, 'Content-Encoding' => 'gzip');
    ok($app->output($member x 20), 'is read');
    $app->end;
    is(outcome($hook), 'ok', 'and acknowledges');
};

subtest 'a raw delivery' => sub {
    my ($hook, $app) = deliver('raw', format => 'raw');

    $app->respond(200);
    ok($app->output($LONG), 'is read too');
    is($hook->counts, '0 1 0', 'and stays open');
    $app->break_off;
    is(outcome($hook), 'ok', 'its status alone decides');
};

# None of the following responses ends.

for my $case ([failed => 500], [moved => 302]) {
    my ($name, $status) = @$case;
    my ($hook, $app) = deliver($name);

    $app->respond($status);
    $app->output($LONG);
    is(outcome($hook), "http $status", "a $status stops at the limit");
    $hook->delete;
}

subtest 'a body without an upstream stops at the limit' => sub {
    my $file = $push->server->dir . '/file';

    spurt($file, '');
    truncate $file, 2**40 or die "$file: $!";

    my ($hook, $app) = deliver('accel');

    $app->respond(200, 'X-Accel-Redirect' => '/file');
    is(outcome($hook), 'ok', 'a sparse file of 1 TiB');
    unlink $file;

    $hook = subscribe($push, 'returned');
    $hook->send('x' x 100_000);
    is(outcome($hook), 'ok', 'return');
};

subtest 'a reply stops at its limit' => sub {
    my $client = $push->server->client(timeout => 60);
    my $request = $client->start(POST => '/ask', 'job');

    $apps{reply}->respond(200);
    $apps{reply}->output($LONG);

    my ($response) = $client->wait_all([$request], 30);

    is("$response->{status} $response->{json}{error}", '502 reply_too_large', 'the client gets the error');
};

subtest 'a URL target stops at the limit' => sub {
    my $hook = $push->subscribe(@PATIENT);

    $hook->on({ body => ' ' x 100_000, chunked => [], last => 0, end => 'hang' });
    $hook->send('job');
    is(outcome($hook), 'ok', 'and acknowledges');
};

$push->finish;

done_testing;
