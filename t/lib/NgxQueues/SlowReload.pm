package NgxQueues::SlowReload;

# A reload during which nginx waits for an included named pipe.
#
#     slow_reload($server, 3);       returns when the new workers serve

use strict;
use warnings;

use Exporter 'import';
use Fcntl qw/O_NONBLOCK O_WRONLY/;
use POSIX 'mkfifo';
use Time::HiRes 'sleep';

use NgxQueues::Wait;

our @EXPORT_OK = 'slow_reload';

# nginx reads the pipe as an empty file once it has a writer.

sub pass_pipe {
    my ($path) = @_;

    wait_for { sysopen my $writer, $path, O_WRONLY | O_NONBLOCK } 60
        or die "nginx does not read $path\n";

    return;
}

sub slow_reload {
    my ($server, $seconds) = @_;

    my @pipes = map { $server->dir . "/$_.pipe" } qw/begin end/;
    my @old = $server->worker_pids;

    -p or mkfifo($_, 0600) or die "mkfifo: $!\n" for @pipes;

    local $server->{main} = join ' ', $server->{main} // '', map { "include $_;" } @pipes;

    $server->configure;
    $server->signal('HUP');

    pass_pipe($pipes[0]);
    sleep $seconds;
    pass_pipe($pipes[1]);

    return $server->await_reload(\@old);
}

1;
