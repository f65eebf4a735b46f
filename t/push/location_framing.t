#!/usr/bin/perl

# The warning about a target's response that only a closed connection ends.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Push;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $pass = 'proxy_http_version 1.1; proxy_pass http://127.0.0.1:' . $app->port . ';';
my %responses = (
    unframed => { http10 => 1, body => '{}' },
    raw => { http10 => 1, body => '{}' },
    failed => { http10 => 1, body => '{}', status => 500 },
    sized => { body => '{}', end => 'close' },
    chunked => { body => '{}', chunked => [1], end => 'close' },
    empty => { http10 => 1, status => 204 },
);
my %targets = map { ($_ => $pass, "$_-stream" => "proxy_buffering off; $pass") } keys %responses;
my $push = NgxQueues::Push->new(workers => 1, server => targets(%targets));

for my $name (sort(keys %targets), 'unframed') {
    my $kind = $name =~ s/-stream//r;
    my $hook = subscribe($push, $name, endpoint => $app, $kind eq 'raw' ? (format => 'raw') : ());

    $hook->on($responses{$kind});
    $hook->send('job');
    is(outcome($hook), $kind eq 'failed' ? 'http 500' : 'ok', "the outcome of $name");
}

is_deeply([$push->server->error_log
               =~ /\[warn\].*cannot verify the end .* target "(.*?)".*"proxy_http_version 1\.1"/g],
          [qw/unframed unframed-stream/], 'one warning for each affected target');

$push->finish;
done_testing;
