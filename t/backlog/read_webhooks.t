#!/usr/bin/perl

# A verified webhook that was packed is replayed with a fresh signature, also
# after it has been a dead letter.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Endpoint;
use NgxQueues::PackedQueue 'directives';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $temp = temp_dir();
my $app = NgxQueues::Endpoint->new(plain => 1);
my %forms = (p => "\x02", records => "\x01");

spurt("$temp/secret", "secret\n");

my $server = NgxQueues::Server->new(
    http => directives("$temp/backlog")
            . "queues_signature stripe stripe secret_file=$temp/secret tolerance=2h;\n"
            . join('', map { <<"END" } keys %forms),
queues_queue o/$_/inbox push=app dead_letter=failed max_receives=1;
queues_queue o/$_/failed;
END
    server => join('', map { <<"END" } keys %forms) . <<"END");
location = /$_ { queues_enqueue o/$_/inbox request verify=stripe; }
END
location = /_app { internal; proxy_pass http://127.0.0.1:${\ $app->port }/app;
                   queues_push_target app o/p/inbox o/records/inbox unwrap; }
END

my $client = $server->client;
my $redis = $server->redis->client;
my $started = time;

sub signature { return "t=$_[0],v1=" . hmac_sha256_hex("$_[0].$_[1]", 'secret') }

for my $project (sort keys %forms) {
    my $body = "$project \xff\x00" x 200;
    my $failed = "/v1/organizations/o/projects/$project/queues/failed";

    $app->forget;
    $app->on('/app', { status => 500 }, {});

    expect($server->client(key => undef)->post("/$project", $body,
        headers => { 'Stripe-Signature' => signature($started - 3600, $body) }), 202);

    ok(wait_for { $client->get($failed)->{json}{counts}{visible} },
       "$project: a dead letter");

    my ($stored) = map { $_->[1][1] } map { @{ $redis->call('XRANGE', $_, '-', '+') } }
                   @{ $redis->call('KEYS', "ngxq:{o/$project}:m:*") };

    is(substr($stored, 0, 1), $forms{$project}, 'which is packed');
    expect($client->post("$failed/redrive", {}), 200);

    for my $request ($app->wait(2)) {
        my $header = $request->{headers}{'stripe-signature'};
        my ($time) = $header =~ /^t=(\d+)/;

        is($request->{body}, $body, 'the original body');
        cmp_ok($time, '>=', $started, 'a fresh timestamp');
        is($header, signature($time, $body), 'and its signature');
    }
}

$server->finish;

done_testing;
