#!/usr/bin/perl

# The install commands choose this version's package files if older ones, or those
# for another Debian, are in the directory.
# As text, 0.10.0 sorts before 0.9.0. Of several versions, apt-get silently takes the last
# argument, and pip fails.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs qw/pages blocks/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Version 'current_version';

my $dir = temp_dir();
my $current = current_version();
my $count = 0;

for my $version ('0.9.0', $current) {
    spurt("$dir/$_", '') for "ngx_queues-$version-py3-none-any.whl", "ngx-queues-$version.tgz",
        glob "{libnginx-mod-http-queues,queuectl}_$version+deb{12,13}_amd64.deb";
}

spurt("$dir/debian_version", "13.1\n");

for my $page (pages()) {
    for my $line (map { split /\n/, $_->{text} } blocks($page)) {
        my ($arguments) = $line =~ /(?:apt-get|pip|npm) (?:install|full-upgrade) (.*\*\.(?:deb|whl|tgz)\b.*)/ or next;

        spurt("$dir/command", "cd $dir && ls " . join ' ', $arguments =~ s{/etc/}{}r =~ /((?:\$\(.*?\)|\S)+\*\.\w+)/g);
        like(qx{bash $dir/command 2>&1}, qr/\A(?:\S+[_-]\Q$current\E(?:\+deb13_amd64\.deb|\S+\.whl|\.tgz)\n)+\z/, "$page: $line");
        $count++;
    }
}

cmp_ok($count, '>=', 4, 'the commands are found');

done_testing;
