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

sub full {
    my ($steps) = @_;

    $r->call('CONFIG', 'SET', 'maxmemory', 1);
    $steps->();

    return $r->call('CONFIG', 'SET', 'maxmemory', 0);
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
    is_deeply(f('folders_remove', $DIRECTORY, 3600_000), [ $folder, '' ],
              'then it is due');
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

scenario 'the holder of the lease has failed' => sub {
    my ($folder) = open_folder(create('q'));

    tend('failed');
    advance(10);
    tend();
    is(released(), $folder, 'another worker runs the cleanup');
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

for_each_kind 'a move by id, and an SQS move task on a full Redis' => sub {
    my ($kind, @group) = @_;
    my $dead = create('dead', kind => $kind);
    my $queue = create('q', kind => $kind, dlq => $dead, mrc => 1);
    my ($folder, $id) = put_reference($queue, @group);

    receive($queue, 1);
    full(sub { pass_time(60) });
    is(held() . version($dead), "${folder}2", 'a dead letter');

    f('sqs_move_start', "q$dead", '', 0, 'task');
    full(sub { pass_time(30) });
    is(join(' ', held(), version($dead), version($queue)), "$folder 1 2", 'a task');

    redrive_by_id($queue, $id, $dead);
    pass_time(30);
    is(join(' ', held(), version($dead), version($queue)), "$folder 2 1", 'by id');

    consume($dead, 1);
    full(sub { pass_time(10); is(remove_folders(0), $folder, 'the removal') });
};

for_each_kind 'purge, deletion and expiry' => sub {
    my ($kind, @group) = @_;
    my @queues = map { create($_, kind => $kind, ret => 60) } qw(a b c);
    my @folders = map { scalar put_reference($_, @group) } @queues;

    pass_time(30);
    f('queue_purge', "q$queues[0]");
    is(count_of($queues[0])->{disk_bytes}, 0, 'an empty queue uses no disk');

    my $next = put_reference($queues[0], @group);

    f('queue_delete', "q$queues[1]");
    pass_time(10);
    is(remove_folders(0), join(' ', sort @folders[0, 1]), 'a purge and a deletion');
    pass_time(30);
    is(remove_folders(0), $folders[2], 'expiry');

    f('queue_delete', "q$_") for @queues;
    is(named('metrics_queues', '', 0)->{empty}, 0, 'the project stays known');
    pass_time(10);
    is(remove_folders(0), $next, 'cleanup continues without queues');
    is(tend(), '1 -1', 'and then maintenance ends');
};

# Receives all messages, and acknowledges all but every nth.
sub fail_every {
    my ($queue, $nth, $count) = @_;

    for (1 .. $count / $nth) {
        for (my $left = $nth - 1; $left > 0; $left -= 100) {
            consume($queue, $left < 100 ? $left : 100);
        }

        receive($queue, 1);
        advance(31);
        tend();
    }

    return;
}

sub survivors {
    remove_folders($_[0] // 0, \my %survivors);

    return join ' ', map { scalar @$_ } @survivors{ sort keys %survivors };
}

for_each_kind 'a few dead letters keep only their files' => sub {
    my ($kind, @group) = @_;
    my $dead = create('dead', kind => $kind);
    my $queue = create('q', kind => $kind, dlq => $dead, mrc => 1);
    my $folder;

    $folder = put_reference($queue, @group) for 1 .. 500;
    fail_every($queue, 250, 500);
    pass_time(30);

    is(counts($dead) . ', ' . survivors(3600), '2 0 0, ', 'the others stay for keep');
    is(record_files($queue, $folder, 1), 0, 'the folder is closed');
    advance(3600);
    is(survivors(3600), 2, 'then a node removes them');
    is(count_of($dead)->{disk_bytes}, 2 * 4096, 'and they no longer count');
    isnt(scalar put_reference($queue, @group), $folder, 'sends use another folder');
    sound('the survivors are the dead letters');

    consume($dead, 2);
    pass_time(15);
    is(remove_folders(0), $folder, 'the folder goes with the last of them');
};

scenario 'delayed messages survive' => sub {
    my $queue = create('q');

    put_reference($queue, delay => $_ % 10 ? 0 : 86_400) for 1 .. 150;
    consume($queue, 100) for 1, 2;
    pass_time(30);
    is(survivors(), 15, 'in their own queue');
};

scenario 'an archive that holds everything' => sub {
    my ($queue, $archive) = map { create($_) } qw(q archive);
    my $folder;

    for (1 .. 40) {
        $folder = put_reference($queue, copy => $archive);
    }

    consume($queue, 100);
    pass_time(60);
    is(survivors() . held(), $folder, 'keeps every file');
    is((open_folder($queue))[0], $folder, 'and the folder open');
};

for_each_kind 'a redrive during the search' => sub {
    my ($kind, @group) = @_;
    my ($first, $second, $queue) = map { create($_, kind => $kind) } qw(a b q);
    my $large = 'x' x 200_000;
    my $folder;

    $folder = put_reference($queue, @group) for 1 .. 20;
    consume($queue, 17);

    # The search takes several calls to read the second holder.
    f('redrive', "q$queue", "q$first", 1);
    f('redrive', "q$queue", "q$second", 1);
    @group ? put_fifo($second, 'h', $large) : put($second, '', $large) for 1 .. 40;
    f('redrive', "q$queue", "q$second", 1);

    my $is_searching = sub {
        return ($r->call('HGET', "$root:bh", "s:$folder") // '') =~ /cursor/;
    };

    for (1 .. 10) {
        last if $is_searching->();
        advance(5);
        f('maintain', 'tender', 10);
    }

    ok($is_searching->(), 'the search has passed the first holder');
    moved($second, "q$first");
    pass_time(60);
    is(survivors(), 3, 'messages that have moved there survive');
};

scenario 'a scheduled message holds only its folder' => sub {
    my $queue = create('q');
    my $scheduled = put_reference($queue, delay => 86400);

    advance(3600);

    my $later = put_reference($queue);

    is(count_of($queue)->{disk_bytes}, 8192, 'the queue holds two folders');
    consume($queue, 1);
    pass_time(15);
    is(held() . ' ' . released(), "$scheduled $later", 'the later one is released');
    is(count_of($queue)->{disk_bytes}, 4096, 'and no longer counts');
};

scenario 'year-ahead jobs among messages on disk' => sub {
    my $queue = create('q', ret => 400 * 86_400);
    my $folder;

    for (1 .. 150) {
        $folder = put_reference($queue);
        put($queue, 365 * 86_400, 'later');
    }

    pass_time(600);
    consume($queue, 100);
    consume($queue, 48);
    pass_time(30);
    is(held() . ' ' . survivors(), "$folder 2", 'the last references hold the folder');
    consume($queue, 2);
    pass_time(30);
    is(remove_folders(0) . ' ' . counts($queue), "$folder 0 0 150", 'the jobs do not');
};

for_each_kind 'long-lived messages without a file' => sub {
    my ($kind, @group) = @_;
    my $queue = create('q', kind => $kind, ret => 400 * 86_400);
    my $folder = put_reference($queue, @group);

    put_record($queue, @group);
    pass_time(60);
    consume($queue, 1);
    pass_time(30);
    is(released(), $folder, 'hold no folder');
};

scenario 'a FIFO queue with many groups whose age is out of date' => sub {
    my $queue = create('q', kind => 'fifo');
    my @messages = map { ("g$_", 'd', '"x"', '') } 1 .. 600;
    my $send = sub {
        send_fifo("q$queue", 1, map { $_ eq 'd' ? 'd' . rand : $_ } @messages);
    };
    my $first = put_reference($queue, group => 'g1');

    $send->();
    advance(3600);
    $send->();

    my $second = put_reference($queue, group => 'g1');

    consume($queue, 1) for 0 .. 600;
    pass_time(15);
    is(held() . ' ' . released(), "$second $first", 'the older folder is released');
};

for_each_kind 'a clock that goes back' => sub {
    my ($kind, @group) = @_;
    my $queue = create('q', kind => $kind);
    my $folder = put_reference($queue, @group);

    pass_time(15);
    advance(-600);
    put_reference($queue, @group, @group ? () : (delay => 1));
    advance(1);
    consume($queue, 1);
    pass_time(15);
    is(held(), $folder, 'a message of the earlier time holds the folder');

    advance(-600);
    f('queue_purge', "q$queue");
    pass_time(15);
    is(released(), $folder, 'checks continue');

    advance(-600);
    is(remove_folders(60), '', 'keep starts again');
    advance(60);
    is(remove_folders(60), $folder, 'and then ends');
};

for_each_kind 'lost keys' => sub {
    my ($kind, @group) = @_;
    my $queue = create('q', kind => $kind);
    my $folder = put_reference($queue, @group);

    advance(1);
    visibility($queue, 1, receive($queue, 1), token(), 3600);
    put_record($queue, @group);
    pass_time(15);
    save_data();

    for my $key (grep { !/:[mug]:|:(?:bh|t|a)\z/ } @{ $r->call('KEYS', "$root:*") }) {
        for my $damage ([ 'DEL', $key ], [ 'SET', $key, 'x' ]) {
            restore_data();
            $r->call(@$damage);
            $r->call('HSET', "$root:bh", 'changed', now_ms() + 60_000);
            pass_time(15);
            is(held(), $folder, "@$damage: the folder stays");
            is(version($queue), 2, 'and so does the version') if $damage->[0] eq 'DEL';
        }
    }

    restore_data();
    $r->call('DEL', key('h', $queue), key('q', $queue));
    pass_time(15);
    is(held(), $folder, 'also without both hashes');

    for my $key (qw(bt bq)) {
        restore_data();
        $r->call('DEL', "$root:$key");
        count_of($queue);
        f('queue_purge', "q$queue");
        pass_time(15);
        is(released() . version($queue), "${folder}1", "$key is rebuilt");
    }

    $r->call('DEL', "$root:br");
    pass_time(5);
    is(remove_folders(0), $folder, 'br is rebuilt');
};

scenario 'lost folder records' => sub {
    my ($queue, $other) = map { create($_) } qw(a b);
    my $folder = put_reference($queue);

    put_reference($queue);
    $r->call('DEL', "$root:bh");
    is(record_files($queue, $folder, 1), 0, 'a file of the folder is rejected');

    my $next = put_reference($other);

    f('redrive', "q$queue", "q$other", 1);
    consume($other, 2);
    pass_time(15);
    like($r->damage, qr/record of backlog folder $folder is lost/, 'it is reported');
    is(remove_folders(0), $next, 'only the new folder is removed');
    isnt((open_folder($queue))[0], $folder, 'the queue opens another folder');
};

scenario 'keys of the wrong type' => sub {
    my $queue = create('q');

    for my $key (map { "$root:$_" } qw(bh bt)) {
        $r->call('SET', $key, 'x');
        is_deeply([ open_folder($queue) ], [ '', 'size' ], "$key: no folder");
        like($r->damage, qr/WRONGTYPE/, 'but a report');
        is(tend(), '1 5000', 'maintenance does not spin');
        $r->call('DEL', $key);
    }

    $r->damage;
};

scenario 'moving a project to another directory' => sub {
    my $queue = create('q');
    my $folder = put_reference($queue);
    my $open = sub { (open_folder($queue, directory => 'ffffffff'))[1] };

    pass_time(90);
    is($open->(), 'directory', 'not while a folder is held');
    consume($queue, 1);
    pass_time(90);
    remove_folders(3600);
    is($open->(), 'directory', 'nor while a node has the old directory');
    advance(60);
    is($open->(), 1000, 'but a minute later');
    is(released(), '', 'the old folders are forgotten');
};

scenario 'an idle backlog is not checked' => sub {
    my $queue = create('q');
    my @folders;

    for (1 .. 250) {
        push @folders, scalar put_reference($queue);
        record_files($queue, $folders[-1], 999);
        advance(0.001);
    }

    my $reads = sub {
        $r->call('CONFIG', 'RESETSTAT');
        $_[0]->();
        return ($r->call('INFO', 'commandstats') =~ /xrange:calls=(\d+)/)[0] // 0;
    };

    is($reads->(sub { f('maintain', 'tender', 10) }), 100, 'a call checks 100');
    pass_time(30);
    put_record($queue);
    is($reads->(sub { pass_time(300) }), 0, 'none is checked while no message leaves');
    consume($queue, 100) for 1, 2;
    pass_time(5);
    is(remove_folders(0), join(' ', sort @folders[0 .. 199]), 'then all are');
};

for_each_kind 'the format version' => sub {
    my ($kind, @group) = @_;
    my $queue = create('q', kind => $kind);

    put_record($queue, @group);
    is(version($queue) . backlog_keys(), 1, 'a record needs no folder and no version 2');
    put_reference($queue, @group);
    f('queue_update', "q$queue", 'vt', 60);
    f('sqs_update', 1, 'Policy', '{}', 0, "q$queue", 'wait', 1);
    is(named('queue_get', "q$queue")->{wait} . version($queue), '12', 'updates keep it');

    $r->call('DEL', key('q', $queue));
    put_reference($queue, @group);
    is(named('queue_get', "q$queue")->{visibility} . version($queue), '602',
       'a send rebuilds lost settings');

    for my $hash (qw(h q)) {
        $r->call('DEL', key($hash, $queue));
        count_of($queue);
        is(version($queue), 2, "so does a read without $hash");
    }

    $r->call('HSET', key('q', $queue), 'v', 1);
    pass_time(5);
    is(version($queue), 2, 'the copy corrects a settings hash of version 1');
    consume($queue, 3);
    pass_time(5);
    is(version($queue), 1, 'it ends with the last message');
    $r->damage;
};

done_testing();
