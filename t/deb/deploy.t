#!/usr/bin/perl

# Follows docs/deploy.md twice on a machine that already serves a site, adds the
# systemd examples, and takes it through outages, a reboot, a full disk and a restore.
# A new machine then replaces it.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Deployment;
use NgxQueues::Docs 'block';
use NgxQueues::Wait;

my $machine = NgxQueues::Deployment->new;
my ($site, $jobs) = ($NgxQueues::Deployment::SITE, $NgxQueues::Deployment::JOBS);
my $redis = 'redis-server@queues';
my $redis_cli = 'redis-cli -s /run/redis-queues/redis.sock';
my $examples = '/usr/share/doc/libnginx-mod-http-queues/examples/systemd';

sub sh { return $machine->sh($_[0]) }

sub load_alerts {
    my $file = '/etc/prometheus/prometheus.yml';
    my %entries = $machine->step(qr/^rule_files:/) =~ /^(\w+):\n((?: .*\n)+)/mg;
    my $text = sh("cat $file");

    if ($text !~ /queues-alerts/) {
        $text =~ s/^$_:\n\K/$entries{$_}/m or die "$file has no $_\n" for keys %entries;
        sh("cat >$file <<'END'\n${text}END");
    }

    return $machine->with_reload($machine->step(qr/promtool/));
}

sub status {
    my ($path, $key_file) = @_;
    my $header = $key_file ? qq{-H "Authorization: Bearer \$(cat $key_file)"} : '';

    return sh("curl -sS -o /dev/null -w '%{http_code}' $header $site$path");
}

subtest 'the first time' => sub {
    my $before = $machine->main_redis;

    $machine->follow;
    sh('systemctl start prometheus; until curl -fs http://127.0.0.1:9090/-/ready; do sleep 1; done');
    load_alerts();

    is($machine->main_redis, $before, "the application's Redis has the same configuration, data and process");
    is(sh("$redis_cli config get appendfsync"), "appendfsync\nalways\n", "the queues' Redis syncs each write");
    is(sh("$redis_cli config get port"), "port\n0\n", 'and has no port');
    like(sh("runuser -u nobody -- $redis_cli ping || true"), qr/Permission denied/, 'other users cannot reach it');
    like(sh('systemctl is-active queues-backup.timer; ls /var/backups/queues'), qr/\Aactive\ndump-.*\.rdb$/m,
         'the backups have started');
    unlike(sh('id www-data'), qr/redis/, 'nginx cannot read its files');

    is(status($jobs, '~/queues.key'), 200, "the API wins over the site's regex location");
    is(status($jobs), 401, 'it needs a key');
    is(status($jobs =~ s/jobs$/inbox/r, '/etc/shop-worker.key'), 403, "the worker's key is restricted");
    is(status($jobs, '/etc/shop-app.key'), 403, "so is the application's");
    is(status('/_app'), 404, 'the push target is internal');
    like(sh('curl -fsS http://127.0.0.1:8080/queues/'), qr/<html/, 'the dashboard is served on loopback');
    like(sh('curl -fsS http://127.0.0.1:8080/metrics'), qr/^queues_build_info/m, 'so are the metrics');
    is(status('/queues/'), 410, 'and the site keeps that path');

    my ($url, $time, $mac, $body) = sh(NgxQueues::Deployment::query('SELECT * FROM webhooks'))
        =~ /^(\S+)\|t=(\d+),v1=(\w+)\|(.*)/;

    is("$url $body", qq[$site/webhooks/stripe {"type": "test"}], 'the request is replayed');
    is($mac, hmac_sha256_hex("$time.$body", $machine->secret('/etc/nginx/stripe.secret')),
       'with a valid signature');
    is(sh('stat -c "%U %a" /etc/nginx/{queues.*,stripe.secret} /etc/*.key ~/queues.key'),
       "root 600\n" x 6, 'only root can read the secrets');
};

subtest 'a worker with a schedule' => sub {
    my $schedule = '{"name": "welcome", "every_seconds": 1, "body": "{\\\\"user_id\\\\": 8}"}';

    sh(qq{sed 's/Queue("jobs"/&, schedules=[$schedule]/' /opt/shop-worker/jobs.py >scheduled.py});
    sh('QUEUES_URL=http://127.0.0.1:8080 QUEUES_PROJECT=acme/shop QUEUES_KEY_FILE=/etc/shop-worker.key '
       . '/opt/shop-worker/bin/python scheduled.py >scheduled.log 2>&1 & echo $! >scheduled.pid');
    $machine->eventually('cat scheduled.log; queuectl queues get jobs --json', qr/\A\{.*"lastRunAt":"/,
                         "it runs with the page's key");
    sh(q{kill "$(cat scheduled.pid)"; echo '[]' | queuectl queues update jobs --schedules-file -});
};

subtest 'the second time' => sub {
    my $edited = '/etc/nginx/{conf.d,snippets}/queues.conf /opt/shop-worker/jobs.py /etc/redis/redis-queues.conf '
                 . "/etc/systemd/system/{shop-worker.service,$redis.service.d/queues.conf} "
                 . '/etc/prometheus/queues-alerts.yml';
    my $checksums = "find /etc/nginx /etc/*.key ~/queues.key $edited -type f | sort | xargs md5sum";

    sh("echo '# an edit' | tee -a $edited");
    sh('queuectl queues create kept; queuectl send kept durable');

    my $before = sh($checksums);

    $machine->follow;
    load_alerts();
    is(sh($checksums), $before, 'secrets, keys and edited files are unchanged');
    is(sh('queuectl receive kept --ack --raw'), "durable\n", 'and so are the messages');
};

subtest "nginx's hardening, a reload and a binary upgrade" => sub {
    sh(<<"END");
cp -r $examples/nginx.service.d /etc/systemd/system/
cp $examples/60-queues.conf /etc/sysctl.d/
sysctl --system
systemctl daemon-reload
systemctl restart nginx
echo 'queues_backlog_path /var/lib/nginx/queues; queues_backlog acme/long disk after=0;' >/etc/nginx/conf.d/backlog.conf
END
    $machine->with_reload("systemctl reload nginx\n");
    $machine->eventually('queuectl doctor', qr/^No problems found/m, 'a reload adds a backlog directory');

    my $master = sh('cat /run/nginx.pid');

    sh('service nginx upgrade');
    $machine->eventually('systemctl show -p MainPID --value nginx', qr/\A(?!$master)[1-9]/,
                         'systemd follows the new master');
    $machine->is_running('jobs still run');
    unlike(sh('cat /var/log/nginx/error.log'), qr/\[(?:emerg|alert|crit)\]/, 'nginx is denied nothing');
};

subtest 'the application stops' => sub {
    my $inbox = $machine->step(qr/queues get inbox/);
    my $problem = qr/Deliveries are failing/;

    unlike(sh($inbox), $problem, 'deliveries work at first');
    sh('systemctl stop application');
    $machine->send_test_webhooks('messageId');

    $machine->eventually($inbox, $problem, 'queuectl shows the problem');
    $machine->eventually('curl -sS http://127.0.0.1:9090/api/v1/alerts',
        qr/"QueuesFailing","code":"deliveries_failing"[^}]*"queue":"inbox"/, 'Prometheus has a pending alert');
    $machine->eventually('cat /var/log/nginx/error.log', qr/\[error\].*"inbox" has failing push deliveries/,
                         "so does the error log, at Debian's level");

    sh('systemctl start application');
    $machine->delivered(3);
    $machine->eventually($inbox, qr/\A(?!.*$problem).*inbox/s, 'the problem disappears');
};

subtest 'Redis stops, nginx restarts, and the machine reboots' => sub {
    my $query = 'curl -sS http://127.0.0.1:9090/api/v1/query -d query=queues_spool_requests';
    my $waiting = qr/"acme\.shop\.inbox" has 2 requests, .*\(no connection to Redis\)/;

    sh("systemctl stop $redis");
    $machine->send_test_webhooks('spooled');
    sh('systemctl restart nginx');
    $machine->send_test_webhooks('spooled');

    is(sh('stat -c "%U %a" /var/lib/nginx/spool'), "www-data 700\n", 'the spool is private');
    $machine->eventually('queuectl doctor', $waiting, 'doctor says what waits, and why');
    $machine->eventually('cat /var/log/nginx/error.log', qr/acme\.shop\.inbox.*no connection.*spool_waiting/,
                         'so does the error log');
    $machine->eventually($query, qr/"acme\.shop\.inbox"[^}]*"waiting"\},"value":\[[\d.]+,"2"/,
                         'Prometheus counts them');

    # Python waits only a second for this helper of multiprocessing, which an emulated machine can exceed.
    my ($tracker) = sh(q{grep -ls 'resource_[t]racker' /proc/[0-9]*/cmdline || true}) =~ /(\d+)/;

    sh("systemctl start $redis");
    $machine->reboot;
    $machine->is_running('everything starts');
    $machine->eventually('find /var/lib/nginx/spool -type f | wc -l', qr/\A0$/, 'the spool empties');
    $machine->delivered(5);

    is(sh('systemctl is-system-running --wait'), "running\n", 'no unit has failed');
    unlike(sh("journalctl -b -1 -u nginx -u $redis -u shop-worker | grep -v 'Killing process $tracker '"),
           qr/Failed with|timed out|SIGKILL/, 'and each had stopped cleanly');
};

subtest 'the disk is full' => sub {
    my ($user, $response) = (1);
    my $restarts = "systemctl show -p NRestarts --value $redis";
    my %accepted = ($user => $machine->send_job($user, delaySeconds => 20)->{json}{messages}[0]{messageId});

    # The second command takes the blocks that the first has left.
    sh('! fallocate -l 2G /filler; ! cat /dev/zero >/rest');

    wait_for {
        $response = $machine->send_job(++$user);
        $accepted{$user} = $response->{json}{messages}[0]{messageId} if $response->{status} == 201;
        $response->{status} != 201
    } $NgxQueues::Machine::SECONDS;

    is($response->{status}, 503, 'a job gets 503');

    # systemd gives up after five starts in 10 seconds, which only a fast machine reaches.
    is(sh("systemctl show -p RestartUSec --value $redis"), "5s\n", 'restarts stay below the limit');
    $machine->eventually("queuectl send kept full || true; $restarts", qr/^(?:[6-9]|\d\d+)\n\z/m,
                         'systemd keeps starting Redis');

    is($machine->send_job(0)->{status}, 503, 'jobs still get 503');
    is($machine->send_webhook('{}')->{status}, 503, 'so does a webhook');
    is($machine->client->get('/')->{body}, "the shop\n", 'the site responds');
    is(sh('redis-cli get cart'), "three books\n", 'and so does its Redis');

    sh('rm /filler /rest');
    $machine->is_running('with free space, everything resumes');
    is($machine->send_webhook('{}')->{status}, 200, 'webhooks too');
    $machine->drain;
    is(join(' ', grep { !$machine->has_welcomed($_, $accepted{$_}) } keys %accepted), '', 'no job is lost');
    is(scalar $machine->webhooks, 6, 'nor a webhook');
};

subtest 'backups' => sub {
    my $long = 'queuectl --project acme/long';
    my $receive = 'until queuectl queues get restored; do sleep 1; done &>/dev/null; '
                  . 'queuectl receive restored --max 10 --ack --raw';
    my $latest = 'ls /var/backups/queues/dump-*.rdb | tail -n 1';

    sh("$redis_cli config rewrite");
    sh("queuectl queues create restored; queuectl send restored saved; $long queues create long");
    sh("seq 1000 | base64 -w0 | $long send long -");

    my $previous = $machine->back_up;

    sh(q{date -s '+66 minutes'});
    $machine->eventually($latest, qr/\A(?!\Q$previous\E)/, 'the timer makes a backup');

    my $snapshot = sh($latest) =~ s/\n//r;
    my $before = $machine->main_redis;

    sh('queuectl send restored later; rm -r /var/lib/nginx/queues/*');
    $machine->restore($snapshot);
    sh(block('docs/operate/backup.md', qr/backlog adopt/));

    is(sh($receive), "saved\n", 'with its message');
    is(sh("$long receive long --ack --raw | base64 -d"), sh('seq 1000'), 'and the backlog directory');
    is($machine->main_redis, $before, "the application's Redis is unchanged");

    sh('queuectl send restored new');
    $machine->cut_power;
    $machine->boot;
    is(sh($receive), "new\n", 'later messages survive a power cut');
};

my $saved = $machine->save_for_new_machine;

sh('sed -i /snippets/d /etc/nginx/sites-enabled/shop; rm /etc/nginx/conf.d/backlog.conf');
sh(block('docs/install/install.md', qr/apt-get purge/) . 'systemctl restart nginx');
is(sh("curl -sS $site/"), "the shop\n", 'the site works after the module is removed');

is_deeply([$machine->unused_steps], [], 'every block of the page was used');

$machine->cut_power;

subtest 'a new machine' => sub {
    NgxQueues::Deployment->new->replace_machine($saved);
};

done_testing;
