package Limits;

# What limits add to a send, and how long measuring memory blocks Redis.

use strict;
use warnings;

use List::Util qw/max sum/;
use Time::HiRes qw/sleep/;

use Bench;
use Fifo;
use Figures;
use Queen;

use constant {
    QUEUES => 10_000,
    SENDS => 20_000,            # of a round
    TARGET_MS => 20,
};


sub sends {
    my $baseline = $ENV{BENCH_BASELINE_MODULE};
    my @cases = (
        { name => 'without limits', target => 1.02 },
        { name => 'with both limits', target => 1.15,
          settings => { maxBacklog => 100 * SENDS },
          limit => 'queues_project_limit o/p memory=1g queues=100;' },
    );

    unshift @cases, { name => 'baseline build', module => $baseline }
        if $baseline;

    for my $case (@cases) {
        $case->{server} = Bench::instance($case->{module} // $ENV{MODULE});

        Bench::on($case->{server}, sub {
            Bench::configure(http => 'queues_push off; ' . ($case->{limit} // ''));
            queue('limited', %{ $case->{settings} // {} });
            Bench::pin(server()->worker_pids, redis()->pid);
        });
    }

    local $Bench::pin_client = 1;

    for my $round (1 .. 10 * rounds) {
        for my $case ($round % 2 ? @cases : reverse @cases) {
            Bench::on($case->{server}, sub {
                push @{ $case->{runs} }, fill('limited', SENDS, message => one());
                purge('limited');
                used_memory();
            });
        }
    }

    for my $case (@cases) {
        my $runs = $case->{runs};
        my $ratio = median(map { ratio('', $runs->[$_], $cases[0]{runs}[$_]) }
                           0 .. $#$runs);

        row("Send 1, $case->{name}", numbers(1, '', @$runs), values => [
            $case == $cases[0] ? () : share($ratio, 'first row', $case->{target})
        ]);
        Bench::stop_instance($case->{server});
    }

    return;
}


# Times each step of a pass.  nginx is stopped meanwhile, so that it runs none.

sub blocking {
    my ($workload, $project) = @_;

    my $root = "ngxq:{o/$project}";
    my $redis = redis()->client;
    my ($library) = map { $_->[1] } @{ $redis->call('FUNCTION', 'LIST') };
    my ($schedstat, @steps) = ('/proc/' . redis()->pid . '/schedstat');
    my $cpu_ms = sub {
        return (split ' ', NgxQueues::Process::slurp($schedstat))[0] / 1e6;
    };

    kill 'STOP', server()->worker_pids;
    sleep 1;
    $redis->call('UNLINK', "$root:u");

    do {
        my $before = $cpu_ms->();

        $redis->call('FCALL', "${library}_metrics_queues", 1, $root, '', 0);
        sleep 0.01;             # the kernel accounts when Redis sleeps
        push @steps, $cpu_ms->() - $before;
    } while ($redis->call('HEXISTS', "$root:u", 'pass'));

    kill 'CONT', server()->worker_pids;

    my $bytes = $redis->call('HGET', "$root:u", 'bytes')
        or die "$workload: not measured\n";

    row($workload, values => [
        [sprintf('longest call %.1f ms', max(@steps)), max(@steps) <= TARGET_MS,
         '<= ' . TARGET_MS],
        [sprintf '%.0f ms in all', sum(@steps)],
        [sprintf '%.0f MB of %.0f MB used', $bytes / 1e6, used_memory() / 1e6]]);

    return;
}


sub measurement {
    my $n = backlog;
    my %fill = (
        'a standard queue' => sub { fill(queue('large'), $n / 10) },
        'a FIFO queue' =>
            sub { Fifo::fill_groups(Fifo::fifo('large'), $n / 10, 1000) },
        'a log' => sub {
            Queen::put('large', $n / 100, Queen::items('large', 100), 1000, 1);
        },
        queues => sub {
            queues(QUEUES);
            load('blast', c => connections, n => QUEUES, g => QUEUES,
                 r => request('p', 'w%%%%/messages', one()));
        },
    );

    for my $kind (sort keys %fill) {
        alone(1, sub {
            $fill{$kind}->();
            blocking($kind eq 'queues' ? 'Measure ' . QUEUES . ' queues'
                                       : "Measure $kind of $n messages",
                     $kind eq 'a log' ? 'queen' : 'p');
        });
    }

    return;
}

1;
