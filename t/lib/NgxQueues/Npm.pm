package NgxQueues::Npm;

# Installs the npm packages that a folder's package-lock.json lists.
#
#     my $dir = npm_install('t/client/senders');      # build/senders

use strict;
use warnings;

use Exporter 'import';
use Fcntl 'LOCK_EX';
use File::Basename 'basename';
use File::Compare 'compare';
use File::Copy 'copy';
use File::Path 'make_path';

use NgxQueues::Process ();

our @EXPORT_OK = 'npm_install';

sub npm_install {
    my ($folder) = @_;

    my $top = $NgxQueues::Process::top;
    my $dir = "$top/build/" . basename($folder);
    my $lock = "$top/$folder/package-lock.json";
    my $installed = "$dir/node_modules/installed-lock.json";

    # Several test files can need one folder.
    open my $guard, '<', $lock or die "$lock: $!\n";
    flock $guard, LOCK_EX or die "flock: $!\n";

    return $dir if compare($lock, $installed) == 0;

    make_path($dir);
    copy($_, $dir) or die "$_: $!\n" for glob "$top/$folder/*";
    system(qw/npm ci --ignore-scripts --no-audit --no-fund --silent --prefix/,
           $dir) == 0 or die "npm cannot install $lock\n";
    copy($lock, $installed) or die "$installed: $!\n";

    return $dir;
}

1;
