package NgxQueues::Grpc;

# Runs a gRPC client of t/client/grpc against test servers.
#
#     run_client('streams.py', { VARIABLE => $value }, reload => sub { ... });
#
# The client prints "ok - NAME" or "not ok - NAME" per case, and "1..N" last.
# It prints "do ACTION ARGUMENT..." to run an action, and reads its result.

use strict;
use warnings;

use Exporter 'import';
use IPC::Open2;
use Test::More;

use NgxQueues::Process 'temp_dir';

our @EXPORT_OK = qw/run_client/;

my $top = $NgxQueues::Process::top;
my $modules = "$top/build/client/node_modules";

# Node.js looks for packages next to a program. The cases of t/client/pubsub
# take their clients from pubsub.mjs, which is replaced by the gRPC one.

sub workspace {
    my $dir = temp_dir();

    symlink $modules, "$dir/node_modules" or die "symlink: $!\n";

    for my $copy (["$top/t/client/pubsub", "$top/t/client/grpc", $dir],
                  ["$dir/grpc/clients.mjs", "$dir/pubsub.mjs"])
    {
        system('cp', '-r', @$copy) == 0 or die "cannot copy the clients\n";
    }

    return $dir;
}

sub run_client {
    my ($program, $env, %actions) = @_;

    local %ENV = (
        (map { $_ => $ENV{$_} } grep { !/proxy|^GOOGLE_/i } keys %ENV),
        METADATA_SERVER_DETECTION => 'none', NODE_NO_WARNINGS => 1,
        NODE_MODULES => $modules, %$env,
    );

    my $pid = open2(my $from, my $to, 'timeout', 180,
                    $program =~ /\.py$/ ? qw{/usr/bin/python3 -u} : 'node',
                    workspace() . "/grpc/$program");
    my ($cases, $planned) = (0, 'a plan');

    while (my $line = <$from>) {
        if ($line =~ /^(not )?ok - (.*)/) {
            $cases++;
            ok(!$1, $2);

        } elsif ($line =~ /^do (\w+)(.*)/) {
            print $to scalar($actions{$1}->(split ' ', $2)) // '', "\n";

        } elsif ($line =~ /^1\.\.(\d+)$/) {
            $planned = $1;

        } else {
            diag($line);
        }
    }

    waitpid $pid, 0;

    return is("$cases, status $?", "$planned, status 0", "$program finished");
}

1;
