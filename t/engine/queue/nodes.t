#!/usr/bin/perl

# The comparison of the nodes' tokens in Redis with those in a backlog directory.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

my $HASH = 'ngxq:{ngxq:known}:nodes:0a1b2c3d';
my $serial = 0;

# A directory is a hash of stamps by token.  A node's Redis is a database.
sub node {
    my ($directory, %options) = @_;

    return { directory => $directory, keep => 3600, database => 0, %options,
             token => 't' . ++$serial, issued => 0, written => 0 };
}

sub compare {
    my ($node, $adopts) = @_;

    $r->call('SELECT', $node->{database});

    my ($stamp, @reply) = @{ $r->call('FCALL', "${lib}_nodes_compare", 1,
        'ngxq:{ngxq:known}', '0a1b2c3d', @$node{qw(token written)}, 1000 * $node->{keep},
        $adopts // 0, $node->{is_empty} // 0, %{ $node->{directory} }) };

    $r->call('SELECT', 0);

    if (!$stamp) {
        %$node = %{ node($node->{directory}, %$node) };
        return compare($node, $adopts);
    }

    my %verdict;

    @verdict{qw(unseen foreign dropped unshared removes)} = splice @reply, 0, 5;
    @$node{qw(issued retired)} = ($stamp, \@reply);

    return join(' ', grep { $verdict{$_} } sort keys %verdict) || 'waits';
}

sub renew {
    my ($node) = @_;

    compare($node) if !$node->{issued};
    delete @{ $node->{directory} }{ @{ $node->{retired} } };
    $node->{directory}{ $node->{token} } = $node->{written} = $node->{issued};

    return compare($node);
}

# The nodes run for that long.  Returns their last verdicts.
sub run {
    my ($seconds, @nodes) = @_;
    my @verdicts;

    for (1 .. $seconds / 5) {
        advance(5);
        @verdicts = map { renew($_) } @nodes;
    }

    return join ', ', @verdicts;
}

sub ever_removes {
    my ($seconds, @nodes) = @_;

    return scalar grep { run(5, @nodes) =~ /removes/ } 1 .. $seconds / 5;
}

sub scenario {
    my ($name, $steps) = @_;

    $r->call('FLUSHALL');

    return subtest $name => sub { $steps->({}) };
}

scenario 'a shared directory' => sub {
    my ($directory) = @_;
    my @nodes = (node($directory), node($directory, keep => 20));

    is(run(20, @nodes), 'waits, waits', 'removal waits');
    is(run(5, @nodes), 'waits, removes', 'for keep');
    is(run(95, @nodes), 'waits, removes', 'or, if that is longer,');
    is(run(5, @nodes), 'removes, removes', 'for two minutes');

    $nodes[1] = node($directory, keep => 0);
    is(run(20, @nodes), 'removes, removes', 'a restart leaves a harmless token');
    is(run(750, @nodes), 'removes, removes', 'which is retired');
    is(keys(%$directory) . ' ' . $r->call('HLEN', $HASH), '2 3', 'and then gone');

    advance(-3600);
    is(run(10, @nodes), 'removes, removes', 'the clock can go back');
    advance(86_400);
    is(run(130, @nodes), 'removes, removes', 'or forward');
};

scenario 'a mount that hangs, and one that caches for a minute' => sub {
    my ($directory) = @_;
    my ($healthy, $other) = map { node($directory, keep => 0) } 1, 2;

    run(20, $healthy, $other);
    compare($other);
    is(run(300, $healthy), 'removes', 'a node that cannot write is no fault');

    my @verdicts;

    for my $second (map { 5 * $_ } 0 .. 60) {
        $healthy->{directory} = { %$directory } if $second % 60 == 0;
        run(5, $other);
        push @verdicts, renew($healthy);
        $directory->{ $healthy->{token} } = $healthy->{written};
    }

    is(scalar(grep { /unshared|foreign/ } @verdicts), 0, 'nor is old content');
};

scenario 'separate directories' => sub {
    my @nodes = map { node({}, keep => 0) } 1, 2;

    is(run(10, @nodes), 'unseen, unseen', 'no file counts as lost');
    is(run(80, @nodes), 'unseen unshared, unseen unshared', 'then it is reported');
    is(compare($nodes[0], 1), 'unseen unshared', 'a running node cannot be dropped');
    is(run(900, $nodes[0]), 'unseen unshared', 'a stopped one is never retired');
    is(compare($nodes[0], 1), 'dropped', 'but adoption drops it');
    is(run(15, $nodes[0]), 'removes', 'which ends the fault');
};

scenario 'a copy of the directory' => sub {
    my ($directory) = @_;
    my ($first, $second) = map { node($directory, keep => 0) } 1, 2;

    run(20, $first, $second);
    is(compare(node({ %$directory }, keep => 0)), 'unseen', 'for a new node');

    $second->{directory} = { %$directory };
    like(run(25, $first, $second), qr/unseen, .*unseen/, 'or under a running one');
    is(run(130, $first, $second), 'unseen unshared, unseen unshared', 'it is reported');

    %$directory = (%$directory, $second->{token} => $second->{written});
    $second->{directory} = $directory;
    is(run(5, $first, $second), 'removes, removes', 'sharing needs no adoption');

    my %backup = %$directory;

    run(5, $first, $second);
    is(run(90, node(\%backup)), 'unseen unshared', 'a backup lacks the last writes');
};

for my $age (0, 30, 600) {
    scenario "a second Redis from a snapshot that is $age s old" => sub {
        my ($directory) = @_;
        my $live = node($directory, keep => 0);
        my $drill = node($directory, keep => 0, database => 1);

        run(20, $live);
        save_data();
        run($age, $live);

        is(ever_removes(200, $drill, $live), 0, 'neither deployment removes');
        like(run(5, $drill, $live), qr/foreign.*, foreign/, 'both report it');
        is(run(900, $live), 'foreign', 'also after the drill');
        is(compare($live, 1), 'dropped', 'until adoption');
        is(run(15, $live), 'removes', 'and then removal resumes');
    };
}

scenario 'a restored Redis' => sub {
    my ($directory) = @_;
    my $node = node($directory, keep => 0);

    run(20, $node);
    save_data();
    run(70, $node);
    restore_data();
    like(run(300, $node), qr/^foreign\z/, 'under a running node');
    compare($node, 1);
    is(run(15, $node), 'removes', 'needs adoption');

    $r->call('FLUSHALL');
    is(run(5, $node), 'foreign', 'so does an empty Redis');
};

scenario 'a directory without message files' => sub {
    my ($directory) = @_;
    my @nodes = map { node($directory, keep => 0, is_empty => 1) } 1, 2;

    run(20, @nodes);
    save_data();
    run(70, @nodes);
    restore_data();
    is(run(30, @nodes), 'removes, removes', 'a restored Redis needs no adoption');

    $r->call('FLUSHALL');
    unlike(run(5, @nodes), qr/foreign|removes/, 'nor does an empty one');
    $_->{is_empty} = 0 for @nodes;
    is(run(750, @nodes), 'removes, removes', 'also when files arrive later');
    is(scalar keys %$directory, 2, 'the former tokens are removed');
};

scenario 'two deployments in a directory without message files' => sub {
    my ($directory) = @_;
    my @nodes = map { node($directory, is_empty => 1, database => $_) } 0, 1;

    is(ever_removes(700, @nodes), 0, 'neither removes');
    is(run(5, @nodes), 'foreign, foreign', 'both report it');
};

scenario 'another deployment writes its first message files, and stops' => sub {
    my ($directory) = @_;
    my ($node, $other) = map { node($directory, is_empty => 1, database => $_) } 0, 1;

    run(10, $other, $node);
    $_->{is_empty} = 0 for $node, $other;
    run(10, $other, $node);
    is(ever_removes(700, $node), 0, 'its files stay');
    is(run(5, $node), 'foreign', 'and it is reported');
};

scenario 'a mount shows the last write of an excused token late' => sub {
    my ($directory) = @_;
    my ($node, $former) = map { node($directory, is_empty => 1, database => $_) } 0, 1;

    run(5, $former);
    run(55, $node);
    $directory->{ $former->{token} } += 5000;
    is(run(5, $node), 'waits', 'that is no finding');
    $node->{is_empty} = 0;
    is(run(130, $node), 'removes', 'nor when files arrive later');
};

scenario 'a failover that loses 30 s' => sub {
    my ($directory) = @_;
    my @nodes = map { node($directory) } 1, 2;

    run(130, $nodes[0]);
    save_data();
    run(30, @nodes);
    restore_data();

    is(ever_removes(120, @nodes), 0, 'removal waits for a new proof');
    is(run(5, @nodes), 'removes, removes', 'also of a node that Redis had lost');
};

done_testing();
