#!/usr/bin/perl

# What a backup of src/systemd/queues-backup has, in the middle of traffic, and what
# handles and the backlog directory do after its restore. t/systemd tests the program
# that restores it, which needs systemd.

use strict;
use warnings;

use File::Copy 'copy';
use File::Path 'remove_tree';
use List::Util 'uniq';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Example;
use NgxQueues::Process qw/slurp spawn reap/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $e = NgxQueues::Example->new('debian');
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

sub latest { return (glob "$backups/dump-*.rdb")[-1] }

sub restore_directory {
    $e->stop('nginx');
    remove_tree($backlog);

    return system('cp', '-a', latest() =~ s/rdb\z/backlog/r, $backlog) == 0 || die "cp: $?\n";
}

sub restore_redis {
    my $data = "$e->{dir}/var/lib/redis";

    $e->kill('redis');
    remove_tree("$data/appendonlydir");
    copy(latest(), "$data/appendonly.aof") or die "copy: $!\n";

    return $e->redis_start('redis');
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

subtest 'a snapshot' => sub {
    my ($queue, $fifo) = qw/work line/;

    call('queues', qq({"name":"$queue"}));
    call('queues', qq({"name":"$fifo","kind":"fifo"}));
    call("queues/$queue/messages",
         '{"messages":[{"body":"a"},{"body":"b"},{"body":"c"},{"body":"d"}]}');
    call("queues/$fifo/messages",
         '{"body":"once","groupId":"g","deduplicationId":"1"}');

    my $held = receive($queue);
    my $done = receive($queue);

    acknowledge($done);

    my $packed = 'snapshot' x 200;

    call('queues', '{"name":"packed"}');
    call('queues/packed/messages', qq({"body":"$packed"}));

    my $out = "$e->{dir}/backup.out";
    my $status = backup($out);

    is($status, 0, 'the backup') or diag(slurp($out));
    like(slurp($out), qr{^\Q$backups\E/dump-\d+T\d+Z\.rdb$}m,
         'it says where');
    is((stat glob "$backups/*.rdb")[2] & 077, 0, 'for its owner alone');

    # after the copy: lost, but for what is only known by handles

    my $later = receive($queue);
    my $gone = receive($queue);

    acknowledge($gone);
    call("queues/$queue/messages", '{"body":"late"}');

    is(scalar(() = glob "$backlog/acme/shop/*/*"), 1, 'one message is on disk');
    restore_directory();
    restore_redis();
    $e->nginx_start('nginx');

    is(bodies('packed'), $packed, 'the message on disk is intact');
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
};

# The page's last step after the loss of the directory, of Redis, and of both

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

    restore_directory() if $lost ne 'redis';
    restore_redis() if $lost ne 'directory';
    $e->nginx_start('nginx') if $lost ne 'redis';
    queuectl('finish the restore', block('docs/operate/backup.md', qr/backlog adopt/));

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
