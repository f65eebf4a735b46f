#!/usr/bin/perl

# Runs one scenario without packing, with the default, with "compress" and with "disk".
# Clients must see no difference.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Stored 'forms';

my $dir = temp_dir() . '/backlog';
my %forms = (off => 'plain', default => 'record', compress => 'record', disk => 'reference');
my %options = NgxQueues::Sqs::server_options();
my $locations = join '', map { "location /$_/ { queues_sqs_api o/$_; }\n" } keys %forms;
my $server = NgxQueues::Server->new(http => <<"END", locations => <<"END");
$options{http}
queues_redis_timeout 60s;
queues_backlog_path $dir min_free=0;
queues_backlog o/off off;
queues_backlog o/compress compress after=0;
queues_backlog o/disk disk after=0;
END
location /v1/ { queues_api; }
$locations
END

my @bodies = map { $_ x 400 } "caf\x{e9} \x{1f600}", "\"\\\n\0\x01\x02", '{"a":1}';
my %attributes = (empty => '', quote => '"ezgh.deadLetterReason":"', long => 'a' x 600);
my %kinds = (
    standard => { finishedRetentionSeconds => 600, finishedBodies => \1 },
    hashed => { contentBasedDeduplication => \1, deduplicationWindowSeconds => 600 },
    fifo => { contentBasedDeduplication => \1, kind => 'fifo' },
);

# Removes what differs between any two runs.

sub comparable {
    my (@messages) = @_;

    for my $message (@messages) {
        delete @{$message}{ grep { /(?:At|Handle|messageId|Until)\z/ } keys %$message };
        delete @{ $message->{attributes} }{
            qw/ezgh.deadLetteredAt ezgh.deadLetterSourceQueue/ };
    }

    return \@messages;
}

sub peek {
    my ($queue, $state) = @_;

    return @{ expect($queue->get("/messages?limit=100&state=$state"), 200)->{messages} };
}

sub queues_api {
    my ($project, $kind) = @_;

    my $is_fifo = $kind eq 'fifo';
    my %settings = (project => $project, %{ $kinds{$kind} });
    my %group = $is_fifo ? (groupId => 'g') : ();
    my $suffix = $is_fifo ? '.fifo' : "-$kind";
    my ($dead, $restored) = map {
        NgxQueues::Queue->new($server, %settings, name => "$_$suffix") } qw/dead restored/;
    my $queue = NgxQueues::Queue->new($server, %settings, name => "jobs$suffix",
        visibilityTimeoutSeconds => 600,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my (%seen, @forms);

    my @ids = $queue->send(map { +{ body => $_, attributes => \%attributes, %group } }
                           @bodies, $bodies[0]);

    $seen{duplicate} = $ids[3] eq $ids[0];
    $queue->send({ body => 'later' x 500, delaySeconds => 600 }) if !$is_fifo;
    push @forms, forms($queue);

    $seen{$_} = comparable(peek($queue, $_)) for qw/visible delayed/;
    $seen{by_id} = comparable(expect($queue->get("/messages/$ids[1]"), 200));

    my @received = $queue->drain;

    $seen{in_flight} = comparable(peek($queue, 'inFlight'));
    $queue->dead_letter('a "quoted" reason', @received);
    $seen{received} = comparable(@received);
    push @forms, forms($dead);

    my @exported = peek($dead, 'visible');

    expect($restored->post('/messages/import', { messages => \@exported }), 201);
    push @forms, forms($restored);
    $seen{dead_letters} = comparable(@exported);
    $seen{imported} = comparable(peek($restored, 'visible'));

    expect($restored->post('/redrive', { destinationQueueId => $queue->name }), 200);
    expect($dead->post('/redrive', {}), 200);
    @received = $queue->drain;

    if ($kind eq 'standard') {
        $queue->ack(@received);
        $seen{finished} = [ sort map { $_->{body} // () } peek($queue, 'finished') ];
    }

    $seen{redriven} = comparable(@received);

    return (\%seen, @forms);
}

sub sqs {
    my ($project, $kind) = @_;

    my $is_fifo = $kind eq 'fifo';
    my $sqs = NgxQueues::Sqs->new($server, path => $project =~ s{\Ao}{}r . '/');
    my $name = $is_fifo ? 'sqs.fifo' : 'sqs';
    my $queue = NgxQueues::Queue->new($server, project => $project, name => $name,
        $is_fifo ? (kind => 'fifo', contentBasedDeduplication => \1) : ());
    my $sent = $sqs->call(SendMessageBatch => QueueUrl => $name, Entries => [
        map { +{ Id => "m$_", MessageBody => "<$_>&\x{e9}" x 400,
                 $is_fifo ? (MessageGroupId => 'g') : (),
                 MessageAttributes => { b => { DataType => 'Binary',
                                               BinaryValue => 'AAEC' } } } } 1, 2]);
    my $forms = forms($queue);
    my $received = $sqs->call(ReceiveMessage => QueueUrl => $name,
                              MaxNumberOfMessages => 10,
                              MessageAttributeNames => ['All']);

    delete @{$_}{qw/MessageId ReceiptHandle SequenceNumber/}
        for @{ $sent->{Successful} }, @{ $received->{Messages} };

    return ({ sent => $sent->{Successful}, received => $received->{Messages} }, $forms);
}

for my $case ([\&queues_api, standard => redriven => 8], [\&queues_api, hashed => redriven => 6],
              [\&queues_api, fifo => redriven => 6], map { [\&sqs, $_ => received => 2] } qw/standard fifo/)
{
    my ($scenario, $kind, $last, $count) = @$case;
    my ($expected, @plain) = $scenario->('o/off', $kind);

    is(scalar @{ $expected->{$last} }, $count, "$kind: $count messages are $last");
    is(scalar @{ $expected->{finished} }, $count, 'and keep their bodies') if $expected->{finished};
    like("@plain ", qr/\A(?:plain )+\z/, 'off: none is packed');

    for my $mode (qw/default compress disk/) {
        my ($seen, @forms) = $scenario->("o/$mode", $kind);

        # Lua needs plain bodies to hash them, but an import has ids instead.
        my $form = $mode eq 'default' && $kind eq 'hashed' ? 'plain|record' : $forms{$mode};

        like("@forms ", qr/\A(?:(?:$form) )+\z/, "$mode: all are stored as $form");
        is_deeply($seen, { %$expected, $mode eq 'disk' && $seen->{finished} ? (finished => []) : () },
                  '... with the same results, except that a finished job keeps no file');
    }
}

$server->finish;

done_testing;
