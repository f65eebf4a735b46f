#!/usr/bin/perl

# Folders: opening and counting, their holders, their release and their removal.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Folders ':all';
use NgxQueues::Functions;

NgxQueues::Folders::start();

my %KINDS = (standard => [], fifo => [ group => 'g' ]);

sub scenario {
    my ($name, $steps) = @_;

    $r->call('FLUSHALL');

    return subtest $name => sub { $steps->(); sound('the invariants hold') };
}

sub for_each_kind {
    my ($name, $steps) = @_;

    for my $kind (sort keys %KINDS) {
        scenario("$kind: $name", sub { $steps->($kind, @{ $KINDS{$kind} }) });
    }

    return;
}

sub receive {
    my ($queue, $count) = @_;
    my (undef, @messages) = hot($queue, 's') =~ /:f\d:/
                            ? take_fifo($queue, $count, 30)
                            : take($queue, $count, 30);

    return map { ref eq 'HASH' ? $_->{id} : $_->[0] } @messages;
}

sub consume {
    my ($queue, $count) = @_;
    my $generation = (split /:/, hot($queue, 's'))[2];

    return ack(map { ($queue, $generation, $_, token()) } receive($queue, $count));
}

sub backlog_keys { return join ' ', sort @{ $r->call('KEYS', "$root:b?") } }

scenario 'opening and recording' => sub {
    my $queue = create('q');
    my ($folder, @room) = open_folder($queue, max_size => 5_000_000);

    like($folder, qr/^[0-9a-f]{16}\z/, 'a name');
    is("@room", '1000 5000000', 'the room of a new folder');
    is(record_files($queue, $folder, 999), 1, 'files are recorded');
    is_deeply([ open_folder($queue, max_size => 5_000_000) ],
              [ $folder, 1, 5_000_000 - 999 * 4096 ], 'and counted');
    is_deeply([ open_folder($queue, max_size => 999 * 4096) ], [ '', 'size' ],
              'at max_size');
    is_deeply([ open_folder($queue, directory => 'ffffffff') ], [ '', 'directory' ],
              'another directory');
    is(record_files($queue, $folder, 1, directory => 'ffffffff'), 0,
       'records nothing');
    is(record_files($queue, 'abc', 1), 0, 'nor does an unknown folder');

    record_files($queue, $folder, 1);

    my ($second) = open_folder($queue);

    isnt($second, $folder, 'a full folder is replaced');
    advance(3599);
    is((open_folder($queue))[0], $second, 'a folder stays open for an hour');
    advance(1);
    isnt((open_folder($queue))[0], $second, 'and no longer');
};

scenario 'a restored Redis repeats no name' => sub {
    my $queue = create('q');

    save_data();

    my ($folder) = open_folder($queue);

    restore_data();
    isnt((open_folder($queue))[0], $folder, 'even at the same time');
};

for_each_kind 'the life of a folder' => sub {
    my ($kind, @group) = @_;
    my $queue = create('q', kind => $kind);
    my $folder = put_reference($queue, @group);

    advance(1);
    put_reference($queue, @group);
    is(version($queue), 2, 'version 2');
    consume($queue, 1);
    pass_time(30);
    is(held(), $folder, 'the second message holds it');

    consume($queue, 1);
    pass_time(5);
    is(version($queue), 1, 'the empty queue has version 1');
    pass_time(5);
    is(released(), $folder, 'the folder is released');
    is(f('maintain', 'tender', 10)->[3], $DIRECTORY,
       'the lease holder learns that');
    is(f('maintain', 'other', 10)->[3], $DIRECTORY, 'so do others');
    is(record_files($queue, $folder, 1), 0, 'a late file is rejected');

    advance(3590);
    is(remove_folders(3600), '', 'it stays for keep');
    advance(10);
    is_deeply(f('folders_remove', 'ffffffff', 0), [], 'another directory gets none');
    is_deeply(f('folders_remove', $DIRECTORY, 3600_000), [$folder], 'then it is due');
    is(remove_folders(3600), '', 'one node at a time removes it');
    advance(15);
    is(remove_folders(3600), $folder, 'a failed removal is repeated');
    is(backlog_keys(), '', 'no key is left');
};

scenario 'a folder without messages' => sub {
    my ($folder) = open_folder(create('q'));

    pass_time(5);
    is(held(), $folder, 'waits for its first send');
    pass_time(5);
    is(released(), $folder, 'but not for a crashed one');
};

for_each_kind 'moves' => sub {
    my ($kind, @group) = @_;
    my $dead = create('dead', kind => $kind);
    my $other = create('other', kind => $kind);
    my $queue = create('q', kind => $kind, dlq => $dead, mrc => 1);
    my $folder = put_reference($queue, @group);
    my $state = sub { join ' ', held(), map { version($_) } $queue, $dead, $other };

    receive($queue, 1);
    pass_time(60);
    is($state->(), "$folder 1 2 1", 'a dead letter');
    moved($dead);
    pass_time(30);
    is($state->(), "$folder 2 1 1", 'a redrive to its source');
    moved($queue, "q$other");
    pass_time(30);
    is($state->(), "$folder 1 1 2", 'a redrive to another queue');
    consume($other, 1);
    pass_time(10);
    is(released(), $folder, 'the ack releases the folder');
};

done_testing();
