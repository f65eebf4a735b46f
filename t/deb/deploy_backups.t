#!/usr/bin/perl

# The deployment guide's hourly backups on a small disk, with their alert, and the
# manual's advice for a drill and for a move to another Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::ContainerDeployment;
use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;

subtest '24 backups on a small disk' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;

    my $alert_is = sub {
        my ($state, $name) = @_;

        return $machine->eventually('curl -sS http://127.0.0.1:9090/api/v1/rules',
                                    qr/"state":"$state","name":"QueuesBackupFailing"/, $name);
    };

    $machine->sh(<<'END');
mkdir /disk
mount -t tmpfs -o size=648m tmpfs /disk
for dir in /var/lib/redis-queues /var/lib/nginx /var/backups; do
    mkdir -p $dir
    cp -a $dir /disk
    mount --bind /disk/${dir##*/} $dir
done
chown redis: /var/lib/redis-queues
END
    $machine->follow;

    # Debian's configuration already scrapes node_exporter.

    $machine->sh(q{sed -i 's/ 15s/ 5s/; /^rule_files:/a \  - queues-alerts.yml' /etc/prometheus/prometheus.yml});
    $machine->sh('until curl -fs http://127.0.0.1:9090/-/ready; do sleep 1; done');
    $machine->sh($machine->step(qr/promtool/));

    # A snapshot of these 9,000 messages takes about a third of their 90 MB. Without
    # nginx's compression, they keep that size in Redis and in the AOF, which shares the disk.

    $machine->with_reload("sed -i 's/memory=128m/memory=256m/; \$a queues_backlog * off;' /etc/nginx/conf.d/queues.conf\n"
                          . "systemctl reload nginx\n");
    $machine->sh(<<'END');
queuectl queues create waiting
queuectl queues create passing
python3 -c 'import os
for _ in range(9000): print(os.urandom(1700).hex() + "x" * 6600)' >bodies
queuectl send waiting --lines <bodies
END

    my $process = 'systemctl show -p MainPID,NRestarts redis-server@queues';
    my $before = $machine->sh($process);
    my $results = '';

    # An AOF rewrite frees space for one more backup, and the load above decides in which round.

    while (length $results < 24 || $results =~ /\A.{22}-\+\z/) {
        $results .= $machine->sh(<<'END');
head -n 400 bodies | queuectl -q send passing --lines >/dev/null
queuectl -q queues purge passing --yes >/dev/null
systemctl reset-failed
systemctl start queues-backup 2>/dev/null && printf + || printf -
END
    }

    like($results, qr/\A\+{5}.*-\z/, "the first backups succeed, and the last one fails: $results");
    like($machine->sh('journalctl -u queues-backup'), qr/too little disk space: free \d+ MiB/, 'the journal says why');
    is($machine->sh($process), $before, 'Redis has kept running');
    like($machine->sh('queuectl queues get waiting --json'), qr/"visible":9000\b/, 'with its messages');
    $machine->send_test_webhooks('messageId');
    $alert_is->(pending => 'Prometheus has a pending alert');

    $machine->sh('queuectl queues purge waiting --yes');
    $machine->eventually('systemctl start queues-backup && echo saved', qr/\Asaved$/, 'an empty queue lets the backups resume');
    $alert_is->(inactive => 'which ends the alert');

    $machine->sh('systemctl stop queues-backup.timer');
    $alert_is->(pending => 'a stopped timer starts it too');
};

subtest 'a drill, and a move to another Redis' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;
    my ($directive) = slurp("$top/docs/operate/backup.md") =~ /Is for a drill.*?`(.*?)`/;

    $machine->follow;
    $machine->with_reload("echo '$directive' >/etc/nginx/conf.d/drill.conf; systemctl reload nginx\n");
    $machine->send_test_webhooks('messageId');
    $machine->restore($machine->back_up);
    $machine->eventually('queuectl queues get inbox --json', qr/"code":"deliveries_failing"/, 'in a drill, no node delivers');
    is(scalar $machine->webhooks, 1, 'the restored webhook waits');

    my ($disable, $variable) = slurp("$top/docs/examples/systemd/README.md") =~ /`(systemctl disable.*?)`.*`(Environment=.*?)`/s;

    $machine->sh(<<"END");
printf '%s\n' 'unixsocket /run/redis/redis.sock' 'unixsocketperm 770' >>/etc/redis/redis.conf
systemctl restart redis-server
$disable
printf '[Service]\n$variable\n' | install -D /dev/stdin /etc/systemd/system/queues-backup.service.d/override.conf
systemctl daemon-reload
END
    is($machine->run('grep "three books" ' . $machine->back_up), 0, "after a move, the backups have the new Redis's data");
};

done_testing;
