#!/usr/bin/perl

# A test file that dies or fails prints the end of nginx's error log, and CI's
# report names it.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/spawn reap slurp spurt temp_dir/;

my $dir = temp_dir();

# Neither the shutdown of eight workers nor the idle servers may displace the errors.

my $server = <<'END';
use Test::More;
use NgxQueues::Server;
my @plain = (redis => 0, queues => 0, api => '');
my $server = NgxQueues::Server->new(@plain, workers => 8, log_level => 'debug');
my @idle = map { NgxQueues::Server->new(@plain) } 1 .. 3;
$server->client->get("/missing-$_") for 1 .. 30;
END

my %files = (
    dies   => $server . 'subtest part => sub { die "the reason\nits details\n" };',
    fails  => $server . 'is("1\n2\n3\n4", 2, "the check"); fail "another"; done_testing;',
    passes => $server . 'eval { die }; $server->finish; done_testing;',
    blocks => join("\n", 'use NgxQueues::Env "no_redis";', 'use Test::Nginx::Socket "no_plan";',
                   'run_tests(); die "the reason\n";', '__DATA__', '', '=== TEST 1',
                   '--- config', 'location /other { }', '--- request', 'GET /missing-30',
                   '--- error_code: 404', ''),
);

# Returns the command's exit code and output.

sub run {
    my ($out, @command) = @_;

    my $status = reap(spawn({ out => "$dir/$out" }, @command), 300)
        // die "@command does not end\n";

    return $status >> 8, slurp("$dir/$out");
}

# Runs one of the files as a stage of CI, and returns its output.

sub stage {
    my ($name, $file) = @_;

    spurt("$dir/$file.t", $files{$file});

    my ($code, $output) = run("$name.log", "$NgxQueues::Process::top/t/tools/prove",
                              "$dir/$file.t");

    spurt("$dir/$name.result", "$name " . ($code ? 'FAILED' : 'passed') . " in 1 s, from 0 s\n");

    return $output;
}

sub report {
    unlink "$dir/report";

    return run('report', "$NgxQueues::Process::top/.ci/report", $dir, 1);
}

unlike(stage(test => 'passes'), qr/error\.log|died/, 'a file that passes prints nothing');
like(slurp("$dir/test.log"), qr/^ +(?!0\.0)(\d+\.\d) CPU s  \S+passes\.t\n +\1 CPU s  in all$/m,
     'but its cost');
is((report())[0], 0, 'and the report succeeds');

for my $file (qw/dies fails blocks/) {
    my $output = stage($file => $file);

    like($output, qr/$file\.t failed; the end of \S+error\.log:\n(?:#.*\n)*#.*missing-30/,
         "$file: the last error");
    unlike($output, qr/\[debug\]/, "$file: no debug lines");
}

unlike(slurp("$dir/dies.log"), qr/missing-1\b/, 'only the end is printed');

spurt("$dir/lint.log", "lint failed\n");
spurt("$dir/lint.result", "lint FAILED in 1 s, from 0 s\n");

my ($code, $report) = report();
my ($failed) = $report =~ /^== Failed\n(.*)/ms;

is($code, 1, 'the report fails');
like($report, qr/^== dies\n(?:[^=].*\n)*#.*missing-30/m, 'it repeats the error log');
is($failed =~ s{\Q$dir\E/| +\(Wstat.*}{}gr, <<'END', 'and ends with what failed');
blocks:blocks.t
# blocks.t died: the reason
#   Failed test 'No tests run for subtest "part"'
#   at dies.t line 7.
dies:dies.t
# dies.t died: the reason
#   Failed test 'the check'
#   at fails.t line 7.
#          got: '1
# 2
# 3
#     expected: '2'
fails:fails.t
lint
END

done_testing;
