#!/usr/bin/perl

# queuectl doctor against a released server, which has no diagnostics.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $result = NgxQueues::Cli->new(server => $site->server)->run('doctor');

is("$result->{status} $result->{out}", '3 ', 'exit code 3, and no verdict');
like($result->{err}, qr/has no diagnostics.*Upgrade the server/s, 'the reason');

$site->finish;
done_testing;
