#!/usr/bin/perl

# A cluster's replica that stops following, but can still be elected, keeps the
# long pause. Each shard has one such fault, and its primary dies 10 s later.

use strict;
use warnings;

use Test::More;

use NgxQueues::Fencing qw/node awaited monitors/;
use NgxQueues::Process 'free_port';
use NgxQueues::RedisCluster;
use NgxQueues::Sender;
use NgxQueues::Shards qw/documented_acl queue_on/;
use NgxQueues::Tls;
use NgxQueues::Wait;

my ($cluster, $server, $stranger);

sub disconnect {
    my ($replica) = @_;

    $replica->command(qw/CONFIG SET masterauth wrong/);
    $replica->command(qw/CLIENT KILL TYPE master/);

    return;
}

sub close_monitors {
    my ($replica) = @_;

    $replica->command(qw/CLIENT KILL ID/, $_) for monitors($replica);

    return;
}

my @faults = (
    { name => 'hangs', start => sub { $_[0]->stop } },
    {
        name => 'has a wrong masterauth, and closes its connections',
        start => sub { close_monitors(@_); disconnect(@_) },
    },
    {
        name => 'closes its connections, and rejects the password',
        start => sub {
            $_[0]->command(qw/ACL SETUSER queues off/);
            close_monitors(@_);
            disconnect(@_);
        },
    },
    {
        name => 'closes its connections, and hangs',
        start => sub {
            disconnect(@_);

            my $client = $_[0]->client;

            $client->put(qw/CLIENT KILL USER queues/);
            $client->put(qw/DEBUG SLEEP 11/);
        },
    },
    {
        name => 'is behind a firewall that resets connections',
        start => sub { $cluster->network->reject([$server], [@_]); disconnect(@_) },
    },
    {
        name => 'has refused connections since it closed an idle one',
        prepare => sub { $_[0]->command(qw/CONFIG SET tls-port/, free_port()); close_monitors(@_) },
        start => \&disconnect,
    },
    {
        name => 'is listed with the address of another server, which exits',
        prepare => sub {
            $_[0]->command(qw/CONFIG SET replica-announce-port/, $stranger->client_port);
            $_[0]->command(qw/CLIENT KILL TYPE master/);
        },
        start => sub { $stranger->kill; disconnect(@_) },
    },
);

$cluster = NgxQueues::RedisCluster->new(shards => 1 + @faults, replicas => 1, relayed => 1,
    tls => NgxQueues::Tls->new, password => 'sesame', acl => documented_acl(),
    config => [qw/--cluster-replica-validity-factor 10 --enable-debug-command local/]);

my ($spared, @primaries) = $cluster->primaries;

($stranger) = $cluster->replicas_of($spared);

for my $fault (@faults) {
    $fault->{primary} = shift @primaries;
    ($fault->{replica}) = $cluster->replicas_of($fault->{primary});
}

$faults[-1]{prepare}->($faults[-1]{replica});
wait_for { $faults[-1]{primary}->command(qw/INFO replication/) =~ /port=${\ $stranger->client_port },state=online/ };

$server = node($cluster, '');

for my $fault (@faults) {
    $fault->{sender} = NgxQueues::Sender->new(queue_on($server, $fault->{primary}));

    wait_for { awaited($fault->{sender}->queue, $fault->{primary}) };
    $fault->{sender}->is_accepted('a send before the fault');
}

wait_for { monitors($stranger) == 2 && !grep { !monitors($_->{replica}) } @faults[ 0 .. $#faults - 1 ] };

$faults[-2]{prepare}->($faults[-2]{replica});

my @senders = map { $_->{sender} } @faults;

is(scalar(grep { $_->{failed} } NgxQueues::Sender::steadily(\@senders, sub { $_[0] > 3 })), 0,
   'sends need no connection to a replica');
unlike($server->error_log, qr/\[(?:error|warn)\].*talking to Redis/, 'and a failed one is not logged');

$_->{start}->($_->{replica}) for @faults;

my @results = NgxQueues::Sender::steadily(\@senders, sub { $_[0] > 10 });

# Otherwise, the others would use much CPU time to reconnect.

$cluster->network->heal;
$cluster->network->isolate(map { $_->{primary} } @faults);
$_->{primary}->kill for @faults;

for my $fault (@faults) {
    my $replica = $fault->{replica};

    is(shift(@results)->{accepted}, 0, "no send is confirmed if the replica $fault->{name}");

    $replica->cont;
    $replica->command(qw/ACL SETUSER queues on/);
    $replica->command(qw/CONFIG SET tls-port/, $replica->client_port);
    $replica->command(qw/CLUSTER FAILOVER TAKEOVER/);
}

$_->has_everything for @senders;

$server->finish;

done_testing;
