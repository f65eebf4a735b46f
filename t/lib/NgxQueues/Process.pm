package NgxQueues::Process;

# What tests start, and its end: children, ports and temporary folders.
#
# Whatever a test starts is gone when the test is: at its end, when it dies,
# by Ctrl-C, after NGX_QUEUES_TEST_TIMEOUT seconds (1800), and, as the kernel
# sends it a signal then, also when the test is killed.

use strict;
use warnings;

use Config;
use Cwd ();
use Exporter 'import';
use Fcntl qw/:flock O_CREAT O_RDWR/;
use File::Path ();
use File::Spec ();
use IO::Socket::INET;
use POSIX ();
use Time::HiRes ();

use NgxQueues::Failure ();
use NgxQueues::Wait;

our @EXPORT_OK = qw/spawn gone reap stop free_port temp_dir spurt slurp
                    children sanitizer_reports sanitizer_env preload_library/;

our $top = Cwd::abs_path(__FILE__ =~ s{[^/]*$}{../../..}r);

my $owner = $$;
my %running;                # pid => 1, ours and not yet reaped
my %status;                 # pid => $?, once reaped
my @dirs;
my %ports;                  # port => handle of its lock
my %libraries;              # name => file
my $reports = 0;

$SIG{INT} ||= sub { exit 130 };
$SIG{TERM} ||= sub { exit 143 };
$SIG{HUP} ||= sub { exit 129 };
$SIG{PIPE} = 'IGNORE';

$SIG{ALRM} ||= sub {
    print STDERR "# $0: not done in time, ended\n";
    exit 1;
};

alarm($ENV{NGX_QUEUES_TEST_TIMEOUT} || 1800);


# spawn({ out => file, env => { }, death => 'KILL' }, program, arguments) → pid
#
# death is the signal that the kernel sends when the test has died.

sub spawn {
    my ($options, @command) = @_;

    my $out = $options->{out} || '/dev/null';
    my $pid = fork;

    die "fork: $!" if !defined $pid;

    if ($pid == 0) {
        eval {
            local $SIG{__DIE__};

            $SIG{$_} = 'DEFAULT' for qw/INT TERM HUP PIPE ALRM/;
            alarm 0;

            die_with_parent($options->{death} || 'KILL');

            delete $ENV{NGINX};     # to nginx, sockets to inherit
            delete $ENV{REDISCLI_AUTH};

            while (my ($name, $value) = each %{ $options->{env} || {} }) {
                $ENV{$name} = $value;
            }

            open STDIN, '<', '/dev/null';
            open STDOUT, '>>', $out or die "$out: $!";
            open STDERR, '>&', \*STDOUT;

            exec { $command[0] } @command or die "$command[0]: $!";
        };

        print STDERR $@;
        POSIX::_exit(127);
    }

    $running{$pid} = 1;

    return $pid;
}

sub die_with_parent {
    my ($signal) = @_;

    my %number = (x86_64 => 157, aarch64 => 167);
    my ($machine) = $Config{archname} =~ /^(\w+?)-/;
    my $call = $number{$machine} or return;

    syscall($call, 1, { KILL => 9, TERM => 15 }->{$signal} + 0, 0, 0, 0);
    POSIX::_exit(127) if getppid() != $owner;
}


# gone(pid) → whether the child has ended; reap(pid, seconds) waits for that
# and gives its wait status, or undef where it goes on running
#
# With reap(pid, seconds, files), the seconds start again whenever a file grows.

sub gone {
    my ($pid) = @_;

    return 1 if !$running{$pid};

    my $got = waitpid($pid, POSIX::WNOHANG());

    if ($got == $pid || $got == -1) {
        $status{$pid} = $got == $pid ? $? : 0;
        delete $running{$pid};
        return 1;
    }

    return 0;
}

sub reap {
    my ($pid, $seconds, @files) = @_;

    my $sizes = sub { join ' ', map { -s $_ || 0 } @files };

    wait_with_progress { gone($pid) } $sizes, $seconds || 20
        or return timed_out();

    return $status{$pid} || 0;
}


# stop(pid, signal, seconds) → 1, or 0 where only KILL helped

sub stop {
    my ($pid, $signal, $seconds) = @_;

    return 1 if gone($pid);

    kill $signal => $pid;
    return 1 if defined reap($pid, $seconds);

    kill CONT => $pid;
    kill KILL => $pid;
    reap($pid, 10);

    return 0;
}


# Ports and folder names must differ between tests that share a seed. A retry
# after a collision must not shift the test's own random sequence either.

sub unseeded {
    open my $fh, '<:raw', '/dev/urandom' or die "/dev/urandom: $!";
    sysread $fh, my $bytes, 4 or die "/dev/urandom: $!";

    return unpack 'N', $bytes;
}


# a port of 127.0.0.1 that nobody uses and, until this process ends, no other
# test file is given; below those that the kernel gives to outgoing connections
#
# free_port(N) returns the first of N consecutive ports.

sub free_port {
    my ($count) = @_;

    for (1 .. 1000) {
        my $port = 10240 + unseeded() % 22000;

        return $port if !grep { !reserve($port + $_) } 0 .. ($count // 1) - 1;
    }

    die "no free port";
}

sub reserve {
    my ($port) = @_;

    my $dir = "/tmp/ngx_queues-ports-$<";
    mkdir $dir, 0700;

    return if $ports{$port};

    sysopen my $lock, "$dir/$port", O_CREAT|O_RDWR or die "$dir: $!";
    flock $lock, LOCK_EX|LOCK_NB or return;

    IO::Socket::INET->new(Listen => 1, LocalAddr => '127.0.0.1',
                          LocalPort => $port, ReuseAddr => 1)
        or return;

    return $ports{$port} = $lock;
}


sub temp_dir {
    my $dir = sprintf '%s/ngxq-%08x', File::Spec->tmpdir, unseeded();

    if (!mkdir $dir, 0700) {
        return temp_dir() if $!{EEXIST};
        die "$dir: $!";
    }

    push @dirs, $dir;

    return $dir;
}

sub spurt {
    my ($file, $text, $mode) = @_;

    open my $fh, '>:raw', $file or die "$file: $!";
    chmod $mode, $file if defined $mode;
    print $fh $text or die "$file: $!";
    close $fh or die "$file: $!";
}

sub slurp {
    my ($file) = @_;

    open my $fh, '<:raw', $file or return '';
    local $/;

    return scalar(<$fh>) // '';
}

# Compiles t/lib/NAME.c once, and returns the file for LD_PRELOAD.

sub preload_library {
    my ($name) = @_;

    return $libraries{$name} if $libraries{$name};

    my $library = temp_dir() . "/$name.so";

    system(split(' ', $ENV{CC} || 'cc'), qw/-shared -fPIC -o/, $library, "$top/t/lib/$name.c") == 0
        or die "cannot compile $name.c\n";

    return $libraries{$name} = $library;
}


# The processes whose parent is this one. The kernel's file "children" is
# cheaper, but can omit a child while another one exits.

sub children {
    my ($parent) = @_;

    my @pids;

    opendir my $proc, '/proc' or die "/proc: $!";

    for my $pid (sort { $a <=> $b } grep { /^\d/ } readdir $proc) {
        my $fd = POSIX::open("/proc/$pid/stat") // next;

        POSIX::read($fd, my $stat, 128);
        POSIX::close($fd);

        push @pids, $pid
            if ($stat // '') =~ /^.*\) (\S) (\d+)/s && $2 == $parent && $1 ne 'Z';
    }

    return @pids;
}


# Sanitizers write beside the prefix that the Makefile gives; each server has
# a prefix of its own there, so that its test is the one that fails.

sub sanitizer_env {
    my $prefix = $ENV{NGX_QUEUES_SANITIZE} or return ({}, undef);

    my ($name) = $0 =~ m{([^/]+)$};
    $prefix .= ".$name-$$-" . ++$reports;

    my %env = map {
        $_ => ($ENV{$_} // '') =~ s/(?:^|:)log_path=[^:]*//r
              . ":log_path=$prefix"
    } qw/ASAN_OPTIONS UBSAN_OPTIONS/;

    return (\%env, $prefix);
}

sub sanitizer_reports {
    my ($prefix) = @_;

    return '' if !defined $prefix;

    return join '', map { "$_:\n" . slurp($_) } glob "$prefix.*";
}


# everything, whatever happens

sub end_all {
    my $result = $?;

    alarm 0;

    NgxQueues::Failure::print_logs(@dirs) if NgxQueues::Failure::has_failed();

    for my $pid (keys %running) {
        kill TERM => $pid;
        kill CONT => $pid;
    }

    for my $pid (keys %running) {
        stop($pid, 'TERM', 3);
    }

    chdir '/';

    if (!$ENV{TEST_NGINX_NO_CLEAN}) {
        File::Path::remove_tree($_) for @dirs;
    }

    $? = $result;
}

END {
    end_all() if $$ == $owner;
}

1;
