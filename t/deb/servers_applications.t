#!/usr/bin/perl

# Webhooks, gates, workers and a client behind the example balancer, on the three servers of
# docs/operate/servers.md. They run through a power cut of the primary's machine, its return,
# and a restart of the next primary. The programs are in applications/.

use strict;
use warnings;

use JSON::XS 'decode_json';
use List::Util qw/max uniq/;
use Test::More;

use NgxQueues::ThreeServers 'paste';
use NgxQueues::Wait;

my $SECONDS = $NgxQueues::ServerMachine::SECONDS;
my $QUEUES = '/v1/organizations/acme/projects/shop/queues';
my $SLOTS = 2;
my @GATES = qw/lenient strict/;
my @WORKERS = qw/shop-worker ledger-python ledger-node/;

my $top = $NgxQueues::Process::top;

# Every machine has the site before it gets the queues.

package ServersWithSite {
    use parent -norequire, 'NgxQueues::ThreeServers';

    sub add {
        my ($self, @numbers) = @_;

        my @machines = $self->SUPER::add(@numbers);

        for my $machine (@machines) {
            $machine->serve_site;
            $machine->copy("$top/t/deb/applications");
        }

        return @machines;
    }
}

my $servers = ServersWithSite->new;
my ($outside) = $servers->add(10);
my @members = $servers->members;

sub configure_first_server {
    my ($first) = @members;
    my $service = 'http://' . $outside->address . ':3006';

    $first->sh(<<"END");
cat >>/etc/nginx/conf.d/queues.conf <<'CONF'
queues_queue acme/shop/ledger fifo;
queues_queue acme/shop/orders deduplication_window=1h;
queues_gate  acme/shop/lenient max_concurrency=$SLOTS;
queues_gate  acme/shop/strict  max_concurrency=$SLOTS without_redis=reject;
CONF

cat >>/etc/nginx/snippets/queues.conf <<'CONF'
location /lenient/ { queues_wait acme/shop/lenient timeout=2m; proxy_pass $service; }
location /strict/  { queues_wait acme/shop/strict  timeout=2m; proxy_pass $service; }
CONF

queuectl keys create shop-ledger --permissions queues.messages.receive --resources acme/shop/ledger \\
    --secret-file /etc/shop-ledger.key >>/etc/nginx/queues.keys

rsync /etc/nginx/{shop.*,stripe.secret} queues.key 10.0.0.10:
for server in 10.0.0.2 10.0.0.3; do rsync -a /etc/nginx/shop.* \$server:/etc/nginx/; done
END

    $first->bring;
    $_->copy(glob $first->dir . '/clients/*') for @members;

    return;
}

# The guide's worker, and one of each package for the FIFO queue, in copies of its unit

sub start_workers {
    my ($machine) = @_;

    $machine->with_reload($machine->step(qr/^ExecStart/m));

    return $machine->sh(<<'END');
install -D -m 644 -t /opt/ledger applications/ledger.*
mkdir -p /opt/ledger/node_modules/ngx-queues
tar -xf ngx-queues-*.tgz -C /opt/ledger/node_modules/ngx-queues --strip-components 1

cd /etc/systemd/system
unit() { sed "s|^ExecStart=.*|ExecStart=$1|; s/shop-worker.key/shop-ledger.key/" shop-worker.service; }
unit '/opt/shop-worker/bin/python -u /opt/ledger/ledger.py' >ledger-python.service
unit '/usr/local/bin/node /opt/ledger/ledger.mjs' >ledger-node.service
systemctl enable --now ledger-python ledger-node
sync -f /
END
}

# With the changes of "Connect clients"

sub start_balancer {
    $outside->copy("$top/docs/examples/several-nodes/balancer.conf");

    return $outside->sh(<<'END');
install -D shop.pem /etc/nginx/tls/fullchain.pem
install -m 600 shop.key /etc/nginx/tls/privkey.pem

sed -E -e '/server 10.0.0.11:/d' \
    -e 's/(.*)10.0.0.12:8080(.*)/\110.0.0.1:443\2\n\110.0.0.2:443\2\n\110.0.0.3:443\2/' \
    -e 's|http://queues;|https://queues;|; s/queues.example.com/shop.example.com/' balancer.conf >/etc/nginx/nginx.conf
systemctl restart nginx
END
}

sub start_program {
    my ($name, @arguments) = @_;

    return $outside->sh("touch $name.log; systemd-run -d -u $name -p StandardOutput=append:/root/$name.log "
                        . "-p StandardError=journal python3.15 applications/$name.py @arguments");
}

# The lines of one kind that a program has printed

my %logs;

sub lines {
    my ($program, $kind) = @_;

    my $log = $logs{$program} //= { read => 0 };

    open my $file, '<', $outside->home . "/$program.log" or die "$program.log: $!\n";
    seek $file, $log->{read}, 0;

    my @new = grep { /\n\z/ } <$file>;

    close $file;

    for my $line (@new) {
        my $fields = decode_json($line);

        push @{ $log->{kinds}{ $fields->{kind} } }, $fields;
        $log->{read} += length $line;
    }

    return @{ $log->{kinds}{$kind} // [] };
}

sub successes { return grep { $_->{status} =~ /^2/ } lines(clients => $_[0]) }
sub spooled { return grep { $_->{response} =~ /"spooled"/ } successes('webhook') }
sub repeats { return grep { $_->{response} =~ /"duplicate":\s*true/ } successes('orders') }
sub addresses { return map { $_->address } grep { $_->is_on } @members }

sub peak { return max 0, map { scalar @{ $_->{running} } } @_ }

# One test, which waits until a list has grown

sub grows {
    my ($list, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $before = () = $list->();

    return ok(wait_for(sub { (() = $list->()) >= $before + 10 }, $SECONDS), $name);
}

# Every node has more clients than the gate has slots, so nodes that count alone exceed the limit.

sub shares_slots {
    my ($gate) = @_;

    my $before = lines(service => $gate);

    return ok(wait_for(sub {
        my @requests = lines(service => $gate);

        return 0 if @requests < $before + 30;

        splice @requests, 0, -30;

        return peak(@requests) == $SLOTS && join(' ', sort(uniq(map { $_->{node} } @requests))) eq join ' ', addresses();
    }, $SECONDS), "the $gate gate serves every node, with $SLOTS slots in all");
}

sub everything_runs {
    my ($when) = @_;

    return subtest $when => sub {
        grows(sub { successes('orders') }, 'sends through the balancer are confirmed');
        shares_slots($_) for @GATES;
        grows(sub { lines(service => 'ledger') }, 'jobs run');

        my $delivered = () = webhooks();

        ok(wait_for(sub { (() = webhooks()) > $delivered || !sleep 1 }, $SECONDS), 'webhooks are delivered');
    };
}

sub webhooks { return map { $_->webhooks } grep { $_->is_on } @members }

sub workers_never_exited {
    my ($machine) = @_;

    my $states = $machine->sh("systemctl show -p Id,ActiveState,NRestarts @WORKERS");

    return is(scalar(() = $states =~ /^(?:ActiveState=active|NRestarts=0)$/mg), 2 * @WORKERS,
              'no worker has exited on ' . $machine->address) || diag $states;
}

# Returns the data of a queue's messages, and leaves them in flight.

sub receive_all {
    my ($api, $queue) = @_;

    my @data;

    while (1) {
        my $response = $api->post("$QUEUES/$queue/messages/receive", { maxMessages => 10, visibilityTimeoutSeconds => 3600 });
        my $messages = $response->{json}{messages} or die "The receive failed: $response->{status}\n";

        last if !@$messages;

        push @data, map { decode_json($_->{body}) } @$messages;
    }

    return @data;
}

configure_first_server();
start_workers($members[0]);

$servers->distribute(@members);
$servers->grow;
start_workers($_) for @members[ 1, 2 ];
$servers->passes_doctor;

start_balancer();
start_program('service');
start_program('clients', $outside->address, addresses());

everything_runs('with three servers');

my $lost = $servers->primary;

$lost->cut_power;
everything_runs("after a power cut of the primary's machine");
ok(scalar spooled(), 'webhooks were spooled meanwhile');

$lost->boot;
$servers->await_active;
everything_runs('after its return');

my $restarted = $servers->primary;

paste($restarted, qr/systemctl restart/);
isnt($servers->primary->address, $restarted->address, 'the next primary hands over at its restart');
everything_runs('after that restart');

is($outside->sh('systemctl stop clients; journalctl -q -o cat _SYSTEMD_UNIT=clients.service'), '', 'the clients finish');

my @survivors = grep { $_ != $lost } @members;
my $api = $survivors[0]->api;

# The attempts at a surviving server that did not get one of these statuses

sub surprises {
    my ($kind, @statuses) = @_;

    my %is_survivor = map { $_->address => 1 } @survivors;
    my %is_expected = map { $_ => 1 } @statuses;

    return [ uniq map { "$_->{node} $_->{status} $_->{response}" }
             grep { $is_survivor{ $_->{node} } && !$is_expected{ $_->{status} } } lines(clients => $kind) ];
}

subtest 'webhooks' => sub {
    my @missing = map { $_->{body} } successes('webhook');

    wait_at_most {
        my %is_delivered = map { $_ => 1 } webhooks();

        !(@missing = grep { !$is_delivered{$_} } @missing) || !sleep 1;
    } $SECONDS;

    is("@missing", '', 'every accepted webhook reaches an application');
    is_deeply(surprises(webhook => 200), [], 'the surviving servers have accepted every one');
    $_->has_valid_signatures for @members;
};

subtest 'gates' => sub {
    my @own = map { my $node = $_->{node}; scalar grep { $_ eq $node } @{ $_->{running} } } lines(service => 'lenient');

    is(max(@own), $SLOTS, 'by default, no node exceeds the limit by itself');
    is_deeply(surprises(lenient => 200), [], 'and the surviving servers serve every request');

    is(peak(lines(service => 'strict')), $SLOTS, 'with without_redis=reject, the limit always holds across the nodes');
    is_deeply(surprises(strict => 200, 503), [], 'and the other requests get 503');
};

subtest 'workers' => sub {
    $survivors[0]->eventually("queuectl queues get $_ --json", qr/"visible":0,"inFlight":0,"delayed":0/,
                              "$_ becomes empty") for qw/jobs ledger/;
    workers_never_exited($_) for @members;

    my @unfinished = grep {
        my $id = decode_json($_->{response})->{messages}[0]{messageId};

        $api->get("$QUEUES/jobs/messages/$id")->{body} !~ /"Welcome, user $_->{data}{user_id}\\"/;
    } successes('jobs');

    ok(scalar successes('jobs'), "the guide's queue has confirmed jobs");
    is_deeply([ map { $_->{data}{user_id} } @unfinished ], [], 'and each has its result');

    # A failover can undo an ack, so a job can run again.

    my (%sent, %run);

    push @{ $sent{ $_->{data}{group} } }, $_->{data}{number} for successes('ledger');
    push @{ $run{ $_->{group} } }, $_->{number} for lines(service => 'ledger');
    @$_ = uniq @$_ for values %run;

    is_deeply(\%run, \%sent, "every confirmed FIFO job has run, in its group's order");
    is_deeply([ sort(uniq(map { $_->{package} } lines(service => 'ledger'))) ], [qw/Node.js Python/], 'in both packages');
};

subtest 'the client behind the balancer' => sub {
    is_deeply([ uniq map { "$_->{status} $_->{response}" } grep { $_->{status} !~ /^(?:0|20[01]|503)$/ }
                map { lines(clients => $_) } qw/jobs ledger orders/ ], [], 'a send succeeds, gets 503 or has no response');
    ok(scalar repeats(), 'retries are recognized after a failover');
    is_deeply([ sort map { $_->{order} } receive_all($api, 'orders') ],
              [ sort(uniq(map { $_->{data}{order} } successes('orders'))) ], 'each message is stored once');
};

done_testing;
