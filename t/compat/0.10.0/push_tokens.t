#!/usr/bin/perl

# The example endpoints for Pub/Sub of either version, with the tokens of either version.
# Only the current tokens have the claim "project".

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Endpoint;
use NgxQueues::Jwt;
use NgxQueues::Process 'free_port';
use NgxQueues::Programs '$START_SECONDS';
use NgxQueues::Pubsub;
use NgxQueues::Release qw/release_dir release_module/;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.10.0');

my $directives = 'queues_push_allow_localhost on; queues_oidc_key ' . NgxQueues::Jwt->rsa->private . ';';
my $current = NgxQueues::Pubsub::server(http => "$directives queues_oidc_issuer http://127.0.0.1:%%PORT%%;",
                                        server => 'location /.well-known/ { queues_oidc_discovery; }');
my $release = NgxQueues::Pubsub::server(module => release_module(), http => "$directives queues_oidc_issuer ${\ $current->url };");

sub push_from {
    my ($server, $project) = @_;

    my $pubsub = NgxQueues::Pubsub->new($server, project => $project);
    my $recorder = NgxQueues::Endpoint->new(plain => 1);

    $pubsub->topic('orders');
    $pubsub->sub('shipping', 'orders', pushConfig => {
        pushEndpoint => 'http://127.0.0.1:' . $recorder->port . '/orders',
        oidcToken => { serviceAccountEmail => 'push@example.com', audience => 'orders' } });
    $pubsub->publish('orders', '{}');

    return $recorder->wait(1, answered => 1);
}

my @pushes = (push_from($current, 'shop'), push_from($current, 'shop-staging'), push_from($release, 'shop'));
my %env = (ISSUER => $current->url, AUDIENCE => 'orders', ACCOUNT => 'push@example.com',
           PROJECT => 'other/use', QUEUES_PROJECT => 'other/use');

for (['the release', release_dir(), {}, '204 204 204', 0],
     ['without SENDER_PROJECT', undef, {}, '204 204 204', 1],
     ['with SENDER_PROJECT', undef, { SENDER_PROJECT => 'acme/shop' }, '204 401 401', 0])
{
    my ($name, $tree, $variables, $statuses, $warnings) = @$_;
    my $programs = NgxQueues::Programs->new('pubsub', { %env, %$variables }, $tree);

    for my $language (@NgxQueues::Programs::languages) {
        my $port = free_port();
        my $run = $programs->start('endpoint', $language, { PORT => $port, DONE => $programs->dir . "/$language" });

        wait_for { IO::Socket::INET->new("127.0.0.1:$port") } $START_SECONDS;

        my $client = NgxQueues::Client->new(port => $port, headers => { Connection => 'close' });
        my @responses = map { $client->post('/orders', $_->{body}, headers => { Authorization => $_->{headers}{authorization} }) } @pushes;

        is(join(' ', map { $_->{status} } @responses), $statuses, "$language, $name: its project, another, and an older node");
        is(scalar(() = $programs->out($run) =~ /SENDER_PROJECT is not set/g), $warnings, 'warnings');
        $programs->ends($run, 'TERM');
    }
}

$_->finish for $current, $release;

done_testing;
