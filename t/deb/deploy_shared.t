#!/usr/bin/perl

# A machine whose queues the last release's manual has put into the application's Redis
# is upgraded, restores a backup, and survives a power cut.

use strict;
use warnings;

use Test::More;

use NgxQueues::Deployment;
use NgxQueues::Docs 'block';

my $machine = NgxQueues::Deployment->new(source => 'build/release', packages => 'build/deb-release');
my $checksums = 'find /etc/nginx /etc/redis -type f | sort | xargs md5sum';

sub has_one_redis {
    like($machine->sh('redis-cli -n 5 --scan'), qr/^ngxq:/m, 'the queues are in database 5');

    return unlike($machine->sh('ls /etc/redis /var/lib; systemctl list-units "redis*"'),
                  qr/queues/, 'there is no second Redis');
}

$machine->follow_beside_cache;
$machine->sh('queuectl queues create kept; queuectl send kept earlier; systemctl stop shop-worker');

subtest 'the upgrade' => sub {
    my $job = $machine->send_job(1)->{json}{messages}[0]{messageId};

    my $before = $machine->sh($checksums);

    $machine->bring;
    $machine->sh($machine->step(qr/^apt-get/) . 'systemctl restart nginx');
    $machine->follow;

    is($machine->sh("sed -i /queues_dashboard/d /etc/nginx/conf.d/queues.conf; $checksums"), $before,
       'the current guide only adds the dashboard');
    has_one_redis();
    ok($machine->has_welcomed(1, $job), 'a job that waited has run');
};

subtest 'a restore and a power cut' => sub {

    # The current example files, and a socket for the backups

    $machine->sh(block('docs/operate/redis.md', qr/queues-trim-aof/) . <<'END');
cp -r /usr/share/doc/libnginx-mod-http-queues/examples/systemd/nginx.service.d /etc/systemd/system/
printf '%s\n' 'unixsocket /run/redis/redis.sock' 'unixsocketperm 770' >>/etc/redis/redis.conf
systemctl daemon-reload
systemctl restart redis-server nginx
END
    is($machine->sh('systemctl show -p RestartUSec --value redis-server'), "5s\n", 'restarts have a pause');
    $machine->sh(block('docs/examples/systemd/README.md', qr/enable --now queues-backup/));

    my $snapshot = $machine->back_up;

    $machine->eventually('queuectl send kept later --json', qr/"messageId"/, 'a message follows the backup');
    $machine->restore($snapshot, '--unit redis-server');

    $machine->cut_power_with_zeros('redis-server', '/var/lib/redis');
    is($machine->sh('queuectl receive kept --max 10 --ack --raw'), "earlier\n", 'the backup is restored');
    is($machine->sh('redis-cli get cart'), "three books\n", "with the application's data");
    has_one_redis();
};

done_testing;
