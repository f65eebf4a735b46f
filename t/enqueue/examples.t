#!/usr/bin/perl

# What the inbox guide promises of inbox.conf and its fallback.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256/;
use List::Util qw/min sum/;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project queue subscription/;
use NgxQueues::Process qw/free_port spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $dir = temp_dir();
my $app = NgxQueues::Endpoint->new(plain => 1);
my %port = (3000 => $app->port, 8000 => free_port());
my $example = inbox_conf();
my $redis = NgxQueues::RedisServer->new;
my $server = NgxQueues::Server->new(redis => $redis, http => local_copy($example));
my $admin = $server->client;
my $sender = NgxQueues::Client->new(port => $port{8000}, timeout => 30);
my $subscription = subscription($admin, 'inbox');
my $largest = sha256('binary') x (2**20 / 32);

sub local_copy {
    return $_[0] =~ s/:(3000|8000)\b/:$port{$1}/gr =~ s{/etc/nginx}{$dir}gr;
}

sub configure {
    $server->configure(http => local_copy($_[0]));

    return $server->reload(drained => 30);
}

subtest 'the whole request arrives' => sub {
    my $response = $sender->put('/webhooks/a%2Fb?c=1', $largest, headers => {
        Host => 'shop.example.com', 'X-Unknown' => 'kept',
        'X-Forwarded-For' => '192.0.2.1' });

    is("$response->{status}:$response->{body}", '200:', 'an empty response');

    my ($request) = $app->wait(1);

    is("@$request{qw/method uri/}", 'PUT /webhooks/a%2Fb?c=1', 'method and URI');
    is_deeply([@{ $request->{headers} }{qw/host x-unknown x-forwarded-for/}],
              ['shop.example.com', 'kept', '192.0.2.1, 127.0.0.1'], 'headers');
    ok($request->{body} eq $largest, '1 MiB of binary data');
};

subtest 'retries last for more than a day' => sub {
    my $delays = $subscription->{retryPolicy}{delaysSeconds};
    my $attempts = queue($admin, 'inbox')->{redrivePolicy}{maxReceiveCount};
    my $seconds = sum map { $delays->[ min($_, $#$delays) ] } 0 .. $attempts - 2;

    cmp_ok(0.8 * $seconds, '>', 24 * 3600, 'with the shortest jitter');
};

subtest 'the backlog is bounded' => sub {
    my $path = project . "/subscriptions/$subscription->{subscription}";

    configure($example =~ s/memory=256m/memory=4m/r);
    $admin->post("$path/pause", undef);

    is(scalar(grep { $sender->post('/webhooks', 'a' x 2**19)->{status} == 200 } 1 .. 12),
       12, 'a project of 4 MiB holds 6 MiB that compress well');

    my $incompressible = join '', map { sha256($_) } 1 .. 2**20 / 32;
    my $status;

    for (1 .. 20) {
        $status = $sender->post('/webhooks', $incompressible)->{status};
        last if $status != 200;
    }

    is($status, 503, 'a full project rejects requests');

    $admin->post("$path/resume", undef);
    ok(wait_for(sub { $sender->post('/webhooks', 'a')->{status} == 200 }, 60),
       'until they are delivered');
};

subtest "the providers' location for GitHub" => sub {
    my ($signature, $location) = grep { /github/ } split /\n/,
        block('docs/webhooks/providers.md', qr/verify=stripe/);
    my $push = 'x' x 1_300_000;

    spurt("$dir/github.secret", "secret\n", 0600);
    configure($signature . $example =~ s/location \/webhooks \{.*?\}/$location/sr);
    $app->on('*', { status => 200, body => 'direct' });

    my $response = $sender->post('/webhooks/github', $push, headers => {
        'X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex($push, 'secret') });

    is($response->{body}, 'direct', 'an event over 1 MiB reaches the application');
};

subtest "the guide's fallback" => sub {
    my ($signature, $locations) = split /\n/,
        block('docs/webhooks/receive.md', qr/error_page/), 2;

    my $post = sub {
        my ($body, $secret) = @_;

        my $response = $sender->post('/webhooks/github', $body, headers => {
            'X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex($body, $secret) });

        return $response->{body} eq 'direct' ? 'direct' : $response->{status};
    };

    spurt("$dir/github.secret", "secret\n", 0600);
    configure($signature . $example =~ s/location \@direct .*/$locations/r);
    $app->on('*', { status => 200, body => 'direct' });

    is($post->('small', 'secret'), 200, 'a small request is queued');
    is($post->($largest x 2, 'secret'), 'direct', 'a large one is passed on');
    ok((grep { $_->{body} eq $largest x 2 } $app->requests), 'with its body');
    is($post->($largest x 2, 'guess'), 401, 'unless it is forged');

    $redis->shutdown;

    is($post->('small', 'secret'), 'direct', 'without Redis, every request is');
    is($post->('small', 'guess'), 401, 'unless it is forged');
};

$server->finish;

done_testing;
