#!/usr/bin/perl

# No default deletes a waiting message: the retention of each origin, and where expired
# messages go. Two nodes share the queues, and o/p keeps its messages on disk.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Messages qw/consume_all reason/;
use NgxQueues::PackedQueue qw/directives content labels/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $DAY = 86_400;
my $dir = temp_dir() . '/backlog';
my %options = NgxQueues::Sqs::server_options();

$options{http} .= directives($dir) . <<'END';
queues_queue o/p/declared;
queues_queue o/p/declared.fifo;
queues_queue o/p/archive;
queues_queue o/p/retried_copies retry=1s;
queues_queue o/p/events fifo retention=14d dead_letter=events-failed max_receives=20;
END
$options{server} .= <<'END';
location = /archived { queues_enqueue o/p/declared copy=archive; }
location = /copied { queues_enqueue o/p/declared copy=retried_copies; }
END

my $server = NgxQueues::Server->new(%options, workers => 2, redis => { clock => 1 });
my $node = NgxQueues::Server->new(%options, node_of => $server);
my $sqs = NgxQueues::Sqs->new($server);

sub existing { my ($name) = @_; return NgxQueues::Queue->existing($server, 'o/p', $name) }
sub create { my (@settings) = @_; return NgxQueues::Queue->new($server, @settings) }
sub days { my ($name) = @_; return existing($name)->is('retentionSeconds') / $DAY }

sub fill {
    my ($queue) = @_;

    $queue->send(map { +{ body => content($_), $queue->is('kind') eq 'fifo'
                          ? (groupId => 'g', deduplicationId => $_) : () } } qw/a b/);

    return $queue;
}

sub received { my ($queue) = @_; return labels(consume_all($queue, at => $node->client)) }

# The totals of a queue that has become empty.

sub exits {
    my ($queue) = @_;

    wait_for { $queue->counts eq '0 0 0' };

    my $totals = expect($queue->get(''), 200)->{totals};

    return "$totals->{deadLettered} moved, $totals->{expired} deleted";
}

sub sqs_queue {
    my ($name, %attributes) = @_;
    my $arn = $sqs->attributes($sqs->queue("$name-dead"))->{QueueArn};

    $sqs->queue($name, %attributes,
                RedrivePolicy => qq({"deadLetterTargetArn":"$arn","maxReceiveCount":4}));

    return existing($name);
}

subtest 'a retention that was chosen' => sub {
    my (%queues, %dead);

    for my $kind (qw/standard fifo/) {
        for my $action ('', 'delete') {
            my $name = $kind . $action;

            $dead{$name} = create(kind => $kind);
            $queues{$name} = fill(create(kind => $kind, retentionSeconds => 14 * $DAY,
                redrivePolicy => { deadLetterQueueId => $dead{$name}->name, maxReceiveCount => 5,
                                   $action ? (onExpiry => $action) : () }));
        }
    }

    wait_for { existing('events')->is('redrivePolicy') };
    ($queues{declared}, $dead{declared}) = (fill(existing('events')), existing('events-failed'));
    $server->redis->advance(15 * $DAY);

    for my $name (qw/standard fifo declared/) {
        is(exits($queues{$name}), '2 moved, 0 deleted', $name);

        my @letters = consume_all($dead{$name}, at => $node->client);

        is(labels(@letters), 'a b', 'they are dead letters');
        like(reason($_), qr/^expired: /, 'with their reason') for @letters;
    }

    is(exits($queues{"${_}delete"}), '0 moved, 2 deleted', "$_ with onExpiry") for qw/standard fifo/;
};

subtest 'queues that SQS creates' => sub {
    my %queues = (plain => sqs_queue('plain'), updated => sqs_queue('updated'),
                  adopted => sqs_queue('adopted'),
                  retried => sqs_queue('retried', RetryDelaysSeconds => '5'));
    my $client = $server->client;

    is(days('plain'), 4, 'keep messages for 4 days');
    is_deeply([ sort keys %{ $queues{plain}->is('redrivePolicy') } ],
              [qw/deadLetterQueueId maxReceiveCount/], 'and have no onExpiry');
    expect($client->patch($queues{updated}->path, { maxBacklog => 5 }), 200);
    expect($client->patch($queues{adopted}->path,
                          { redrivePolicy => $queues{adopted}->is('redrivePolicy') }), 200);
    fill($_) for values %queues;
    $server->redis->advance(4 * $DAY);

    is(exits($queues{plain}), '0 moved, 2 deleted', 'expiry deletes, as on AWS');
    is(exits($queues{updated}), '0 moved, 2 deleted', 'also after an update of another setting');
    is(exits($queues{adopted}), '2 moved, 0 deleted', 'not with a policy from the Queues API');
    is(exits($queues{retried}), '2 moved, 0 deleted', 'nor with a retry policy');
};

subtest 'default queues' => sub {
    NgxQueues::Cli->new(server => $server)->ok(qw/queues create command/);

    my @queues = map { fill($_) } create(name => 'api'), create(name => 'api.fifo', kind => 'fifo'),
                                  map { existing($_) } qw/declared declared.fifo command/;
    my $scheduled = create();

    ok(scalar(() = glob "$dir/*/*"), 'messages are on disk');
    $scheduled->send({ body => content('later'), delaySeconds => 31 * $DAY });
    expect($_->post('/pause'), 200) for @queues;
    $server->redis->advance(366 * $DAY);

    for my $queue (@queues) {
        expect($queue->post('/resume'), 200);
        is(received($queue), 'a b', $queue->name . ' delivers after a pause of a year');
    }

    is(received($scheduled), 'later', "so does next month's job");
    is(days('archive'), 4, 'an archive keeps 4 days');
    is(days('retried_copies'), 400, 'but not copies that are work');
};

sub declare {
    my ($directives) = @_;

    $server->configure(server => 'location = /in { queues_enqueue o/p/four copy=copies; }',
                       http => $options{http} . $directives);

    return $server->reload(drained => 30);
}

# Redis records it in the last step of applying a declaration.

sub recorded_backlog {
    my ($name) = @_;
    my $queue = existing($name);

    return $queue->redis->call('HGET', $queue->key =~ s/:h:/:q:/r, 'dq:mx') // 0;
}

subtest 'a stored queue that nginx.conf declares' => sub {
    my %stored = (four => 4, five => 5, explicit => 4, copies => 4, implied => 4);

    create(name => $_, retentionSeconds => $stored{$_} * $DAY) for keys %stored;
    declare(<<'END');
queues_queue o/p/four max_backlog=1 dead_letter=implied max_receives=1;
queues_queue o/p/five max_backlog=1;
queues_queue o/p/explicit max_backlog=1 retention=4d;
queues_queue o/p/copies max_backlog=1;
queues_queue o/p/plain max_backlog=1 dead_letter=plain-dead max_receives=1;
END

    wait_for { !grep { !recorded_backlog($_) } qw/four five explicit copies plain/ };
    is_deeply({ map { $_ => days($_) } keys %stored }, { %stored, four => 400 },
              'only 4 days that nothing has chosen are raised');
    ok(existing('plain')->is('deadLettersOnExpiry'), 'dead_letter= ends the expiry of SQS');

    expect($server->client->patch(existing('four')->path, { retentionSeconds => 4 * $DAY }), 200);
    declare('queues_queue o/p/four max_backlog=2; queues_queue o/p/copies;');
    wait_for { recorded_backlog('four') == 2 };
    is(days('four'), 4, 'a later choice of 4 days outlasts a reload');
};

$node->finish;
$server->finish;
done_testing;
