#!/usr/bin/perl

# The install commands choose this version's package files if older ones are still in the directory.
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
    spurt("$dir/$_", '') for "libnginx-mod-http-queues_${version}_amd64.deb",
        "queuectl_${version}_amd64.deb", "ngx_queues-$version-py3-none-any.whl", "ngx-queues-$version.tgz";
}

for my $page (pages()) {
    for my $line (map { split /\n/, $_->{text} } blocks($page)) {
        my ($arguments) = $line =~ /(?:apt-get|pip|npm) (?:install|full-upgrade) (.*\*\.(?:deb|whl|tgz)\b.*)/ or next;
        my $packages = () = $arguments =~ /\*\.(?:deb|whl|tgz)\b/g;

        is_deeply([qx{cd $dir && echo $arguments} =~ /(\d+\.\d+\.\d+)/g], [($current) x $packages], "$page: $line");
        $count++;
    }
}

cmp_ok($count, '>=', 4, 'the commands are found');

done_testing;
