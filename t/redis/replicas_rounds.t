#!/usr/bin/perl

# The rounds in which sends wait for a replica. It is paused, so it stays in
# service and behind. No timeout expires here: replicas_stalls.t has those.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Fencing qw/node awaited/;
use NgxQueues::ManagedProxy;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Shards qw/bodies connections/;
use NgxQueues::Wait;

my $primary = NgxQueues::RedisServer->new(port => 1);
my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
my $empty = NgxQueues::RedisServer->new(port => 1);
my $password = temp_dir() . '/password';
my ($server, $queue, $serial);

spurt($password, "sesame\n", 0600);

sub start_node {
    my (%options) = @_;

    my $proxy = $options{proxy};

    $primary->command(qw/ACL SETUSER queues on >sesame ~* &* +@all/, @{ $options{deny} // [] });

    local $primary->{socket} = $proxy ? undef : $primary->socket;
    local $primary->{port} = $proxy ? $proxy->address =~ s/.*://r : $primary->port;

    $server = node($primary, "queues_redis_timeout 200s; queues_redis_accept no_info;
        queues_redis_user queues; queues_redis_password_file $password;"
        . ($options{replicas} ? "queues_redis_replicas $options{replicas} 100s;" : ''));
    $queue = NgxQueues::Queue->new($server, kind => 'fifo');

    return;
}

sub start_send {
    my ($body) = @_;

    return $queue->client->start(POST => $queue->path('/messages'),
        { body => $body, groupId => 'g', deduplicationId => 'd' . ++$serial }, fresh => 1, timeout => 60);
}

sub statuses {
    my (@requests) = @_;

    return join ' ', map { $_->{status} } $queue->client->wait_all(\@requests, 60);
}

sub stored { return $queue->client->get($queue->path, fresh => 1)->{json}{counts}{visible} }

# Returns when Redis has stored the send.

sub store {
    my ($body) = @_;

    my ($before, $request) = (stored(), start_send($body));

    wait_for { stored() > $before } or die "Redis does not store \"$body\"\n";

    return $request;
}

sub pause { return $replica->command(qw/CLIENT PAUSE 120000 WRITE/) }
sub resume { return $replica->command(qw/CLIENT UNPAUSE/) }

sub catch_up {
    resume();

    my ($offset, $port) = ($primary->offset, $replica->port);

    wait_for {
        $primary->command(qw/INFO replication/) =~ /port=$port,state=online,offset=(\d+)/ && $1 >= $offset
    } 30 or die "the replica does not catch up\n";

    return;
}

sub repeats {
    my $waits = $primary->calls('wait');

    return wait_for { $primary->calls('wait') >= $waits + 3 };
}

sub stop_worker {
    my ($worker) = $server->worker_pids;

    kill STOP => $worker;
    wait_for { slurp("/proc/$worker/stat") =~ /\) T / } or die "the worker does not stop\n";

    return $worker;
}

# A demotion would close a connection that is blocked in WAIT.

sub stop_between_rounds {
    repeats() or die "the rounds do not repeat\n";

    my $worker = stop_worker();

    wait_for { $primary->command(qw/INFO clients/) =~ /^blocked_clients:0/m } or die "a WAIT does not end\n";

    return $worker;
}

# The primary keeps its connections, and its replica passes every earlier offset.

sub erase {
    my $offset = $primary->offset;

    $primary->follow($empty);
    $primary->synced;
    $primary->follow(undef);
    $primary->command(SET => 'ngxq:pad', 'x' x $offset);
    $primary->command(DEL => 'ngxq:pad');
    catch_up();

    return;
}

# The commands that Redis runs during the code

sub commands {
    my ($code) = @_;

    my ($monitor, $commands) = ($primary->client, '');

    $monitor->call('MONITOR');
    $code->();
    $primary->command(qw/ECHO done/);
    $commands .= $monitor->get =~ s/.*?\] //r . "\n" while $commands !~ /^"ECHO"/m;

    return $commands;
}

start_node();

subtest 'a lone send' => sub {
    is(statuses(start_send('first')), 201, 'the first one is confirmed');

    my $commands = commands(sub { statuses(start_send('lone')) for 1 .. 20 });
    my $rounds = () = $commands =~ /^"SPUBLISH" "ngxq:round" ""\n"INFO" "replication"\n"WAIT" "1" "250"$/mg;

    is($rounds, 20, 'has a round of a mark, INFO and WAIT');

    # A busy machine can delay the replica for longer than one WAIT.
    ok(wait_for(sub { 1 == (() = commands(sub { statuses(start_send('lone')) }) =~ /^"WAIT"/mg) }),
       'and needs no other');
    is(connections($primary), 'commands hints sends', 'a worker has three connections');
};

subtest 'sends overlap' => sub {
    $queue = NgxQueues::Queue->new($server, kind => 'fifo');
    pause();

    my @requests = map { store($_) } qw/a b c/;
    my $commands = commands(sub { ok(repeats(), 'rounds repeat without new sends') });

    like($commands, qr/^"WAIT" "1" "1"$/m, 'with a brief WAIT');
    unlike($commands, qr/ngxq:round/, 'and without a mark');
    is((grep { $_->answered } @requests), 0, 'no send is confirmed meanwhile');

    # Before Redis 7.2, this write also moves the offset that a later WAIT awaits.

    my $worker = stop_between_rounds();

    catch_up();
    pause();
    $primary->command(SET => 'ngxq:pad', 'x');

    my $later = start_send('d');

    kill CONT => $worker;
    is(statuses(@requests), '201 201 201', 'a replica that stays behind confirms the sends that it has');
    ok(repeats() && !$later->answered, 'but no later one');

    resume();
    is(statuses($later), 201, 'until it has that too');
    is(bodies($queue->receive(maxMessages => 10)), 'a b c d', 'they keep their order');
};

subtest 'INFO is denied during a wait' => sub {
    pause();

    my $request = store('x');

    repeats();
    $primary->command(qw/ACL SETUSER queues -info/);
    is(statuses($request), 503, 'the send fails, because its offset proves nothing any more');
    resume();

    my $denials = sub { ($primary->command(qw/INFO commandstats/) =~ /^cmdstat_info:.*rejected_calls=(\d+)/m)[0] };
    my $before = $denials->();

    is(join(' ', map { statuses(start_send('x')) } 1 .. 20), join(' ', (201) x 20), 'later sends succeed');
    cmp_ok($denials->() - $before, '<', 10, 'and do not ask again');
};

$server->finish;

my $proxy = NgxQueues::ManagedProxy->new($primary);

for my $case (
    ['the default'],
    ['a number', replicas => 1],
    ['"all"', replicas => 'all'],
    ['a denied ROLE', deny => ['-role']],
    ['a denied INFO', deny => ['-info'], one_wait => 1],
    ['a placeholder', replicas => 'all', proxy => $proxy, one_wait => 1],
) {
    my ($name, %options) = @$case;

    subtest $name => sub {
        start_node(%options);
        is(statuses(start_send('first')), 201, 'a send is confirmed');
        pause();

        my $request = store('late');

        sleep 0.4;    # longer than the WAIT of a lone send
        ok(!$request->answered, 'the next one waits while the replica is behind');
        resume();
        is(statuses($request), 201, 'and is then confirmed');

        pause();
        $request = store('erased');

        my $worker = $options{one_wait} ? stop_worker() : stop_between_rounds();

        erase();
        kill CONT => $worker;
        is(statuses($request), 503, 'a send that a full copy has erased is not');
        $server->finish;
    };
}

subtest 'a TIMEOUT as long as the command timeout' => sub {
    $server = node($primary, 'queues_redis_timeout 100s; queues_redis_replicas 1 100s;');
    $queue = NgxQueues::Queue->new($server, kind => 'fifo');

    my ($timeout) = commands(sub { statuses(start_send('first')) }) =~ /^"WAIT" "1" "(\d\d+)"/m;

    cmp_ok($timeout, '<=', 95_000, 'the first WAIT ends at the limit of its send');
    $server->finish;
};

subtest 'a replica vanishes under a number' => sub {
    start_node(replicas => 1);
    statuses(start_send('first'));
    pause();

    my $monitor = $primary->client;
    my ($request, $timeout) = (store('waits'), 0);

    repeats();
    $monitor->call('MONITOR');
    $replica->kill;
    $timeout = $monitor->get =~ /"WAIT" "1" "(\d+)"/ ? $1 : 0 while $timeout <= 250;
    cmp_ok($timeout, '<', 99_800, 'a long WAIT ends at the limit of the oldest send');

    $replica->start;
    is(statuses($request), 201, 'which succeeds if the replica returns');
    $server->finish;
};

subtest 'a counted replica is absent' => sub {
    start_node(replicas => 'all');

    my $second = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
    my $plain = NgxQueues::Queue->new($server);

    ok(wait_for(sub { awaited($plain, $primary) == 2 }), 'two replicas count');

    # In standalone mode, a replica counts for a second after its exit.

    pause();

    my @requests = store('stored');

    repeats();
    $second->kill;
    repeats();
    push @requests, store('unsent');
    like($server->error_log, qr/sends no longer wait/, 'a second send stays unsent until the replica is released');

    resume();
    is(statuses(@requests), '201 201', 'and neither fails');
    $server->finish;
};

done_testing;
