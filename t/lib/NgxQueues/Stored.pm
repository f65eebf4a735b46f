package NgxQueues::Stored;

# The forms in which a queue's messages are stored.
#
#     forms($queue)          'plain record reference', delayed messages last
#     files($dir)            the paths of the backlog directory's message files

use strict;
use warnings;

use Exporter 'import';
use File::Find 'find';

our @EXPORT_OK = qw/stored forms files/;

# Each message as [body, attributes]. $queue is an NgxQueues::Queue.

sub stored {
    my ($queue) = @_;

    my $redis = $queue->redis;
    my %keys = map { $_ => $queue->key =~ s/:h:/:$_:/r . ':' . $queue->generation }
        qw/m z u/;
    my %values = @{ $redis->call('HGETALL', $keys{u}) };
    my @fifo = map { $_->[2] }
        sort { $a->[0] <=> $b->[0] || $a->[1] <=> $b->[1] }
        map { [/\A(\d+)-(\d+):/, $_] } values %values;

    return (map { split_fifo($_) } @fifo),
        map { split_entry(@{ $_->[1] }) }
        map { @{ $redis->call('XRANGE', $keys{$_}, '-', '+') } } qw/m z/;
}

sub split_entry {
    my (%fields) = @_;

    return [$fields{b}, $fields{a} // ''];
}

sub split_fifo {
    my ($value) = @_;

    my (undef, undef, $length, undef, $rest) = split /:/, $value, 5;

    return [substr($rest, 0, $length), substr($rest, $length)];
}

sub forms {
    my ($queue) = @_;

    my %names = ("\x01" => 'record', "\x02" => 'reference');

    return join ' ', map { $names{ substr $_->[0], 0, 1 } // 'plain' } stored($queue);
}

sub files {
    my ($dir) = @_;

    my @found;

    # nginx can remove a folder during the search.

    no warnings 'File::Find';    ## no critic (ProhibitNoWarnings)

    find({ no_chdir => 1, wanted => sub { push @found, $_ if -f && m{/[0-9a-f]{16}\z} } }, $dir);

    return grep { !m{/nodes\.d/} } @found;
}

1;
