#!/usr/bin/perl

# nginx starts and reloads while the Redis host name does not resolve.

use strict;
use warnings;

use Test::More;

use NgxQueues::Dns;
use NgxQueues::Dns::System qw/system_dns/;
use NgxQueues::Queue;
use NgxQueues::RedisConfig qw/fails rejected list_status has_ipv6/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Tls;
use NgxQueues::Wait;

my $system = system_dns();    # knows no name

my $ca = NgxQueues::Tls->new;
my $dns = NgxQueues::Dns->new('failing.test' => { rcode => 'SERVFAIL' },
                              'silent.test' => { drop => 1 },
                              'empty.test' => { A => [] });
my $redis = NgxQueues::RedisServer->new(port => 1,
    tls => $ca->files('tls.test'), config => [qw/--bind 127.0.0.1 -::1/]);
my $server = NgxQueues::Server->new(redis => 0, start => 0,
    server => 'location /site { return 204; }');
my $checker = NgxQueues::Server->new(redis => 0, start => 0);

my $port = $redis->port;
my $resolver = 'resolver ' . $dns->address . '; resolver_timeout 1s;';
my $ipv4 = { A => ['127.0.0.1'] };

sub recovers {
    my ($name, $records) = @_;

    $dns->set($name => $records);

    return ok(wait_for(sub { list_status($server) == 200 }, 30),
              "$name: connected once the name resolves");
}

rejected($checker, "queues_redis redis:$port;",
         qr/host not found.*add "resolver ADDRESS;"/, 'no resolver');

$checker->configure(http => "queues_redis redis:$port; $resolver");

my ($valid, $output) = $checker->test_configuration;

ok($valid, 'nginx -t passes with a resolver');
like($output, qr/\[warn\].*host not found in "queues_redis redis:/, 'and warns');

for my $case (
    (map { [$_, "$_:$port", $ipv4] }
         qw/redis failing.test silent.test empty.test/),
    ['shop_redis_1', "Shop_Redis_1:$port", { CNAME => 'redis' }],
    ['both.test', "both.test:$port", { %$ipv4, AAAA => ['::1'] }],
    ['tls.test', 'rediss://tls.test.:' . $redis->tls_port
                 . '; queues_redis_trusted_certificate ' . $ca->ca, $ipv4],
    has_ipv6() ? ['six.test', "six.test:$port", { AAAA => ['::1'] }] : ())
{
    my ($name, $address, $records) = @$case;

    fails($server, "queues_redis $address; $resolver",
          qr/could not be resolved/, "$name: 503 after start");
    recovers($name, $records);
}

my $queue = NgxQueues::Queue->new($server);

for my $name (qw/missing.test later.test/) {
    $server->configure(http => "$resolver queues_redis $name:$port;");
    $server->reload(drained => 30);
    is(list_status($server), 503, "$name: 503 after reload");
}

is($server->client->get('/site')->{status}, 204, 'the site is served');
recovers('later.test', $ipv4);
$queue->send('hello');
is(($queue->receive)[0]{body}, 'hello', 'a message is delivered');

$server->finish;

done_testing;
