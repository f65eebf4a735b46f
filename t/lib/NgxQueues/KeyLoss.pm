package NgxQueues::KeyLoss;

# Deletes each Redis key of a fixture in turn, with one subtest per key.
#
#     each_lost_key(
#         redis => $client,              # an NgxQueues::Redis; it is flushed
#         name  => 'FIFO queue',
#         build => sub { ... },          # creates the fixture, once
#         keys  => qr/:[qh]:/,           # optional; default: every key
#         clock => $clock,               # optional; restored with the fixture
#         check => sub { my ($lost_key) = @_; ... },
#     );
#
# The fixture is restored before each check, so its ids and handles stay valid.

use strict;
use warnings;

use Exporter 'import';
use Test::More;

our @EXPORT_OK = qw(each_lost_key snapshot);

# Returns { key => serialized value } for the keys that match a Redis pattern.

sub _dumps {
    my ($redis, $pattern) = @_;
    my %values;

    for my $key (@{ $redis->call('KEYS', $pattern // '*') }) {
        my $value = $redis->call('DUMP', $key);
        $values{$key} = $value if defined $value;
    }

    return \%values;
}

# The same for comparisons.  A large hash's dump can change its field order after a
# mere read, so a hash is given by its contents.

sub snapshot {
    my ($redis, $pattern) = @_;
    my $values = _dumps($redis, $pattern);

    for my $key (grep { $redis->call('TYPE', $_) eq 'hash' } keys %$values) {
        my %fields = @{ $redis->call('HGETALL', $key) };

        $values->{$key} = join "\0", map { ($_, $fields{$_}) } sort keys %fields;
    }

    return $values;
}

sub each_lost_key {
    my (%case) = @_;
    my $redis = $case{redis};

    $redis->call('FLUSHALL');
    $case{build}->();

    my $built = $case{clock} && $case{clock}->now;
    my $values = _dumps($redis);
    my %ttl = map { $_ => $redis->call('PTTL', $_) } keys %$values;
    my @keys = grep { !$case{keys} || $_ =~ $case{keys} } sort keys %$values;

    ok(scalar @keys, "$case{name}: the fixture has keys");

    for my $lost (@keys) {
        $case{clock}->advance($built - $case{clock}->now) if $case{clock};
        $redis->call('MULTI');
        $redis->call('FLUSHALL');
        $redis->call('RESTORE', $_, $ttl{$_} > 0 ? $ttl{$_} : 0, $values->{$_})
            for grep { $_ ne $lost && $ttl{$_} != -2 } keys %$values;
        $redis->call('EXEC');

        subtest "$case{name} without $lost" => sub {
            eval { $case{check}->($lost); 1 } or fail("died: $@");
        };
    }

    return;
}

1;
