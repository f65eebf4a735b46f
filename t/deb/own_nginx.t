#!/usr/bin/perl

# The README's section "In your own nginx", as an ordinary user of a minimal Debian.
# "make distro-test" creates the root and runs this file. NGINX_CLONE names a full local
# clone with the README's branch, which replaces GitHub.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Docs::OwnNginx 'check_own_nginx';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Root;

plan skip_all => 'needs NGINX_CLONE' if !$ENV{NGINX_CLONE};

my $dir = temp_dir();
my $root = NgxQueues::Root->new(archive => $ENV{DISTRO_ROOT}, network => 1);
my $compile = block('README.md', qr/--add-module/);

for ([ 'source', $NgxQueues::Process::top, 'HEAD' ],
     [ 'nginx', $ENV{NGINX_CLONE}, $compile =~ /--branch=(\S+)/ ])
{
    my ($name, $clone, $revision) = @$_;

    system('git', '-C', $clone, qw/bundle create -q/, "$dir/$name.bundle", $revision) == 0 or die "git bundle: $?\n";
    $root->copy("$dir/$name.bundle");
}

is($root->run(<<'END', 600), 0, 'a user with sudo has a clone') or BAIL_OUT($root->out);
set -e
echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin /usr/sbin/policy-rc.d
apt-get update && apt-get install git sudo
useradd -m reader
echo 'reader ALL=NOPASSWD: ALL' >/etc/sudoers.d/reader
mv *.bundle /srv
git config --system url./srv/nginx.bundle.insteadOf https://github.com/nginx/nginx
su - reader -c 'git clone -q /srv/source.bundle ngx_queues'
END

sub as_reader {
    my ($script) = @_;

    spurt("$dir/script", $script);
    $root->copy("$dir/script");

    return $root->run('install script /srv && su - reader -c "cd ngx_queues && bash /srv/script"', 3600);
}

is(as_reader("set -e\n$compile"), 0, 'nginx compiles') or BAIL_OUT($root->out);
check_own_nginx(sub { as_reader(@_); return $root->out }, '');

is(as_reader("set -e\n" . block('README.md', qr/NGINX_BINARY=/)), 0, 'the test command passes') or diag($root->out);
ok($root->out =~ m{^Test::Nginx: /home/reader/ngx_queues/build/test-nginx/lib$}m, 'under Test::Nginx');
ok($root->out =~ /skipped: needs nginx's --with-http_auth_request_module/, 'a skipped file has its reason');
note(grep { /skipped|^Files=/ } split /^/, $root->out);
isnt($root->run('test -e /usr/sbin/nginx'), 0, "Debian's nginx is not installed");

$root->finish;

done_testing;
