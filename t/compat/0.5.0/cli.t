#!/usr/bin/perl

# The current queuectl against 0.5.0, which has no problems, counts.running or state=running.

use strict;
use warnings;

use Test::More;

use NgxQueues::Release;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.5.0');

my $site = NgxQueues::Release->new(http => 'queues_gate acme/shop/app;');
my $cli = $site->queuectl($site->server, 'current');

sub out { my ($line) = @_; return $cli->ok(split ' ', $line)->{out} }

out($_) for 'queues create jobs -t 1h --retry 1h --dead-letter-queue dead --max-receive-count 3',
            'send jobs failed', 'send jobs running', 'topics create news', 'topics subscribe news reader';
wait_for { out('gates list --names') };

like(out($_), qr/\A(?!.*healthy).*Not checked/is, $_)
    for 'queues list', 'queues get jobs', 'gates list', 'gates get app', 'subs list', 'subs get reader';

my ($failed) = @{ $cli->ok(qw/receive jobs --max 2 --json/)->{json} };

$cli->ok(qw/change-visibility --reason broken/, $failed->{receiptHandle});
is(out('peek jobs --raw --state retrying'), "failed\n", '--reason needs no timeout');
is(out('peek jobs --raw --state running'), "running\n", '--state running');
like(out('queues get jobs'), qr/^In flight +2\n +Running +1\n +Retrying +1$/m, 'the counts');
like(($cli->terminal({}, qw/queues list/))[1], qr/^jobs +standard +Not checked +0 +1 +1 +0 /m, 'in the list too');

my $current = $site->current;

like($site->queuectl($current, 'current')->ok(qw/queues list/)->{out}, qr/^jobs +standard +Retrying /m,
     'an upgraded node has a verdict');

$_->finish for $current, $site;
done_testing;
