package Figures;

# What is made of the generator's numbers: medians, µs of CPU, and the table.

use strict;
use warnings;

use Exporter 'import';

our @EXPORT = qw/median percentile cpu_of cpu ratio numbers micro share section
                 row note report summary_table/;

my @COLUMNS = ('Workload', 'Rate/s', 'nginx µs', 'Redis µs', 'Client CPU',
               'Result', 'Target');

my (@sections, @notes);


sub median {
    my @sorted = sort { $a <=> $b } @_;

    return @sorted % 2 ? $sorted[$#sorted / 2]
        : ($sorted[@sorted / 2] + $sorted[@sorted / 2 - 1]) / 2;
}

sub percentile {
    my ($percent, @values) = @_;

    my @sorted = sort { $a <=> $b } @values;

    return $sorted[$percent / 100 * $#sorted];
}


# µs of CPU for each of the answers times "each": (nginx, Redis)

sub cpu_of {
    my ($numbers, $each, $prefix) = @_;

    $prefix //= '';

    my $n = $numbers->{"${prefix}answers"} * ($each || 1) or die "no results\n";

    return map { $numbers->{"$prefix$_"} / $n * 1e6 } 'nginx', 'redis';
}

# medians of it

sub cpu {
    my ($each, $prefix, @runs) = @_;

    my @cpu = map { [cpu_of($_, $each, $prefix)] } @runs;

    return map { my $i = $_; median(map { $_->[$i] } @cpu) } 0, 1;
}

# of one run's CPU for an answer to another's

sub ratio {
    my ($prefix, $one, $two) = @_;

    my ($a, $b) = map {
        my ($nginx, $redis) = cpu_of($_, 1, $prefix);
        $nginx + $redis
    } $one, $two;

    return $a / $b;
}


# for row(): rate and CPU of one of "each" in an answer

sub numbers {
    my ($each, $prefix, @runs) = @_;

    return (
        rate => $each * median(map { $_->{"${prefix}rate"} } @runs),
        cpu => [cpu($each, $prefix, @runs)],
        load => median(map { $_->{"${prefix}load"} / $_->{"${prefix}seconds"} }
                       @runs),
    );
}

# for values of row(): CPU of nginx and Redis together; a ratio

sub micro {
    my ($value, $scope) = @_;

    return [sprintf '%.2f µs %s', $value, $scope // 'total'];
}

sub share {
    my ($value, $what, $target) = @_;

    return [sprintf('%.2fx CPU of %s', $value, $what),
            $target ? ($value <= $target, "<= $target") : (undef, '')];
}


# row(what => …, rate => …, cpu => [[nginx, Redis], …], load => [shares],
#     values => [text, met or not or undef, target] …)
#
# With "internal => 1", the manual omits the row.

sub row {
    my ($what, %row) = @_;

    push @{ $sections[-1]{rows} }, { what => $what, %row };
    print STDERR "  $what\n";
}

sub note { push @notes, @_ }

# Starts a new table.

sub section { push @sections, { title => $_[0], rows => [], summaries => [] } }

# Adds a table with its own columns before the section's rows.

sub summary_table {
    my ($caption, $header, @rows) = @_;

    push @{ $sections[-1]{summaries} },
         "$caption:\n\n" . markdown($header, ['---', ('---:') x $#$header], @rows) if @rows;

    return;
}

# The results as Markdown.

sub report {
    my @targets = grep { defined $_->[1] } map { @{ $_->{values} || [] } }
                  map { @{ $_->{rows} } } @sections;
    my $met = grep { $_->[1] } @targets;

    return join "\n", (map { "$_\n" } @notes),
        "Targets met: $met of " . @targets . ".\n",
        map { tables($_, $_->{rows}) } @sections;
}

# The results as the manual has them. The paragraphs follow each heading.

sub published_tables {
    my (@paragraphs) = @_;

    return join "\n", map {
        my ($heading, @tables) = tables($_, [grep { !$_->{internal} } @{ $_->{rows} }], 'Client CPU', 'Target');

        @tables ? ($heading, (map { "$_\n" } @paragraphs), @tables) : ();
    } @sections;
}

sub tables {
    my ($section, $rows, @omitted_columns) = @_;

    my %is_omitted = map { $_ => 1 } @omitted_columns;
    my @rows = map { [cells($_)] } @$rows;
    my @used = grep { my $column = $_; grep { length $_->[$column] } @rows }
               grep { !$is_omitted{ $COLUMNS[$_] } } 0 .. $#COLUMNS;
    my @tables = @{ $section->{summaries} };

    push @tables, markdown(map { [@$_[@used]] }
        \@COLUMNS, ['---', ('---:') x 4, '---', '---'], @rows) if @rows;

    return @tables ? ("## $section->{title}\n", @tables) : ();
}

sub markdown {
    my (@rows) = @_;

    my $text = join '', map { '| ' . join(' | ', @$_) . " |\n" } @rows;

    1 while $text =~ s/\b(\d+)(\d{3})\b/$1,$2/;    # thousands separators

    return $text;
}

sub cells {
    my ($row) = @_;

    my @values = @{ $row->{values} || [] };

    return (
        $row->{what},
        defined $row->{rate} ? sprintf('%.0f', $row->{rate}) : '',
        $row->{cpu} ? (map { sprintf '%.2f', $_ } @{ $row->{cpu} }) : ('', ''),
        defined $row->{load} ? sprintf('%.0f%%', 100 * $row->{load}) : '',
        join('; ', map { $_->[0] } @values),
        join('; ', map { "$_->[2]: " . ($_->[1] ? 'met' : '**missed**') }
                   grep { defined $_->[1] } @values));
}

1;
