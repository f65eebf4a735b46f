package Inbox;

# An nginx and a Redis that queue GitHub's webhooks for an application. The
# application is down until the first delivery, and then checks each request.
#
# Options: policy (the parameters of queues_backlog, or "default"), keep, fifo,
# memory (the project's limit) and maxmemory.

use strict;
use warnings;

use File::Find ();
use File::Path 'remove_tree';
use List::Util qw/max min/;
use Time::HiRes 'sleep';

use NgxQueues::Api 'expect';
use NgxQueues::Enqueue qw/project queue subscription/;
use NgxQueues::Process qw/free_port slurp spurt/;
use NgxQueues::Server;
use NgxQueues::Wait;

use Bench ();
use GitHub;
use Soak::Application;

my $REQUESTS_PER_FILE = 4000;
my $STALL_SECONDS = 120;

sub new {
    my ($class, %options) = @_;

    my $self = bless { %options, sent => 0, rejected => {}, port => free_port() },
                     $class;
    my $group = $self->{fifo} ? 'group_id=$http_x_github_event'
                                . ' deduplication_id=$http_x_github_delivery' : '';

    GitHub::examples();

    $self->{server} = NgxQueues::Server->new(log_level => 'warn',
        redis => { Bench::synced_redis('--maxmemory', $self->{maxmemory} // 0) }, accept => Bench::RISKS,
        http => $self->directives, server => <<"END");
access_log off;
keepalive_requests 1000000000;
client_body_buffer_size 64k;

location = /webhooks {
    queues_auth off;
    queues_enqueue acme/shop/inbox request $group;
}

location = /_app {
    internal;
    queues_push_target app acme/shop/inbox unwrap;
    proxy_pass http://app;
    proxy_http_version 1.1;
    proxy_set_header Connection "";
}
END

    $self->{client} = $self->{server}->client(timeout => 30);
    $self->{journal} = $self->{server}->dir . '/delivered';
    subscription($self->{client}, 'inbox') or die "no subscription\n";

    return $self;
}

sub directives {
    my ($self) = @_;

    return join "\n",
        "upstream app { server 127.0.0.1:$self->{port}; keepalive 64; }",
        'queues_backlog_path %%DIR%%/backlog keep=' . ($self->{keep} // '1h') . ';',
        $self->{policy} eq 'default' ? () : "queues_backlog acme/shop $self->{policy};",
        $self->{memory} ? "queues_project_limit acme/shop memory=$self->{memory};"
                        : (),
        'queues_queue acme/shop/inbox push=app retry=5s max_concurrency=32'
        . ($self->{fifo} ? ' fifo;' : ';');
}

sub accepted { return $_[0]{sent} - keys %{ $_[0]{rejected} } }
sub counts { return queue($_[0]{client}, 'inbox')->{counts} }
sub used_memory { return Bench::on($_[0]{server}, \&Bench::used_memory) }

sub control {
    my ($self, $action) = @_;

    return expect($self->{client}->post(project . "/queues/inbox/$action", undef),
                  200);
}

# Both add_webhooks() and deliver() return what Figures::cpu() takes.

sub add_webhooks {
    my ($self, $count) = @_;

    my $file = $self->{server}->dir . '/replay';
    my $last = $self->{sent} + $count;
    my %run = (answers => $count);

    while ($self->{sent} < $last) {
        my @numbers = $self->{sent} + 1
                      .. min($last, $self->{sent} + $REQUESTS_PER_FILE);

        spurt($file, join "\0", (map { GitHub::request_text($_) } @numbers), '');

        my $part = Bench::on($self->{server}, sub {
            Bench::load('replay', c => Bench::connections(), f => $file);
        });
        my @accepted = slurp($file) =~ /^\{"messageId"/mg;

        die "a webhook after number $self->{sent} was rejected\n"
            if @accepted != @numbers;

        $run{$_} += $part->{$_} for qw/nginx redis/;
        $self->{sent} += @numbers;
    }

    return \%run;
}

# Sends webhooks until the first 503. Returns how many were accepted.

sub fill {
    my ($self) = @_;

    my $client = $self->{client};

    while (!%{ $self->{rejected} }) {
        my @requests = map {
            $client->start(POST => '/webhooks', undef,
                           raw => GitHub::request_text($self->{sent} + $_));
        } 1 .. Bench::connections();

        for my $response ($client->wait_all(\@requests)) {
            $self->{sent}++;

            if ($response->{status} == 503) {
                $self->{rejected}{ $self->{sent} } = 1;
            } else {
                expect($response, 202);
            }
        }
    }

    return $self->accepted;
}

sub start_application {
    my ($self) = @_;

    open my $journal, '>>:raw', $self->{journal} or die "$self->{journal}: $!\n";

    $self->{application} = Soak::Application::start($self->{port}, sub {
        syswrite $journal, pack 'N', GitHub::intact_number(@_) or die "$!\n";
        return 200;
    });

    close $journal;

    return;
}

sub delivered { return (-s $_[0]{journal} || 0) / 4 }

sub wait_for_deliveries {
    my ($self, $total) = @_;

    while ((my $delivered = $self->delivered) < $total) {
        wait_for { sleep 0.002; $self->delivered > $delivered } $STALL_SECONDS
            or die "deliveries stalled at $delivered of $total\n";
    }

    return;
}

# Delivers at least $count webhooks, by default all, and pauses the queue.

sub deliver {
    my ($self, $count) = @_;

    my $before = $self->delivered;

    $self->start_application if !$self->{application};

    my $run = Bench::on($self->{server}, sub {
        Bench::spent(sub {
            $self->control('resume');
            $self->wait_for_deliveries(
                min($self->accepted, $before + ($count // $self->accepted)));
            $self->control('pause');
            wait_for { $self->counts->{inFlight} == 0 } $STALL_SECONDS
                or die "messages stay in flight\n";
        });
    });

    return { %$run, answers => $self->delivered - $before };
}

# Delivers the remaining webhooks. Dies unless each has arrived once and intact.

sub verify {
    my ($self) = @_;

    my $run = $self->deliver;

    # A rejected webhook starts at 1, so that its arrival counts as a repeat.

    my @arrivals = map { $self->{rejected}{$_} // 0 } 0 .. $self->{sent};

    $arrivals[$_]++ for unpack 'N*', slurp($self->{journal});

    my $damaged = shift @arrivals;
    my $missing = grep { $_ == 0 } @arrivals;
    my $repeated = grep { $_ > 1 } @arrivals;

    die "of $self->{sent} webhooks, $damaged were damaged, $missing are missing"
        . " and $repeated were repeated\n" if $damaged || $missing || $repeated;

    return $run;
}

# The number of message files, their length and their allocated bytes.

sub disk_use {
    my ($self) = @_;

    my %use = (files => 0, length => 0, allocated => 0);
    my $dir = $self->{server}->dir . '/backlog/acme';

    return \%use if !-d $dir;

    File::Find::find({ no_chdir => 1, wanted => sub {
        my ($length, $blocks) = (lstat)[7, 12] or return;

        $use{allocated} += 512 * $blocks;
        return if !-f _;

        $use{files}++;
        $use{length} += $length;
    } }, $dir);

    return \%use;
}

sub folders { return scalar(() = glob $_[0]{server}->dir . '/backlog/acme/shop/*') }

sub peak_rss {
    my ($self) = @_;

    return 1024 * max map { slurp("/proc/$_/status") =~ /^VmHWM:\s+(\d+)/m }
                          $self->{server}->worker_pids;
}

sub stop {
    my ($self) = @_;

    my $server = $self->{server};

    $server->quit;
    $server->redis->kill;

    if (my $pid = $self->{application}) {
        kill KILL => $pid;
        waitpid $pid, 0;
    }

    my @faults = grep { /\[(?:crit|alert|emerg)\]/ } split /^/, $server->error_log;

    remove_tree($server->dir, $server->redis->dir);
    die "nginx logged: $faults[0]" if @faults;

    return;
}

1;
