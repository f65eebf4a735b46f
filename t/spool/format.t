#!/usr/bin/perl

# Every release must replay the files of each earlier format, which are in t/data/spool/vN.
# Never change those. For a new format, SPOOL_SAMPLES=t/data/spool/vN saves the files that
# this test writes. The clocks stand still, so the date does not matter.

use strict;
use warnings;

use JSON::PP ();
use List::Util qw/pairmap uniq/;
use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $SAMPLES = "$NgxQueues::Process::top/t/data/spool";
my $BINARY = pack 'C*', 0 .. 255;
my $TRACE = '0190a8c0-0000-7000-8000-000000000001';
my @FOLDERS = ('', qw/inbox fifo full content strict/);

my $clock = NgxQueues::Clock->new(stopped_at => 1_767_225_600);     # 2026-01-01T00:00:00Z
my $jwt = NgxQueues::Jwt->secret;

sub copy_directory {
    my ($from, $to) = @_;

    return system('cp', '-R', "$from/.", $to) == 0 || die "cannot copy $from\n";
}

# The queue "strict" shows the fields that only decide whether a message is accepted.

sub new_node {
    my ($strict_settings, $location) = @_;

    my $node = NgxQueues::Spool->new(start => 0, workers => 1, redis => { clock => $clock },
                                     http => <<"HTTP", server => <<'SERVER' . ($location // ''));
@{[ $jwt->directive ]}
queues_queue acme/shop/full fair_groups=on deduplication_window=1h;
queues_queue acme/shop/archive;
queues_queue acme/shop/content fifo content_deduplication=on;
queues_queue acme/shop/strict $strict_settings;
HTTP
location = /full { queues_enqueue acme/shop/full attribute=source:shop header=X-Event
                       group_id=tenant deduplication_id=$id delay=10m copy=archive;
                   set $id event-1; }
location = /due { queues_enqueue acme/shop/inbox delay=2026-01-01T00:20:00Z; }
location = /content { queues_enqueue acme/shop/content group_id=g deduplication_id=$arg_id; }
SERVER

    spurt($node->dir . '/secret', slurp("$SAMPLES/secret"));
    $clock->run(sub { $node->start });
    $node->client->post('/api/v1/configure',
                        { queue => 'encrypted', options => { encryptionEnabled => JSON::PP::true } });

    return $node;
}

sub write_samples {
    my $node = new_node('fair_groups=on',
                        'location = /strict { queues_enqueue acme/shop/strict group_id=$arg_g; }');
    my $token = $jwt->token({ role => 'admin', sub => 'billing', exp => $clock->now + 60 });

    # After this, the worker encrypts the log's payloads itself.

    $node->post('/api/v1/push', { items => [{ queue => 'encrypted', payload => 0 }] });
    $node->redis->shutdown;

    my @requests = (
        ['/full', $BINARY, headers => { 'Content-Type' => 'image/png', 'X-Event' => 'paid' }],
        ['/inbox', qq({"text": "caf\xc3\xa9\\n"}\n)],
        ['/due', 'due'],
        ['/fifo?g=1', 'same'], ['/fifo?g=1', 'same'],
        ['/content', 'hashed'], ['/content?id=event-2', 'named'],
        ['/strict', '"' x 1024], ['/strict', 'x' x 1025], ['/strict?g=tenant', 'grouped'],
        ['/api/v1/push',
         { items => [{ queue => 'plain', partition => 'p', transactionId => 't1', traceId => $TRACE,
                       payload => { amount => 5 } },
                     { queue => 'plain', partition => 'p', transactionId => 't2', payload => undef }] },
         headers => { Authorization => "Bearer $token" }],
        ['/api/v1/push', { items => [{ queue => 'encrypted', transactionId => 't3', payload => 'card' }] }],
    );

    is_deeply([map { $node->post(@$_) } @requests], [('spooled') x @requests], 'the requests are spooled');
    $node->finish;

    return $node->path;
}

# Receives and acknowledges a queue's messages, and returns these fields of each.

sub received {
    my ($node, $name, @fields) = @_;

    my $queue = NgxQueues::Queue->existing($node, 'acme/shop', $name);
    my @rows;

    while (my @messages = $queue->receive(maxMessages => 10)) {
        push @rows, map { [@$_{@fields}] } @messages;
        $queue->ack(@messages);
    }

    return \@rows;
}

sub popped {
    my ($node, $log) = @_;

    return [map { [@$_{qw/partition transactionId traceId producerSub data/}] }
                @{ $node->client->get("/api/v1/pop/queue/$log?batch=10")->{json}{messages} }];
}

sub is_duplicate {
    my ($node, @request) = @_;

    return $node->client->post(@request)->{json}{duplicate};
}

sub tickets {
    my ($node) = @_;

    my @lines;

    for my $key (@{ $node->redis->command(KEYS => '*:tk:*') }) {
        push @lines, pairmap { "$key $a $b\n" } @{ $node->redis->command(HGETALL => $key) };
    }

    return join '', sort @lines;
}

sub replay {
    my ($node, $directory) = @_;

    $node->quit;
    copy_directory($directory, $node->path);
    $clock->run(sub { $node->start });
    $node->replayed($_) for @FOLDERS;

    return;
}

sub check_samples {
    my ($directory, $is_new) = @_;

    $clock->set(60);

    my $node = new_node('max_message_size=1k');
    my @full = (encode_base64($BINARY, ''),
                { source => 'shop', 'ezgh.bodyEncoding' => 'base64', 'ezgh.header.x-event' => 'paid',
                  'ezgh.header.content-type' => 'image/png', 'ezgh.headerNames' => 'Content-Type,X-Event',
                  'ezgh.deduplicationId' => 'event-1', 'ezgh.groupId' => 'tenant' });

    replay($node, $directory);

    if ($is_new) {
        spurt("$directory/tickets", tickets($node));

    } else {
        is(tickets($node), slurp("$directory/tickets"), 'the tickets are those that their release stored');
    }

    is_deeply(received($node, 'inbox', 'body'), [[qq({"text": "caf\x{e9}\\n"}\n)]], 'a text body');
    is_deeply(received($node, 'fifo', qw/body groupId/), [(['same', 'g1']) x 2],
              'FIFO messages with generated ids');
    is_deeply(received($node, 'content', 'body'), [['hashed'], ['named']], 'their order');
    ok(is_duplicate($node, '/content', 'hashed'), 'the hash of a body');
    ok(is_duplicate($node, '/content?id=event-2', 'other'), 'a FIFO deduplication id');

    is_deeply(received($node, 'strict', 'body'), [['"' x 1024]], 'a body counts by its decoded length');
    like($node->error_log, qr/strict\/rejected.*max_message_size/, 'one more byte is too long');
    like($node->error_log, qr/strict\/rejected.*fair_groups/, 'a group needs fair groups');

    is_deeply(popped($node, 'plain'),
              [['p', 't1', $TRACE, 'billing', { amount => 5 }], ['p', 't2', undef, 'billing', undef]],
              'a push');
    is_deeply(popped($node, 'encrypted'), [['Default', 't3', undef, 'test', 'card']], 'an encrypted push');

    $clock->set(599);
    is_deeply(received($node, 'full'), [], 'a delay counts from the arrival');

    $clock->set(601);
    is_deeply(received($node, 'full', qw/body attributes/), [\@full],
              'a binary body, attributes and a group');
    is_deeply(received($node, 'archive', qw/body attributes/), [\@full], 'its copy');

    $clock->set(1199);
    is_deeply(received($node, 'inbox'), [], 'a scheduled message waits');

    $clock->set(1201);
    is_deeply(received($node, 'inbox', 'body'), [['due']], 'until its due time');

    $clock->set(3599);
    ok(is_duplicate($node, '/full', 'other'), 'a deduplication id');

    $clock->set(3601);
    ok(!is_duplicate($node, '/full', 'other'), 'whose window counts from the arrival');

    replay($node, $directory);
    is_deeply([map { @{ received($node, $_) } } qw/inbox fifo content strict/], [],
              'the tickets make a second replay harmless');

    return $node->finish;
}

my $written = write_samples();

subtest 'the files of this build' => \&check_samples, $written, 1;

copy_directory($written, $ENV{SPOOL_SAMPLES}) if $ENV{SPOOL_SAMPLES};

my @contents = map { slurp($_) } glob "$written/*/*";
my $version = vec $contents[0], 7, 8;

ok(-d "$SAMPLES/v$version", "the current format, $version, has samples");
is(scalar uniq(map { substr $_, 12, 16 } @contents), scalar @contents, 'each file has its own salt');

subtest 'the samples in ' . s{.*/}{}r => \&check_samples, $_ for glob "$SAMPLES/v*";

done_testing;
