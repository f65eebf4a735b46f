#!/usr/bin/perl

# Links of README.md and docs: what is linked within is there, and has the
# heading that is named. The same for the pages and sections that comments, error
# messages, log lines, alerts and the man page name.

use strict;
use warnings;

use File::Basename 'dirname';
use File::Find ();
use List::Util 'first';
use Test::More;

use NgxQueues::Docs 'pages';
use NgxQueues::Process 'slurp';

chdir $NgxQueues::Process::top or die $!;

# a page without its blocks of code

sub text { slurp($_[0]) =~ s/^\s*```.*?^\s*```\s*$//msgr }

sub anchor { return lc $_[0] =~ s/[^\w\- ]//gr =~ tr/ /-/r }

# headings as they are named in links

sub anchors {
    my ($page) = @_;

    my %anchors;

    for my $heading (text($page) =~ /^#+ (.*)/mg) {
        $heading =~ s/\[([^\]]*)\]\([^)]*\)/$1/g;
        $anchors{ anchor($heading) } = 1;
    }

    return \%anchors;
}

my ($n, @wrong) = 0;

for my $page (pages(), 't/README.md', 't/bench/README.md') {
    for my $link (text($page) =~ /\]\(([^)\s]+)\)/g) {
        next if $link =~ /^\w+:/;

        my ($path, $anchor) = split /#/, $link, 2;
        my $to = $path eq '' ? $page : dirname($page) . "/$path";

        $n++;
        push @wrong, "$page: $link"
            if !-e $to || defined $anchor && !anchors($to)->{$anchor};
    }
}

cmp_ok($n, '>', 100, 'the links are found');
is(join("\n", @wrong), '', 'all lead somewhere');

# Returns [path, anchor] for docs/PATH and NAME.md, in these forms:
#
#     PATH    PATH#anchor    "Heading" in PATH    "Heading" of PATH    PATH, "Heading"

sub references {
    my ($text) = @_;

    $text =~ s/"\s*\n\s*"//g;                       # joins C strings
    $text =~ s/'\s*\.\.\s*'//g;                     # and Lua strings
    $text =~ s{\s*\n\s*(?:--|\*|\#|//)?\s*}{ }g;    # and the lines of comments
    $text =~ s/\\-/-/g;                             # roff's hyphen
    $text =~ s{\w+://\S+}{}g;

    my $name = qr{(?<![\w./-])(?:docs/[\w./-]*\w|\w[\w./-]*\.md\b)};
    my $heading = qr/"([A-Z][\w ,'-]*)"/;
    my @found;

    while ($text =~ /(?:$heading (?:in|of) )?($name)(?:#([\w-]+)|, $heading)?/g) {
        my ($path, $anchor, $title) = ($2, $3, $1 // $4);

        push @found, [$path, defined $title ? anchor($title) : $anchor];
    }

    return @found;
}

# A path counts from the top, from the file's folder, or from docs.

sub stale {
    my ($file, @references) = @_;

    return map { "$file: " . join '#', grep { defined } @$_ } grep {
        my ($path, $anchor) = @$_;
        my $to = first { -e } dirname($file) . "/$path", $path, "docs/$path";

        !$to || defined $anchor && !anchors($to)->{$anchor};
    } @references;
}

is_deeply([ stale('src/example.c', references(<<'END')) ],
/* docs/reference/limits.md, deploy.md, docs/gone.md and t/docs/other.t.  See "Tests" in
 * docs/internals/development.md, and "No such section" in
 * docs/internals/development.md. */
log("see docs/internals/development.md#tests, or docs/"
    "internals/development.md#gone.");
END
          [ map { "src/example.c: docs/$_" }
                'gone.md', 'internals/development.md#no-such-section',
                'internals/development.md#gone' ],
          'a stale path, section or anchor is noticed');

my @sources = qw{ngx_queues_module.c docs/api/openapi.yaml};

# Running the Python package leaves its bytecode in the checkout.

File::Find::find({ no_chdir => 1, wanted => sub { push @sources, $_ if -f && !m{/__pycache__/} } },
                 qw{src redis docs/examples});

my %named = map { $_ => [ references(slurp($_)) ] } @sources;

cmp_ok(scalar(map { @$_ } values %named), '>', 40, 'the source names pages');
is(join("\n", map { stale($_, @{ $named{$_} }) } sort keys %named), '',
   'they exist, with the sections that it names');

done_testing;
