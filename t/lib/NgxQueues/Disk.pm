package NgxQueues::Disk;

# A backlog or spool directory in which a test can watch, hold and fail nginx's calls.
#
#     my $disk = NgxQueues::Disk->new;
#     my $dir = $disk->dir;
#     my $server = $disk->server(http => "queues_backlog_path $dir;");
#
#     $disk->hold(read => 'o/p/*');        such calls block until release()
#     wait_for { $disk->held };
#     $disk->fail(fsync => '*', ENOSPC);
#     $disk->free_space(5);                in MiB; the default is 1 TiB
#     $disk->free_inodes(5);               of 1,024; the default is no limit
#     $disk->size(100);                    in MiB; by default, none is reported
#     $disk->miss('o/p/f');                a held readdir will skip such entries
#     $disk->release('read');              removes the rules of that call
#     $disk->release;                      removes all rules
#
# The calls are open, read, write, fsync, close (of a written file), mkdir, link,
# unlink, rename (by its source), utimens, readdir, access and statvfs. A pattern
# is a glob for the path within the directory, which itself is ".". "*" also
# matches "/". Release before nginx stops, because a worker waits for its threads.

use strict;
use warnings;

use Cwd 'realpath';

use NgxQueues::Process qw/preload_library slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

sub new {
    my ($class) = @_;

    my $control = realpath(temp_dir());

    spurt("$control/$_", '') for qw/rules calls/;

    return bless { control => $control, rules => '' }, $class;
}

sub dir {
    my ($self) = @_;

    return "$self->{control}/backlog";
}

# The processes that the code starts use this disk.

sub run {
    my ($self, $code) = @_;

    local %ENV = (%ENV, LD_PRELOAD => preload_library('disk'), DISK_ROOT => $self->dir,
                  DISK_CONTROL => $self->{control});

    return $code->();
}

# An NgxQueues::Server whose nginx, but not its Redis, uses this disk.

sub server {
    my ($self, %options) = @_;

    my $server = NgxQueues::Server->new(%options, start => 0);

    $self->run(sub { $server->start });

    return $server;
}

sub set_rules {
    my ($self, $rules) = @_;

    my $file = "$self->{control}/rules";

    spurt("$file.new", $self->{rules} = $rules);

    return rename("$file.new", $file) || die "$file: $!\n";
}

sub fail {
    my ($self, $call, $pattern, $errno) = @_;

    return $self->set_rules("$call $pattern $errno\n$self->{rules}");
}

sub hold {
    my ($self, $call, $pattern) = @_;

    return $self->fail($call, $pattern, -1);
}

sub free_space {
    my ($self, $mebibytes) = @_;

    return $self->fail('free', '*', $mebibytes + 1);
}

sub free_inodes {
    my ($self, $count) = @_;

    return $self->fail('inodes', '*', $count + 1);
}

sub size {
    my ($self, $mebibytes) = @_;

    return $self->fail('size', '*', $mebibytes);
}

sub miss {
    my ($self, $pattern) = @_;

    return $self->fail('miss', $pattern, 1);
}

sub release {
    my ($self, $call) = @_;

    return $self->set_rules($call ? $self->{rules} =~ s/^$call .*\n//mgr : '');
}

# The calls that have begun since forget() (with all => 1: ever), in order.
# Each has pid, thread ("main" or "thread"), held, and text ("fsync o/p").

sub calls {
    my ($self, %options) = @_;

    my @calls;
    my $log = substr slurp("$self->{control}/calls"),
                     $options{all} ? 0 : $self->{forgotten} // 0;

    while ($log =~ /^(\d+) (\w+) (\w+) (.*)\n/mg) {
        push @calls,
            { pid => $1, thread => $2, held => $3 eq 'held', text => $4 };
    }

    return @calls;
}

sub forget {
    my ($self) = @_;

    $self->{forgotten} = 1 + rindex slurp("$self->{control}/calls"), "\n";

    return;
}

# The texts of the calls since forget() that were held, or their number.

sub held {
    my ($self) = @_;

    my @held = map { $_->{text} } grep { $_->{held} } $self->calls;

    return @held;
}

# Waits until a call with this text has begun $count more times. After two calls
# of a periodic task, one whole run has seen the test's last change.

sub wait_for_calls {
    my ($self, $text, $count) = @_;

    my $calls = sub { scalar(() = slurp("$self->{control}/calls") =~ / \Q$text\E\n/g) };
    my $before = $calls->();

    return wait_for { $calls->() >= $before + $count };
}

1;
