#!/usr/bin/perl

# The current queuectl against a released server, which cannot page messages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $cli = NgxQueues::Cli->new(server => $site->server);

$cli->ok(qw/queues create orders/);
$cli->ok(qw/send orders x/);

like($cli->ok(qw/queues list --counts/)->{out}, qr/^orders .* 1 +0 +0 +-$/m, 'list');
unlike($cli->ok(qw/queues get orders/)->{out}, qr/Running|Retrying|Failed attempts/,
       'get omits what the server does not count');
like($cli->ok(qw/peek orders --state retrying/)->{err}, qr/no retrying messages, but 1 visible/,
     '--state retrying');
is($cli->ok(qw/peek orders --raw/)->{out}, "x\n", 'peek');

my $export = $cli->run(qw/messages export orders/);

like("$export->{status} $export->{err}", qr/^1 .*cannot page/,
     'an export fails instead of stopping silently after one page');

$site->finish;
done_testing;
