package Spool;

# queues_spool: webhooks of 2 KB while Redis is down, and their replay.

use strict;
use warnings;

use IO::Select;
use List::Util 'sum';
use POSIX ();
use Socket qw/AF_UNIX SOCK_STREAM SHUT_WR/;
use Time::HiRes qw/sleep time/;

use NgxQueues::Process 'slurp';
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::Wait;

use Bench;
use Figures;

my $WEBHOOKS = $ENV{BENCH_SPOOLED} || 100_000;
my $TENTH = int($WEBHOOKS / 10);
my $PADDING = Bench::varied_json(2034);

sub with_server {
    my ($code) = @_;

    my $server = NgxQueues::Spool->new(workers => 1, log_level => 'warn',
        redis => { Bench::synced_redis() }, accept => Bench::RISKS,
        parameters => 'max_size=100g', timeout => '5s',
        http => 'queues_push off; keepalive_requests 1000000000;', server => <<'END');
access_log off;

location = /site { return 200; }
END

    return Bench::on($server, $code);
}

sub declared { return NgxQueues::Queue->existing(server(), 'acme/shop', $_[0]) }

# The body has the connection's number, which is the FIFO group, and a serial number.

sub webhook {
    my ($location) = @_;

    return Bench::file(Bench::post_text("/$location" . '?g=@@@@', '@@@@ ######## ' . $PADDING));
}

sub probe_site {
    my ($parent) = @_;

    my $client = server()->client;
    my @times;

    while (!@times || !IO::Select->new($parent)->can_read(0.01)) {
        my $begin = time;

        return if $client->get('/site')->{status} != 200;
        push @times, 1000 * (time - $begin);
    }

    @times = sort { $a <=> $b } @times;

    return syswrite $parent, sprintf 'p50 %.1f ms; p99 %.1f ms; max %.1f ms',
                                     map { $times[$_ * $#times] } 0.5, 0.99, 1;
}

# The latency of "return 200" on the same worker while the code runs.

sub site_latency {
    my ($code) = @_;

    socketpair my $child, my $parent, AF_UNIX, SOCK_STREAM, 0 or die "socketpair: $!\n";

    my $pid = fork // die "fork: $!\n";

    if (!$pid) {
        close $child;
        POSIX::_exit(eval { probe_site($parent) } ? 0 : 1);
    }

    close $parent;
    $code->();
    shutdown $child, SHUT_WR;
    waitpid $pid, 0;

    return readline($child) // die "another site did not respond\n";
}

sub outcomes { return server()->metrics->value(qq/queues_spool_outcomes_total{outcome="$_[0]"}/) }

# The rate is that of all tenths, and the CPU time that of the last.

sub fill_spool {
    my ($name, $tenths) = @_;

    my @runs = map {
        load('blast', c => connections(), n => $TENTH, i => $_ * $TENTH, r => webhook($name))
    } 0 .. $tenths - 1;

    die "a webhook was not spooled\n" if server()->unsent($name) != $tenths * $TENTH;

    return { %{ $runs[-1] }, redis => 0,
             rate => $tenths * $TENTH / sum(map { $_->{seconds} } @runs) };
}

# The rate is that of the first replay. The CPU time includes the second, which deletes the files.

sub replay {
    my ($name, $count) = @_;

    my $seconds;
    my $progress = sub { sleep 0.05; outcomes('replayed') };
    my $waiting = sub { sleep 0.5; server()->requests($name) };

    redis()->start;

    my $cpu = spent(sub {
        wait_for { outcomes('replayed') } 60 or die "the replay does not start\n";

        my $begin = time;

        wait_with_progress { outcomes('replayed') >= $count } $progress, 60
            or die "the replay has stalled\n";
        $seconds = time - $begin;

        wait_with_progress { $waiting->() == 0 } $waiting, 60 or die "files remain\n";
    });

    return { %$cpu, answers => $count, rate => $count / $seconds };
}

sub verify {
    my ($queue, $count) = @_;

    my (%seen, %previous);

    while (my @messages = $queue->receive(maxMessages => 10)) {
        for my $message (@messages) {
            my ($group, $serial) = $message->{body} =~ /^(\d+) (\d+) \Q$PADDING\E\z/
                or die "a webhook is damaged\n";

            die "webhook $serial arrived twice\n" if $seen{$serial}++;
            die "webhook $serial arrived after $previous{$group}\n"
                if $queue->name eq 'fifo' && $serial < ($previous{$group} // 0);

            $previous{$group} = $serial;
        }

        $queue->ack(@messages);
    }

    return keys %seen == $count || die keys(%seen) . " of $count webhooks arrived\n";
}

sub measure_outage {
    my ($name, $tenths) = @_;

    my $queue = declared($name);
    my ($worker) = server()->worker_pids;
    my %run = (count => $tenths * $TENTH, file_system => file_system());

    redis()->shutdown;

    $run{site}{spool} = site_latency(sub { $run{spool} = fill_spool($name, $tenths) });
    $run{site}{replay} = site_latency(sub { $run{replay} = replay($name, $run{count}) });

    my ($kib) = slurp("/proc/$worker/status") =~ /^VmHWM:\s+(\d+)/m
        or die "the worker has exited\n";

    verify($queue, $run{count});

    return { %run, megabytes => $kib * 1024 / 1e6 };
}

sub file_system {
    open my $df, '-|', qw/df --output=fstype/, server()->dir or die "df: $!\n";

    my $type = (<$df>)[-1] =~ s/\s+//gr;

    close $df or die "df failed\n";

    return $type;
}

sub outage {
    my ($name, $kind) = @_;

    my $small = with_server(sub { measure_outage($name, 1) });
    my $large = with_server(sub { measure_outage($name, 10) });

    for my $step (qw/spool replay/) {
        for my $run ($small, $large) {
            my $rate = $run->{$step}{rate};
            my $speedup = $rate / $run->{spool}{rate};

            row("$kind: $step $run->{count} webhooks", rate => $rate,
                cpu => [cpu_of($run->{$step})], values => [
                    $step eq 'spool'
                        ? ["on $run->{file_system}", $rate >= 1000, '>= 1000/s']
                        : [sprintf('%.1fx rate of spooling', $speedup), $speedup >= 2, '>= 2'],
                    $run == $large
                        ? share(ratio('', $large->{$step}, $small->{$step}), 'row above', 2) : ()]);
        }

        row("$kind: another site " . ($step eq 'spool' ? 'while spooling' : 'during the replay'),
            values => [[$large->{site}{$step}]]);
    }

    return row("$kind: worker memory", values => [
        [sprintf('peak RSS %.0f MB', $large->{megabytes}), $large->{megabytes} < 64, '< 64']]);
}

sub parts {
    return (spoolstandard => sub { outage(inbox => 'Standard') },
            spoolfifo => sub { outage(fifo => 'FIFO') });
}

1;
