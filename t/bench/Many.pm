package Many;

# The lines of many receives that wait.

use strict;
use warnings;

use Bench;
use Figures;

use constant {
    QUEUES => 10_000,
    QUIET => 3,                 # seconds: at most one periodic maintenance call
};


# Receives at rest, and connections that have sent half of their header: two
# fresh workers.

sub parked {
    queues(QUEUES);

    my ($path, $body) = ('w@@@@/messages/receive',
                         { maxMessages => 1, waitSeconds => 20 });
    my $whole = request('p', $path, $body);
    my $half = Bench::file(substr NgxQueues::Process::slurp($whole), 0, 150);

    my ($half_size) = at_rest($half);
    my ($whole_size, $early, $calls) = at_rest($whole);
    my $more = $whole_size - $half_size;

    row('Baseline: memory per open request', values => [
        [sprintf('%.0f bytes', $half_size), undef, '']]);
    row('Added cost per waiting long poll', values => [
        [sprintf('%.0f bytes', $more), $more < 2048, '< 2048'],
        ["$calls Redis calls for all in " . QUIET . ' s', $calls <= 1, '<= 1']]);

    note("$early of " . QUEUES . ' receives did not wait.') if $early;
}

# bytes for each connection, answers that came, function calls meanwhile

sub at_rest {
    my ($file) = @_;

    workers(1);
    load('blast', c => 1, n => 20,
         r => request('p', 'w0000/messages/receive', {}));

    my $before = dirty();
    my $run = load_start('park', c => QUEUES, r => $file);
    my $size = (dirty() - $before) / QUEUES;

    # due work looks once, a second after a use of the project

    sleep 2;

    my $old = commands();
    sleep QUIET;
    my $new = commands();

    my $end = load_stop($run);

    return ($size, $end->{early}, $new->{fcall} - $old->{fcall});
}


sub wake {
    queues(QUEUES);

    my $receive = request('p', 'w@@@@/messages/receive',
                          { maxMessages => 1, waitSeconds => 20 });
    my $send = request('p', 'w@@@@/messages', one());

    my @runs = map { load('wake', c => QUEUES, r => $receive, a => $send) }
        1 .. rounds;

    my ($p50, $p99, $max) = map {
        my $name = $_;
        median(map { $_->{$name} } @runs)
    } qw/p50 p99 max/;

    row('Send to response, ' . QUEUES . ' long polls', values => [
        [sprintf('p50 %.3f ms', $p50), $p50 < 1, 'p50 < 1 ms'],
        [sprintf('p99 %.3f ms', $p99), $p99 < 5, 'p99 < 5 ms'],
        [sprintf('max %.3f ms', $max), undef, '']]);
}

1;
