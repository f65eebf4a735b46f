#!/usr/bin/perl

# The module without threads. Only the translation units that ask for them are
# compiled again.

use strict;
use warnings;

use File::Basename qw/basename dirname/;
use Test::More;

use NgxQueues::Process qw/slurp temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;

my $objs = dirname($ENV{NGX_QUEUES_MODULE} // '') . '/objs';

plan skip_all => 'needs the objects of the dynamic module' if !-d "$objs/ngx_queues";

my $dir = temp_dir();
my $module = "$dir/ngx_queues_module.so";
my $cc = $ENV{CC} || 'cc';
my $nginx = $ENV{NGINX_DEV} || '/usr/share/nginx/src';

my @flags = (qw/-c -fPIC -Wall -Wextra -Werror -Wno-unused-parameter
                -DNGX_THREADS=0/, "-I$objs",
             map { "-I$nginx/src/$_" } qw{core event event/modules event/quic os/unix
                                          http http/modules http/v2 http/v3});

my ($link) = slurp("$objs/Makefile") =~ /^\t\$\(LINK\) -o \S+\.so (.*?)\n\n/ms;
my @link = grep { !/^\\$/ } split ' ', $link;

for my $unit (glob "$objs/ngx_queues/*.c") {
    next if !grep { slurp($_) =~ /NGX_THREADS|_run_thread/ }
                 slurp($unit) =~ /"(.*)"/g;

    my $object = basename($unit, '.c') . '.o';

    is(system($cc, @flags, $unit, '-o', "$dir/$object"), 0, "$object compiles");
    @link = map { basename($_) eq $object ? "$dir/$object" : $_ } @link;
}

is(system($cc, '-o', $module, @link), 0, 'the module links');
unlike(scalar `nm $module`, qr/ ngx_thread_/, 'and needs no threads');

my $server = NgxQueues::Server->new(module => $module,
                                    http => 'queues_backlog * compress after=0;');
my $queue = NgxQueues::Queue->new($server);

$queue->send('x' x 1000);
is(($queue->receive)[0]{body}, 'x' x 1000, 'it serves queues');

for my $case (["queues_backlog_path $dir/files;", qr/needs threads.*--with-threads/],
              ["queues_spool $dir/spool;", qr/"queues_spool" needs threads/])
{
    my ($directive, $error) = @$case;

    $server->configure(http => $directive);

    my ($ok, $output) = $server->test_configuration;

    ok(!$ok, "$directive is rejected");
    like($output, $error, 'with the cause');
}

$server->finish(allow => [qr/needs threads/]);

done_testing;
