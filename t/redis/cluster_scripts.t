#!/usr/bin/perl

# The cluster scripts of docs/operate/cluster.md stop on errors and lose nothing.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spawn reap free_port temp_dir/;
use NgxQueues::RedisCluster;
use NgxQueues::RedisImport 'run_import';
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Shards qw/queue_on send_status start_send bodies/;

my $cluster = NgxQueues::RedisCluster->new(password => 'sesame');
my ($source, $target) = $cluster->primaries;

sub finish_migration {
    my ($key, $port, $option) = @_;

    my %value = (SLOT => $cluster->slot($key), AUTH => 'AUTH sesame',
                 SOURCE => join(' ', $source->where, '-a', 'sesame'),
                 TARGET => join(' ', $target->where, '-a', 'sesame'),
                 ADDRESS => "127.0.0.1 $port");
    my $script = block('docs/operate/cluster.md', qr/GETKEYSINSLOT/)
        =~ s/^(\w+)=[\d"].*/$1='$value{$1}'/mgr;

    $script =~ s/ 60000 / 60000 $option / if $option;

    return reap(spawn({ out => temp_dir() . '/out' }, 'sh', '-c', $script), 60);
}

subtest 'an import that copies nothing fails' => sub {
    my $old = NgxQueues::RedisServer->new;
    my $admin = $old->client;

    $admin->call(qw/SET key value/);
    like(join(' ', run_import($old, 1, $cluster)),
         qr/\A[1-9].*Database 1 is empty/s, 'the wrong database');

    $admin->call(qw/ACL SETUSER default -sync -psync/);

    my ($status, $output) = run_import($old, 0, $cluster);

    isnt($status, 0, 'a user that may not copy the data');
    unlike($output, qr/were copied/, 'no success is reported');
    $old->kill;
};

subtest 'an interrupted migration' => sub {
    my $server = NgxQueues::Server->new(redis => $cluster,
                                        http => 'queues_redis_timeout 60s;');
    my $queue = queue_on($server, $source);

    $queue->send('before');
    $cluster->begin_move($queue->root, $target);

    my $send = start_send($queue, 'during');

    isnt(finish_migration($queue->root, free_port()), 0, 'an error stops the script');
    is($cluster->owner($cluster->slot($queue->root)), $source, 'the slot stays');

    my ($key) = @{ $source->command(qw/CLUSTER GETKEYSINSLOT/,
                                    $cluster->slot($queue->root), 1) };

    $source->command('MIGRATE', '127.0.0.1', $target->client_port, $key,
                     qw/0 60000 COPY AUTH sesame/);
    isnt(finish_migration($queue->root, $target->client_port), 0,
         'so does a key that is on both nodes');
    is(finish_migration($queue->root, $target->client_port, 'REPLACE'), 0,
         'a run with REPLACE finishes');

    $queue->client->wait_all([$send]);
    is($send->result->{status}, 201, 'the held send succeeds');
    is(send_status($queue, body => 'after'), 201, 'and so does a new one');
    is(bodies($queue->drain), 'before during after', 'nothing is lost');

    $cluster->agree;
    is($cluster->owner($cluster->slot($queue->root)), $target, 'the slot moved');
    $server->finish;
};

is_deeply([ $cluster->check ], [], 'the stored data is consistent');

done_testing;
