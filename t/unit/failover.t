#!/usr/bin/perl

# Searches a model of Sentinel's and Cluster's failover for histories in which
# the default or "queues_redis_replicas all" confirms a send that is then lost.
# The model is in t/unit/failover. NGX_QUEUES_ROUNDS sets the number of histories
# per setup.
#
# The model has one failover, and finds only some of the losses in
# the table in docs/operate/availability.md#losses-that-replicas-do-not-prevent.
# t/soak/loss counts the losses of real servers.

use strict;
use warnings;

use File::Basename 'basename';
use Test::More;

use NgxQueues::Compile qw/compile compile_all no_headers temp_path/;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Seed;

plan(skip_all => no_headers()) if no_headers();

my $top = $NgxQueues::Compile::top;
my $sources = "$top/src/redis/durability";
my @flags = ('-O2', '-fno-sanitize=all', "-I$sources");

# The losses that remain, and their rows in the manual.

my %documented = (
    stale_replica => 'Redis promotes a replica that nginx had stopped waiting for',
    unseen_leader => 'The node does not see the sentinel that leads a failover',
    unlisted      => 'Unlisted sentinels elect a primary',
    same_address  => 'A new replica takes the address of a promoted one',
    new_worker    => 'A worker starts in the first seconds of a partition',
);

# Each of these removes one safeguard: the file, its text, and the replacement.
# Further arguments are those of the search.

my %faults = (
    'the quorum is ignored' =>
        [verdict => 'verdict->total - half >= verdict->quorum', '0'],
    'any replica stands in for a missing one' =>
        [replicas => 'replicas->replaceable && ', ''],
    'a new worker needs no confirmation' =>
        [verdict => 'undisputed && ', ''],
    'the replicas that acknowledged are only counted' =>
        [confirm => '|| listing == NULL', '|| listing'],
    'a replica alone ends the pause after a fence' =>
        [verdict => '&& verdict->calls == NGX_QUEUES_REDIS_GATE_CLOSED', '&& 0'],
    'a send is confirmed by a replica that is one write behind' =>
        [confirm => '.offset >= offset', '.offset >= offset - 1'],
    'a sentinel that was reset has seen the primary' =>
        [testimony => 'report->ping_age <= 0', '1'],
    'every replica counts as retired' =>
        [verdict => '!replica->retired;', '0;', 'clusters'],
    'a witness need not hear the primary' =>
        [worker => 'is_published && reaches(m, PRIMARY, host)', '1', 'clusters'],
);

my %objects = map { $_ => temp_path(basename($_) . '.o') }
    glob("$top/t/unit/failover/*.c"),
    map { "$sources/ngx_queues_redis_$_.c" } qw/verdict confirm replicas testimony/;

my @failed = grep { !$_ }
    compile_all(map { [@flags, '-c', $_, '-o', $objects{$_}] } keys %objects);

BAIL_OUT('the model does not compile') if @failed;

sub build {
    my (@inputs) = @_;

    my $program = temp_path('search');

    compile(@flags, @inputs, '-o', $program) or die "cannot build $program\n";

    return $program;
}

# Returns the counts by name, and the history that the program printed.

sub search {
    my ($program, @arguments) = @_;

    open my $pipe, '-|', $program, @arguments or die "$program: $!\n";

    my $output = do { local $/ = undef; <$pipe> };

    close $pipe or die "$program failed\n";

    return { $output =~ /^(\w+) (\d+)$/mg }, join '', $output =~ /^# (.*\n)/mg;
}

my @SETTINGS = qw/default all/;
my $sound = build(values %objects);

for my $setting (@SETTINGS) {
    my ($counts, $history) = search($sound, $setting,
                                    $ENV{NGX_QUEUES_ROUNDS} // 1000);

    note(join ', ', $setting, map { "$_ $counts->{$_}" } sort keys %$counts);

    cmp_ok($counts->{no_loss}, '>', $counts->{no_failover} / 4,
           "$setting: many histories end with a failover");
    is($counts->{unexplained}, 0, "$setting: no other loss is found")
        or diag($history);
    is($counts->{stuck}, 0, "$setting: sends resume after the faults")
        or diag($history);

    is($counts->{pause_added}, 0, "$setting: a new replica fails no send");
    cmp_ok($counts->{"pause_$_"}, '<=', 5000,
           "$setting: 5 s after a replica is $_, sends resume")
        for qw/killed replaced hung/;
    is($counts->{"failed_$_"}, 0, "$setting: no send fails if a replica is $_")
        for qw/killed replaced hung/;
}

my $manual = slurp("$top/docs/operate/availability.md");

like($manual, qr/^\| \Q$documented{$_}\E/m, "the manual lists $_")
    for sort keys %documented;

for my $name (sort keys %faults) {
    my ($file, $text, $replacement, @arguments) = @{ $faults{$name} };
    my ($source) = grep { m{[/_]$file\.c\z} } keys %objects;
    my $code = slurp($source);

    $code =~ s/\Q$text\E/$replacement/ or die "$source lacks \"$text\"\n";
    spurt(temp_path('faulty.c'), $code);

    my @others = map { $objects{$_} } grep { $_ ne $source } keys %objects;
    my $faulty = build('-w', "-I$top/t/unit/failover", temp_path('faulty.c'), @others);

    for my $setting (@SETTINGS) {
        my ($found) = search($faulty, $setting, 20_000, 'first', @arguments);

        is($found->{unexplained}, 1, "$setting: a loss is found if $name");
    }
}

done_testing;
