#!/usr/bin/perl

# The backlog directory's id, and the check that every worker runs.

use strict;
use warnings;

use Errno qw/EPERM EROFS/;
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Disk;
use NgxQueues::Findings qw/findings problems risks/;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my $path = "queues_backlog_path $dir min_free=10m;";

my $server = NgxQueues::Server->new(
    start => 0, http => $path,
    locations => 'location / { queues_api; }
                  location = /metrics { queues_metrics; queues_auth off; }');

sub entries {
    return join ' ', map { s{.*/}{}r } glob "$dir/*";
}

sub free_bytes {
    return ($server->client->get('/metrics')->{body}
            =~ /^queues_backlog_free_bytes (\d+)$/m)[0] // 'absent';
}

sub finding {
    return (findings($server, 'backlog_path'), { message => '' })[0];
}

# A new worker checks immediately.

sub reload {
    my ($http) = @_;

    $server->configure(http => $http) if defined $http;

    return $server->reload(drained => 20);
}

sub reports {
    my ($pattern, $name) = @_;

    wait_at_most { finding()->{message} =~ $pattern } 20;

    return like(finding()->{message}, $pattern, $name);
}

sub restart {
    $server->quit;

    return $disk->run(sub { $server->start });
}

subtest 'the id is created at startup' => sub {
    ok(($server->test_configuration)[0], 'nginx -t passes');
    is(entries(), '', 'and creates no id');

    my $umask = umask oct 77;
    $disk->run(sub { $server->start });
    umask $umask;

    like(slurp("$dir/id"), qr/\A[0-9a-f]{8}\n\z/, 'it has 8 hex digits');
    is((stat "$dir/id")[2] & oct 777, oct 644, 'which any worker user can read');
    is(entries(), 'id', 'no other file is left');

    is_deeply([ grep { /^(?:write|fsync|link) / }
                map { $_->{text} =~ s/\.\w{8}\.tmp/.tmp/r } $disk->calls ],
              [ 'write id.tmp', 'fsync id.tmp', 'link id', 'fsync .' ],
              'it is complete and synced before it appears');

    my $id = slurp("$dir/id");

    restart();
    is(slurp("$dir/id"), $id, 'a restart keeps it');
};

subtest 'another node creates the id at the same time' => sub {

    # A running worker would report the missing id.

    $server->quit;
    unlink "$dir/id";
    $disk->hold(link => 'id');

    my $other = fork // die "fork: $!\n";

    if ($other == 0) {
        wait_at_most { $disk->held } 60;
        spurt("$dir/id", "0123abcd\n");
        $disk->release;
        exec 'true';
    }

    $disk->run(sub { $server->start });
    waitpid $other, 0;
    $disk->release;

    is(slurp("$dir/id"), "0123abcd\n", 'the first id stays');
    is(entries(), 'id', 'alone');
    unlike($server->error_log, qr/\[error\]/, 'without an error');
};

subtest 'the id cannot be created' => sub {
    unlink "$dir/id";
    $disk->fail(open => 'id.*', EROFS);
    restart();

    like($server->error_log, qr/\[error\].*cannot create.*id.*Read-only/,
         'nginx starts, and logs the cause');
    reports(qr/id file is missing/, 'it is a finding');

    $disk->release;
    $disk->fail(link => 'id', EPERM);
    reload();

    like(slurp("$dir/id"), qr/\A[0-9a-f]{8}\n\z/,
         'a reload creates it, also without hard links');
    reports(qr/\A\z/, 'which ends the finding');
    $disk->release;
};

subtest 'the id disappears, as with an unmounted volume' => sub {
    rename "$dir/id", "$dir.id" or die "$dir/id: $!\n";
    reload();

    is(entries(), '', 'a reload creates no other');
    reports(qr/^cannot use "\Q$dir\E", because .* id file is missing.*No such/,
            'the finding names the path and the cause');
    is(finding()->{level}, 'error', 'as an error');
    is(risks($server)->{backlog_path}, 1, 'also in the metrics');
    is(free_bytes(), 'absent', 'which have no free space');
    like($server->error_log,
         qr/\[error\].*id file is missing.*mount .*\(check "backlog_path"\)/,
         'the log has the cause and the fix');

    my $doctor = NgxQueues::Cli->new(server => $server)->run('doctor');

    like($doctor->{out}, qr/backlog_path.*id\s+file\s+is\s+missing.*mount/s,
         'and so has queuectl doctor');
    isnt($doctor->{status}, 0, 'which fails');

    spurt("$dir/id", "0123abc\n");
    reload();
    reports(qr/does not contain 8 hex digits/, 'a damaged id');
    is(slurp("$dir/id"), "0123abc\n", 'is not replaced');

    rename "$dir.id", "$dir/id" or die "$dir/id: $!\n";
    reports(qr/\A\z/, 'the periodic check ends the finding');
    is(risks($server)->{backlog_path}, 0, 'also in the metrics');
};

subtest 'free space and access' => sub {
    $disk->free_space(9);
    reload();
    wait_for { free_bytes() eq 9 * 2**20 };
    is(problems($server), '', 'min_free does not matter without "disk"');

    reload("$path queues_backlog */* disk;");
    reports(qr/below min_free \(9437184 of 10485760 bytes\)/, 'with it, it does');

    $disk->free_space(10);
    reload();
    reports(qr/\A\z/, 'exactly min_free is enough');
    is(free_bytes(), 10 * 2**20, 'queues_backlog_free_bytes');

    $disk->fail(access => '.', EROFS);
    reload();
    reports(qr/not writable \(\d+: Read-only/, 'a read-only directory');

    reload('');
    is(problems($server), '', 'removing the directive ends the finding');
    is(free_bytes(), 'absent', 'and the metric');
    $disk->release;
};

$server->finish;

done_testing;
