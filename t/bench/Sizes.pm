package Sizes;

# The Redis memory and AOF bytes of docs/operate/sizing.md. Each figure is the growth
# during one action, divided by the number of items. Bodies have 200 bytes as JSON.

use strict;
use warnings;

use NgxQueues::Api 'expect';
use NgxQueues::Queue;
use NgxQueues::RedisMemory ();

use Bench;
use Figures;
use JobPackageSetup;
use JobSetup;
use Jobs;
use Pubsub;
use Queen;

my $ITEMS = 5000;
my $STAYING = 1000;
my $DAY = 86_400;
my $BODY = 'x' x 198;
my $REASON = 'card declined';       # stored with the prefix "worker: "
my $ADDED = 'bytes more than a waiting message';
my $REPLY_LOCATION = 'location /render { queues_enqueue o/p/render request reply=5m; }';

my $serial = 0;

sub parts {
    return (sizesmemory => sub {
                on_new_broker($_) for \&waiting, \&received, \&staying, \&protocols, \&resources;
                waiting_jobs();
            },
            sizesaof => sub { on_new_broker(\&written); written_by_jobs() });
}

sub on_new_broker {
    my ($workload) = @_;

    return alone(1, sub {
        Bench::configure(log_level => 'error', http => 'queues_push off; queues_history off;',
                         locations => $REPLY_LOCATION . Bench::locations());

        # Otherwise, the first use of each command allocates a histogram.

        redis()->command(qw/CONFIG SET latency-tracking no/);
        $workload->();
    });
}

sub new_queue { return NgxQueues::Queue->new(server(), visibilityTimeoutSeconds => 43_200, @_) }

# A different one each time, of 16 characters.

sub new_name { return sprintf 'name-%011d', ++$serial }

sub tenant { return groupId => 'tenant-' . ++$serial % 50 }

# Returns the bytes of Redis's data and of its Lua heap. Only newer servers count that
# heap in used_memory.

sub memory {
    my $connection = redis()->client;

    Bench::used_memory();           # waits until Redis has freed what was deleted

    my $bytes = NgxQueues::RedisMemory::used_memory($connection);
    my %info = $connection->call(qw/INFO memory/) =~ /^(\w+):(\d+)/mg;

    return $bytes - $info{mem_aof_buffer}, $info{used_memory_vm_functions};
}

sub growth {
    my ($count, $action) = @_;

    my ($before) = memory();

    $action->();

    return ((memory())[0] - $before) / $count;
}

sub bytes_row {
    my ($name, $bytes, $unit) = @_;

    return row($name, values => [[sprintf '%.0f %s', $bytes, $unit // 'bytes']]);
}

# The function returns a message's fields other than its default body.

sub send_all {
    my ($queue, $fields) = @_;

    return $queue->send(map { +{ body => $BODY, $fields ? $fields->() : () } } 1 .. $ITEMS);
}

sub receive_batch {
    my ($queue, $size) = @_;

    my @messages = $queue->receive(maxMessages => $size);

    return @messages == $size ? @messages : die 'received ' . @messages . " of $size\n";
}

# Calls a method of NgxQueues::Queue that settles the messages, in batches of 10.

sub settle {
    my ($queue, $method, $arguments, @messages) = @_;

    while (my @batch = splice @messages, 0, 10) {
        my $results = $queue->$method(@$arguments, @batch);

        die "$method: $results\n" if $results !~ /\A(?:ok ?)+\z/;
    }

    return;
}

sub waiting {
    my %fifo = (kind => 'fifo');
    my $plain = growth($ITEMS, sub { send_all(new_queue()) });

    bytes_row('Message', $plain);

    # The allocator rounds up some of these sizes much more than others.  Packed.pm has
    # those that are compressed.

    bytes_row("Message of $_ bytes", growth($ITEMS, sub {
        my $body = 'x' x ($_ - 2);

        send_all(new_queue(), sub { body => $body });
    })) for 40, 500, 1000, 1300, 2040;

    for my $case (
        ['Delayed', {}, sub { delaySeconds => 900 }],
        ['In one of 50 fair groups', { fairGroups => \1 }, \&tenant],
        ['Job key', {}, sub { key => new_name() }],
        ['Deduplication id', { deduplicationWindowSeconds => 300 }, sub { deduplicationId => new_name() }],
        ['FIFO, deduplication id', \%fifo, sub { groupId => 'group', deduplicationId => new_name() }],
        ['FIFO, content-based deduplication', { %fifo, contentBasedDeduplication => \1 },
         sub { groupId => 'group', body => sprintf '%0198d', ++$serial }])
    {
        my ($name, $settings, $fields) = @$case;
        my $queue = new_queue(%$settings);

        bytes_row($name, growth($ITEMS, sub { send_all($queue, $fields) }) - $plain, $ADDED);
    }

    my $queue = new_queue();

    bytes_row('`Idempotency-Key`', growth($ITEMS, sub {
        expect($queue->post('/messages', { body => $BODY }, headers => { 'Idempotency-Key' => new_name() }), 201)
            for 1 .. $ITEMS;
    }) - $plain, $ADDED);

    my @left = map { left_by_fifo($_) } sub { 'group' }, \&new_name;

    bytes_row('FIFO deduplication id, after the ack', $left[0]);
    bytes_row('FIFO group, after the ack', $left[1] - $left[0]);

    return;
}

sub waiting_jobs {
    bytes_row("Node.js package's job of $_ bytes", Jobs::waiting_jobs('node-1', bytes => $_)->{bytes}) for 200, 1000;

    return;
}

sub left_by_fifo {
    my ($group) = @_;

    my $queue = new_queue(kind => 'fifo');

    return growth($ITEMS, sub {
        send_all($queue, sub { groupId => $group->(), deduplicationId => new_name() });
        settle($queue, ack => [], receive_batch($queue, 10)) for 1 .. $ITEMS / 10;
    });
}

sub received {
    my %policy = (retryPolicy => { delaysSeconds => [60] });

    for my $case (
        ['Running, in batches of 10', 10, {}],
        ['Running, unbatched', 1, {}],
        ['Running, unbatched, with a retry policy', 1, \%policy],
        ['Running in a fair group, in batches of 10', 10, { fairGroups => \1 }],
        ['Running in a fair group, with a retry policy', 10, { fairGroups => \1, %policy }],
        ["Waiting for a retry after \"worker: $REASON\"", 10, {}, fail => [3600, $REASON]],
        ["Dead letter after \"worker: $REASON\"", 10,
         { redrivePolicy => { deadLetterQueueId => new_queue()->name, maxReceiveCount => 3 } }, dead_letter => [$REASON]])
    {
        my ($name, $batch, $settings, @outcome) = @$case;
        my $queue = new_queue(%$settings);

        send_all($queue, $settings->{fairGroups} && \&tenant);
        bytes_row($name, growth($ITEMS, sub {
            my @messages = map { receive_batch($queue, $batch) } 1 .. $ITEMS / $batch;

            settle($queue, @outcome, @messages) if @outcome;
        }), $ADDED);
    }

    return;
}

# Redis frees a stream node of about 4 KB only when all of its messages have left.

sub staying {
    for my $case (
        ['Scheduled, among ungrouped messages', {}, { delaySeconds => $DAY }],
        ['Scheduled, among grouped messages', { fairGroups => \1 }, { delaySeconds => $DAY }, 'grouped'],
        ['Waiting for a retry', {}, { body => 'f' x 198 }],
        ['In a group at its limit', { maxInFlightPerGroup => 10 }, { body => 'r' x 198, groupId => 'busy' }, 'grouped'])
    {
        my ($name, $settings, $fields, $is_grouped) = @$case;
        my $queue = new_queue(%$settings);
        my @neighbors = map { +{ body => $BODY, $is_grouped ? (groupId => "tenant-$_") : () } } 1 .. 19;

        bytes_row("$name, while 19 of 20 are acknowledged", growth($STAYING, sub {
            $queue->send(({ body => $BODY, %$fields }, @neighbors) x $STAYING);

            while (my @messages = $queue->receive(maxMessages => 10)) {
                settle($queue, ack => [], grep { $_->{body} eq $BODY } @messages);
                settle($queue, fail => [3600, $REASON], grep { $_->{body} =~ /^f/ } @messages);
            }
        }));

        my ($visible, $in_flight, $delayed) = split ' ', $queue->counts;

        die "$name: ${\ $queue->counts} stay\n" if $visible + $in_flight + $delayed != $STAYING;
    }

    return;
}

sub protocols {
    my $topic = Pubsub::topic(10);

    bytes_row('Pub/Sub message, per subscription',
              growth(10 * $ITEMS, sub { Pubsub::publishes($topic, $ITEMS / 10, 10) }));

    my $increasing_id = sub { sprintf '01938f2c-7a10-7000-8000-%012d', ++$serial };
    my $random_id = sub { sprintf '%08x-7a10-4000-8000-%012d', rand 2**32, ++$serial };

    for my $case (['in batches of 100', 1, $increasing_id], ['with random transaction ids', 1, $random_id],
                  ['alone in its partition', $ITEMS, $increasing_id])
    {
        my ($name, $partitions, $new_id) = @$case;
        my $log = new_name();

        bytes_row("Log message, $name", growth($ITEMS, sub {
            expect(client()->post(Queen::API . '/push', { items => [map { +{
                queue => $log, payload => $BODY, transactionId => $new_id->(), partition => 'p-' . $serial % $partitions,
            } } 1 .. 100] }), 201) for 1 .. $ITEMS / 100;
        }));
    }

    my $queue = new_queue(name => 'render');

    bytes_row('Stored reply of 200 bytes', growth($ITEMS, sub {
        for (1 .. $ITEMS) {
            expect(client()->post('/render', $BODY, headers => { Prefer => 'respond-async' }), 202);

            my ($message) = receive_batch($queue, 1);
            my $reply = { receiptHandle => $message->{receiptHandle}, status => 200, body => 'x' x 200 };

            expect(client()->post('/v1/receipts/reply', { entries => [$reply] }), 200)->{results}[0]{ok}
                or die "the reply was rejected\n";
        }
    }));

    return;
}

# Each resource is used once, which makes Redis cache its settings in Lua.

sub resources {
    my $count = 900;                # a topic can have 1,000 subscriptions
    my $topic = Pubsub::topic(0);
    my %settings = (retryPolicy => { delaysSeconds => [5, 60, 600] },
                    redrivePolicy => { deadLetterQueueId => new_queue()->name, maxReceiveCount => 4 });

    for my $case (
        ['Queue with retries and dead letters' => sub {
            my $queue = new_queue(%settings);

            $queue->send($BODY);
            settle($queue, ack => [], receive_batch($queue, 1));
        }],
        [Topic => sub { Pubsub::publishes(Pubsub::topic(0), 1, 1) }],
        ['Pub/Sub subscription' => sub {
            my $path = 'subscriptions/' . new_name();

            Pubsub::put($path, { topic => "projects/pubsub/topics/$topic" });
            expect(client()->post(Pubsub::API . "/$path:pull", { maxMessages => 1, returnImmediately => \1 }), 200);
        }])
    {
        my ($name, $create) = @$case;

        $create->();

        my @before = memory();

        $create->() for 1 .. $count;

        my @after = memory();

        row($name, values => [map { [sprintf '%.0f %s', ($after[$_] - $before[$_]) / $count, ('bytes', 'in Lua')[$_]] } 0, 1]);
    }

    return;
}

sub aof_growth {
    my ($action) = @_;

    my $before = Bench::aof_bytes(redis());

    $action->();

    return (Bench::aof_bytes(redis()) - $before) / $ITEMS;
}

sub written {
    for my $batch (10, 1) {
        my $queue = new_queue();

        bytes_row("AOF, send $batch", aof_growth(sub { $queue->send(($BODY) x $batch) for 1 .. $ITEMS / $batch }));
        bytes_row("AOF, receive + ack $batch", aof_growth(sub {
            settle($queue, ack => [], receive_batch($queue, $batch)) for 1 .. $ITEMS / $batch;
        }));
    }

    return;
}

# From send to ack, at 100 jobs per second, so that the consumers wait for each.

sub written_by_jobs {
    for my $case (['plain HTTP', JobSetup => 'minimal-1'], ['Node.js package', JobPackageSetup => 'node-1'],
                  ['Node.js package, with a result', JobPackageSetup => 'node-1', results => 1])
    {
        my ($name, $class, $setup, %load) = @$case;
        my %runs = Jobs::run_rounds($class, [$setup], rate => 100, %load);

        bytes_row("AOF, whole job, $name", median(map { $_->{aof} } @{ $runs{$setup} }));
    }

    return;
}

1;
