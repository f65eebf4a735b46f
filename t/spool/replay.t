#!/usr/bin/perl

# The order of a replay, the second replay, and several replayers.

use strict;
use warnings;

use Test::More;

use NgxQueues::Disk;
use NgxQueues::Filler 'random_text';
use NgxQueues::Process qw/children free_port reap sanitizer_env slurp spawn spurt/;
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/request_for post_each consume/;
use NgxQueues::Wait;

my @FOLDERS = ('inbox', 'fifo', '');

# The kernel spreads the connections to that port over the workers.

my ($disk, $port) = (NgxQueues::Disk->new, free_port());
my $spool = NgxQueues::Spool->new(
    disk => $disk, http => 'queues_project_limit acme/shop memory=1m;',
    server => "listen 127.0.0.1:$port reuseport; add_header X-Worker \$pid;");
my $redis = $spool->redis;

sub all_have {
    my (@bodies) = @_;

    $spool->replayed($_) for @FOLDERS;
    is(consume($spool, $_), "@bodies", "'$_': once and in order") for 'fifo', '';

    return is_deeply([sort $spool->bodies('inbox')], [sort @bodies], "'inbox': once");
}

sub outage {
    my (@bodies) = @_;

    $redis->shutdown;

    return is(post_each($spool, \@FOLDERS, @bodies), 'spooled', 'an outage');
}

sub client_for_each_worker {
    my %clients;

    wait_for {
        my $client = $spool->client(port => $port);

        $clients{ $client->get('/metrics')->{headers}{'x-worker'} } = $client;
        keys %clients == 2;
    };

    return values %clients;
}

sub are_spooled {
    my ($name, @responses) = @_;

    return is_deeply([grep { !/spooled|buffered/ } map { $_->{body} // '' } @responses], [], $name);
}

subtest 'new requests go behind files' => sub {
    my $count = 1;
    my $post_to_each_worker = sub {
        my ($name) = @_;

        for my $client (client_for_each_worker()) {
            $count++;
            are_spooled($name, map { $client->post(request_for($_, $count)) } @FOLDERS);
        }
    };

    $disk->hold(read => 'acme.shop*');
    outage($count);
    $redis->start;
    $spool->wait_for_connections;
    $post_to_each_worker->('while Redis is healthy');

    $spool->reload;
    $post_to_each_worker->('after a reload');

    $spool->kill;
    $disk->hold(open => 'acme.shop*');
    $disk->forget;
    $spool->start;
    $count++;

    my $client = $spool->client;
    my @early = map { $client->start(POST => request_for($_, $count)) } @FOLDERS;

    wait_for { $disk->held >= @FOLDERS };
    $client->wait_any(\@early, 0.2);
    $disk->set_rules("read acme.shop* -1\n");
    are_spooled('before the first listing', $client->wait_all(\@early, 30));
    $post_to_each_worker->('after a restart');

    $disk->release;
    all_have(1 .. $count);
};

subtest 'a large request waits in the middle of a batch' => sub {
    my $filler = NgxQueues::Queue->new($spool, project => 'acme/shop', kind => 'fifo');
    my $large = random_text(250_000);

    # These are too short to be compressed, and leave about 100 kB.
    $filler->send(map { +{ body => 'x' x 1900, groupId => 'g', deduplicationId => "d$_" } } 1 .. 430);
    $redis->shutdown;
    is(post_each($spool, ['fifo', ''], 1 .. 9, $large, 11 .. 20), 'spooled', 'an outage');
    $redis->start;

    for my $folder ('fifo', '') {
        wait_for { $spool->unsent($folder) <= 11 };
        is(consume($spool, $folder) =~ s/\Q$large/large/r, "@{[1 .. 9]}", "'$folder': small ones wait for it");
    }

    $spool->client->delete($filler->path(''));

    for my $folder ('fifo', '') {
        $spool->replayed($folder);
        is(consume($spool, $folder) =~ s/\Q$large/large/r, "large @{[11 .. 20]}", "'$folder': and follow it");
    }
};

my ($known_file, $known_content);

subtest 'the second replay' => sub {
    $spool->emptied($_) for @FOLDERS;
    $disk->hold(read => '.acme.shop*');
    outage(1 .. 20);
    $redis->start(qw/--appendonly no/);
    all_have(1 .. 20);
    is(post_each($spool, \@FOLDERS, 'direct'), 'stored', 'kept files hold up no request');
    is(scalar $spool->kept($_), 20, "'$_': an empty Redis has taken them") for @FOLDERS;

    ($known_file) = $spool->kept('inbox');
    $known_content = slurp($known_file);

    # It returns with the data from before the outage.

    $redis->kill;
    utime 1, 1, map { $spool->kept($_) } @FOLDERS;
    $disk->release;
    $redis->start;

    ok($spool->metrics->is('queues_spool_outcomes_total{outcome="restored"}', 60),
       'it restores what Redis has lost');
    $spool->emptied($_) for @FOLDERS;
    all_have(1 .. 20);
};

subtest 'a file is kept for 10 seconds' => sub {
    outage(1);
    $spool->quit;
    spurt($known_file =~ s{/[.](?=acme)}{/}r, $known_content);
    utime 1, 1, map { $spool->unsent($_) } @FOLDERS;

    # This one looks as if Redis had lost it after its first replay.

    rename $_, s{/(?=acme[.]shop)}{/.}r or die "$_: $!\n" for $spool->unsent('fifo');

    my $start = time;

    $redis->start;
    $spool->start;
    $spool->replayed($_) for @FOLDERS;
    wait_for { (map { $spool->kept($_) } @FOLDERS) <= @FOLDERS } 60;
    cmp_ok(time - $start, '>=', 9, 'after it was stored, restored or found to be known');
    ok(wait_for(sub { !grep { $spool->kept($_) } @FOLDERS }), 'and then deleted');
    all_have(1);
};

my @masters;

END { kill TERM => grep { NgxQueues::Server::alive($_) } @masters }

sub await_new_master {
    my $master = wait_for {
        my ($pid) = slurp($spool->dir . '/nginx.pid') =~ /^(\d+)$/m;

        $pid && !(grep { $_ == $pid } @masters) && children($pid) >= 2 && $pid;
    } or die "no new master\n";

    return push @masters, $master;
}

subtest 'two replayers during a binary upgrade' => sub {
    my $configuration = $spool->dir . '/nginx.conf';

    outage(1 .. 30);
    $spool->quit;
    $disk->hold(read => 'acme.shop*');
    $disk->forget;
    $redis->start;

    # nginx upgrades only a daemon.

    spurt($configuration, slurp($configuration)
          =~ s/^daemon off;/env LD_PRELOAD; env DISK_ROOT; env DISK_CONTROL;/mr);

    my ($env, $reports) = sanitizer_env();

    push @{ $spool->{prefixes} }, $reports;
    $disk->run(sub { reap(spawn({ out => $spool->dir . '/nginx.out', env => $env },
                                $spool->command), 20) });
    await_new_master();
    kill USR2 => $masters[0];
    await_new_master();

    ok(wait_for(sub { $disk->held >= 2 * @FOLDERS }), 'both have opened the first files');
    is(post_each($spool, \@FOLDERS, 31 .. 40), 'spooled', 'new requests go behind them');
    $disk->release;
    $spool->emptied($_) for @FOLDERS;
    all_have(1 .. 40);
    is_deeply([map { $spool->rejected($_) } @FOLDERS], [], 'none is rejected');

    kill QUIT => @masters;
    ok(wait_for(sub { !grep { NgxQueues::Server::alive($_) } @masters }), 'both masters exit');
};

$spool->finish(allow => [qr/Redis .*lost/]);

done_testing;
