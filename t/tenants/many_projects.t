#!/usr/bin/perl

# A worker maintains every active project, also if it has more than its limit of idle ones.
# The module is linked again with a low limit, because 100,000 projects take a gigabyte.

use strict;
use warnings;

use File::Basename 'dirname';
use List::Util 'sum0';
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $IDLE_LIMIT = 4;
my $objects = dirname($ENV{NGX_QUEUES_MODULE} || '.') . '/objs';

plan skip_all => 'needs the objects of a dynamic module' if !-f "$objects/Makefile";

# Runs two recipes of nginx's makefile with other output files.

sub build_module {
    my $directory = temp_dir();
    my $makefile = slurp("$objects/Makefile");
    my ($variables) = $makefile =~ /\A(.*?)^CORE_DEPS/ms;
    my ($compile) = $makefile =~ /^(\t\$\(CC\) .*\n\t\t-o \S+store_maintenance\.o .*\n.*\n)/m;
    my ($link) = $makefile =~ /^(\t\$\(LINK\) -o \S+ngx_queues_module\.so .*?-shared\n)/ms;
    my $recipes = "$compile$link" =~ s{\S+/(store_maintenance\.o|ngx_queues_module\.so)}{$directory/$1}gr;

    spurt("$directory/Makefile", $variables
          . "CFLAGS += -O0 -g0 -U_FORTIFY_SOURCE -w -DNGX_QUEUES_STORE_IDLE_PROJECTS=$IDLE_LIMIT\n"
          . "module:\n$recipes");

    delete local @ENV{qw/MAKEFLAGS MAKELEVEL/};
    system('make', '-s', '-C', $ENV{NGINX_DEV} || '/usr/share/nginx/src', '-f', "$directory/Makefile") == 0
        or die "cannot build the module\n";

    return "$directory/ngx_queues_module.so";
}

# The dead letters of these queues. A request for them would start maintenance.

sub dead_letters {
    return sum0 map { $_->redis->call('XLEN', $_->key =~ s/:h:(.*)/:m:$1:1/r) } @_;
}

# Lets the last attempt of a message time out, and returns the dead-letter queue.

sub fail_message {
    my ($server, $project, $name) = @_;

    my $dead = NgxQueues::Queue->new($server, project => $project, name => "$name-dead");
    my $queue = NgxQueues::Queue->new($server, project => $project, name => $name,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });

    $queue->send('x');
    $queue->receive(visibilityTimeoutSeconds => 1);

    return $dead;
}

my $module = build_module();
my @projects = map { "o/p$_" } 1 .. 3 * $IDLE_LIMIT;

subtest 'active projects' => sub {
    my $server = NgxQueues::Server->new(module => $module);
    my @dead = map { fail_message($server, $_, 'jobs') } @projects;

    wait_for { dead_letters(@dead) == @projects };
    is(dead_letters(@dead), scalar @projects, 'all get their dead letter');
    $server->finish;
};

subtest 'idle projects that the worker has forgotten' => sub {
    my $server = NgxQueues::Server->new(module => $module, http => 'queues_history off;');
    my $redis = $server->redis->client;

    NgxQueues::Queue->new($server, project => $_) for @projects;
    wait_for { $redis->call('ZCARD', 'ngxq:projects') > 0 };
    wait_for { $redis->call('ZCARD', 'ngxq:projects') == 0 };

    # Each new project replaces an idle one.

    my @dead = map { fail_message($server, $_, 'jobs') } (map { "$_-new" } @projects), @projects;

    wait_for { dead_letters(@dead) == @dead };
    is(dead_letters(@dead), scalar @dead, 'are maintained after their next use');
    $server->finish;
};

done_testing;
