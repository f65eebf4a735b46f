#!/usr/bin/perl

# Version 0.4.0 ties a reply to fewer headers. Side by side, a duplicate is still
# dropped, and neither version gives out a reply that the other one has tagged.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target subscription/;
use NgxQueues::Process ();
use NgxQueues::Replies 'summary';
use NgxQueues::Server;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $queue = 'queues_redis_timeout 60s; queues_queue acme/shop/q deduplication_window=1h push=app;';
my $location = 'location = /in { queues_enqueue acme/shop/q request reply=5m '
               . 'deduplication_id=$arg_id';
my $release = NgxQueues::Server->new(
    module => "$NgxQueues::Process::top/build/release-0.4.0/build/ngx_queues_module.so",
    http => $queue, server => app_target($app) . "$location; }");
my $current = NgxQueues::Server->new(node_of => $release, http => "$queue queues_push off;",
    server => app_target($app) . "$location set_header=X-User:alice status=504; }");
my %clients = (old => $release->client(timeout => 60), new => $current->client(timeout => 60));

$app->on('*', { echo => 1 });
subscription($clients{old}, 'q');

for ([qw/old new/], [qw/new old/]) {
    my ($first, $second) = @$_;
    my $send = sub {
        summary($clients{ $_[0] }->post("/in?id=$first", $first,
                                        headers => { Host => 'shop', 'X-User' => 'client' }));
    };

    is($send->($first), "200 $first", "the $first node stores a request");
    is($send->($second), '409 idempotency_conflict', "the $second one drops its duplicate");
    is($send->($first), "200 $first", "the $first one still returns the reply");
}

is_deeply([map { "$_->{body} $_->{headers}{'x-user'}" } $app->requests],
          ['old client', 'new alice'], 'the release delivers each once, with set_header=');

$_->finish for $current, $release;

done_testing;
