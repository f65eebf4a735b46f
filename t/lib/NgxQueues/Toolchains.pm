package NgxQueues::Toolchains;

# Builds the programs of t/interop, with their libraries from Maven Central, the Go
# module proxy or PyPI. The results stay in build/interop and build/python.
#
#     my $classpath = maven_build('t/interop/sqs/java');       # pom.xml
#     my $bin = go_build('t/interop/sqs/go');                  # go.mod
#     my $python = python_env('t/interop/sqs/python');         # requirements.txt
#
# Further arguments copy files or folders into a Maven or Go project, such as an example
# of the manual: go_build(FOLDER, 'docs/examples/sqs/worker.go' => 'worker/main.go').

use strict;
use warnings;
use feature 'state';

use Exporter 'import';
use Fcntl 'LOCK_EX';
use File::Basename qw/basename dirname/;
use File::Path qw/make_path remove_tree/;

use NgxQueues::Process qw/spawn reap slurp temp_dir/;

our @EXPORT_OK = qw/maven_build go_build python_env python_bin output_of @JAVA/;

# These options reduce the CPU time of a short run.

our @JAVA = qw/java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC/;

my $top = $NgxQueues::Process::top;


sub maven_build {
    my $dir = copy_project(@_);

    # All builds share Maven's local repository.

    open my $lock, '>', "$top/build/interop/maven.lock" or die "maven.lock: $!\n";
    flock $lock, LOCK_EX or die "maven.lock: $!\n";

    run_in($dir, qw/mvn --batch-mode compile dependency:build-classpath/,
           '-Dmdep.outputFile=classpath');
    close $lock;

    return "$dir/target/classes:" . slurp("$dir/classpath");
}


# Returns the folder with a binary for each main package.

sub go_build {
    my $dir = copy_project(@_);

    run_in($dir, qw{go vet ./...});
    run_in($dir, qw{go build -o bin/ ./...});

    return "$dir/bin";
}


# Returns the interpreter. The default folder is t/packages.

sub python_env {
    my $folder = shift // 't/packages';

    state %bin;

    $bin{$folder} ||= qx{$top/t/tools/python_env $folder} =~ s/\n//r or die "t/tools/python_env failed\n";

    return "$bin{$folder}/python";
}


# The folder with the programs of the default environment

sub python_bin { return dirname(python_env()) }


# Runs a program to its end. If it fails, its output ends with its wait status.

sub output_of {
    my @command = @_;

    my $out = temp_dir() . '/out';
    my $status = reap(spawn({ out => $out }, @command), 300, $out) // 'unknown';

    return slurp($out) . ($status ? "wait status $status\n" : '');
}


sub copy_project {
    my ($folder, %additions) = @_;

    # Two test files can build the same folder at the same time.

    my $dir = "$top/build/interop/" . basename($0, '.t') . '/' . $folder =~ s{^t/interop/}{}r;

    remove_tree($dir);

    for my $copy ([$folder, '.'], map { [$_, $additions{$_}] } sort keys %additions) {
        my ($from, $to) = @$copy;

        $from = "$top/$from" if $from !~ m{^/};
        make_path(dirname("$dir/$to"));
        system('cp', '-RT', $from, "$dir/$to") == 0 or die "cannot copy $from\n";
    }

    return $dir;
}


sub run_in {
    my ($dir, @command) = @_;

    my $log = "$dir.log";

    unlink $log;

    my $status = reap(spawn({ out => $log, env => { CGO_ENABLED => 0, GOTOOLCHAIN => 'local' } },
                            'env', "--chdir=$dir", @command), 900, $log);

    die "@command in $dir:\n", slurp($log) if $status // 1;

    return;
}

1;
