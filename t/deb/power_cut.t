#!/usr/bin/perl

# Power cuts on the machine of docs/deploy.md, while it gets webhooks and jobs.

use strict;
use warnings;

use List::Util 'first';
use Test::More;

use NgxQueues::Deployment;
use NgxQueues::Filler 'random_text';
use NgxQueues::Seed;

my $CUTS = $ENV{POWER_CUTS} || 10;

my $machine = NgxQueues::Deployment->new;
my $serial = 0;

# A third of the bodies are large enough to be compressed.

sub padding { return $_[0] % 3 ? '' : random_text(3000) }
sub webhook { return qq({"id": $_[0], "padding": "@{[ padding($_[0]) ]}"}) }

sub start_job {
    my ($user, %fields) = @_;

    return $machine->start_job($user, %fields, body => qq({"user_id": $user, "padding": "@{[ padding($user) ]}"}));
}

# A delayed job cannot have run before the cut that follows its send.

my %senders = (
    webhook => sub { $machine->start_webhook(webhook($_[0])) },
    job     => sub { start_job($_[0]) },
    delayed => sub { start_job($_[0], delaySeconds => 10) },
    visit   => sub { $machine->client->start(GET => '/visit') },
);

sub start {
    my ($kind) = @_;

    return { kind => $kind, number => ++$serial, request => $senders{$kind}->($serial) };
}

# Keeps two requests of each kind open until the cut. Returns those that got 2xx.

sub send_until_cut {
    my @open = map { start($_) } (sort keys %senders) x 2;
    my @ended;

    for (1 .. 100 + rand 200) {
        my $request = $machine->client->wait_any([map { $_->{request} } @open], $NgxQueues::Machine::SECONDS)
            or die "no response\n";
        my ($slot) = grep { $open[$_]{request} == $request } 0 .. $#open;

        push @ended, $open[$slot];
        $open[$slot] = start($open[$slot]{kind});
    }

    my $client = $machine->client;

    $machine->cut_power;
    $client->wait_all([map { $_->{request} } @open]);

    return grep { $_->{kind} ne 'visit' && $_->{request}->result->{status} =~ /^2/ } @ended, @open;
}

# Returns how many messages of each kind were accepted, but not handled.

sub losses {
    my (@cuts) = @_;

    my (@accepted, %lost);

    for my $cut (@cuts) {
        push @accepted, send_until_cut();
        $machine->boot;
        $machine->is_running("cut $cut: everything returns unaided");
    }

    $machine->eventually('find /var/lib/nginx/spool -type f | wc -l', qr/\A0$/, 'the spool is empty');
    $machine->drain;

    my %committed = map { $_ => 1 } $machine->webhooks;

    for my $kind (qw/webhook job delayed/) {
        my @sent = grep { $_->{kind} eq $kind } @accepted;

        $lost{$kind} = grep {
            $kind eq 'webhook' ? !$committed{ webhook($_->{number}) }
                : !$machine->has_welcomed($_->{number}, $_->{request}->result->{json}{messages}[0]{messageId})
        } @sent;

        cmp_ok(scalar @sent, '>', @cuts > 1 ? 5 * @cuts : 0, "$kind: " . @sent . " accepted, $lost{$kind} lost");
    }

    return \%lost;
}

$machine->follow;

subtest 'the guide' => sub {
    is_deeply(losses(1 .. $CUTS), { webhook => 0, job => 0, delayed => 0 }, 'nothing is lost');
};

subtest 'the control, with appendfsync everysec' => sub {
    $machine->sh(<<'END');
sed -i 's/^appendfsync always/appendfsync everysec/' /etc/redis/redis-queues.conf
echo 'queues_redis_accept appendfsync;' >/etc/nginx/conf.d/accept.conf
systemctl restart redis-server@queues nginx
sync
END
    $machine->is_running('Redis restarts');
    ok((first { losses($_)->{delayed} } 1 .. $CUTS), 'a cut loses jobs');
    $machine->cut_power_with_zeros('redis-server@queues', '/var/lib/redis-queues');
};

is($machine->sh('redis-cli get cart'), "three books\n", "the application's Redis has its data");

done_testing;
