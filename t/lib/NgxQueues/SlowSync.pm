package NgxQueues::SlowSync;

# Servers whose syncs take a given time, and reach no disk.
#
#     my $disks = NgxQueues::SlowSync->new;
#     my $redis = $disks->run(sub { NgxQueues::RedisServer->new(aof => 1) });
#
#     $disks->every(4);                in ms, for all of its servers
#     $disks->every(1500, $redis);     for one Redis; 0 ends that
#     $disks->once(3000, $redis);
#     $disks->count($redis, sub { … });    its syncs while the code runs

use strict;
use warnings;

use NgxQueues::Process qw/preload_library spurt temp_dir/;

sub new {
    my ($class) = @_;

    return bless { dir => temp_dir() }, $class;
}

sub env {
    my ($self) = @_;

    return LD_PRELOAD => preload_library('slow_sync'), EVERY_SYNC => "$self->{dir}/every_sync";
}

sub run {
    my ($self, $code) = @_;

    local %ENV = (%ENV, $self->env);

    return $code->();
}

sub write_number {
    my ($file, $number) = @_;

    spurt("$file.new", $number);

    return rename("$file.new", $file) || die "$file: $!\n";
}

sub every {
    my ($self, $ms, $redis) = @_;

    return write_number(($redis ? $redis->dir : $self->{dir}) . '/every_sync', $ms);
}

sub once {
    my ($self, $ms, $redis) = @_;

    return write_number($redis->dir . '/next_sync', $ms);
}

sub count {
    my ($self, $redis, $code) = @_;

    my $file = $redis->dir . '/syncs';

    spurt($file, '');
    $code->();

    return -s $file || 0;
}

1;
