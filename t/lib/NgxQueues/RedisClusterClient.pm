package NgxQueues::RedisClusterClient;

# An NgxQueues::Redis for a cluster. call() follows MOVED, and sends commands
# about the whole server to every primary.

use strict;
use warnings;

use parent 'NgxQueues::Redis';

use List::Util qw/first sum uniq/;

# how the primaries' replies are combined

my %COMBINE = (
    KEYS => sub { [ map { @$_ } @_ ] },
    DBSIZE => \&sum,
    INFO => \&add_counters,
    CLIENT => sub { $_[0] =~ /^\d+\z/ ? sum(@_) : join '', uniq @_ },
    PUBSUB => sub { [ $_[0][0], sum map { $_->[1] } @_ ] },     # SHARDNUMSUB
    map { $_ => sub { $_[0] } } qw/ACL CONFIG FLUSHALL FLUSHDB FUNCTION/,
);

sub add_counters {
    my (@texts) = @_;

    my %total;

    for my $text (@texts) {
        $total{$1} += $2 while $text =~ /^([^:\n]+:(?:calls=)?)(\d+)[,\r]/mg;
    }

    return join '', map { "$_$total{$_}\r\n" } sort keys %total;
}

sub new {
    my ($class, $cluster, %options) = @_;

    return bless { cluster => $cluster, options => \%options,
                   node => ($cluster->primaries)[0] }, $class;
}

sub connection {
    my ($self, $node) = @_;

    return $self->{connections}{ $node->pid }
        //= $node->client(%{ $self->{options} });
}

sub put { my $self = shift; $self->connection($self->{node})->put(@_) }
sub get { my $self = shift; $self->connection($self->{node})->get }
sub poll { my $self = shift; $self->connection($self->{node})->poll(@_) }

sub call {
    my ($self, $command, @arguments) = @_;

    my $cluster = $self->{cluster};

    if (uc $command eq 'SCAN') {
        my (undef, %option) = @arguments;

        return [ 0, $self->call('KEYS', $option{MATCH} // '*') ];
    }

    if (my $combine = $COMBINE{ uc $command }) {
        my @replies = map { $self->connection($_)->call($command, @arguments) }
            $cluster->primaries;

        return (first { ref eq 'NgxQueues::Redis::Error' } @replies)
               // $combine->(@replies);
    }

    ($self->{node}) = $cluster->primaries if !$self->{node}->running;

    my $reply = $self->SUPER::call($command, @arguments);

    return $reply if !ref $reply || "$reply" !~ /^MOVED (\d+)/;

    $self->{node} = $cluster->owner("$1");

    return $self->SUPER::call($command, @arguments);
}

1;
