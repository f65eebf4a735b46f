#!/usr/bin/perl

# Version 0.2.0 and a current node deliver each other's enqueued requests.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/app_target queue/;
use NgxQueues::Release 'release_version';

plan skip_all => '0.1.0 has no queues_enqueue' if release_version() eq '0.1.0';

my $app = NgxQueues::Endpoint->new(plain => 1);
my $target = app_target($app) =~ s{acme/shop/\*}{acme/shop/NAME}r;

sub options {
    my ($delivers, $enqueues) = @_;

    return (http => "queues_queue acme/shop/$delivers push=app;",
            server => $target =~ s/NAME/$delivers/r
                      . "location /in { queues_enqueue acme/shop/$enqueues; }");
}

my $site = NgxQueues::Release->new(options(old => 'new header=X-A'));

queue($site->server->client, 'old');

my $current = $site->current(options(new => 'old request'));

queue($current->client, 'new');

for my $case (['0.2.0', $current], ['the current node', $site->server]) {
    my ($deliverer, $server) = @$case;

    $app->forget;
    $server->client->put('/in?a', "\xff", headers => { 'X-A' => 1 });

    my ($request) = $app->wait(1);

    is("@$request{qw/method uri body/} $request->{headers}{'x-a'}",
       "POST /webhooks \xff 1", "$deliverer delivers the body and headers");
}

$site->finish;

done_testing;
