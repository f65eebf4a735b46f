#!/usr/bin/perl

# With or without a wait or a reconnect, the application receives the same
# request as without the gate. Each location exists in a gated and a plain server.

use strict;
use warnings;

use List::Util qw/all shuffle/;
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Seed;
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

sub pick { my (@choices) = @_; return $choices[ rand @choices ] }
sub some { my (@choices) = @_; return grep { rand() < 0.5 } @choices }

# A value has either captures or maps: if a map changes a capture in the middle
# of a value or of the headers, nginx itself miscalculates the length.

sub random_location {
    my @plain = qw/$mine $user $http_x_role $uri/;
    my @captures = (@plain, qw/$1 $1 $2 $rest/);
    my @maps = (@plain, qw/$tenant $named $ungrouped $unmatched $by_uri $fresh/);
    my $header = 0;

    return {
        match => pick('~ ^/ID/(\w+)/(.*)$', '~ ^/ID/(?<rest>.*)$', '~ ^/ID/', '/ID/'),
        group => pick(@maps, '$1'),
        text => join "\n",
            'set $to APP;',
            some('set $mine main-$1;', 'set $http_x_role main;', 'if ($args ~ "^q=(.*)") { set $mine $1; }',
                 'rewrite ^/ID/(.)(.*)$ /new/$2/$1 break;', 'mirror /mirror;', 'mirror_request_body off;',
                 'auth_request /auth; auth_request_set $user $sent_http_x_user;'),
            some('proxy_cache cache; proxy_cache_key ' . pick(@maps, '$1') . ';',
                 'proxy_cache_bypass ' . pick(@maps) . ';'),
            map({ 'proxy_set_header X-' . ++$header . " $_;" } shuffle some(@{ pick(\@captures, \@maps) })),
            'proxy_pass http://$to' . join('', map { "/$_" } shuffle some(@{ pick(\@captures, \@maps) })) . ';',
    };
}

my @locations = (
    map({ { match => '~ ^/ID/(.*)$', group => '$tenant', text => $_ } }
        'proxy_pass http://APP/$1;',
        'proxy_set_header X-Site $1; proxy_pass http://APP;',
        'proxy_pass http://APP/$tenant/$1;',
        'proxy_set_header X-Site $unmatched-$1; proxy_pass http://APP/$unmatched/$1;',
        'mirror /mirror; set $to APP; proxy_pass http://$to;'),
    map { random_location() } 1 .. 60
);

sub server {
    my ($name) = @_;

    my $text = join "\n", map {
        my $wait = $name eq 'gated' ? "queues_wait o/p/app timeout=5m bypass=\$never group_id=$locations[$_]{group};" : '';

        "location $locations[$_]{match} { $wait $locations[$_]{text} }" =~ s/\bID\b/$_/gr;
    } 0 .. $#locations;

    return "server { listen 127.0.0.1:%%PORT%%; server_name $name;\n$text\n" . <<'END';
location ~ ^/(au)th$ { set $mine $1; add_header X-User ann; return 204; }
location ~ ^/(?<rest>mir)ror$ {
    set $to 127.0.0.1:%%PORT%%; set $mine mirror; set $http_x_role mirror;
    return 200 "$by_uri $tenant $named $uri";
}
}
END
}

my $shadow = NgxQueues::SteppedApp->new;
my $site = NgxQueues::Gates->new(server => 'server_name 127.0.0.1;',
    http => <<'END' . server('plain') . server('gated'), locations => <<'END' =~ s/SHADOW/$shadow->address/ger);
uninitialized_variable_warn off;
map $http_authorization $tenant { "~^Bearer (.+)$" $1; }
map $http_authorization $named { "~^(?<rest>B)earer" named; }
map $http_authorization $ungrouped { "~^Bearer" ungrouped; }
map $http_authorization $unmatched { "~^Basic (.+)$" $1; default none; }
map $http_authorization $fresh { volatile; "~^(...)" $1; }
map $http_authorization $never { "~^(?<rest>Be)(arer)" 0; }
map $uri $by_uri { "~(\w+)$" $1; }
proxy_cache_path %%DIR%%/cache keys_zone=cache:1m;
proxy_cache_methods POST;
queues_gate o/p/fallback;
log_format mirrored '$request_uri $mirrored';
END
location /slow_mirror {
    queues_wait o/p/app;
    mirror /first;
    set $to APP;
    proxy_set_header X-Id $request_id;
    proxy_pass http://$to;
    access_log %%DIR%%/gate.log mirrored;
}
location /first {
    set $to SHADOW;
    set $mirrored yes;
    proxy_set_header X-Id $request_id;
    proxy_intercept_errors on;
    error_page 500 = @second;
    proxy_pass http://$to;
}
location @second { proxy_pass http://$to/second; }
location /socket {
    queues_wait o/p/app timeout=1s;
    set $pool primary;
    error_page 502 503 = @fallback;
    proxy_pass http://unix:%%DIR%%/missing.sock;
}
location @fallback { queues_wait o/p/fallback; set $pool fallback; proxy_pass http://APP/$pool; }
location /redirected { proxy_pass http://APP/$pool; }
END
my $app = $site->app;

sub start_all {
    my ($host) = @_;

    return map {
        $site->start("/$_/orders/7?q=x", method => 'POST', body => "$_",
                     headers => { Host => $host, Authorization => 'Bearer abc' });
    } 0 .. $#locations;
}

# Serves until all have a response. Returns the requests' heads by location.

sub received {
    my (@pending) = @_;

    my @heads;

    wait_for {
        while ($app->has_connection) {
            my $request = $app->serve;

            $heads[ $request->{body} ] .= $request->{head};
        }

        all { $_->answered } @pending;
    } 60;

    return @heads;
}

my @expected = received(start_all('plain'));

is(scalar(grep { defined } @expected), scalar @locations, 'without the gate, all arrive');
like($expected[0], qr{^POST /orders/7 }, '... at the captured URL');

sub compare {
    my ($name, @pending) = @_;

    my @heads = received(@pending);
    my @wrong = grep { ($heads[$_] // '') ne $expected[$_] } 0 .. $#locations;

    return is("@wrong", '', "$name: the same requests arrive")
        || diag explain $locations[ $wrong[0] ], $heads[ $wrong[0] ], "\n\n", $expected[ $wrong[0] ];
}

# Waits until each request has failed to connect twice more.

sub await_reconnects {
    my $start = length $site->node->error_log;

    return ok(wait_for(sub {
        my %tries = map { $_ => 0 } 0 .. $#locations;

        $tries{$_}++ for substr($site->node->error_log, $start) =~ m{connect\(\) failed.*"POST /(\d+)/}g;
        all { $_ >= 2 } values %tries;
    }, 30), 'all reconnect');
}

compare('free slots', start_all('gated'));

$site->api(POST => '/pause');

my @pending = start_all('gated');

$site->await_counts(0, scalar @locations);
$site->api(POST => '/resume');
compare('a wait', @pending);

$app->down;
@pending = start_all('gated');
await_reconnects();
$app->up;
compare('reconnects', @pending);

$app->down;
@pending = start_all('gated');
await_reconnects();
$site->api(POST => '/pause');
$site->await_counts(0, scalar @locations);
$app->up;
$site->api(POST => '/resume');
compare('reconnects, then a wait', @pending);

subtest 'a mirror that is still running keeps its variables' => sub {
    $app->down;

    my $pending = $site->start('/slow_mirror');
    my $copy = $shadow->take;

    wait_for { $site->node->error_log =~ m{connect\(\) failed.*"GET /slow_mirror } };

    my $request = $app->up->serve;

    is($copy->{head} =~ s/^Host: .*//mr =~ s{/first}{/slow_mirror}r, $request->{head} =~ s/^Host: .*//mr,
       'both have one $request_id');
    $shadow->respond($copy, status => 500);
    is($shadow->serve->{uri}, '/second', 'its fallback goes to its own server');
    is(statuses($pending), 200, 'the client has its response');
    is($site->logged('/slow_mirror'), 'yes', 'the access log has what the mirror has set');
};

# A Unix socket fails, and error_page runs, before the upstream's start returns.

subtest 'a fallback keeps its variables' => sub {
    my $pending = $site->start('/socket');

    is($app->serve(headers => "X-Accel-Redirect: /redirected\r\n")->{uri}, '/fallback', 'in its request');
    is($app->serve->{uri}, '/fallback', 'and after it');
    is(statuses($pending), 200, 'the client has its response');
};

$site->finish(allow => [qr/connect\(\) .*failed/]);

done_testing;
