package Soak::Mount;

# One node's mount of a shared directory. It is a FUSE file system (bindfs), which
# caches names and attributes as a network file system does.
#
#     Soak::Mount::enter_namespace() or ...;     first; it restarts the program
#
#     my $mount = Soak::Mount->new($shared, $point);
#     $mount->attach;                   takes options for bindfs
#     $mount->hang; $mount->resume;     every operation waits meanwhile
#     $mount->fail;                     every operation fails with ENOTCONN
#     $mount->detach;                   exposes the mount point

use strict;
use warnings;

use File::Path 'make_path';

use NgxQueues::Process qw/gone reap slurp spawn/;
use NgxQueues::Wait;

my $CACHE_SECONDS = 60;

# No mount outlives a private namespace. Returns false if none can be created.

sub enter_namespace {
    return 1 if $ENV{SOAK_IN_NAMESPACE}++;

    my @unshare = ('unshare', '--mount', $< ? qw/--map-current-user --keep-caps/ : ());

    return system(@unshare, 'true') == 0 && exec @unshare, $^X, $0, @ARGV;
}

sub new {
    my ($class, $shared, $point) = @_;

    make_path($point, "$point.fuse");

    return bless { shared => $shared, point => $point, fuse => "$point.fuse" }, $class;
}

sub point { return $_[0]{point} }

# FUSE 2 rejects a mount point that has files, so a bind mount covers that.

sub attach {
    my ($self, @options) = @_;

    my $log = "$self->{point}.log";
    my $is_mounted = sub { slurp('/proc/self/mounts') =~ / \Q$self->{fuse}\E / };

    $self->{pid} = spawn({ out => $log }, qw/bindfs -f --no-allow-other -o/,
        "attr_timeout=$CACHE_SECONDS,entry_timeout=$CACHE_SECONDS",
        @options, @$self{qw/shared fuse/});

    wait_at_most { gone($self->{pid}) || $is_mounted->() } 60;

    $is_mounted->() or die 'bindfs cannot mount: ' . slurp($log) . "\n";

    $self->{is_attached} = system('mount', '--bind', @$self{qw/fuse point/}) == 0
        or die "cannot bind $self->{point}\n";

    return;
}

sub hang { return kill STOP => $_[0]{pid} }
sub resume { return kill CONT => $_[0]{pid} }

sub fail {
    my ($self) = @_;

    kill KILL => $self->{pid} if !gone($self->{pid});
    reap($self->{pid});

    return;
}

sub detach {
    my ($self) = @_;

    return if !delete $self->{is_attached};

    $self->fail;

    system(qw/umount --lazy --no-canonicalize/, @$self{qw/point fuse/}) == 0
        or die "cannot unmount $self->{point}\n";

    return;
}

1;
