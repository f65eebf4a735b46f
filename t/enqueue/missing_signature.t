#!/usr/bin/perl

# A message whose queues_signature was renamed or removed affects no other.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target subscription/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $file = temp_dir() . '/token';

spurt($file, "open sesame\n");

my $app = NgxQueues::Endpoint->new(plain => 1);
my @queues = qw/inbox inbox.fifo/;

sub configuration {
    my ($signature) = @_;

    return (http => <<"END", server => app_target($app) . <<"END");
queues_signature $signature token header=X-Token secret_file=$file;
queues_queue acme/shop/inbox push=app retry=1h;
queues_queue acme/shop/inbox.fifo push=app retry=1h;
END
location = /inbox { queues_enqueue acme/shop/inbox verify=$signature; }
location = /inbox.fifo { queues_enqueue acme/shop/inbox.fifo verify=$signature
                             group_id=\$arg_group; }
END
}

my $server = NgxQueues::Server->new(configuration('first'));
my $client = $server->client;
my %subscription = map {
    $_ => project . '/subscriptions/' . subscription($client, $_)->{subscriptionId}
} @queues;

sub set_state {
    $client->post("$subscription{$_}/$_[0]", {}) for @queues;

    return;
}

sub arrive {
    my ($body) = @_;

    return map {
        $client->post("/$_?group=$body", $body,
                      headers => { 'X-Token' => 'open sesame' })->{json}{messageId}
    } @queues;
}

# Returns the body, the receive count and whether it has the token, of each.

sub delivered {
    my ($count) = @_;

    my @requests = $app->wait($count, seconds => 60);

    $app->forget;

    return join ', ', sort map {
        "$_->{body} $_->{headers}{'ezgh-receive-count'} "
        . ($_->{headers}{'x-token'} ? 'signed' : 'unsigned')
    } @requests;
}

sub rename_signature {
    my ($name) = @_;

    $server->quit;
    $server->configure(configuration($name));
    $server->start;
    $client = $server->client;

    return;
}

sub other_node {
    my ($http) = @_;

    # It lacks the target, so it never delivers.

    my $node = NgxQueues::Server->new(node_of => $server, workers => 1,
        http => $http, server => app_target($app) =~ s/target app/target spare/r);

    wait_for { $server->redis->client->call(ZCARD => 'ngxq:{push}:m') == 2 } 30;

    return $node;
}

subtest 'no other node can have the signature' => sub {
    set_state('pause');
    arrive('old');

    my $node = other_node('');

    rename_signature('second');
    arrive('new');
    set_state('resume');

    is(delivered(4), 'new 1 signed, new 1 signed, old 1 unsigned, old 1 unsigned',
       'the message is delivered as stored, and others are signed');
    like($server->error_log, qr/no fresh signature.*no "queues_signature first"/,
         'a warning names the signature');

    $node->finish;
};

subtest 'another node may have the signature' => sub {
    set_state('pause');

    my @deleted = arrive('deleted');

    arrive('old');

    my $node = other_node("queues_signature other stripe secret_file=$file;");

    rename_signature('third');
    arrive('new');
    set_state('resume');

    is(delivered(2), 'new 1 signed, new 1 signed', 'later messages are delivered');

    for my $queue (@queues) {
        my $error = wait_for {
            $client->get($subscription{$queue})->{json}{status}{lastError};
        } 30;

        like($error->{message}, qr/needs "queues_signature second"/,
             "$queue: the status names the signature");
        is($client->request(DELETE => project . "/queues/$queue/messages/"
                                      . shift @deleted)->{status}, 204,
           "$queue: a message that waits can be deleted");
    }

    like($server->error_log, qr/cannot deliver message \S+ of "acme\/shop\/inbox/,
         'a warning names the message');

    $node->finish;

    is(delivered(2), 'old 1 unsigned, old 1 unsigned',
       'once that node is gone, the message is delivered in its first attempt');
};

$server->finish;

done_testing;
