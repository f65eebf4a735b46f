package JobPackageSetup;

# A JobSetup whose worker has its own process, so that its CPU can be measured
# alone. run() also returns "worker", in µs, and the HTTP "requests".

use strict;
use warnings;

use parent 'JobSetup';

use NgxQueues::Process 'children';
use NgxQueues::Toolchains 'python_env';

use Bench ();

sub python { return $ENV{CELERY_PYTHON} // python_env('t/bench') }

sub celery_version {
    open my $out, '-|', python(), '-c', 'import celery; print(celery.__version__)'
        or die "python: $!\n";
    chomp(my $version = <$out>);
    close $out;

    return $version;
}

sub program {
    my ($self) = @_;

    return $self->SUPER::program if $self->{name} !~ /python|celery/;
    return python(), '-B', "$NgxQueues::Process::top/t/bench/jobs.py";
}

# The packages create their own queue.

sub start_clients {
    my ($self, %settings) = @_;

    @$self{qw/pid to from/} = $self->start_client('jobs', %settings, consumers => 0);
    @$self{qw/worker to_worker from_worker/} =
        $self->start_client('jobs', %settings, producers => 0);

    return;
}

sub wait_for_jobs {
    my ($self, $jobs) = @_;

    $jobs -= $self->read_from($self->{from_worker}) =~ tr/\0// while $jobs > 0;

    return $self->SUPER::wait_for_jobs;
}

sub process_tree {
    my ($pid) = @_;

    return $pid, map { process_tree($_) } children($pid);
}

sub counters {
    my ($self) = @_;

    my $counters = $self->SUPER::counters;

    $counters->{worker} = 1e6 * Bench::cpu_time(process_tree($self->{worker}));
    $counters->{all} += $counters->{worker};

    if (my $nginx = $self->{nginx}) {
        my ($requests) = $nginx->client->get('/status')->{body} =~ /^ \d+ \d+ (\d+)/m;

        $counters->{requests} = $requests - ++$self->{status_requests};
    }

    return $counters;
}

sub DESTROY {
    my ($self) = @_;

    local ($?, $@, $!);

    if ($self->{worker}) {
        kill KILL => process_tree($self->{worker});
        waitpid $self->{worker}, 0;
    }

    return $self->SUPER::DESTROY;
}

1;
