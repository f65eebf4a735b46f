#!/usr/bin/perl

# The packaged setup, backup and restore through upgrades, removals and a rollback, and
# on the installations of 0.8.0 to 0.10.0. Containers run the manual's commands.

use strict;
use warnings;

use Test::More;

use NgxQueues::ContainerDeployment;
use NgxQueues::Docs 'block';

my $MODULE = 'libnginx-mod-http-queues';
my $EXAMPLES = "/usr/share/doc/$MODULE/examples/systemd";
my $CHECKSUMS = 'find /etc/nginx /etc/redis /etc/systemd/system -type f | sort | xargs md5sum';
my $REDIS_PROCESS = 'systemctl show -p MainPID redis-server@queues';

sub release { return (source => "build/release-$_[0]", packages => "build/deb-$_[0]") }
sub upgrade_step { return block('docs/upgrading.md', $_[0]) }
sub start_backups { return block("$_[0]/docs/examples/systemd/README.md", qr/enable --now/) }

sub restores {
    my ($machine, $name, $options) = @_;

    $machine->sh('queuectl queues create restored || true; queuectl send restored saved');

    my $snapshot = $machine->back_up;

    $machine->sh('queuectl send restored later');
    $machine->restore($snapshot, $options);

    return $machine->eventually('queuectl -q receive restored --max 10 --ack --raw', qr/\Asaved\n\z/, $name);
}

sub has_backups {
    my ($machine, $name) = @_;

    return is($machine->sh('systemctl start queues-backup; systemctl is-enabled queues-backup.timer; '
                           . 'systemctl is-active queues-backup.timer'), "enabled\nactive\n", $name);
}

subtest 'a node with a remote Redis' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;

    $machine->sh($machine->step(qr/^apt-get/));
    is($machine->sh("find $EXAMPLES -type l"), '', "the package's examples are files");

    $machine->sh('echo "queues_redis 127.0.0.2;" >/etc/nginx/conf.d/remote.conf');
    like($machine->sh($machine->step(qr/^queues-setup/)), qr/makes no backups/, 'the setup names the missing backups');
    is($machine->sh('systemctl is-active redis-server@queues queues-backup.timer || systemctl is-enabled queues-backup.timer || :'),
       "inactive\ninactive\ndisabled\n", 'neither it nor the package starts anything');
};

subtest 'the files of a clone' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;

    $machine->copy("$NgxQueues::Process::top/src");
    $machine->follow('rm -r /usr/sbin/queues-* /usr/share/ngx-queues /usr/lib/systemd/system/queues-backup.*' . "\n"
                     . block('docs/examples/systemd/README.md', qr{src/systemd}) . 'src/systemd/queues-setup');
    has_backups($machine, "they replace the package's");
};

subtest 'upgrades, removals and a rollback' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;

    # Minimal systems omit /usr/share/doc.

    $machine->follow("rm -r /usr/share/doc/$MODULE\n" . $machine->step(qr/^queues-setup/));
    $machine->sh('queuectl queues create kept; queuectl send kept durable');

    my $process = $machine->sh($REDIS_PROCESS);

    $machine->sh(<<"END");
queues-setup
apt-get install --reinstall ./${MODULE}_*.deb
dpkg-deb -R ${MODULE}_*.deb next
sed -i 's/^Version: .*/&+next/' next/DEBIAN/control
echo '# the next version' | tee -a next/usr/sbin/queues-backup next/usr/share/ngx-queues/queues-{setup,restore}
dpkg-deb -Znone -b next next.deb
apt-get install ./next.deb
END
    is($machine->sh($REDIS_PROCESS), $process, "a repeated setup, a reinstallation and an upgrade keep Redis's process");
    is($machine->sh('tail -qn 1 /usr/sbin/queues-{backup,setup,restore}'), "# the next version\n" x 3,
       'the upgrade replaces the programs');
    has_backups($machine, 'and keeps the backups');

    $machine->sh('systemctl stop shop-worker; cp -a /etc/nginx .');

    for my $removal (qw/remove purge/) {
        my $backups = $machine->sh('ls /var/backups/queues');

        $machine->sh('sed -i /snippets/d /etc/nginx/sites-enabled/shop');
        $machine->sh(block('docs/install/install.md', qr/apt-get purge/) =~ s/purge/$removal/r);
        $machine->sh('systemctl restart nginx redis-server@queues');
        is($machine->sh("curl -sS $NgxQueues::Deployment::SITE/"), "the shop\n", "$removal: nginx and Redis start");
        like($machine->sh('ls /var/backups/queues'), qr/\A\Q$backups/, 'the backups remain');

        $machine->sh($machine->step(qr/^apt-get/) . $machine->step(qr/^queues-setup/));
        has_backups($machine, 'a new setup brings the timer back');

        $machine->sh('cp -a nginx /etc; systemctl restart nginx');
        $machine->eventually('queuectl queues get kept --json', qr/"visible":1\b/, 'the message remains');
    }

    $machine->bring(release('0.9.0'));
    $machine->sh('apt-get install --allow-downgrades ./*.deb');
    $machine->sh(upgrade_step(qr/reenable/) . 'systemctl restart redis-server@queues nginx');
    has_backups($machine, 'after a rollback, the backups run');
    like($machine->sh('systemctl show -p ExecStartPre redis-server@queues'), qr{/usr/local/sbin/queues-trim-aof .*status=0\b},
         'and so does the repair');
    $machine->eventually('queuectl -q receive kept --ack --raw', qr/\Adurable$/, 'nginx still has the socket');
};

subtest 'an installation of 0.10.0' => sub {
    my $machine = NgxQueues::ContainerDeployment->new(release('0.10.0'));

    $machine->follow;
    $machine->sh('queuectl queues create kept; queuectl send kept durable');

    my $snapshot = $machine->back_up;
    my $before = $machine->sh("$CHECKSUMS; $REDIS_PROCESS");

    $machine->bring;
    $machine->sh(upgrade_step(qr/^service nginx upgrade/m));
    is($machine->sh("$CHECKSUMS; $REDIS_PROCESS"), $before, 'the upgrade changes no configuration');
    has_backups($machine, 'and keeps the backups');

    $machine->sh('queuectl queues delete kept --yes');
    $machine->restore($snapshot);
    $machine->eventually('queuectl -q receive kept --ack --raw', qr/\Adurable$/, 'its backup has the message');

    $machine->bring(release('0.10.0'));
    $machine->sh('apt-get install --allow-downgrades ./*.deb; systemctl restart nginx');
    $machine->eventually('queuectl queues get kept --json', qr/"counts"/, 'a rollback keeps the queue');
    has_backups($machine, 'and the backups');
};

subtest "0.9.0's commands with this package" => sub {
    my $machine = NgxQueues::ContainerDeployment->new(release('0.9.0'), packages => 'build/deb');

    $machine->follow;
    $machine->sh(start_backups('build/release-0.9.0'));
    has_backups($machine, 'they start the backups');
};

subtest 'an installation of 0.9.0' => sub {
    my $machine = NgxQueues::ContainerDeployment->new(release('0.9.0'));

    $machine->follow;
    $machine->sh(start_backups('build/release-0.9.0'));

    my $saved = $machine->save_for_new_machine;

    $machine->sh('queuectl subscriptions resume inbox; systemctl start shop-worker');
    $machine->delivered(2);
    $machine->sh('queuectl queues create copied; queuectl send copied earlier');
    $machine->sh(block('build/release-0.9.0/docs/operate/backup.md', qr/auto-aof-rewrite-percentage 0/));

    my $before = $machine->sh("$CHECKSUMS; $REDIS_PROCESS");

    isnt($machine->run(upgrade_step(qr/port 0/)), 0, 'the port cannot be closed before the upgrade');

    $machine->bring;
    $machine->follow;
    is($machine->sh("$CHECKSUMS; $REDIS_PROCESS"), $before, 'the current guide changes no configuration');

    restores($machine, 'the copied backup program works with the restore');
    $machine->sh(upgrade_step(qr/ln -sfb/)) for 1, 2;
    restores($machine, 'so does the linked one');

    $machine->sh('queuectl send copied later');
    $machine->sh(upgrade_step(qr/\.manifest/));
    $machine->eventually('queuectl -q receive copied --max 10 --raw', qr/\Aearlier\n\z/, 'a copied append-only file is restored');

    $machine->with_reload(upgrade_step(qr/port 0/));
    like($machine->sh('redis-cli -p 6479 ping || true'), qr/Connection refused/, 'the port can be closed');
    restores($machine, 'and everything works through the socket');

    my $new = NgxQueues::ContainerDeployment->new;

    $new->replace_machine($saved);
    has_backups($new, 'a new machine makes backups');
};

subtest 'an installation of 0.8.0' => sub {
    my $machine = NgxQueues::ContainerDeployment->new(release('0.8.0'));
    my $add_socket = "printf '%s\n' 'unixsocket /run/redis/redis.sock' 'unixsocketperm 770' >>/etc/redis/redis.conf\n"
                     . "systemctl restart redis-server\n";

    $machine->follow;
    $machine->sh("install $EXAMPLES/queues-backup /usr/local/sbin; cp $EXAMPLES/queues-backup.* /etc/systemd/system");
    $machine->sh($add_socket . start_backups('build/release-0.8.0'));
    $machine->eventually('queuectl queues get inbox --json', qr/"counts"/, 'nginx reconnects');

    my $saved = $machine->save_for_new_machine;
    my $before = $machine->sh($CHECKSUMS);

    $machine->bring;
    $machine->sh($machine->step(qr/^apt-get/) . $machine->step(qr/^queues-setup/));
    is($machine->sh($CHECKSUMS), $before, 'the upgrade and the setup change no configuration');

    isnt($machine->run(upgrade_step(qr/port 0/)), 0, "the steps for 0.9.0's port fail");
    is($machine->sh($CHECKSUMS), $before, 'and change none either');

    restores($machine, 'the copied backup program works with the restore', '--unit redis-server');
    $machine->sh(upgrade_step(qr/ln -sfb/));
    restores($machine, 'so does the linked one', '--unit redis-server');

    my $new = NgxQueues::ContainerDeployment->new;

    $new->replace_machine($saved, shared => join '', map { block('docs/operate/redis.md', $_) } qr/appendonly/, qr/ln -sfb/);
    $new->sh($add_socket . start_backups('.'));
    has_backups($new, 'a new machine makes backups');
};

done_testing;
