#!/usr/bin/perl

# Every test file runs in CI or in the release test, which runs in steps.

use strict;
use warnings;

use File::Find 'find';
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

chdir $NgxQueues::Process::top or die "chdir: $!\n";
delete @ENV{qw/MAKEFLAGS MFLAGS MAKELEVEL REDIS TESTS V/};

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

# These two would download their servers.

$steps =~ s/ (?:newer-redis|valkey)\b//g;

my $output = qx{t/tools/release_test $steps};

isnt($?, 0, 'a failed step fails the release test');
like($output, qr/^portability +\d+ s  passed$/m, 'later steps still run');
like($output, qr/^packaging +\d+ s  skipped: This step needs root or sudo$/m, 'one that cannot run is skipped');
like($output, qr/make release-test STEPS="analyzer"\n\z/, 'the last line repeats the failed ones');

for my $pair ([ plain => 'test' ], [ sanitize => 'sanitize' ]) {
    my ($mode, $target) = @$pair;

    is_deeply([ sort map { split ' ' } $output =~ /^make $target TESTS=(.*)/mg ],
              [ sort $list =~ /^release $mode (\S+)/mg ], "the steps run each $mode file once");
}

done_testing;
