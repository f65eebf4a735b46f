#!/usr/bin/perl

# A node of 0.5.0 keeps the record of a declaration, and can end a removed parameter.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/queue redeclare removed_parameters wait_until_recorded/;
use NgxQueues::Release;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.5.0');

my $site = NgxQueues::Release->new(acl => 1, http => 'queues_queue acme/shop/q max_backlog=5;');
my $release = $site->queuectl($site->server, 'current');

queue($site->client, 'q');

my $current = $site->current;

wait_until_recorded($current, 'q');
$release->ok(qw/queues update q --delay 5/);
$release->ok(qw/queues purge q --yes/);
$site->server->reload(drained => 30);

redeclare($current, 'queues_queue acme/shop/q;');
like((wait_for { removed_parameters($current) }), qr/\A[^;]*"max_backlog="[^;]*\z/,
     'only the declared setting is reported');

$release->ok(qw/queues update q --max-backlog 0/);
ok((wait_for { removed_parameters($current) eq '' }), 'an update through 0.5.0 ends the finding');

$current->finish;
$site->finish;
done_testing;
