package NgxQueues::Machine;

# A Debian with systemd in QEMU, on a copy of the disk that "make machine-test" builds.
# Its only network is two forwarded loopback ports, for ssh and HTTPS.
#
#     my $machine = NgxQueues::Machine->new;
#     $machine->sh('systemctl is-active nginx');      the output; dies on a failure
#     $machine->eventually('cat file', qr/text/, 'one test');
#     $machine->cut_power;
#     $machine->boot;

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/free_port gone reap slurp spawn stop temp_dir/;
use NgxQueues::Wait;

# Without KVM, the machine is about twenty times slower than its host.
our $SECONDS = 600;

my $IMAGE = "$NgxQueues::Process::top/build/machine";
my $uses_kvm = -w '/dev/kvm';

sub new {
    my ($class) = @_;

    my $self = bless { dir => temp_dir(), ssh_port => free_port(), https_port => free_port() }, $class;

    system('cp', '--sparse=always', "$IMAGE/disk", $self->{dir}) == 0 or die "cannot copy the disk\n";
    $self->boot;

    return $self;
}

sub dir { return $_[0]{dir} }
sub https_port { return $_[0]{https_port} }
sub out { return $_[0]{out} }

sub boot {
    my ($self) = @_;

    my $console = "$self->{dir}/console";
    my $forwards = "hostfwd=tcp:127.0.0.1:$self->{ssh_port}-:22,hostfwd=tcp:127.0.0.1:$self->{https_port}-:443";

    unlink $console;

    # The kernel has NVMe built in, so it needs no initrd. With fixed addresses, QEMU
    # translates each library only once.
    #
    # For a machine that can have only one core, QEMU 7.2 emulates no memory barriers.
    # Its NVMe disk can then miss a request, and the replay of the journal hangs.

    $self->{pid} = spawn({ out => $console }, 'qemu-system-x86_64',
        $uses_kvm ? qw/-accel kvm -cpu host/ : ('-accel', 'tcg', '-smp', '1,maxcpus=2'),
        qw/-nodefaults -no-reboot -display none -serial stdio -m 1536/,
        -kernel => "$IMAGE/kernel",
        -append => 'root=/dev/nvme0n1 rootwait console=ttyS0 quiet systemd.show_status=1 norandmaps mitigations=off init_on_alloc=0',
        -drive => "file=$self->{dir}/disk,format=raw,if=none,id=disk", -device => 'nvme,drive=disk,serial=disk',
        -nic => "user,model=virtio-net-pci,restrict=on,ipv6=off,$forwards");

    my $has_booted = sub { slurp($console) =~ /Reached target.*Multi-User/ };
    my $kvm_has_failed = sub { $uses_kvm && slurp($console) =~ /KVM internal error|failed to initialize kvm/ };

    wait_for { gone($self->{pid}) || $has_booted->() || $kvm_has_failed->() } $SECONDS;

    # Inside another virtual machine, /dev/kvm can exist and be unable to run this kernel.

    if ($kvm_has_failed->()) {
        diag 'KVM does not work here, so QEMU emulates the processor';
        $uses_kvm = 0;
        $self->cut_power;

        return $self->boot;
    }

    $has_booted->() && !gone($self->{pid}) or die "The machine does not boot:\n", slurp($console), "\n";

    # The limit of the whole file starts again, because some boot many times.
    return alarm 3 * $SECONDS;
}

# This loses the machine's page cache, but nothing that it has given to its disk.

sub cut_power {
    my ($self) = @_;

    return stop($self->{pid}, 'KILL', 60);
}

# QEMU exits instead of rebooting.

sub reboot {
    my ($self) = @_;

    $self->run('systemctl reboot');
    reap($self->{pid}, $SECONDS) // die "The machine does not shut down:\n", slurp("$self->{dir}/console"), "\n";

    return $self->boot;
}

# Runs ssh or scp on a shared connection, and returns its wait status.

sub over_ssh {
    my ($self, $program, @arguments) = @_;

    my $out = "$self->{dir}/out";
    my @options = map { (-o => $_) } "Port=$self->{ssh_port}", "IdentityFile=$IMAGE/key",
        "ControlPath=$self->{dir}/ssh-$self->{pid}", qw/ControlMaster=auto ControlPersist=60 BatchMode=yes
        StrictHostKeyChecking=no UserKnownHostsFile=\/dev\/null LogLevel=ERROR/;

    unlink $out;

    my $status = reap(spawn({ out => $out }, $program, qw{-F /dev/null}, @options, @arguments), $SECONDS);

    $self->{out} = slurp($out);

    return $status // -1;
}

# Runs a script as root until its first failure, and returns the wait status.

sub run {
    my ($self, $script) = @_;

    return $self->over_ssh('ssh', 'root@127.0.0.1',
        "export LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive; set -e -o pipefail\n$script");
}

sub sh {
    my ($self, $script) = @_;

    $self->run($script) == 0 or die "These commands failed:\n$script\n$self->{out}\n";

    return $self->{out};
}

sub eventually {
    my ($self, $script, $expected, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    # The pause leaves the machine's one core to the work that the test waits for.
    wait_at_most { $self->run($script); $self->{out} =~ $expected || !sleep 1 } $SECONDS;

    return like($self->{out}, $expected, $name);
}

# Copies files into /root.

sub copy {
    my ($self, @files) = @_;

    return $self->over_ssh('scp', @files, 'root@127.0.0.1:') == 0 || die "scp: $self->{out}\n";
}

# Copies a file out of /root, and returns its path.

sub fetch {
    my ($self, $name) = @_;

    $self->over_ssh('scp', "root\@127.0.0.1:$name", $self->{dir}) == 0 or die "scp: $self->{out}\n";

    return "$self->{dir}/$name";
}

1;
