#!/usr/bin/perl

# During a rolling upgrade, nothing that a node of the release does looks like
# damage, and its function library stays until the node is gone.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Pubsub;
use NgxQueues::Release 'release_dir';
use NgxQueues::Wait;

my $site = NgxQueues::Release->new;
my ($release, $current) = ($site->server, $site->current);
my ($old, $new) = map { $_->client } $release, $current;
my $redis = NgxQueues::Pubsub->new($release)->redis;
my $root = 'ngxq:{acme/shop}';
my $queues = '/v1/organizations/acme/projects/shop/queues';

sub libraries { return scalar @{ $redis->call(qw(FUNCTION LIST)) } }

sub send_body {
    my ($client, $kind, $body) = @_;
    my @fifo = $kind eq 'fifo' ? (groupId => 'g', deduplicationId => $body) : ();

    return expect($client->post("$queues/$kind/messages",
                                { body => $body, @fifo }), 201);
}

sub stored {
    my ($kind) = @_;
    my $messages = $new->get("$queues/$kind/messages")->{json}{messages};

    return join ' ', map { $_->{body} } @{ $messages // [] };
}

my %ids;

for my $kind (qw(standard fifo)) {
    my $settings = { name => $kind, kind => $kind };

    expect($new->post($queues, $settings), 201);
    send_body($new, $kind, 'deleted');
    $old->delete("$queues/$kind");
    is($new->get("$queues/$kind")->{status}, 404, "$kind: a delete holds");

    $ids{$kind} = substr expect($old->post($queues, $settings), 201)->{queue},
                         length 'que_';
    $new->post("$queues/$kind/purge", {});
    send_body($new, $kind, 'purged');
    $old->post("$queues/$kind/purge", {});
    send_body($old, $kind, 'kept');
    expect($new->get("$queues/$kind"), 200);
    is(stored($kind), 'kept', "$kind: a purge holds");
}

unlike($current->error_log, qr/damaged data/, 'no repair runs');

for my $kind (sort keys %ids) {
    is($redis->call('DEL', "$root:h:$ids{$kind}"), 1, "$kind: the state is lost");
    send_body($new, $kind, 'later');
    is(stored($kind), 'kept later', "$kind: the latest generation is found");
}

$redis->call('DEL', "$root:n");
is(join(' ', map { $_->{name} } @{ $new->get($queues)->{json}{queues} }),
   'fifo standard', 're-created queues survive the loss of the name index');
is($new->delete("$queues/$_")->{status}, 204, "$_: deleted") for sort keys %ids;

SKIP: {
    skip 'the release has the same function library', 3
        if system("diff -r $NgxQueues::Process::top/redis ${\ release_dir()}/redis >/dev/null") == 0;

    ok(wait_for(sub { $redis->call(qw(INFO commandstats)) =~ /client\|list/ }, 60),
       'the current node looks for unused libraries');
    expect($new->get($queues), 200) for 1, 2;
    is(libraries(), 2, 'the library of a running node stays');

    $release->quit;
    $current->reload;
    ok(wait_for(sub { libraries() == 1 }, 60), 'it is removed after the node exits');
}

$current->finish;
$site->finish;

done_testing;
