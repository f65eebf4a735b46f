package NgxQueues::GateWorker;

# A worker's calls of gate_sync, for tests with NgxQueues::Functions.
#
#     my $worker = NgxQueues::GateWorker->new('a');        the gate "app"
#     my $reply = $worker->sync(add => [ 'n' . ticket('group', 1) ], finish => []);
#     # the named columns; "granted" and "rejected" are lists of ids
#
# The first call replaces the registration, and so does one with replaces => 1.
# Further options: is_partial, connect_failed, directive, and settings (a list of six).

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Functions;

our @EXPORT = qw/ticket directive/;

my @SETTINGS = qw/version declared max_concurrency group_limit max_waiting paused_until/;
my @COLUMNS = (qw/accepted now_ms next hold_until interrupted_at unreachable_until extended/,
               @SETTINGS);

# The id is also the arrival time.

sub ticket {
    my ($group, $id) = @_;

    return sprintf '%016s%014d%014d', $group, $id, $id;
}

sub directive { my (@values) = @_; return sprintf '%d%05d%05d', @values }

sub new {
    my ($class, $letter, %options) = @_;

    return bless { name => $letter x 12, gate => 'app', number => 0, confirmed => 0,
                   settings => [ 0, directive(2, 0, 1000), 2, 0, 1000, 0 ], %options }, $class;
}

sub sync {
    my ($self, %options) = @_;

    my @finished = @{ $options{finish} // [] };
    my $values = f('gate_sync', @$self{qw/gate name/}, ++$self->{number}, $self->{confirmed},
                   $options{replaces} // ($self->{confirmed} ? 0 : 1), $options{is_partial} // 0,
                   $options{connect_failed} // 0, $options{directive} // 0,
                   @{ $options{settings} // $self->{settings} },
                   scalar @finished, @finished, @{ $options{add} // [] });

    die "gate_sync: $values\n" if ref $values ne 'ARRAY';

    my %reply = map { $_ => shift @$values } @COLUMNS;

    $reply{granted} = [ splice @$values, 0, shift @$values ];
    $reply{rejected} = $values;
    $self->{settings} = [ @reply{@SETTINGS} ];
    $self->{confirmed} = $self->{number} if $reply{accepted};

    return \%reply;
}

1;
