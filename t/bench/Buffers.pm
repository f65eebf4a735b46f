package Buffers;

# Peak memory of a worker with many large requests, and with slow readers.

use strict;
use warnings;

use IO::Select;

use NgxQueues::Process qw/reap slurp spawn spurt/;
use NgxQueues::Queue;
use NgxQueues::Server;

use Figures;

my $CLIENTS = 300;
my $TARGET_MB = 384;

# It is compressed a thousandfold, which must not let responses exceed the limit.
my $MESSAGE = '{"body":"' . 'x' x 1048576 . '"}';
my $BATCH = qq({"messages":[$MESSAGE,$MESSAGE,$MESSAGE]});


sub lines {
    measure("$CLIENTS sends of 3 MiB, Redis paused for 4 s", '128k', \&sends);
    measure('Same, with `client_body_buffer_size 4m`', '4m', \&sends);
    measure("$CLIENTS unread responses of 3 MiB", '128k', \&slow_readers);

    return;
}

# uses a new worker, because the kernel reports the peak of its whole life

sub measure {
    my ($name, $body_buffer, $load) = @_;

    my $server = NgxQueues::Server->new(log_level => 'error',
        server => 'listen unix:%%DIR%%/http.sock; client_max_body_size 12m;'
                  . "client_body_buffer_size $body_buffer;");
    my $queue = NgxQueues::Queue->new($server, maxMessageBytes => 1048576);
    my ($worker) = $server->worker_pids;
    my %statuses;

    $statuses{$_}++ for $load->($server, $queue->path('/messages'));

    my ($kib) = slurp("/proc/$worker/status") =~ /^VmHWM:\s+(\d+)/m
        or die "the worker has exited\n";
    my $peak = $kib * 1024 / 1e6;

    row($name, values => [
        [sprintf('peak RSS %.0f MB', $peak), $peak < $TARGET_MB,
         "< $TARGET_MB"],
        map { ["$statuses{$_} with status $_", undef, ''] }
            sort keys %statuses]);

    $server->terminate;
    $server->redis->kill;

    return;
}

sub sends {
    my ($server, $path) = @_;

    my $dir = $server->dir;

    spurt("$dir/batch", $BATCH);
    $server->redis->stop;

    my $curl = spawn({ out => "$dir/statuses" },
        qw/curl --no-progress-meter --parallel --parallel-immediate -X POST/,
        '--parallel-max', $CLIENTS, '-w', '%{http_code}\n',
        '-H', 'Authorization: Bearer ' . $server->key,
        ('-T', "$dir/batch", '-o', '/dev/null', $server->url . $path)
            x $CLIENTS);

    sleep 4;
    $server->redis->cont;
    reap($curl, 120);

    return slurp("$dir/statuses") =~ /^(\d+)$/mg;
}

# on a Unix socket, whose kernel buffer holds little of a response

sub slow_readers {
    my ($server, $path) = @_;

    my $client = $server->client(unix => $server->dir . '/http.sock');
    my (@readers, @statuses);

    $client->post($path, $BATCH)->{status} == 201 or die "the send failed\n";

    for (1 .. $CLIENTS) {
        push @readers, $client->start(GET => $path);

        IO::Select->new($readers[-1]{fh})->can_read(30) or die "no response\n";
        sysread $readers[-1]{fh}, my $start, length 'HTTP/1.1 200';
        push @statuses, substr $start, -3;
    }

    return @statuses;
}


1;
