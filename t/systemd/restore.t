#!/usr/bin/perl

# queues-restore under systemd, on the Redis of queues-setup: the list, the bad inputs,
# and a restore after each kind of loss.

use strict;
use warnings;

use Test::More;

use NgxQueues::SystemdHost;

my $host = NgxQueues::SystemdHost->new;
my $snapshot = $host->deploy;
my $files = $snapshot =~ s/rdb\z/backlog/r;
my $restore = "queues-restore --yes $snapshot";
my $BACKLOG = '/var/lib/nginx/queues';
my $DATA = '/var/lib/redis-queues';

sub nginx_process { return $host->line('systemctl show --value -p MainPID nginx') }

# The change lasts only for this check.

sub rejects_with {
    my ($change, $undo, $cause, $command) = @_;

    $host->sh($change);
    $host->rejects($command // $restore, $cause, $change);

    return $host->sh($undo);
}

$host->sh(<<"END");
mkdir bad
: >bad/dump-20260101T000000Z.rdb
head -c -100 $snapshot >bad/dump-20260102T000000Z.rdb
{ printf REDIS0099; tail -c +10 $snapshot; } >bad/dump-20260103T000000Z.rdb
ln -s $snapshot bad/dump-20260104T000000Z.rdb
install -m 600 -o 4711 $snapshot 'bad/dump-a;b.rdb'
END

subtest 'the list' => sub {
    my $before = $host->sh('state');

    like($host->sh('queues-restore'), qr/^20\d\d-\d\d-\d\d \d\d:\d\d:\d\d +[1-9]\d* +[1-9]\d*  \Q$snapshot\E\nChoose/m,
         'it has the time, the keys and the size');
    like($host->sh('queues-restore bad'), qr/\A.*\n(?:2026-01-0\d 00:00:00 +unusable .*\n){4}unknown +\d+ .*a\\;b\.rdb\n/,
         'marks the unusable ones, and quotes a name');
    is($host->sh('state'), $before, 'and restores none');

    is($host->sh('queues-restore >/dev/null'), '', 'it has no warning');
    like($host->sh('systemctl stop queues-backup.timer; queues-restore >/dev/null; systemctl start queues-backup.timer'),
         qr/\A.*the backups are still stopped.*systemctl start queues-backup\.timer.*\n\z/, 'unless the timer is stopped');
};

subtest 'a program without common.sh' => sub {
    $host->sh('cp -r systemd incomplete; rm incomplete/common.sh');

    for my $command ('queues-setup', $restore, "$restore --backlog-only") {
        like($host->sh("incomplete/$command || echo status \$?"), qr{\A.*/common\.sh: No such file.*\nstatus 1\n\z}, $command);
    }
};

subtest 'bad arguments' => sub {
    like($host->sh('queues-restore --help'), qr/\AUsage: queues-restore.*--take-over.*--backlog-only.*REDIS_DIR/s, '--help');

    $host->rejects("queues-restore $_->[0]", $_->[1], $_->[0]) for
        ['--yes', qr/name the snapshot/],
        ['--take-over', qr/name the snapshot/],
        ["$files/", qr/name its \.rdb file/],
        ['/etc', qr/has no snapshots/],
        ["--force $snapshot", qr/unknown argument "--force"/],
        ["$snapshot --unit", qr/--unit needs a name/],
        ["--yes $snapshot $snapshot", qr/name one snapshot instead of 2/],
        ["--unit redis-server --backlog-only $snapshot", qr/omit --unit/],
        ["--yes --unit misspelled $snapshot", qr/systemd has no unit misspelled/],
        ["--yes --unit nginx $snapshot", qr/does not run redis-server/],
        ["--yes --unit redis-server $snapshot", qr/would only erase the data of redis-server\.service/],
        [$snapshot, qr/drops the messages.*without a terminal; pass --yes/s];

    $host->rejects("setpriv --reuid=nobody $restore", qr/run this as root/, 'another user');
    $host->rejects("REDIS_DIR=/srv $restore", qr{REDIS_DIR is /srv, but .* names $DATA}, 'another directory');
};

subtest 'bad snapshots' => sub {
    $host->rejects('queues-restore --yes missing.rdb', qr/is missing/, 'a missing one');
    $host->rejects("queues-restore --yes bad/dump-2026010$_->[0]T000000Z.rdb", $_->[1], $_->[2]) for
        [1, qr/Unexpected EOF.*is empty, damaged/s, 'an empty one'], [2, qr/damaged/, 'a truncated one'],
        [3, qr/from a newer Redis/, 'a newer one'], [4, qr/is a link/, 'a link'];

    $host->sh(q{printf '%s\n' '#!/bin/sh' 'printf "Stream listpack bad entry count\033[2J"; exit 1' | install /dev/stdin /usr/local/bin/rejects});
    $host->rejects("REDIS_CHECK_RDB=rejects $restore", qr/entry count\?\[2J.*is repairable; see .*troubleshooting/s,
                   'one that needs the repair of its streams');

    $host->sh("{ cat $snapshot; printf %040d 0; } >piped.rdb");
    $host->rejects('queues-restore --yes piped.rdb', qr/has 40 extra bytes/, 'the end mark of "redis-cli --rdb -"');

    my $undo = "rm -rf $files; cp -a kept $files";

    $host->sh("cp -a $files kept");
    rejects_with("rm -r $files; ln -s /root $files", $undo, qr/backlog is a link/);
    rejects_with("ln -s /etc/passwd $files/acme/link", $undo, qr{backlog/acme/link is a link});
    rejects_with("install -m 600 /etc/passwd $files/acme/private", $undo, qr{acme/private is a link, or .* cannot read it});
    rejects_with("truncate -s -1 $files/acme/shop/*/*", $undo, qr/has \d+ of its \d+ bytes; copy it again/);
    rejects_with("rm $files/id", $undo, qr/lacks the file id/);
    rejects_with("rm -r $files", $undo, qr/Warning: .*backlog is missing.*pass --yes/s, "queues-restore $snapshot");
    rejects_with("rm -r $files", $undo, qr/backlog is missing/, "$restore --backlog-only");
};

subtest 'a machine that is not ready' => sub {
    my $undo = 'rm -f /etc/nginx/conf.d/bad.conf; write_queues_conf';

    rejects_with('echo "misspelled;" >/etc/nginx/conf.d/bad.conf', $undo, qr/unknown directive "misspelled".*nginx rejects/s);
    rejects_with('sed -i /backlog/d /etc/nginx/conf.d/queues.conf', $undo, qr/nginx has no queues_backlog_path/);

    rejects_with('echo "queues_redis_database 5;" >/etc/nginx/conf.d/bad.conf', $undo,
                 qr/Warning: nginx uses database 5, where the snapshot has no keys.*pass --yes/s, "queues-restore $snapshot");
    rejects_with('echo "queues_redis_password_file queues.secret;" >/etc/nginx/conf.d/bad.conf', $undo,
                 qr/nginx sends a password, but .* has none/);
    rejects_with("sed -i 's|^dir .*|dir ./|' /etc/redis/redis-queues.conf; install -d -o redis /srv/other",
                 "sed -i 's|^dir .*|dir $DATA|' /etc/redis/redis-queues.conf",
                 qr{keeps its data in $DATA instead of /srv/other}, "REDIS_DIR=/srv/other $restore");

    rejects_with(<<'END', 'rm -r /etc/systemd/system/nginx.service.d; systemctl daemon-reload', qr/uses the Redis at 127\.0\.0\.2/);
sed 's/include .*/queues_redis 127.0.0.2;/' /etc/nginx/nginx.conf >/etc/nginx/other.conf
printf '[Service]\nExecStart=\nExecStart=/usr/sbin/nginx -c /etc/nginx/other.conf\n' \
    | install -D /dev/stdin /etc/systemd/system/nginx.service.d/other.conf
systemctl daemon-reload
END

    # Redis's file system is the container's.

    rejects_with('mount -o remount,size=$(($(df -k --output=used / | tail -n 1) + 8000))k /', 'mount -o remount,size=4g /',
                 qr{$DATA needs 1\d MiB of free space});
    rejects_with("mount -t tmpfs -o size=1m,uid=33,mode=700 tmpfs $BACKLOG", "umount $BACKLOG",
                 qr{$BACKLOG needs 16 MiB of free space});
};

subtest 'a backup that fills its disk' => sub {
    my $output = $host->sh(<<"END");
mkdir small
mount -t tmpfs -o size=2m tmpfs small
for name in {1..30}; do head -c 100k /dev/zero >$BACKLOG/acme/large\$name; done
! queues-backup small
rm $BACKLOG/acme/large*
echo "left: \$(ls small)"
umount small
END
    like($output, qr/No space left.*^left: \n\z/ms, 'it frees the space, which Redis may need');
};

subtest 'a terminal' => sub {
    my $answer = sub { $host->run("echo $_[0] | script -qec 'queues-restore $snapshot' /dev/null") };

    $host->sh('systemctl stop queues-backup.timer; send later');

    my $before = $host->sh('state');

    isnt($answer->('n'), 0, 'no');
    unlike($host->out, qr/Warning/, 'a sound backup gets no warning');
    like($host->out, qr/\Q$snapshot\E.*Continue\?.*declined.*backups are still stopped.*Nothing has changed/s, 'says so');
    is($host->sh('state'), $before, 'and changes nothing');

    is($answer->('y'), 0, 'yes');
    like($host->out, qr/The replaced data is in $DATA\/lost-.*^Restored \d+ keys.*^Restart your workers.*backlog adopt/ms,
         'restores, and prints the remaining steps');
    is($host->line('receive'), 'saved', 'Redis has only the saved message');
    is($host->line('systemctl is-active queues-backup.timer'), 'active', 'the backups run again');
    like($host->sh("cat $DATA/lost-*/appendonlydir/*.incr.aof | grep -ac ngxq"), qr/\A[1-9]/, 'the replaced data is kept');
};

subtest 'Redis and the directory are lost' => sub {
    $host->sh("systemctl stop redis-server\@queues; rm -r $DATA $BACKLOG; systemctl restart redis-server\@queues nginx");
    $host->sh('systemd-run -u shop -p Requires=nginx.service -p Requires=redis-server@queues.service sleep infinity');
    $host->sh("send later; back_up; $restore");
    is($host->run('systemctl is-active shop && systemctl stop shop'), 0, 'a service that requires nginx and Redis keeps running');
    is($host->line('receive'), 'saved', 'the chosen snapshot returns, although a newer one exists');
    is($host->sh("find $BACKLOG ! -user www-data -o -perm /077"), '', "the files belong to nginx's user alone");

    $host->sh('send new; systemctl kill -s KILL redis-server@queues; systemctl restart redis-server@queues');
    is($host->line('receive'), 'new', 'later messages survive a crash');
};

subtest 'a backup without its recorded size' => sub {
    $host->sh("mv $files/backup.bytes .; rm -r $BACKLOG; $restore; mv backup.bytes $files/");
    is($host->line('receive'), 'saved', 'it is restored');
};

subtest 'only the directory is lost' => sub {
    my $redis = 'systemctl show -p InvocationID redis-server@queues';

    $host->sh('send second');

    my $only = 'queues-restore --yes --backlog-only ' . $host->line('back_up');
    my $process = $host->sh($redis);

    $host->sh("systemctl stop queues-backup.timer; rm -r $BACKLOG; systemctl restart nginx");
    $host->sh('export QUEUES_PROJECT=acme/other; await queuectl queues create jobs; send new');
    $host->rejects($only, qr/another id.*"A lost directory".*backups are still stopped/s, 'files under a new id');

    $host->sh("rm -r $BACKLOG/acme/other");
    like($host->sh($only), qr/^Restored the missing files/m, 'without them, it is restored');
    is($host->line('receive'), 'second', 'with its message');
    is($host->sh($redis), $process, 'Redis has kept running');
    is($host->line('systemctl is-active queues-backup.timer'), 'active', 'the backups run again');
};

subtest 'the backlog volume fails while nginx is stopped' => sub {
    my $drop_in = '/etc/systemd/system/nginx.service.d/fail.conf';

    for my $option ('--backlog-only', '') {
        $host->sh(<<"END");
mount -t tmpfs -o uid=33,mode=700 tmpfs $BACKLOG
printf '[Service]\nExecStopPost=mount -o remount,ro $BACKLOG\n' | install -D /dev/stdin $drop_in
systemctl daemon-reload
END
        my $process = nginx_process();

        isnt($host->run("$restore $option"), 0, "the restore fails $option");
        like($host->out, qr/cannot write $BACKLOG\/id.*epeat this command\.\n\z/s, 'with the cause');
        isnt(nginx_process(), $process, 'nginx was stopped');
        is($host->line('site'), 'the shop', 'and serves its site again');
        $host->sh("rm $drop_in; systemctl daemon-reload; umount -l $BACKLOG");
    }
};

subtest 'a restore that the operator has finished by hand' => sub {
    $host->sh('echo misspelled >>/etc/redis/redis-queues.conf');
    isnt($host->run($restore), 0, 'Redis does not start');
    like($host->out, qr/journalctl -u redis-server\@queues.*given the snapshot, but the restore is unfinished/s, 'it says so');

    $host->sh('sed -i /misspelled/d /etc/redis/redis-queues.conf; systemctl restart redis-server@queues; receive; send later');

    like($host->sh($restore), qr/\A(?!.*Restored).*switched to this snapshot at 20.* UTC, and kept Redis's data.*again/s,
         'the next run does not claim a restore');
    is($host->line('receive'), 'later', 'and keeps the data');
    like($host->sh($restore), qr/^Restored/m, 'another run loads the snapshot');
    is($host->line('receive'), 'saved', 'with its message');
};

subtest 'something starts Redis during the switch' => sub {
    $host->run(<<"END");
setpriv() {
    [[ \$* != *'ln -fT'* ]] || systemctl start redis-server\@queues
    command setpriv "\$@"
}
export -f setpriv
$restore
END
    like($host->out, qr/\A(?!.*Restored).*something has started/s, 'the restore fails');
    like($host->sh($restore), qr/^Restored/m, 'and a repeat switches again');
};

subtest 'a backup without backlog files' => sub {
    my $process = nginx_process();

    $host->sh("cp $snapshot alone.rdb; queues-restore --yes alone.rdb");
    is(nginx_process(), $process, 'nginx keeps running');
    is($host->line('receive'), 'saved', 'and has the message');
};

subtest 'new machines' => sub {
    my $redis_file = '/etc/nginx/conf.d/queues-redis.conf';

    $host->sh("become_new_machine; echo 'queues_redis_password_file queues.secret;' >>$redis_file");
    $host->run("$restore --take-over");
    like($host->out, qr/nginx logs in to Redis, but a new Redis has no password.*Nothing has changed/s, 'Redis had a password');

    $host->sh("rm $redis_file; $restore --take-over");
    is($host->line('site; receive'), "the shop\nsaved", 'nginx has no queues_redis, and cannot start without it');

    $host->sh('become_new_machine; mount -o bind,ro /var/backups/queues /var/backups/queues');
    like($host->sh("$restore --take-over"), qr/the backups will fail.*^Restored/ms, 'the backups are on a read-only disk');
    is($host->line('systemctl is-enabled redis-server@queues'), 'enabled', 'Redis is enabled all the same');
};

subtest 'nginx does not start again' => sub {
    $host->sh('echo "server { listen 127.0.0.1:6379; }" >/etc/nginx/conf.d/taken.conf; systemctl start redis-server');
    isnt($host->run($restore), 0, 'the restore fails');
    like($host->out, qr/nginx does not start, so its sites are down.*unfinished/s, 'with the cause');
    is($host->line('redis ping'), 'PONG', 'but Redis runs');
};

done_testing;
