#!/usr/bin/perl

# A search for one moved message uses what earlier searches have read, and still finds
# every message.

use strict;
use warnings;

use Digest::SHA 'sha512_base64';
use List::Util qw/max sum0/;
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Calls;
use NgxQueues::Queue;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { clock => 1 });
my $redis = $server->redis->client;
my $ROOT = 'ngxq:{o/p}';
my $OLD = '01900000-0000-7000-8000-000000000000';      # sent before all others

sub queue { return NgxQueues::Queue->new($server, @_) }
sub status { return $_[0]->get("/messages/$_[1]")->{status} }
sub missing { my ($queue, @ids) = @_; return [ grep { status($queue, $_) != 200 } @ids ] }
sub stamp { return $redis->call('HGET', $_[0]->key, 'ss') }

# Moves new messages from another queue to this one, and returns their ids.

sub fill {
    my ($queue, @messages) = @_;

    my $source = queue(fairGroups => $queue->is('fairGroups'));
    my @ids = $source->send(@messages);

    while ($source->counts ne '0 0 0') {
        expect($source->post('/redrive', { destinationQueueId => $queue->name }), 200);
    }

    return @ids;
}

sub remove {
    my ($queue, @ids) = @_;

    expect($queue->post('/messages/delete', { messageIds => \@ids }), 200);

    return;
}

# The Redis commands of a get that has this status.

sub cost {
    my ($queue, $id, $status) = @_;

    my $calls = NgxQueues::Calls->new($server->redis);

    expect($queue->get("/messages/$id"), $status);

    return sum0 map { $_->{commands} } $calls->seen('message_get');
}

# Returns a function that gives the queue's keys their present values again.

sub backup {
    my ($queue) = @_;

    my $id = $queue->key =~ s/.*://r;
    my %dumps = map { $_ => $redis->call('DUMP', $_) } $queue->key, "$ROOT:m:$id:1";

    return sub {
        for (sort keys %dumps) {
            my $reply = $redis->call('RESTORE', $_, 0, $dumps{$_}, 'REPLACE');

            die "RESTORE: $reply\n" if $reply ne 'OK';
        }
    };
}

for my $case ([ 'plain', [], 'x' ],
              [ 'fair groups', [ fairGroups => \1 ], { body => 'x', groupId => 'g' } ])
{
    my ($name, $settings, $message) = @$case;

    subtest "$name: ten times the messages" => sub {
        my (%costs, $queue, @ids);

        for my $size (130, 1300) {
            $queue = queue(@$settings);
            @ids = fill($queue, ($message) x $size);

            my $first = cost($queue, $OLD, 404);

            cmp_ok($first, '>', $size / 10, "$size: the first search reads the queue");
            push @{ $costs{'no such message'} }, cost($queue, $OLD, 404);
            push @{ $costs{'a message'} }, max map { cost($queue, $_, 200) } @ids[ -41, -1 ];
        }

        for (sort keys %costs) {
            note "$_: @{ $costs{$_} } commands";
            cmp_ok($costs{$_}[1], '<=', 1.5 * $costs{$_}[0], $_);
        }

        is_deeply(missing($queue, @ids[ map { ($_ * 50 - 1, $_ * 50) } 0 .. 25 ]), [],
                  'the ends of the blocks');
    };
}

subtest 'searches that start and end anywhere' => sub {
    my $queue = queue();
    my @ids;

    # Each search starts at its message's send time, and plain messages lie between.

    for my $round (1 .. 6) {
        $server->redis->clock->advance(1);
        $queue->send(('own') x 7);
        push @ids, fill($queue, ('x') x 73);
        is_deeply(missing($queue, @ids[ -1, -30 ]), [], "round $round");
    }

    remove($queue, splice @ids, 100, 60);
    is(status($queue, $ids[200] =~ s/.$/$& eq '0' ? 1 : 0/er), 404, 'a search from the middle');
    is_deeply(missing($queue, reverse @ids), [], 'every message is found');

    my $stamp = stamp($queue);

    cmp_ok(cost($queue, $OLD, 404), '<', 30, 'the blocks have joined');
    is(stamp($queue), $stamp, 'so a search writes nothing');
};

subtest 'large messages' => sub {
    my $queue = queue();
    my $incompressible = join '', map { sha512_base64($_) } 1 .. 600;
    my @ids = fill($queue, ($incompressible) x 45);

    status($queue, $OLD);
    cmp_ok(cost($queue, $ids[-5], 200) - cost($queue, $ids[0], 200), '<=', 1,
           'a block has only a few');
};

subtest 'a restore' => sub {
    my $queue = queue();
    my @ids = fill($queue, ('x') x 120);
    my $before_searches = backup($queue);

    remove($queue, @ids[ 10, 11 ]);
    is(status($queue, $ids[10]), 404, 'a search after a deletion');
    $before_searches->();
    is_deeply(missing($queue, @ids[ 10, 11, -1 ]), [], 'the deleted messages are back');

    # This backup has the stamp of a summary that grows later.

    my @later = fill($queue, ('x') x 120);
    my $with_stamp = backup($queue);

    remove($queue, @later[ 10, 11 ]);
    is(status($queue, $later[10]), 404, 'a search after another deletion');

    my $other_history = backup($queue);

    for my $turn (1, 2) {
        $with_stamp->();
        is_deeply(missing($queue, @later[ 10, 11 ]), [], "turn $turn: one history has them");
        $other_history->();
        is(status($queue, $later[10]), 404, "turn $turn: the other does not");
    }
};

subtest 'a purge' => sub {
    my $queue = queue();

    fill($queue, ('x') x 120);
    status($queue, $OLD);
    expect($queue->post('/purge', {}), 202);
    is_deeply(missing($queue, (fill($queue, ('x') x 120))[ 0, 60, -1 ]), [], 'new messages');
};

subtest 'a slot that leaves and returns' => sub {
    my $cluster = $server->redis;

    plan skip_all => 'needs REDIS=cluster' if !$cluster->can('move');

    my $queue = queue();
    my @ids = fill($queue, ('x') x 120);
    my $restore = backup($queue);
    my $home = $cluster->owner($ROOT);

    remove($queue, @ids[ 10, 11 ]);
    status($queue, $OLD);
    $cluster->move($ROOT, (grep { $_ != $home } $cluster->primaries)[0]);
    $restore->();
    push @ids, fill($queue, ('x') x 60);
    status($queue, $OLD);
    $cluster->move($ROOT, $home);
    is_deeply(missing($queue, @ids[ 10, 11, 120, -1 ]), [], 'after changes elsewhere');
};

subtest 'the first message of a FIFO group' => sub {
    my @costs;

    for my $size (100, 1000) {
        my $queue = queue(kind => 'fifo');
        my @ids;

        for my $first (map { $_ * 10 } 0 .. $size / 10 - 1) {
            $server->redis->clock->advance(0.002);
            push @ids, $queue->send(map { { body => 'x', groupId => "g$_", deduplicationId => "d$_" } }
                                    $first .. $first + 9);
        }

        push @costs, cost($queue, $ids[-1], 200);
    }

    note "@costs commands";
    cmp_ok($costs[1], '<=', 1.5 * $costs[0], 'ten times the groups');
};

subtest 'a FIFO message that has moved since a waiting get saw it' => sub {
    my ($source, $queue) = map { queue(kind => 'fifo') } 1, 2;
    my ($id) = reverse $source->send(map { { body => 'x', groupId => 'g', deduplicationId => "d$_" } } 1 .. 450);
    my ($library) = map { { @$_ }->{library_name} }
        @{ ($server->redis->primaries)[0]->client->call(qw/FUNCTION LIST LIBRARYNAME ngxq_*/) };
    my ($cursor, $outcome, $has_more) = ('=1-0', '?', 1);

    expect($source->post('/redrive', { destinationQueueId => $queue->name }), 200);

    while ($has_more && $outcome eq '?') {
        ($cursor, $outcome, $has_more) = @{ $redis->call('FCALL', "${library}_message_get", 1, $ROOT,
                                                         'n' . $queue->name, '', $cursor, $id) };
    }

    is($outcome, 'v', 'is found in a later step');
};

$server->finish;

# These change the settings of a single Redis, with an empty cache.

$server = NgxQueues::Server->new(redis => { clock => 1, port => 1 });
$redis = $server->redis->client;

subtest 'a full cache' => sub {
    my ($first, $second) = (queue(), queue());

    fill($first, ('x') x 300);

    my @ids = fill($second, ('x') x 300);

    $redis->call(qw/CONFIG SET maxmemory 64000/);       # for four blocks
    status($first, $OLD);
    $redis->call(qw/CONFIG SET maxmemory 0/);
    is_deeply(missing($second, @ids[ 0, -1 ]), [], 'searches work');
    cmp_ok(cost($second, $OLD, 404), '>', 30, 'without a summary');
    cmp_ok(cost($first, $OLD, 404), '<', 30, 'the older one stays');

    $server->redis->clock->advance(601);
    status($second, $OLD);
    cmp_ok(cost($second, $OLD, 404), '<', 30, 'until the cache restarts');
};

subtest 'Redis rejects writes' => sub {
    my $queue = queue();
    my @ids = fill($queue, ('x') x 120);

    status($queue, $OLD);
    push @ids, fill($queue, ('x') x 120);
    $redis->call(qw/CONFIG SET min-replicas-to-write 1/);
    is_deeply(missing($queue, @ids[ 60, -1 ]), [], 'messages in and after the summary');
    $redis->call(qw/CONFIG SET min-replicas-to-write 0/);
};

$server->finish;

done_testing;
