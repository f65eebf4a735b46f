package NgxQueues::Failure;

# What a test file adds to its output if it fails or dies.

use strict;
use warnings;

use List::Util 'head';

my $MAX_LOGS = 3;
my $MAX_LINES = 20;

# A dying file has already stopped its nginx. The lines about that would
# displace the cause.

my $SHUTDOWN = qr/\[notice\] \S+ (?:signal|exit|gracefully|.* exited with code 0)/;
my $ROUTINE = qr/$SHUTDOWN|\[info\] .*(?:closed keepalive connection|epoll_wait)/;

# Call this in an END block, where $? is the exit code.

sub has_failed {
    return $? || ($INC{'NgxQueues/Warnings.pm'} && NgxQueues::Warnings::warned())
              || ($INC{'Test/Builder.pm'} && !Test::Builder->new->is_passing);
}

# Prints the end of the nginx error logs in these temporary folders, beginning
# with the log that has the most recent error.

sub print_logs {
    my @dirs = @_;

    my (%text, %last_error);

    my @logs = grep { -s }
        map { glob "'$_'/{,run/,servroot/logs/,var/log/nginx/{,*/}}error.log" } reverse @dirs;

    for my $log (@logs) {
        my @lines = last_lines($log);

        $text{$log} = join '', map { "#   $_\n" } @lines;
        $last_error{$log} = (grep { /\[(?:error|crit|alert|emerg)\]/ } @lines)[-1] // '';
    }

    print STDERR "# $0 failed; the end of $_:\n$text{$_}"
        for head $MAX_LOGS, sort { $last_error{$b} cmp $last_error{$a} } @logs;

    return;
}

sub last_lines {
    my ($log) = @_;

    my @lines;

    open my $in, '<:raw', $log or return "cannot open it: $!";

    while (my $line = <$in>) {
        next if $line !~ /^\S+ \S+ \[(?!debug)\w+\] / || $line =~ $ROUTINE;

        chomp $line;
        push @lines, $line;
        shift @lines if @lines > $MAX_LINES;
    }

    return @lines;
}

1;
