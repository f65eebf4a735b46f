#!/usr/bin/perl

# After the steps of docs/upgrading.md, a secret file gives the key that the release signed with.
# t/stored/samples.t has the keys that only 0.1.0 signed with.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs::SecretFile 'upgraded';
use NgxQueues::Process 'spurt';
use NgxQueues::Queue;
use NgxQueues::Release 'release_module';
use NgxQueues::Server;
use NgxQueues::TextForms qw/$BOM %UTF16/;

my $secret = 's3cr3t-' x 6;
my $release = NgxQueues::Server->new(module => release_module());
my $current = NgxQueues::Server->new(node_of => $release);
my $queue = NgxQueues::Queue->new($release, visibilityTimeoutSeconds => 600);

sub client_under {
    my ($node, $text) = @_;

    spurt($node->{secret_file}, $text, oct 600);
    $node->reload(drained => 15);

    return $node->client;
}

for (['a comment, a BOM and spaces', "$BOM# secrets of the queues, the newest one first\r\n $secret\xc2\xa0\r\n"],
     ['binary', "\1\xff$secret\x80"],
     ['UTF-16', $UTF16{PowerShell}->("$secret\n"), 'convert'],
     ['a leading "#"', "#$secret\r\n", qw/read append/],
     ['too short without its space', 'x' x 31 . " \n", qw/read replace/],
     ['binary with a NUL', "\xff\0$secret\x80", qw/read replace/],
     ['above an older secret, done twice', "\xff\0$secret\x80\nold-$secret\n", (qw/read replace/) x 2],
     ['lines that end in CR', "$secret\rold-$secret\r", qw/read replace/],
     ['a leading "hex:"', 'hex:' . 'ab' x 32 . "\n", qw/read replace/])
{
    my ($name, $text, @steps) = @$_;

    $queue->{client} = client_under($release, $text);
    $queue->send(qw/a b/);

    my ($old) = $queue->receive(maxMessages => 1);
    my $client = client_under($current, upgraded($text, @steps));
    my ($new) = $queue->receive(at => $client);

    is($queue->ack($new), 'ok', "$name: the release accepts a new handle");
    $queue->{client} = $client;
    is($queue->ack($old), 'ok', "$name: the current build accepts an old one");
}

$_->finish(allow => [qr/queues_secret_file|secret_mismatch|another version/]) for $current, $release;

done_testing;
