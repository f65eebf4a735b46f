package NgxQueues::Clock;

# A wall clock that a test can shift, for the Redis that it starts.
#
#     my $clock = NgxQueues::Clock->new;
#     my $redis = $clock->run(sub { NgxQueues::RedisServer->new });
#     $clock->set(3600);               an hour ahead of the machine's clock

use strict;
use warnings;

use NgxQueues::Process qw/spurt temp_dir/;

my $library;

sub new {
    my ($class) = @_;

    my $dir = temp_dir();

    if (!$library) {
        $library = "$dir/clock.so";
        system(split(' ', $ENV{CC} || 'cc'), qw/-shared -fPIC -o/, $library,
               "$NgxQueues::Process::top/t/lib/clock.c") == 0
            or die "cannot compile clock.c\n";
    }

    spurt("$dir/offset", pack 'l', 0);

    return bless { file => "$dir/offset" }, $class;
}

# The processes that the code starts use this clock.

sub run {
    my ($self, $code) = @_;

    local @ENV{qw/LD_PRELOAD CLOCK_OFFSET_FILE/} = ($library, $self->{file});

    return $code->();
}

sub set {
    my ($self, $seconds) = @_;

    open my $file, '+<', $self->{file} or die "$self->{file}: $!\n";
    syswrite $file, pack 'l', $seconds or die "$self->{file}: $!\n";

    return close $file;
}

1;
