#!/usr/bin/perl

# Two nodes reach one backlog directory through separate mounts. While their inbox
# fills, each in turn loses its mount and is killed. The application then returns,
# and gets half of the webhooks while one mount hangs, and the rest while the other
# node is dead. Every webhook must arrive, without a dead letter.
#
# SOAK_WEBHOOKS sets their number (default: 2000). The directory is on a tmpfs, so
# each takes about 5 KiB of memory. Other variables are as for the tests.

use strict;
use warnings;

use FindBin;
use lib "$FindBin::Bin/lib", "$FindBin::Bin/../lib";

use Digest::SHA 'sha512_hex';
use List::Util qw/any min/;
use Test::More;
use Time::HiRes qw/sleep time/;

use NgxQueues::Cli;
use NgxQueues::Enqueue qw/queue subscription/;
use NgxQueues::Findings 'findings';
use NgxQueues::Metrics;
use NgxQueues::Process qw/free_port slurp temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

use Soak::Application;
use Soak::Mount;

my $WEBHOOKS = $ENV{SOAK_WEBHOOKS} || 2000;
my $PER_STEP = int($WEBHOOKS / 40) || 1;
my $CONCURRENCY = 32;
my $PATIENCE = 180;         # seconds for a finding to begin or end, and for a stall

Soak::Mount::enter_namespace()
    or plan skip_all => 'no mount namespace; run as root, or enable user namespaces';

my $dir = temp_dir();
my $shared = "$dir/shared";
my $deliveries = "$dir/deliveries";     # a byte for each webhook: "." if it is intact
my $application_port = free_port();
my ($parent, $started, $sent) = ($$, time, 0);
my (@mounts, @nodes, @clients, %is_dead, %rejections, $has_tmpfs);

sub progress { return note sprintf '%5d s  %s', time - $started, $_[0] }

# Just long enough to be packed.

sub body { return "$_[0] " . sha512_hex($_[0]) x 4 }

sub mount_all {
    mkdir $shared or die "$shared: $!\n";

    $has_tmpfs = system(qw/mount -t tmpfs -o nr_inodes=0 tmpfs/, $shared) == 0
        or die "cannot mount a tmpfs\n";

    @mounts = map { Soak::Mount->new($shared, "$dir/mount-$_") } 0, 1;
    $_->attach for @mounts;

    return 1;
}

sub start_nodes {
    for my $mount (@mounts) {
        my $path = $mount->point;

        push @nodes, NgxQueues::Server->new(workers => 2, log_level => 'notice',
            @nodes ? (node_of => $nodes[0]) : (), http => <<"HTTP", server => <<'SERVER');
upstream app { server 127.0.0.1:$application_port; keepalive $CONCURRENCY; }

queues_backlog_path $path keep=2 min_free=1m;
queues_backlog acme/shop disk after=0 max_size=100g;
queues_queue acme/shop/failed;
queues_queue acme/shop/inbox push=app max_concurrency=$CONCURRENCY retry=5s
             max_receives=13 dead_letter=failed;
HTTP
access_log off;

location = /metrics { queues_metrics; }
location = /webhooks {
    queues_auth off;
    queues_enqueue acme/shop/inbox request status=200 body=;
}
location = /_app {
    internal;
    queues_push_target app acme/shop/* unwrap;
    proxy_http_version 1.1;
    proxy_set_header Connection "";
    proxy_pass http://app;
}
SERVER
    }

    @clients = map { $_->client(key => undef, timeout => scaled(60)) } @nodes;

    return subscription($nodes[0]->client, 'inbox') || die "the inbox was not created\n";
}

sub kill_node {
    my ($node) = @_;

    $is_dead{$node} = 1;

    return $nodes[$node]->kill;
}

sub start_node {
    my ($node) = @_;

    delete $is_dead{$node};
    $nodes[$node]->start;
    $clients[$node] = $nodes[$node]->client(key => undef, timeout => scaled(60));

    return;
}

# Sends through the living nodes, and retries as a provider does. The fault happens
# while the first requests are in progress.

sub send_webhooks {
    my ($count, $fault) = @_;

    my @pending = $sent + 1 .. min($sent + $count, $WEBHOOKS);
    my $accepted_at = time;

    $sent += @pending;

    while (@pending) {
        my @living = grep { !$is_dead{$_} } 0, 1;
        my @requests = map { { id => $_, node => $living[$_ % @living] } }
                       splice @pending, 0, $CONCURRENCY;

        $_->{handle} = $clients[$_->{node}]->start(POST => '/webhooks', body($_->{id}))
            for @requests;

        $fault->() if $fault;
        undef $fault;

        for my $request (@requests) {
            my ($response) = $clients[$request->{node}]->wait_all([$request->{handle}],
                                                                  scaled(60));

            if ($response->{status} == 200) {
                $accepted_at = time;
                next;
            }

            push @pending, $request->{id};
            $rejections{ $response->{error} // $response->{body} }++
                if !$is_dead{ $request->{node} };
        }

        die "no webhook is accepted\n" if time - $accepted_at > $PATIENCE;
    }

    return;
}

sub backlog_findings {
    my ($node) = @_;

    return join ' ', map { $_->{check} } findings($nodes[$node], 'backlog_\w+');
}

sub expect_findings {
    my ($node, $expected, $name) = @_;

    my $found;

    wait_at_most { ($found = backlog_findings($node)) eq $expected or !sleep 1 }
        $PATIENCE;

    return is($found, $expected, "node $node: $name");
}

sub files_written {
    my ($node) = @_;

    return NgxQueues::Metrics->new($nodes[$node]->client)
        ->value('queues_backlog_packed_total{form="file"}');
}

sub send_while_impaired {
    my ($node, $state, $fault) = @_;

    my $other = 1 - $node;
    my $before = files_written($other);

    # An empty mount point gets an id of its own.
    my @mismatch = $fault ? () : 'backlog_mismatch';

    progress("node $node: $state");
    send_webhooks($PER_STEP, $fault);
    expect_findings($node, join(' ', 'backlog_path', @mismatch), "reports that $state");
    send_webhooks($PER_STEP);
    expect_findings($other, "@mismatch", 'has no fault of its own');

    return cmp_ok(files_written($other), '>', $before, "node $other: writes files");
}

sub send_after_recovery {
    my ($node, $event) = @_;

    progress("node $node: $event");
    expect_findings($node, '', "has no finding after $event");

    my $before = files_written($node);

    send_webhooks($PER_STEP);

    # A worker keeps the directory's id until its next check, and a permit for a second.

    wait_at_most { files_written($node) > $before or do { sleep 1; send_webhooks(2); 0 } } 15;

    return cmp_ok(files_written($node), '>', $before, "node $node: writes files again");
}

sub lose_mount_and_node {
    my ($node) = @_;

    my $mount = $mounts[$node];

    send_while_impaired($node, 'its mount hangs', sub { $mount->hang });
    send_while_impaired($node, 'its mount has failed', sub { $mount->fail });

    ok($nodes[$node]->quit(60), "node $node: exits without its mount");
    $mount->detach;
    start_node($node);
    send_while_impaired($node, 'its mount point is empty');

    $mount->attach;
    send_after_recovery($node, 'the return of its mount');

    send_webhooks($PER_STEP, sub { kill_node($node) });
    start_node($node);

    return send_after_recovery($node, 'a kill and a restart');
}

# It stops itself halfway, so that the second fault meets a backlog at any speed.

sub start_application {
    my ($seen, $count) = ('', 0);

    open my $file, '>>:raw', $deliveries     ## no critic (RequireBriefOpen)
        or die "$deliveries: $!\n";

    return Soak::Application::start($application_port, sub {
        my (undef, undef, $body) = @_;

        my ($id) = $body =~ /^(\d+) /;

        if (!$id || $body ne body($id)) {
            syswrite $file, 'x';

        } elsif (!vec $seen, $id, 1) {
            vec($seen, $id, 1) = 1;
            syswrite $file, '.';
            kill STOP => $$ if ++$count == int($WEBHOOKS / 2);
        }

        return 200;
    });
}

sub expect_deliveries {
    my ($count, $name) = @_;

    while ((my $before = -s $deliveries || 0) < $count) {
        wait_for { sleep 1; -s $deliveries > $before } $PATIENCE or last;
    }

    progress((-s $deliveries || 0) . ' delivered');

    return is(slurp($deliveries) =~ tr/.//, $count, $name);
}

sub folders { return map { s{.*/}{}r } glob "$shared/acme/shop/*" }

sub expect_removal {
    while (my $before = () = folders()) {
        wait_for { sleep 1; (() = folders()) < $before } $PATIENCE or last;
    }

    return is(join(' ', folders()), '', 'no folder is left');
}

sub expect_clean_doctor {
    my ($node) = @_;

    my $cli = NgxQueues::Cli->new(server => $nodes[$node], project => 'acme/shop');
    my $doctor;

    wait_at_most { ($doctor = $cli->run('doctor'))->{status} == 0 or !sleep 2 } $PATIENCE;

    return is($doctor->{status}, 0, "node $node: doctor is clean")
           || diag $doctor->{out}, $doctor->{err};
}

END {
    local $? = 0;       # keeps the exit status

    if ($parent && $$ == $parent) {
        $_->detach for @mounts;
        system 'umount', '--lazy', $shared if $has_tmpfs;
    }
}

alarm 0;                # the duration depends on the size, and every wait has a limit
Test::More->builder->output->autoflush(1);

plan skip_all => 'bindfs is not installed'
    if !any { -x "$_/bindfs" } split /:/, $ENV{PATH};
eval { mount_all() } or plan skip_all => $@ =~ s/\s+/ /gr;

start_nodes();
progress("sending $WEBHOOKS webhooks");

for my $node (0, 1) {
    send_webhooks(10 * $PER_STEP);
    lose_mount_and_node($node);
}

send_webhooks($WEBHOOKS - $sent);

my $files = 0;

$files += () = glob "$shared/acme/shop/$_/*" for folders();

progress("$sent accepted; the directory has $files files");
is_deeply(\%rejections, {}, 'a living node accepts every webhook')
    or diag explain \%rejections;
cmp_ok($files, '>', $WEBHOOKS / 2, 'most webhooks are in files');

$mounts[0]->hang;

my $application = start_application();

expect_deliveries(int($WEBHOOKS / 2), 'half arrive while the mount of node 0 hangs');

kill_node(1);
$mounts[0]->resume;
kill CONT => $application;

expect_deliveries($WEBHOOKS, 'the rest arrive while node 1 is dead');

start_node(1);
expect_removal();
expect_clean_doctor($_) for 0, 1;
progress('cleaned up');

my $admin = $nodes[0]->client;

is(slurp($deliveries) =~ tr/x//, 0, 'no webhook is damaged');
is(queue($admin, 'failed')->{totals}{sent}, 0, 'none is dead-lettered');
is("@{ queue($admin, 'inbox')->{counts} }{qw/visible inFlight delayed/}", '0 0 0',
   'the inbox is empty');

for my $node (1, 0) {
    is(join("\n", grep { /backlog_(?:unshared|foreign|loss)|backlog file lost/ }
                  split /\n/, $nodes[$node]->error_log),
       '', "node $node: took no fault for a loss or for another directory");

    $nodes[$node]->finish;
}

done_testing;
