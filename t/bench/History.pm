package History;

# What sampling costs Redis, and how much memory the histories take.

use strict;
use warnings;

use List::Util qw/max sum/;

use NgxQueues::Functions;

use Figures;

use constant {
    QUEUES => 10_000,
    MINUTES => 10,              # one of them moves points between fields
    TARGET_PERCENT => 2,
    TARGET_MS => 10,
};


# Redis's CPU time.  Its main thread has a clock that is exact while it runs.

sub cpu_ms {
    return 1000 * sum($r->call('INFO', 'cpu') =~ /^used_cpu_\w+_main_thread:([\d.]+)/mg);
}

sub maintain { return f('maintain', 'worker', 10, 1, $_[0])->[1] }

# Each minute, a queue gets two messages, and one is acknowledged.

sub traffic {
    my ($queue) = @_;

    my @bodies = ('x' x 200) x 2;

    $queue->{is_fifo} ? put_fifo($queue->{id}, 'group', @bodies)
                      : put($queue->{id}, '', @bodies);

    my (undef, $message) = ($queue->{is_fifo} ? \&take_fifo : \&take)->($queue->{id}, 1, 600);

    ack($queue->{id}, 1, ref $message eq 'HASH' ? $message->{id} : $message->[0],
        token());

    return;
}

# Runs the next minute's pass in each project.  Returns the ms of each call.

sub pass {
    my (@roots) = @_;

    my @calls;

    advance(60 - now_s() % 60);

    for my $project (@roots) {
        my $next;

        $root = $project;

        do {
            my $before = cpu_ms();

            $next = maintain(0);
            push @calls, cpu_ms() - $before;
        } while ($next >= 0 && $next <= 10);
    }

    return @calls;
}

# Gives every queue a copy of a history that 7 days of traffic have filled.

sub fill_histories {
    my (@queues) = @_;

    $root = 'ngxq:{o/model}';

    my $model = create('model', ret => 1209600);

    for my $minutes ((60) x 168, (1) x 180) {
        put($model, '', ('x') x 200);
        maintain(1);
        advance(60 * ($minutes - 1));
        pass($root);
    }

    my $key = "$root:hs:$model";

    $r->call('COPY', $key, "$_->{root}:hs:$_->{id}") for @queues;

    return $r->call('MEMORY', 'USAGE', $key, 'SAMPLES', 0) // die "no history to copy\n";
}

sub measure {
    my ($projects) = @_;

    my @roots = map { "ngxq:{o/p$_}" } 1 .. $projects;
    my (@queues, @calls);

    $r->call('FLUSHALL');

    for my $number (1 .. QUEUES) {
        $root = $roots[$number % $projects];

        my $is_fifo = $number % 4 == 0;

        push @queues, { root => $root, is_fifo => $is_fifo, id => create(
            "q$number", ret => 1209600, kind => $is_fifo ? 'fifo' : 'standard') };
    }

    my $bytes = fill_histories(@queues);

    for my $minute (1 .. MINUTES) {
        for my $queue (@queues) {
            $root = $queue->{root};

            traffic($queue);
            maintain(1) if $minute == 1;
        }

        push @calls, pass(@roots);
    }

    $root = $queues[-1]{root};

    named('queue_history', "q$queues[-1]{id}", 60)->{points}[-1]{sent} == 2
        or die "the last queue was not sampled\n";

    my $percent = sum(@calls) / (MINUTES * 60_000) * 100;

    row('Sample ' . QUEUES . " queues, $projects project" . ($projects > 1 ? 's' : ''),
        values => [
            [sprintf('%.2f%% of a Redis core', $percent),
             $percent <= TARGET_PERCENT, '<= ' . TARGET_PERCENT],
            [sprintf('longest call %.1f ms', max(@calls)),
             max(@calls) <= TARGET_MS, '<= ' . TARGET_MS],
            ["$bytes bytes per history"]]);

    return;
}

sub lines {
    NgxQueues::Functions::start(nice => 0);
    measure($_) for 1, QUEUES;

    return;
}

1;
