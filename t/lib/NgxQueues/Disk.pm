package NgxQueues::Disk;

# A backlog directory in which a test can watch, hold and fail nginx's calls.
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
#     $disk->release;                      removes all rules
#
# The calls are open, read, write, fsync, mkdir, link, unlink, access and
# statvfs. A pattern is a glob for the path within the directory, which itself
# is ".". "*" also matches "/". Release before nginx stops, because a worker
# waits for its threads.

use strict;
use warnings;

use Cwd 'realpath';

use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;

my $library;

sub new {
    my ($class) = @_;

    my $control = realpath(temp_dir());

    if (!$library) {
        $library = "$control/disk.so";
        system(split(' ', $ENV{CC} || 'cc'), qw/-shared -fPIC -o/, $library,
               "$NgxQueues::Process::top/t/lib/disk.c") == 0
            or die "cannot compile disk.c\n";
    }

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

    local %ENV = (%ENV, LD_PRELOAD => $library, DISK_ROOT => $self->dir,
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

    return $self->fail('statvfs', '*', $mebibytes);
}

sub free_inodes {
    my ($self, $count) = @_;

    return $self->fail('inodes', '*', $count);
}

sub release {
    my ($self) = @_;

    return $self->set_rules('');
}

# The calls that have begun since forget() (with all => 1: ever), in order.
# Each has pid, thread ("main" or "thread"), held, and text ("fsync o/p").

sub calls {
    my ($self, %options) = @_;

    my @calls;
    my $log = slurp("$self->{control}/calls");

    while ($log =~ /^(\d+) (\w+) (\w+) (.*)\n/mg) {
        push @calls,
            { pid => $1, thread => $2, held => $3 eq 'held', text => $4 };
    }

    splice @calls, 0, $options{all} ? 0 : $self->{forgotten} // 0;

    return @calls;
}

sub forget {
    my ($self) = @_;

    $self->{forgotten} += () = $self->calls;

    return;
}

# The texts of the calls since forget() that were held, or their number.

sub held {
    my ($self) = @_;

    my @held = map { $_->{text} } grep { $_->{held} } $self->calls;

    return @held;
}

1;
