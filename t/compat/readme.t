#!/usr/bin/perl

# An installation from the release's README, "In your own nginx", is upgraded under traffic.
# The module is loaded instead of compiled in.

use strict;
use warnings;

use Cwd 'abs_path';
use File::Path 'make_path';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/free_port gone reap slurp spawn spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Release qw/release_dir release_module/;
use NgxQueues::Traffic;
use NgxQueues::Wait;

my $dir = temp_dir();
my $prefix = "$dir/run/nginx";
my %port = map { $_ => free_port() } 6579, 8080, 8081;
my ($keys, $conf, $start, $push) =
    map { block('build/release/README.md', $_) =~ s/\b(6579|808[01])\b/$port{$1}/gr }
    qr/sha256sum/, qr/^events/, qr/daemon off/, qr/SIGNING_SECRET/;

# Debian's nginx has absolute default paths.

my $paths = join ' ', 'access_log off;', map { "${_}_temp_path $_;" } qw/client_body proxy fastcgi uwsgi scgi/;

make_path(map { "$prefix/$_" } qw/conf logs sbin/);
symlink release_dir() . "/$_", "$dir/$_" for qw/src docs/;
spurt("$prefix/conf/nginx.conf", "pid logs/nginx.pid; load_module $dir/module.so;\n" . $conf =~ s/^http \{\K/ $paths/mr);
spurt("$prefix/sbin/nginx", qq{#!/bin/sh\nexec $ENV{TEST_NGINX_BINARY} -p $prefix -c conf/nginx.conf -e stderr "\$@"\n}, oct 755);

sub paste {
    my ($script) = @_;

    my $out = temp_dir() . '/out';

    reap(spawn({ out => $out, death => 'TERM', env => { HOME => $dir } }, 'bash', '-c',
               "cd $dir; PATH=$prefix/sbin:" . release_dir() . "/build:\$PATH\n$script"), 120);

    return slurp($out);
}

# The servers get their own process group, which Ctrl-C signals as a whole.

my $servers;

sub start_with {
    my ($module) = @_;

    unlink "$dir/module.so";
    symlink $module, "$dir/module.so" or die "symlink: $!\n";

    return $servers = spawn({ out => "$dir/servers.log", death => 'TERM' }, 'setsid', 'bash', '-c', "cd $dir\n$start");
}

sub press_ctrl_c { return kill INT => -$servers }
sub have_stopped { return gone($servers) && !kill 0 => -$servers }

# Redis would refuse to stop once its directory is gone.

END { kill KILL => -$servers if $servers }

paste("$keys sed -i s/8080/$port{8080}/ run/env");
start_with(release_module());

my $client = NgxQueues::Client->new(port => $port{8080}, key => slurp("$dir/run/key") =~ s/\n//r);

wait_for { eval { $client->get('/v1/organizations/acme/projects/shop/queues')->{status} == 200 } } 60;
like(paste(". run/env\n$push"), qr/^The signature is valid/m, 'the release delivers');

my $waiting = NgxQueues::Queue->new(undef, client => $client);
my $traffic = NgxQueues::Traffic->new(NgxQueues::Queue->new(undef, client => $client, visibilityTimeoutSeconds => 2),
                                      receivers => 1, restarts => 1);

sub serves {
    my ($module, $name) = @_;

    my $goal = $traffic->stored + 200;

    ok($traffic->run(60, sub { $traffic->stored >= $goal }), "$name confirms sends");

    my ($master) = slurp("$prefix/logs/nginx.pid") =~ /(\d+)/;

    return ok(index(slurp("/proc/$master/maps"), abs_path($module)) > 0, 'with its own module');
}

$waiting->send('in flight', 'waiting');

my @in_flight = $waiting->receive(maxMessages => 1, visibilityTimeoutSeconds => 3600);

serves(release_module(), 'the release');
press_ctrl_c();
ok($traffic->run(60, \&have_stopped), 'nginx and Redis stop');
start_with($ENV{NGX_QUEUES_MODULE});
serves($ENV{NGX_QUEUES_MODULE}, 'the upgraded nginx');

$traffic->finish(60);
is($traffic->problems, '', 'no confirmed send is lost');
is($waiting->ack(@in_flight), 'ok', "the release's receipt handle works");
is(($waiting->receive)[0]{body}, 'waiting', 'its message has waited');
like(paste(". run/env\n$push"), qr/^The signature is valid/m, 'its subscription delivers, with the same secret');

press_ctrl_c();
ok(wait_for(\&have_stopped, 60), 'the servers stop');

done_testing;
