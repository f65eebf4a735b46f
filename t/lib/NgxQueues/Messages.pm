package NgxQueues::Messages;

# Peek pages, dead letters and messages by id, for an NgxQueues::Queue.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Api 'expect';
use NgxQueues::Queue;

our @EXPORT_OK = qw/queue_pair send_all peek_all bodies dead_letter_all
                    consume_all delete_message redrive_ids run_now reason/;

my $serial = 0;

# Returns a queue that allows one receive, and its dead-letter queue.

sub queue_pair {
    my ($server, $kind, %options) = @_;
    my @common = ($server, kind => $kind, visibilityTimeoutSeconds => 600,
                  %options);
    my $dead = NgxQueues::Queue->new(@common);

    return NgxQueues::Queue->new(@common, redrivePolicy => {
        deadLetterQueueId => $dead->name, maxReceiveCount => 1 }), $dead;
}

# In a FIFO queue, the group is the body without its trailing digits.

sub send_all {
    my ($queue, @bodies) = @_;

    return $queue->send(@bodies) if $queue->is('kind') ne 'fifo';
    return $queue->send(map { +{ body => $_, groupId => s/\d+\z//r,
                                 deduplicationId => 'id' . $serial++ } } @bodies);
}

sub peek_all {
    my ($queue, $query, $after_page) = @_;
    my ($token, @messages);

    $query //= 'limit=100';

    for (1 .. 1000) {
        my $page = expect($queue->get("/messages?$query"
                          . ($token ? "&pageToken=$token" : '')), 200);

        push @messages, @{ $page->{messages} };
        $after_page->(@{ $page->{messages} }) if $after_page;
        $token = $page->{nextPageToken} or return @messages;
    }

    die "the pages do not end\n";
}

sub bodies {
    my (@messages) = @_;

    return join ' ', map { $_->{body} } @messages;
}

sub dead_letter_all {
    my ($queue) = @_;

    for (1 .. 100) {
        $queue->drain(visibilityTimeoutSeconds => 0);
        return if $queue->counts eq '0 0 0';
    }

    die "messages are left\n";
}

sub consume_all {
    my ($queue, %options) = @_;
    my @messages;

    while (my @batch = $queue->receive(maxMessages => 10, %options)) {
        $queue->ack(@batch);
        push @messages, @batch;
    }

    return @messages;
}

sub delete_message {
    my ($queue, $id) = @_;

    return $queue->client->delete($queue->path("/messages/$id"))->{status};
}

sub redrive_ids {
    my ($queue, @ids) = @_;

    return expect($queue->post('/redrive', { messageIds => \@ids }), 200);
}

# Without ids, all waiting retries.

sub run_now {
    my ($queue, @ids) = @_;

    return expect($queue->post('/messages/run-now',
                               @ids ? { messageIds => \@ids } : {}), 200);
}

sub reason {
    my ($message) = @_;

    return $message->{attributes}{'ezgh.deadLetterReason'};
}

1;
