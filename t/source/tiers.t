#!/usr/bin/perl

# Every test file runs in CI or in the release test. The release test and the
# soaks run in steps.

use strict;
use warnings;

use File::Find 'find';
use File::Path 'make_path';
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

chdir $NgxQueues::Process::top or die "chdir: $!\n";
delete @ENV{qw/MAKEFLAGS MFLAGS MAKELEVEL REDIS REDIS_SERVER STEPS TESTS V/, grep { /^(?:GIT|SOAK)_/ } keys %ENV};

my $dir = temp_dir();
my $list = qx{make list-tests BUILD=$dir/build MISSING=false};
my (%runs, @files);

$runs{$1}{$2}++ while $list =~ /^(ci|release) \S+ (\S+)$/mg;
find({ no_chdir => 1, wanted => sub { push @files, $_ if /\.t\z/ } }, 't');

ok(!-e "$dir/build", 'make list-tests builds nothing');
is(join(' ', grep { !$runs{ci}{$_} && !$runs{release}{$_} } @files), 't/deb/kubernetes.t',
   'only one file is in neither tier');
cmp_ok(scalar keys %{ $runs{ci} }, '>=', 450, 'CI has most files');
cmp_ok(scalar(grep { $_ > 1 } values %{ $runs{ci} }), '<=', 30, 'and repeats few');

my @names = map { m{[\w*./-]+/[\w*./-]+}g } slurp('t/suites.mk') =~ /\(call tests,([^()]+)\)/g;

is(join(' ', grep { !grep { -e } glob "t/$_.t" } @names), '', 'each name in t/suites.mk has a file');

# A checkout with the real Makefile and runner, whose soaks only print how they
# were started. The soak that FAILING names exits with the status of a skipped step.

my $checkout = "$dir/checkout";

sub git {
    my $output = qx{git -C $checkout -c user.name=test -c user.email=test\@example.com @_ 2>&1};

    die "git @_: $output" if $?;
    return $output =~ s/\n\z//r;
}

sub create_checkout {
    make_path(map { "$checkout/$_" } qw{t/soak t/tools});
    spurt("$checkout/$_", slurp($_), oct 755) for qw{.gitignore Makefile t/tools/release_test};
    spurt("$checkout/$_", <<'END', (stat)[2]) for grep { -f } glob 't/soak/*';
#!/usr/bin/perl
my $soak = join ' ', $0 =~ s{.*/}{}r, @ARGV, grep { $_ } @ENV{qw/SOAK_WEBHOOKS SOAK_GATE_ROUNDS/};
print "started $soak", $ENV{REDIS_SERVER} eq 'redis-server' ? "\n" : " on $ENV{REDIS_SERVER}\n";
print "1..0 # SKIP bindfs is not installed\n" if $soak eq $ENV{SKIPPING};
open my $file, '>', $ENV{NEW_FILE} if $ENV{NEW_FILE};
exit($soak eq $ENV{FAILING} ? 77 : 0);
END
    spurt("$checkout/t/tools/newer_redis", <<'END', oct 755);
#!/bin/sh
[ -z "$NO_SERVER" ] || { echo 'No newer server' >&2; exit 1; }
echo newer
END

    git($_) for 'init', 'add .', 'commit --no-gpg-sign --no-verify -m Soaks';
    return git('rev-parse --short HEAD');
}

# Runs "make soak" without the build. The summary has no times.

sub soak {
    my ($steps, %env) = @_;

    local @ENV{ keys %env } = values %env;

    my $built = "-o install-test -o queuectl -o $checkout/build/ngx_queues_module.so";
    my $output = qx{make -s -C $checkout $built soak STEPS='$steps' 2>$dir/errors};
    my ($summary) = $output =~ /^== Steps\n(.*)/ms;

    return { failed => $? != 0, started => [ $output =~ /^started (.*)/mg ],
             summary => [ map { s/ +\d+ s  / /r } split /\n/, $summary // '' ] };
}

my $commit = create_checkout();
my @soaks = slurp('t/README.md') =~ /^## Soaks\n(.*?)^## /ms ? $1 =~ /^\| `([\w-]+)` \|/mg : ();

is_deeply(soak('', FAILING => 'spool sentinel'), {
    failed  => 1,
    started => [ qw/run push/, 'push proxy', qw/outage workers bad_messages backlog replies/,
                 'mounts.t 400000', 'gates.t 10',
                 (map { "spool $_" } qw/standalone sentinel cluster/),
                 (map { "topology $_" } qw/cluster reshard sentinel/),
                 (map { "topology $_ on newer" } qw/cluster sentinel/) ],
    summary => [ "Commit $commit, not modified",
                 (map { $_ eq 'spool-sentinel' ? "$_ FAILED" : "$_ passed" } @soaks),
                 'To repeat the failed steps: make soak STEPS="spool-sentinel"' ],
}, 'make soak runs the steps of t/README.md, also after one has failed');

ok(-s "$checkout/build/soak-steps/run.log", 'and keeps their output');

is_deeply(soak('newer-cluster gates', SOAK_GATE_ROUNDS => 2), {
    failed  => '',
    started => [ 'topology cluster 2 on newer', 'gates.t 2' ],
    summary => [ "Commit $commit, not modified", 'newer-cluster passed', 'gates passed' ],
}, 'STEPS selects soaks, and variables set their size');

is_deeply(soak('run misspelled'), { failed => 1, started => [], summary => [] },
          'an unknown step starts no soak');
like(slurp("$dir/errors"), qr/^Unknown step "misspelled". Allowed: @soaks$/m, 'and is named');

is_deeply(soak('newer-sentinel mounts', NO_SERVER => 1, SKIPPING => 'mounts.t 400000'), {
    failed  => '',
    started => ['mounts.t 400000'],
    summary => [ "Commit $commit, not modified", 'newer-sentinel skipped: No newer server',
                 'mounts skipped: bindfs is not installed' ],
}, 'a soak that cannot run is skipped');

is(soak('run', NEW_FILE => 'new.t')->{summary}[0], "Commit $commit, modified during the run",
   'the summary reports a change during the run');
is(soak('run')->{summary}[0], "Commit $commit, modified", 'and one before it');

# This make only prints its arguments, and this user is not root.

mkdir "$dir/bin";
spurt("$dir/list", $list);
spurt("$dir/bin/id", "#!/bin/sh\necho 1000\n", oct 755);
spurt("$dir/bin/sudo", "#!/bin/sh\nexit 1\n", oct 755);
spurt("$dir/bin/make", <<"END", oct 755);
#!/bin/sh
shift
[ "\$1" != list-tests ] || exec cat $dir/list
echo "make \$*"
[ "\$1" != lint ]
END

local @ENV{qw/PATH BUILD/} = ("$dir/bin:$ENV{PATH}", "$dir/build");

my ($steps) = qx{t/tools/release_test misspelled 2>&1} =~ /^Unknown step "misspelled". Allowed: (.*)/;

# These would download their servers, or need programs that CI does not install.

$steps =~ s/ (?:newer-redis|current|clients)\b//g;

my $output = qx{t/tools/release_test $steps};

isnt($?, 0, 'a failed step fails the release test');
like($output, qr/^== Steps\n(?:Commit \w+, |Unknown commit)/m, 'the summary starts with the commit');
like($output, qr/^portability +\d+ s  passed$/m, 'later steps still run');
like($output, qr/^packaging +\d+ s  skipped: This step needs root or sudo$/m, 'one that cannot run is skipped');
like($output, qr/make release-test STEPS="analyzer"\n\z/, 'the last line repeats the failed ones');

for my $pair ([ plain => 'test' ], [ sanitize => 'sanitize' ]) {
    my ($mode, $target) = @$pair;

    is_deeply([ sort map { split ' ' } $output =~ /^make $target TESTS=(.*)/mg ],
              [ sort $list =~ /^release $mode (\S+)/mg ], "the steps run each $mode file once");
}

done_testing;
