package NgxQueues::CheckBacklog;

# The invariants of folders and of format version 2 (docs/internals/backlog.md).

use strict;
use warnings;

use List::Util qw(sum0);


# Returns the project's folders by name, and the other fields of root:bh.
sub folders {
    my ($redis, $root) = @_;
    my %fields = @{ $redis->call('HGETALL', "$root:bh") };
    my %folders;

    for my $name (grep { /^[0-9a-f]+\z/ } keys %fields) {
        my ($bytes, $used, @rest) = split / /, delete $fields{$name};
        my ($closed, $survivors) = split / /, $fields{"k:$name"} // '0 ,';
        my $released = "@rest" eq 'released';

        $folders{$name} = {
            bytes => $bytes, released => $released,
            survivors => $used < $closed ? $survivors : undef,
            holders => { map { /^(\w+),(\d+),(\d+)\z/ ? ($1 => [ $2, $3 ]) : () }
                         @rest }
        };
    }

    return (\%folders, \%fields);
}


# Returns [ send time, body ] for each packed message of a queue.
sub packed_messages {
    my ($redis, $root, $queue) = @_;
    my $descriptor = $redis->call('HGET', "$root:h:$queue", 's') // return;
    my $generation = (split /:/, $descriptor)[2];

    # in Redis, because other tests check long queues of large messages
    my $found = $redis->call('EVAL', <<'END', 1, $root, "$queue:$generation");
        local found = {}

        local function add(id, body)
            if body:find('^[\1\2]') then
                found[#found + 1] = { id:match('^%d+'), body:sub(1, 200) }
            end
        end

        for _, key in ipairs({ ':m:', ':z:' }) do
            for _, entry in ipairs(redis.call('XRANGE', KEYS[1] .. key .. ARGV[1],
                                              '-', '+')) do
                add(entry[1], entry[2][2])
            end
        end

        for _, value in ipairs(redis.call('HVALS', KEYS[1] .. ':u:' .. ARGV[1])) do
            local length, at = value:match('^[^:]*:%d*:(%d+):[^:]*:()')

            add(value, value:sub(at, at + math.min(length, 200) - 1))
        end

        return found
END

    die "cannot read the messages of $queue: $found\n" if ref $found ne 'ARRAY';

    return @$found;
}


sub _counters {
    my ($redis, $root, $folders, $fields) = @_;
    my %index = map { $_ => { map { $_ => 1 }
                              @{ $redis->call('ZRANGE', "$root:$_", 0, -1) } } }
                qw(bt br);
    my %wanted = (folders => scalar keys %$folders,
                  bytes => sum0(map { $_->{bytes} } values %$folders));
    my @problems;

    for my $name (sort keys %$folders) {
        my $folder = $folders->{$name};
        my $key = $folder->{released} ? 'br' : 'bt';

        push @problems, "folder $name is not in $key" if !delete $index{$key}{$name};
        $wanted{"q:$_"} += $folder->{bytes} for keys %{ $folder->{holders} };
    }

    push @problems, map { "folder $_ is in the wrong index, or has no record" }
                    map { sort keys %$_ } values %index;
    push @problems, 'bh has folders without an id, or the reverse'
        if !%$folders != !$fields->{id} || (%$fields && !%$folders);

    $wanted{$_} //= 0 for grep { /^q:/ } keys %$fields;

    return @problems,
           map { "bh has $_ " . ($fields->{$_} // 0) . ", not $wanted{$_}" }
           grep { ($fields->{$_} // 0) != $wanted{$_} } sort keys %wanted;
}


# Tests may plant references to folders that Redis does not know.  Those are never
# removed, and need no holder.
sub _queue {
    my ($redis, $root, $queue, $folders) = @_;
    my $version = $redis->call('HGET', "$root:q:$queue", 'v') // return;
    my @problems;

    return if $version ne '2' && !%$folders;

    for (packed_messages($redis, $root, $queue)) {
        my ($time, $body) = @$_;
        my ($name, $file) = $body =~ m{^\x02(?:\[[^\]]*\])?\w+/(\w+)/(\w+)};
        my $folder = $folders->{ $name // '' };
        my $range = $folder && $folder->{holders}{$queue};

        push @problems, "$queue has a reference and version $version"
            if $name && $version ne '2';
        push @problems, "$queue has a file in folder $name, but does not hold it"
            if $folder && !($range && $range->[0] <= $time && $time <= $range->[1]);
        push @problems, "$queue has the file $name/$file, which is not a survivor"
            if $folder && $folder->{survivors} && $folder->{survivors} !~ /,$file\b/;
    }

    return @problems;
}


sub _problems {
    my ($redis, $root, $queues) = @_;
    my ($folders, $fields) = folders($redis, $root);

    return _counters($redis, $root, $folders, $fields),
           map { _queue($redis, $root, $_, $folders) } @$queues;
}


# Returns the problems, and adds the keys to those that are known.  Maintenance may
# run between the reads, so a problem counts only if a second reading has it too.
sub project {
    my ($redis, $root, $queues, $known) = @_;
    my %first = map { $_ => 1 } _problems($redis, $root, $queues);

    $known->{"$root:$_"} = 1 for qw(bh bt br bq bk bu);

    return if !%first;
    return map { "$root: $_" } grep { $first{$_} } _problems($redis, $root, $queues);
}


1;
