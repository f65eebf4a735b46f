#!/usr/bin/perl

# Signed push through Debian's Squid, with the manual's configuration, and through
# tinyproxy. nginx's network has no route to the endpoints:
#
#     inside      nginx, Redis and DNS on loopback; 10.0.0.1
#     outside     the proxy at 10.0.0.2; a public and a private endpoint
#
# SQUID names another program.

use strict;
use warnings;

use IO::Socket::IP;
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::DebianProxy qw/enter_proxy_namespace run spawn_proxy/;
use NgxQueues::Dns;
use NgxQueues::Docs 'block';
use NgxQueues::Endpoint;
use NgxQueues::Process qw/spawn spurt temp_dir/;
use NgxQueues::Push;
use NgxQueues::Wait;

my $GUIDE = 'docs/webhooks/customers.md';
my %ADDRESS = ('hooks.example.com' => '93.184.216.34', 'private.example.com' => '10.1.0.5');
my $CLONE_NEWNET = 0x4000_0000;

enter_proxy_namespace() or plan skip_all => 'needs root or user namespaces';

require 'syscall.ph';       ## no critic (RequireBarewordIncludes)

my $dir = temp_dir();
my $holder = spawn({ out => "$dir/holder" }, qw/unshare --net sleep 1200/);

sub enter {
    my ($namespace) = @_;

    return syscall(SYS_setns(), fileno $namespace, $CLONE_NEWNET) == 0 || die "setns: $!\n";
}

# The processes that the function starts stay outside.

sub outside {
    my ($start) = @_;

    open my $inside, '<', '/proc/self/ns/net' or die "inside: $!\n";
    open my $outside, '<', "/proc/$holder/ns/net" or die "outside: $!\n";

    enter($outside);

    my $result = $start->();

    enter($inside);

    return $result;
}

wait_for { readlink("/proc/$holder/ns/net") ne readlink '/proc/self/ns/net' };
run("ip $_") for "link add name inside type veth peer name outside netns $holder",
                 'address add 10.0.0.1/24 dev inside', 'link set inside up';
outside(sub {
    run("ip $_") for 'address add 10.0.0.2/24 dev outside', 'link set outside up', 'link set lo up',
                     map { "address add $_ dev lo" } values %ADDRESS;
});

# The proxies read this file. nginx asks its DNS server.

spurt("$dir/hosts", join '', "127.0.0.1 localhost\n", map { "$ADDRESS{$_} $_\n" } keys %ADDRESS);
run(qw/mount --bind/, "$dir/hosts", '/etc/hosts');
chmod 0755, $dir;

my $squid_limit = '';

my %PROXIES = (
    Squid => sub {
        spurt("$dir/squid.conf", block($GUIDE, qr/http_port/) . $squid_limit);
        return ($ENV{SQUID} // 'squid', '-N', '-f', "$dir/squid.conf");
    },
    tinyproxy => sub {
        spurt("$dir/tinyproxy.conf", "Listen 10.0.0.2\nPort 3128\nMaxClients 20\nBasicAuth alice sesame\n");
        return ('tinyproxy', '-d', '-c', "$dir/tinyproxy.conf");
    },
);

sub connect_to { return IO::Socket::IP->new(PeerHost => $_[0], PeerPort => $_[1]) }

sub start_proxy {
    my ($name) = @_;

    return outside(sub { spawn_proxy('10.0.0.2:3128', $PROXIES{$name}->()) });
}

sub stop_proxy { return NgxQueues::Process::stop($_[0], 'KILL', 10) }

# Returns the broker, and an endpoint for each host. Only its certificate is not the default.

sub start_broker {
    my ($parameters) = @_;

    my $p = NgxQueues::Push->new(start => 0, workers => 2, dns => { map { $_ => { A => [$ADDRESS{$_}] } } keys %ADDRESS });

    $p->server->configure(http => block($GUIDE, qr/queues_push_proxy/) =~ s/;/ $parameters;/r
        . 'queues_push_trusted_certificate ' . $p->tls->ca . ';'
        . ($parameters =~ /address_check=proxy/ ? '' : 'resolver ' . $p->dns->address . ';'));
    $p->server->start;

    return $p, map { $_ => outside(sub { $p->another_endpoint(host => $ADDRESS{$_}, port => 443) }) } keys %ADDRESS;
}

sub error_of { return ($_[0]->status->{lastError} // {})->{message} // '' }

for my $check (qw/nginx proxy/) {
    subtest "Squid with address_check=$check" => sub {
        my $squid = start_proxy('Squid');
        my ($p, %endpoint) = start_broker("address_check=$check");
        my ($public, $private) = map { $p->subscribe(host => $_, endpoint => $endpoint{$_}) } sort keys %ADDRESS;

        ok(!connect_to($ADDRESS{'hooks.example.com'}, 443), 'nginx has no route to the endpoint');
        $_->send('event') for $public, $private;
        ok($public->done, 'the event is delivered') or diag(error_of($public));
        is($public->verify($public->wait(1)), '', 'its signature verifies');
        like(wait_for(sub { error_of($private) }), $check eq 'nginx' ? qr/not public/ : qr/proxy .*\(status 403\)/,
             'a private address is refused');
        is(scalar(() = $private->endpoint->connections), 0, 'without a connection');

        $p->finish;
        stop_proxy($squid);
    };
}

# Idle clients take all of a proxy's connections. To be full with so few, Squid gets a lower limit.

$squid_limit = "max_filedescriptors 256\n";

sub fill {
    my @clients;

    while (@clients < 256) {
        push @clients, IO::Socket::IP->new(PeerHost => '10.0.0.2', PeerPort => 3128, Timeout => 3) // last;
    }

    return @clients;
}

# Each starts the outage, and returns the function that ends it.

my %OUTAGES = (
    killed => sub { my ($name, $pid) = @_; stop_proxy($$pid); sub { $$pid = start_proxy($name) } },
    frozen => sub { my (undef, $pid) = @_; kill STOP => $$pid; sub { kill CONT => $$pid } },
    full => sub { my @clients = fill(); sub { close $_ for @clients } },
);

sub customer {
    my ($p, $endpoint, %options) = @_;

    my $dead = NgxQueues::Queue->new($p->server);
    my $s = $p->subscribe(endpoint => $endpoint, format => 'raw', %options,
                          queue => { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 } });

    $s->on({ headers => [Connection => 'close'] });
    $s->send('a' .. 'c');

    return $s, $dead;
}

spurt("$dir/credentials", "alice:sesame\n", oct 600);

for my $name (sort keys %PROXIES) {
    my $pid = start_proxy($name);
    my ($p, %endpoint) = start_broker($name eq 'tinyproxy' ? "credentials_file=$dir/credentials" : '');
    my $cli = NgxQueues::Cli->new(server => $p->server);

    for my $outage (sort keys %OUTAGES) {
        subtest "$name is $outage" => sub {
            my $end = $OUTAGES{$outage}->($name, \$pid);
            my ($patient) = customer($p, $endpoint{'hooks.example.com'}, retryPolicy => { delaysSeconds => [3600] });
            my ($plain, $dead) = customer($p, $endpoint{'hooks.example.com'});

            # The idle clients also fill Squid's short listen queue.

            my $is_unreachable = $outage eq 'killed' || "$name $outage" eq 'Squid full';

            ok(wait_for(sub { $dead->counts eq '3 0 0' }, 60), 'without a retry policy, the events are dead letters')
                if !$is_unreachable;

            for my $s ($patient, $plain) {
                like(wait_for(sub { error_of($s) }, 60), qr/sender's proxy/, 'the error names the proxy');

                my $advice = expect($s->queue->get, 200)->{problems}[0]{advice};

                unlike($advice, qr/endpoint/, 'the advice does not blame the endpoint');
                like($cli->ok(qw/queues get/, $s->queue->name)->{out}, qr/"queues_push_proxy"/, 'queuectl names the proxy');
            }

            $end->();
            ok($patient->done(60), 'with a policy, they wait until it works');
            is(join('', sort map { $_->{body} } $patient->requests), 'abc', 'and arrive once');
            ok($plain->done(60) && $plain->requests == 3, 'so do those without a policy') if $is_unreachable;
        };
    }

    $p->finish;
    stop_proxy($pid);
}

done_testing;
