#!/usr/bin/perl

# Spooled files that a listing misses, that are damaged, or that need another secret.

use strict;
use warnings;

use Errno qw/EACCES EIO EMFILE/;
use File::Basename 'basename';
use POSIX 'mkfifo';
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $spool = NgxQueues::Spool->new(disk => $disk);
my $folder = $disk->dir . '/acme.shop.fifo';

# Returns the name of the request's file.

sub spool {
    my ($body) = @_;

    $spool->post('/fifo', $body) eq 'spooled' or die "\"$body\" was not spooled\n";

    return basename(($spool->unsent('fifo'))[-1]);
}

sub replay {
    $spool->redis->start if !$spool->redis->running;
    $spool->replayed('fifo');

    return [$spool->bodies('fifo')];
}

sub logged_reasons {
    my ($name) = @_;

    return join "\n", $spool->error_log =~ m{\[error\].* "\Q$folder\E/rejected/$name": (.*)}g;
}

sub flip {
    my ($file, $offset) = @_;

    my $content = slurp($file);

    vec($content, $offset % length $content, 8) ^= 0x80;

    return spurt($file, $content);
}

sub use_secrets {
    my @secrets = @_;

    spurt($spool->dir . '/secret', join '', @secrets);

    return $spool->reload(drained => 20);
}

subtest 'a listing misses a new file and sees a later one' => sub {
    wait_for { $spool->requests('fifo') == 0 };

    $spool->redis->shutdown;
    $disk->hold(readdir => 'acme.shop.fifo');
    spool(1);
    wait_for { $disk->held };

    $disk->miss('*/' . spool(2));
    spool(3);

    $spool->redis->start;
    $spool->wait_for_connections;
    $disk->release('readdir');

    is_deeply(replay(), [1, 2, 3], 'the later one does not overtake');
    $disk->release;
};

subtest 'bad files' => sub {
    my $damaged = qr/\Athe file is damaged\z/;
    my @cases = (
        ['a changed signature', $damaged, sub { flip(shift, 0) }],
        ['an unknown version', qr/format version is unknown/, sub { flip(shift, 7) }],
        ['a changed salt', $damaged, sub { flip(shift, 12) }],
        ['a changed tag', $damaged, sub { flip(shift, 43) }],
        ['a changed last byte', $damaged, sub { flip(shift, -1) }],
        ['an empty file', $damaged, sub { truncate shift, 0 }],
        ['half a header', $damaged, sub { truncate shift, 20 }],
        ['half a record', $damaged, sub { truncate shift, 100 }],
        ['appended bytes', $damaged, sub { truncate shift, 4096 }],
        ['a named pipe', $damaged, sub { unlink $_[0]; mkfifo($_[0], oct 600) }],
        ['a broken link', qr/cannot be read/, sub { unlink $_[0]; symlink 'nothing', $_[0] }],
        ['no permission', qr/cannot be read: Permission denied/,
         sub { $disk->fail(open => '*/' . basename(shift), EACCES) }],
        ['a read error', qr{cannot be read: Input/output error},
         sub { $disk->fail(read => '*/' . basename(shift), EIO) }],
    );
    my (@names, %originals);

    $spool->redis->shutdown;

    for my $i (0 .. $#cases) {
        spool($i);
        push @names, spool($cases[$i][0]);
    }

    spool('last');

    $originals{$_} = slurp("$folder/$_") for @names;
    $cases[$_][2]->("$folder/$names[$_]") for 0 .. $#cases;

    is_deeply(replay(), [0 .. $#cases, 'last'], 'the group continues in order');
    is_deeply([map { basename($_) } glob "$folder/rejected/*"], \@names, 'they are in rejected/');
    like(logged_reasons($names[$_]), $cases[$_][1], "the log explains $cases[$_][0]") for 0 .. $#cases;

    ok(wait_for(sub { $spool->requests('fifo', 'rejected') == @cases }), 'they are counted');
    $spool->metrics->is('queues_spool_outcomes_total{outcome="rejected"}', scalar @cases);
    ok(wait_for(sub { $spool->finding('spool_rejected') =~ m{\Q$folder\E/rejected" has 13 files} }),
       'spool_rejected');
    is($spool->post('/fifo', 'new'), 'stored', 'new requests do not wait for them');

    $disk->release;

    for my $name (@names) {
        unlink "$folder/rejected/$name";
        spurt("$folder/rejected/$name", $originals{$name});
        rename "$folder/rejected/$name", "$folder/$name";
    }

    is_deeply([sort @{ replay() }], [sort 'new', map { $_->[0] } @cases],
              'repaired files that are moved up are replayed');
    ok(wait_for(sub { !$spool->finding('spool_rejected') }), 'and the finding ends');
};

subtest 'a worker lacks file descriptors' => sub {
    $spool->redis->shutdown;
    $disk->fail(open => 'acme.shop.fifo/0*', EMFILE);
    spool('a');

    ok(wait_for(sub { $spool->finding('spool_failing') =~ /Too many open files/ }), 'spool_failing');

    $disk->release;
    is_deeply(replay(), ['a'], 'the file waits, and is not rejected');
};

subtest 'secrets' => sub {
    my ($old, $new) = (slurp($spool->dir . '/secret'), 'n' x 64 . "\n");

    $spool->emptied('fifo');
    $spool->redis->shutdown;

    my $name = spool('old');

    use_secrets($new, $old);
    spool('new');
    use_secrets($new);

    is_deeply(replay(), ['new'], 'a file is encrypted with the first secret');
    like(logged_reasons($name), qr/secret is missing from "queues_secret_file"/,
         'one whose secret was removed is rejected');

    use_secrets($new, $old);
    rename "$folder/rejected/$name", "$folder/$name";

    is_deeply(replay(), ['old'], 'any secret in the file can decrypt it');
};

subtest 'other names' => sub {
    my @strays = map { "$folder/$_" } 'notes', '0000000000000001-00000000-00000001-0001.bak',
                                      'ffffffffffffffff-00000000-00000001-0001';

    spurt($_, 'x') for @strays;
    $disk->wait_for_calls('readdir acme.shop.fifo', 2);
    $spool->wait_for_connections;

    is($spool->post('/fifo', 'a'), 'stored', 'they hold up no request');
    is(unlink(@strays), 3, 'and are left alone');
};

subtest 'the highest name' => sub {
    my $stray = "$folder/7fffffffffffffff-00000000-00000001-0001";

    replay();
    spurt($stray, 'x');
    wait_for { !-e $stray };
    $spool->redis->shutdown;

    my @accepted = grep { $spool->post('/fifo', $_) ne '503' } 'b';

    is_deeply(replay(), \@accepted, 'no later request is accepted and then overlooked');
};

$spool->finish;

done_testing;
