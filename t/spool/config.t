#!/usr/bin/perl

# queues_spool in "nginx -t".

use strict;
use warnings;

use Test::More;

use NgxQueues::Server;

my $server = NgxQueues::Server->new(start => 0, redis => 0);
my $dir = $server->dir;
my $spool = 'queues_spool spool';

sub check {
    my ($http, $locations) = @_;

    $server->configure(http => "queues_redis unix:$dir/redis; $http", server => $locations);

    return $server->test_configuration;
}

sub accepted {
    my (@configuration) = @_;

    my ($ok, $output) = check(@configuration);

    return ok($ok && $output !~ /\[warn\].*spool/, "accepted: @configuration") || diag $output;
}

sub rejected {
    my ($message, @configuration) = @_;

    my ($ok, $output) = check(@configuration);

    return ok(!$ok && $output =~ /\[emerg\].*$message/, "rejected: @configuration")
           || diag $output;
}

subtest 'the directory' => sub {
    accepted("$spool/;");
    is((stat "$dir/spool")[2] & oct 777, oct 700, "it is created in nginx's prefix, and private");

    rejected(qr/must start with a directory/, "queues_spool $_;")
        for '""', '$host', 'max_size=1g', 'min_free=0 spool';
    rejected(qr/invalid number of arguments/, 'queues_spool;');
    rejected(qr/takes a directory in "http"/, 'queues_spool on;');
    rejected(qr{no/parent.*No such file}, 'queues_spool no/parent;');
    rejected(qr/is duplicate/, $_) for "$spool; $spool-2;", "$spool; queues_spool off;";
};

subtest 'parameters' => sub {
    accepted("$spool $_;") for 'max_size=4k min_free=0', 'min_free=100g max_size=100g';

    rejected(qr/"$_"/, "$spool $_;") for qw/max_size=0 max_size= min_free=-1 keep= off/;
    rejected(qr/max_size/, "$spool max_size=1m max_size=2m;");
    rejected(qr/"max_size=1m".*no effect with "off"/, 'queues_spool off max_size=1m;');
};

subtest 'contexts' => sub {
    accepted('', 'queues_spool off; location /a { queues_spool off; }');

    rejected(qr/only "off" in a server or location/, "$spool;", $_)
        for "$spool-2;", 'queues_spool off; location /a { queues_spool on; }';
    rejected(qr/not allowed here/, "$spool;", "location /a { $_ { queues_spool off; } }")
        for 'if ($host)', 'limit_except GET';
};

subtest 'the warning for an undeclared queue' => sub {
    my $inbox = 'queues_enqueue acme/shop/q';
    my ($ok, $output) = check("$spool; queues_queue acme/other/q;",
                              "location /a { $inbox; if (\$host) { } limit_except GET { } }");
    my @warnings = $output =~ /\[warn\].*"$inbox" is not spooled(.*)/g;

    ok($ok, 'the configuration is valid');
    is(scalar @warnings, 1, 'one warning');
    like($warnings[0], qr/"queues_queue".*"queues_spool off;"/, 'which names both fixes');

    accepted("$spool; queues_queue acme/shop/q;", "location /a { $inbox; }");
    accepted("$spool;", "location /a { $inbox; queues_spool off; }");
    accepted("$spool;", "location /a { $inbox; } queues_spool off;");
    accepted('', "location /a { $inbox; }");
};

my %owners = (cache => 'proxy_cache_path %s keys_zone=c:1m;', backlog => 'queues_backlog_path %s;');

for my $owner (sort keys %owners) {
    subtest "the directory of a $owner" => sub {
        my $at = sub { sprintf $owners{$owner}, @_ };
        my $overlaps = qr/overlaps the directory of .*$owner/;

        accepted("$spool; " . $at->($_)) for 'spool-2', 'spoo';

        rejected(qr/the same path name/, $_)
            for "$spool; " . $at->('spool'), $at->('spool/') . " $spool;";
        rejected($overlaps, "$spool; " . $at->('spool/inner'));
        rejected($overlaps, $at->($owner) . " queues_spool $owner/inner;");

        symlink 'spool', "$dir/$owner-link" or die "symlink: $!\n";

        rejected($overlaps, "$spool; " . $at->($_)) for "$owner-link", './spool';

        # At the first start, the directories do not exist yet.
        rejected($overlaps, "$spool; " . $at->("$owner-link/new-$owner"));
        rejected($overlaps, $at->("new-$owner") . " queues_spool ./new-$owner/inner;");
    };
}

done_testing;
