package PushLate;

# The lines of push that are about time, and about what costs nothing: how
# soon a message is delivered, also beside an endpoint that hangs, and 10,000
# subscriptions at rest.

use strict;
use warnings;

use Time::HiRes qw/sleep/;

use NgxQueues::Process 'temp_dir';
use NgxQueues::Wait;

use Soak::Journal 'now';
use Soak::Sink;

use Bench;
use Figures;
use Push qw/HOST PATH begin endpoint tls_files subscribe call state/;

use constant {
    WAKES => 500,
    GOOD => 100,                # subscriptions beside the one that hangs
    PACE => 0.002,              # seconds from one send to the next
    SECONDS => 4,               # of a measurement
    ROUNDS => 3,
    SUBSCRIPTIONS => 10_000,
    PROJECTS => 100,
    QUIET => 60,                # seconds: includes exactly one history pass
};


my $connection;                 # of post()


# from before a send is written until the whole delivery has come, one at a time

sub wake {
    my ($sink, $journals) = sink();

    fresh([$sink->port]);

    my $queue = queue('pushwake');
    my ($id) = subscribe($queue, 'https://' . HOST . ':' . $sink->port . '/w');
    my %sent;

    for (['kept', 200], ['new', 'close']) {
        my ($name, $answer) = @$_;

        $sink->answer('/w', $answer);

        for my $n (1 .. WAKES) {
            post($queue, "$name-$n", \%sent);
            sleep 0.01 + rand 0.01;
        }
    }

    drained($queue, $id);
    call(DELETE => "/$id", undef, 204);
    $sink->stop;

    my $late = lateness(\%sent, $journals);

    for (['kept', 'Send to delivery, reused connection'],
         ['new', 'Send to delivery, new connection'])
    {
        my ($name, $what) = @$_;
        my @ms = map { $late->{$_} } grep { /^$name-/ } keys %$late;

        row($what, values => [
            map { [sprintf('p%d %.3f ms', $_, percentile($_, @ms)), undef, ''] }
                50, 99 ]);
    }
}

# begin() of these lines: the kept connection was the last worker's

sub fresh {
    undef $connection;
    begin(@_);
}

sub sink {
    my $dir = temp_dir();
    my $sink = Soak::Sink->new(files => tls_files(), journals => $dir,
                               name => 'sink', buffered => 1);

    return ($sink, $dir);
}

# a message over a connection that is kept: nothing but the write is between the
# clock and the server

sub post {
    my ($queue, $key, $sent) = @_;

    $connection ||= client()->connect;

    my $text = qq({"body":"$key:) . substr(Bench::BODY, 0, 199 - length $key)
               . '"}';
    my $request = Bench::post_text(Bench::API . "/p/queues/$queue/messages",
                                   $text);

    $sent->{$key} = now();
    $connection->write($request);

    my $r = $connection->response;

    die 'send: ', $r->{error} // "$r->{status} $r->{body}", "\n"
        if $r->{status} != 201;
}

sub drained {
    my ($queue, $id) = @_;

    wait_for { Push::emptied($queue) } 20
        or die "timed out waiting for deliveries: ", state($id);
}

# key => ms, of first deliveries

sub lateness {
    my ($sent, $journals) = @_;

    my %late;

    for my $r (Soak::Journal::load($journals)) {
        for (@{ $r->{items} }) {
            my ($key) = split /:/;
            my $ms = 1000 * ($r->{begin} - ($sent->{$key} // next));

            $late{$key} = $ms if !defined $late{$key} || $ms < $late{$key};
        }
    }

    my @missing = grep { !exists $late{$_} } keys %$sent;

    die "not delivered: @missing\n" if @missing;

    return \%late;
}


# subscriptions with steady traffic, alone and beside such as hang

sub fair { alone(1, \&beside_hanging) }

sub beside_hanging {
    my ($sink, $journals) = sink();
    my $hang = endpoint()->{port};

    fresh([$sink->port, $hang]);

    my @good = map { queue("fair-$_") } 1 .. GOOD;
    my @ids = map {
        (subscribe($_, 'https://' . HOST . ':' . $sink->port . "/$_"))[0]
    } @good;
    my @bad = map { queue("hang-$_") } 1 .. 3;
    my (%sent, @most);

    fill($_, 500) for @bad;

    traffic('warm', 1, \@good, \%sent);

    for my $round (1 .. ROUNDS) {
        for my $n (0, 1, 3) {
            my @hang = map {
                (subscribe($_, 'https://' . HOST . ":$hang/hang/$_",
                           timeout => 3, maxConcurrency => 100))[0]
            } @bad[0 .. $n - 1];

            my $most = traffic("$n-$round", SECONDS, \@good, \%sent, @hang);

            push @{ $most[$n] }, $most;

            call(DELETE => "/$_", undef, 204) for @hang;
            sleep 3.5 if $n;
        }
    }

    drained($good[$_], $ids[$_]) for 0 .. $#good;
    call(DELETE => "/$_", undef, 204) for @ids;
    purge(@bad);
    $sink->stop;

    my $late = lateness(\%sent, $journals);
    my @first_on_connection = map { $_->{items}[0] }
                              grep { $_->{nth} == 1 } Soak::Journal::load($journals);
    my $delays_of = sub { my ($prefix) = @_; @$late{ grep { /^$prefix-/ } keys %$late } };
    my $alone;

    for my $n (0, 1, 3) {
        my @ms = $delays_of->($n);

        # One stall would set the p99 of all rounds together. It shows in the maximum.
        my $p99 = median(map { percentile(99, $delays_of->("$n-$_")) } 1 .. ROUNDS);

        $alone //= $p99;
        row($n ? "Same, plus $n with a hanging endpoint"
            : 'Send to delivery, ' . GOOD . ' subscriptions', values => [
            [sprintf('p50 %.3f ms', percentile(50, @ms)), undef, ''],
            [sprintf('p99 %.3f ms', $p99),
             $n ? ($p99 <= 1.5 * $alone, sprintf 'p99 <= %.3f ms', 1.5 * $alone)
                : (undef, '')],
            [sprintf('max %.3f ms', percentile(100, @ms)), undef, ''],
            ['new connections: ' . grep { /^$n-/ } @first_on_connection],
            $n ? [sprintf('up to %d hung', median(@{ $most[$n] })), undef, '']
               : (),
        ]);
    }
}

# a send each PACE seconds, to one queue after the other; how many deliveries of
# the others were open at most

my $traffic = 0;

sub traffic {
    my ($name, $seconds, $queues, $sent, @hang) = @_;

    my $begin = now();
    my $redis = redis()->client;
    my $n = 0;
    my $most = 0;

    while (now() < $begin + $seconds) {
        post($queues->[$n++ % @$queues], "$name-" . ++$traffic, $sent);

        if (@hang && $n % 200 == 0) {
            my $open = 0;

            $open += $redis->call('ZCARD', 'ngxq:{o/p}:pd:' . s/^qsb_//r)
                for @hang;
            $most = $open if $open > $most;
        }

        my $rest = $begin + $n * PACE - now();

        sleep $rest if $rest > 0;
    }

    return $most;
}


# 10,000 subscriptions, none of which has anything to do

sub idle { alone(1, \&idle_subscriptions) }
sub idle_projects { alone(8, \&idle_in_projects) }

sub idle_subscriptions {
    queues(SUBSCRIPTIONS);
    fresh([endpoint()->{port}]);

    # a first delivery, so that all is there that one needs

    my $first = queue('idle');
    my ($id) = subscribe($first, 'https://' . HOST . ':' . endpoint()->{port}
                                 . '/');

    post($first, 'idle', {});
    drained($first, $id);

    my ($dirty, $memory) = (dirty(), used_memory());

    load('blast', c => connections, n => SUBSCRIPTIONS,
         r => Bench::file(Bench::post_text(PATH, {
             queueId => 'w####',
             target => { url => 'https://' . HOST . ':' . endpoint()->{port}
                                . '/' },
         })));

    my $redis = redis()->client;

    wait_for { !$redis->call(qw/SCARD ngxq:{o\/p}:pf/) } 60
        or die "timed out waiting for the worker to claim subscriptions\n";

    sleep 5;

    my $bytes = (dirty() - $dirty) / SUBSCRIPTIONS;
    my $in_redis = (used_memory() - $memory) / SUBSCRIPTIONS;

    my ($calls, @cpu) = quiet_minute();

    row(SUBSCRIPTIONS . ' idle subscriptions', values => [
        [sprintf('%.0f bytes each in nginx', $bytes), undef, ''],
        [sprintf('%.0f bytes each in Redis', $in_redis), undef, ''],
        [sprintf('%.1f Redis calls/s', $calls), $calls < 10, '< 10 calls/s'],
        @cpu,
    ]);
}

# Returns the Redis calls per second, and values for row() with the CPU time.

sub quiet_minute {
    my $before = commands()->{fcall};
    my $spent = spent(sub { sleep QUIET });

    return ((commands()->{fcall} - $before) / QUIET,
            [sprintf 'nginx CPU %.2f%%', 100 * $spent->{nginx} / QUIET],
            [sprintf 'Redis CPU %.2f%%', 100 * $spent->{redis} / QUIET]);
}

sub create {
    my ($path, $body) = @_;

    my $r = client()->post(Bench::API . "/$path", $body);

    die "$path: $r->{status} $r->{body}\n" if $r->{status} != 201;
}

# A worker renews a lease for each project in which it owns a subscription.

sub idle_in_projects {
    my $port = NgxQueues::Process::free_port();

    begin([$port]);

    for my $project (1 .. PROJECTS) {
        create("p$project/queues", { name => "q$_" }) for 1 .. 8;
        create("p$project/subscriptions", { queueId => "q$_",
            target => { url => 'https://' . HOST . ":$port/" } }) for 1 .. 8;
    }

    for my $n (1 .. PROJECTS) {
        wait_for { !redis()->command('SCARD', "ngxq:{o/p$n}:pf") } 60
            or die "timed out waiting for workers to claim subscriptions\n";
    }

    sleep 25;               # the workers even out their shares

    my ($calls, @cpu) = quiet_minute();

    row(PROJECTS . ' projects of 8 idle subscriptions, 8 workers', values => [
        [sprintf('%.1f Redis calls/s', $calls), $calls <= 51,
         '<= 51 calls/s'], @cpu]);
}

1;
