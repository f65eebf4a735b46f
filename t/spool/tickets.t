#!/usr/bin/perl

# What tickets cost, when their slots are reused, and how long they last. nginx has the
# documented ACL.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Shards 'documented_acl';
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/request_for post_each consume tickets commands_per_request/;
use NgxQueues::Wait;

my $DAY = 86_400;
my @FOLDERS = ('plain', 'delayed', 'ordered', '');
my ($clock, $password) = (NgxQueues::Clock->new, temp_dir() . '/password');

spurt($password, "sesame\n", oct 600);

my $spool = NgxQueues::Spool->new(
    redis => { aof => 1, clock => $clock,
               config => [qw/--user queues on >sesame/, split ' ', documented_acl()] },
    workers => 1, start => 0, http => <<"END", server => <<'END');
queues_redis_user queues;
queues_redis_password_file $password;
queues_queue acme/shop/plain retention=30d;
queues_queue acme/shop/delayed retention=30d;
queues_queue acme/shop/ordered retention=30d fifo;
END
location = /plain { queues_enqueue acme/shop/plain; }
location = /delayed { queues_enqueue acme/shop/delayed delay=0; }
location = /ordered { queues_enqueue acme/shop/ordered group_id=g; }
END
my ($redis, $http) = ($spool->redis, $spool->{http});

sub restart_with {
    my ($directives) = @_;

    $spool->quit if $spool->pid;
    $spool->configure(http => $directives);

    return $clock->run(sub { $spool->start });
}

sub post_concurrently {
    my ($body, @folders) = @_;

    my $client = $spool->client(timeout => 60);

    return $client->wait_all([map { $client->start(POST => request_for($_, $body)) } @folders], 60);
}

subtest 'the cost' => sub {
    restart_with($http =~ s/^queues_spool .*//mr);

    my %without = map { $_ => commands_per_request($spool, $_) } @FOLDERS;

    is(scalar tickets($redis), 0, 'without the directive, there are no tickets');
    restart_with($http);
    is(commands_per_request($spool, $_), $without{$_} + 2, "'$_': two more commands")
        for @FOLDERS;
    is(scalar tickets($redis), 1, 'consecutive requests share a slot');

    for my $folder (@FOLDERS) {
        post_concurrently('x', ($folder) x 20);
        is(consume($spool, $folder), join(' ', ('x') x 20), "'$folder': equal, concurrent requests");
    }

    cmp_ok(scalar tickets($redis), '<=', 20, 'the concurrency limits the slots');
};

# The 160 requests need more than one hash of tickets.

subtest 'a slot whose ticket is in a file' => sub {
    $redis->shutdown;
    is(post_each($spool, \@FOLDERS, 1 .. 40), 'spooled', 'an outage');

    # A replay may already have read the first file.

    for my $file (map { ($spool->unsent($_))[1, 2] } @FOLDERS) {
        mkdir $file =~ s{[^/]+\z}{rejected}r;
        rename $file, $file =~ s{([^/]+)\z}{rejected/$1}r or die "$file: $!\n";
    }

    $redis->start;
    $spool->replayed($_) for @FOLDERS;
    is(post_each($spool, \@FOLDERS, 41, 42), 'stored', 'traffic passes rejected files');

    rename $_, s{rejected/}{}r or die "$_: $!\n" for map { $spool->rejected($_) } @FOLDERS;
    $spool->emptied($_) for @FOLDERS;
    is(consume($spool, $_), join(' ', 1, 4 .. 42, 2, 3), "'$_': they are stored when moved up")
        for @FOLDERS;
};

subtest 'a lost reply' => sub {
    restart_with($http =~ s/queues_redis_timeout \K\w+/scaled(3) . 's'/er);

    # These slots would be deleted too early if the worker kept its id.

    post_concurrently('early', (@FOLDERS) x 2);
    $spool->emptied($_) for @FOLDERS;
    consume($spool, $_) for @FOLDERS;

    my $slots = tickets($redis);

    $clock->advance(2 * $DAY);
    $redis->stop;
    post_concurrently('once', @FOLDERS);
    is(scalar $spool->unsent($_), 1, "'$_': a stalled Redis leaves a file") for @FOLDERS;
    $spool->freeze;
    $redis->cont;
    ok(wait_for(sub { tickets($redis) == $slots + @FOLDERS }), 'and runs the first attempts late');
    $spool->kill;

    $clock->advance(7 * $DAY - 600);
    $redis->command('FCALL', $redis->load_library . '_maintain', 1, 'ngxq:{acme/shop}', 'test', 1);
    is(scalar tickets($redis), scalar @FOLDERS, 'a week later, only their tickets are left');

    restart_with($http);
    $spool->emptied($_) for @FOLDERS;
    is(consume($spool, $_), 'once', "'$_': the replay stores nothing") for @FOLDERS;
};

is_deeply($redis->command(qw/ACL LOG/), [], 'the ACL has denied nothing');
$spool->finish;

done_testing;
