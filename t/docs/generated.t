#!/usr/bin/perl

# What "make docs" writes is up to date: the manual's tables and the man page.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt/;

my $top = $NgxQueues::Process::top;
my $cli = NgxQueues::Cli->new;
my $python = $ENV{DEBIAN_PYTHON} || '/usr/bin/python3';
my $tables = $cli->run({ seconds => 300,
                         command => [$python, "$top/src/tools/docs.py", '--check'] });

is($tables->{status}, 0, 'the tables match their sources')
    or diag($tables->{err}, 'Edit the source that the marker names, and run "make docs".');

my $man_page = slurp("$top/src/cli/queuectl.1");
my $copy = $cli->dir . '/queuectl.1';

spurt($copy, $man_page);
$cli->ok({ seconds => 300, command => [$^X, "$top/t/cli/man_page.pl", $cli->binary, $copy] });
ok(slurp($copy) eq $man_page, 'the man page matches the help') or diag('Run "make docs".');

# The generator would skip a row of C that it cannot read.

is_deeply([ slurp("$top/docs/reference/metrics.md") =~ /^\| `(?!queues_)(\w+)`/mg ],
          [ slurp("$top/src/conf/ngx_queues_conf_findings.c") =~ /ngx_string\("(\w+)"/g ],
          'every check is listed');

done_testing;
