#!/usr/bin/perl

# src/systemd/queues-backup saves a snapshot that began after the script did,
# or fails and keeps the older backup.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/children gone reap slurp spawn spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my $script = "$NgxQueues::Process::top/src/systemd/queues-backup";
my ($bin, $backups) = (temp_dir(), temp_dir());
my $redis = NgxQueues::RedisServer->new(config => ['--save', '3600 1']);
my $snapshot = $redis->dir . '/dump.rdb';

# The script pauses at its first INFO, and before and after its first BGSAVE, until the
# test lets it continue.
# With SLOW_INFO, the wrapper delays the end of INFO until a snapshot in progress has ended.

spurt("$bin/redis-cli", <<'END', oct 755);
#!/bin/sh
PATH=${PATH#*:}

pause() {
    mkdir "$RUN/$1.seen" 2>/dev/null && touch "$RUN/$1"
    while [ -e "$RUN/$1" ]; do sleep 0.05; done
}

case $* in
    *INFO*)   pause info ;;
    *BGSAVE*) pause before
esac

redis-cli "$@"
status=$?

case $* in
    *BGSAVE*) pause after ;;
    *INFO*)
        while [ "$SLOW_INFO" ] && redis-cli "$@" | grep -q rdb_bgsave_in_progress:1; do
            sleep 0.05
        done
esac

exit $status
END

# Runs the functions "info", "before" and "after" in those pauses. Returns the exit
# status and the output.

sub backup {
    my (%actions) = @_;

    my $run = temp_dir();
    my $pid = spawn({ out => "$run/out", env => {
        REDIS_SOCKET => $redis->socket, REDIS_CHECK_RDB => 'true', BACKLOG_DIR => "$run/none",
        PATH => "$bin:$ENV{PATH}", RUN => $run,
    } }, $script, $backups, 1);

    for my $pause (qw/info before after/) {
        wait_for { -e "$run/$pause" || gone($pid) };
        $actions{$pause}->() if $actions{$pause};
        unlink "$run/$pause";
    }

    my $status = reap($pid, 60) // return 'the script does not end';

    return ($status >> 8) . ' ' . slurp("$run/out");
}

sub backup_fails {
    my ($name, $cause, %actions) = @_;

    my @before = glob "$backups/*";

    like(backup(%actions), qr/^1 Redis could not .*$cause/, "$name: the backup fails");

    return is_deeply([glob "$backups/*"], \@before, "$name: the older backup stays");
}

sub set_snapshot_seconds {
    my ($seconds) = @_;

    return $redis->command(qw/CONFIG SET rdb-key-save-delay/, $seconds * 1e6);
}

# A directory in the snapshot's place makes it fail, just after another one has succeeded.

sub fail_a_snapshot {
    backup_fails('a failed snapshot', 'write its snapshot', before => sub {
        $redis->command('SAVE');
        unlink $snapshot;
        mkdir $snapshot or die "$snapshot: $!\n";
    });

    return rmdir $snapshot;
}

my $second;

like(backup(after => sub {
    $second = spawn({ out => "$bin/second", env => { REDIS_SOCKET => $redis->socket, BACKLOG_DIR => "$bin/none" } },
                    $script, $backups, 1);
    wait_for { slurp("$bin/second") };
    like(slurp("$bin/second"), qr/^Waiting for another backup/, 'a second backup waits');
}), qr/^0 /, 'the first one succeeds');
is(reap($second, 60), 0, 'and then the second');

# Returns the exit status and the output of a backup under the caller's own lock.
# The wrapper shortens the script's wait for a lock.

sub locked_backup {
    my ($command) = @_;

    my $wrappers = temp_dir();

    spurt("$wrappers/flock", <<'END', oct 755);
#!/bin/sh
[ "$*" != '-w 3600 9' ] || set -- -n 9
exec "$(PATH=${PATH#*:}; command -v flock)" "$@"
END

    my %env = (PATH => "$wrappers:$ENV{PATH}", REDIS_SOCKET => $redis->socket, BACKLOG_DIR => "$bin/none");
    my $status = reap(spawn({ out => "$wrappers/out", env => \%env }, 'sh', '-c', $command, $script, $backups), 60)
        // return 'the script does not end';

    return ($status >> 8) . ' ' . slurp("$wrappers/out");
}

like(locked_backup('flock "$1" "$0" "$1/" 1'), qr/^0 \S+\.rdb$/, 'the caller can lock the directory');
like(locked_backup('exec 9<"$1"; flock 9; "$0" "$1" 1; exit'), qr/^0 \S+\.rdb$/, "also on the script's own descriptor");
like(locked_backup('flock --close "$1" "$0" "$1" 1'), qr/^1 .*still locked after an hour/s,
     'a lock that is never released fails the backup');

like(backup(info => sub {
    my $start = time;

    wait_for { time > $start };
    $redis->command('SAVE');
}), qr/^0 /, 'another snapshot can end while the script reads the state');

$redis->command(SET => key => 'old value');
set_snapshot_seconds(0.5);

like(backup(before => sub {
    $redis->command('BGSAVE');
    $redis->command(SET => key => 'new value');
}), qr/^0 /, 'the script waits for another snapshot');
like(join('', map { slurp($_) } glob "$backups/*.rdb"), qr/new value/, 'and takes its own');

fail_a_snapshot();

{
    local $ENV{SLOW_INFO} = 1;

    like(backup(), qr/^0 /, 'a Redis whose last snapshot failed is saved');
}

fail_a_snapshot();

# Redis starts the snapshot while the script is paused, so frequent rewrites cannot
# starve it.

like(backup(before => sub { $redis->command('BGREWRITEAOF') },
            after => sub { wait_for { -e $snapshot } }),
     qr/^0 /, 'the snapshot follows an AOF rewrite');

fail_a_snapshot();
like(backup(before => sub { $redis->command('BGREWRITEAOF') }), qr/^0 /,
     'the script waits while Redis postpones it after a failure');

{
    local $ENV{REDIS_CLI_OPTIONS} = '-h 127.0.0.1 --tls --user default --cacert ca.pem';

    like(backup(), qr/^0 /, "the socket needs none of queues-restore's options for TLS");
}

$redis->command(qw/ACL SETUSER default -bgsave/);
backup_fails('a forbidden BGSAVE', 'NOPERM');
$redis->command(qw/ACL SETUSER default +bgsave -info/);
like(backup(), qr/^1 .*^INFO failed/ms, 'a forbidden INFO is reported');
$redis->command(qw/ACL SETUSER default +info/);

# Redis cancels a snapshot with SIGUSR1, and does not count that as a failure.

set_snapshot_seconds(600);
backup_fails('a cancelled snapshot', 'write its snapshot', after => sub {
    wait_for { scalar(() = glob $redis->dir . '/temp-*.rdb') };
    kill USR1 => children($redis->pid);
});

# A restart also resets the count of snapshots, so begin with the same value.

$redis->command(qw/CONFIG RESETSTAT/);
backup_fails('a crash and a restart', 'write its snapshot', after => sub {
    kill KILL => children($redis->pid);
    $redis->kill;
    $redis->start;
});

done_testing;
