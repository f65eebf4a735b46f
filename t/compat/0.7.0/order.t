#!/usr/bin/perl

# With groups or priorities, 0.7.0 stores a replacement as a retry, and ignores the places
# that newer nodes store. An upgrade and a rollback, on a Cluster of three shards.

use strict;
use warnings;

use Test::More;

use NgxQueues::KeyedWorkload;
use NgxQueues::RedisCluster;
use NgxQueues::Release qw/release_acl release_module/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;

NgxQueues::Release::use_release('0.7.0');

my $password = temp_dir() . '/password';

spurt($password, "sesame\n", oct 600);

my $cluster = NgxQueues::RedisCluster->new(
    clock => 1, down_after => 86_400_000,
    config => [qw/--user queues on >sesame/, release_acl()]);
my @options = (workers => 2, redis => $cluster,
               http => "queues_redis_user queues; queues_redis_password_file $password;");
my $old = NgxQueues::Server->new(@options, module => release_module());
my $new = NgxQueues::Server->new(@options, node_of => $old);
my @projects = map { 'o/' . $cluster->project_on($_) } $cluster->primaries;

for my $settings ({ priorities => \1 }, { fairGroups => \1 },
                  { priorities => \1, maxInFlightPerGroup => 1 })
{
    subtest join(' and ', sort keys %$settings) => sub {
        my $workload = NgxQueues::KeyedWorkload->new($old, shift @projects, %$settings);

        # By itself, 0.7.0 can starve a key.
        $workload->run($old);
        is($workload->run($old, $new), '', 'no key starves while both versions run');
        is($workload->run($new), '', 'or after the upgrade');
        note('starved after the rollback: ', $workload->run($old) || 'none');
        $workload->finish($old);
    };
}

$_->finish for $new, $old;

done_testing;
