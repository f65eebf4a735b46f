package NgxQueues::Replies;

# A pull worker for acme/shop, and the metrics of "reply=" at /metrics.
#
#     my ($message) = take($client, 'jobs');
#     reply($client, $message, status => 201, body => 'done');
#     waiting($client, 2);                  until two requests wait
#     outcomes($client)->{returned};

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Enqueue 'project';
use NgxQueues::Metrics;
use NgxQueues::Wait;

our @EXPORT_OK = qw/take reply waiting outcomes summary/;

sub take {
    my ($client, $queue, $count) = @_;

    my @messages;

    wait_for {
        push @messages, @{ $client->post(project . "/queues/$queue/messages/receive",
            { maxMessages => 10, visibilityTimeoutSeconds => 3600 })->{json}{messages} };
        @messages >= ($count // 1);
    } 60 or die "too few messages in $queue\n";

    return @messages;
}

sub reply {
    my ($client, $message, %reply) = @_;

    my $response = $client->post('/v1/receipts/reply', { entries => [{
        receiptHandle => $message->{receiptHandle}, status => 200,
        body => "re: $message->{body}", %reply }] });

    die "reply: $response->{body}\n" if !$response->{json}{results}[0]{ok};

    return;
}

sub waiting {
    my ($client, $count) = @_;

    return NgxQueues::Metrics->new($client)
        ->is('queues_reply_waiting_requests', $count, 60);
}

sub outcomes {
    my ($client) = @_;

    return { NgxQueues::Metrics->new($client)->scrape
                 =~ /^queues_replies_total\{outcome="(\w+)"\} (\d+)/mg };
}

# The status, and the error code or else the body, of a response or a started request.

sub summary {
    my ($response) = @_;

    ($response) = NgxQueues::Client->wait_all([$response], 60) if ref $response ne 'HASH';

    my $error = $response->{status} >= 400 && ref $response->{json} eq 'HASH'
                && $response->{json}{error};

    return "$response->{status} " . ($error || ($response->{body} // $response->{error}));
}

1;
