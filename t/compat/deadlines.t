#!/usr/bin/perl

# A deadline that one version stores holds after a Redis restart, with both
# versions running. When it has passed, the other version acts on it alone.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Messages qw/bodies send_all/;
use NgxQueues::Queue;
use NgxQueues::Release 'release_at_least';
use NgxQueues::Wait;

plan skip_all => 'the release lacks these features' if !release_at_least('0.3.0');

my $HOUR = 3600;

# A scenario stores state, and returns checks for before and after its deadline,
# which is at most two hours away.

my %scenarios;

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

    $queue->send({ body => 'at', deliverAt => strftime('%FT%TZ', gmtime(time + $HOUR)) },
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

for my $writer_version (qw/release current/) {
    my $site = NgxQueues::Release->new(redis => { aof => 1, clock => 1 }, start => 0);
    my $current = $site->current(start => 0);
    my ($writer, $reader) = $writer_version eq 'release' ? ($site->server, $current)
                                                         : ($current, $site->server);
    my %checks;
    my $run_checks = sub {
        my ($node, $phase, $description) = @_;

        $site->route_to($node);
        subtest("$_ of the $writer_version node, $description", $checks{$_}[$phase])
            for sort keys %checks;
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

    $_->finish for $current, $site;
}

done_testing;
