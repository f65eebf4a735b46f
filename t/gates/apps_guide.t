#!/usr/bin/perl

# The complete configurations of docs/requests/gates.md do what the guide says.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Docs 'block';
use NgxQueues::Gates;
use NgxQueues::Process qw/free_port spawn spurt stop temp_dir/;
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

my $OWN_HOST = '127.0.0.2';
my ($dir, $port) = (temp_dir(), free_port());
my ($site, $app);

# Runs the guide's configuration of that gate, with these texts replaced.

sub start_site {
    my ($gate, %changes) = @_;

    my $text = block('docs/requests/gates.md', qr{queues_gate acme/shop/$gate });
    my ($limit) = $text =~ /(max_concurrency=\d+)/;

    %changes = (%changes, "acme/shop/$gate" => 'o/p/app', '10.0.1.0/24' => $OWN_HOST,
                'busy_timeout=5s' => 'busy_timeout=1m');
    $text =~ s/^queues_gate .*//m;
    $text =~ s/listen \d+/listen 127.0.0.1:$port/;
    $text =~ s/\Q$_\E/$changes{$_}/g for keys %changes;

    $site = NgxQueues::Gates->new(gate => $limit, http => "queues_push off; $text");
    $app = $site->app;

    return unlike(($site->node->test_configuration)[1], qr/\[warn\]/, 'nginx -t has no warning');
}

sub get {
    my ($uri, %headers) = @_;

    return $site->node->client(port => $port, key => undef, timeout => 120)
        ->start(GET => $uri, undef, headers => \%headers);
}

sub get_from_own_host {
    my ($uri) = @_;

    my $socket = IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port", LocalAddr => $OWN_HOST);

    print {$socket} "GET $uri HTTP/1.0\r\n\r\n";

    return $socket;
}

subtest 'a web application' => sub {
    start_site(site => '127.0.0.1:3000' => 'APP');

    my $browser = get('/events');
    my $stream = $app->take;

    print { $stream->{socket} } "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n";
    $site->await_counts(0, 0, 'an event stream holds no slot');
    close $stream->{socket};
    response($browser);

    my @leaving = map { get('/work') } 1 .. 8;
    my @running = map { $app->take } @leaving;

    $_->close for @leaving;

    my @pending = get('/crawler');

    $site->await_counts(8, 1, 'abandoned work keeps its slots');
    push @pending, get('/user', Cookie => 'session=a');
    $site->await_counts(8, 2);

    my $waiting_at = time;
    my $own = get_from_own_host('/own');

    is($app->serve->{uri}, '/own', 'the application can call itself');
    push @pending, get('/up');
    is($app->serve->{uri}, '/up', 'the health check does not wait');
    $app->respond(shift @running);

    my $request = $app->serve;

    is($request->{uri}, '/user', 'a user overtakes the crawler');
    cmp_ok(($request->{head} =~ /X-Request-Start: t=([\d.]+)/)[0] // 'inf', '<=', $waiting_at,
           'with its arrival time');
    $app->respond($_) for @running, $app->take;
    is(statuses(@pending), '200 200 200', 'all succeed');
    $site->finish;
};

subtest 'PHP' => sub {
    spurt("$dir/style.css", 'static');
    spurt("$dir/fpm.conf", "error_log = $dir/fpm.log\n[site]\nlisten = $dir/fpm.sock\n"
                           . "pm = static\npm.max_children = 10\n");
    spurt("$dir/index.php", <<'END');
<?php
if (isset($_GET['fresh'])) header('Cache-Control: max-age=3600');
if (isset($_GET['expired'])) {
    header('X-Accel-Expires: @1');
    while (glob(__DIR__ . '/hold')) usleep(10000);
}
echo $_SERVER['REQUEST_URI'];
END
    start_site(php => '/var/www/shop' => $dir, '/run/shop-pages' => "$dir/pages",
               '/run/php/php-fpm.sock' => "$dir/fpm.sock");

    my @fpm = ({ out => "$dir/fpm.log", death => 'TERM' }, (glob '/usr/sbin/php-fpm*')[0],
               qw/-F -R -n -y/, "$dir/fpm.conf");
    my $pid = spawn(@fpm);
    my @expired = map { "/$_?expired" } 1 .. 12;

    responses(map { get($_) } '/page?fresh', @expired);
    $site->await_counts(0, 0);
    spurt("$dir/hold", '');

    my @pending = map { get($_) } @expired;

    ok(wait_for(sub { 8 == grep { $_->answered } @pending }), 'stale pages precede their updates');
    $site->await_counts(8, 4, 'which keep the limit');
    is(statuses(map { get($_) } '/up', '/style.css', $expired[-1]), '200 200 200',
       'the health check, a file and a stale page do not wait');
    like(scalar readline get_from_own_host('/cron'), qr/ 200 /, "nor does PHP's own request");
    unlink "$dir/hold";
    responses(@pending);
    $site->await_counts(0, 0);

    stop($pid, 'TERM', 10);
    @pending = map { get('/page?fresh', Cookie => "PHPSESSID=$_") } 1 .. 9;
    $site->await_counts(8, 1, 'signed-in users wait while PHP is down');
    is(response(get('/page?fresh'))->{body}, '/page?fresh', 'visitors get the cached page');
    $pid = spawn(@fpm);
    is(statuses(@pending), join(' ', (200) x 9), 'the users follow');
    stop($pid, 'TERM', 10);
    $site->finish(allow => [qr/connect\(\) to unix:\S+ failed \(2:/]);
};

subtest 'a limit for each server' => sub {
    my $large = NgxQueues::SteppedApp->new;

    start_site(models => '10.0.2.1:8000' => 'APP', '10.0.2.2:8000' => $large->address);

    my @pending = map { get('/') } 1 .. 6;
    my @running = map { $_->take } $large, $large, $app;

    $site->await_counts(3, 3);
    $large->respond(shift @running);
    $large->serve for 1 .. 3;
    ok(!$app->has_connection, 'the full server gets no further request');
    $app->respond($_) for @running;
    is(statuses(@pending), join(' ', (200) x 6), 'all succeed');
    $site->finish;
};

done_testing;
