package NgxQueues::Docs::SecretFile;

# Runs the commands of "Secret file" in docs/upgrading-older.md, as printed, for line 1 of a file.
#
#     my $new_text = upgraded($old_text, qw/convert read append/);

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/slurp spurt temp_dir/;

our @EXPORT_OK = 'upgraded';

my %STEPS = (copy => qr/^N=1 /, convert => qr/^iconv /, read => qr/^HEX=/,
             replace => qr/^sed -i .*hex:/, append => qr/^printf .*hex:/);

sub upgraded {
    my ($text, @steps) = @_;

    my $dir = temp_dir();
    my $script = join '', map { block('docs/upgrading-older.md', $STEPS{$_}) } 'copy', @steps;

    spurt("$dir/queues.secret", $text, oct 600);
    system(qw/bash -e -o pipefail -c/, $script =~ s{/etc/nginx}{$dir}gr) == 0 or die "failed:\n$script\n";

    return slurp("$dir/queues.secret");
}

1;
