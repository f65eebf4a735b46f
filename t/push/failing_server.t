#!/usr/bin/perl

# After a status other than 2xx, a connection soon ends, so that a retry can reach
# another server of the endpoint.

use strict;
use warnings;

use Test::More;

use NgxQueues::StoppedPush;
use NgxQueues::Wait;

my $p = NgxQueues::StoppedPush->new;

# Several subscriptions of one new endpoint, because each backs off after its failure

sub subscriptions {
    my ($count) = @_;

    my $first = $p->customer;

    return ($first, $p->subscribe_all(({ endpoint => $first->endpoint, url => $first->url, path => '/' }) x ($count - 1)));
}

# Returns the number of this request on its connection.

sub fail_with {
    my ($s, %response) = @_;

    $s->on(\%response, {});
    $s->send('x');
    wait_for { $s->last_error };

    return ($s->requests)[-1]{nth};
}

for my $status (302, 404, 503) {
    my ($s) = subscriptions(1);

    fail_with($s, status => $status);
    $p->elapse(3.99);
    is($p->kept($s), 1, "$status: a new connection stays");
    $p->elapse(0.01);
    is($p->kept($s), 0, "$status: for 4 idle seconds");
}

subtest 'a steady flow of failures' => sub {
    my @subscriptions = subscriptions(4);
    my @numbers;

    for my $pause (0, 3.99, 0.01, 0) {
        $p->elapse($pause);
        push @numbers, fail_with(shift @subscriptions, status => 503);
    }

    is("@numbers", '1 2 3 1', 'shares a connection until that is 4 seconds old');
};

subtest 'a shorter idle limit' => sub {
    my ($s) = subscriptions(1);

    fail_with($s, status => 503, headers => ['Keep-Alive' => 'timeout=3']);
    $p->elapse(2);
    is($p->kept($s), 0, 'still applies');
};

subtest 'a server that recovers, and fails again' => sub {
    my ($rejected, $s, $later) = subscriptions(3);

    fail_with($rejected, status => 503);
    $p->deliver($s);
    $p->elapse(10);
    is(fail_with($s, failed => { all => 1 }), 3, 'a 2xx keeps the connection');
    $p->elapse(10);
    is(fail_with($later, status => 503), 4, 'also if it lists failed messages');
    is($p->kept($s), 0, 'a failure ends the old connection immediately');
};

$p->finish;

done_testing;
