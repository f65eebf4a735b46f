#!/usr/bin/perl

# queuectl with packed messages, disk use, and a message whose file is lost.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Backlog 'unpack_record';
use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(http => <<'END');
queues_backlog_path %%DIR%%/files min_free=0;
queues_backlog o/p disk after=0;
queues_backlog o/copy compress after=0;
END

my $cli = NgxQueues::Cli->new(server => $server);
my $failed = NgxQueues::Queue->new($server, name => 'failed');
my $orders = NgxQueues::Queue->new($server, name => 'orders',
    visibilityTimeoutSeconds => 3600, redrivePolicy =>
    { deadLetterQueueId => $failed->is('queueId'), maxReceiveCount => 5 });

sub body { "order $_[0]" . ' and more' x 100 }
sub bodies { [map { $_->{body} } @_] }
sub files { my @files = glob $server->dir . '/files/o/p/*/*'; return @files }

unlike($cli->ok('queues', 'list', '--counts')->{out}, qr/DISK/,
       'without files, the list has no column for them');

# A worker writes files once it has read the directory's id.

my $lost;

wait_for {
    $orders->post('/purge', {});
    ($lost) = $orders->send({ body => body('A-1'), attributes => { customer => '42' } });
    files();
} or die "no file is written\n";

my ($file) = files();
my $content = slurp($file);

unlink $file or die "$file: $!\n";

my ($intact) = $orders->send({ body => body('A-2'), attributes => { customer => '42' } });

subtest 'disk use' => sub {
    like($cli->ok('queues', 'get', 'orders')->{out}, qr/^Memory .*\nDisk +8\.0 KiB$/m,
         'follows the memory');
    unlike($cli->ok('queues', 'get', 'failed')->{out}, qr/Disk/, 'only with files');

    like($cli->ok('queues', 'list')->{out},
         qr/MEMORY +DISK\nfailed .*B +-\norders .*B +8\.0 KiB\n\z/, 'in the list');
    like($cli->ok('queues', 'list', '--counts')->{out},
         qr/DISK +VISIBLE .*\n.*\norders .* 8\.0 KiB +2 +0 +0 +0\n\z/, 'before the counts');
};

my $skipped = qr/warning: skipped message $lost, whose body is lost/;

subtest 'peek and get' => sub {
    is_deeply([$cli->ok('peek', 'orders')->{out} =~ /^(Body(?: lost)?)  +(.{9})/mg],
              ['Body lost', 'the store', 'Body', 'order A-2'], 'peek marks the message');
    like($cli->ok('messages', 'get', 'orders', $lost)->{out}, qr/^Body lost /m,
         'so does get');

    for my $command (['peek', 'orders'], ['messages', 'search', 'orders', '--newest']) {
        my $r = $cli->run(@$command, '--raw');

        is($r->{out}, body('A-2') . "\n", "@$command --raw prints no empty body");
        like($r->{err}, $skipped, 'but a warning');
        is($r->{status}, 1, 'and fails');
    }

    my $r = $cli->run('messages', 'get', 'orders', $lost, '--raw');

    is("$r->{status} $r->{out}", '1 ', 'get --raw fails');
    like($r->{err}, qr/the body of message $lost is lost/, 'with the cause');
};

subtest 'search' => sub {
    for my $filter (['order A-'], ['--attribute', 'customer=42']) {
        my $r = $cli->run('messages', 'search', 'orders', @$filter, '--ids');

        is($r->{out}, "$intact\n", "@$filter is found in a file");
        like($r->{err}, qr/content of 1 message is lost, and could not be searched/,
             'with a warning about the other message');
        is($r->{status}, 1, 'which fails the search');
    }

    for my $command (['export', 'orders', 'A-1'], ['reasons', 'orders', 'A-1'],
                     ['retry', 'orders', '--match', 'A-1'],
                     ['delete', 'orders', '--match', 'A-1', '--yes'])
    {
        like(join(' ', @{ $cli->run('messages', @$command) }{qw/status err/}),
             qr/\A1 .*incomplete, because the content of 1 message is lost/s,
             "and $command->[0]");
    }

    is($cli->run('messages', 'export', 'orders', 'A-1', '--until', '1h')->{status}, 0,
       'unless another filter excludes the message');

    my $r = $cli->ok('messages', 'search', 'orders', '--since', '1h', '--ids');

    is($r->{out}, "$lost\n$intact\n", 'a time selects both');
    unlike($r->{err}, qr/warning/, 'without a warning');
};

subtest 'export and import' => sub {
    my $export = $cli->run('messages', 'export', 'orders', '--max', 1);

    is_deeply(bodies(@{ $export->{json} }), [body('A-2')], 'export skips the message');
    like($export->{err}, qr/$skipped.*2 scanned, 1 exported/s, 'and warns');
    is($export->{status}, 1, 'and fails, so that no purge follows');

    my $copy = NgxQueues::Queue->new($server, project => 'o/copy', name => 'orders');
    my $other = NgxQueues::Cli->new(server => $server, project => 'o/copy');
    my $peeked = $cli->ok('peek', 'orders', '--json', '--max', 1);

    for my $command (['messages', 'import', 'orders'], ['send', 'orders', '--jsonl']) {
        my $r = $other->run({ stdin => $peeked->{out} }, @$command);

        is($r->{status}, 1, "@$command rejects its line from peek");
        like($r->{err}, qr/"bodyLost", so its body is not the original/, 'with the cause');
    }

    is($copy->post('/messages/import', { messages => $peeked->{json} })->{status}, 400,
       'so does the API');

    $other->ok({ stdin => $export->{out} }, 'messages', 'import', 'orders');

    is_deeply([map { @$_{qw/body attributes/} } $copy->drain],
              [body('A-2'), { customer => '42' }], 'only the export arrives');
};

subtest 'triage' => sub {
    $orders->dead_letter('declined', $orders->receive(maxMessages => 10));
    wait_for { $failed->counts eq '2 0 0' } or die "no dead letters\n";

    my $reasons = $cli->ok('messages', 'reasons', 'failed')->{out};

    like($reasons, qr/worker: declined/, "reasons has a packed message's reason");
    like($reasons, qr/body_lost: /, 'and a group for lost bodies');
    is($cli->ok('messages', 'search', 'failed', 'body_lost', '--ids')->{out}, "$lost\n",
       'search finds them by their reason');

    spurt($file, $content);
    $cli->ok('messages', 'retry', 'failed', '--match', 'body_lost');

    is_deeply([map { @$_{qw/body attributes/} } $orders->drain],
              [body('A-1'), { customer => '42' }],
              'after the file is restored, a retry delivers the message');
};

subtest 'drain' => sub {
    my $queue = NgxQueues::Queue->new($server, project => 'o/p', name => 'drained');
    my %older = map { $_ => 1 } files();
    my ($id) = $queue->send(body('B-1'));

    unlink grep { !$older{$_} } files() or die "no file is written\n";
    $queue->send(body('B-2'));

    my $r = $cli->run('drain', 'drained', '--raw');

    is("$r->{status} $r->{out}", '1 ' . body('B-2') . "\n", 'finishes, and then fails');
    like($r->{err}, qr/skipped message $id, whose body is lost/, 'with the cause');
};

subtest 'an imported reason' => sub {
    my $copy = NgxQueues::Queue->new($server, project => 'o/copy', name => 'imported');
    my $reason = 'worker: \"ezgh.deadLetterReason\":\"x\"} \\\\';

    # The reason comes first here, but Lua finds it only in the last place.

    my $line = sprintf '{"body":"%s","attributes":{"ezgh.deadLetterReason":"%s",'
                       . '"customer":"42"}}', body('A-3'), $reason;
    my $other = NgxQueues::Cli->new(server => $server, project => 'o/copy');

    $other->ok({ stdin => "$line\n" }, 'messages', 'import', 'imported');

    my $stream = $copy->key =~ s/:h:/:m:/r . ':' . $copy->generation;
    my %stored = @{ $copy->redis->call('XRANGE', $stream, '-', '+')->[0][1] };

    is((unpack_record($stored{b}))[1], '{"customer":"42"}', 'is not in the record');
    like($stored{a}, qr/\A\{"ezgh\.deadLetterReason":"[^"]+"\}\z/, 'but beside it');
    is_deeply($other->ok('messages', 'export', 'imported')->{json}[0]{attributes},
              decode_json($line)->{attributes}, 'and is exported unchanged');
};

$server->finish;

done_testing;
