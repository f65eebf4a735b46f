package NgxQueues::Snapshot;

# Whether every supported server could restart with a Redis's data.
#
#     is_deeply([load_problems($redis)], []);        of a new snapshot
#     is_deeply([file_problems($redis->dir)], []);   of the files that it has written
#
# Both start another server from a copy: the program that the environment names as
# REDIS_LOADER, or else the tests' usual one. If that server tolerates a stream node without
# entries, they report the node too, because Redis 8.8 to 8.12 do not start with it.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process 'temp_dir';
use NgxQueues::RedisServer;

our @EXPORT_OK = qw/load_problems file_problems $EMPTY_NODE/;

# That problem, as either kind of server reports it

our $EMPTY_NODE = qr/Stream listpack bad entry count|has an empty stream node/;

my $LAST_ID = '18446744073709551615-0';

# A trim that deletes no entry still removes an empty first node.

sub has_empty_node {
    my ($client, $key) = @_;

    my %before = @{ $client->call(qw/XINFO STREAM/, $key) };

    $client->call('XTRIM', $key, 'MINID', $before{'first-entry'} ? $before{'first-entry'}[0] : $LAST_ID);

    return { @{ $client->call(qw/XINFO STREAM/, $key) } }->{'radix-tree-keys'} < $before{'radix-tree-keys'};
}

sub file_problems {
    my ($dir) = @_;

    my ($data) = grep { -e } "$dir/appendonlydir", "$dir/dump.rdb" or return "$dir has no data";
    my $loader = NgxQueues::RedisServer->new(program => $ENV{REDIS_LOADER}, aof => -d $data, start => 0);

    system('cp', '-R', $data, $loader->dir) == 0 or die "cannot copy $data\n";
    eval { $loader->start; 1 } or return $@;

    my $client = $loader->client;
    my @problems;

    for my $database ($client->call(qw/INFO keyspace/) =~ /^db(\d+):/mg) {
        $client->call('SELECT', $database);

        my (undef, $streams) = @{ $client->call(qw/SCAN 0 COUNT 1000000000 TYPE stream/) };

        push @problems, map { "$_ has an empty stream node" } grep { has_empty_node($client, $_) } sort @$streams;
    }

    return @problems;
}

# A later start of that server must find the snapshot that it had before, or none.

sub load_problems {
    my ($redis) = @_;

    my ($own, $dir) = ($redis->dir . '/dump.rdb', temp_dir());

    rename $own, "$dir/earlier.rdb";
    $redis->command('SAVE');
    rename $own, "$dir/dump.rdb" or die "$own: $!\n";
    rename "$dir/earlier.rdb", $own;

    return file_problems($dir);
}

1;
