#!/usr/bin/perl

# src/systemd/queues-backup compares its copy of the backlog directory with
# Redis. t/docs/backup.t runs it on the folders of a real node, and restores them.

use strict;
use warnings;

use File::Basename 'dirname';
use File::Path qw/make_path remove_tree/;
use Test::More;

use NgxQueues::Process qw/reap slurp spawn spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my $script = "$NgxQueues::Process::top/src/systemd/queues-backup";
my $dir = temp_dir();
my ($backlog, $backups) = ("$dir/backlog", "$dir/backups");
my $redis = NgxQueues::RedisServer->new;
my $runs = 0;
my $keep = 1;

sub create_files {
    for my $path (map { "$backlog/$_" } @_) {
        make_path(dirname($path));
        spurt($path, "5f3a9c01\n");
    }

    return;
}

# Returns the exit status and the output.

sub backup {
    my (%env) = @_;

    my $out = "$dir/out-" . ++$runs;
    my $status = reap(spawn({ out => $out, env => {
        REDIS_SOCKET => $redis->socket, REDIS_CHECK_RDB => 'true',
        BACKLOG_DIR => $backlog, %env,
    } }, $script, $backups, $keep), 60) // return 'the script does not end';

    return ($status >> 8) . ' ' . slurp($out);
}

sub is_rejected {
    my ($cause, $name) = @_;

    my @before = glob "$backups/dump-* $backups/dump-*/*/*/*/*";

    like(backup(), qr/^1 Redis refers to .*$cause/, "$name: the backup fails");

    return is_deeply([glob "$backups/dump-* $backups/dump-*/*/*/*/*"], \@before,
                     "$name: the older backup stays");
}

mkdir $backups or die "$backups: $!\n";

$redis->command('HSET', 'ngxq:{acme/shop}:bh', id => '5f3a9c01',
    a1 => '0 1000', a2 => '4096 1000', a3 => '4096 1000 released',
    a4 => '4096 1000 7,900,1000', 'k:a4' => '2000 ,');

$redis->command(qw/ACL SETUSER default -config/);
like(backup(), qr/^1 .*allow CONFIG GET/s, 'a denied CONFIG GET is named');
$redis->command(qw/ACL SETUSER default +config/);

like(backup(), qr/^0 /, 'new, released and fully pruned folders need no directory');

$redis->command('HSET', 'ngxq:{acme/shop}:bh', b1 => '4096 1000 7,900,1000 8,950,950',
    b2 => '4096 1000 8,900,1000', 'k:b2' => '2000 ,f2');
$redis->command('HSET', 'ngxq:{id/shop}:bh', id => '5f3a9c01', c1 => '4096 1000 1,9,9');
create_files(qw{id id.probe nodes.d/0123456789abcdef acme/shop/b1/f1 acme/shop/b2/f2
                id.org/shop/c1/f3});

like(backup(), qr/^0 /, 'a complete directory is saved');
is(join(' ', map { s{.*/}{}r } glob "$backups/*.backlog/*"), 'acme backup.bytes id id.org',
   'without the tokens and the probe');

unlink "$backlog/acme/shop/b2/f2";
is_rejected(qr{/acme/shop/b2 is missing or empty}, 'a folder without its survivor');

create_files('acme/shop/b2/f2');
remove_tree("$backlog/acme/shop/b1");
is_rejected(qr{/acme/shop/b1 is missing or empty}, 'a missing folder');

create_files('acme/shop/b1/f1');
$redis->command('HSET', 'ngxq:{acme/shop}:bh', b1 => '40960 1000 7,900,1000');
is_rejected(qr{/acme/shop/b1 lacks over a tenth}, 'a folder with one of ten files');

spurt("$backlog/id", "00000000\n");
is_rejected(qr/the id "00000000" instead of "5f3a9c01"/, 'another id');

remove_tree($backlog, { keep_root => 1 });
is_rejected(qr/the id "" instead/, 'an empty directory');

rmdir $backlog;
$redis->command('SWAPDB', 0, 3);
is_rejected(qr/is not an accessible directory/, 'no directory, and another database');

like(backup(REDIS_DATABASES => '0 1'), qr/^0 /, 'REDIS_DATABASES limits the check');

$redis->command('FLUSHALL');

# What a clock that was ahead and a killed backup leave

my $future = "$backups/dump-21990101T000000Z.rdb";

spurt($_, '') for $future, "$backups/dump-20260101T000000Z.rdb.part";
make_path("$dir/bin");
spurt("$dir/bin/date", <<'END', oct 755);
#!/bin/sh
PATH=${PATH#*:}
[ "$1" != +%s ] || set -- -d yesterday +%s
exec date "$@"
END

# The wrapper does not move Redis's clock, so this waits for the next second itself.
wait_for { time > $redis->command('LASTSAVE') };

my ($new) = backup(PATH => "$dir/bin:$ENV{PATH}") =~ /^0 (.*)/;

is_deeply([glob "$backups/*.rdb"], [$new, $future], 'after the clock is set back, the new backup stays');
is_deeply([glob "$backups/*.rdb.part"], [], 'an unfinished snapshot is removed');

like(backup(BACKLOG_KEEP => '1 hour'), qr/^1 .*BACKLOG_KEEP=1 hour is not a number/ms, 'an unknown unit is rejected');

$keep = 0;
like(backup(), qr/^1 .*KEEP=0 is not a number/ms, 'KEEP cannot be 0');
is(scalar(() = glob "$backups/*.rdb"), 4, 'both make a backup, and remove none');

# With this clock, copying the backlog takes a day.

spurt("$dir/bin/date", <<"END", oct 755);
#!/bin/sh
PATH=\${PATH#*:}
[ "\$1" = +%s ] && [ -d '$backups/backlog.part' ] && set -- -d '24 hours' +%s
exec date "\$@"
END

sub slow_backup {
    my ($backlog_keep) = @_;

    remove_tree("$backups/backlog.part");

    return backup(PATH => "$dir/bin:$ENV{PATH}", BACKLOG_KEEP => $backlog_keep);
}

$keep = 1;
create_files('id');

my %seconds = ('' => 3600, 90 => 90, '90s' => 90, '90m' => 5400, '2h' => 7200, '1d' => 86400);

like(slow_backup($_), qr/^1 .*longer than BACKLOG_KEEP \($seconds{$_} s\)/, "BACKLOG_KEEP=$_ is applied")
    for sort keys %seconds;

like(slow_backup('2d'), qr/^0 /, 'a longer time allows the backup');

spurt("$dir/checker", qq{#!/bin/sh\nprintf 'Stream listpack bad entry count\\033[2J\\n'; exit 1\n}, oct 755);
like(backup(REDIS_CHECK_RDB => "$dir/checker"), qr/\A1 Stream listpack bad entry count\?\[2J\nNo backup was made/,
     "a rejected snapshot fails with the checker's error");

done_testing;
