package NgxQueues::SpoolRequests;

# Treats the folders of an NgxQueues::Spool alike. A queue's inbox must be /QUEUE, and gets a
# deduplication id as ?id=. The folder '' stands for the log "log".
#
#     $spool->post(request_for('fifo', 'body', 'optional id'));
#     post_each($spool, \@folders, 1 .. 5);     the distinct results: "spooled"
#     consume($spool, 'fifo');                  "1 2 3 4 5"

use strict;
use warnings;

use Exporter 'import';
use List::Util qw/min uniq/;

use NgxQueues::Queen;

our @EXPORT_OK = qw/request_for post_each consume tickets commands_per_request/;

sub request_for {
    my ($folder, $body, $id) = @_;

    return "/$folder" . ($id ? "?id=$id" : ''), $body if $folder;
    return '/api/v1/push',
           { items => [{ queue => 'log', payload => $body, $id ? (transactionId => $id) : () }] };
}

sub post_each {
    my ($spool, $folders, @bodies) = @_;

    my @results;

    for my $body (@bodies) {
        push @results, map { $spool->post(request_for($_, $body)) } @$folders;
    }

    return join ' ', uniq @results;
}

sub consume {
    my ($spool, $folder) = @_;

    return join ' ', $spool->bodies($folder) if $folder;

    $spool->wait_for_connections;

    return NgxQueues::Queen::data(
        NgxQueues::Queen->new($spool)->messages('log', batch => 1000, autoAck => 'true'));
}

# The serial number of each slot in a Redis, or the number of slots.

sub tickets {
    my ($redis) = @_;

    my @serials = map { @{ $redis->command('HVALS', $_) } } @{ $redis->command(qw/KEYS *:tk:*/) };

    return @serials;
}

# The Redis commands of the cheapest of several requests, because some do periodic work.
# TIME does not count: the check of the memory reserve skips it in a burst.

sub commands_per_request {
    my ($spool, $folder) = @_;

    my $monitor = $spool->redis->client;
    my ($is_send, @counts);

    $monitor->call('MONITOR');
    $spool->post(request_for($folder, $_, $spool->pid . "-$_")) for 1 .. 8;
    $spool->redis->command(qw/PING end/);

    while ((my $line = $monitor->get) !~ /"PING" "end"\z/) {
        if ($line =~ /\A\S+ \[\d+ lua\]/) {
            $counts[-1]++ if $is_send && $line !~ /"TIME"\z/;
        } else {
            $is_send = $line =~ /"FCALL" "ngxq_[0-9a-f]+_(?:send|log_push)/;
            push @counts, 0 if $is_send;
        }
    }

    consume($spool, $folder);

    return min(@counts) || die "no request has reached Redis\n";
}

1;
