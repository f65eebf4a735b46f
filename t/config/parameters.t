#!/usr/bin/perl

# Every directive with a table of parameters reports mistakes in the same words.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { start => 0 }, start => 0);
my $dir = $server->dir;

spurt("$dir/hook", "whsec_c2VjcmV0\n");

# whether the directive loads, then its warnings and errors

sub logged {
    my ($directive) = @_;
    my $in_location = $directive =~ /^queues_(?:enqueue|metrics|sqs_api|wait)/;

    $server->configure(queues => 0,
        http => "queues_redis 127.0.0.1:6379; queues_secret_file $dir/secret;
                 queues_queue o/p/q;" . ($in_location ? '' : "$directive;"),
        locations => $in_location ? "location / { queues_auth off; $directive; }" : '');

    my ($valid, $output) = $server->test_configuration;

    return join "\n", $valid ? 'loads' : 'fails',
        $output =~ s/ \d+#\d+://gr =~ /(\[(?:warn|emerg)\] .*) in \S+:\d+$/mg;
}

my ($schemes) = logged('queues_signature s none') =~ /the schemes are (.*)/;

# by the source file with the tables: what precedes the parameters

my %starts = (
    conf => ['queues_redis_replicas all 1s'],
    conf_seeds => ['queues_redis_mode'],
    conf_rate => ['queues_rate_limit'],
    conf_push_proxy => ['queues_push_proxy 127.0.0.1:3128'],
    conf_metrics => ['queues_metrics'],
    api_sqs => ['queues_sqs_api o/p'],
    conf_project_limit => ['queues_project_limit o/p'],
    conf_backlog => ['queues_backlog o/p disk', "queues_backlog_path $dir/files"],
    store_spool_conf => ["queues_spool $dir/spool"],
    api_declared_conf => ['queues_queue o/p/other'],
    api_schedules_conf => ['queues_schedule s o/p/q'],
    api_gates_conf => ['queues_gate o/p/g', 'queues_wait o/p/g'],
    api_enqueue_conf => ['queues_enqueue o/p/q'],
    api_verify_directive => [map { "queues_signature s $_" } split /, | and /, $schemes],
);

my %repeatable = map { $_ => 1 } 'queues_schedule attribute=', 'queues_metrics project=',
    map { "queues_enqueue $_=" } qw/header set_header attribute/;
my %may_be_empty = ('queues_enqueue body=' => 1);

my %has_table;

sub check_row {
    my ($start, $row, $unknown) = @_;
    my ($directive) = split / /, $start;
    my ($name, $sign) = $row =~ /(\w+)(=?)/;
    my $key = "$directive $row";
    my $given = $sign ? "${row}a:1" : $row;

    is(logged("$start ${name}x=1"),
       qq{fails\n[emerg] unknown parameter "${name}x=" in "$directive": $unknown},
       "$key misspelled");

    my $twice = logged("$start $given $given");
    my $duplicate = qq{duplicate parameter "$row" in "$directive": specify it once};

    if ($repeatable{$key}) {
        unlike($twice, qr/duplicate parameter/, "$key repeated");

    } elsif ($directive eq 'queues_redis_mode') {
        like($twice, qr/invalid number of arguments/, "$key repeated");

    } else {
        is($twice, "fails\n[emerg] $duplicate", "$key repeated");
    }

    my $form = $name =~ /^(?:attribute|set_header)$/ ? 'NAME:VALUE'
             : $name =~ /^(?:fair_groups|priorities|finished_bodies|content_deduplication)$/ ? 'on' : 'VALUE';

    is(logged("$start $name="),
       $may_be_empty{$key} ? 'loads'
       : $sign ? qq{fails\n[emerg] empty parameter "$row" in "$directive": }
                 . "write $row$form, without spaces"
       : qq{fails\n[emerg] invalid "$name=" in "$directive": write "$name" without a value},
       "$key empty");

    return;
}

for my $file (glob "$NgxQueues::Process::top/src/{*,*/*}/*.c") {
    my $tables = () = slurp($file) =~ /ngx_queues_params_read\(cf,/g or next;
    my ($unit) = $file =~ /ngx_queues_(\w+)\.c$/;
    my (%directives, %tried);

    for my $start (@{ $starts{$unit} // [] }) {
        my ($directive) = split / /, $start;
        my ($unknown, $rows) = logged("$start x=1") =~ /"$directive": (.*use one of (.*))/
            or die "$start lists no parameters";

        $directives{$directive} = $has_table{$directive} = 1;

        check_row($start, $_, $unknown)
            for grep { !$tried{"$directive $_"}++ } split /, /, $rows;
    }

    is(scalar keys %directives, $tables, "every table of $unit is tried");
}

cmp_ok(scalar keys %has_table, '>=', 12, 'the tables are found');

for my $case (split /\n\n/, do { local $/ = undef; <DATA> }) {
    my ($directive, $expected) = split /\n/, $case =~ s/DIR/$dir/gr =~ s/\n\z//r, 2;

    is(logged($directive), $expected, $directive);
}

done_testing;

__DATA__
queues_signature p hmac secret_file=DIR/hook header=A prefix="sha256="
loads
[warn] misplaced quotes in "queues_signature" become part of the value: replace prefix="sha256=" with "prefix=sha256="

queues_signature p hmac secret_file=DIR/hook header=A "prefix=sha256="
loads

queues_enqueue o/p/q body=""
loads
[warn] misplaced quotes in "queues_enqueue" become part of the value: replace body="" with "body="

queues_enqueue o/p/q attribute=a:'b'
loads
[warn] misplaced quotes in "queues_enqueue" become part of the value: replace attribute=a:'b' with 'attribute=a:b'

queues_enqueue o/p/q body="
loads

queues_enqueue o/p/q body="a request
loads

queues_schedule s o/p/q every=1h body="sales"
loads
[warn] misplaced quotes in "queues_schedule" become part of the value: replace body="sales" with "body=sales"

queues_schedule s o/p/q cron="0 9 * * *" body=a
fails
[emerg] misplaced quotes in "queues_schedule" become part of the value: replace cron="0 9 * * *" with "cron=0 9 * * *"

queues_schedule s o/p/q cron=0 9 * * * body=a
fails
[emerg] unknown parameter after "cron=" in "queues_schedule": if the value has spaces, quote the whole parameter, as in "cron=0 9 * * *"

queues_enqueue o/p/q set_header=Authorization:"hunter2"
fails
[emerg] misplaced quotes in "queues_enqueue" become part of the value: replace set_header=Authorization:"..." with "set_header=Authorization:..."

queues_enqueue o/p/q set_header="Authorization: Bearer hunter2"
fails
[emerg] misplaced quotes in "queues_enqueue" become part of the value: replace set_header="..." with "set_header=..."

queues_enqueue o/p/q set_header="Cookie: sid=hunter2" request
fails
[emerg] misplaced quotes in "queues_enqueue" become part of the value: replace set_header="..." with "set_header=..."

queues_redis_mode 'standalone"; queues_push "off'
fails
[emerg] unknown parameter "standa..." in "queues_redis_mode": use one of standalone, cluster, sentinel=

queues_enqueue o/p/q set_header=Authorization:Bearer hunter2
fails
[emerg] unknown parameter after "set_header=" in "queues_enqueue": if the value has spaces, quote the whole parameter, as in "set_header=Authorization:..."

queues_enqueue o/p/q set_header=A:1 set_header=A:hunter2
fails
[emerg] invalid "set_header=A:..." in "queues_enqueue": another "set_header=" has this name; remove one

queues_signature s stripe secret=whsec_hunter2
fails
[emerg] unknown parameter "secret=" in "queues_signature": with "stripe", use one of secret_file=, tolerance=

queues_signature s github whsec_0123456789abcdef0123456789abcdef
fails
[emerg] unknown parameter "whsec_..." in "queues_signature": with "github", use one of secret_file=

queues_signature s stripe secret_file=DIR/hook tolerance=5m tolerance=6m
fails
[emerg] duplicate parameter "tolerance=" in "queues_signature": specify it once

queues_signature s stripe secret_file=DIR/hook tolerance 5m
fails
[emerg] empty parameter "tolerance" in "queues_signature": write tolerance=VALUE, without spaces

queues_signature s stripe
fails
[emerg] missing parameter "secret_file=" in "queues_signature": add it

queues_schedule s o/p/q every=8d
fails
[emerg] invalid "every=8d" in "queues_schedule": specify a time of 1s to 7d

queues_backlog o/p disk max_size=1k
fails
[emerg] invalid "max_size=1k" in "queues_backlog": specify a size of at least 4k, such as 512m

queues_redis_mode sentinel="main"
loads
[warn] misplaced quotes in "queues_redis_mode" become part of the value: replace sentinel="main" with "sentinel=main"

queues_redis_replicas all 500ms node_timeout="15s"
fails
[warn] misplaced quotes in "queues_redis_replicas" become part of the value: replace node_timeout="15s" with "node_timeout=15s"
[emerg] invalid "node_timeout="15s"" in "queues_redis_replicas": specify the cluster-node-timeout, such as 15s

queues_rate_limit queue="1/s"
fails
[warn] misplaced quotes in "queues_rate_limit" become part of the value: replace queue="1/s" with "queue=1/s"
[emerg] invalid "queue="1/s"" in "queues_rate_limit": write N/s or N/m, with a number of 1 to 1000000

queues_metrics queues="5"
fails
[warn] misplaced quotes in "queues_metrics" become part of the value: replace queues="5" with "queues=5"
[emerg] invalid "queues="5"" in "queues_metrics": specify a number of 0 to 10000

queues_sqs_api o/p unenforced="store"
fails
[warn] misplaced quotes in "queues_sqs_api" become part of the value: replace unenforced="store" with "unenforced=store"
[emerg] invalid "unenforced="store"" in "queues_sqs_api": specify reject or store
