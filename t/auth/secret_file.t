#!/usr/bin/perl

# A line of queues_secret_file is blank, a comment or one key.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'spurt';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::TextForms '$BOM';

my $server = NgxQueues::Server->new;
my $queue = NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600);
my $secret = 's3cr3t-' x 6;
my $comment = '# secrets of the queues, the newest one first';

sub check {
    my ($text) = @_;

    spurt($server->{secret_file}, $text, 0600);

    return ($server->test_configuration)[1];
}

sub load {
    my ($text) = @_;

    spurt($server->{secret_file}, $text, 0600);
    $server->reload(drained => 15);
    $queue->{client} = $server->client;

    return;
}

sub message_under {
    my ($text) = @_;

    load($text);
    $queue->send('a');

    return $queue->receive;
}

sub hex_line { return 'hex:' . unpack('H*', shift) . "\n" }

for my $line ($comment, "#$secret", "$BOM$secret", "$secret ") {
    my ($message) = message_under(hex_line($line));

    load("$line\n$secret\n");
    is($queue->ack($message), 'invalid', "the exact bytes of '$line' are no key");
    load("$secret\n" . hex_line($line));
    is($queue->ack($message), 'ok', 'unless they are given in hex');
}

my ($message) = message_under("$BOM$comment\r\n\r\n \t$secret\xc2\xa0\xe2\x80\x8b\r\n");

load('hex:' . uc unpack 'H*', $secret);
is($queue->ack($message), 'ok', 'the trimmed line is the key');

# Stored data depends on the set of spaces.

($message) = message_under("\f$secret\x0b\n");
load(hex_line("\f$secret\x0b"));
is($queue->ack($message), 'ok', 'a form feed and a vertical tab belong to it');

like(check("$_\n"), qr/emerg.*is empty.*comment.*upgrading-older.md/, "no secret: '$_'")
    for $comment, "#$secret", ' ' x 40;
like(check("\n$_"), qr/emerg.*line 2 .*shorter than 32.*upgrading-older.md/, 'the minimum applies to the key')
    for 'x' x 31 . ' ', hex_line('x' x 31), 'hex:';
like(check("hex:$_" . '00' x 32), qr/emerg.*line 1 .*pairs of hex digits/, "not hex: '$_'") for '0', 'xy', '  ';
like(check("$secret\0\n"), qr/emerg.*NUL bytes.*\n.*emerg.*keep a copy.*"hex:DIGITS"/, 'a binary secret');
like(check("$secret\n" x 8 . hex_line($secret)), qr/emerg.*more than 8/, 'a line in hex counts as a secret');
unlike(check("$comment\n$secret \n" x 8), qr/secret_file/, 'comments do not, and cause no warning');
unlike($server->error_log, qr/s3cr3t/, 'no secret in the log');

$server->finish(allow => [qr/\[emerg\].*(?:queues_secret_file|keep a copy)/]);

done_testing;
