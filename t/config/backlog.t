#!/usr/bin/perl

# queues_backlog and queues_backlog_path in "nginx -t".

use strict;
use warnings;

use Test::More;

use NgxQueues::Server;

my $server = NgxQueues::Server->new(start => 0, redis => 0);
my $dir = $server->dir;
my $path = "queues_backlog_path $dir/files";

sub check {
    my ($http, $main) = @_;

    $server->configure(http => "queues_redis 127.0.0.1:1; $http", main => $main);

    return $server->test_configuration;
}

sub accepted {
    my ($http, $main) = @_;

    my ($ok, $output) = check($http, $main);

    return ok($ok && $output !~ /\[warn\].*backlog/, "accepted: $http")
           || diag $output;
}

accepted('queues_backlog * compress; queues_backlog a/* compress after=0;
          queues_backlog a/b off; queues_project_limit a/b memory=1m;');
accepted("queues_backlog a/b disk max_size=4k after=64g; $path;");
accepted("$path keep=0 min_free=0 threads=files;", 'thread_pool files threads=2;');

is((stat "$dir/files")[2] & oct 777, oct 700, 'the directory is created, and private');

accepted('queues_backlog_path relative/ keep=1500ms min_free=100g;');
ok(-d "$dir/relative", "a relative path starts at nginx's prefix");

SKIP: {
    skip 'only root has another worker user', 2 if $< != 0;

    $server->configure(http => "queues_redis 127.0.0.1:1; $path-owned;", main => '');

    my $text = NgxQueues::Process::slurp("$dir/nginx.conf");

    NgxQueues::Process::spurt("$dir/nginx.conf", $text =~ s/^user root;/user daemon;/mr);

    ok(($server->test_configuration)[0], 'with another worker user');
    is((stat "$dir/files-owned")[4], scalar getpwnam('daemon'),
       'that user owns the directory');
}

for my $case (
    ['queues_backlog shop compress', 'invalid pattern "shop" of "queues_backlog"'],
    ['queues_backlog a/b after=1m', 'invalid mode "after=1m"'],
    ['queues_backlog a/b', 'invalid number of arguments in "queues_backlog"'],
    ['queues_backlog * compress; queues_backlog a/b off; queues_backlog */* off',
     'duplicate "queues_backlog */*"'],
    ['queues_backlog a/b off after=0', '"after=0" in "queues_backlog" has no effect'],
    ['queues_backlog a/b compress max_size=1g', '"compress" writes none'],
    ['queues_backlog a/b compress disk', 'unknown parameter "disk"'],
    ['queues_backlog a/b compress after=', 'empty parameter "after="'],
    ['queues_backlog a/b compress after=-1', 'invalid "after=-1"'],
    ['queues_backlog a/b compress after=0 after=0', 'duplicate parameter "after="'],
    ["$path; queues_backlog a/b disk max_size=1t", 'invalid "max_size=1t"'],
    ["$path; queues_backlog a/b disk max_size=0", 'invalid "max_size=0"'],
    ["$path; queues_backlog a/b disk max_size=4095", 'a size of at least 4k'],
    ["$path; $path", '"queues_backlog_path" directive is duplicate'],
    ["$path max_size=1g", 'unknown parameter "max_size=" in "queues_backlog_path"'],
    ["$path min_free=5%", 'invalid "min_free=5%"'],
    ["$path keep=never", 'invalid "keep=never"'],
    ["$path keep=1h keep=2h", 'duplicate parameter "keep="'],
    ["$path threads=missing", 'unknown thread pool "missing"'],
    ["proxy_cache_path $dir/files keys_zone=c:1m; $path/", 'the same path name'],
    map { ["queues_backlog_path $_", 'must start with a directory of its own'] }
        '""', '/', 'keep=1h', "$dir/\$host")
{
    my ($http, $error) = @$case;
    my ($ok, $output) = check("$http;");

    ok(!$ok && $output =~ /\[emerg\].*\Q$error\E/, "rejected: $error") or diag $output;
}

done_testing;
