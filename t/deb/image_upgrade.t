#!/usr/bin/perl

# A running Compose installation of the last release, with an override, is upgraded.

use strict;
use warnings;

use Test::More;

use NgxQueues::Compose qw/check_out run secret client compose_dir $QUEUES/;
use NgxQueues::Docs 'block';
use NgxQueues::Process 'spurt';

my $dir = compose_dir();

sub version { return run('docker compose exec queues queuectl --version') }

check_out($ENV{RELEASED_COMMIT} // die "make image-test sets RELEASED_COMMIT\n");

spurt("$dir/.env", qq{QUEUES_BACKLOG="* disk after=0"\n});

my $override = <<'END';
services:
  queues:
    networks: [own]
    ports: [127.0.0.1:8000:8080]
    logging: { driver: local, options: { max-size: 5m } }
networks: { own: {} }
END

spurt("$dir/compose.override.yaml", $override);
run('docker compose up -d --build --wait');

my ($key, $released) = (secret('key'), version());
my $client = client($key);
my $on_disk = 'waiting' x 200;

$client->post($QUEUES, { name => 'orders', visibilityTimeoutSeconds => 3600 });
$client->post("$QUEUES/orders/messages", { body => $_ }) for 'in flight', $on_disk;

my $handle = $client->post("$QUEUES/orders/messages/receive", { maxMessages => 1 })->{json}{messages}[0]{receiptHandle};

check_out();
run(block('docs/upgrading.md', qr/^docker compose/));

isnt(version(), $released, 'the version has changed');
is(secret('key'), $key, 'the key stays');
is($client->post("$QUEUES/orders/messages/receive", {})->{json}{messages}[0]{body}, $on_disk, 'and the waiting message');
ok($client->post('/v1/receipts/ack', { receiptHandles => [$handle] })->{json}{results}[0]{ok}, 'and the receipt handle');
is($client->post("$QUEUES/orders/messages", { body => 'new' })->{status}, 201, 'a send is stored');
like(run('docker compose exec queues queuectl doctor'), qr/No problems found/, 'doctor finds no problem');
like(run('docker inspect -f "{{json .HostConfig}}" ngx_queues-queues-1'), qr/"local".*"max-size":"5m".*"HostPort":"8000"/,
     'the override still applies');

done_testing;
