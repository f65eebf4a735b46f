#!/usr/bin/perl

# In the setup by hand, Sentinel promotes no server that has restarted. The servers begin
# with the drop-in of 0.12.0, and get the rule through the step of docs/upgrading.md.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'slurp';
use NgxQueues::SentinelHost;

my $host = NgxQueues::SentinelHost->new;

sub sh { return $host->line($_[0]) }

subtest 'the drop-in of 0.12.0' => sub {
    $host->write_file('drop-in.conf', <<'END');
[Unit]
Wants=network-online.target
After=network-online.target

[Service]
Environment=REDIS_DIR=/var/lib/redis
EnvironmentFile=-/etc/default/queues-await-failover
ExecStartPre=+/usr/bin/setpriv --reuid=redis --regid=redis --clear-groups --no-new-privs /usr/local/sbin/queues-await-failover 127.0.0.1:6379 127.0.0.2:6379 127.0.0.3:6379
TimeoutStartSec=infinity
RestartSec=5s
END
    $host->start_servers;

    sh('accept first; systemctl restart --no-block redis-server; await has_logged 1 "waiting for a failover"; fail_over 1');
    isnt(sh('primary'), 1, 'still fails over');
    is(sh('words'), 'first last', 'with every message');
};

subtest 'the upgrade' => sub {
    my ($step) = slurp("$NgxQueues::Process::top/docs/upgrading.md") =~ /^\| Redis's unit runs `queues-await-failover` \|(.*)/m;
    my ($install, $reload) = $step =~ /run `(.*?)`, add the last five lines of the \[drop-in\].* run `(.*?)`/;
    my $processes = 'systemctl show -p MainPID redis-server redis-server@{2,3}';
    my $before = sh($processes);

    $host->write_file('drop-in.conf', $host->manual(qr/ExecStartPre/));
    sh("$install\nfor n in 1 2 3; do tail -n 5 drop-in.conf | for_server \$n >>\$(drop_in \$n); done\n$reload");
    is(sh("await is_healthy; $processes"), $before, 'restarts nothing');
};

sub roles { return split ' ', sh('primary; replicas') }

subtest 'a power cut, with one replica behind and the primary late' => sub {
    my ($primary, $current, $stale) = roles();

    sh(<<"END");
accept early
crash \$(unit $stale)
accept late
crash \$(unit $primary) \$(unit $current) redis-server\@sentinel-{1,2,3}
start_replicas $stale $current
END
    is(sh('attempt_failover'), 'no-good-slave', 'Sentinel promotes neither replica');

    unlike(sh("systemctl start \$(unit $primary); start_log $primary"), qr/waiting for a failover/, 'the primary does not wait');
    is(sh('await is_healthy; words'), 'early late last', 'every message arrives');
};

subtest 'a crash of the primary during the first copy' => sub {
    my ($primary, @replicas) = roles();

    sh(<<"END");
accept kept
server $primary config set repl-diskless-sync-delay 600
for n in @replicas; do systemctl stop \$(unit \$n); find /var/lib/\$(name \$n) -mindepth 1 -delete; done
start_replicas @replicas
crash \$(unit $primary)
END
    is(sh('attempt_failover'), 'no-good-slave', 'Sentinel promotes no empty replica');

    unlike(sh("systemctl start \$(unit $primary); start_log $primary"), qr/waiting for a failover/, 'the primary does not wait');
    is(sh('await is_healthy; words'), 'kept last', 'every message arrives');
};

subtest 'a restore of an old primary' => sub {
    my ($old) = roles();

    sh("server $old --rdb dump.rdb; replace_primary $old");
    isnt($host->run("queues-restore --yes --unit \$(unit $old) /root/dump.rdb"), 0, 'fails');
    like($host->out, qr/has started as a replica/, 'with the cause');
    sh('await is_healthy');
};

subtest 'a power cut after a failover, with the old primary first and the new one late' => sub {
    my ($old) = roles();

    sh("accept early; replace_primary $old; accept late");

    my ($new, $replica) = grep { $_ != $old } roles();

    sh(<<"END");
crash \$(unit $new) \$(unit $replica) redis-server\@sentinel-{1,2,3}
systemctl start --no-block \$(unit $old)
await has_logged $old 'waiting for a'
start_replicas $replica
sentinels start
await responds $old
END
    is(sh('attempt_failover'), 'no-good-slave', 'Sentinel does not promote the old primary');
    is(sh("systemctl start \$(unit $new); await is_healthy; words"), 'early late last', 'every message arrives');
};

subtest 'another priority' => sub {
    my (undef, $replica) = roles();

    is(sh("echo REPLICA_PRIORITY=7 >>/etc/default/queues-await-failover; systemctl restart \$(unit $replica); priority $replica"),
       7, 'REPLICA_PRIORITY sets it');
};

done_testing;
