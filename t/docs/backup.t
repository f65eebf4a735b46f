#!/usr/bin/perl

# Backup and restore as docs/operate/backup.md has them: the snapshots of
# src/systemd/queues-backup and a copy of the append-only file, in the
# middle of traffic, brought back by the commands of the page. What was there at
# the moment of the copy is there again; what handles do after that.

use strict;
use warnings;

use File::Path 'remove_tree';
use List::Util 'uniq';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Example;
use NgxQueues::Process qw/slurp spawn reap/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $e = NgxQueues::Example->new('debian', systemctl => 1);
my $url = 'http://127.0.0.1:8080/v1';
my $P = "$url/organizations/acme/projects/shop";
my $backups = "$e->{dir}/var/backups/queues";
my $backlog = "$e->{dir}/var/lib/nginx/queues";

$e->{replace}{'# queues_backlog    * disk'} = 'queues_backlog * disk after=0';
$e->start_broker;

my @key = ('-H', 'Authorization: Bearer ' . $e->set('KEY'));

# the one that fits this server is the server itself, by another name

my ($name) = ($ENV{REDIS_SERVER} || 'redis-server') =~ m{([^/]+)-server$};
my $check = "$e->{dir}/bin/$name-check-rdb";

my ($server) = grep { -x } map { "$_/$name-server" }
    ($ENV{REDIS_SERVER} // '') =~ m{^(.*)/} ? $1 : split /:/, $ENV{PATH};

symlink $server, $check or die $!;

sub backup {
    my ($out, %env) = @_;

    return reap(spawn({ out => $out, env => {
        REDIS_SOCKET => "$e->{dir}/run/redis/redis.sock",
        REDIS_CHECK_RDB => $check, BACKLOG_DIR => $backlog, %env,
    } }, "$top/src/systemd/queues-backup", $backups, 2), 60);
}

# The page's commands, with its replacements for Debian's main Redis. t/deb/deploy.t
# runs them as printed.

sub step {
    my ($pattern) = @_;

    return block('docs/operate/backup.md', $pattern)
        =~ s/redis-server\@queues/redis-server/gr =~ s/redis-queues/redis/gr;
}

# a call, again while Redis is being found

sub call {
    my ($path, $body, @more) = @_;

    my $r;

    wait_for {
        $r = $e->curl($path =~ /^http/ ? $path : "$P/$path", @key, '-d', $body,
                      @more);
        $r->{status} != 503
    } 10;

    return $r;
}

sub bodies {
    my ($queue) = @_;

    my @bodies;

    while (1) {
        my $r = call("queues/$queue/messages/receive",
                     '{"maxMessages":10,"visibilityTimeoutSeconds":600}');

        last if !@{ $r->{json}{messages} || [] };
        push @bodies, map { $_->{body} } @{ $r->{json}{messages} };
    }

    return join ' ', sort @bodies;
}

sub receive {
    my ($queue) = @_;

    return call("queues/$queue/messages/receive",
                '{"visibilityTimeoutSeconds":600}')->{json}{messages}[0];
}

sub acknowledge {
    my ($message) = @_;

    my $r = call("$url/receipts/ack",
                 qq({"receiptHandles":["$message->{receiptHandle}"]}))
        ->{json}{results}[0];

    return $r->{ok} ? 'ok' : $r->{error};
}

for my $way (qw/snapshot file/) {
    my ($queue, $fifo) = ("work-$way", "line-$way");

    call('queues', qq({"name":"$queue"}));
    call('queues', qq({"name":"$fifo","kind":"fifo"}));
    call("queues/$queue/messages",
         '{"messages":[{"body":"a"},{"body":"b"},{"body":"c"},{"body":"d"}]}');
    call("queues/$fifo/messages",
         '{"body":"once","groupId":"g","deduplicationId":"1"}');

    my $held = receive($queue);
    my $done = receive($queue);

    acknowledge($done);

    my $packed = $way x 200;

    call('queues', qq({"name":"packed-$way"}));
    call("queues/packed-$way/messages", qq({"body":"$packed"}));

    if ($way eq 'snapshot') {
        my $out = "$e->{dir}/backup.out";
        my $status = backup($out);

        is($status, 0, 'the backup') or diag(slurp($out));
        like(slurp($out), qr{^\Q$backups\E/dump-\d+T\d+Z\.rdb$}m,
             'it says where');
        is((stat glob "$backups/*.rdb")[2] & 077, 0, 'for its owner alone');

    } else {
        $e->script('a copy of the file', step(qr/auto-aof-rewrite-percentage 0/));
        like($e->redis_cli('redis', qw/CONFIG GET auto-aof-rewrite-percentage/),
             qr/\b100\b/, 'rewrites go on');
    }

    # after the copy: lost, but for what is only known by handles

    my $later = receive($queue);
    my $gone = receive($queue);

    acknowledge($gone);
    call("queues/$queue/messages", '{"body":"late"}');
    $e->kill('redis');

    if ($way eq 'snapshot') {
        is(scalar(() = glob "$backlog/acme/shop/*/*"), 1, 'one message is on disk');
        remove_tree($backlog);
        $e->script('restore the directory', step(qr/\.backlog/));
    }

    $e->script("restore a $way", step($way eq 'snapshot' ? qr/dump\.rdb/ : qr/\.manifest/));
    $e->nginx_start('nginx') if $way eq 'snapshot';

    is(bodies("packed-$way"), $packed, 'the message on disk is intact');
    is(acknowledge($held), 'ok', 'a handle of before the copy is good');
    is(acknowledge($held), 'receipt_handle_stale', 'once');
    is(acknowledge($done), 'receipt_handle_stale', 'what was done stays done');
    is(acknowledge($later), 'receipt_handle_stale', 'one of after it is stale');
    is(bodies($queue), join(' ', sort map { $_->{body} } $later, $gone),
       'what was received and done after it comes again');

    call("queues/$fifo/messages",
         '{"body":"once","groupId":"g","deduplicationId":"1"}');
    is(bodies($fifo), 'once', 'what was sent before is known when it comes again');

    # and it is in the files that Redis writes from now on

    call("queues/$queue/messages", '{"body":"new"}');
    $e->stop('redis');
    $e->redis_start('redis');
    is(bodies($queue), 'new', 'a restart keeps it');
}

# The page's steps after the loss of the directory, of Redis, and of both

sub queuectl {
    my ($name, $commands) = @_;

    return $e->script($name, "export QUEUES_URL=http://127.0.0.1:${\ $e->port(8080)} "
                             . "QUEUES_KEY=\$KEY\n$commands");
}

for my $lost (qw/directory redis both/) {
    my $queue = "lost-$lost";
    my ($saved, $later) = map { $_ x 600 } qw/s l/;

    call('queues', qq({"name":"$queue-dead"}));
    call('queues', qq({"name":"$queue","redrivePolicy":
                       {"deadLetterQueueId":"$queue-dead","maxReceiveCount":5}}));
    call("queues/$queue/messages", qq({"body":"$saved"}));

    # It fails until maintenance has released the folders of the lost messages.
    ok(wait_for(sub { backup("$e->{dir}/backup.out") == 0 }, 90), "$lost: the backup")
        or diag(slurp("$e->{dir}/backup.out"));
    call("queues/$queue/messages", qq({"body":"$later"}));

    $e->kill('redis') if $lost ne 'directory';

    if ($lost ne 'redis') {
        remove_tree($backlog);
        $e->script('restore the directory', step(qr/\.backlog/));
    }

    $e->script('restore Redis', step(qr/dump\.rdb/)) if $lost ne 'directory';
    $e->nginx_start('nginx') if $lost ne 'redis';
    queuectl('finish the restore', step(qr/backlog adopt/));

    is(bodies($queue), $saved, "$lost: the saved message is delivered");
    is($e->curl("$P/queues/$queue-dead", @key)->{json}{counts}{visible},
       $lost eq 'directory' ? 1 : 0,
       'the later one is a dead letter if Redis still has it');
    unlike(queuectl('doctor', "queuectl doctor || true\n"),
           qr/backlog_(?:path|unshared|foreign)/, 'the directory is sound');

    queuectl('delete the lost messages',
             "queuectl --project acme/shop queues delete $queue --yes\n"
             . "queuectl --project acme/shop queues delete $queue-dead --yes\n");
}

# Without a backup, a restore must not leave an empty Redis.

call('queues', '{"name":"kept"}');
call('queues/kept/messages', '{"body":"kept"}');

for my $pattern (qr/dump\.rdb/, qr/\.manifest/) {
    my $restore = step($pattern) =~ s{/var/backups/queues}{/var/backups/none}gr;

    like($e->script('restore nothing', "set +e\n$restore"), qr/No such file/, 'the backup is missing');
}

is(bodies('kept'), 'kept', 'and Redis is unchanged');

# old copies go

my ($first) = glob "$backups/*.rdb";

is(join(' ', map { backup() } 1 .. 2), '0 0', 'two more');

my @left = glob "$backups/*.rdb";

is(scalar @left, 2, 'the last two stay');
ok(!-e $first, 'the first is gone');
is_deeply([glob "$backups/*.backlog"], [map { s/rdb$/backlog/r } @left],
          'and so is its copy of the directory');
is(join(' ', uniq map { (stat)[3] } glob "$backups/*.backlog/acme/shop/*/*"), '2',
   'the two copies share their files');

isnt(backup("$e->{dir}/slow.out", BACKLOG_KEEP => 0), 0, 'a backup that outlasts keep fails');
like(slurp("$e->{dir}/slow.out"), qr/longer than BACKLOG_KEEP/, 'with the cause');
is_deeply([glob "$backups/*.rdb*"], \@left, 'and replaces no good one');

isnt(backup("$e->{dir}/down.out", REDIS_SOCKET => "$e->{dir}/none"), 0, 'so does one without Redis');
like(slurp("$e->{dir}/down.out"), qr/Redis does not respond at .*none/, 'with the cause');

$e->finish;
done_testing;
