package NgxQueues::Manifest;

# Reads redis/functions.lua.  Tests use it to check real replies, and to write
# arguments and read replies by the names of their columns.
#
#     my @arguments = NgxQueues::Manifest::new_queue(id => $id, uuid => $uuid,
#                                                    name => 'jobs', wait => 5);
#     NgxQueues::Manifest::named('queue_count', $reply)->{visible};
#
# A column is { name, type, optional } or { name, counted, columns }.

use strict;
use warnings;

use Cwd ();
use List::Util 'pairkeys';
use Test::More;

my $literal = qr/'([^']*)'|\[\[(.*?)\]\]/s;
my $folder = Cwd::abs_path(__FILE__ =~ s{[^/]*$}{../../../redis}r);

sub source {
    my ($name) = @_;

    open my $file, '<', "$folder/$name.lua" or die "$name.lua: $!\n";
    my $text = do { local $/ = undef; <$file> };
    close $file;

    return $text;
}

sub columns {
    my ($tokens) = @_;
    my @columns;

    while (defined(my $token = shift @$tokens)) {
        last if $token =~ /^\}/;
        next if $token eq '...';

        push @columns,
              $token =~ /^(#?)(\w+)\{\z/
            ? { counted => "$1", name => "$2", columns => columns($tokens) }
            : $token =~ /^(\w+)(?::([^?]+))?(\?)?\z/
            ? { name => $1, type => $2 // 'text', optional => $3 }
            : die "functions.lua: invalid column \"$token\"\n";
    }

    return \@columns;
}

# Returns the names and defaults of EXTRA_SETTINGS, in their order.

sub extra_defaults {
    return source('queue/settings')
        =~ /^ +\{ name = '(\w+)', default = '(-?\d+)'/mg;
}

sub extra_settings {
    return join ' ', map { "$_:int" } pairkeys extra_defaults();
}

# Returns the entries of a manifest's text, by name.

sub parse {
    my ($text) = @_;

    my ($head, @entries) = split /(?=\{ name = '\w+',\s+module =)/,
                                 $text =~ s/^ *--.*//mgr;
    my %records = (EXTRA_SETTINGS => extra_settings());
    my %functions;

    $records{$1} = $2 // $3 while $head =~ /^ +([A-Z_]+) = $literal/mg;

    for my $entry (@entries) {
        my %field;

        $field{$1} = $2 // $3 // $4 while $entry =~ /(\w+) = (?:$literal|(\w+))/g;

        for my $part (qw/args reply/) {
            my $columns = $field{$part} // '';

            1 while $columns =~ s{\b(?!PACKED)([A-Z][A-Z_]+)\b}
                                 {$records{$1} // die "no record $1\n"}e;

            $field{$part} = columns([ split ' ', $columns ]);
        }

        $functions{ $field{name} } = \%field;
    }

    return \%functions;
}

my %VALUE = (
    text          => qr/^/,
    short_id      => qr/^.{12}\z/,
    uint          => qr/^\d+\z/,
    optional_uint => qr/^\d*\z/,
    int           => qr/^-?\d+\z/,
    flag          => qr/^[01]\z/,
);

# Removes the columns' values from the list.  Returns the first problem.

sub consume {
    my ($columns, $values) = @_;

    for my $column (@$columns) {
        my ($name, $row) = @$column{qw/name columns/};

        if ($name eq 'PACKED') {
            @$values = ();

        } elsif ($row) {
            my $count = $column->{counted} ? shift(@$values) // '' : undef;

            return "$name has no count" if defined $count && $count !~ /^\d+\z/;

            while (defined $count ? $count-- : @$values) {
                my $problem = consume($row, $values);
                return $problem if $problem;
            }

        } elsif (@$values || !$column->{optional}) {
            my $value = shift @$values;

            return "$name is missing" if !defined $value || ref $value;
            return "$name is not $column->{type}: \"$value\""
                if $value !~ ($VALUE{ $column->{type} } // $VALUE{text});
        }
    }

    return '';
}

sub reply_problem {
    my ($function, $reply) = @_;

    my @values = ref $reply ? @$reply : $reply;
    my $columns = @{ $function->{reply} } ? $function->{reply}
                : [ { name => 'the reply', type => 'int' } ];

    return consume($columns, \@values) || (@values ? 'surplus elements' : '');
}

my ($manifest, %reported, %queue_defaults);

sub function {
    my ($name) = @_;

    $manifest //= parse(source('functions'));

    return $manifest->{$name};
}

# Fails the running test if a reply does not have its function's columns.
# Returns the reply.

sub checked {
    my ($name, $reply) = @_;

    my $function = function($name);

    return $reply if !$function || (ref $reply && ref $reply ne 'ARRAY');

    my $problem = reply_problem($function, $reply);

    fail("the reply of $name fits functions.lua: $problem")
        if $problem && !$reported{$name}++;

    return $reply;
}

# Removes the columns' values from the list, and returns them by name.  Rows
# become a list of such records.

sub take_record {
    my ($columns, $values) = @_;
    my %record;

    for my $column (@$columns) {
        my ($name, $row) = @$column{qw/name columns/};

        if ($row) {
            my $count = $column->{counted} ? shift @$values : undef;

            $record{$name} = [];
            push @{ $record{$name} }, take_record($row, $values)
                while defined $count ? $count-- : @$values;

        } else {
            $record{$name} = $name eq 'PACKED' ? [ splice @$values ] : shift @$values;
        }
    }

    return \%record;
}

# Returns a function's reply by column name.  Dies if the reply is an error.

sub named {
    my ($name, $reply) = @_;

    die "$name: $reply\n" if ref $reply ne 'ARRAY';

    return take_record(function($name)->{reply}, [@$reply]);
}

# Returns the NEW_QUEUE arguments of queue_create and sqs_create.  Only id, uuid
# and name have no default.

sub new_queue {
    my (%given) = @_;

    %queue_defaults = (kind => 'standard', visibility => 30, wait => 0,
                       retention => 345600, delay => 0, max_bytes => 262144,
                       by_content => 0, dead_letter => '', max_receives => 0,
                       retry => '', paused => 0, fair_groups => 0, group_limit => 0,
                       rate => '', priorities => 0, extra_defaults()) if !%queue_defaults;

    my @arguments = map {
        delete $given{$_} // $queue_defaults{$_} // die "new_queue: $_ is missing\n"
    } grep { $_ ne 'once' } map { $_->{name} } @{ function('queue_create')->{args} };

    die "new_queue: unknown column @{[ sort keys %given ]}\n" if %given;

    return @arguments;
}

# Returns the arguments of a send function.  The rows may be preceded by a hash of
# its other columns and options, in which keys and delays are lists.

sub send_arguments {
    my ($name, $ref, $longest, @rows) = @_;

    my %given = ref $rows[0] ? %{ shift @rows } : ();
    my @after_options = $name eq 'send_with' ? delete $given{attributes} // ''
                      : map { scalar @$_, @$_ } map { delete $given{$_} // [] }
                        $name eq 'send_standard' ? qw/keys delays/ : ();

    return $ref, $longest // '', $name eq 'send' ? () : scalar keys %given,
           %given{ sort keys %given }, @after_options, @rows;
}

1;
