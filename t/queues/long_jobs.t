#!/usr/bin/perl

# Tenants of a fair queue share its workers, however long their jobs take.

use strict;
use warnings;

use List::Util qw/max min/;
use Test::More;

use NgxQueues::Queue;
use NgxQueues::Server;

my $WORKERS = 8;

my $server = NgxQueues::Server->new(redis => { clock => 1 });

sub tenant_of { return $_[0]{attributes}{'ezgh.groupId'} }

# Each kind of jobs is [tenant, count, seconds]. Workers take up to $batch jobs per receive, and
# stop once the last kind is done. Returns the seconds that it took, and the most jobs that ran.

sub run_workers {
    my ($batch, @kinds) = @_;

    my $queue = NgxQueues::Queue->new($server, fairGroups => \1, visibilityTimeoutSeconds => 3600);
    my ($tenant, $unfinished) = @{ $kinds[-1] };
    my ($now, $most, @running) = (0, 0);

    $queue->send(({ groupId => $_->[0], body => "$_->[2]" }) x $_->[1]) for @kinds;

    while ($unfinished) {
        while (@running < $WORKERS) {
            my @jobs = $queue->receive(maxMessages => min($batch, $WORKERS - @running)) or last;

            push @running, map { +{ %$_, ends => $now + $_->{body} } } @jobs;
        }

        my $next = min(map { $_->{ends} } @running);
        my @done = grep { $_->{ends} == $next } @running;

        $server->redis->advance($next - $now);
        ($now, $most) = ($next, max($most, scalar @running));
        $queue->ack(@done);
        $unfinished -= grep { tenant_of($_) eq $tenant } @done;
        @running = grep { $_->{ends} > $now } @running;
    }

    return ($now, $most);
}

for my $batch (1, $WORKERS) {
    subtest "receives of up to $batch" => sub {
        is((run_workers($batch, [long => 40, 1200], [short => 40, 5]))[0], 40 * 5 / 4,
           'short jobs keep half of the workers beside long ones');
        is((run_workers($batch, (map { [$_ => 20, 1200] } qw/a b c/), [short => 20, 5]))[0], 20 * 5 / 2,
           'and a quarter beside three such tenants');
        is_deeply([run_workers($batch, [lone => 24, 60])], [24 * 60 / 8, $WORKERS],
                  'a lone tenant gets all workers');
        is((run_workers($batch, [a => 40, 5], [b => 20, 5]))[0], 20 * 5 / 4,
           'tenants with equal jobs get equal shares');
    };
}

subtest 'jobs count that started without a backlog' => sub {
    my $queue = NgxQueues::Queue->new($server, fairGroups => \1, visibilityTimeoutSeconds => 3600);

    for (1 .. 4) {
        $queue->send({ groupId => 'long', body => 'x' });
        $queue->receive;
    }

    $queue->send(map { ({ groupId => $_, body => 'x' }) x 5 } qw/long short/);
    is(join(' ', map { tenant_of($_) } $queue->receive(maxMessages => 4)), 'short short short short',
       'the other tenant gets the other workers');
};

$server->finish;

done_testing;
