#!/usr/bin/perl

# Express, Django and PHP-FPM return the same status, headers and bytes through a
# gate as without one: with a free slot, after a wait, and after a reconnect.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use JSON::XS qw/decode_json encode_json/;
use List::Util 'uniq';
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Process qw/spawn reap stop free_port temp_dir spurt slurp/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $apps = "$top/t/gates/apps";
my $dir = temp_dir();
my %port = map { $_ => free_port() } qw/express django grpc gated gated_h2 direct direct_h2/;
my %env = (DIR => $dir, MODULES => "$top/build/client", PORT => $port{express},
           GRPC_PORT => $port{grpc}, PYTHONDONTWRITEBYTECODE => 1);

# Every block differs, so that a lost, repeated or moved one changes the digest.

my $large = join '', map { pack('N', $_) x 250 } 1 .. 50_000;
my %digest = map { $_ => md5_hex(substr $large, 0, $_) } 1_000_000, length $large;

spurt("$dir/large", $large);

sub server_block {
    my ($name, $wait) = @_;

    my $php = "fastcgi_pass unix:$dir/fpm.sock; include /etc/nginx/fastcgi_params;"
              . "fastcgi_param SCRIPT_FILENAME $apps/index.php; fastcgi_param DIR $dir;";
    my $proxies = join '', map { <<"END" } qw/express django/;
location /$_/ { proxy_pass http://127.0.0.1:$port{$_}/; }
location /unbuffered/$_/ { proxy_pass http://127.0.0.1:$port{$_}/; proxy_request_buffering off; }
END

    return <<"END";
server {
    listen 127.0.0.1:$port{$name};
    listen 127.0.0.1:$port{"${name}_h2"} http2;
    queues_wait $wait;

    client_max_body_size 100m;
    client_body_timeout 5m;
    proxy_read_timeout 5m;
    fastcgi_read_timeout 5m;
    proxy_http_version 1.1;
    proxy_set_header Upgrade \$http_upgrade;
    proxy_set_header Connection \$http_connection;
    error_page 502 504 /error;

    $proxies
    location /php/ { $php }
    location /unbuffered/php/ { $php fastcgi_request_buffering off; }
    location /Echo/ { grpc_pass 127.0.0.1:$port{grpc}; }
    location = /error { return 200 "nginx's error page"; }
}
END
}

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1000', http =>
    server_block(gated => 'o/p/app timeout=10m') . server_block(direct => 'off'));

# By name: the request, and the status and body that the application returns.

sub http_cases {
    my ($app, $kind, $round) = @_;

    my $token = 'a' x 64;
    my $cookie = "csrftoken=$token; session=1";
    my $signal = "$app-$kind-$round";
    my %sizes = ("/$app" => length $large,
                 "/unbuffered/$app" => $app eq 'express' ? length $large : 1_000_000);
    my %chunked = $kind eq 'http1' ? ('Transfer-Encoding' => 'chunked') : ();
    my %cases = (
        form => [{ path => "/$app/form", text => "item=tea&csrfmiddlewaretoken=$token",
                   headers => { Cookie => $cookie,
                                'Content-Type' => 'application/x-www-form-urlencoded' } },
                 303, "tea $cookie"],
        (map { ("status $_" => [{ path => "/$app/status?code=$_", text => 'x' },
                                $_, 'from the application']) } 429, 500, 502, 503, 504),
        (map { ("upload to $_" => [{ path => "$_/upload", bytes => $sizes{$_},
                                     headers => { 'Content-Length' => $sizes{$_} } },
                                   200, $digest{ $sizes{$_} }]) } keys %sizes),

        # PHP needs the length.
        (map { ("upload without a length to $_" => [
                    { path => "$_/upload", bytes => 1_000_000, headers => \%chunked },
                    200, $digest{1_000_000}]) } "/$app", $app eq 'php' ? () : "/unbuffered/$app"),
        download => [{ path => "/$app/download" }, 200, $digest{ length $large }],

        # The last event is sent only after the client has seen the first.
        events => [{ path => "/$app/events?signal=$signal", signal => $signal },
                   200, "data: first\n\ndata: last\n\n"],
    );

    $_->[0]{kind} = $kind for values %cases;

    return map { ("$app, $kind, $_" => $cases{$_}) } keys %cases;
}

sub cases {
    my ($round) = @_;

    return (
        (map { (http_cases($_, 'http1', $round), http_cases($_, 'http2', $round)) }
             qw/express django php/),
        (map { ("$_, WebSocket" => [{ kind => 'websocket', path => "/$_/socket", text => 'hello' },
                                    101, 'hello']) } qw/express django/),
        'gRPC, unary' => [{ kind => 'grpc', path => '/Echo/Unary', text => 'a' }, 0, 'a'],
        'gRPC, large' => [{ kind => 'grpc', path => '/Echo/Unary', bytes => 1_000_000 },
                          0, $digest{1_000_000}],
        'gRPC, error' => [{ kind => 'grpc', path => '/Echo/Fail', text => 'a' }, 8, 'slow down'],
        'gRPC, stream' => [{ kind => 'grpc', path => '/Echo/Chat', text => 'a b c d' }, 0, 'abcd'],
    );
}

# Sends all requests, runs the code with their number, and returns the responses.

sub round {
    my ($name, $server, $meanwhile) = @_;

    my %cases = cases($name);
    my %requests = map { $_ => $cases{$_}[0] } keys %cases;

    # The 50 MB transfers take most of the time, and a free slot is only a short wait.

    delete @requests{ grep { /upload to|download/ } keys %requests } if $name eq 'free';

    $_->{port} = $port{ $_->{kind} =~ /http2|grpc/ ? "${server}_h2" : $server }
        for values %requests;
    spurt("$dir/requests", encode_json(\%requests));

    my $pid = spawn({ out => "$dir/$name.out", env => \%env },
                    'node', "$apps/client.mjs", "$dir/requests");

    $meanwhile->(scalar keys %requests) if $meanwhile;
    reap($pid, 120, $site->node->dir . '/gate.log')
        // die "$name: the client does not finish\n", slurp("$dir/apps.log");

    my $output = slurp("$dir/$name.out");
    my $responses = eval { decode_json($output) } // die "$name: $output\n";

    @$_ = grep { !/^date:/ } @$_ for map { $_->{headers} // () } values %$responses;

    return $responses;
}

sub start_applications {
    my ($fpm) = glob '/usr/sbin/php-fpm*';

    spurt("$dir/fpm.conf", "error_log = $dir/apps.log\n[site]\nlisten = $dir/fpm.sock\n"
                           . "pm = static\npm.max_children = 4\n");

    # Django's event stream blocks the loop, and uvloop would not have sent the first event.

    return map { spawn({ out => "$dir/apps.log", env => \%env, death => 'TERM' }, @$_) }
        ['node', "$apps/express.mjs"],
        [qw{/usr/bin/python3 -m uvicorn --lifespan off --ws wsproto --no-access-log --app-dir},
         $apps, '--port', $port{django}, qw/--loop asyncio django_site:application/],
        [$fpm, qw/-F -R -n -d post_max_size=100M -y/, "$dir/fpm.conf"];
}

my (%gated, @pids);

$gated{'after a reconnect'} = round(reconnect => 'gated', sub {
    my ($count) = @_;

    wait_for { $count == uniq $site->node->error_log =~ /\*(\d+) connect\(\) .*failed/g } 120;
    @pids = start_applications();
});

$gated{'after a wait'} = round(wait => 'gated', do {
    $site->await_counts(0, 0);
    $site->api(POST => '/pause', {});

    sub {
        my ($count) = @_;

        wait_for { $site->counts eq "0 $count" } 120;
        $site->api(POST => '/resume', {});
    };
});

$gated{'with a free slot'} = round(free => 'gated');

my $direct = round(direct => 'direct');
my %cases = cases('direct');

for my $name (sort keys %cases) {
    subtest $name => sub {
        is_deeply([@{ $direct->{$name} }{qw/status body/}], [@{ $cases{$name} }[1, 2]],
                  'without a gate') or diag explain $direct->{$name};
        is_deeply($gated{$_}{$name}, $direct->{$name}, $_)
            for grep { $gated{$_}{$name} } sort keys %gated;
    };
}

$site->await_counts(0, 0, 'every slot is released');
is($site->metric('wait_duration_seconds_count', 0), scalar(map { keys %$_ } values %gated),
   'each request was gated once');
stop($_, 'TERM', 10) for @pids;
$site->finish(allow => [qr/connect\(\) to unix:\S+ failed \(2:/]);

done_testing;
