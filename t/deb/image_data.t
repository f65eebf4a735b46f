#!/usr/bin/perl

# "Settings and data" and "Back up the volumes" of docs/install/docker.md.

use strict;
use warnings;

use Test::More;

use NgxQueues::Compose qw/check_out run attempt follow secret client compose_dir $PAGE $QUEUES/;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Wait;

my $dir = compose_dir();

# Returns the output of a script that continues after an error, as in a terminal.

sub paste { my ($script) = @_; return (attempt("set +e\n$script"))[1] }

check_out();

spurt("$dir/.env", "COMPOSE_PROJECT_NAME=second\n");

follow(qr/^cd src/);

my $key = secret('key');
my $client = client($key);

subtest 'the logs' => sub {
    unlike(run('docker compose logs setup'), qr/qk_/, 'the first start logs no API key');

    run('docker compose exec queues sh -c "$1"', 'head -c 120M /dev/urandom | base64 -w 4000 >/proc/1/fd/1');

    my $kept = run('docker logs second-queues-1 | wc -c');
    my ($broker, $redis) = map { run("docker inspect -f '{{json .HostConfig.LogConfig}}' second-$_-1") } qw/queues redis/;

    ok($kept > 45e6 && $kept < 110e6, 'the broker keeps at most 100 MB of 168') or diag($kept);
    is($redis, $broker, 'Redis has the same limit');
};

spurt("$dir/.env", slurp("$dir/.env") . <<'END');
REDIS_MAXMEMORY=2000000000
QUEUES_BACKLOG="* disk after=0"
QUEUES_SPOOL="/var/lib/nginx/spool min_free=0"
END
follow(qr/^cd src/);
is(run('docker compose exec redis redis-cli CONFIG GET maxmemory'), "maxmemory\n2000000000\n", '.env changes a setting');

subtest 'a backup' => sub {
    my ($function, $back_up, $restore) = map { block($PAGE, $_) } qr/^in_volumes\(\)/, qr/^backup=/, qr/tar -x/;
    my $on_disk = 'waiting' x 200;

    $client->post($QUEUES, { name => 'orders' });
    $client->post("$QUEUES/orders/messages", { body => $on_disk });
    like(run('docker compose exec queues find /var/lib/nginx/queues/acme -type f'), qr/./, 'a message is in the backlog');

    unlike(paste($back_up), qr/\.tar/, 'without the function, no backup is shown');
    unlike(paste($function =~ s/_messages:/_moved:/r . $back_up), qr/\.tar/, 'nor without the messages');
    is(run('ls ~ | grep -c tar || :'), "0\n", 'and no file is left');

    run('docker volume rm second_moved; docker compose stop redis');
    like($client->post('/api/v1/push', { items => [{ queue => 'log', payload => 'spooled' }] })->{body},
         qr/"buffered"/, 'and one in the spool');

    my $backup = (paste($function . $back_up) =~ m{(/\S+\.tar)$})[0];

    is((stat $backup)[2] & oct 777, oct 600, 'only its owner can read it');

    like(paste("backup=$backup\n$function$restore"), qr/not empty/, 'volumes with data are not overwritten');

    run('docker compose down; sed -i s/=second/=restored/ .env; tar -cf ~/other.tar .env; head -c 3000 "$1" >~/cut.tar', $backup);
    paste("backup=~/$_.tar\n$function$restore") for qw/other cut/;
    unlike(run('docker volume ls -q'), qr/restored/, 'another file, or a part of one, is not restored');

    run("backup=$backup\n$function$restore");
    is(secret('key'), $key, 'empty volumes get the key');
    is($client->post("$QUEUES/orders/messages/receive", {})->{json}{messages}[0]{body}, $on_disk, 'the waiting message');
    ok(wait_for(sub { $client->get('/api/v1/pop/queue/log')->{body} =~ /"spooled"/ }, 60), 'and the spooled one');
    is($client->post("$QUEUES/orders/messages", { body => $on_disk })->{status}, 201, 'they are writable');
    unlike(run('docker volume ls -q'), qr/^(?!second_|restored_)./m, "no other project's volume was used");
};

done_testing;
