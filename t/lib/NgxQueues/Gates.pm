package NgxQueues::Gates;

# Nodes with the gate o/p/app in front of an NgxQueues::SteppedApp.
#
#     my $site = NgxQueues::Gates->new(gate => 'max_concurrency=2', nodes => 2);
#     my $pending = $site->start('/a?group=x', node => 1);
#     $site->await_counts(1, 0);               running and waiting, in Redis
#     $site->app->serve;
#     $site->finish;
#
# Options: gate (its parameters), nodes (default: 1), modules (another build for
# each node that has an entry), await_open (default: 1), and those of
# NgxQueues::Server. In "http" and "locations", APP is the application's address.
# "/" waits with the query's group. Each node has two workers with a listening
# socket each, so that requests spread over them.

use strict;
use warnings;

use Exporter 'import';
use Test::More ();

use NgxQueues::Metrics;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

our @EXPORT = qw/response responses statuses/;
our $GATES = '/v1/organizations/o/projects/p/gates';
our $KEY = 'ngxq:{o/p}:gate:app';

sub new {
    my ($class, %options) = @_;

    my $self = bless { app => delete $options{app} // NgxQueues::SteppedApp->new,
                       options => \%options, nodes => [] }, $class;

    for my $index (0 .. ($options{nodes} // 1) - 1) {
        my $node = NgxQueues::Server->new(workers => 2, %options, start => 0,
                                          $index ? (node_of => $self->node, redis => undef) : (),
                                          $options{modules} ? (module => $options{modules}[$index]) : (),
                                          http => '', locations => '');

        push @{ $self->{nodes} }, $node;
        $self->configure($index);
        $node->start;
    }

    $self->await_open if $options{await_open} // 1;

    return $self;
}

# Writes a node's configuration, with these options changed.

sub configure {
    my ($self, $index, %changes) = @_;

    my %options = (gate => '', http => '', locations => '', %{ $self->{options} }, %changes);
    my $node = $self->node($index);
    my $http = <<"END";
queues_gate o/p/app $options{gate};
log_format gate '\$request_uri \$status \$queues_gate_status \$queues_gate \$queues_gate_time \$upstream_status';
access_log %%DIR%%/gate.log gate;
$options{http}
END
    my $locations = <<"END";
location /v1/ { queues_api; }
location = /metrics { queues_metrics; }
location / { queues_wait o/p/app timeout=5m group_id=\$arg_group; proxy_pass http://APP; }
$options{locations}
END

    s/\bAPP\b/$self->app->address/ge for $http, $locations;
    $node->configure(http => $http, locations => $locations);

    my $file = $node->dir . '/nginx.conf';

    spurt($file, slurp($file) =~ s/^(listen [\d.:]+);/$1 reuseport;/mr);

    return $node;
}

sub app { return $_[0]{app} }
sub node { my ($self, $index) = @_; return $self->{nodes}[ $index // 0 ] }
sub redis { my ($self) = @_; return $self->node->redis }

# Starts a request on a new connection. Options: node, method, body, and the client's.

sub start {
    my ($self, $uri, %options) = @_;

    return $self->node(delete $options{node})->client(key => undef, timeout => 120)
        ->start(delete $options{method} // 'GET', $uri, delete $options{body}, %options);
}

# Waits for the responses to started requests.

sub responses {
    my (@pending) = @_;

    return NgxQueues::Client->wait_all(\@pending, 30);
}

sub response { my ($pending) = @_; return (responses($pending))[0] }
sub statuses { my (@pending) = @_; return join ' ', map { $_->{status} } responses(@pending) }

sub api {
    my ($self, $method, $path, $body) = @_;

    return $self->node->client->request($method, "$GATES/app$path", $body);
}

sub gate { my ($self) = @_; return $self->api(GET => '')->{json} // {} }

sub counts {
    my ($self) = @_;

    return join ' ', map { $_ // '-' } @{ $self->gate->{counts} // {} }{qw/running waiting/};
}

# One test.

sub await_counts {
    my ($self, $running, $waiting, $name) = @_;

    my $counts;

    local $Test::Builder::Level = $Test::Builder::Level + 1;
    wait_at_most { ($counts = $self->counts) eq "$running $waiting" } 20;

    return Test::More::is($counts, "$running $waiting", $name // "$running run, $waiting wait");
}

# Waits until every worker is registered and uses Redis, and the hold has ended.

sub await_open {
    my ($self) = @_;

    my $workers = map { $_->worker_pids } @{ $self->{nodes} };

    return wait_for {
        my $redis = $self->redis->client;
        my %fields = @{ $redis->call('HGETALL', $KEY) };
        my (undef, undef, undef, $seen, $hold_until) = split ' ', $fields{c} // '';
        my $is_idle = grep { /^\w{26} \d+ 0 / } values %fields;

        # Idle calls leave "seen" as it is.

        $seen && ($seen >= $hold_until || $is_idle && !$self->gate->{counts}{incomplete})
            && grep({ /^w:/ } keys %fields) >= $workers
            && !grep { $self->offline_workers($_) } 0 .. $#{ $self->{nodes} };
    } 30;
}

# Makes idle workers call, as a changed setting does.

sub wake_workers {
    my ($self) = @_;

    return $self->redis->client->call('SPUBLISH', 'ngxq:{o/p}:w', 'gate changed');
}

# Waits until every worker has read a reply that Redis gave after this call began.

sub await_settings {
    my ($self) = @_;

    my $numbers = sub {
        return map { /^(\w{12})\d{14} (\d+)/ } @{ $self->redis->client->call('HVALS', $KEY) };
    };
    my %before = $numbers->();

    return wait_for {
        my %now = $numbers->();

        $self->wake_workers;
        !grep { $now{$_} && $now{$_} < $before{$_} + 2 } keys %before;
    };
}

# Waits until the gate's workers have stopped calling every second.

sub await_idle {
    my ($self) = @_;

    return wait_for { !grep { /^\w{26} \d+ [1-9]/ } @{ $self->redis->client->call('HVALS', $KEY) } };
}

# Idle workers notice an outage only at a request. This sends requests that the
# gate does not admit, until all workers of the node have noticed it.

sub await_offline {
    my ($self, $index, $uri) = @_;

    return wait_for {
        responses(map { $self->start($uri, node => $index) } 1 .. 8);
        $self->offline_workers($index) == $self->node($index)->worker_pids;
    } 30;
}

# How many of a node's workers have last logged that they cannot use Redis.

sub offline_workers {
    my ($self, $index) = @_;

    my $node = $self->node($index);
    my %last = $node->error_log =~ /\] (\d+)#\d+: gate "o\/p\/app" (cannot use|uses) Redis/g;

    return scalar grep { ($last{$_} // '') eq 'cannot use' } $node->worker_pids;
}

sub metric {
    my ($self, $name, $index, $labels) = @_;

    return NgxQueues::Metrics->new($self->node($index)->client, '/metrics')->value(
        "queues_gate_$name\{organization=\"o\",project=\"p\",gate=\"app\"" . ($labels // '') . '}');
}

# The rest of a request's line in the access log: status, gate status, gate,
# time and upstream statuses.

sub logged {
    my ($self, $uri) = @_;

    return wait_for {
        (map { slurp($_->dir . '/gate.log') =~ /^\Q$uri\E (.*)/m } @{ $self->{nodes} })[0];
    };
}

# One test: that line matches, and the gate status is "passed". Only after a node has
# logged that Redis stalled is "local" correct too.

sub passed_ok {
    my ($self, $uri, $pattern, $name) = @_;

    my $line = $self->logged($uri);
    my $has_stalled = grep { $_->error_log =~ /cannot use Redis: no response/ } @{ $self->{nodes} };
    my $status = $has_stalled ? qr/passed|local/ : qr/passed/;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return Test::More::like($line, qr/^(?=\d+ $status )$pattern/, $name);
}

sub finish {
    my ($self, %options) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;
    $_->finish(%options) for reverse @{ $self->{nodes} };

    return;
}

1;
