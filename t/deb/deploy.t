#!/usr/bin/perl

# Follows docs/deploy.md twice in a clean Debian root that already serves a site.
# Only systemd is replaced, by t/deb/systemctl.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Docs qw/blocks block/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Root;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my $page = 'docs/deploy.md';
my $site = 'https://shop.example.com';
my $root = NgxQueues::Root->new(archive => "$top/build/deb/root.tar");
my %pasted;

sub sh {
    my ($script) = @_;

    $root->run("set -e -o pipefail\n$script", 300) == 0
        or die "These commands failed:\n$script\n", $root->out;

    return $root->out;
}

sub step {
    my ($pattern) = @_;
    my $text = block($page, $pattern);

    $pasted{$text} = 1;

    return $text;
}

sub eventually {
    my ($script, $expected, $name) = @_;

    wait_at_most { $root->run($script); $root->out =~ $expected } 90;

    return like($root->out, $expected, $name);
}

# A reader is slower than a reload, so this waits until the old workers have exited.

sub with_reload {
    my ($script) = @_;

    return sh(<<'BEFORE' . $script . <<'AFTER');
old=$(grep -ls "^PPid:.$(cat /run/nginx.pid)$" /proc/[0-9]*/status || true)
BEFORE
for worker in $old; do while [ -e $worker ]; do sleep 0.1; done; done
AFTER
}

sub edit_site {
    my $include = step(qr/\Ainclude /) =~ s/\n//r;

    return sh("sed -i '/server_name/a $include' /etc/nginx/sites-enabled/shop");
}

sub edit_prometheus {
    my $file = '/etc/prometheus/prometheus.yml';
    my %entries = step(qr/^rule_files:/) =~ /^(\w+):\n((?: .*\n)+)/mg;
    my $text = sh("cat $file");

    $text =~ s/^$_:\n\K/$entries{$_}/m or die "$file has no $_" for keys %entries;

    return sh("cat >$file <<'END'\n${text}END");
}

sub stop_application {
    return sh('nginx -c /etc/application.conf -s stop; while [ -e /run/application.pid ]; do sleep 0.1; done');
}

sub send_webhooks {
    my ($field) = @_;

    return like(sh(step(qr/^webhook\(\)/)), qr/"$field".* 200\n.*matches no secret.* 401\n\z/s,
                'the signed webhook is accepted, and the forged one is rejected');
}

sub delivered {
    my ($count) = @_;

    return eventually('wc -l </var/log/webhooks', qr/\A$count$/, "webhook $count is delivered");
}

sub follow {
    my ($round) = @_;

    sh(step($_)) for qr/^apt-get/, qr/keys create admin/, qr/appendonly/, qr/^queues_redis /m;
    edit_site() if $round == 1;
    unlike(with_reload(step(qr/^nginx -t/m)), qr/\[warn\].*queues/, 'nginx has no warning');
    eventually(step(qr/doctor/), qr/^No problems found\.\n\z/m, 'nor has doctor');

    with_reload(step(qr/^ExecStart/m));
    with_reload(step(qr/keys create shop-app/));
    is(sh(step(qr/jobs\.send/)), "Welcome, user 7\n", 'the worker finishes a job');

    send_webhooks('messageId');
    delivered($round);

    edit_prometheus() if $round == 1;
    sh('until curl -fs http://127.0.0.1:9090/-/ready; do sleep 0.1; done');
    sh(step(qr/promtool/));

    is(sh("curl -sS $site$_"), "the shop\n", "the site serves $_") for qw{/ /dashboard /metrics};

    return;
}

sub status {
    my ($path, $key_file) = @_;
    my $header = $key_file ? qq{-H "Authorization: Bearer \$(cat $key_file)"} : '';

    return sh("curl -sS -o /dev/null -w '%{http_code}' $header $site$path");
}

chomp(my $wheel = `python3 $top/src/clients/python/build_backend.py $dir`);

$root->copy("$dir/$wheel", qw{/usr/bin/prometheus /usr/bin/promtool},
            glob "$top/build/deb/*.deb $top/t/deb/{site,systemctl}");
sh('install systemctl /usr/local/bin/');
sh('bash site');
is(sh("curl -sS $site/"), "the shop\n", 'the site works before the deployment');

subtest 'the first time' => sub {
    follow(1);

    my $jobs = '/v1/organizations/acme/projects/shop/queues/jobs';

    is(status($jobs, '~/queues.key'), 200, "the API wins over the site's regex location");
    is(status($jobs), 401, 'it needs a key');
    is(status($jobs =~ s/jobs$/inbox/r, '/etc/shop-worker.key'), 403, "the worker's key is restricted");
    is(status($jobs, '/etc/shop-app.key'), 403, "so is the application's");
    is(status('/_app'), 404, 'the push target is internal');
    like(sh("curl -fsS $site/queues/"), qr/<html/, 'the dashboard is served');

    my $secret = sh('cat /etc/nginx/stripe.secret') =~ s/\n//r;
    my ($url, $time, $mac, $body) = sh('cat /var/log/webhooks') =~ /^(\S+) t=(\d+),v1=(\w+) (.*)/;

    is("$url $body", qq[$site/webhooks/stripe {"type": "test"}], 'the request is replayed');
    is($mac, hmac_sha256_hex("$time.$body", $secret), 'with a valid signature');
    is(sh('stat -c "%U %a" /etc/nginx/{queues.*,stripe.secret} /etc/*.key ~/queues.key'),
       "root 600\n" x 6, 'only root can read the secrets');
};

subtest 'a worker with a schedule' => sub {
    my $schedule = '{"name": "welcome", "every_seconds": 1, "body": "{\\\\"user_id\\\\": 8}"}';

    sh(qq{sed 's/Queue("jobs"/&, schedules=[$schedule]/' /opt/shop-worker/jobs.py >scheduled.py});
    sh('QUEUES_URL=http://127.0.0.1:8080 QUEUES_PROJECT=acme/shop QUEUES_KEY_FILE=/etc/shop-worker.key '
       . '/opt/shop-worker/bin/python scheduled.py >scheduled.log 2>&1 & echo $! >scheduled.pid');
    eventually('cat scheduled.log; queuectl queues get jobs --json', qr/\A\{.*"lastRunAt":"/,
               "it runs with the page's key");
    sh(q{kill "$(cat scheduled.pid)"; echo '[]' | queuectl queues update jobs --schedules-file -});
};

subtest 'the second time' => sub {
    my $edited = '/etc/nginx/{conf.d,snippets}/queues.conf /opt/shop-worker/jobs.py '
                 . '/etc/systemd/system/shop-worker.service /etc/prometheus/queues-alerts.yml';
    my $checksums = "find /etc/nginx /etc/*.key ~/queues.key $edited -type f | sort | xargs md5sum";

    sh("echo '# an edit' | tee -a $edited");
    sh('redis-cli config set maxmemory 500000000');
    sh('queuectl queues create kept; queuectl send kept durable');

    my $before = sh($checksums);

    follow(2);
    is(sh($checksums), $before, 'secrets, keys and edited files are unchanged');

    # Without a final snapshot, only the AOF has the message.

    sh('redis-cli config set save ""; service redis-server restart');
    eventually('queuectl doctor', qr/^No problems found/m, 'Redis restarts with its settings');
    eventually('queuectl receive kept --ack --raw', qr/^durable$/m, 'with the message');
    is(sh('redis-cli get cart'), "three books\n", "with the application's data");
    is(sh('redis-cli config get maxmemory'), "maxmemory\n500000000\n", 'and with its own limit');
};

subtest 'the application stops' => sub {
    my $inbox = step(qr/queues get inbox/);
    my $problem = qr/Deliveries are failing/;
    my $alerts = 'curl -sS http://127.0.0.1:9090/api/v1/alerts';

    unlike(sh($inbox), $problem, 'deliveries work at first');
    stop_application();
    send_webhooks('messageId');

    eventually($inbox, $problem, 'queuectl shows the problem');
    eventually($alerts, qr/"QueuesFailing","code":"deliveries_failing"[^}]*"queue":"inbox"/,
               'Prometheus has a pending alert');
    eventually('cat /var/log/nginx/error.log', qr/\[warn\].*"inbox" has failing push deliveries/,
               'the error log warns');

    sh('nginx -c /etc/application.conf');
    delivered(3);
    ok(wait_for(sub { sh($inbox) !~ $problem }, 90), 'the problem disappears');
};

subtest 'Redis and the application stop, and nginx restarts' => sub {
    my $query = 'curl -sS http://127.0.0.1:9090/api/v1/query -d query=queues_spool_requests';
    my $waiting = qr/"acme\.shop\.inbox" has 2 requests, .*\(no connection to Redis\)/;

    stop_application();
    sh('service redis-server stop');
    send_webhooks('spooled');
    sh('service nginx restart');
    send_webhooks('spooled');

    is(sh('stat -c "%U %a" /var/lib/nginx/spool'), "www-data 700\n", 'the spool is private');
    eventually('queuectl doctor', $waiting, 'doctor says what waits, and why');
    eventually('cat /var/log/nginx/error.log', qr/acme\.shop\.inbox.*no connection.*spool_waiting/,
               'so does the error log');
    eventually($query, qr/"acme\.shop\.inbox"[^}]*"waiting"\},"value":\[[\d.]+,"2"/, 'Prometheus counts them');

    sh('nginx -c /etc/application.conf; service redis-server start');
    eventually('find /var/lib/nginx/spool -type f | wc -l', qr/\A0$/, 'the spool empties');
    delivered(5);
};

sh('sed -i /snippets/d /etc/nginx/sites-enabled/shop');
sh(block('docs/install/install.md', qr/apt-get purge/) . 'service nginx restart');
is(sh("curl -sS $site/"), "the shop\n", 'the site works after the module is removed');

is_deeply([map { $_->{line} } grep { !$pasted{ $_->{text} } } blocks($page)], [],
          'every block of the page was used');

$root->finish;
done_testing;
