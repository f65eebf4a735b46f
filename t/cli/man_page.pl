#!/usr/bin/perl

# Regenerates the command reference of the man page from queuectl's help:
#
#     t/cli/man_page.pl build/queuectl src/cli/queuectl.1

use strict;
use warnings;
use autodie;

die "usage: $0 QUEUECTL PAGE\n" if @ARGV != 2;

my ($queuectl, $path) = @ARGV;

sub help_paragraphs {
    my (@command) = @_;

    open my $pipe, '-|', $queuectl, @command, '--help';
    my $text = do { local $/ = undef; <$pipe> };
    close $pipe;

    return split /(?<=\n)\n/, $text;
}

sub escape {
    my ($text) = @_;

    return $text =~ s/\\/\\e/gr =~ s/-/\\-/gr =~ s/'/\\(aq/gr =~ s/^\./\\&./mgr;
}

sub flags {
    my ($text) = @_;

    return $text =~ s/\A.*\n//r =~ s/^ +(.+?)  +(.+)/.TP\n.B $1\n$2./mgr;
}

sub command {
    my ($name) = @_;

    my ($summary, $usage, @rest) = map { escape($_) } help_paragraphs(split ' ', $name);
    my ($synopsis) = $usage =~ /(queuectl .*?)(?: \[flags\])?$/;
    my $details = join '', map {
        /\AGlobal flags:/ ? ''
        : /\AFlags:/ ? flags($_)
        : /\A  / ? ".PP\n.EX\n" . s/^  //mgr . ".EE\n"
        : ".PP\n$_"
    } @rest;

    chomp $summary;

    return ".TP\n.B $synopsis\n$summary.\n" . ($details && ".RS\n$details.RE\n");
}

my $reference = ".SH COMMANDS\n";

for my $paragraph (help_paragraphs()) {
    my ($heading) = $paragraph =~ /\A(.*):\n/;

    next if !$heading || $heading eq 'Usage';

    $reference .= $heading eq 'Global flags'
        ? ".SH GLOBAL FLAGS\n" . flags(escape($paragraph))
        : join '', ".SS $heading\n", map { command($_) } $paragraph =~ /^  (.+?)  /mg;
}

open my $in, '<', $path;
my $page = do { local $/ = undef; <$in> };
close $in;

$page =~ s/^\.SH COMMANDS\n.*?(?=^\.SH ENVIRONMENT)/$reference/ms
    or die "$path has no COMMANDS or ENVIRONMENT section\n";

open my $out, '>', $path;
print {$out} $page;
close $out;
