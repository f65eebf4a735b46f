package NgxQueues::Backlog;

# Packed messages, built and read without the module's code. Bodies and
# attributes are bytes of JSON text, as Redis stores them.
#
#     my $record = record('"text"', '{"name":"value"}');
#     my ($body, $attributes) = unpack_record($record);
#
#     my $reference = reference($dir, 'o/p', $record, folder => 'a1');
#     unlink file_of($dir, 'o/p', $reference);

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Exporter 'import';
use File::Basename 'dirname';
use File::Path 'make_path';

use NgxQueues::Findings 'findings';
use NgxQueues::Process qw/slurp spurt temp_dir/;

our @EXPORT_OK = qw/record unpack_record reference file_of directory_id adopt
                    tokens backlog_findings/;

my $HEADER = qr/(?:\[[\x20-\x5c\x5e-\x7e]*\])?/;

my ($scratch, $files);

sub zstd {
    my ($input, @options) = @_;

    $scratch //= temp_dir();
    spurt("$scratch/$$", $input);

    open my $out, '-|:raw', 'zstd', '-qc', @options, "$scratch/$$"
        or die "zstd: $!\n";

    my $output = do { local $/ = undef; <$out> };

    close $out or die "zstd @options failed\n";

    return $output // '';
}

# Options: header, such as '[g=1]'; zstd, the program's arguments.

sub record {
    my ($body, $attributes, %options) = @_;

    my $content = $body . ($attributes // '');

    return "\x01" . ($options{header} // '')
           . length($content) . ':' . length($body) . ':'
           . zstd($content, @{ $options{zstd} // ['-1', '--check'] });
}

sub unpack_record {
    my ($record) = @_;

    my ($total, $length, $frame) = $record =~ /\A\x01$HEADER(\d+):(\d+):(.*)/s
        or die "not a record\n";
    my $content = zstd($frame, '-d');

    die "the record does not have $total bytes\n" if length $content != $total;

    return (substr($content, 0, $length), substr($content, $length));
}

# The id of a backlog directory. Creates both if they are missing.

sub directory_id {
    my ($dir) = @_;

    if (!-e "$dir/id") {
        make_path($dir);
        spurt("$dir/id", substr(sha256_hex($dir), 0, 8) . "\n", oct 600);
    }

    return slurp("$dir/id") =~ s/\s+\z//r;
}

# Writes a record to a file of the project, and returns its reference.
# Options: folder (default: 1), name, id and header.

sub reference {
    my ($dir, $project, $record, %options) = @_;

    my ($total) = $record =~ /\A\x01$HEADER(\d+):/ or die "not a record\n";

    my $reference = sprintf "\x02%s%s/%s/%s:%d", $options{header} // '',
        $options{id} // directory_id($dir), $options{folder} // '1',
        $options{name} // sprintf('%08x%08x', $$, ++$files), $total;

    my $file = file_of($dir, $project, $reference);

    make_path(dirname($file));
    spurt($file, $record, oct 600);

    return $reference;
}

sub file_of {
    my ($dir, $project, $reference) = @_;

    my ($path) = $reference =~ m{\A\x02$HEADER\w{8}/(\w+/\w{16}):\d+\z}
        or die "not a reference\n";

    return "$dir/$project/$path";
}

# The stamps in a directory's token files, by token.

sub tokens {
    my ($dir) = @_;

    return map { s{.*/}{}r => 0 + (slurp($_) || 0) } glob "$dir/nodes.d/*";
}

# Whether the node has adopted its directory.

sub adopt {
    my ($server) = @_;

    return $server->client->post('/v1/backlog/adopt', {})->{status} == 200;
}

# The checks of each node's findings about the backlog: 'backlog_full, backlog_full'.

sub backlog_findings {
    my (@nodes) = @_;

    return join ', ', map {
        join(' ', map { $_->{check} } findings($_, 'backlog_\w+')) || 'none'
    } @nodes;
}

1;
