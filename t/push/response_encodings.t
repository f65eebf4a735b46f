#!/usr/bin/perl

# The Content-Encoding of an endpoint's response. Only a batch needs the body of a 2xx.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::PubsubPush;
use NgxQueues::Push;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $pass = 'proxy_http_version 1.1; proxy_pass http://127.0.0.1:' . $app->port . ';';
my $push = NgxQueues::Push->new(server => targets(batch => $pass)
    . "location = /unwrap { internal; queues_push_target unwrap * unwrap; $pass }");
my @policy = (retryPolicy => { delaysSeconds => [3600], acknowledgeOn => [302] });
my @undecodable = qw/br zstd gzip/;         # the body is plain text

sub encoded_as { return (body => 'ok', headers => ['Content-Encoding' => $_[0]]) }

# Sends a message to a new subscription, and waits for its first attempt.

sub deliver {
    my ($target, %response) = @_;

    my $s = $target =~ /^URL ?(.*)/ ? $push->subscribe(@policy, format => $1 || 'batch')
                                    : subscribe($push, $target, @policy, endpoint => $app);

    $s->on(\%response);
    $s->send('event');
    outcome($s);

    return $s;
}

sub error_text { return $_[0]->status->{lastError}{message} }

for my $target ('URL', 'batch') {
    for my $name (qw/none NONE UTF-8 utf8/) {
        is(outcome(deliver($target, encoded_as($name))), 'ok', "$target: $name is no encoding");
    }

    like(error_text(deliver($target, encoded_as('none'), failed => { all => 1 })),
         qr/returned 200 with failed messages/, "$target: such a body can list failed messages");

    for my $name (@undecodable) {
        my $s = deliver($target, encoded_as($name));

        is(outcome($s), 'connection', "$target: a body in $name may hide failed messages");
        like(error_text($s), qr/could not be decoded.*Content-Encoding/, '... and the error names the header');
    }
}

for my $target ('URL', 'URL raw', 'unwrap') {
    is(error_text(deliver($target, encoded_as('none'), status => 400)), 'The endpoint returned 400. ok',
       "$target: an error quotes such a body");
}

is(outcome(deliver('unwrap', encoded_as($_))), 'ok', "unwrap: a body in $_ is ignored") for @undecodable;
is(outcome(deliver('unwrap', encoded_as('br'), status => 302)), 'ok', '... also with acknowledgeOn');
is(outcome(deliver('unwrap', encoded_as('br'), length => 100, end => 'close')), 'connection',
   'unwrap: a truncated response is retried');

$push->finish(allow => [qr/prematurely closed/]);

my $pubsub = NgxQueues::PubsubPush->new;

sub responses { return scalar(() = $pubsub->server->error_log =~ /delivery to .* returned 200/g) }

for my $name ('none', @undecodable) {
    my $s = $pubsub->subscribe;
    my $before = responses();

    $s->on({ encoded_as($name) });
    $s->publish('event');
    ok(wait_for(sub { responses() > $before }), "Pub/Sub: a body in $name is ignored");
}

my $crashing = $pubsub->subscribe;

$crashing->on({ encoded_as('br'), length => 100, end => 'close' }, {});
$crashing->publish('event');
is(scalar $crashing->wait(2), 2, 'Pub/Sub: a truncated response is retried');

$pubsub->finish;
done_testing;
