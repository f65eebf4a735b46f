package NgxQueues::Failure;

# What a test file adds to its output if it fails or dies. For END blocks.

use strict;
use warnings;

use List::Util 'head';
use Time::HiRes 'stat';

my $MAX_LOGS = 3;
my $MAX_LINES = 20;

# A dying file has already stopped its nginx. The lines about that would
# displace the cause.

my $SHUTDOWN = qr/\[notice\] \S+ (?:signal|exit|gracefully|.* exited with code 0)/;
my $ROUTINE = qr/$SHUTDOWN|\[info\] .*(?:closed keepalive connection|epoll_wait)/;

sub has_failed {
    return $? || ($INC{'Test/Builder.pm'} && !Test::Builder->new->is_passing);
}

# Prints the end of the most recent nginx error logs in these temporary folders.

sub print_logs {
    my @dirs = @_;

    my %modified = map { $_ => (stat $_)[9] } grep { -s }
        map { glob "'$_'/{,run/,servroot/logs/,var/log/nginx/*}error.log" } @dirs;

    for my $log (head $MAX_LOGS, sort { $modified{$b} <=> $modified{$a} } keys %modified) {

        # one write, since concurrent files share the output

        print STDERR join '', "# $0 failed; the end of $log:\n",
                              map { "#   $_\n" } last_lines($log);
    }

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
