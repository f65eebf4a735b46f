#!/usr/bin/perl

# The release reads declared queues and enqueued requests, and leaves their
# delivery to a current node.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/project app_target queue subscription/;
use NgxQueues::Release;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $site = NgxQueues::Release->new(workers => 2);
my $release = $site->server->client;
my $messages = project . '/queues/inbox/messages';

$release->post(project . '/queues', { name => 'inbox' });
$release->post($messages, { body => 'from the release' });

my $current = $site->current(workers => 1, http => <<'END',
queues_queue acme/shop/inbox visibility_timeout=60s push=app;
queues_queue acme/shop/pulled;
END
    server => app_target($app) . <<'END');
location = /inbox  { queues_enqueue acme/shop/inbox; }
location = /pulled { queues_enqueue acme/shop/pulled request; }
END

for my $path ('/inbox', '/pulled') {
    $current->client->post($path, $_) for '', "\xff";
}

is_deeply([ sort map { $_->{body} } $app->wait(3) ],
          ['', 'from the release', "\xff"], 'messages of both are unwrapped');
is(queue($release, 'inbox')->{visibilityTimeoutSeconds}, 60,
   'the release sees the updated queue');
is(subscription($release, 'inbox')->{batchSize}, 1, '... and its subscription');

my $received = $release->post(project . '/queues/pulled/messages/receive',
                              { maxMessages => 2 })->{json}{messages};

is_deeply([ map { ($_->{body}, $_->{attributes}{'ezgh.bodyEncoding'}) }
                @$received ],
          ['', undef, '/w==', 'base64'], 'the release receives the requests');
is($received->[0]{attributes}{'ezgh.uri'}, '/pulled', '... with their URI');
is($release->post($messages, { body => 'a', attributes => { $_ => '/a' } })->{status},
   400, "it cannot be used to forge $_") for qw/ezgh.header.x-role ezgh.uri/;

$site->finish;

done_testing;
