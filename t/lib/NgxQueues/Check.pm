package NgxQueues::Check;

# What must hold in Redis between any two calls (docs/internals/queues.md).  check() looks
# at all projects and returns a list of problems, empty if all is well.
#
#   my @problems = NgxQueues::Check::check($redis);

use strict;
use warnings;

use NgxQueues::CheckBacklog;
use NgxQueues::CheckFifo;
use NgxQueues::CheckFinished;
use NgxQueues::CheckGates;
use NgxQueues::CheckGroups;
use NgxQueues::CheckLifetime;
use NgxQueues::CheckLog;
use NgxQueues::CheckPubsub;
use NgxQueues::CheckPush;
use NgxQueues::CheckReplies;
use NgxQueues::CheckRetries;
use NgxQueues::CheckSchedules;
use NgxQueues::CheckSqs;
use NgxQueues::Manifest ();


# The library is looked up in Redis where its name is not given.  Messages
# that outlived their retention are swept by the way (queue_count), unless
# the name is empty.
sub check {
    my ($redis, $library) = @_;
    my (%roots, @declared);

    $library //= _library($redis);

    # the registry of projects is a key of none, as is what is known of them

    my $known = qr/known(?::23829)?/;
    my $registry = qr/projects|\{ngxq:projects\}:t/;

    for my $key (grep { !/^ngxq:(?:$registry|$known|\{ngxq:$known\}:(?:x|nodes:\w+))\z/ }
                 _scan($redis, 'ngxq:*'))
    {
        my ($root) = $key =~ /^(ngxq:\{[^}]*\})/;

        # a slot migration stops calls only if their declared key is missing

        push @declared, "$key: a declared key exists" if $key eq ($root // '');
        next if $key =~ /\}:mark\z|^ngxq:node:\{\d+\}:ex\z/;
        push @{ $roots{$root // $key} }, $key;
    }

    # nor are the members of push

    my @members = map {
        NgxQueues::CheckPush::members($redis, $_, delete $roots{$_})
    } grep { $roots{$_} } qw/ngxq:{push} ngxq:{push:27479}/;

    return (@declared, @members,
            map { _project($redis, $library, $_, $roots{$_}) }
            sort keys %roots);
}


sub _project {
    my ($r, $library, $root, $keys) = @_;
    my %n = @{ $r->call('HGETALL', "$root:n") };
    my %l = map { $_ => 1 } @{ $r->call('ZRANGE', "$root:l", 0, -1) };
    my %counted = @{ $r->call('HGETALL', "$root:r") };
    my %agenda = @{ $r->call('ZRANGE', "$root:t", 0, -1, 'WITHSCORES') };
    my (@p, %known, %named, %has);

    $known{"$root:$_"} = 1 for qw(n n2 l r t a m u);
    $known{$_} = 1 for grep { /^\Q$root\E:(?:j:[0-9a-f]+|w:\w+:[01])\z/ } @$keys;
    $known{$_} = 1 for grep { /^\Q$root\E:(?:dr:\w+:\d+|hs(?::\w+)?)\z/
                              && $r->call('TTL', $_) >= 0 } @$keys;

    for my $name (sort keys %l) {
        push @p, "$root: $name is listed and has no id" unless $n{$name};
    }

    for my $name (sort keys %n) {
        my $q = $n{$name};
        my %h = @{ $r->call('HGETALL', "$root:q:$q") };

        $known{"$root:$_:$q"} = 1 for qw(q h);
        push @p, "$root: $name is not listed" unless $l{$name};

        if (!%h) {
            push @p, "$root: $name has no hash";
            next;
        }

        my %hot = @{ $r->call('HGETALL', "$root:h:$q") };

        push @p, "$root: $name has the hash of $h{name}" if $h{name} ne $name;
        push @p, "$root: $q lacks $_" for grep { !defined $h{$_} }
            qw(v id name kind vt wait ret delay max cbd dlq mrc ct ut);
        push @p, "$root: $q lacks $_" for grep { !defined $hot{$_} }
            qw(s cur t nb nf hx n);

        push @p, "$root: $q: the hashes differ in mx"
            if ($h{mx} // 0) != ($hot{mx} // 0);
        push @p, "$root: $q: the hashes differ in op"
            if defined $h{gl}
               && join(':', @h{qw/pa rp fg gl/}, $h{pr} ? @h{qw/rl pr/} : $h{rl} || ())
                  ne ($hot{op} // '0::0:0');

        my $fifo = ($h{kind} // '') eq 'fifo';
        my ($flags, $gen) =
            ($hot{s} // '') =~ /^([0-3]):\Q$q\E:([1-9]\d*):\d+-\d+:/;

        if (!$gen || ($hot{s} =~ s/^([^:]*:){4}//r) ne
            join ':', ($fifo ? 'f' : 's') . $h{cbd},
                 @h{qw(mrc dlq max delay vt wait)},
                 (!$h{fr} ? '' : ($h{kb} // 0) == 1 ? '00' : 0) . $h{ret}, @h{qw(id name)})
        {
            push @p, "$root: $q: s does not say what the settings do";
            next unless $gen;
        }

        $has{$q} = 1;
        $named{ $h{dlq} }++ if $h{dlq} ne '' && $h{dlq} ne $q;
        _generation_keys(\%known, $root, $q, $gen, $fifo, \%hot);

        push @p, _queue($r, $library, $root, $q, $fifo);
    }

    my ($subs, $topics, $snaps, @wrong) =
        NgxQueues::CheckPubsub::project($r, $root, $keys, \%known);
    my %push = @{ $r->call('HGETALL', "$root:p") };

    push @p, @wrong, NgxQueues::CheckSqs::project($r, $root, $keys, \%known);
    push @p, NgxQueues::CheckLifetime::project($r, $root, $keys, \%known);
    push @p, NgxQueues::CheckFinished::project($r, $root, $keys, \%known);
    push @p, NgxQueues::CheckSchedules::project($r, $root, [ values %n ], \%known);
    push @p, NgxQueues::CheckGates::project($r, $root, $keys, \%known);
    push @p, NgxQueues::CheckReplies::project($r, $root, $keys, \%known);
    push @p, NgxQueues::CheckBacklog::project($r, $root, [ values %n ], \%known);
    $has{$_} = 1 for grep { /^[fkmrw]:/ } keys %agenda;    # may outlast their queue
    $has{"g:$_"} = 1 for grep { $topics->{$_}{log} } keys %$topics;
    $has{"n:$_"} = 1 for keys %$snaps;
    $has{"x:$_"} = 1 for grep { $subs->{$_}{ttl} } keys %$subs;

    for my $q (sort keys %$subs) {
        my %hot = @{ $r->call('HGETALL', "$root:h:$q") };
        my ($gen) = ($hot{s} // '') =~ /^[0-3]:\Q$q\E:([1-9]\d*):0-0:/;
        my $is = ($hot{s} // '') =~ s/^([^:]*:){4}//r;
        my $want = NgxQueues::CheckPubsub::settings($r, $root, $subs->{$q},
                                                    $push{$q}, $is);

        $known{"$root:h:$q"} = 1;
        push @p, "$root: $q lacks $_" for grep { !defined $hot{$_} }
            qw(s cur t nb nf hx n use);
        push @p, "$root: $q: s is $is, and should be $want"
            if !$gen || $is ne $want;
        next unless $gen;

        my $fifo = $is =~ /^f/;

        $has{$q} = 1;
        _generation_keys(\%known, $root, $q, $gen, $fifo, \%hot);
        push @p, _queue($r, undef, $root, $q, $fifo);
    }

    push @p, NgxQueues::CheckPush::project($r, $root, $keys, \%known,
                                           [ values %n, keys %$subs ]);

    if (my @logs = grep { /^\Q$root\E:l[a-zA-Z]\w*(?::|\z)/ } @$keys) {
        $known{$_} = 1 for @logs;
        $has{"l:$_"} = 1 for @{ $r->call('HVALS', "$root:ln") };
        push @p, map { "$root: $_" } NgxQueues::CheckLog::check($r, $root);
    }

    push @p, map { "$root: $_ is on the agenda and no queue" }
             grep { !$has{$_} } sort keys %agenda;

    push @p, map { "$root: $_ is nobody's key" }
             grep { !$known{$_} && $r->call('EXISTS', $_) } sort @$keys;

    for my $q (sort keys %{ { %counted, %named } }) {
        my ($a, $b) = ($counted{$q} // 0, $named{$q} // 0);
        push @p, "$root: $q is a dead-letter queue of $b, counted $a"
            if $a != $b;
    }

    return @p;
}


sub _generation_keys {
    my ($known, $root, $q, $gen, $fifo, $hot) = @_;

    $known->{"$root:$_:$q:$gen"} = 1 for qw(y f d b e g o),
        $fifo ? qw(rw u x k) : qw(rw m z jk jp);

    for my $w ([ 'i', $hot->{dw} ], [ 'c', $hot->{cw} ]) {
        $known->{"$root:$w->[0]:$q:$_"} = 1
            for $fifo && $w->[1] ? ($w->[1], $w->[1] - 1) : ();
    }
}


# Of a subscription of Pub/Sub, without library, nothing is swept or counted.
sub _queue {
    my ($r, $library, $root, $q, $fifo) = @_;

    # before the count, whose audit would hide a fault
    my @p = _retries($r, $root, $q, $fifo);

    return map { "$root: $q: $_" } @p if @p;

    # a moment that passes between the reads looks like a fault: look again
    for (1 .. 5) {
        my ($count, $retrying, $expires_in);
        my $began = _now($r);

        for (1 .. ($library ? 1000 : 0)) {
            local $r->{damage};

            $count = $r->call('FCALL', "${library}_queue_count", 1, $root,
                              "q$q");
            return "$root: $q: queue_count: $count" if ref $count ne 'ARRAY';

            ($retrying, $expires_in) = _take_last_counts($count);

            # later columns lie between the 14 fixed ones and the 11 counts
            splice @$count, 14, -11;

            # the count repairs damage, which must not hide it
            return "$root: $q: $r->{damage}" if $r->{damage};
            last unless $count->[14];
        }

        return "$root: $q: no count comes to an end"
            if $count && $count->[14];

        my %h = @{ $r->call('HGETALL', "$root:h:$q") };
        my ($gen, $mrc, $dlq, $ret, $sub) = (split /:/, $h{s})[2, 5, 6, 11, 12];
        my $now = _now($r);
        my %c = (now => $now, live => $now - $ret * 1000, count => $count,
                 began => $began, root => $root, q => $q, gen => $gen,
                 fifo => $fifo, h => \%h, expires_in => $expires_in);

        @p = $fifo ? NgxQueues::CheckFifo::generation($r, \%c)
                   : _generation($r, \%c);
        push @p, _agenda($r, \%c, $ret,
                         $mrc > 0 && _dead($r, $root, $dlq, $sub)),
                 _totals($r, \%c, $fifo),
                 NgxQueues::CheckRetries::generation($r, \%c),
                 NgxQueues::CheckRetries::count($r, \%c, $retrying);
        return unless @p;
    }

    return map { "$root: $q: $_" } @p;
}


# Removes the verdict and the last counts from a reply of queue_count.  Returns those of the
# waiting retries and of the next expiry, which the previous release's library lacks.
sub _take_last_counts {
    my ($count) = @_;

    # The verdict starts with the queue's id.  Its length and the number of settings vary.
    my ($verdict) = grep { ($count->[$_] // '') eq $count->[0] } 39 .. $#$count
        or return;
    my $last = NgxQueues::Manifest::function('queue_count')->{reply}[ $verdict - 1 ]{name};

    return $last eq 'expires_in' ? (splice @$count, $verdict - 3)[0, 2]
                                 : (splice @$count, $verdict - 2)[0];
}


# A running nginx can change the queue between the reads, so a fault must repeat.
sub _retries {
    my ($r, $root, $q, $fifo) = @_;
    my @problems;

    for (1 .. 5) {
        my %state = @{ $r->call('HGETALL', "$root:h:$q") };

        @problems = NgxQueues::CheckRetries::generation($r, {
            root => $root, q => $q, gen => (split /:/, $state{s})[2],
            fifo => $fifo, h => \%state, now => _now($r) }) or last;
    }

    return @problems;
}


sub _now {
    my ($r) = @_;
    my ($s, $us) = @{ $r->call('TIME') };

    return $s * 1000 + int($us / 1000);
}


# Whether its dead letters have somewhere to go. Those of a subscription of Pub/Sub
# go to a topic, "-" is nowhere; where that topic is gone, they stay.
sub _dead {
    my ($r, $root, $dlq, $sub) = @_;

    return $dlq ne '' && ($sub !~ /,/ || $dlq eq '-'
                          || $r->call('HEXISTS', "$root:gt", $dlq));
}


# When the queue must be looked after at the latest.
sub _agenda {
    my ($r, $c, $ret, $dead) = @_;
    my ($root, $q, $h, $gen) = @$c{qw(root q h gen)};
    my $score = $r->call('ZSCORE', "$root:t", $q);
    my ($flag) = substr($h->{s}, 0, 1) >= 2;
    my (@p, %latest);

    push @p, 'is not on the agenda and says so' if $flag && !defined $score;

    if (defined $c->{oldest}) {
        push @p, 'has messages and no flag of the agenda' unless $flag;
        # XADD takes the moment at which its call began
        my $sent = $h->{xp} ? $c->{next_to_expire} : $c->{oldest};

        $latest{retention} = $sent + $ret * 1000 + 100 if defined $sent;

        # the count was taken between these two readings of the clock
        my ($least, $age) = map { $_ > 0 ? int($_ / 1000) : 0 }
                            map { $_ - $c->{oldest} } @$c{qw(began now)};

        push @p, "the oldest message is of $age s, and expires in $c->{expires_in} of $ret s"
            if defined $c->{expires_in}
               && ($c->{expires_in} < $ret - $age
                   || $c->{expires_in} > ($least < $ret ? $ret - $least : 0) + 1);

        # scheduled messages count from a later time, or not at all
        $least = -1 if $h->{sc} && $h->{sc} =~ s/ .*//r >= $c->{oldest};
        push @p, "the oldest message is of $age s, told as $c->{count}[18]"
            if $c->{count}
               && ($age < $c->{count}[18] || $least > $c->{count}[18] + 1);

    } elsif ($c->{count} && ($c->{count}[18] != -1 || ($c->{expires_in} // -1) != -1)) {
        push @p, "no message, but the age $c->{count}[18] or an expiry";
    }

    # REVISIT of maintain.lua, which applies to standard queues
    my $revisit = (split /:/, $h->{s})[4] =~ /^s/ ? 1000 : 0;

    for my $key ($dead ? qw(f b) : ()) {
        my $first = $r->call('ZRANGEBYSCORE', "$root:$key:$q:$gen", 0, '+inf',
                             'WITHSCORES', 'LIMIT', 0, 1);
        $latest{"an end in $key"} = $first->[1] + $revisit if @$first;
    }

    $latest{'the keys of deduplication'} = ($h->{dw} + 2) * 300_000
        if $h->{dw};
    $latest{'the ends of groups'} = ($h->{cw} + 2) * 86_400_000 if $h->{cw};

    push @p, map { "is on the agenda at " . ($score // 'no time')
                   . ", too late for $_ at $latest{$_}" }
             grep { !defined $score || $score > $latest{$_} }
             sort keys %latest;

    return @p;
}


# No more went away than came in; the project has counted what its queues have.
sub _totals {
    my ($r, $c, $fifo) = @_;
    my ($root, $q, $h, $gen) = @$c{qw(root q h gen)};
    my %project = @{ $r->call('HGETALL', "$root:m") };
    my ($came, $there) = ($h->{in} // $h->{n}, $h->{n});
    my @ways = grep { $h->{$_} } qw(ex dl dropped rd);
    my @p;

    if (!$fifo) {
        my @streams = map { { @$_ } } grep { ref eq 'ARRAY' }
                      map { $r->call('XINFO', 'STREAM', "$root:$_:$q:$gen") } qw(m z);

        ($came, $there) = (0, 0);

        for my $s (@streams) {
            $came += $s->{'entries-added'};
            $there += $s->{length};
        }
    }

    my $gone = $there;

    $gone += $h->{$_} for @ways;
    push @p, "$came came in, $gone are there or went: @ways" if $gone > $came;
    push @p, map { "the project has " . ($project{$_} // 0) . " of $_, of $h->{$_}" }
             grep { $_ ne 'rd' && ($project{$_} // 0) < $h->{$_} } @ways;

    return @p;
}


sub _generation {
    my ($r, $c) = @_;
    my ($root, $q, $gen, $live, $now, $count) =
        @$c{qw(root q gen live now count)};
    my %h = %{ $c->{h} };
    my @p;

    my %key = map { $_ => "$root:$_:$q:$gen" } qw(m z y f d b e);
    my %body = ((map { $_ => 1 } _stream($r, $key{m})),
                (map { ; "z$_" => 1 } _stream($r, $key{z})));
    my %f = @{ $r->call('ZRANGE', $key{f}, 0, -1, 'WITHSCORES') };
    my %y = @{ $r->call('ZRANGE', $key{y}, 0, -1, 'WITHSCORES') };
    my %d = @{ $r->call('HGETALL', $key{d}) };
    my %b = @{ $r->call('ZRANGE', $key{b}, 0, -1, 'WITHSCORES') };
    my %e = @{ $r->call('HGETALL', $key{e}) };
    my %batch;

    for my $token (sort keys %b) {
        push @p, "batch $token without record" unless exists $e{$token};
    }

    for my $token (sort keys %e) {
        my ($last, @ids) = split / /, $e{$token};

        push @p, "batch $token has no end" unless exists $b{$token};
        push @p, "batch $token has record $e{$token}"
            if !@ids || $e{$token} !~ /^\d+( \d+-\d+)+\z/
               || grep { !_later($ids[$_], $ids[$_ - 1]) } 1 .. $#ids;

        for my $id (@ids) {
            push @p, "$id in two batches" if $batch{$id}++;
            push @p, "$id in a batch and in flight by itself"
                if exists $f{$id};
            push @p, "$id in a batch without body" unless $body{$id};
            push @p, "$id in a batch beyond cur $h{cur}"
                if _later($id, $h{cur});
        }
    }

    push @p, "nb is $h{nb}, in batches are " . keys %batch
        if $h{nb} != keys %batch;
    push @p, "nf is $h{nf}, in flight are " . keys %f if $h{nf} < keys %f;
    push @p, "t is $h{t} after " . $_
        for grep { ($h{t} // 0) > $_ } $h{hx}, values %b,
                                       (map { $_ < 0 ? 0 : $_ } values %y),
                                       map { _moment($_) } values %f;

    for my $id (sort keys %f) {
        push @p, "$id in flight without state" unless exists $d{$id};
        push @p, "$id in flight without body" unless $body{$id};
        push @p, "$id in flight beyond cur $h{cur}"
            if $id !~ /^z/ && _later($id, $h{cur});
    }

    for my $id (sort keys %d) {
        push @p, "$id has state and is not in flight" unless exists $f{$id};
        push @p, "$id has state $d{$id}"
            unless $d{$id} =~ /^(?: - (?: ![^:]+ )? :0:0
                                   | (?: \d+ | - ) (?: ![^:]+ )?
                                           (?: :0?[1-9]\d* ){2} )
                               :\d+$/x;
    }

    for my $id (sort keys %y) {
        push @p, "$id delayed without body" unless $body{$id};
        push @p, "$id delayed and not of z" unless $id =~ /^z/;
        push @p, "$id delayed and in flight" if exists $f{$id};
    }

    push @p, NgxQueues::CheckGroups::generation($r, $c, \%y, \%f);

    for my $id (sort keys %body) {
        if ($id =~ /^z/) {
            push @p, "$id stored, neither delayed nor in flight"
                unless exists $y{$id} || exists $f{$id};

        } elsif (!_later($id, $h{cur}) && !exists $f{$id} && !$batch{$id}) {
            push @p, "$id stored, not in flight, before cur $h{cur}";
        }

        my ($ms) = $id =~ /^z?(\d+)/;

        # A sweep leaves a running message, which must be on its last attempt.
        my ($token, $receives) = split /:/, $d{$id} // ':0';
        my $is_spared = $h{xp} && $ms <= $live
                        && ($token =~ /\\tf\z/ || $receives >= (split /:/, $h{s})[5]);

        push @p, "$id outlived its retention" if $count && $ms <= $live && !$is_spared;
        $c->{next_to_expire} = $ms if !$is_spared && $ms < ($c->{next_to_expire} // 9e15);
        $c->{oldest} = $ms if $ms < ($c->{oldest} // 9e15);
    }

    my $flying = keys(%batch) + grep { $_ > $now } values %f;
    my $delayed = grep { $_ > $now } values %y;
    my $is = join ' ', keys(%body) - $flying - $delayed, $flying, $delayed;
    my $told = $count ? join ' ', @$count[15 .. 17] : $is;

    push @p, "counts are $is and told as $told" if $is ne $told;

    return @p;
}


# The moment that a score of f is of: those that were looked at are marked.
# A parked retry has none, and is due.
sub _moment {
    my ($score) = @_;
    return 0 if $score <= -3e14;
    return $score < -1e14 ? $score + 2e14 : $score < 0 ? $score + 1e14 : $score;
}


sub _later {
    my ($a, $b) = map { [ split /-/ ] } @_;
    return ($a->[0] <=> $b->[0] || $a->[1] <=> $b->[1]) > 0;
}


# The ids of a stream.
sub _stream {
    my ($r, $key) = @_;
    my ($from, @ids) = '-';

    while (1) {
        my $part = $r->call('XRANGE', $key, $from, '+', 'COUNT', 1000);
        last unless @$part;
        push @ids, map { $_->[0] } @$part;
        $from = "($ids[-1]";
    }

    return @ids;
}


sub _scan {
    my ($r, $match) = @_;
    my ($cursor, %keys) = 0;

    do {
        my $reply = $r->call('SCAN', $cursor, 'MATCH', $match, 'COUNT', 1000);
        $cursor = $reply->[0];
        $keys{$_} = 1 for @{ $reply->[1] };
    } while ($cursor ne '0');

    return sort keys %keys;
}


sub _library {
    my ($r) = @_;
    my $list = $r->call('FUNCTION', 'LIST', 'LIBRARYNAME', 'ngxq_*');

    die "no library is loaded\n" unless ref $list eq 'ARRAY' && @$list;

    # a node that still runs may remove the libraries that no node uses

    my $clients = $r->call('CLIENT', 'LIST');
    my @names = map { +{ @$_ }->{library_name} } @$list;
    my @used = grep { index($clients, "\@$_") >= 0 } @names;

    return $used[0] // $names[0];
}


1;
