#!/usr/bin/perl

# A gRPC stream delivers the release's messages, and continues after the release
# has acknowledged them without reporting to the stream's mailbox.

use strict;
use warnings;

use Test::More;

use NgxQueues::Grpc 'run_client';
use NgxQueues::Pubsub;
use NgxQueues::Release 'release_dir';

my $release = NgxQueues::Pubsub::server(
    module => release_dir() . '/build/ngx_queues_module.so');
my $rest = NgxQueues::Pubsub->new($release);

$rest->topic('orders');
$rest->sub('billing', 'orders');
$rest->publish('orders', qw/first second/);

my $current = NgxQueues::Pubsub::server(node_of => $release, http2 => 1);

run_client('release.py',
    { GRPC_HOST => '127.0.0.1:' . $current->h2_port, API_KEY => $current->key },
    ack => sub { $rest->ack('billing', { ackId => shift }) });

is_deeply([map { $_->{message}{data} } $rest->pull('billing', 10)], ['/w=='],
          'the release reads a gRPC publish');

$_->finish for $current, $release;

done_testing;
