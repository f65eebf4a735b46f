#!/usr/bin/perl

# queuectl backlog check and adopt, and the finding about forgotten folders, after
# Redis or the directory has lost data.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Errno 'EIO';
use File::Path qw/make_path remove_tree/;
use Test::More;

use NgxQueues::Backlog 'tokens';
use NgxQueues::Cli;
use NgxQueues::Disk;
use NgxQueues::Findings 'findings';
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Stored 'files';
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my $policy = 'queues_backlog */* disk after=0;';
my %grants = (reader => 'queues.diagnostics *', manager => 'queues.backlog.manage *',
              project => '* o/p/*', organization => 'queues.* o/*',
              named => '* */p/*');

my $server = $disk->server(
    redis => { clock => 1 },
    keys => [map { sha256_hex("qk_$_") . " $_ $grants{$_}" } sort keys %grants],
    http => "queues_backlog_path $dir; $policy");
my $redis = $server->redis;
my $cli = NgxQueues::Cli->new(server => $server);
my $clean = "0 No folder is missing or forgotten.\n";

sub backlog {
    my ($node, @words) = @_;

    my $result = NgxQueues::Cli->new(server => $node)
                               ->run('backlog', @words, '--retries', 0);

    return "$result->{status} $result->{out}$result->{err}" =~ s/ +/ /gr;
}

sub finding {
    my ($node) = @_;

    return join '', map { $_->{message} } findings($node, 'backlog_forgotten');
}

sub folders { return map { s{^\Q$dir\E/}{}r } glob "$dir/$_[0]/*" }

# Returns a new queue whose messages are in one folder.

sub fill {
    my ($project, $count) = @_;

    my $queue = NgxQueues::Queue->new($server, project => $project);

    $queue->send(('message ' x 100) x $count);

    return $queue;
}

sub plant {
    my (@folders) = @_;

    make_path(map { "$dir/$_" } @folders);
    spurt("$dir/$_/" . 'a' x 16, 'content') for @folders;

    return @folders;
}

sub old_name { return sprintf '%016x', $_[0] }

# Lets the wait for proof pass, for every node.

sub remove_all {
    $redis->advance(130);

    return wait_for { backlog($server, qw/check --remove --yes/) !~ /No folder can/ };
}

is(backlog($server, 'check'), $clean, 'a new directory is sound');

my $orders = fill('o/p', 3);

fill('id/p', 1);
fill('o/q', 2);

wait_for { @{ $server->client->get('/v1/organizations/-/projects')->{json}{projects} } == 3 }
    or die "the projects are not listed\n";

subtest 'permissions and invalid requests' => sub {
    my $folder = '/v1/backlog/forgotten/o/p/' . old_name(1);
    my %expected = (reader => '200 403 403', manager => '403 409 200');

    for my $key (sort keys %grants) {
        my $client = $server->client(key => "qk_$key");

        is(join(' ', map { $client->request(@$_)->{status} }
                     [GET => '/v1/backlog/check'], [DELETE => $folder],
                     [POST => '/v1/backlog/adopt']),
           $expected{$key} // '403 403 403', $grants{$key});
    }

    is($server->client->get("/v1/backlog/check?$_")->{status}, 400, $_)
        for 'pageSize=1', map { "pageToken=$_" }
            'x', 'other.o.p.', 'forgotten.o%2F.p.', 'forgotten.o.p.1', 'missing...1',
            'missing.o.p.x', 'missing.' . 'o' x 65 . '.p.', 'missing.o.p.' . 1 x 21;
    is($server->client->delete($_)->{status}, 400, $_)
        for "$folder?dryRun=true", "${folder}0", $folder =~ s{/o/}{/id.org/}r;
    like(backlog($server, 'adopt'), qr/\A2 .*pass --yes/, 'adopt needs confirmation');
};

subtest 'only old folders of the module are forgotten' => sub {
    my $outside = temp_dir();
    my $name = old_name(1);
    my @kept = plant((map { "$_/$name" } qw{lost+found/p o.old/p o/p.old}),
                     'backup/2026/01', "o/p/$name.old");

    make_path(map { "$outside/$_" } $name, "p/$name");
    symlink $outside, "$dir/$_" for 'link', 'o/link', "o/p/$name";
    spurt("$dir/o/q/$name", 'a file');

    $redis->advance(130);

    my ($young) = plant(sprintf 'o/p/%08x00000000',
                        $orders->redis->call('TIME')->[0]);

    is(backlog($server, 'check'), $clean, 'none of these is');

    for my $folder ($young, grep { /[0-9a-f]{16}\z/ && !/$name/ } folders('o/q')) {
        like($server->client->delete("/v1/backlog/forgotten/$folder")->{json}{message},
             qr/is not forgotten/, 'nor can a new or a known folder be removed');
    }

    remove_tree(map { "$dir/$_" } @kept, $young, qw{link o/link}, "o/p/$name",
                "o/q/$name");
};

subtest 'many folders and projects' => sub {
    my @planted = plant((map { 'o/p/' . old_name($_) } 1 .. 510),
                        'many/z/' . old_name(1), 'z/p/' . old_name(1));

    make_path(map { ("$dir/many/p$_", "$dir/n$_") } 1 .. 120);

    my $result = $cli->run(qw/backlog check --json/);

    is_deeply([map { join '/', @$_{qw/organization project folder/} } @{ $result->{json} }],
              [sort @planted], 'each is listed once');
    is($result->{status}, 1, 'and the check fails');

    $server->reload;

    ok(wait_for(sub { finding($server) =~ /has 512 folders with about 2\.0 MiB/ }),
       'the finding estimates their size');

    remove_tree(map { "$dir/$_" } @planted);

    ok(wait_for(sub { finding($server) eq '' }), 'and ends when they are gone');
};

subtest 'a restored directory' => sub {
    my ($gone) = folders('id.org/p');
    my $saved = temp_dir();

    rename "$dir/$gone", "$saved/folder" or die "$gone: $!\n";
    rename $_, "$saved/" . s{.*/}{}r for my @files = files("$dir/o/q");

    like(backlog($server, qw/check --remove --yes/),
         qr{\A1 PROJECT.*\nid/p 1 4\.0 KiB missing\no/q 1 8\.0 KiB missing\n.*backup},
         'lacks a folder, and the files of another');

    rename "$saved/folder", "$dir/$gone";
    rename "$saved/" . s{.*/}{}r, $_ for @files;

    is(backlog($server, 'check'), $clean, 'until they are back');
};

subtest 'a node without the directory' => sub {
    my $id = slurp("$dir/id") =~ s/\n//r;

    for my $http ('queues_backlog_path %%DIR%%/other;', '') {
        my $node = NgxQueues::Server->new(node_of => $server, http => $http);

        like(backlog($node, 'check'),
             qr{\A1 .*^o/p 1 12\.0 KiB missing: in another directory, with the id $id$}ms,
             $http ? 'has another one' : 'has none');
        like(backlog($node, qw/adopt --yes/), qr/\A1 .*has no backlog directory/,
             'and cannot adopt it') if !$http;

        $node->finish;
    }
};

subtest 'a failing or hanging mount' => sub {
    $disk->fail(open => 'o/q', EIO);

    like(backlog($server, 'check'), qr/\A5 .*the file operation failed/,
         'an error fails the check');

    $disk->release;
    $disk->hold(open => 'o/q');

    my $check = $cli->start(qw/backlog check --retries 0/);

    wait_for { $disk->held };

    is($orders->get->{status}, 200, 'other requests do not wait for it');
    like($cli->end($check)->{err}, qr/timed out/, 'a check times out');

    $disk->release;

    ok(wait_for(sub { backlog($server, 'check') eq $clean }), 'and recovers');
};

subtest 'lost records of live messages' => sub {
    my $root = $orders->root;

    $orders->redis->call('DEL', "$root:bh");

    is(backlog($server, 'check'), $clean, 'their folder is not forgotten');

    $redis->advance(700);
    NgxQueues::Queue->new($server);

    ok(wait_for(sub { !$orders->redis->call('EXISTS', "$root:bt") }),
       'maintenance drops its last record');
    is(backlog($server, 'check'), $clean, 'and it is still not forgotten');
};

subtest 'an emptied Redis' => sub {
    my $node = NgxQueues::Server->new(node_of => $server,
                                      http => "queues_backlog_path $dir;");
    my %old_tokens = tokens($dir);

    $_->command('FLUSHALL') for $redis->can('primaries') ? $redis->primaries : $redis;

    my $table = join '', map { "$_ KiB forgotten\n" }
                         'id/p 1 4.0', 'o/p 1 12.0', 'o/q 1 8.0';

    like(backlog($server, 'check'), qr/\A1 PROJECT FOLDERS SIZE STATE\n\Q$table\E.*--remove/,
         'has forgotten every folder');

    $node->reload;

    ok(wait_for(sub { finding($node) =~ /has 3 folders with 24\.0 KiB that Redis/ }),
       'which is a finding');

    # A removal gets 503 if the node replaces its token at the same time.

    wait_for { my %tokens = tokens($dir); grep { !exists $old_tokens{$_} } keys %tokens } 60;

    like(backlog($server, qw/check --remove/), qr/\A2 .*pass --yes/s,
         'removal needs confirmation');
    like(backlog($server, qw/check --remove --yes/),
         qr/\A1 .*Redis was restored or emptied.*backlog adopt/s, 'and adoption');

    ok(wait_for(sub { backlog($server, qw/adopt --yes/) =~ /\A0 .*dismissed [1-9]/ }),
       'adoption drops the old token');
    like(backlog($server, qw/check --remove --yes/), qr/\A1 .*Retry in two minutes/s,
         'removal then waits for proof');
    is(scalar(() = files("$dir/o")), 5, 'no file has been removed so far');

    my $queue = fill('o/p', 1);

    remove_all();

    is(backlog($server, 'check'), $clean, 'then it removes the folders');
    is(scalar(() = $queue->drain), 1, 'except a new one');
    ok(wait_for(sub { finding($node) eq '' }), 'the finding ends on the other node');

    $node->finish;
};

subtest 'a copy of the directory' => sub {
    my $copy = temp_dir();

    spurt("$copy/id", slurp("$dir/id"));

    my $node = NgxQueues::Server->new(node_of => $server,
                                      http => "queues_backlog_path $copy;");

    $server->reload;

    ok(wait_for(sub { backlog($node, qw/adopt --yes/)
                      =~ /\A1 .*lacks the latest writes of running nodes/ }),
       'cannot be adopted while another node runs');

    $node->finish;
};

is_deeply([grep { $_->{thread} eq 'main' && $_->{pid} != $server->pid } $disk->calls],
          [], 'the main thread of the worker did no I/O');

$server->finish;

done_testing;
