#!/usr/bin/perl

# src/systemd/queues-trim-aof on the append-only files of a real Redis

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/reap slurp spawn spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $program = "$top/src/systemd/queues-trim-aof";
my $redis = NgxQueues::RedisServer->new(aof => 1);
my $dir = $redis->dir . '/appendonlydir';
my $value = "ends in zeros\0\0\0";

# Returns the exit status and the output.

sub run {
    my @command = @_;

    my $out = temp_dir() . '/out';

    return (reap(spawn({ out => $out }, @command)) ? 'failed' : 'ok') . ' ' . slurp($out);
}

sub starts {
    return 0 if !eval { $redis->start; 1 };

    my $is_intact = $redis->command(qw/GET key/) eq $value;

    $redis->shutdown;

    return $is_intact;
}

$redis->command('BGREWRITEAOF');
wait_for { $redis->command(qw/INFO persistence/) =~ /aof_rewrite_in_progress:0/ };
$redis->command(SET => key => $value);
$redis->shutdown;

my ($aof) = glob "$dir/*.incr.aof";
my $content = slurp($aof);

is(run($program, $dir), 'ok ', 'a sound file gets no message');
is(slurp($aof), $content, 'and no change');

spurt($aof, $content . "\0" x 4096);
ok(!starts(), 'with zeros at the end, Redis does not start');
like($redis->log, qr/Bad file format reading the append only file/, 'with the message that the manual quotes');

for my $count (1, 65_535, 65_536, 65_537, 1_000_000) {
    spurt($aof, $content . "\0" x $count);
    like(run($program, $dir), qr/^ok \Q$aof\E: removed $count zero bytes/, "$count zeros are reported");
    is(slurp($aof), $content, 'and removed');
}

spurt($aof, "$content*3\r\n\$3\r\nSET\r\n\$3\r\nke" . "\0" x 100);
run($program, $dir);
ok(starts(), 'Redis starts if the zeros began inside a command');

spurt($aof, "\0" x 70_000);
like(run($program, $dir), qr/removed 70000 /, 'a file can have nothing but zeros');
is(run($program, $dir), 'ok ', 'and is then empty');

spurt($aof, $content . "\0" x 100 . $content);
is(run($program, $dir), 'ok ', 'zeros before further data');
is(slurp($aof), $content . "\0" x 100 . $content, 'are left for an operator');

# A crash during a rewrite leaves two incremental files.

my $newer = "$dir/a b.9.incr.aof";
my ($manifest) = glob "$dir/*.manifest";

spurt($manifest, slurp($manifest) . qq{file "a b.9.incr.aof" seq 9 type i\n});
spurt($_, "$content\0") for $aof, $newer;
run($program, $dir);
is(slurp($newer), $content, 'the last of two files is repaired');
is(slurp($aof), "$content\0", 'but not the first, which would hide a gap');

my ($in_container) = block('docs/troubleshooting.md', qr/queues-trim-aof/) =~ /--entrypoint (.*)/;

spurt($newer, "$content\0");
run('sh', '-c', "cd $top/src/docker && " . $in_container =~ s/ redis / /r =~ s{/data/appendonlydir}{$dir}r);
is(slurp($newer), $content, "the manual's command for a container needs only Perl");

like(run($program, "$dir/none"), qr/^ok .*none does not exist/, 'a first start has no directory');
like(run($program, $redis->dir), qr/^failed .* has no manifest/, 'a wrong directory is an error');
like(run($program), qr/^failed usage/, 'so is a missing argument');

done_testing;
