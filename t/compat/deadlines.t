#!/usr/bin/perl

# A deadline that one version stores holds after a Redis restart, with both
# versions running. When it has passed, the other version acts on it alone.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Enqueue ();
use NgxQueues::Messages qw/bodies peek_all send_all/;
use NgxQueues::Queue;
use NgxQueues::Release 'release_at_least';
use NgxQueues::Replies qw/take reply summary/;
use NgxQueues::Wait;

plan skip_all => 'the release lacks these features' if !release_at_least('0.3.0');

my $HOUR = 3600;
my $DAY = 24 * $HOUR;

# A scenario stores state, and returns checks for before and after its deadline,
# which is at most two hours away. An optional third check runs a year later.

my %scenarios;

sub rfc3339 { my ($time) = @_; return strftime('%FT%TZ', gmtime $time) }

sub queue {
    my ($site, %settings) = @_;

    return NgxQueues::Queue->new($site->server, client => $site->client, %settings);
}

for my $kind (qw/standard fifo/) {
    $scenarios{"$kind leases and delays"} = sub {
        my ($site) = @_;
        my $leased = queue($site, kind => $kind, visibilityTimeoutSeconds => $HOUR);
        my $delayed = queue($site, kind => $kind, delaySeconds => 900);

        send_all($leased, 'leased');
        $leased->receive;
        send_all($delayed, 'delayed');

        return map {
            my $expected = $_;

            sub { is(bodies($leased->drain, $delayed->drain), $expected, 'receives') };
        } '', 'leased delayed';
    };
}

$scenarios{'scheduled messages'} = sub {
    my ($site) = @_;
    my $queue = queue($site, visibilityTimeoutSeconds => $HOUR);

    $queue->send({ body => 'at', deliverAt => rfc3339(time + $HOUR) },
                 { body => 'after', delaySeconds => 1.5 * $HOUR },
                 { body => 'tomorrow', delaySeconds => 24 * $HOUR });

    return sub {
        is(bodies($queue->drain), '', 'none is received early');
        is($site->client->patch($queue->path, { retentionSeconds => 3 * $HOUR })->{status},
           400, 'they protect the retention');
    }, sub {
        is(bodies($queue->drain), 'at after', 'the due ones are received in order');
        is($queue->counts, '0 2 1', 'the other waits');
    };
};

$scenarios{'deduplication window'} = sub {
    my ($site) = @_;
    my $queue = queue($site, deduplicationWindowSeconds => $HOUR);
    my $send = sub { ($queue->send({ body => 'a', deduplicationId => 'id' }))[0] };
    my $first = $send->();

    return sub { is($send->(), $first, 'a repeat is a duplicate') },
           sub { isnt($send->(), $first, 'a repeat is a new message') };
};

$scenarios{'waiting retry'} = sub {
    my ($site) = @_;
    my $hook = $site->subscribe(queue => queue($site), batchSize => 1,
                                retryPolicy => { delaysSeconds => [$HOUR] });

    $hook->on({ status => 500 }, {});
    $hook->send('failed');
    wait_for { $hook->last_error eq 'http 500' };

    my $expected = 'failed';

    return sub {
        my $sent = () = $hook->requests;

        $hook->send('new');
        $hook->wait($sent + 1);
        wait_for { $hook->counts eq '0 1 0' };
        is($hook->bodies, $expected .= ' new', 'only a new message is delivered');
    }, sub {
        ok($hook->done, 'the retry is acknowledged');
        is($hook->bodies, "$expected failed", 'it is delivered once');
        is(($hook->messages)[-1]{receiveCount}, 2, 'as the second attempt');
    };
};

$scenarios{'push rate limit'} = sub {
    my ($site) = @_;
    my $hook = $site->subscribe(queue => queue($site), batchSize => 1,
        maxConcurrency => 1,
        rateLimit => { requests => 1, periodSeconds => $HOUR, burst => 2 });
    my $is_limited = sub {
        my ($delivered, $waiting) = @_;

        wait_for { $hook->counts eq "$waiting 0 0" };
        ok($hook->quiet(0.2), 'deliveries stop');
        is($hook->bodies, $delivered, 'at the limit');
    };

    $hook->send('a');
    $hook->done;

    return sub {
        $hook->send(qw/b c d e/) if $hook->counts eq '0 0 0';
        $is_limited->('a b', 3);
    }, sub { $is_limited->('a b c d', 1) };
};

my %since_0_4;

for my $kind (qw/standard fifo/) {
    $since_0_4{"$kind retry policy"} = sub {
        my ($site) = @_;
        my $queue = queue($site, kind => $kind, visibilityTimeoutSeconds => 600,
                          retryPolicy => { delaysSeconds => [$HOUR, 10 * $HOUR] });
        my $waiting = sub {
            +{ map { $_->{body} => $_ } peek_all($queue, 'state=inFlight') };
        };

        send_all($queue, qw/failed later/);

        my %held = map { $_->{body} => $_ } $queue->drain;

        $queue->fail(0, 'declined', $held{failed});
        $queue->fail(2 * $HOUR, 'busy', $held{later});

        my $stored = $waiting->();

        return sub {
            is(bodies($queue->drain), '', 'none is retried early');
            is_deeply([map { @$_{qw/nextAttemptAt lastFailure/} }
                           @{ $waiting->() }{qw/failed later/}],
                      [$stored->{failed}{nextAttemptAt}, 'worker: declined',
                       $stored->{later}{nextAttemptAt}, 'worker: busy'],
                      'due times and failures');
        }, sub {
            my @due = $queue->drain;

            is_deeply([map { @$_{qw/body receiveCount/} } @due], ['failed', 2],
                      'the due one is retried');
            is($waiting->()->{later}{nextAttemptAt}, $stored->{later}{nextAttemptAt},
               'the other keeps its due time');
            $queue->fail(0, 'declined', @due);

            my $next = $waiting->()->{failed}{nextAttemptAt};

            ok($next gt rfc3339($site->now + 7 * $HOUR)
               && $next lt rfc3339($site->now + 13 * $HOUR),
               'the next failure gets the second delay') or diag($next);
        };
    };
}

$since_0_4{'paused queue'} = sub {
    my ($site) = @_;
    my $queue = queue($site, visibilityTimeoutSeconds => $HOUR);

    $queue->send('leased', { body => 'delayed', delaySeconds => 1.5 * $HOUR });
    $queue->receive;
    $queue->post('/pause', {});

    return sub { is($queue->get->{json}{state}, 'paused', 'it is paused') }, sub {
        is(bodies($queue->drain), '', 'due messages wait');
        $queue->post('/resume', {});
        is(bodies($queue->drain), 'leased delayed', 'until the resume');
    };
};

$since_0_4{'grouped messages'} = sub {
    my ($site) = @_;
    my $queue = queue($site, maxInFlightPerGroup => 1, visibilityTimeoutSeconds => $HOUR);

    $queue->send({ body => 'leased', groupId => 'a' }, { body => 'next', groupId => 'a' },
                 { body => 'delayed', groupId => 'b', delaySeconds => 900 });
    $queue->receive;

    return sub { is(bodies($queue->drain), '', 'the slot and the delay hold') }, sub {
        my @due = sort { $a->{body} cmp $b->{body} } $queue->drain;

        # A group's retry and its first attempt have equal chances.
        like(bodies(@due), qr/\Adelayed (?:leased|next)\z/, 'each group has one slot');
        $queue->ack(@due);
        is(bodies($queue->drain), $due[1]{body} eq 'next' ? 'leased' : 'next', 'until its ack');
    };
};

$since_0_4{'stored replies'} = sub {
    my ($site) = @_;
    my $client = $site->client;

    NgxQueues::Enqueue::queue($client, 'jobs');

    my @urls = map { $client->post("/$_", $_)->{headers}{location} } qw/hour day/;
    my $replies = sub { [map { summary($client->get($_)) } @urls] };

    reply($client, $_) for take($client, 'jobs', 2);

    return sub {
        is_deeply($replies->(), ['200 re: hour', '200 re: day'], 'both are kept');
    }, sub {
        is_deeply($replies->(), ['410 reply_gone', '200 re: day'], 'one has expired');
    };
};

my %since_0_5;

$since_0_5{'receive rate limit'} = sub {
    my ($site) = @_;
    my $queue = queue($site, visibilityTimeoutSeconds => 10 * $HOUR,
                      rateLimit => { messages => 1, periodSeconds => $HOUR, burst => 3 });

    $queue->send('a' .. 'f');
    $queue->drain;

    return sub { is(bodies($queue->drain), '', 'the burst stays used up') },
           sub { is(bodies($queue->drain), 'd e', 'two hours allow two messages') };
};

$since_0_5{'dead-lettering on expiry'} = sub {
    my ($site) = @_;
    my $dead = queue($site);
    my $queue = queue($site, retentionSeconds => $HOUR, redrivePolicy =>
        { deadLetterQueueId => $dead->name, maxReceiveCount => 5, onExpiry => 'deadLetter' });

    $queue->send('expired');

    return sub { is($queue->counts, '1 0 0', 'the message is kept') }, sub {
        is($queue->counts, '0 0 0', 'the message expires');
        is(bodies($dead->drain), 'expired', 'and is dead-lettered');
    };
};

$since_0_5{'job for next year'} = sub {
    my ($site) = @_;
    my $queue = queue($site, retentionSeconds => 400 * $DAY, visibilityTimeoutSeconds => $HOUR);

    $queue->send({ body => 'due', delaySeconds => 365 * $DAY },
                 { body => 'keyed', delaySeconds => 366 * $DAY, key => 'k' });

    my $is_waiting = sub {
        is(bodies($queue->drain), '', 'none is received early');
        is($queue->counts, '0 0 2', 'both are kept');
    };

    return $is_waiting, $is_waiting, sub {
        is(bodies($queue->drain), 'due', 'the due one is received');
        is(bodies(peek_all($queue, 'key=k')), 'keyed', 'the other still has its key');
    };
};

%scenarios = (%scenarios, %since_0_5) if release_at_least('0.5.0');

my %since_0_6;

$since_0_6{'schedule from the API'} = sub {
    my ($site) = @_;
    my $cron = strftime('%M %H * * *', gmtime time + $HOUR);
    my $queue = queue($site, schedules => [ { name => 'daily', cron => $cron, body => 'run' } ]);

    return sub {
        is($queue->get->{json}{schedules}[0]{cron}, $cron, 'it is kept');
        is($queue->counts, '0 0 0', 'and does not run early');
    }, sub {
        is(wait_for(sub { bodies($queue->drain) }, 60), 'run', 'it runs once');
    };
};

$since_0_6{'records of finished jobs'} = sub {
    my ($site) = @_;
    my @paths;

    for my $retention ($HOUR, $DAY) {
        my $queue = queue($site, finishedRetentionSeconds => $retention);

        push @paths, map { $queue->path("/messages/$_") } $queue->send('done');
        $queue->ack($queue->receive);
    }

    my $statuses = sub { join ' ', map { $site->client->get($_)->{status} } @paths };

    return sub { is($statuses->(), '200 200', 'both are kept') },
           sub { is($statuses->(), '404 200', 'one has expired') };
};

%scenarios = (%scenarios, %since_0_6) if release_at_least('0.6.0');

my %features;

if (release_at_least('0.4.0')) {
    %scenarios = (%scenarios, %since_0_4);
    %features = (acl => 1, http => 'queues_queue acme/shop/jobs;', server => <<'END');
location = /hour { queues_enqueue acme/shop/jobs request reply=0 reply_ttl=1h; }
location = /day  { queues_enqueue acme/shop/jobs request reply=0 reply_ttl=24h; }
END
}

for my $writer_version (qw/release current/) {
    my $site = NgxQueues::Release->new(redis => { aof => 1, clock => 1 }, start => 0,
                                       %features);
    my $current = $site->current(start => 0);
    my ($writer, $reader) = $writer_version eq 'release' ? ($site->server, $current)
                                                         : ($current, $site->server);
    my %checks;
    my $run_checks = sub {
        my ($node, $phase, $description) = @_;

        $site->route_to($node);
        subtest("$_ of the $writer_version node, $description", $checks{$_}[$phase])
            for grep { $checks{$_}[$phase] } sort keys %checks;
    };

    $writer->start;
    $site->route_to($writer);
    $checks{$_} = [$scenarios{$_}->($site)] for sort keys %scenarios;
    $writer->quit;

    $writer->redis->restart;
    $reader->start;
    $run_checks->($reader, 0, 'on the other version');

    $writer->start;
    $run_checks->($writer, 0, 'side by side');

    # nginx's timers do not follow the clock, so no node runs while it jumps.

    $_->quit for $writer, $reader;
    $writer->redis->advance(2 * $HOUR);
    $reader->start;
    $run_checks->($reader, 1, 'when due');

    if (release_at_least('0.5.0')) {
        $reader->quit;
        $writer->redis->advance(365 * $DAY);
        $reader->start;
        $run_checks->($reader, 2, 'a year later');
    }

    $_->finish for $current, $site;
}

done_testing;
