#!/usr/bin/perl

# The files of "make dist" in a minimal Debian 12 and 13, where apt downloads what they
# depend on, and what a run leaves that fails or is interrupted. "make dist-test" runs this.

use strict;
use warnings;

use File::Basename 'basename';
use File::Path 'make_path';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/free_port reap slurp spawn spurt temp_dir/;
use NgxQueues::Root;
use NgxQueues::Version 'current_version';
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $dist = "$top/build/dist";
my $version = current_version();
my $module = 'libnginx-mod-http-queues';
my $install = block('docs/install/install.md', qr{^apt-get install \./}m);
my %number = (bookworm => 12, trixie => 13);

chomp(my $architecture = qx{dpkg --print-architecture});

my @files = sort "ngx_queues-$version-py3-none-any.whl", "ngx-queues-$version.tgz",
    map { ("${module}_$_", "queuectl_$_") } map { "$version+deb${_}_$architecture.deb" } values %number;

is_deeply([ map { basename($_) } sort glob "$dist/*" ], [ 'SHA256SUMS', @files ], 'the files');
is_deeply([ sort qx{cd $dist && LC_ALL=C sha256sum --check --strict SHA256SUMS 2>&1} ],
          [ map { "$_: OK\n" } @files ], 'each has its checksum');
is(join(' ', grep { !((stat "$dist/$_")[2] & 4) } @files), '', 'and other users can read it');

for my $package ($module, 'queuectl') {
    my ($older, $newer) = map { qx{dpkg-deb --field $dist/${package}_*+deb${_}_*.deb Version} =~ /(.+)/ } 12, 13;

    is(system('dpkg', '--compare-versions', $older, 'lt', $newer), 0, "apt upgrades $package with Debian");
}

# The root shares this machine's network, so apt must start no service on its usual port.

my $PREPARE = <<'END';
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
echo 'APT::Get::Assume-Yes "true"; APT::Install-Recommends "false";' >/etc/apt/apt.conf.d/test
apt-get update
END

my $START = <<'END';
rm /etc/nginx/sites-enabled/default
cat >/etc/nginx/conf.d/queues.conf <<CONF
queues_redis       unix:/tmp/redis.sock;
queues_secret_file /etc/nginx/queues.secret;
queues_api_keys    /etc/nginx/queues.keys;

server {
    listen 127.0.0.1:$port;
    location / { queues_api; }
}
CONF

umask 077
head -c 48 /dev/urandom | base64 >/etc/nginx/queues.secret
queuectl keys create admin --permissions '*' --resources '*' --secret-file key >/etc/nginx/queues.keys
queuectl config set endpoint "http://127.0.0.1:$port"
queuectl config set project acme/shop
queuectl config set key <key

redis-server --daemonize yes --port 0 --unixsocket /tmp/redis.sock --unixsocketperm 666 \
    --appendonly yes --appendfsync always
nginx
until queuectl queues create first; do sleep 0.2; done
END

for my $release (sort keys %number) {
    subtest "Debian $number{$release}" => sub {
        my $root = NgxQueues::Root->new(archive => "$top/build/deb/$release.tar", network => 1);
        my ($other) = grep { $_ != $number{$release} } values %number;

        my $runs = sub {
            my ($name, $script) = @_;

            return is($root->run("set -e -o pipefail\n$script", 600), 0, $name) || diag($root->out);
        };

        $root->copy(glob "$dist/*");
        $runs->('apt has its lists', $PREPARE);

        isnt($root->run($install =~ s/\A.*\n//r =~ s/\$\(.*?\)/$other/r), 0, "the packages of Debian $other are rejected");
        like($root->out, qr/$module : Depends: .*nginx-abi-\S+ but it is not installable/s, 'for their nginx');

        $runs->("the manual's commands", $install);
        $runs->('both are installed', "dpkg-query --show $module queuectl");
        is($root->out, join('', map { "$_\t$version+deb$number{$release}\n" } $module, 'queuectl'), 'for this release');

        $runs->('nginx and Redis start', 'port=' . free_port() . "\n$START");
        $runs->('a message is stored', 'queuectl send first hello >/dev/null; queuectl receive first --ack --raw');
        is($root->out, "hello\n", 'and received');

        $root->finish;
    };
}

# Starts "make dist" in its own process group, after an earlier run. The time identifies its builder.

my $time = 1_000_000_000 + $$;

sub start_again {
    my ($dir) = @_;

    make_path(map { "$dir/$_" } qw/dist tmp/);
    spurt("$dir/dist/SHA256SUMS", '');

    return spawn({ out => "$dir/log", env => { MAKEFLAGS => '', SOURCE_DATE_EPOCH => $time, TMPDIR => "$dir/tmp" } },
                 'perl', '-e', 'setpgrp; exec @ARGV', 'make', '-C', $top, 'dist', "BUILD=$dir", 'MISSING=:');
}

sub builders { return grep { slurp($_) =~ /--isolated.$time/ } glob '/proc/[0-9]*/cmdline' }

sub leaves_nothing {
    my ($dir) = @_;

    ok(wait_for(sub { !builders() }, 20), 'the build has ended');

    return is(join(' ', glob "$dir/dist* $dir/packages/*/* $dir/tmp/tmp.*"), '', 'no package or mount point remains');
}

subtest 'a failed run' => sub {
    my $dir = temp_dir();

    make_path("$dir/packages");
    spurt("$dir/packages/bookworm.tar", 'damaged');

    ok(reap(start_again($dir), 120), 'a damaged root fails it');
    like(slurp("$dir/log"), qr/cannot build the packages in \S+bookworm\.tar/, 'and is named');
    leaves_nothing($dir);
};

subtest 'an interrupted run' => sub {
    my $dir = temp_dir();

    make_path("$dir/packages");
    symlink "$top/build/packages/bookworm.tar", "$dir/packages/bookworm.tar" or die "symlink: $!\n";

    my $make = start_again($dir);

    ok(wait_for(sub { grep { slurp(s/cmdline\z/mounts/r) =~ m{/root/mnt } } builders() }, 120), 'the root is mounted');
    system($> == 0 ? () : qw/sudo -n/, qw/bash -c/, "kill -INT -- -$make");
    ok(reap($make), 'make fails');
    leaves_nothing($dir);
};

done_testing;
