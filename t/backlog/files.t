#!/usr/bin/perl

# Writing files: their durability, and sends while the disk fails or hangs.

use strict;
use warnings;

use Errno qw/EACCES EIO ENOSPC/;
use File::Basename 'dirname';
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Findings 'findings';
use NgxQueues::Metrics;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Stored qw/files forms/;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my $body = 'message ' x 100;

sub http {
    my (%options) = @_;

    return "queues_backlog_path $dir min_free=10m " . ($options{path} // '')
           . '; queues_backlog */* disk after=0;'
           . 'queues_redis_timeout ' . ($options{timeout} // '10m') . ';';
}

my $server = $disk->server(
    http => http(), main => 'thread_pool small threads=1 max_queue=1;',
    locations => 'location / { queues_api; client_body_buffer_size 1m; }
                  location = /metrics { queues_metrics; queues_auth off; }');
my $client = $server->client(timeout => 120);
my $metrics = NgxQueues::Metrics->new($client);

sub queue {
    my ($project) = @_;

    return NgxQueues::Queue->new($server, client => $client,
                                 project => $project);
}

sub reload {
    my (%options) = @_;

    $server->configure(http => http(%options));

    return $server->reload(drained => 60);
}

sub start_sends {
    my ($queue, $n, $text) = @_;

    my $json = '{"messages":[{"body":"' . ($text // $body) . '"}]}';

    return map { $client->start(POST => $queue->path . '/messages', $json) }
           1 .. $n;
}

sub statuses {
    my (@requests) = @_;

    my %seen = map { $_->{status} => 1 } $client->wait_all(\@requests, 120);

    return join ' ', sort keys %seen;
}

sub finding {
    return join '', map { $_->{message} } findings($server, 'backlog_path');
}

sub errors {
    my ($reason) = @_;

    return $metrics->value(qq[queues_backlog_errors_total{reason="$reason"}]);
}

# The calls since forget() that change the disk, with the random names replaced.

sub changes {
    return [ map { s{^(\w+ \w+/\w+)/\w+}{$1/FOLDER}r =~ s/\w{16}\z/FILE/r }
             grep { /^(?:mkdir|write|fsync|unlink) / && !/ nodes\.d/ }
             map { $_->{text} } $disk->calls ];
}

# Sends two messages while $break is in effect, and one after $repair.

sub falls_back {
    my ($queue, $cause, $break, $repair) = @_;

    my $errors = errors('write');
    my $files = files($dir);

    $break->();
    $queue->send($body, $body);

    is(forms($queue), 'record record', 'the messages stay in Redis');
    is(scalar files($dir), $files, 'no file is left');
    is(errors('write') - $errors, 2, 'both are counted');
    like(finding(), $cause, 'the finding has the cause');

    $disk->release;
    $repair->() if $repair;
    $queue->send($body);

    is(forms($queue), 'record record reference', 'the next one gets a file');
    ok(wait_for(sub { finding() eq '' }), 'which ends the finding');

    return is_deeply([ map { $_->{body} } $queue->receive(maxMessages => 10) ],
                     [ ($body) x 3 ], 'all are delivered');
}

subtest 'a file and its directories are synced' => sub {
    my $queue = queue('o/p');
    my @parents = ('mkdir o', 'fsync .', 'mkdir o/p', 'fsync o',
                   'mkdir o/p/FOLDER', 'fsync o/p');
    my @file = ('write o/p/FOLDER/FILE', 'fsync o/p/FOLDER/FILE');

    $disk->forget;
    $queue->send($body, $body);
    like(join("\n", map { $_->{text} } $disk->calls(all => 1)),
         qr{^fsync nodes\.d/\w+\n.*^fsync nodes\.d\n.*^mkdir o\n}ms,
         'the node syncs its token first');

    my $changes = changes();

    shift @$changes if $changes->[0] eq 'fsync .';      # the token's
    is_deeply($changes, [ @parents, @file, @file, 'fsync o/p/FOLDER' ],
              'a batch syncs its folder once, after its files');

    reload();
    $disk->forget;
    $queue->send($body);
    is_deeply(changes(), [ @parents, @file, 'fsync o/p/FOLDER' ],
              'a worker also syncs directories that another one created');

    # a worker remembers them for 10 s

    ok(wait_for(sub { $disk->forget; $queue->send($body); @{ changes() } == 3 }),
       'but not for each message');

    my ($file) = files($dir);

    is_deeply([ map { sprintf '%o', (stat)[2] & oct 777 }
                $file, dirname($file), "$dir/o/p", "$dir/o", $dir ],
              [ 600, (700) x 4 ], 'only the worker user has access');
    is($metrics->value('queues_backlog_packed_total{form="file"}'),
       scalar files($dir), 'the files are counted');
};

subtest 'an organization called "id"' => sub {
    my $queue = queue('id/id');

    $queue->send($body);
    is(scalar files("$dir/id.org/id"), 1, 'has a directory of another name');
    is(($queue->receive)[0]{body}, $body, 'from which it receives');
};

for my $failure ([ mkdir => 'a/p',     EACCES ], [ fsync => 'b',       EIO ],
                 [ open  => 'c/p/*/*', EACCES ], [ write => 'd/p/*/*', ENOSPC ],
                 [ fsync => 'e/p/*/*', EIO ],    [ fsync => 'f/p/' . '?' x 16, EIO ])
{
    my ($call, $pattern, $errno) = @$failure;
    my $project = substr($pattern, 0, 1) . '/p';

    subtest "$call fails for $pattern" => sub {
        falls_back(queue($project),
                   qr{^cannot write to "\Q$dir/$project\E/\w+", .*\($errno: },
                   sub { $disk->fail(@$failure) });
    };
}

like(scalar(() = $server->error_log =~ /\[error\].*cannot write to/g), qr/^[12]$/,
     'the cause is logged once a minute');
is($metrics->value('queues_backlog_packed_total{form="record"}'), 12,
   'the records are counted');

subtest 'free space is below min_free' => sub {
    falls_back(queue('o/space'), qr/below min_free/,
               sub { $disk->free_space(9) });
};

subtest 'the id is missing' => sub {
    my $id = slurp("$dir/id");

    falls_back(queue('o/missing'), qr/id file is missing/,
               sub { unlink "$dir/id" }, sub { spurt("$dir/id", $id) });
};

subtest 'the id is not that of the project' => sub {
    my $id = slurp("$dir/id");

    queue('o/other')->send($body);

    # Maintenance reports the same of every project that has files.

    falls_back(queue('o/other'), qr{/o/other\b.*with another id|^project .* another id},
               sub { spurt("$dir/id", "0123abcd\n"); reload() },
               sub { spurt("$dir/id", $id); reload() });
};

subtest 'a project is a symbolic link' => sub {
    my $outside = temp_dir();

    falls_back(queue('o/link'), qr{/o/link/.*operation failed},
               sub { symlink $outside, "$dir/o/link" },
               sub { unlink "$dir/o/link" });
    is_deeply([ glob "$outside/*" ], [], 'nothing was written through it');
};

subtest 'while fsync hangs, sends wait and other requests do not' => sub {
    my ($queue, $other) = (queue('slow/p'), queue('slow/p'));

    $other->send($body);
    $disk->forget;
    $disk->hold(fsync => 'slow/p/*/*');

    # more than the pool has threads

    my @sends = start_sends($queue, 40);

    wait_for { $disk->held >= 24 } 60;

    is(($other->receive)[0]{body}, $body, 'a file is read');
    is(scalar $other->send('small'), 1, 'a small message is sent');
    is($queue->counts, '0 0 0', 'Redis has no reference to an unsynced file');
    is(scalar(grep { $_->answered } @sends), 0, 'and no send has a response');

    $server->reload;
    $disk->release;

    is(statuses(@sends), 201, 'the sends finish, even after a reload');
    is(forms($queue), join(' ', ('reference') x 40), 'each with a file');
};

subtest 'writes behind a hanging disk take bounded memory' => sub {
    my $queue = queue('large/p');

    $disk->hold(fsync => 'large/p/*/*');

    my @sends = start_sends($queue, 70, 'x' x 250_000);

    ok($client->wait_any(\@sends, 60), 'beyond 16 MiB, a send does not wait');
    like(finding(), qr/too many file operations/, 'which is a finding');

    $disk->release;

    is(statuses(@sends), 201, 'all succeed');
    like(forms($queue), qr/^record .*reference$/, 'the excess as records');
};

subtest 'the queue of the thread pool is full' => sub {
    my $queue = queue('full/p');

    reload(path => 'threads=small');
    $disk->hold(fsync => 'full/p/*/*');

    my @sends = start_sends($queue, 4);

    ok($client->wait_any(\@sends, 60), 'a send does not wait');
    $disk->release;

    is(statuses(@sends), 201, 'all succeed');
    like(forms($queue), qr/^record /, 'the excess as records');
};

reload();

subtest 'reading the id times out' => sub {
    my $queue = queue('stalled/p');

    reload(timeout => scaled(2) . 's');
    $disk->forget;
    $disk->hold(open => 'id');

    is(statuses(start_sends($queue, 8)), 201, 'the sends succeed');
    like(finding(), qr/id timed out/, 'with a finding');

    # up to 4 checks can hang too

    $queue->send($body) for 1 .. 5;
    cmp_ok(scalar $disk->held, '<=', 8 + 4, 'further sends take no thread');
    is(forms($queue), join(' ', ('record') x 13), 'all are records');

    $disk->release;

    ok(wait_for(sub { $queue->send($body); forms($queue) =~ /reference$/ }),
       'writes resume when the threads return');
    is(scalar files("$dir/stalled"), 1, 'those that timed out wrote no file');
};

reload();

subtest 'writes and a read time out' => sub {
    my ($queue, $other) = (queue('late/p'), queue('late/read'));

    $other->send($body);
    $queue->send($body);

    my $peek = $other->path . '/messages';

    reload(timeout => scaled(2) . 's');
    $disk->forget;
    $disk->hold(fsync => 'late/p/*/*');
    $disk->hold(read => 'late/read/*');

    my $read = $client->start(GET => $peek);

    is(statuses(start_sends($queue, 8)), 201, 'the sends succeed');
    is(forms($queue), 'reference' . ' record' x 8, 'as records');
    like(finding(), qr/timed out/, 'with a finding');
    statuses($read);

    my ($held, $errors) = (scalar $disk->held, errors('read'));

    $queue->send($body);
    $client->get($peek) for 1 .. 3;

    is(forms($queue), 'reference' . ' record' x 9, 'so does the next');
    is(errors('read') - $errors, 3, 'retries of the read fail');
    is(scalar $disk->held, $held, 'none of these takes another thread');

    my ($worker) = $server->worker_pids;

    $server->configure(http => http());
    $server->reload;

    is(scalar files("$dir/late/p"), 9, 'the late files exist');
    $disk->release;

    ok(wait_for(sub { !grep { $_ == $worker } $server->worker_pids(all => 1) }),
       'the old worker exits when its threads return');
    is(scalar files("$dir/late/p"), 1, 'and has removed them');
    is(($other->receive)[0]{body}, $body, 'the file can be read again');
};

my @calls = grep { $_->{pid} != $server->pid } $disk->calls(all => 1);
my %threads = map { $_->{thread} => 1 } @calls;

is_deeply([ keys %threads ], ['thread'], 'no main thread of a worker did I/O');

$server->finish;

done_testing;
