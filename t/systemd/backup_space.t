#!/usr/bin/perl

# queues-backup.service leaves space on Redis's disk. t/deb/deploy_backups.t fills a
# disk with real traffic.

use strict;
use warnings;

use Test::More;

use NgxQueues::SystemdHost;

my $BACKUPS = '/var/backups/queues';
my $host = NgxQueues::SystemdHost->new;

$host->deploy(<<"END");
mkdir /disk /var/lib/redis-queues $BACKUPS
mount -t tmpfs -o size=120m tmpfs /disk
install -d -o redis -g redis /disk/redis /disk/backups
mount --bind /disk/redis /var/lib/redis-queues
mount --bind /disk/backups $BACKUPS
queues-setup
head -c 2M /dev/urandom | redis -x set large
END

# Leaves space for a snapshot and the reserve, and so many MiB more. Returns "saved", or the error.

sub back_up_with {
    my ($spare_mib) = @_;

    my $free = 4 * $host->line('stat -c %s /disk/redis/dump.rdb') + (64 + $spare_mib) * 2**20;

    return $host->line(<<"END");
rm -f /disk/other
fallocate -l \$((\$(df -B1 --output=avail /disk | tail -n 1) - $free)) /disk/other
systemctl start queues-backup 2>/dev/null && echo saved \\
    || { journalctl --sync; journalctl -o cat -n 1 -t queues-backup; }
END
}

sub files { return $host->sh("find $BACKUPS -mindepth 1 | sort") }

is(back_up_with(0.5), 'saved', 'a backup that leaves the reserve');

my $before = files();

$host->sh("install -d -o redis $BACKUPS/backlog.part");
like(back_up_with(-2.5), qr/too little disk space: free 3 MiB, or give $BACKUPS its own volume/, 'one that would not');
is(files(), $before, 'keeps the older backups, and no partial file');

# 10 MiB in blocks, and far less in bytes

$host->sh('cd /var/lib/nginx/queues/acme; for name in {1..2560}; do echo >$name; done');
$host->sh(qq{install /dev/stdin /usr/local/bin/rsync <<<'[ -z "\${*##*--dry-run*}" ] || exit 9; exec /usr/bin/rsync "\$@"'});
like(back_up_with(6.5), qr/free 4 MiB/, "the backlog's files count, before they are copied");
is(files(), $before, 'that leaves nothing either');

$host->sh('rm /usr/local/bin/rsync');
is(back_up_with(10.5), 'saved', 'the named amount is enough');
is(back_up_with(0.5), 'saved', 'the files of the previous backup do not count again');

$host->sh("mount -t tmpfs -o size=16m tmpfs $BACKUPS");
is(back_up_with(-60), 'saved', 'a separate volume needs no reserve');

done_testing;
