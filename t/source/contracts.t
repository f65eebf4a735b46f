#!/usr/bin/perl

# The descriptors in src/store against the manifest, redis/functions.lua.

use strict;
use warnings;

use Test::More;

use NgxQueues::Manifest;
use NgxQueues::Process 'slurp';
use NgxQueues::Settings;

chdir $NgxQueues::Process::top or die $!;

my %sources = (
    c   => join('', map { slurp($_) } glob 'src/store/*/*.[ch]'),
    lua => slurp('redis/functions.lua'),
);

# The manifest's types for a C codec.  Any other codec has the type of its name.

my $choice = qr/\w*(?:\|\w*)+/;
my %TYPES = (
    TEXT       => qr/text|nonempty|new_id|$choice/,
    UINT       => qr/uint(?:>=\d+)?|digits|serial/,
    INT        => qr/int(?:>=\d+)?|digits|serial|seconds/,
    FLAG       => qr/flag|0\|1/,
    ACTIVE     => 'int',
    SWITCH     => 'int',
    IS_PAUSED  => qr/a\|p/,
    (map { $_ => 'text' } qw/IF_GIVEN SPOT SUB_FLAGS/),
    (map { $_ => 'uint' } qw/COUNT POSITIVE BATCH_SIZE/),
    (map { $_ => 'short_id' } qw/QUEUE_ID PUSH_ID/),
);

# A name, with its arguments if it is a macro.

my $term = qr/[\w.]+(\((?:[^()]++|(?-1))*\))?/;

sub terms {
    my ($text) = @_;
    my @terms;

    push @terms, $1 while $text =~ /($term)/g;

    return @terms;
}

# A table is a name or a list in place.  Embedded structs are flattened, as they
# are in a call.

sub c_columns {
    my ($code, $table) = @_;

    return if !$table;

    my ($body) = $table =~ /^ngx_queues_columns\((.*)\)\z/s;

    ($body) = $code =~ /\b\Q$table\E\[\]\s*=\s*\{(.*?)\};/s if !$body;
    die "no columns $table\n" if !$body;

    my @columns;

    for my $item (terms($body)) {
        my ($macro, $args) = $item =~ /^(?:ngx_queues_)?(\w+)(.*)/s;
        my @args = map { s/^[\w.]*\.//r } terms($args);

        push @columns,
              $macro eq 'column'        ? { name => $args[1], type => $args[2] }
            : $macro eq 'column_value'  ? { name => $args[0], type => $args[1] }
            : $macro eq 'column_active' ? { name => 'active', type => 'ACTIVE' }
            : $macro eq 'column_struct' ? c_columns($code, $args[2])
            : $macro eq 'column_rows'   ? {
                  name => $args[1], counted => $args[2] eq 'LIST' ? '#' : '',
                  columns => [ c_columns($code, $args[3]) ] }
            : $macro =~ /_SETTINGS\z/   ? setting_columns($code, $macro)
            : $macro eq 'null_column'   ? ()
            :                             die "$table: unknown column $item\n";
    }

    return @columns;
}

# Both sides name the extra settings by their stored field.

sub setting_columns {
    my ($code, $list) = @_;
    my $name = $list eq 'NGX_QUEUES_EXTRA_SETTINGS' ? 'field' : 'column';

    return map { { name => $_->{$name}, type => $_->{type} } }
        NgxQueues::Settings::rows($code, $list);
}

sub descriptors {
    my $code = $_[0] =~ s{/\*.*?\*/}{}gsr;
    my @descriptors;

    for my $body ($code =~ /ngx_queues_function_t\s+\w+\s*=\s*\{(.*?)\};/gs) {
        my %field = $body =~ /\.(\w+)\s*=\s*"?([\w|\s]*\w)/g;

        $field{$_} = [ c_columns($code, ($body =~ /\.$_\s*=\s*($term)/)[0]) ]
            for qw/args reply/;
        push @descriptors, \%field;
    }

    return @descriptors;
}

sub label {
    my ($column) = @_;

    return !$column            ? 'nothing'
         : $column->{columns}  ? "$column->{counted}$column->{name}\{}"
         :                       $column->{name};
}

# Returns the first difference.

sub difference {
    my ($c, $lua) = @_;

    for my $index (0 .. ($#$c > $#$lua ? $#$c : $#$lua)) {
        my ($ours, $theirs) = ($c->[$index], $lua->[$index]);

        return 'C has ' . label($ours) . ', Lua has ' . label($theirs)
            if label($ours) ne label($theirs);

        if ($ours->{columns}) {
            my ($nested) = difference($ours->{columns}, $theirs->{columns});
            return $nested if $nested;
            next;
        }

        my $types = $TYPES{ $ours->{type} } // lc $ours->{type};

        return "$ours->{name} is $ours->{type} in C, $theirs->{type} in Lua"
            if $theirs->{type} !~ /^(?:$types)\z/;
    }

    return;
}

# A parser may also wrap the codec, so columns with a parser need no PACKED.

sub reply_problems {
    my ($c, $lua) = @_;

    my @columns = @{ $lua->{reply} };
    my $packed = @columns && $columns[-1]{name} eq 'PACKED' && pop @columns;

    return 'PACKED needs a parser in C' if $packed && !$c->{parse};
    return 'a parser without columns needs PACKED'
        if !$packed && $c->{parse} && !@{ $c->{reply} };

    return difference($c->{reply}, \@columns);
}

# READS means that a call makes no maintenance due.  It may still repair or
# expire data, as allow-oom functions do.  Global keys have no maintenance.

sub flag_problems {
    my ($c, $lua) = @_;

    my %has = map { $_ => 1 } ($c->{flags} // '') =~ /_FUNCTION_(\w+)/g;
    my $read_only = $lua->{flags} eq 'NO_WRITES';
    my @problems;

    push @problems, 'coalesced on one side only'
        if $has{COALESCED} xor $lua->{coalesced};
    push @problems, 'a fallback on one side only'
        if $has{FALLBACK} xor $lua->{fallback};
    push @problems, 'NO_WRITES without READS'
        if $read_only && !$has{READS} && !$lua->{global};
    push @problems, 'READS with WRITES'
        if $has{READS} && $lua->{flags} eq 'WRITES';
    push @problems, 'DURABLE with NO_WRITES' if $has{DURABLE} && $read_only;

    return @problems;
}

sub problems {
    my (%texts) = @_;

    my $functions = NgxQueues::Manifest::parse($texts{lua});
    my (%described, @problems);

    for my $c (descriptors($texts{c})) {
        my $lua = $functions->{ $c->{name} };

        push @problems, map { "$c->{name}: $_" }
              !$lua                       ? 'no function'
            : $described{ $c->{name} }++  ? 'two descriptors'
            : ((map { "args: $_" } difference($c->{args}, $lua->{args})),
               (map { "reply: $_" } reply_problems($c, $lua)),
               flag_problems($c, $lua));
    }

    return @problems, map { "$_: no descriptor" }
        grep { !$described{$_} && !$functions->{$_}{keyless} }
        sort keys %$functions;
}

is(join("\n", problems(%sources)), '', 'the descriptors match the manifest');

# Each planted mistake: the side, a pattern, its replacement, and the problem.

for (
    [c => '"log_ping"', '"log_pong"', 'log_pong: no function'],
    [c => '"log_ping"', '"log_pong"', 'log_ping: no descriptor'],
    [c => '"log_ping"', '"log_fits"', 'log_fits: two descriptors'],
    [c => 'log_extended_t, renewed,', 'log_extended_t, extended,',
     'log_extend: reply: C has extended, Lua has renewed'],
    [c => 'log_extended_t, renewed, UINT', 'log_extended_t, renewed, TEXT',
     'log_extend: reply: renewed is TEXT in C, uint in Lua'],
    [c => 'define NGX_QUEUES_EXTRA_SETTINGS(?:.*\\\\\n)*.*\K',
     ' row(X, x, "x", INT)',
     'queue_get: reply: C has x, Lua has retry'],
    [lua => 'renewed:uint deadline:uint', 'deadline:uint renewed:uint',
     'log_extend: reply: C has renewed, Lua has deadline'],
    [lua => 'renewed:uint deadline:uint', 'renewed:uint',
     'log_extend: reply: C has deadline, Lua has nothing'],
    [lua => "'bytes:uint'", "'bytes:uint spare'",
     'log_fits: args: C has nothing, Lua has spare'],
    [lua => 'ref label statement', 'ref statement label',
     'sqs_permission: args: C has label, Lua has statement'],
    [lua => 'root left:int', 'root remaining:int',
     'project_due: reply: C has left, Lua has remaining'],
    [lua => '#workers', 'workers',
     'push_join: reply: C has #workers{}, Lua has workers{}'],
    [lua => 'worker \}\s+projects\{ root active:uint \}',
     'worker projects{ root active:uint } }',
     'push_join: reply: C has nothing, Lua has projects{}'],
    [lua => "'existed:flag'", "'existed:flag PACKED'",
     'log_delete: reply: PACKED needs a parser in C'],
    [lua => "'REF', reply = 'PACKED'", "'REF'",
     'queue_delete: reply: a parser without columns needs PACKED'],
    [lua => 'coalesced = BY_RESOURCE,', '', 'send: coalesced on one side only'],
    [lua => 'fallback = true', '', 'queue_count: a fallback on one side only'],
    [lua => 'flags = WRITES', 'flags = NO_WRITES',
     'queue_create: NO_WRITES without READS'],
    [lua => 'flags = NO_WRITES', 'flags = WRITES',
     'queue_get: READS with WRITES'],
    [lua => "plain', flags = WRITES", "plain', flags = NO_WRITES",
     'send: DURABLE with NO_WRITES'],
) {
    my ($side, $old, $new, $problem) = @$_;
    my @found = problems(%sources, $side => $sources{$side} =~ s/$old/$new/r);

    ok(scalar(grep { $_ eq $problem } @found), "planted: $problem")
        or diag explain \@found;
}

# A misspelled args.NAME would read nil.  A module without functions serves
# those of its folder.

my @functions = values %{ NgxQueues::Manifest::parse($sources{lua}) };

sub undeclared_arguments {
    my ($module, $code) = @_;

    my $folder = $module =~ s/\..*//r;
    my @own = grep { $_->{module} eq $module } @functions;
    my %declared = map { $_->{name} => 1 } map { @{ $_->{args} } }
        @own ? @own : grep { $_->{module} =~ /^$folder\./ } @functions;

    return map { "$module: args.$_" } grep { !$declared{$_} }
        $code =~ s/--.*//gr =~ /\bargs\.(\w+)/g;
}

is(join("\n", map { undeclared_arguments(join('.', m{(\w+)/(\w+)\.lua}), slurp($_)) }
              glob "$NgxQueues::Process::top/redis/*/*.lua"),
   '', 'modules read only the arguments that their functions declare');
is_deeply([ undeclared_arguments('log.depth', 'f(args.group, args.gruop)') ],
          ['log.depth: args.gruop'], 'planted: a misspelled argument');

# The check of real replies in t/engine.

my $join = NgxQueues::Manifest::parse($sources{lua})->{push_join};

for (
    [[ 7, 0, -1, 0, 1, 'w', 'root', 2 ], ''],
    [[ 7, 0, -1, 0, 1, 'w', 'root' ],    'active is missing'],
    [[ 7, 0, -1, 0, 2, 'w' ],            'worker is missing'],
    [[ 7, -1, 0, 0, 0 ],                 'more is not flag: "-1"'],
) {
    my ($reply, $problem) = @$_;

    is(NgxQueues::Manifest::reply_problem($join, $reply), $problem,
       "reply: @$reply");
}

done_testing;
