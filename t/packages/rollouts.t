#!/usr/bin/perl

# Workers of both packages with different schedules start, stop and crash at random, and
# nginx has outages. Redis's clock advances by 15 seconds once all workers have checked in.

use strict;
use warnings;

use List::Util qw/all any uniq/;
use Test::More;

use NgxQueues::Messages 'peek_all';
use NgxQueues::Packages '@LANGUAGES';
use NgxQueues::Queue;
use NgxQueues::Schedules qw/stopped_clock rfc3339 set_schedules schedules/;
use NgxQueues::Seed 'seed';
use NgxQueues::Server;
use NgxQueues::Wait;

my $clock = stopped_clock(my $now = 1_901_149_199);
my $server = NgxQueues::Server->new(workers => 2, redis => { clock => $clock });
my $queue = NgxQueues::Queue->new($server, name => 'q');
my (@workers, $expected, $is_held);

# The runs stay in the queue.
$queue->post('/pause');
srand seed();

sub pick { return $_[ rand @_ ] }
sub advance { $clock->advance($_[0]); return $now += $_[0] }
sub stored { return join '', map { $_->{name} } @{ schedules($queue) } }
sub entries { return map { +{ name => $_, everySeconds => 15, catchUpSeconds => 30 } } split //, $_[0] }

sub await_check_ins {
    return wait_for {
        my %seen = map { $_->{name} =~ s/.*://r => $_->{lastSeenAt} } @{ $queue->get('/workers')->{json}{workers} };

        all { ($seen{ $_->{pid} } // '') eq rfc3339($now) } @workers;
    } 30;
}

sub run_for {
    my ($seconds) = @_;

    for (1 .. $seconds / 15) {
        my $may_change = $is_held && !any { $_->{list} eq $expected } @workers;

        advance(15);
        await_check_ins() or die "a worker does not check in\n";
        $expected = stored() if $may_change;
        stored() eq $expected or die "the list '$expected' was undone\n";
    }

    return;
}

sub start {
    my ($list, $language) = @_;

    my $app = NgxQueues::Packages->new($server, $language, QUEUES_PROJECT => 'o/p', CHECK_IN_MS => 25);

    ($expected, $is_held) = ($list, 1) if $list ne stored();
    $app->queue(schedules => [ entries($list) ])->work({}, concurrency => 1)->{list} = $list;
    push @workers, $app;

    return await_check_ins();
}

sub remove { return @workers > 1 ? splice @workers, rand @workers, 1 : () }

my %changes = (
    start => sub { remove()->crash if @workers == 3; start(pick('', qw/a ab bc/), pick(@LANGUAGES)) },
    stop => sub { for my $app (remove()) { $app->call('stop'); $app->await('stopped'); $app->crash } },
    crash => sub { $_->crash for remove() },
    operator => sub { ($expected, $is_held) = (pick('', 'a', 'z'), 0); set_schedules($queue, entries($expected)) },
    outage => sub { $server->terminate; advance(pick(60, 210, 3600)); $server->start; await_check_ins() },
);

for my $language (@LANGUAGES) {
    $_->crash for splice @workers;
    start($_, $language) for qw/ab a/;
    pop(@workers)->crash;
    run_for(300);
    is(stored(), 'ab', "$language restores its list");
    like($workers[0]->logged, qr/restored schedules/, 'and logs that');
}

for (1 .. $ENV{ROLLOUTS} // 8) {
    my @names = map { pick(qw/start start start stop crash crash operator outage/) } 1 .. 4;

    for my $name (@names) {
        $changes{$name}->();
        run_for(pick(0, 15, 60));
    }

    run_for(300);
    ok($is_held ? any { $_->{list} eq stored() } @workers : stored() eq $expected, "@names");
}

my @runs = map { join ' ', @{ $_->{attributes} }{qw/ezgh.schedule ezgh.scheduledFor/} }
               peek_all($queue);

ok(@runs > 10 && @runs == uniq(@runs), 'none of ' . @runs . ' runs was sent twice');
$_->crash for @workers;
$server->finish;

done_testing;
