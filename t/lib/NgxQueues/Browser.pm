package NgxQueues::Browser;

# Runs a program of t/client that plays stories in Chromium, and reports its checks.
#
#     stories_ok('dashboard.mjs', $server, NAME => 'more of its environment');

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Process qw/spawn reap temp_dir slurp/;

our @EXPORT_OK = 'stories_ok';

my $top = $NgxQueues::Process::top;

sub chromium {
    for my $dir (split /:/, $ENV{PATH}) {
        -x and return $_ for map { "$dir/$_" } qw/chromium chromium-browser google-chrome/;
    }

    die "Chromium is not installed: run src/tools/install ci\n";
}

sub stories_ok {
    my ($program, $server, %env) = @_;

    my $dir = temp_dir();
    my $node = spawn({ out => "$dir/out", env => {
        URL => $server->url, KEY => $server->key, CHROMIUM => chromium(),
        MODULES => "$top/build/client", HOME => $dir, TMPDIR => $dir, %env,
    } }, 'node', "$top/t/client/$program");

    is(reap($node, 600, "$dir/out"), 0, 'node ends');

    my $output = slurp("$dir/out");

    while ($output =~ /^(not )?ok - (.*)\n((?:#.*\n)*)/mg) {
        my ($has_failed, $name, $details) = ($1, $2, $3);

        ok(!$has_failed, $name) or diag($details);
    }

    return like($output, qr/^done$/m, 'all stories have run') || diag($output);
}

1;
