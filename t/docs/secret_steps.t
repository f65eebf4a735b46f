#!/usr/bin/perl

# After the steps of "Secret file" in docs/upgrading-older.md, a file gives the key that 0.11.0 signed
# with. A second node has that key in hex:. t/stored/samples.t has the keys that only 0.1.0 signed with.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs::SecretFile 'upgraded';
use NgxQueues::Process 'spurt';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::TextForms qw/$BOM %UTF16/;

my $secret = 's3cr3t-' x 6;
my $reference = NgxQueues::Server->new;
my $current = NgxQueues::Server->new(node_of => $reference);
my $queue = NgxQueues::Queue->new($reference, visibilityTimeoutSeconds => 600);

sub client_under {
    my ($node, $text) = @_;

    spurt($node->{secret_file}, $text, oct 600);
    $node->reload(drained => 15);

    return $node->client;
}

my $binary = "\xff\0$secret\x80";

for (['a comment, a BOM and spaces', $secret, "$BOM# secrets of the queues, the newest one first\r\n $secret\xc2\xa0\r\n"],
     ['binary', "\1\xff$secret\x80", "\1\xff$secret\x80"],
     ['UTF-16', $secret, $UTF16{PowerShell}->("$secret\n"), 'convert'],
     ['a leading "#"', "#$secret", "#$secret\r\n", qw/read append/],
     ['too short without its space', 'x' x 31 . ' ', 'x' x 31 . " \n", qw/read replace/],
     ['binary with a NUL', $binary, $binary, qw/read replace/],
     ['above an older secret, done twice', $binary, "$binary\nold-$secret\n", (qw/read replace/) x 2],
     ['lines that end in CR', "$secret\rold-$secret", "$secret\rold-$secret\r", qw/read replace/],
     ['a leading "hex:"', 'hex:' . 'ab' x 32, 'hex:' . 'ab' x 32 . "\n", qw/read replace/])
{
    my ($name, $key, $text, @steps) = @$_;

    $queue->{client} = client_under($reference, 'hex:' . unpack('H*', $key) . "\n");
    $queue->send(qw/a b/);

    my ($old) = $queue->receive(maxMessages => 1);
    my $client = client_under($current, upgraded($text, @steps));
    my ($new) = $queue->receive(at => $client);

    is($queue->ack($new), 'ok', "$name: the old key accepts a new handle");
    $queue->{client} = $client;
    is($queue->ack($old), 'ok', "$name: the file accepts an old one");
}

$_->finish(allow => [qr/queues_secret_file|secret_mismatch/]) for $current, $reference;

done_testing;
