#!/usr/bin/perl

# When a host name moves or DNS fails, confirmed webhooks are in the Redis that
# has the name, and not in another one that accepts the same credentials.

use strict;
use warnings;

use Test::More;

use NgxQueues::Dns;
use NgxQueues::Dns::System qw/system_dns configure_resolver at/;
use NgxQueues::Enqueue qw/queue/;
use NgxQueues::Findings qw/findings/;
use NgxQueues::Process qw/free_port/;
use NgxQueues::RedisConfig qw/list_status/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $system = system_dns(hosts => "127.0.0.2 pinned.test\n",
                        'resolv.conf' => "nameserver 127.0.0.1\nsearch prod.test other.test\n");
my $public = NgxQueues::Dns->new;
my $port = free_port();
my $name = 'redis.prod.test';
my $failure = { rcode => 'SERVFAIL' };
my %redis = map { $_ => NgxQueues::RedisServer->new(port => $port, config => [ '--bind', "127.0.0.$_" ]) } 2, 3;
my $server = NgxQueues::Server->new(redis => 0, start => 0,
    server => 'location = /hook { queues_enqueue acme/shop/inbox status=200; }');

sub clients { return join ' ', $redis{ $_[0] }->command(qw/CLIENT LIST/) =~ /^id=(\d+) .* name=ngx_queues/mg }
sub connected { return clients($_[0]) =~ / / && list_status($server) == 200 }
sub disconnect { return map { $redis{ $_[0] }->command(qw/CLIENT KILL TYPE/, $_) } qw/normal pubsub/ }
sub webhook { return $server->client->post('/hook', { event => 'paid' })->{status} }
sub reload { return $server->reload(drained => 20) }

# Every case starts with empty servers. Only the system knows the name.

sub start {
    my ($host, $answer, %more_names) = @_;

    $server->quit if $server->pid;
    $_->command('FLUSHALL') for values %redis;
    $public->unset('*');
    $system->unset('redis.other.test');
    $system->set($name => $answer // at(2), %more_names);

    $server->configure(http => "queues_redis $host:$port; queues_queue acme/shop/inbox; "
                               . 'resolver ' . $public->address . ';');
    $server->start;

    return $answer && $answer->{rcode} ? () : queue($server->client, 'inbox');
}

# Waits for several lookups, unless the node connects first.

sub rejects {
    my ($test) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $lookups = sub { $system->queries + $public->queries };
    my $before = $lookups->();

    wait_for { $lookups->() >= $before + 6 || connected(2) || connected(3) };

    return is(webhook() . clients(2) . clients(3), 503, $test);
}

# The inbox is read through the node, whose only connections are to that server.

sub stores_in {
    my ($host, $test) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    wait_for { webhook() == 200 } or return fail("$test: no webhook is confirmed");

    my $count = sub { queue($server->client, 'inbox')->{counts}{visible} };
    my $before = $count->();
    my $confirmed = grep { webhook() == 200 } 1 .. 30;

    return is_deeply([ $confirmed, $count->() - $before, grep { clients($_) } 2, 3 ], [ 30, 30, $host ], $test);
}

subtest 'another Redis takes the address of a removed name' => sub {
    start('redis');
    $system->unset($name);
    $public->set('*' => at(2));
    $redis{2}->kill;
    $redis{2}->start;
    rejects('the node does not connect');

    $server->kill_worker;
    rejects('nor does a replacement worker');

    $public->unset('*');
    $system->set($name => $failure);
    rejects('a DNS failure does not bring the address back');

    $system->set($name => at(3));
    stores_in(3, 'the name returns with a new address');
};

subtest 'DNS has another server for a name in /etc/hosts' => sub {
    $_->set('pinned.test' => at(3)) for $system, $public;
    start('pinned.test');
    ok(scalar findings($server, 'fixed_address'), 'doctor reports the fixed address');

    disconnect(2);
    stores_in(2, 'the node stays');
    is($system->queries('pinned.test') + $public->queries('pinned.test'), 0, 'without a lookup');
};

subtest 'a worker dies after the name has moved' => sub {
    start($name);
    $system->set($name => at(3));
    $server->kill_worker;
    stores_in(3, 'its replacement looks the name up');
};

subtest '"resolver" has another server' => sub {
    start($name);
    $public->set('*' => at(3));
    $redis{2}->kill;

    my $before = $system->queries;

    wait_for { $system->queries >= $before + 8 || connected(3) };
    $redis{2}->start;
    stores_in(2, 'it is not used while Redis restarts');
};

# A request for the findings starts an inspection.

sub inspect {
    my $before = $system->queries;

    return wait_for { findings($server); $system->queries >= $before + 3 };
}

subtest 'a connection after a failed lookup is provisional' => sub {
    my $reconnect = sub {
        $system->set($name => $failure);
        disconnect(2);

        return wait_for { connected(2) };
    };

    start($name);
    $public->set('*' => at(9));
    ok($reconnect->(), 'the last address is used');

    my $clients = clients(2);

    for my $answer ($failure, at(2), at(3)) {
        $system->set($name => $answer);
        inspect();
    }

    is(clients(2), $clients, 'the connection stays once an answer has its address');

    $system->set($name => $failure);
    disconnect(2);
    stores_in(3, 'the last address is that of the last inspection');

    $system->set($name => at(2));
    wait_for { !clients(3) };
    stores_in(2, 'an answer without the address ends the connection');

    $reconnect->();
    $system->unset($name);
    wait_for { findings($server); !clients(2) };
    rejects('so does the removal of the name');
};

subtest "the system's name servers fail" => sub {
    start($name);
    $system->set($name => $failure);
    $public->set('*' => at(9));

    my $before = $public->queries;

    $redis{2}->kill;
    wait_for { $public->queries > $before };
    $redis{2}->start;
    stores_in(2, 'an unreachable address from "resolver" does not replace the last one');

    $public->set('*' => at(3));
    $redis{2}->kill;
    wait_for { connected(3) };
    $redis{2}->start;
    disconnect(3);
    stores_in(3, 'a primary does');
};

subtest 'the system finds a name that its name servers lack' => sub {

    # As with mDNS, only the two calls of getaddrinfo() succeed.

    start("$name.", { %{ at(2) }, next => [ at(2), { rcode => 'NXDOMAIN' } ] });
    disconnect(2);
    stores_in(2, 'the node reconnects');
};

subtest 'the name is missing during a reload' => sub {
    for my $host ($name, 'redis') {
        start($host);
        $system->unset($name);
        reload() for 1, 2;
        $system->set($name => at(2));
        stores_in(2, "$host is found when it returns");
    }

    $system->unset($name);
    $system->set('redis.other.test' => at(3));
    $public->set('*' => at(3));
    reload();
    rejects('neither a later search domain nor "resolver" replaces it');
};

subtest 'the name is missing at the start' => sub {
    start($name, { rcode => 'NXDOMAIN' });
    $system->set($name => at(2));
    stores_in(2, "the system's name servers are asked too");

    $public->set('consul.test' => at(3));
    start('consul.test');
    $system->set('consul.test' => at(2));
    $public->unset('consul.test');
    disconnect(3);
    rejects('but not once "resolver" has led to Redis');
};

subtest 'only AAAA queries fail' => sub {
    for my $rcode (qw/SERVFAIL NXDOMAIN/) {
        start($name, { %{ at(2) }, AAAA_rcode => $rcode });
        $system->set($name => { %{ at(3) }, AAAA_rcode => $rcode });
        disconnect(2);
        stores_in(3, "$rcode: a move is followed");
    }
};

subtest 'DNS fails just after the system has found the name' => sub {
    start('redis', { %{ at(2) }, next => [$failure] }, 'redis.other.test' => at(3));
    $system->set($name => at(2));
    disconnect(2);
    stores_in(2, 'a later search domain does not replace it');

    $system->set($name => at(3));
    disconnect(2);
    stores_in(3, 'a move is followed');
};

subtest 'an earlier search domain always fails' => sub {
    start('redis', $failure, 'redis.other.test' => at(2));
    stores_in(2, 'the later one has the name');

    $system->set('redis.other.test' => at(3));
    disconnect(2);
    stores_in(3, 'a move is followed');
};

subtest 'a second name server has other answers' => sub {
    my $second = NgxQueues::Dns->on_address('127.0.0.9', 53);

    configure_resolver("nameserver 127.0.0.1\nnameserver 127.0.0.9\n");
    start($name);
    $system->set($name => $failure);
    disconnect(2);
    stores_in(2, 'its denial does not remove the name');

    $system->set($name => at(2));
    $second->set($name => at(3));

    for (1 .. 3) {
        disconnect(2);
        stores_in(2, 'it is not used while the first one answers');
    }

    $system->set($name => $failure);
    disconnect(2);
    stores_in(3, 'it is used while the first one fails');

    inspect();
    $system->set($name => at(2));
    wait_for { findings($server); !clients(3) };
    stores_in(2, 'and only until that one is back');
};

$server->finish(allow => [qr/data loss/]);

done_testing;
