#!/usr/bin/perl

# The relays of docs/examples/outbox store each committed row once, while relays, nginx
# workers, Redis and PostgreSQL are killed. It must fail with SOAK_PLANT=key, which
# changes the Idempotency-Key, and with SOAK_PLANT=removal, which deletes failed rows.

use strict;
use warnings;

use FindBin;
use lib "$FindBin::Bin/lib", "$FindBin::Bin/../lib";

use List::Util 'shuffle';
use Test::More;

use NgxQueues::Outbox;
use NgxQueues::Process qw/gone slurp spurt stop temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Relay;
use NgxQueues::Seed;
use NgxQueues::Server;
use NgxQueues::Wait;

use Soak::Failover 'durable_redis';

my %options;

if (my $name = $ENV{SOAK_PLANT}) {
    my %plants = (key => [': row_id}', ': os.urandom(8).hex()}'], removal => ['== 201', 'in (201, 503)']);
    my ($old, $new) = @{ $plants{$name} // die "SOAK_PLANT must be key or removal\n" };

    $options{program} = temp_dir() . '/relay.py';
    spurt($options{program}, slurp("$NgxQueues::Outbox::EXAMPLE/relay.py") =~ s/\Q$old/$new/r);
}

my $server = NgxQueues::Server->new(workers => 2, redis => { durable_redis() });
my $outbox = NgxQueues::Outbox->new($server, %options);
my $queue = NgxQueues::Queue->new($server, name => 'q', visibilityTimeoutSeconds => 3600);
my @relays = map { $outbox->relay } 1, 2;

my @kills = (
    sub {
        ok(!gone($_) && stop($_, 'KILL'), 'a relay runs until it is killed') for @relays;
        @relays = map { $outbox->relay } @relays;
    },
    sub { $server->kill_worker($_) for $server->worker_pids },
    sub {
        my @primaries = $server->redis->primaries;

        $_->kill for @primaries;
        wait_for { !$outbox->count || $outbox->count('error IS NOT NULL') };
        $_->start for @primaries;
    },
    sub {
        $outbox->crash;
        $outbox->start;
    },
);

sub responses { return scalar(() = $server->access_log =~ /\n/g) }

my $committed = 0;

for my $kill (shuffle((@kills) x 5)) {
    my $before = responses();

    $outbox->sql(<<"END");
BEGIN;
INSERT INTO queues_outbox (queue, name, data) SELECT 'q', 'job', '0' FROM generate_series(1, 50);
ROLLBACK;
INSERT INTO queues_outbox (queue, name, data)
    SELECT 'q', 'job', to_json($committed + n) FROM generate_series(1, 200) n;
END
    $committed += 200;
    wait_for { responses() > $before + 10 };
    $kill->();
    $outbox->drain;
}

my @stored;

$server->wait_for_project('o/p');

while (my @messages = $queue->receive(maxMessages => 10, waitSeconds => 0)) {
    push @stored, map { $_->{body} } @messages;
}

is(scalar @stored, 4000, '4,000 jobs are stored');
is_deeply([sort { $a <=> $b } @stored], [1 .. 4000], 'one for each committed row');
stop($_, 'TERM') for @relays;

subtest 'a broker that does not respond, and a relay that hangs' => sub {
    my $proxy = NgxQueues::Relay->new($server);
    my $slow = NgxQueues::Queue->new($server, name => 'slow');
    my $hanging = $outbox->relay(QUEUES_URL => $proxy->url);

    $outbox->insert('slow');

    my @unanswered = map { $proxy->take } 1, 2;

    kill STOP => $hanging;
    is($outbox->count(q{error LIKE '%timed out'}), 1, 'a send times out, and is repeated');
    $proxy->forward($_) for @unanswered;

    my $other = $outbox->relay;

    $outbox->insert('slow');
    ok((wait_for { $slow->counts eq '2 0 0' }), 'another relay skips the locked row');
    ok((wait_for { sleep 1; !$outbox->count } 120), 'and later takes it over');
    is($slow->counts, '2 0 0', 'without a duplicate');
    stop($other, 'TERM');

    kill CONT => $hanging;
    $outbox->insert('slow', count => 2);

    my $request = $proxy->take;

    sleep 2;    # longer than a batch may take
    is($proxy->pass($request)->{status}, 201, 'the first relay reconnects');
    $request = $proxy->take;
    is($outbox->count, 1, 'and commits a slow send before the next one');
    stop($hanging, 'KILL');
};

$outbox->stop;
$server->finish;
done_testing;
