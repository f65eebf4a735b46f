#!/usr/bin/perl

# nginx -t rejects or warns of a queues_wait that does not do what it seems to, and
# accepts its correct neighbors.

use strict;
use warnings;

use Test::More;

use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { start => 0 }, start => 0);
my ($first, $second) = map { "proxy_pass http://127.0.0.1:$_;" } 1, 2;
my $target = "internal; queues_push_target app o/p/*; proxy_http_version 1.1; $first";
my $different = qr{in \S+:\d+ covers different upstreams in the locations "/" and "/a"};

# The content of a second location in a gated server, its message, and whether that is an error.

for my $case (
    [ 'queues_wait off; try_files $uri /index.php;', qr/off" in \S+:\d+ has no effect.*"bypass="/ ],
    [ "queues_wait off; location /a/b { $first } location /a/c { $second }" ],
    [ 'queues_wait off; queues_api;' ],
    [ $second, $different ],
    (map { [ "${_}_pass 127.0.0.1:2;", $different ] } qw/fastcgi grpc uwsgi scgi/),
    [ 'set $memcached_key a; memcached_pass 127.0.0.1:2;', $different ],
    [ 'proxy_pass http://127.0.0.1:1/path;' ],
    [ 'proxy_pass http://$host;' ],
    [ "queues_wait o/p/app; $second if (\$args) { $first }" ],
    (map { [ "queues_wait o/p/app group_id=$_; $first set \$tenant a;", qr/one group: write "\$$_"/, 1 ] }
     qw/remote_addr http_x_tenant tenant/),
    (map { [ "queues_wait o/p/app $_; $first" ] }
     qw/group_id=reports group_id=http_$host bypass=$arg_a bypass=0/),
    [ "$target queues_wait o/p/app;", qr/no effect on push deliveries.*"max_concurrency=" of "queues_queue"/, 1 ],
    [ "$target queues_wait off;" ],
    [ $target ],
    [ "$target if (\$args) { $first }" ],
    (map { [ "$_ queues_wait o/p/app; if (\$args) { $first }", qr/no effect on push deliveries/, 1 ] }
     $target, $target =~ s/\Q$first//r),
    [ "queues_wait o/p/app bypass=off; $first", qr/"bypass=off" .* no request waits/, 1 ],
    [ "queues_wait o/p/app; location /a/b { $first }" ],
    [ "queues_wait o/p/app; if (\$arg_a) { $first }" ],
    [ 'queues_wait o/p/app; try_files $uri /index.php;', qr/has no effect: move it/, 1 ])
{
    my ($content, $message, $is_error) = @$case;
    my $level = $is_error ? 'emerg' : 'warn';
    my $push = $content =~ /queues_push_target/ ? 'resolver 127.0.0.1;' : 'queues_push off;';

    $server->configure(http => "queues_gate o/p/app; $push",
        locations => "queues_wait o/p/app; location / { $first } location /a { $content }");

    my ($loads, $output) = $server->test_configuration;

    is(!!$loads, !$is_error, $content . ($is_error ? ' fails' : ' loads'));
    like(join("\n", $output =~ /(\[(?:warn|emerg)\] .*)/g), $message ? qr/\A\[$level\] .*$message.*\z/ : qr/\A\z/,
         $message ? 'with one message' : 'without a message');
}

done_testing;
