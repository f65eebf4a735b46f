#!/usr/bin/perl

# Stored replies: owners, moves, expiry, bounds and damage.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

my ($TAG, $OTHER) = map { $_ x 32 } qw/a b/;
my @STATES = qw/ready too_large pending gone foreign/;
my $sends = 0;

sub response { return "200\r\nA: b\r\n\r\n$_[0]" }

# Sends a message that asks for a reply, and returns its position.
sub ask {
    my ($queue, %options) = @_;

    my $value = "$TAG:30000:" . ($options{ttl} // 600) * 1000;
    my @content = $options{packed} ? ("\1[$options{packed}r=$value]9:9:frame" =~ s/\[-/[/r, '')
                  : ('"body"', $options{attributes} // qq({"ezgh.reply":"$value","a":"b"}));
    my $reply = hot($queue, 's') =~ /:f[01]:/
        ? send_fifo("q$queue", 1, 'group', 'd' . ++$sends, @content)
        : send_standard("q$queue", 1, $options{delay} // '', @content);

    die "send: $reply\n" if ref $reply;

    my (undef, $generation, $word) = split / /, $reply;
    my ($id, $seq) = split /:/, $word;

    advance(0.001);

    return { queue => $queue, name => "!$queue,$generation,$id",
             args => [ $queue, $generation, $id, $seq // 0, $seq ? 'group' : '' ] };
}

sub get {
    my ($message, $tag) = @_;

    my ($state, $text) = @{ f('reply_get', @{ $message->{args} }, $tag // $TAG) };

    return $state ? $STATES[$state] : $text =~ s/\A.*?\r\n\r\n//sr;
}

# Receives a message, and returns the arguments of its ack.
sub receipt {
    my ($queue) = @_;

    my $is_fifo = hot($queue, 's') =~ /:f[01]:/;
    my ($head, $message) = $is_fifo ? take_fifo($queue, 1) : take($queue, 1);

    return ($queue, $head->[1], token(), $is_fifo ? $message->{id} : $message->[0]);
}

sub answer { return f('reply_ack', receipt($_[0]), response($_[1])) }

sub answered {
    my ($queue, $body, %options) = @_;

    my $message = ask($queue, %options);

    answer($queue, $body);

    return $message;
}

sub dead_letter {
    my @receipt = receipt(@_);

    return f('report_failure', @receipt[0 .. 2], '', '', $receipt[3]);
}

sub reply_keys { return scalar @{ $r->call('KEYS', "$root:r[ax]:$_[0]") } }

for my $kind (qw/standard fifo/) {
    subtest "a $kind queue" => sub {
        my $failed = create("$kind-failed", kind => $kind);
        my $queue = create($kind, kind => $kind, dlq => $failed, mrc => 5,
                           max => 1024, ret => 3600);

        for my $packed (undef, '-', 'g=7,') {
            my $message = ask($queue, packed => $packed);
            my @receipt = receipt($queue);

            is(get($message) . ' ' . get($message, $OTHER), 'pending foreign',
               'only the owner sees a pending message');
            hints();
            is(f('reply_ack', @receipt[0, 1], 1, $receipt[3], response('forged'),
                 @receipt, response('x' x 1025), @receipt, response('x' x 1024),
                 @receipt, response('again')),
               '0310', 'another token, too large, the largest, and a repetition');
            is(hints(), $message->{name}, 'one notification');
            is(get($message) . ' ' . get($message, $OTHER), 'x' x 1024 . ' foreign',
               'only the owner gets the reply');
        }

        my $message = ask($queue);

        f('ack', receipt($queue));
        is(get($message), 'gone', 'a plain ack stores no reply');

        $message = ask($queue, attributes => qq({"a":"b","ezgh.reply":"$TAG:1:1000"}));
        is(get($message), 'foreign', 'only the first attribute counts');
        is(answer($queue, 'a') . hints() . get($message), '1gone', '... also for a reply');

        $message = ask($queue);
        dead_letter($queue);
        is(hints() . ' ' . get($message), "$message->{name} gone", 'a dead letter notifies');
        moved($failed);
        answer($queue, 'redriven');
        is(get($message), 'redriven', 'the reply follows a redrive');

        $message = ask($queue);
        dead_letter($queue);
        answer($failed, 'from the dead-letter queue');
        is(get($message), 'from the dead-letter queue', '... or comes from another queue');

        $message = ask($queue);
        dead_letter($queue);
        f('queue_purge', "q$queue");
        is(answer($failed, 'late') . reply_keys($queue), '10',
           'a purge removes replies, and admits none to earlier messages');
        is(get($message), 'gone', '... which are gone');

        $message = ask($queue);
        advance(3600);
        is(get($message), 'gone', 'so is an expired message');

        $message = answered($queue, 'a');
        sound('the invariants hold');
        f('queue_delete', "q$queue");
        is(get($message) . reply_keys($queue), 'gone0', 'a delete removes replies');
    };
}

subtest 'a delayed message' => sub {
    my $queue = create('delayed');
    my $message = ask($queue, delay => 5);

    is(get($message), 'pending', 'is pending');
    advance(5);
    answer($queue, 'a');
    is(get($message), 'a', '... and gets its reply');
};

subtest 'a message that expires while it runs' => sub {
    my $queue = create('overrun', ret => 60, vt => 600, oe => 1, mrc => 5,
                       dlq => create('overrun-dead'));
    my $message = ask($queue);
    my @receipt = receipt($queue);

    advance(60);
    is(get($message), 'pending', 'is pending');
    tend();
    is(get($message), 'pending', '... also after the sweep');
    f('reply_ack', @receipt, response('late'));
    is(get($message), 'late', '... and gets its reply');
};

subtest 'expiry' => sub {
    my $queue = create('expiry');
    my $long = answered($queue, 'long', ttl => 20);
    my @short = map { answered($queue, 'short', ttl => 10) } 1 .. 101;

    advance(9.999);
    is(get($short[-1]), 'short', 'a reply lasts for its time');
    advance(0.001);
    is(get($short[-1]), 'gone', '... and no longer');
    tend();
    is($r->call('ZCARD', key('rx', $queue)) . get($long), '1long',
       'maintenance removes only expired replies');
    sound('the invariants hold');
    advance(10);
    tend();
    is(reply_keys($queue), 0, 'the last one takes the keys with it');
};

subtest '64 MiB' => sub {
    my $queue = create('large', max => 1 << 20);
    my @messages = map { answered($queue, 'x' x (1 << 20)) } 1 .. 64;

    is(join(' ', map { length get($_) } @messages[0, 1, 63]), '4 1048576 1048576',
       'the oldest reply is dropped');
    cmp_ok(count_of($queue)->{bytes}, '>', 63 << 20, "replies count in the queue's size");
    f('queue_delete', "q$queue");
};

subtest 'a quarter of the project limit' => sub {
    local $root = 'ngxq:{acme/small}';
    local $NgxQueues::Functions::limit = 1 << 20;

    my $queue = create('small', max => 1 << 20);
    my @messages = map { answered($queue, 'x' x 10_000) } 1 .. 30;

    is(join('', map { get($_) eq 'gone' ? 0 : 1 } @messages), '0' x 5 . '1' x 25,
       'the oldest replies are dropped');
    is(get(answered($queue, 'x' x (1 << 18))), 'too_large', 'one above it is too large');
    sound('the invariants hold');
};

subtest 'a full Redis' => sub {
    my $queue = create('full');
    my $message = ask($queue);

    local $r->{notice};

    $r->call('CONFIG', 'SET', 'maxmemory', 1);
    advance(1);
    hints();
    is(answer($queue, 'a'), '1', 'the message is acknowledged');
    is(hints() . ' ' . get($message), "$message->{name} gone", '... without a reply');
    is($r->{notice}, qq{queue "full" stores no replies (Redis is above 90% of maxmemory)\n},
       '... which is logged');
    $r->call('CONFIG', 'SET', 'maxmemory', 0);
};

subtest 'damage' => sub {
    my $queue = create('damaged');

    for my $key (map { key($_, $queue) } qw/ra rx/) {
        answered($queue, 'a');
        $r->call('UNLINK', $key);
        is(get(answered($queue, 'b')), 'b', 'a reply after the loss of a key');
        sound('the invariants hold');

        local $r->{damage};

        $r->call('SET', $key, 'text');
        ask($queue);
        is(answer($queue, 'c'), '1', 'a key of the wrong type fails no ack');
        like($r->{damage}, qr/WRONGTYPE/, '... and is reported');
        f('queue_purge', "q$queue");
    }
};

done_testing;
