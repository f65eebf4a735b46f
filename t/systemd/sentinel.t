#!/usr/bin/perl

# The setup of docs/operate/availability.md with Debian's units and real sentinels: its
# drop-in, its drill, its ways out of a wait, and the restore of docs/operate/backup.md.

use strict;
use warnings;

use File::Basename 'basename';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::SystemdHost;
use NgxQueues::Wait;

my $host = NgxQueues::SystemdHost->new;

sub manual { return block('docs/operate/availability.md', $_[0]) =~ s/\b10\.0\.0\./127.0.0./gr }
sub sh { return $host->line(". ./sentinel.sh\n$_[0]") }

if (my ($server) = grep { m{/} } $ENV{REDIS_SERVER} // ()) {
    $host->copy('-L', $server, $server =~ s/server\z/cli/r);
    sh('install_other_server ' . basename($server) =~ s/-server\z//r);
}

sh("cat >$_->[0] <<'END'\n" . manual($_->[1]) . 'END')
    for [ 'directives.conf', qr/queues_redis_mode/ ], [ 'settings.conf', qr/appendfsync/ ], [ 'drop-in.conf', qr/ExecStartPre/ ];

note sh('redis-server --version');

subtest 'the first start' => sub {
    unlike(sh(<<'END'), qr/queues-await-failover:/, 'does not wait');
mkdir -p /etc/default
install /usr/sbin/queues-await-failover /usr/local/sbin/
set_password sesame
for n in 1 2 3; do create_server $n; create_sentinel $n; done
systemctl daemon-reload
for n in 3 2 1; do systemctl start $(unit $n); start_log $n; done
END

    sh('systemctl start sentinel-{1,2,3}; await is_healthy; configure_nginx; accept first');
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
    is(sh('words'), 'first after-2 after-3 last', 'every message arrives');
};

my $force = 'unset REDISCLI_AUTH; ' . manual(qr/sentinel failover/);

subtest 'an empty primary without a quorum' => sub {
    my $old = sh('accept kept; primary');

    sh("systemctl stop sentinel-{2,3}; crash_with_empty_disk $old; notice_crash");
    like(sh($force), qr/^OK\z/m, 'the forced failover');
    sh("await systemctl is-active \$(unit $old); systemctl start sentinel-{2,3}; await set_down_after 600000; await is_healthy");
    is(sh('words'), 'kept last', 'loses nothing');
};

subtest 'an empty primary whose replicas have priority 0' => sub {
    my ($old, $chosen) = split ' ', sh('accept kept; primary; replicas');

    sh(<<"END");
for n in \$(replicas); do server \$n config set replica-priority 0; server \$n config rewrite; done
await sentinels_know_priority_0
crash_with_empty_disk $old
notice_crash
END

    # Sentinel keeps making attempts of its own, and responds with INPROG during one.

    my $response;

    wait_for { ($response = sh($force)) !~ /^INPROG/m } 60;
    like($response, qr/^NOGOODSLAVE/m, 'the forced failover fails');

    like(sh(manual(qr/--scan/) =~ s/\bredis-cli/server $chosen/gr), qr/\Angxq:\S+ [1-9]\d*\z/, 'a replica shows its send count');

    sh(<<"END");
sed -i 's/^replica-priority 0/replica-priority 100/' /etc/redis/\$(name $chosen).conf
systemctl restart \$(unit $chosen)
fail_over $old
for n in 1 2 3; do server \$n config set replica-priority 100; server \$n config rewrite; done
END
    is(sh('primary'), $chosen, 'the restarted replica takes over');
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
