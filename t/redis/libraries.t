#!/usr/bin/perl

# Function libraries across upgrades: unused ones are removed, those that a node
# may need are kept, and a full Redis can be upgraded.

use strict;
use warnings;

use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my ($old, $older, $oldest) = map { 'ngxq_' . $_ x 16 } qw/a b c/;

sub load {
    my ($admin, @names) = @_;

    for my $name (@names) {
        my $reply = $admin->call(qw/FUNCTION LOAD/, "#!lua name=$name\n"
            . "redis.register_function('${name}_f', function() return 1 end)");

        die "$reply\n" if ref $reply;
    }

    return;
}

sub libraries {
    my ($admin, $pattern) = @_;

    return map { $_->[1] }
        @{ $admin->call(qw/FUNCTION LIST LIBRARYNAME/, $pattern) };
}

# A node on a Redis that has the old library and one more client, which has run
# the given commands.
sub scenario {
    my (@commands) = @_;

    my $server = NgxQueues::Server->new(start => 0);
    my ($admin, $peer) = map { $server->redis->client } 1, 2;

    load($admin, $old);

    for my $command (@commands) {
        my $reply = $peer->call(split ' ', $command);

        die "$command: $reply\n" if ref $reply;
    }

    $server->start;

    return { server => $server, admin => $admin, peer => $peer };
}

# The module sends INFO at each inspection; so does each poll here.
sub await_inspections {
    my ($case, $count) = @_;

    return wait_for {
        $case->{server}->redis->calls('info') - $case->{polls}++ >= $count;
    } 90;
}

my $returning = scenario();

load($returning->{admin}, $older, $oldest, 'billing', 'ngxq_' . 'z' x 16);
ok(wait_for(sub { !libraries($returning->{admin}, 'ngxq_' . '[abc]' x 16) }, 90),
   'all unused libraries are removed');
is(scalar libraries($returning->{admin}, '*'), 3,
   'the current library and those of other programs stay');
like($returning->{server}->error_log, qr/removed unused function library ngxq_/,
     'the removal is logged');

my ($current) = libraries($returning->{admin}, 'ngxq_[^z]*');

like($returning->{admin}->call(qw/CLIENT LIST/),
     qr/ name=ngx_queues-commands\@$current /, 'a node names its library');

load($returning->{admin}, $old);

my %kept = (
    'it came back after a removal' => $returning,
    'a node in another database uses it' =>
        scenario('SELECT 3', "CLIENT SETNAME ngx_queues-commands\@$old"),
    'an unnamed client of another user calls functions' =>
        scenario('ACL SETUSER other on nopass +fcall', 'AUTH other x',
                 "FCALL ${old}_f 0"),
    'CLIENT LIST is denied' => scenario('ACL SETUSER default -client|list'),
    'CLIENT SETNAME is denied' =>
        scenario('ACL SETUSER default -client|setname'),
    'Redis is nearly full' =>
        scenario('SETRANGE filler 60000000 x', 'CONFIG SET maxmemory 70mb'),
);

for my $reason (sort keys %kept) {
    my $case = $kept{$reason};

    ok(await_inspections($case, $case == $returning ? 4 : 3)
       && libraries($case->{admin}, $old), "a library stays if $reason");

    delete $case->{peer};
}

for my $reason (grep { /^an? / } sort keys %kept) {
    ok(wait_for(sub { !libraries($kept{$reason}{admin}, $old) }, 90),
       "and is removed after the client has left: $reason");
}

like($kept{'CLIENT LIST is denied'}{server}->error_log,
     qr/not removed; allow .*CLIENT LIST/, 'a missing permission is logged');

for my $case (values %kept) {
    $case->{admin}->call(qw/DEL filler/);
    $case->{admin}->call(qw/FUNCTION DELETE/, $_) for $old, 'ngxq_' . 'z' x 16;
    $case->{server}->finish;
}

# A node starts on a full Redis that lacks its library.

my $server = NgxQueues::Server->new;
my $admin = $server->redis->client;
my $queue = NgxQueues::Queue->new($server);

$queue->send(random_text(250_000)) for 1 .. 50;
$server->quit;
$admin->call(qw/FUNCTION FLUSH/);
$admin->call(qw/CONFIG SET maxmemory 8mb/);
$server->start;

my $client = $server->client;

is($client->post($queue->path . '/purge')->{status}, 503, 'purge fails');
like($server->error_log, qr/\[error\].*raise maxmemory above used_memory/,
     'the log gives the way out');

$admin->call(qw/CONFIG SET maxmemory 32mb/);
is($client->get($queue->path)->{status}, 200, 'one request with a higher limit');
$admin->call(qw/CONFIG SET maxmemory 8mb/);

is(scalar(() = $queue->receive(at => $client, maxMessages => 1)), 1,
   'receive works under the original limit');
is($client->post($queue->path . '/purge')->{status}, 202, 'so does purge');

$server->finish;

done_testing;
