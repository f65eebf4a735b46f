#!/usr/bin/perl

# At an unwrap target, a JSON object or array without a type gets application/json.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target subscription/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Server;
use NgxQueues::Wait;

my $JSON = 'application/json';

my $app = NgxQueues::Endpoint->new(plain => 1);
my $origin = 'proxy_pass http://127.0.0.1:' . $app->port;
my $dir = temp_dir() . '/backlog';
my $server = NgxQueues::Server->new(http => <<"END", server => app_target($app) . <<"END");
queues_queue acme/shop/jobs push=app;
queues_queue acme/shop/untyped push=untyped;
queues_queue acme/shop/xml push=xml;
queues_queue acme/shop/scheduled push=scheduled;
queues_schedule default acme/shop/scheduled every=1s uri=/default;
queues_schedule text acme/shop/scheduled every=1s uri=/text body=sales;

queues_backlog_path $dir min_free=0;
queues_backlog acme/disk disk after=0;
queues_queue acme/disk/jobs push=packed;
END
location = /_untyped { internal; queues_push_target untyped * unwrap; $origin/webhooks;
                       proxy_set_header Content-Type ""; }
location = /_xml { internal; queues_push_target xml * unwrap; $origin/webhooks;
                   proxy_set_header Content-Type text/xml; }
location = /_packed { internal; queues_push_target packed * unwrap; $origin/packed; }
location \@scheduled { queues_push_target scheduled * unwrap; $origin; }
location = /body { queues_enqueue acme/shop/jobs; }
location = /request { queues_enqueue acme/shop/jobs request; }
END
my $client = $server->client;
my $delivered = 0;

sub type_of { return $_[0]{headers}{'content-type'} }

sub next_request {
    $delivered++;

    return ($app->wait($delivered, path => '/webhooks'))[-1];
}

sub job {
    my ($body, $queue) = @_;

    expect($client->post(project . '/queues/' . ($queue // 'jobs') . '/messages', { body => $body }), 201);

    return next_request();
}

sub enqueued {
    my ($path, $type) = @_;

    my $header = $type ? "Content-Type: $type\r\n" : '';

    expect($client->post($path, undef, raw => "POST $path HTTP/1.1\r\nHost: a\r\n$header"
        . 'Authorization: Bearer ' . $server->key . "\r\nContent-Length: 2\r\n\r\n{}"), 202);

    return next_request();
}

subscription($client, $_) for qw/jobs untyped xml/;

for my $body ('{"order": 7}', '{}', '[]', qq( \n[1, "\\u0000"]\t), '[' x 1000 . ']' x 1000) {
    my $request = job($body);

    is(type_of($request), $JSON, 'JSON: ' . substr($body, 0, 12) =~ s/\s/ /gr);
    is($request->{body}, $body, '... is unchanged');
}

is(type_of(job($_)), undef, 'no type: ' . substr $_, 0, 20)
    for 'sales', '7', '"sales"', 'null', '{"order": 7', '[urgent] call', '{}{}', '[' x 1000;

is(type_of(enqueued('/body')), $JSON, 'an enqueued body without a type');
is(type_of(enqueued('/body', 'text/plain')), 'text/plain', 'a kept type wins');
is(type_of(enqueued('/request')), undef, 'a stored request stays as it was sent');
is(type_of(job('{}', 'xml')), 'text/xml', "the target's own type wins");
is(type_of(job('{}', 'untyped')), undef, 'a target can remove the type');

is(type_of(($app->wait(1, path => '/default'))[0]), $JSON, "a schedule's default body");
is(type_of(($app->wait(1, path => '/text'))[0]), undef, "a schedule's text");

subtest 'a body on disk' => sub {
    my $project = '/v1/organizations/acme/projects/disk';
    my $body = '{"text": "' . join(' ', 1 .. 1000) . '"}';
    my $id = wait_for { $client->get("$project/subscriptions")->{json}{subscriptions}[0]{subscription} };

    $client->post("$project/subscriptions/$id/pause", {});
    expect($client->post("$project/queues/jobs/messages", { body => $body }), 201);

    my ($stream) = @{ $server->redis->command('KEYS', 'ngxq:{acme/disk}:m:*') };

    like($server->redis->command('XRANGE', $stream, '-', '+')->[0][1][1], qr/^[\x01\x02]/, 'is packed');
    $client->post("$project/subscriptions/$id/resume", {});

    my ($request) = $app->wait(1, path => '/packed');

    is(type_of($request), $JSON, 'gets the type');
    is($request->{body}, $body, 'and is unchanged');
};

$server->finish;
done_testing;
