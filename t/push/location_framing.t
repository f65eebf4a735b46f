#!/usr/bin/perl

# A target speaks HTTP/1.1, and a response that only a closed connection ends gets a warning.
# A FastCGI response needs its last record.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Push;
use NgxQueues::Upstream;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $pass = 'proxy_pass http://127.0.0.1:' . $app->port . ';';
my %responses = (
    unframed => { http10 => 1, body => '{}' },
    raw => { http10 => 1, body => '{}' },
    failed => { http10 => 1, body => '{}', status => 500 },
    sized => { body => '{}', end => 'close' },
    chunked => { body => '{}', chunked => [1], end => 'close' },
    empty => { http10 => 1, status => 204 },
);
my %targets = map { ($_ => $pass, "$_-stream" => "proxy_buffering off; $pass") } keys %responses;

# This application rejects HTTP/1.0, whose responses cannot show that they broke off.
my $strict = 'proxy_pass http://127.0.0.1:%%PORT%%/strict$is_args;';
my %blocks = (plain => $strict, nested => "if (\$host) { $strict }",
              inherited => "$strict if (\$host) { set \$a 1; }");

my (%scripts, %gateways);

for my $name (qw/fastcgi fastcgi-stream fastcgi-kept uwsgi scgi/) {
    $scripts{$name} = NgxQueues::Upstream->new($name =~ s/-.*//r);
    $gateways{$name} = $scripts{$name}->pass;
}

$gateways{'fastcgi-stream'} .= 'fastcgi_buffering off;';
$gateways{'fastcgi-kept'} .= 'fastcgi_keep_conn on;';

my $push = NgxQueues::Push->new(workers => 1,
                                server => targets(%targets, %blocks, %gateways) . <<"END");
location = /site { proxy_http_version 1.0; $strict }
location = /strict { if (\$server_protocol = HTTP/1.0) { return 426; } return 204; }
END

for my $name (sort(keys %targets), 'unframed') {
    my $kind = $name =~ s/-stream//r;
    my $hook = subscribe($push, $name, endpoint => $app, $kind eq 'raw' ? (format => 'raw') : ());

    $hook->on($responses{$kind});
    $hook->send('job');
    is(outcome($hook), $kind eq 'failed' ? 'http 500' : 'ok', "the outcome of $name");
}

for my $name (sort keys %blocks) {
    my $hook = subscribe($push, $name);

    $hook->send('job');
    is(outcome($hook), 'ok', "the target $name speaks HTTP/1.1");
}

is($push->server->client->get('/site')->{status}, 426, 'another location keeps its version');

for my $name (sort keys %scripts) {
    my $hook = subscribe($push, $name);
    my $script = $scripts{$name};

    $hook->send('job');

    if ($name =~ /fastcgi/) {
        $script->respond(200);
        $script->output('ok');
        $script->break_off;
        is(outcome($hook), 'connection', "$name: a response without its last record fails");
        next if $hook->counts eq '0 0 0';
    }

    $script->respond(200);
    $script->output('ok');
    $script->end;
    ok($hook->done(30), "$name: a complete response acknowledges");
}

is_deeply([$push->server->error_log =~ /cannot verify the end .* target "(\w*gi.*?)".*: (.*)/g],
          [map { $_ => 'have the application send Content-Length' } qw/scgi uwsgi/],
          'uwsgi and SCGI get the warning, and FastCGI does not');

is_deeply([$push->server->error_log
               =~ /\[warn\].*cannot verify the end .* target "(.*?)".*"proxy_http_version 1\.1"/g],
          [qw/unframed unframed-stream/], 'one warning for each affected target');

$push->finish;
done_testing;
