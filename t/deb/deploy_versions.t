#!/usr/bin/perl

# The packaged setup, backup and restore through upgrades, removals and a rollback, and
# in each layout that the last release supports. Containers run the manual's commands.

use strict;
use warnings;

use Test::More;

use NgxQueues::ContainerDeployment;
use NgxQueues::Docs 'block';

my $MODULE = 'libnginx-mod-http-queues';
my $EXAMPLES = "/usr/share/doc/$MODULE/examples/systemd";
my $CHECKSUMS = 'find /etc/nginx /etc/redis /etc/systemd/system -type f | sort | xargs md5sum';
my $REDIS_PROCESS = 'systemctl show -p MainPID redis-server@queues';
my %RELEASE = (source => 'build/release', packages => 'build/deb-release');

sub start_backups { return block("$_[0]/docs/examples/systemd/README.md", qr/enable --now queues-backup/) }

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
                     . block('docs/examples/systemd/README.md', qr{src/systemd/queues-backup}) . 'src/systemd/queues-setup');
    has_backups($machine, "they replace the package's");
};

subtest 'upgrades and removals' => sub {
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
};

subtest 'an installation of the last release' => sub {
    my $machine = NgxQueues::ContainerDeployment->new(%RELEASE);

    $machine->follow;
    $machine->sh('queuectl queues create kept; queuectl send kept durable');

    my $snapshot = $machine->back_up;
    my $before = $machine->sh("$CHECKSUMS; $REDIS_PROCESS");

    $machine->bring;
    $machine->sh(block('docs/upgrading.md', qr/service nginx upgrade/));
    is($machine->sh("$CHECKSUMS; $REDIS_PROCESS"), $before, 'the upgrade changes no configuration');
    has_backups($machine, 'and keeps the backups');

    $machine->sh('queuectl queues delete kept --yes');
    $machine->restore($snapshot);
    $machine->eventually('queuectl -q receive kept --ack --raw', qr/\Adurable$/, 'its backup has the message');

    $machine->bring(%RELEASE);
    $machine->sh('apt-get install --allow-downgrades ./*.deb; systemctl restart nginx');
    $machine->eventually('queuectl queues get kept --json', qr/"counts"/, 'a rollback keeps the queue');
    has_backups($machine, 'and the backups');
};

subtest 'an instance with a port, and a copy of the backup program' => sub {
    my $machine = NgxQueues::ContainerDeployment->new(%RELEASE);

    $machine->follow(<<"END");
queues-setup
sed -i 's/^port 0/bind 127.0.0.1\\nport 6479/' /etc/redis/redis-queues.conf
sed -i '/^ExecStartPost=/d' /etc/systemd/system/redis-server\@queues.service.d/queues.conf
echo 'queues_redis 127.0.0.1:6479;' >/etc/nginx/conf.d/queues-redis.conf
install $EXAMPLES/queues-backup /usr/local/sbin/
cp $EXAMPLES/queues-backup.service /etc/systemd/system/
systemctl daemon-reload
systemctl restart redis-server\@queues
END

    my $saved = $machine->save_for_new_machine;

    $machine->sh('queuectl subscriptions resume inbox; systemctl start shop-worker');
    $machine->delivered(2);
    $machine->sh('queuectl queues create copied; queuectl send copied earlier');
    $machine->sh('cp -a /var/lib/redis-queues/appendonlydir /var/backups/queues/');

    my $before = $machine->sh("$CHECKSUMS; $REDIS_PROCESS");

    $machine->bring;
    $machine->follow;
    is($machine->sh("sed -i /queues_dashboard/d /etc/nginx/conf.d/queues.conf; $CHECKSUMS; $REDIS_PROCESS"), $before,
       'the current guide only adds the dashboard');

    restores($machine, 'the copied backup program works with the restore');
    $machine->sh('ln -sfb /usr/sbin/queues-backup /usr/local/sbin/');
    restores($machine, 'so does a link to the packaged one');

    $machine->sh('queuectl send copied later');
    $machine->sh(block('docs/operate/backup.md', qr/\.manifest/));
    $machine->eventually('queuectl -q receive copied --max 10 --raw', qr/\Aearlier\n\z/, 'a copied append-only file is restored');

    my $new = NgxQueues::ContainerDeployment->new;

    $new->replace_machine($saved);
    has_backups($new, 'a new machine makes backups');
};

subtest 'a shared Redis' => sub {
    my $machine = NgxQueues::ContainerDeployment->new(%RELEASE);
    my $add_socket = "printf '%s\n' 'unixsocket /run/redis/redis.sock' 'unixsocketperm 770' >>/etc/redis/redis.conf\n"
                     . "systemctl restart redis-server\n";

    $machine->follow_beside_cache;
    $machine->sh($add_socket . start_backups($RELEASE{source}));
    $machine->eventually('queuectl queues get inbox --json', qr/"counts"/, 'nginx reconnects');

    my $saved = $machine->save_for_new_machine;
    my $before = $machine->sh($CHECKSUMS);

    $machine->bring;
    $machine->sh($machine->step(qr/^apt-get/) . $machine->step(qr/^queues-setup/) . 'systemctl restart nginx');
    is($machine->sh($CHECKSUMS), $before, 'the upgrade and the setup change no configuration');

    restores($machine, 'the backups work with the restore', '--unit redis-server');

    my $new = NgxQueues::ContainerDeployment->new;

    # The new Redis has no append-only file, so a webhook waits in the spool until doctor's fixes.

    $new->replace_machine($saved, shared => <<'END');
redis-cli config set appendonly yes maxmemory 500mb
while redis-cli info persistence | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do sleep 1; done
redis-cli config rewrite
END
    $new->sh($add_socket . start_backups('.'));
    has_backups($new, 'a new machine makes backups');
};

done_testing;
