#!/usr/bin/perl

# A proxy whose name has several addresses

use strict;
use warnings;

use Test::More;

use NgxQueues::Dns::System 'system_dns';
use NgxQueues::Process 'slurp';
use NgxQueues::Proxy;
use NgxQueues::Push;
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

my $system = system_dns(hosts => "127.0.0.2 proxy.test\n127.0.0.3 proxy.test\n"
                                 . join '', map { "127.0.1.$_ dropping.test\n" } 1 .. 4);
my @proxies = map { NgxQueues::Proxy->new(host => "127.0.0.$_", port => 3128) } 2, 3;
my $p = NgxQueues::Push->new(push => 'queues_push_proxy proxy.test:3128 address_check=proxy;');
my $s = $p->subscribe(format => 'raw');

$s->on({ headers => [Connection => 'close'] });

# Returns the attempt that has delivered the event.

sub deliver {
    $s->send('x');
    $s->done;

    return ($s->requests)[-1]{headers}{'ezgh-receive-count'};
}

deliver();

my ($used, $spare) = $proxies[0]->requests ? @proxies : reverse @proxies;

$used->on('*', { respond => ["HTTP/1.1 503 Unavailable\r\n\r\n"] }, {});
is(deliver(), 2, 'a refusal fails the attempt');
is(scalar $spare->requests, 0, 'and the worker stays with its address');

$used->down;
is(deliver(), 1, 'if it cannot connect, the same attempt uses the next address');

$used->up;
deliver();
is(scalar $spare->requests, 2, 'and so do later ones');

$p->finish;

subtest 'all addresses drop packets until the deadline' => sub {
    my @dropping = map { NgxQueues::Proxy->new(host => "127.0.1.$_", port => 3128) } 1 .. 4;

    plan skip_all => 'the kernel permits no socket filter' if grep { !$_->drop } @dropping;

    my $stopped = NgxQueues::StoppedPush->new(push => 'queues_push_proxy dropping.test:3128 address_check=proxy;');
    my $waiting = $stopped->subscribe(timeoutSeconds => 1);

    $waiting->send('x');

    # Time that passes before nginx's SYN to port 3128 would be the worker's delay.

    wait_for { slurp('/proc/net/tcp') =~ /:0C38 02 / };
    wait_for { $stopped->elapse(0.6); $waiting->last_error } 60;

    like($waiting->status->{lastError}{message}, qr/sender's proxy/, 'the error names the proxy');
    is($waiting->queue->get->{json}{totals}{failedAttempts}, 0, 'it uses no attempt');
    unlike($stopped->server->error_log, qr/too busy/, 'and the log does not blame the worker');
    $stopped->finish;
};

done_testing;
