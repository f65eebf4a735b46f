#!/usr/bin/perl

# Compose, started as the last release's manual prints it, is upgraded under traffic with the commands of
# docs/upgrading.md. Its files then load in the newest Redis.

use strict;
use warnings;

use File::Spec;
use Test::More;

use NgxQueues::Compose qw/check_out run start secret client compose_dir $PAGE/;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/gone reap slurp temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Snapshot qw/file_problems $EMPTY_NODE/;
use NgxQueues::Traffic;

sub version { return run('docker compose exec queues queuectl --version') }

check_out($ENV{RELEASED_COMMIT} // die "make image-test sets RELEASED_COMMIT\n");

# The engine can still have another test's images.

run('docker compose build');
run("cd ../..\n" . block(File::Spec->abs2rel(compose_dir() . "/../../$PAGE", $NgxQueues::Process::top), qr/^cd src.docker$/m));

my $released = version();
my $client = client(secret('key'));
my $waiting = NgxQueues::Queue->new(undef, client => $client, project => 'acme/shop');
my $traffic = NgxQueues::Traffic->new(
    NgxQueues::Queue->new(undef, client => $client, project => 'acme/shop', visibilityTimeoutSeconds => 2),
    senders => 2, receivers => 1, restarts => 1);

sub confirms_sends {
    my ($name) = @_;

    my $goal = $traffic->stored + 200;

    return ok($traffic->run(120, sub { $traffic->stored >= $goal }), "$name confirms sends");
}

sub file_problems_of_redis {
    my $dir = temp_dir();

    run('docker compose exec -T redis tar -c -C /data appendonlydir | tar -x -C "$1"', $dir);

    return join ' ', file_problems($dir);
}

# Only a later Redis loads the files of the image's 8.0.

my $has_loader = ($ENV{REDIS_LOADER} // '') =~ m{/redis-server\z};
my $faulty = NgxQueues::Queue->new(undef, client => $client, project => 'acme/shop');

$faulty->send(qw/a b c d/);
$faulty->ack(@$_) for reverse map { [ $faulty->receive(maxMessages => 2) ] } 1, 2;

run(<<'END');
docker compose exec -T redis redis-cli BGREWRITEAOF
while docker compose exec -T redis redis-cli INFO | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do sleep 1; done
END
like(file_problems_of_redis(), $EMPTY_NODE, "the release's files have the fault") if $has_loader;

$waiting->send('waiting');
confirms_sends('the release');
check_out();

my $out = temp_dir();
my $upgrade = start($out, block('docs/upgrading.md', qr/^docker compose/));

$traffic->run(1200, sub { gone($upgrade) });
is(reap($upgrade), 0, 'the upgrade succeeds') or diag(slurp("$out/errors"));
confirms_sends('the upgraded broker');

$traffic->finish(120);
is($traffic->problems, '', 'no confirmed send is lost');
note($traffic->stored, ' sends');

isnt(version(), $released, 'the version has changed');
is(($waiting->receive)[0]{body}, 'waiting', "the release's message has waited");
like(run('docker compose exec queues queuectl doctor'), qr/No problems found/, 'doctor finds no problem');

SKIP: {
    skip('REDIS_LOADER names no Redis', 1) if !$has_loader;

    run('docker compose stop queues');
    is(file_problems_of_redis(), '', 'the files load');
}

done_testing;
