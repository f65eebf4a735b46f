package NgxQueues::NodeTest;

# Runs a file of t/packages that uses node:test against a broker.
#
#     node_test_ok($server, 'node/basics');

use strict;
use warnings;

use Exporter 'import';
use Test::More ();

use NgxQueues::Packages ();
use NgxQueues::Process qw/reap slurp spawn temp_dir/;
use NgxQueues::Seed 'seed';

our @EXPORT_OK = 'node_test_ok';

sub node_test_ok {
    my ($server, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $top = $NgxQueues::Process::top;
    my $dir = temp_dir();
    my %env = (QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p',
               TMPDIR => $dir, NODE_PATH => $dir, NGINX_PID => $server->pid, SEED => seed());

    symlink "$NgxQueues::Packages::TREE/src/clients/node", "$dir/ngx-queues" or die "symlink: $!\n";

    my $pid = spawn({ out => "$dir/out", env => \%env }, 'node', '--test-reporter=tap',
                    "$top/t/packages/$name.mjs");
    my $status = reap($pid, 60, "$dir/out") // 'timeout';

    return Test::More::ok($status eq '0' && slurp("$dir/out") =~ /^# pass [1-9]/m,
                          "$name: the tests pass, and leave nothing running")
           || Test::More::diag(slurp("$dir/out"));
}

1;
