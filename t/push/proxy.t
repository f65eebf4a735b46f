#!/usr/bin/perl

# queues_push_proxy: what goes through a tunnel, how long the proxy may take, and when a
# tunnel is reused. nginx's timers stand still.

use strict;
use warnings;

use Test::More;

use NgxQueues::Location qw/targets subscribe/;
use NgxQueues::Process qw/free_port spurt temp_dir/;
use NgxQueues::Proxy;
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

my $REFUSED = "connection: The sender's proxy did not connect to the endpoint";
my $TIMED_OUT = "timeout: Connecting to the endpoint through the sender's proxy timed out.";

my $proxy = NgxQueues::Proxy->new;
my $credentials = temp_dir() . '/credentials';

spurt($credentials, "alice:open sesame\r\nanother line\n", oct 600);

my $p = NgxQueues::StoppedPush->new(server => targets(app => 'return 204;'), push => <<"END");
queues_push_proxy ${\ $proxy->address} credentials_file=$credentials;
queues_push_allow_address 192.0.2.0/24 2001:db8::/32;
queues_push_allow_http 192.0.2.0/24;
END
my $port = $p->endpoint->port;
my $hosts = 0;

# A subscription to a new name with these addresses

sub customer {
    my ($addresses, %options) = @_;

    my $host = 'h' . ++$hosts . '.example.com';
    my @all = split ' ', $addresses;
    my $plain = delete $options{plain};

    $p->dns->set($host => { A => [grep { !/:/ } @all], AAAA => [grep { /:/ } @all] });

    return $p->subscribe(host => $host, batchSize => 1, %options,
                         $plain ? (endpoint => $plain, url => "http://$host:${\ $plain->port}/", path => '/') : ());
}

sub error_of {
    my ($s) = @_;

    my $error = $s->status->{lastError} or return '';

    return "$error->{class}: $error->{message}";
}

sub failure_of {
    my ($s) = @_;

    $s->send('x');

    my $error = wait_for { error_of($s) };

    $s->delete;

    return $error;
}

sub refusal { return { respond => ["HTTP/1.1 $_[0] Secret text\r\nContent-Length: 6\r\n\r\nSecret"], close => 1 } }
sub await_request { my ($host) = @_; return wait_for { $proxy->requests($host) } }

subtest 'a signed delivery' => sub {
    my $s = customer('192.0.2.1');
    my $request = $p->deliver($s);

    is($s->verify($request), '', 'verifies');
    is_deeply([map { $_->{head} } $proxy->requests],
              ["CONNECT 192.0.2.1:$port HTTP/1.1\r\nHost: 192.0.2.1:$port\r\n"
               . "Proxy-Authorization: Basic YWxpY2U6b3BlbiBzZXNhbWU=\r\n\r\n"],
              'the proxy gets the checked address and the credentials');
    is($request->{sni}, 'h1.example.com', 'the endpoint gets its name');
    unlike($request->{head}, qr/proxy/i, 'and nothing of the proxy');

    $p->deliver(customer('2001:db8::1'));
    is(scalar $proxy->requests('[2001:db8::1]'), 1, 'an IPv6 address has brackets');

    $p->deliver(customer('192.0.2.2', plain => $p->another_endpoint(plain => 1)));
    is(scalar $proxy->requests('192.0.2.2'), 1, 'plain HTTP has a tunnel too');
};

subtest 'what does not reach the proxy' => sub {
    my $before = $proxy->requests;

    $p->deliver(customer('127.0.0.1'));
    $p->deliver(subscribe($p, 'app'));
    like(failure_of(customer('192.0.2.1 10.0.0.1')), qr/^refused: .*not public/, 'a private address is refused');
    is(scalar $proxy->requests, $before, 'it, loopback and a location open no tunnel');
};

subtest 'the certificate is still checked' => sub {
    my $other = $p->another_endpoint(files => $p->tls->files('other.example.org'));

    like(failure_of(customer('192.0.2.3', endpoint => $other)), qr/^tls: .*name/, 'for its name');
};

subtest 'the error of several addresses' => sub {
    my $expired = $p->another_endpoint(files => $p->tls->expired('*.example.com'));

    $proxy->on('192.0.2.10', refusal(403));
    $proxy->on('192.0.2.11', { respond => [], close => 1 });
    $proxy->on('[2001:db8::10]', refusal(503));

    is(failure_of(customer('192.0.2.11')), "$REFUSED.", 'a close has no status');
    is(failure_of(customer('192.0.2.1', port => free_port())), "$REFUSED (status 503).", 'a closed port');
    is(failure_of(customer('192.0.2.10 2001:db8::10')), "$REFUSED (status 403).", 'the first refusal counts');
    like(failure_of(customer($_, endpoint => $expired)), qr/^tls: .*expired/, "a tunnel outranks a refusal: $_")
        for '192.0.2.10 2001:db8::1', '192.0.2.1 2001:db8::10';
    ok($p->deliver(customer('192.0.2.10 2001:db8::1')), 'the next address delivers');
};

subtest "the proxy has 8 seconds, which are not the endpoint's" => sub {
    my ($silent, $slow) = map { customer("192.0.2.$_", timeoutSeconds => 2) } 20, 21;

    $proxy->on("192.0.2.$_", { hold => 1 }) for 20, 21;
    $silent->send('x');
    await_request('192.0.2.20');
    $p->elapse(7.9);
    is(error_of($silent), '', 'it waits');
    $p->elapse(0.2);
    is(wait_for(sub { error_of($silent) }), $TIMED_OUT, 'and then gives up');
    $silent->delete;

    $slow->on({ hold => 'slow' });
    $slow->send('x');
    await_request('192.0.2.21');
    $p->elapse(7);
    $proxy->release;
    $slow->wait(1);
    $p->elapse(1.9);
    is(error_of($slow), '', 'after a slow proxy, the endpoint has its whole timeout');
    $p->elapse(0.2);
    is(wait_for(sub { error_of($slow) }), 'timeout: The endpoint did not respond in time.', 'and no more');
    $slow->delete;
};

subtest 'addresses share that time' => sub {
    my ($s, $other) = map { customer($_) } '192.0.2.22 2001:db8::22', '192.0.2.1';

    $proxy->on('192.0.2.22', { hold => 1 });
    $s->send('x');
    await_request('192.0.2.22');
    ok($p->deliver($other), "another endpoint's handshake does not wait meanwhile");
    $p->elapse(3.9);
    is(scalar $proxy->requests('[2001:db8::22]'), 0, 'the first has half');
    $p->elapse(0.2);
    ok($s->done, 'the second delivers');
};

subtest 'many addresses leave a slow proxy enough time' => sub {
    my @addresses = map { "192.0.2.$_" } 101 .. 108;
    my $s = customer("@addresses");
    my $tunnels = sub { scalar map { $proxy->requests($_) } @addresses };

    $proxy->on($_, { hold => 1 }) for @addresses;
    $s->send('x');
    wait_for { $tunnels->() };
    $p->elapse(2.6);
    $proxy->release;
    ok($s->done, 'the endpoint gets the message');
    is($tunnels->(), 1, 'at its first address');
};

subtest 'a tunnel is reused only briefly' => sub {
    my $s = customer('192.0.2.30');
    my $tunnels = sub { scalar $proxy->requests('192.0.2.30') };

    for my $seconds (3, 2, 0) {
        $p->deliver($s);
        is($tunnels->(), 1, 'the same tunnel');
        $p->elapse($seconds);
    }

    $p->deliver($s);
    is($tunnels->(), 2, 'after its first 4 seconds, it is not kept again');
    $p->elapse(3.9);
    is($p->kept($proxy->port), 1, 'an idle one stays');
    $p->elapse(0.2);
    is($p->kept($proxy->port), 0, 'for 4 seconds');
};

subtest 'a reused tunnel is on probation, whatever the size of the body' => sub {
    my $s = customer('192.0.2.31');

    $p->deliver($s);
    $s->on({ raw => '', end => 'close' }, {});

    my $request = $p->deliver($s, 'x' x 100_000);

    is(scalar $proxy->requests('192.0.2.31'), 2, 'a request that meets a close is resent in a new tunnel');
    is($request->{json}{messages}[0]{receiveCount}, 1, 'in the same attempt');
};

subtest 'an unreachable proxy' => sub {
    my $address = $proxy->address;

    my $first_fails = customer('192.0.2.42 2001:db8::42');

    $p->endpoint->accepting({ do => 'stall' });
    $first_fails->send('x');
    wait_for { grep { !$_->{closed} && !$_->{requests} } ($p->endpoint->connections)[-1] };

    $proxy->down;
    like(wait_for(sub { error_of($first_fails) }), qr/^tls: /, 'does not hide the failure of an earlier tunnel');
    $first_fails->delete;

    is(failure_of(customer('192.0.2.40 192.0.2.41')), "connection: The sender's proxy is unreachable.", "attempt $_")
        for 1, 2;
    is(scalar(() = $p->server->error_log =~ /\[error\].*unreachable at \Q$address\E \(\d+: Connection refused/g), 1,
       'the log names it once');

    $proxy->up;
    plan skip_all => 'the kernel permits no socket filter' if !$proxy->drop;

    my $s = customer('192.0.2.40');

    $s->send('x');
    wait_for { $s->counts eq '0 1 0' };
    wait_for { $p->elapse(1); error_of($s) };
    is(error_of($s), "timeout: The sender's proxy is unreachable.", 'one that drops packets');
};

unlike($p->server->error_log, qr/sesame|YWxpY2U|Secret/, "the log has neither the credentials nor the proxy's text");
$p->finish;

done_testing;
