#!/usr/bin/perl

# How the programs for three servers treat a user's own settings. t/deb/servers*.t have whole sets.

use strict;
use warnings;

use Test::More;

use NgxQueues::SystemdHost;

my $REDIS_FILE = '/etc/nginx/conf.d/queues-redis.conf';
my $host = NgxQueues::SystemdHost->new;
my $snapshot = $host->deploy;

subtest "sentinels by hand, on the three servers' port" => sub {
    $host->sh("echo 'queues_redis 127.0.0.1:26479 127.0.0.2:26479 127.0.0.3:26479; queues_redis_mode sentinel=queues;' >$REDIS_FILE");

    $host->run('queues-setup');
    like($host->out, qr/\AThe queues already have a Redis, and keep it/, 'queues-setup leaves them');
    $host->rejects("queues-restore --yes $snapshot", qr/with --unit NAME/, 'queues-restore asks for the unit');

    $host->sh(<<"END");
(umask 077; echo sesame >/etc/nginx/queues.password)
echo 'queues_redis_sentinel_password_file /etc/nginx/queues.password;' >>$REDIS_FILE
END
    $host->rejects($_, qr/nginx uses three servers, and this machine is not one of them/, "$_, with the file of such a server")
        for 'queues-setup', "queues-restore --yes $snapshot";
};

subtest 'a replica-priority' => sub {
    my $start = 'QUEUES_SERVER=127.0.0.2 QUEUES_SERVERS="127.0.0.1 127.0.0.2 127.0.0.3" '
                . 'setpriv --reuid=redis --regid=redis --clear-groups /usr/share/ngx-queues/queues-member before-start';

    $host->sh(<<'END');
for n in 1 2; do
    printf 'bind 127.0.0.%s\nport 26479\nsentinel monitor queues 127.0.0.1 6479 2\n' $n >sentinel-$n.conf
    systemd-run -q redis-server /root/sentinel-$n.conf --sentinel
done
echo 'sentinel auth-pass queues sesame' >/etc/redis/redis-queues-sentinel.conf
END

    for my $priority (0, 10) {
        like($host->sh("echo 'replica-priority $priority' >>/etc/redis/redis-queues.conf; $start"),
             qr/removing replica-priority $priority from \S+redis-queues\.conf/, "$priority is reported");
        unlike($host->sh($start), qr/priority/, 'but not its own line');
    }

    unlike($host->sh("echo 'replica-priority 100' >>/etc/redis/redis-queues.conf; $start"), qr/priority/, 'nor the default');
    is($host->line('systemctl restart redis-server@queues; redis config get replica-priority'), "replica-priority\n0",
       'Redis starts with priority 0');
};

done_testing;
