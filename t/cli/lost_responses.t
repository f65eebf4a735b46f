#!/usr/bin/perl

# Bulk sends and imports store each line once, also if responses are lost.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Messages qw/bodies peek_all/;
use NgxQueues::Queue;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { clock => 1 });
my $cli = NgxQueues::Cli->new(server => $server);

sub response {
    my ($status, $body) = @_;

    return "HTTP/1.1 $status X\r\nConnection: close\r\nContent-Length: "
           . length($body) . "\r\n\r\n$body";
}

# Runs queuectl behind a proxy that forwards one request for each step. A step
# returns what queuectl gets instead of the response.

sub behind_proxy {
    my ($steps, $stdin, @words) = @_;
    my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 5, Timeout => 60)
        or die "listen: $!\n";
    my $run = $cli->start({ stdin => $stdin, seconds => 60 }, @words,
                          '--endpoint', 'http://127.0.0.1:' . $listener->sockport);

    for my $step (@$steps) {
        my $client = $listener->accept or die 'no request: ', $cli->err($run), "\n";
        my $head = do { local $/ = "\r\n\r\n"; <$client> };
        my ($length) = $head =~ /^Content-Length: (\d+)/mi;
        my $upstream = IO::Socket::INET->new($server->url =~ s{^http://}{}r)
            or die "connect: $!\n";

        read $client, my $body, $length // 0;
        print {$upstream} $head =~ s/\r\n/\r\nConnection: close\r\n/r, $body;
        print {$client} $step->(do { local $/ = undef; <$upstream> });
        close $client;
    }

    close $listener;

    return $cli->end($run);
}

my $pass = sub { return shift };
my $lose = sub { return '' };
my $cut = sub { return substr shift, 0, -5 };
my $gateway = sub { return response(504, '<html>') };
my $quiet = "queuectl: 20 messages sent, 0 lines rejected\n";

for my $case (['standard', $lose, "x\n", qw/send --lines/],
              ['fifo', $gateway, "x\n", qw/send --lines --group g/],
              ['standard', $cut, qq({"body":"x","messageId":"m"}\n), qw/messages import/])
{
    my ($kind, $fault, $line, @command) = @$case;
    my $queue = NgxQueues::Queue->new($server, kind => $kind);
    my $result = behind_proxy([$fault, $pass, $pass], $line x 20, @command, $queue->name);

    is("$result->{status} " . $result->{err} =~ s/\A.*; retrying in 1 s\n//r, "0 $quiet",
       "$kind: @command retries");
    is(bodies(peek_all($queue)), join(' ', ('x') x 20), 'and stores each of the equal lines once');
}

my $queue = NgxQueues::Queue->new($server);
my $result = behind_proxy([$lose], "a\nb\n", qw/send --lines --retries 1/, $queue->name);

like("$result->{status} $result->{err}",
     qr/^5 .*lines 1 to 2 may or may not have been stored\n.*no message was confirmed$/s,
     'a later connection failure does not hide that the batch may be stored');

$queue = NgxQueues::Queue->new($server, deduplicationWindowSeconds => 1);
$result = behind_proxy([sub { $server->redis->advance(2); return '' }, $pass, $pass],
                       "a\n", qw/send --lines/, $queue->name);

is(bodies(peek_all($queue)), 'a a', 'a retry after the deduplication window');
like($result->{err}, qr/warning: lines 1 to 1 may have been stored twice/, 'is reported');

$server->finish;
done_testing;
