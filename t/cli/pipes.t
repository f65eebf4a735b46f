#!/usr/bin/perl

# A command that acknowledges what it prints needs --yes to print into a pipe or a socket.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(locations => <<'END');
location /             { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location /api/v1/      { queues_queen_api o/p; }
END
my $cli = NgxQueues::Cli->new(server => $server);

my %THROUGH = (
    pipe => ['bash', '-o', 'pipefail', '-c', '"$@" | cat', 'bash'],
    socket => [$^X, '-MSocket', '-e', <<'END'],
socketpair(my $reader, my $writer, AF_UNIX, SOCK_STREAM, 0) or die $!;
if (!fork) { open STDOUT, '>&', $writer or die $!; exec @ARGV }
close $writer;
print <$reader>;
wait;
exit $? >> 8;
END
);

sub through {
    my ($kind, $line) = @_;

    return join '|', @{ $cli->run({ command => [@{ $THROUGH{$kind} }, $cli->binary, split ' ', $line] }) }{qw/status out err/};
}

$cli->ok(split ' ') for 'queues create jobs', 'topics create news', 'topics subscribe news reader';

for (['send jobs 42', 'drain jobs --raw'],
     ['topics publish news 42', 'subs pull reader --max 2 --ack --lines'],
     ['logs push events 42', 'logs pop events --batch 2 --ack --raw'],
     ['logs push events 42', 'logs pop events --all --ack --raw'])
{
    my ($send, $take) = @$_;

    for my $kind (sort keys %THROUGH) {
        $cli->ok(split ' ', $send);
        like(through($kind, $take), qr/\A2\|\|.*write to a file, or pass --yes\nSee: .*\n\z/, "$take rejects a $kind");
        like(through($kind, "$take --yes"), qr/\A0\|42\n\|/, 'receives nothing, and works with --yes');
    }

    $cli->ok(split ' ', $send);
    is($cli->ok(split ' ', $take)->{out}, "42\n", 'a file needs no --yes');
}

$cli->ok(split ' ') for 'send jobs 42', ('topics publish news 42', 'logs push events 42') x 2;

is(through('pipe', $_), "0|42\n|", "nor does $_")
    for 'receive jobs --ack --raw', 'subs pull reader --ack --lines', 'logs pop events --ack --raw',
        'subs pull reader --lines', 'logs pop events --raw';

$server->finish;
done_testing;
