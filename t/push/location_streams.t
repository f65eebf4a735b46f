#!/usr/bin/perl

# An application's endless 2xx response costs the worker neither memory nor disk, and
# ends with the push timeout.

use strict;
use warnings;

use File::Find;
use List::Util qw/all sum0/;
use Test::More;

use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Process 'slurp';
use NgxQueues::Push;
use NgxQueues::Upstream;
use NgxQueues::Wait;

my $MIB = 2**20;
my $BLOCK = ' ' x ($MIB / 8);
my $CACHE = 'proxy_cache pages; proxy_cache_methods POST; proxy_cache_valid 1h;';
my $STORE = 'proxy_store %%DIR%%/stored/page;';

my %cases = (
    proxy => [proxy => ''],
    proxy_unbuffered => [proxy => 'proxy_buffering off;'],
    fastcgi => [fastcgi => ''],
    fastcgi_unbuffered => [fastcgi => 'fastcgi_buffering off;'],
    cache => [proxy => $CACHE],
    cache_threads => [proxy => "$CACHE aio threads; aio_write on;"],
    store => [proxy => $STORE],
    store_threads => [proxy => "$STORE aio threads; aio_write on;"],
    grpc => [proxy => ''],
);
my %apps = map { $_ => NgxQueues::Upstream->new($cases{$_}[0]) } keys %cases;
my %targets = map { $_ => $cases{$_}[1] . $apps{$_}->pass } keys %cases;

my $push = NgxQueues::Push->new(
    workers => 1,
    server => targets(%targets, grpc => 'grpc_pass unix:%%DIR%%/grpc.sock;'),
    http => <<"END");
proxy_cache_path %%DIR%%/cache keys_zone=pages:1m;
proxy_cache_key \$uri;
server {
    listen unix:%%DIR%%/grpc.sock http2;
    location / { proxy_http_version 1.1; proxy_buffering off; $targets{grpc} }
}
END
my $dir = $push->server->dir;
my ($worker) = $push->server->worker_pids;

sub resident_bytes { return 1024 * (slurp("/proc/$worker/status") =~ /^RssAnon:\s+(\d+)/m)[0] }

# nginx unlinks most temporary files as soon as it has opened them.

sub open_temp_bytes {
    return sum0 map { -s } grep { (readlink() // '') =~ m{/temp/} } glob "/proc/$worker/fd/*";
}

sub files {
    my @files;

    find(sub { push @files, $File::Find::name if -f },
         grep { -d } map { "$dir/$_" } qw/temp cache stored/);

    return @files;
}

sub stream {
    my ($app, $bytes) = @_;

    return all { $app->output($BLOCK) } 1 .. $bytes / length $BLOCK;
}

for my $name (sort keys %cases) {
    my $app = $apps{$name};
    my $hook = subscribe($push, $name, timeoutSeconds => 60);

    $hook->send('job');
    $app->respond(200);
    stream($app, 8 * $MIB);

    my ($memory, $disk) = (resident_bytes(), open_temp_bytes());

    ok(stream($app, 128 * $MIB), "$name: 128 MiB are read");
    cmp_ok(resident_bytes() - $memory, '<', 4 * $MIB, '... without memory');
    is(open_temp_bytes(), $name =~ /cache|store/ ? $disk : 0, '... or disk');

    $app->end;
    is(outcome($hook), 'ok', '... and the end acknowledges');
    is(join(' ', files()), '', '... and leaves no file');
}

# The worker runs its timers although the application never pauses.

for my $name (grep { /proxy|fastcgi/ } sort keys %cases) {
    my $app = $apps{$name};
    my $hook = subscribe($push, $name, timeoutSeconds => 1);
    my $limit = time + scaled(30);

    $hook->send('job');
    $app->respond(200);
    1 while $app->output($BLOCK) && time < $limit;

    cmp_ok(time, '<', $limit, "$name: nginx disconnects from an endless stream");
    is(outcome($hook), 'timeout', '... and the attempt has timed out');
    isnt($hook->counts, '0 0 0', '... and the message is kept');
    $hook->delete;
}

# The stopped worker finds the whole body in its socket.

for my $case ([cache => 10], [store => 10], [cache_threads => 80_000], [store => 80_000]) {
    my ($name, $size) = @$case;
    my $hook = subscribe($push, $name);
    my $page = "the page for $name" . '.' x $size;

    $hook->send('job');
    $apps{$name}->respond(200);
    kill STOP => $worker;
    wait_for { slurp("/proc/$worker/stat") =~ /\) T / } or die 'the worker does not stop';
    $apps{$name}->output($page);
    $apps{$name}->end;
    kill CONT => $worker;

    is(outcome($hook), 'ok', "$name: a complete body of $size bytes acknowledges");
    ok(scalar(grep { index(slurp($_), $page) >= 0 } files()), '... and is saved');
}

$push->finish;

done_testing;
