#!/usr/bin/perl

# The filters of /status/analytics and /status/queues, and what a restricted key learns from them.
# t/engine/log/volume.t checks the intervals.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use List::Util 'sum0';
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Queen;
use NgxQueues::Wait;

my @PROJECTS = map { "p$_" } 1 .. 6;
my $server = NgxQueues::Queen::server(auth => 1, workers => 2,
    keys => [ sha256_hex('key-some') . ' some queen.* acme/shop/*.rare*' ],
    server => join '', map { "location /$_/ { rewrite ^/$_(.*) \$1 break; queues_queen_api acme/$_; }" } @PROJECTS);
my $queen = NgxQueues::Queen->new($server);
my $restricted = NgxQueues::Queen->new($server, client => $server->client(key => 'key-some'));

sub total { return sum0 map { $_->{messages} } @{ $_[0]{json}{dataPoints} // die "$_[0]{body}\n" } }
sub counted { return total($queen->get('status/analytics', @_)) }

sub listed {
    my ($client, @query) = @_;

    my $page = $client->get('status/queues', @query)->{json};

    return join ' ', (map { $_->{name} } @{ $page->{queues} }), defined $page->{next} ? "next=$page->{next}" : ();
}

# The rare logs follow 1,100 others of their namespace.

$queen->post('push', { items => [ map { { queue => "shop.bill.$_", payload => 1 } } $_ .. $_ + 549 ] }) for 1000, 1550;
$queen->push("shop.rare.$_", 1 .. 2) for 1 .. 3;
$queen->push('mail.rare', 1 .. 10);
$queen->push('z"', map { { partition => "p$_", payload => 1 } } 1 .. 1000);

subtest 'analytics' => sub {
    is(counted(), 2116, 'all logs');
    is(counted(queue => '', namespace => '', task => ''), 2116, 'an empty parameter is no filter');
    is(counted(namespace => 'shop'), 1106, 'a namespace');
    is(counted(task => 'rare'), 16, 'a task');
    is(counted(namespace => 'shop', task => 'rare'), 6, 'both');
    is(counted(queue => 'mail.rare', namespace => 'mail', task => 'rare'), 10, 'all three');
    is(counted(queue => 'mail.rare', $_->[0] => $_->[1]), 0, "a log of another $_->[0]")
        for [ namespace => 'shop' ], [ task => 'bill' ];
    is(counted($_ => 'none'), 0, "an unknown $_") for qw/queue namespace task/;

    my @messages = $queen->messages('z"', batch => 1000, partitions => 1000, autoAck => 'true');
    my %popped;

    $popped{ $_->{createdAt} =~ s/:[\d.]+Z/:00.000Z/r }++ for @messages;
    is(scalar @messages, 1000, 'a log is consumed');
    is_deeply($queen->get('status/analytics', queue => 'z"', interval => 'minute')->{json}{dataPoints},
              [ map { { timestamp => $_, messages => $popped{$_} } } sort keys %popped ],
              'and its points have the popped timestamps');
};

# On a cluster, these projects are on several shards.

subtest 'each project has its own counts' => sub {
    $server->client->post("/p$_/api/v1/push", { items => [ ({ queue => 'mail.rare', payload => 1 }) x $_ ] })
        for 1 .. @PROJECTS;

    is(join(' ', map { total($server->client->get("/$_/api/v1/status/analytics")) } @PROJECTS), '1 2 3 4 5 6', 'six');
    is($restricted->client->get("/p1/api/v1/status/$_?queue=mail.rare")->{status}, 403, "another project's key: $_")
        for qw/analytics buffers queues/;
};

subtest 'the list' => sub {
    my @both = (namespace => 'shop', task => 'rare');

    is(listed($queen, namespace => 'mail'), 'mail.rare', 'a namespace');
    is(listed($queen, task => 'rare', offset => 1, limit => 2), 'shop.rare.1 shop.rare.2 next=shop.rare.2',
       'a task applies before the offset and the limit');
    is(listed($queen, @both), 'shop.rare.1 shop.rare.2 shop.rare.3', 'both');
    is(listed($queen, @both, offset => 1, limit => 1), 'shop.rare.2 next=shop.rare.2', 'with an offset');
    is(listed($queen, @both, after => 'shop.rare.2', limit => 1), 'shop.rare.3', 'the last page');
    is(listed($queen, namespace => 'shop', task => 'bill', offset => 950),
       join(' ', (map { "shop.bill.$_" } 1950 .. 2049), 'next=shop.bill.2049'), 'a full page from several calls');
    is(listed($queen, queue => 'z"'), 'z"', 'a name');
    is(listed($queen, queue => 'mail.rare', @$_), '', "a name with @$_")
        for [ offset => 1 ], [ after => 'mail.rare' ], [ namespace => 'shop' ], [ task => 'bill' ];
    is(listed($queen, $_ => 'none'), '', "an unknown $_") for qw/queue namespace task/;
    is(listed($queen, queue => '', namespace => '', task => '', limit => 1), 'mail.rare next=mail.rare',
       'an empty parameter is no filter');
    is(scalar @{ $queen->get('resources/queues', namespace => 'mail')->{json}{queues} }, 100,
       '/resources/queues has no filters');
};

subtest 'a key for some logs' => sub {
    is(total($restricted->get('status/analytics', queue => 'mail.rare')), 10, 'counts one of them');
    is($restricted->get('status/analytics', @$_)->{status}, 403, "but not @$_")
        for [ queue => '' ], [ queue => 'z"' ], [ queue => 'none' ], [ task => 'rare' ];

    is(listed($restricted), 'mail.rare shop.rare.1 shop.rare.2 shop.rare.3', 'lists only its own');
    is(listed($restricted, limit => 1), 'mail.rare next=mail.rare', 'a page that ends long before the next log');
    is(listed($restricted, limit => 2), 'mail.rare shop.rare.1 next=shop.rare.1', '"next" names no other log');
    is($restricted->get('resources/queues', limit => 2)->{json}{next}, 'shop.rare.1', 'also in /resources/queues');
    is(listed($restricted, offset => 3, limit => 1), 'shop.rare.3', 'the offset counts no other log');
    is(listed($restricted, @$_, limit => 1), '', "@$_ reveals nothing") for [ task => 'bill' ], [ queue => 'z"' ];
};

subtest 'a client that disconnects' => sub {
    my $calls = NgxQueues::Calls->new($server->redis);
    my $connection = $server->client->connect;

    kill STOP => $server->worker_pids;
    $connection->write("GET /api/v1/status/analytics?gone HTTP/1.0\r\nAuthorization: Bearer ${\ $server->key}\r\n\r\n");
    $connection->close;
    kill CONT => $server->worker_pids;

    wait_for { $server->access_log =~ /analytics\?gone/ };
    cmp_ok(scalar(() = $calls->seen('log_volume')), '<', 6, 'ends the count, which needs over 11 calls');
};

$server->finish;

done_testing;
