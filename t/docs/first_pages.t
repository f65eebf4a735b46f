#!/usr/bin/perl

# How much a new reader has to read. t/deb/deploy_first.t runs the same steps.

use strict;
use warnings;

use Cwd 'abs_path';
use List::Util 'uniq';
use Test::More;

use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;
my $readme = slurp("$top/README.md");

sub words { return scalar(() = "@_" =~ /\S+/g) }

sub part {
    my ($page, $pattern) = @_;

    return slurp("$top/$page") =~ $pattern ? $1 : die "$page does not match $pattern\n";
}

my $first_screen = part('README.md', qr/\A(.*?)^## /ms);

cmp_ok(words($readme), '<=', 1500, 'the README is short');
like($first_screen, qr/^\|[^|]*\b\Q$_\E\b[^|]*\|[^|]*\]\(docs/m, "its first screen leads $_ to a guide")
    for qw/Node.js Python Java Go Rust PHP Ruby/;

cmp_ok(words(part('README.md', qr{\A(.*^## In your own nginx\n\n\N*\(docs/deploy\.md\)\N*\n\N*)}ms),
             part('docs/deploy.md', qr/\A(.*?)^## Optional steps$/ms)),
       '<', 700, 'it leads to a message on an installed nginx');

like($first_screen, qr{\(docs/compatible/sqs\.md#spring-boot\)}, 'one link leads to Spring');
like(part('docs/compatible/sqs.md', qr/^## Spring Boot\n(.*?)^## /ms), qr/\(#in-production\).*^\@SqsListener/ms,
     "that has a worker, and the link to the server's setup");

my $required = part('docs/operate/checklist.md', qr/^## Required before real traffic\n(.*?)^## /ms);
my @needed = uniq map { abs_path("$top/docs/operate/$_") } 'checklist.md', $required =~ /\]\(([^)#]+)/g;

cmp_ok(words(map { slurp($_) } @needed), '<', 4000, "the checklist's required items, with the whole pages that they link");

done_testing;
