#!/usr/bin/perl

# A verified message keeps its proof while the release dead-letters and redrives
# it, and the release cannot mark a message.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/project app_target subscription/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Release;
use NgxQueues::Wait;

my $file = temp_dir() . '/token';

spurt($file, "open sesame\n");

my $app = NgxQueues::Endpoint->new(plain => 1);
my $site = NgxQueues::Release->new;
my $release = $site->server->client;
my $queues = project . '/queues';

my $current = $site->current(http => <<"END",
queues_signature plain token header=X-Token secret_file=$file;
queues_queue acme/shop/inbox push=app dead_letter=failed max_receives=1;
queues_queue acme/shop/failed;
END
    server => app_target($app)
              . 'location = /in { queues_enqueue acme/shop/inbox verify=plain; }');

subscription($current->client, 'inbox');
$app->on('*', { status => 400 }, {});
$current->client->post('/in', 'event', headers => { 'X-Token' => 'open sesame' });

my $dead = wait_for {
    $release->get("$queues/failed/messages")->{json}{messages}[0];
};

is($dead->{attributes}{'ezgh.verified'}, 'plain', 'the release reads it');
is($release->post("$queues/inbox/messages", { body => 'event', attributes =>
       { map { $_ => $dead->{attributes}{$_} } qw/ezgh.verified ezgh.proof/ } })
       ->{status}, 400, 'it cannot send a copy');

$release->post("$queues/failed/redrive", {});
is(($app->wait(2))[1]{headers}{'x-token'}, 'open sesame',
   'after its redrive, the delivery has the token');

$site->finish;

done_testing;
