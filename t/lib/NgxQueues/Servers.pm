package NgxQueues::Servers;

# A private network of Debian machines with the packages installed, for "make servers-test".
#
#     use NgxQueues::Servers;                       restarts the test as root, at 10.0.0.254
#
#     my $servers = NgxQueues::Servers->new;        ends the machines of the previous one
#     my ($one, $two, $three) = $servers->add(1, 2, 3);      10.0.0.1 to 10.0.0.3
#
#     $servers->cut_power($two, $three);
#     $servers->boot($two, $three);
#     $one = $servers->replace($one);
#
# The machines are NgxQueues::ServerDeployment objects. These variables apply:
#
#     SERVERS_RELEASE     the release of Debian, such as trixie (default: this machine's)
#     SERVERS_ARCHIVE     the root archive (default: build/servers/RELEASE.tar)
#     SERVERS_PACKAGES    the folder of our packages (default: build/packages/RELEASE)
#     SERVERS_SOURCE=1    the working tree's src/systemd replaces that of the packages

use strict;
use warnings;

use File::Basename 'dirname';
use File::Path 'make_path';
use Test::More;

use NgxQueues::Container;
use NgxQueues::Failure;
use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Process 'slurp';
use NgxQueues::ServerDeployment;
use NgxQueues::ServerMachine;

my $JOURNAL_LINES = 40;

my $top = $NgxQueues::Process::top;
my $owner = $$;
my ($base, $current);

sub import {
    return if $^C || $base;

    plan skip_all => 'needs root or sudo' if !NgxQueues::Container::is_possible();

    if ($> != 0) {
        exec qw/sudo -n env/, (map { "$_=$ENV{$_}" } grep { /^(?:SERVERS_|NGX_QUEUES_|HARNESS_|PERL5OPT$)/ } keys %ENV),
            $^X, (map { "-I$_" } @INC), $0, @ARGV or die "sudo: $!\n";
    }

    enter_network_namespace(mount => 1) or plan skip_all => 'needs network and mount namespaces';

    NgxQueues::ServerMachine::ip('link add bridge0 address 02:00:00:00:00:fe type bridge',
                                 'address add 10.0.0.254/24 dev bridge0', 'link set bridge0 up');

    return $base = mount_base();
}

sub host_release { return slurp('/etc/os-release') =~ /^VERSION_CODENAME=(\w+)/m ? $1 : '' }
sub release { return $ENV{SERVERS_RELEASE} || host_release() }
sub archive { return $ENV{SERVERS_ARCHIVE} || "$top/build/servers/" . release() . '.tar' }
sub packages { return $ENV{SERVERS_PACKAGES} || "$top/build/packages/" . release() }

sub mount_base {
    my ($archive, $packages) = (archive(), packages());

    -e $archive or die qq{$archive is missing: run "make servers-test SERVERS_RELEASE=}, release(), qq{"\n};

    my ($image, $dir) = ($archive =~ s/(?:\.tar)?\z/.img/r, dirname($archive) . '/mounted');
    my $log = qx{$top/t/tools/server_image $archive $packages 2>&1};

    $? == 0 or die "t/tools/server_image failed:\n$log\n";

    make_path($dir);
    system('mount', '-o', 'loop,ro', $image, $dir) == 0 or die "cannot mount $image\n";

    return $dir;
}

# The option "disk" is the size of each machine's file system, as for mkfs.ext4.

sub new {
    my ($class, %options) = @_;

    $current->end(failures() > $current->{failures}) if $current;

    return $current = bless { disk => '2G', %options, machines => [], failures => failures() }, $class;
}

sub failures { return scalar grep { !$_ } Test::More->builder->summary }

# Returns a blank machine for each number, once nginx, Redis and sshd run.

sub add {
    my ($self, @numbers) = @_;

    my @machines = map { NgxQueues::ServerDeployment->new(number => $_, base => $base, disk => $self->{disk}) } @numbers;

    push @{ $self->{machines} }, @machines;

    $self->boot(@machines);
    $_->await_target('Multi-User') for @machines;

    if ($ENV{SERVERS_SOURCE}) {
        $_->install_source for @machines;
    }

    return wantarray ? @machines : $machines[0];
}

# Cuts a machine's power if it runs, and returns a blank one, by default with the same address.

sub replace {
    my ($self, $machine, $number) = @_;

    $machine->cut_power;

    return scalar $self->add($number // $machine->number);
}

sub boot {
    my ($self, @machines) = @_;

    $_->power_on for @machines;
    $_->await_target('Basic') for @machines;

    return;
}

# No machine notices that another one has lost its power first.

sub cut_power {
    my ($self, @machines) = @_;

    return NgxQueues::ServerMachine::cut_power(@machines);
}

sub end {
    my ($self, $has_failed) = @_;

    my @machines = splice @{ $self->{machines} };

    for my $machine ($has_failed ? @machines : ()) {
        my $journal = eval { $machine->journal($JOURNAL_LINES) } // $@;

        printf STDERR "# The end of Redis's journal on %s (%s):\n%s", $machine->address,
            $machine->is_on ? 'on' : 'off', $journal =~ s/^/#   /mgr;
    }

    $_->power_off for @machines;

    return;
}

END {
    my $status = $?;

    $current->end(NgxQueues::Failure::has_failed()) if $current && $$ == $owner;

    $? = $status;    ## no critic (RequireLocalizedPunctuationVars)
}

1;
