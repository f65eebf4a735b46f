#!/usr/bin/perl

# nginx names Debian's main Redis, which holds a cache, and its user does what the error says.

use strict;
use warnings;

use Test::More;

use NgxQueues::SystemdHost;

my $CACHE = q{redis-cli config get '*' | paste - - | sort; redis-cli mget cache:{1..3}; cksum /etc/redis/redis.conf};
my $host = NgxQueues::SystemdHost->new;

$host->sh(<<'END');
systemctl start redis-server
redis-cli mset cache:1 a cache:2 b cache:3 c
sed -i 's/^http {/&\n    queues_redis 127.0.0.1:6379;/' /etc/nginx/nginx.conf
END

my $before = $host->sh($CACHE);

$host->sh(<<'END');
write_queues_conf
cat >/etc/nginx/conf.d/inbox.conf <<'EOF'
queues_spool /var/lib/nginx/spool min_free=0;
queues_queue acme/shop/inbox;
server { listen 127.0.0.1:8081; location / { queues_enqueue acme/shop/inbox; queues_auth off; } }
EOF
systemctl restart nginx
await queuectl --retries 0 queues create orders
END

isnt($host->run('queuectl --retries 0 send orders first'), 0, 'a send is rejected');
like($host->out, qr/remove `queues_redis` from nginx\.conf, run `queues-setup`, reload nginx, and create your queues again/,
     'with these steps');
like($host->sh('curl -sS -d webhook http://127.0.0.1:8081/'), qr/"spooled"/, 'a webhook is spooled');

$host->sh(<<'END');
old=$(pgrep -P "$(cat /run/nginx.pid)")
sed -i '/queues_redis /d' /etc/nginx/nginx.conf
queues-setup
systemctl reload nginx
await test ! -e /proc/$old
queuectl queues create orders
END

is($host->run('queuectl --retries 0 send orders first && queuectl receive orders --raw'), 0, 'after them, it is stored');
like($host->out, qr/^first$/m, 'and received');
like($host->sh('queuectl receive inbox --wait 20 --raw'), qr/^webhook$/m, 'so is the webhook');
is($host->run('queuectl doctor'), 0, 'doctor finds no problem') or diag $host->out;
is($host->sh($CACHE), $before, "the cache's settings and keys are unchanged");

$host->sh(<<'END');
systemctl stop nginx
redis flushall
redis mset cache:1 a cache:2 b cache:3 c
systemctl start nginx
await queuectl --retries 0 queues get jobs
END

$host->run('queuectl --retries 0 send jobs second');
like($host->out, qr/\[shared_database\](?!.*queues-setup)/, 'a cache in the Redis of queues-setup does not lead back to it');

done_testing;
