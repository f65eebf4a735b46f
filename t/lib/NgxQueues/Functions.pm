package NgxQueues::Functions;

# A Redis of its own with the function library, and short ways to call the
# functions of one project.  start() first; see the subs for the rest.
#
# Redis's clock stands still: only advance() lets time pass, for all its data.

use strict;
use warnings;

use Exporter 'import';
use POSIX ();
use Test::More;

use NgxQueues::Check;
use NgxQueues::Clock;
use NgxQueues::Manifest;
use NgxQueues::Redis;
use NgxQueues::RedisServer;

our @EXPORT = qw($r $lib $root $clock f named members hints uuid new_queue create
                 put take token ack visibility bodies count_of counts key sound
                 waits waiting retention hot soon serial folder address put_fifo
                 take_fifo moved peek tend advance now_ms now_s save_data
                 restore_data send_by send_standard send_fifo lifetime messages_of);

our ($r, $lib, $clock);         # the connection, the library's name, the clock
our $root = 'ngxq:{acme/shop}';
our $limit;                     # if set, f() declares this memory limit
my $members = 'ngxq:{push}';

my ($redis, $sub);

# 2026-01-01 00:20:34 UTC.  It is fixed, so that every run crosses the same
# deduplication windows and days.

my $START = 1_767_226_834;

sub folder { __FILE__ =~ s{[^/]*$}{../../../redis}r }
sub address { $redis->socket }
sub advance { $clock->advance($_[0]) }          # seconds
sub now_ms { my ($s, $us) = @{ $r->call('TIME') }; $s * 1000 + int($us / 1000) }
sub now_s { $r->call('TIME')->[0] }

# starts all that and returns the NgxQueues::RedisServer, or skips the file

sub start {
    my (%options) = @_;

    my $server = $ENV{REDIS_SERVER} || 'redis-server';

    # histories and the like run beside tests of nginx for which a tenth of a
    # second counts

    POSIX::nice($options{nice} // 10);

    plan skip_all => 'no redis-server'
        unless grep { -x "$_/$server" || -x $server }
               split /:/, "$ENV{PATH}:/usr/sbin";

    $clock = NgxQueues::Clock->new(stopped_at => $START);
    $redis = NgxQueues::RedisServer->new(clock => $clock);
    $r = $redis->client;
    $lib = $r->load_library(folder());
    $sub = $redis->client;
    $sub->call('SSUBSCRIBE', "$root:w");

    return $redis;
}

sub f {
    my $name = shift;
    my @keys = ($root, $limit ? "$root:limit:$limit:0" : ());

    return NgxQueues::Manifest::checked($name,
        $r->call('FCALL', "${lib}_$name", scalar @keys, @keys, @_));
}

# Like f(), but returns the reply by the column names of redis/functions.lua.

sub named { NgxQueues::Manifest::named($_[0], f(@_)) }

# like f(), of those that are about no project: push_join, push_leave, push_note

sub members {
    my $name = shift;

    return NgxQueues::Manifest::checked($name,
        $r->call('FCALL', "${lib}_$name", 1, $members, @_));
}

# The ms until maintenance deletes a key, which must have no expiry; or undef.

sub lifetime {
    my ($key) = @_;
    my $deadline = $r->call('ZSCORE', "$root:ex", $key);

    return $deadline && $r->call('PTTL', $key) == -1 ? $deadline - now_ms() : undef;
}

# what was published since the last look

sub hints {
    my @got;

    $r->call('SPUBLISH', "$root:w", 'end');
    while ((my $m = $sub->get->[2]) ne 'end') { push @got, $m }

    return join ' ', @got;
}

my $serial = 0;

sub serial { $serial }
sub uuid { sprintf '01890000-0000-7000-8000-%012d', $_[0] }

# The arguments of queue_create: id, number of the UUID, name, other columns.

sub new_queue {
    my ($id, $number, $name, %columns) = @_;

    return NgxQueues::Manifest::new_queue(id => $id, uuid => uuid($number),
                                          name => $name, %columns);
}

my %COLUMN = (vt => 'visibility', ret => 'retention', max => 'max_bytes',
              cbd => 'by_content', dlq => 'dead_letter', mrc => 'max_receives',
              rp => 'retry', pa => 'paused', fg => 'fair_groups',
              gl => 'group_limit', rl => 'rate', pr => 'priorities');

# A queue with these settings, named as for queue_update; returns Q or the error.

sub create {
    my ($name, %o) = @_;

    my $q = sprintf 'q%011d', ++$serial;

    $o{dlq} &&= "q$o{dlq}";

    my $reply = f('queue_create', new_queue($q, $serial, $name,
                  map { ($COLUMN{$_} // $_ => $o{$_}) } keys %o));

    return ref $reply eq 'ARRAY' ? $q : $reply;
}

# These take a ref, the longest length and the rows: see Manifest::send_arguments().
# A row of send_standard() is a delay, a body and attributes.

sub send_by { f($_[0], NgxQueues::Manifest::send_arguments(@_)) }
sub send_fifo { send_by('send_fifo', @_) }

sub send_standard {
    my ($ref, $longest, @rows) = @_;

    return send_by('send_standard', $ref, $longest,
                   { delays => [ @rows[ grep { $_ % 3 == 0 } 0 .. $#rows ] ] },
                   @rows[ grep { $_ % 3 } 0 .. $#rows ]);
}

# sends bodies, with the delay of the queue if it is ''; returns ids

sub put {
    my ($q, $delay, @bodies) = @_;

    my $longest = 0;
    for (@bodies) { $longest = length if length > $longest }

    my $reply = $delay eq ''
        ? f('send', "q$q", $longest, map { qq("$_") } @bodies)
        : send_standard("q$q", $longest,
                        map { ($delay, qq("$_"), '') } @bodies);
    die "send: $reply\n" if ref $reply;

    my ($queue, $gen, @ids) = split / /, $reply;

    return @ids;
}

my $token = 1000;

sub token { $token }

# receives; returns (head, message …), each message a list of five: id, body,
# attributes, count, first

sub take {
    my ($q, $n, $vt, $wait) = @_;

    my $reply = f('receive', "q$q", $n, $vt // '', $wait // '', ++$token);
    die "receive: $reply\n" unless ref $reply eq 'ARRAY';

    return ([ @$reply[0 .. 3], $reply->[4] =~ /^(\d+)/ ], _standard($reply));
}

# The messages of a standard queue's reply, as take() returns them.

sub messages_of { _standard(@_) }

sub _standard {
    my ($reply) = @_;
    my (undef, undef, undef, undef, $text, @rest) = @$reply;
    my ($now, @what) = split / /, $text;
    my @m;

    for my $what (@what) {
        my ($id, $count, $first, $a) =
            $what =~ /^(z?\d+-\d+)(?::(\d+):(\d+)(?::\d+)?)?(a?o?)$/
            or die "received: $what\n";

        push @m, [ $id, shift @rest, $a =~ /a/ ? shift @rest : '',
                   $count // 1, $first // $now,
                   $a =~ /o/ ? shift @rest : () ];
    }

    die "more received: @rest\n" if @rest;

    return @m;
}

# sends bodies to a group, each with a deduplication id of its own; returns
# [ id, seq ] for each

my $dedup = 0;

sub put_fifo {
    my ($q, $group, @bodies) = @_;

    my $reply = send_fifo("q$q", 1,
                          map { ($group, 'd-' . ++$dedup, qq("$_"), '') } @bodies);
    die "send_fifo: $reply\n" if ref $reply;

    my ($queue, $gen, @words) = split / /, $reply;

    return map { [ split /:/ ] } @words;
}

# likewise for FIFO queues; each message is a hash: id, group, seq, body,
# attributes, count, first, ms, due, origin

sub take_fifo {
    my ($q, $n, $vt, $wait) = @_;

    my $reply = f('receive', "q$q", $n, $vt // '', $wait // '', ++$token);
    die "receive: $reply\n" unless ref $reply eq 'ARRAY';

    return ([ @$reply[0 .. 3] ], _fifo($reply));
}

sub _fifo {
    my ($reply) = @_;
    my (undef, undef, undef, undef, $text, @rest) = @$reply;
    my ($now, @words) = split / /, $text;
    my @m;

    $now =~ s/^f(?=\d+\z)// or die "received: $text\n";

    for my $word (@words) {
        my ($gid, $a, $z, $count, $first) =
            $word =~ /^(\d+):(\d+):(\d+)(?::(\d+):(\d+))?\z/
            or die "received: $word\n";
        my $group = shift @rest;

        for my $seq ($a .. $z) {
            my ($ms, $n, $due, $length, $origin, $text) = shift(@rest)
                =~ /^(\d+)-(\d+):(\d*):(\d+):([^:]*):(.*)\z/s
                or die "received: no value of $gid:$seq\n";

            push @m, { id => "$gid:$seq", group => $group, seq => $seq,
                       body => substr($text, 0, $length) =~ tr/"//dr,
                       attributes => substr($text, $length),
                       count => $count // 1, first => $first // $now,
                       ms => $ms, n => $n, due => $due, origin => $origin };
        }
    }

    die "more received: @rest\n" if @rest;

    return @m;
}

# what a peek shows of a FIFO queue; of a standard one, as take()

sub peek {
    my ($q, $state, $limit) = @_;

    my $reply = f('peek', "q$q", $state, $limit // 100);
    die "peek: $reply\n" unless ref $reply eq 'ARRAY';
    my (undef, $retries) = splice @$reply, 0, 2;
    my @messages = $reply->[4] =~ /^f/ ? _fifo($reply) : _standard($reply);

    # a message that has failed or waits gets [next attempt (ms), last failure]
    for (split /\n/, $retries) {
        my ($index, @retry) = split / /, $_, 3;
        my $message = $messages[$index];

        (ref $message eq 'HASH' ? $message->{retry} : $message->[6]) = \@retry;
    }

    return @messages;
}

# redrives till there is no more; returns how many, what remains, and calls

sub moved {
    my ($q, $dest, $limit) = @_;
    my ($sum, $calls, $reply) = (0, 0);

    do {
        $reply = f('redrive', "q$q", $dest // '', $limit // 100);
        die "redrive: $reply\n" unless ref $reply eq 'ARRAY';
        $sum += $reply->[0];
        die "redrive comes to no end\n" if ++$calls > 10000;
    } while ($reply->[2]);

    return ($sum, $reply->[1], $calls);
}

# looks after the project till nothing is due; returns the last reply

sub tend {
    my ($holder, $calls, $reply) = ($_[0] // 'tender', 0);

    do {
        $reply = f('maintain', $holder, $_[1] // 20);
        die "maintain: $reply\n" unless ref $reply eq 'ARRAY';
        die "maintain comes to no end\n" if ++$calls > 10000;
    } while ($reply->[0] && $reply->[1] == 0);

    return "@$reply[0, 1]";
}

# per message: Q G id token; and vt for visibility

sub ack { return _receipts('ack', 4, @_) }
sub visibility { return _receipts('visibility', 5, @_) }

sub _receipts {
    my ($name, $width, @args) = @_;
    my (@groups, @call);

    while (my ($q, $gen, $id, @rest) = splice @args, 0, $width) {
        my $head = join ' ', $q, $gen, @rest;

        push @groups, [ [ $q, $gen, @rest ], $head ]
            if !@groups || $groups[-1][1] ne $head;
        push @{ $groups[-1] }, $id;
    }

    for (@groups) {
        my ($head, undef, @ids) = @$_;
        push @call, @$head, join ' ', @ids;
    }

    my $reply = f($name, @call);

    return ref $reply ? $reply : [ split //, $reply ];
}

sub bodies { join ' ', map { $_->[1] =~ tr/"//dr } @_ }
sub count_of { named('queue_count', "q$_[0]") }
sub counts { join ' ', @{ count_of($_[0]) }{qw(visible in_flight delayed)} }
sub key { my ($k, $q, $g) = @_; "$root:$k:$q" . ($g ? ":$g" : '') }
sub hot { $r->call('HGET', key('h', $_[0]), $_[1]) }
sub sound { my @p = NgxQueues::Check::check($r); is("@p", '', $_[0]) }

# a receive waits; whether one does

sub waits {
    my ($q) = @_;

    my $s = hot($q, 's');
    $r->call('HSET', key('h', $q), 's', (substr($s, 0, 1) | 1) . substr $s, 1);
}

sub waiting { substr(hot($_[0], 's'), 0, 1) % 2 }

# another retention from the next call on

sub retention {
    my ($q, $seconds) = @_;

    my @s = split /:/, hot($q, 's'), 14;

    $s[11] = $seconds;
    $r->call('HSET', key('h', $q), 's', join(':', @s), 'hx', 0, 't', 0);
    $r->call('ZADD', "$root:t", 'XX', 'LT', 0, $q);
    $r->call('HSET', key('q', $q), 'ret', $seconds);
}

# lets the moment of something in y, f or b be over

sub soon {
    my ($q, $key, $member) = @_;

    $member //= $r->call('ZRANGE', $key, 0, 0)->[0];
    $r->call('HSET', key('h', $q), 't', 0);
    $r->call('ZADD', "$root:t", 'XX', 'LT', 1, $q);
    $r->call('ZREM', $key =~ s/:f:/:rw:/r, $member) if $key =~ /:f:/;

    return $r->call('ZADD', $key, 'XX', 'CH', 1, $member);
}

# Keep a copy of all keys in another database, and return to it.  That is much
# cheaper than building a fixture again.  The clock is not restored.

sub save_data { _copy_database(0, 1) }
sub restore_data { _copy_database(1, 0) }

sub _copy_database {
    my ($from, $to) = @_;

    my $reply = $r->call('EVAL', <<'END', 0, $from, $to);
        redis.call('SELECT', ARGV[2])
        redis.call('FLUSHDB')
        redis.call('SELECT', ARGV[1])

        for _, key in ipairs(redis.call('KEYS', '*')) do
            redis.call('COPY', key, key, 'DB', ARGV[2])
        end
END

    die "cannot copy database $from: $reply\n" if ref $reply;
}

1;
