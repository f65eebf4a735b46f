#!/usr/bin/perl

# The setup by hand of docs/examples/systemd/README.md: its drop-in, its drill, its ways
# out of a wait, and the restore of docs/operate/backup.md.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::SentinelHost;
use NgxQueues::Wait;

my $host = NgxQueues::SentinelHost->new;

sub manual { return $host->manual($_[0]) }
sub sh { return $host->line($_[0]) }

subtest 'the first start' => sub {
    unlike($host->start_servers, qr/queues-await-failover:/, 'waits for no failover');
    is(sh('for n in 1 2 3; do priority $n; done | paste -s'), "100\t100\t100", 'every server can be promoted');
    like(sh('env -u REDISCLI_AUTH redis-cli -h 127.0.0.2 -p 26379 ping'), qr/^NOAUTH/, 'a sentinel needs the password');
    is(sh('ss -Hltn sport = 26379 | awk \'{ print $4 }\' | sort | paste -s -d " "'),
       '127.0.0.1:26379 127.0.0.2:26379 127.0.0.3:26379', 'and listens only on its address');
    sh('accept first');
};

subtest 'a wrong password' => sub {
    like(sh('set_password wrong; systemctl restart redis-server@3 || echo failed; start_log 3'),
         qr/^failed\n.*cannot get INFO from 127\.0\.0\.2:6379 \(NOAUTH/ms, 'fails the start, and names a server');
    sh('set_password sesame; await systemctl is-active redis-server@3; await is_healthy');
};

subtest 'a rolling restart' => sub {
    unlike(sh("systemctl restart redis-server\@$_; start_log $_; await is_healthy; accept after-$_"),
           qr/queues-await-failover:/, "replica $_ does not wait") for 2, 3;

    my $drill = manual(qr/systemctl restart/);

    like(sh("($drill) &\nawait has_logged 1 waiting; fail_over 1; wait \$!"),
         qr/waiting for a failover, at most 120 seconds/, 'the drill shows that the primary waits');
    isnt(sh('primary'), 1, 'a replica has taken over');
    like(sh('start_log 1'), qr/waiting for a copy.*replica-priority is now 100/s, 'the old primary gets its priority after a copy');
    is(sh('words'), 'first after-2 after-3 last', 'every message arrives');
};

my $force = manual(qr/sentinel failover queues/);

subtest 'an empty primary without a quorum' => sub {
    my $old = sh('accept kept; primary');

    sh("sentinels stop 2 3; crash_with_empty_disk $old; notice_crash");
    like(sh($force), qr/^OK\z/m, 'the forced failover');
    sh("await has_logged $old 'waiting for a majority'; sentinels start 2 3; await set_down_after 600000; await is_healthy");
    is(sh('words'), 'kept last', 'loses nothing');
};

subtest 'an empty primary whose replicas have restarted too' => sub {
    my ($old, $chosen, $other) = split ' ', sh('accept kept; primary; replicas');

    like(sh(<<"END"), qr/no replica has a replica-priority above 0/, 'names the cause of its wait');
crash_with_empty_disk $old
crash \$(unit $chosen) \$(unit $other)
start_replicas $chosen $other
await has_logged $old replica-priority
start_log $old
END
    is(sh('attempt_failover; notice_crash'), 'no-good-slave', 'Sentinel promotes neither');

    # Sentinel keeps making attempts of its own, and responds with INPROG during one.

    my $response;

    wait_for { ($response = sh($force)) !~ /^INPROG/m } 60;
    like($response, qr/^NOGOODSLAVE/m, 'the forced failover fails');

    like(sh(block('docs/operate/availability.md', qr/--scan/) =~ s/\bredis-cli/server $chosen/gr),
         qr/\Angxq:\S+ [1-9]\d*\z/, 'a replica shows its send count');

    sh("server $chosen config set replica-priority 100; fail_over $old");
    is(sh('primary'), $chosen, 'the chosen replica takes over');
    is(sh('words'), 'kept last', 'with every message');
};

my ($primary, @replicas) = split ' ', sh('accept saved; primary; replicas');
my ($unit, @replica_units) = map { sh("unit $_") } $primary, @replicas;
my $restore = "queues-restore --yes --unit $unit /root/dump.rdb";

sh("server $primary --rdb dump.rdb");

sub restores {
    my ($loss) = @_;

    my $output = sh(<<"END");
accept later
$loss
systemctl stop @replica_units
$restore
set_down_after 600000
systemctl start @replica_units
await is_healthy
END
    like($output, qr/^Restored [1-9]/m, 'queues-restore succeeds');
    is(sh('primary'), $primary, 'the restored server stays the primary');
    like(sh("start_log $primary"), qr/waiting for a replica.*replica-priority is now 100/s, 'and has its priority');

    return is(sh('words'), 'saved last', 'with the messages of the backup');
}

subtest 'a restore of running servers' => sub { restores('') };

subtest 'a restore after all three disks are lost' => sub {
    restores(<<"END");
systemctl stop @replica_units $unit
find /var/lib/redis* -mindepth 1 -delete
set_down_after 2000
await is_objectively_down
END
};

subtest 'a restore of a primary that waits' => sub {
    restores(<<"END");
crash_with_empty_disk $primary
timeout 20 $restore 2>rejected || :
grep 'waits for a failover.*stop its replicas' rejected
systemctl stop $unit
END
};

done_testing;
