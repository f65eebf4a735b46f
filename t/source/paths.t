#!/usr/bin/perl

# make stops before any recipe if the shell would split or expand a path.
# A checkout that has moved is configured again.

use strict;
use warnings;

use File::Copy 'copy';
use File::Path 'make_path';
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

my $home = temp_dir();

delete @ENV{qw/MAKEFLAGS MFLAGS MAKELEVEL BUILD DESTDIR/};

# Returns a directory with the makefiles and a build directory.

sub checkout {
    my ($name) = @_;
    my $dir = "$home/$name";

    make_path("$dir/t", "$dir/build", map { "$dir/$_" } qw/src redis docs/);
    copy("$NgxQueues::Process::top/$_", "$dir/$_") or die "$_: $!\n"
        for qw{Makefile t/suites.mk};

    return $dir;
}

sub make {
    my ($dir, @arguments) = @_;

    open my $pipe, '-|', 'sh', '-c', 'exec make "$@" 2>&1', 'make',
        '--no-print-directory', '-C', $dir, 'MISSING=false', @arguments
        or die "make: $!\n";

    my $output = do { local $/ = undef; <$pipe> };

    return close($pipe) ? 'ok' : $output;
}

my $original = checkout('queues');
my $copy = checkout('queues copy');

like(make($copy, $_), qr/source directory "\Q$copy\E" contains a space/,
     "make $_ in a path with a space") for qw/all clean install run test deb dist/;

for my $char (split //, q{'"`$\\;&|<>()*?[]{}:%=#}) {
    like(make(checkout("queues${char}x"), 'clean'), qr/contains \Q$char\E, /,
         "make clean in a path with $char");
}

for my $name (qw/BUILD DESTDIR NGINX_DEV NGINX_BINARY TEST_NGINX/) {
    like(make($original, 'clean', "$name=$original$_"),
         qr/$name ".*" contains a space/, "$name with a space")
        for ' copy/build', "\tx", ' ';
}

like(make($original, 'clean', "BUILD=$home/*"), qr/BUILD ".*" contains \*/,
     'BUILD with a wildcard');
like(make($original, 'clean', 'BUILD='), qr/BUILD is empty/, 'an empty BUILD');
ok(-d "$original/build" && -d "$copy/build", 'nothing was removed');

my $unusual = checkout('queues-1.0+git~1,@ü');

is(make($unusual, 'clean'), 'ok', 'other characters are accepted');
ok(!-e "$unusual/build" && -e "$unusual/Makefile", 'and only build/ is removed');

# Like nginx's configure, this one writes the module's path into the makefile.

make_path("$home/nginx");
spurt("$home/nginx/configure", 'objs=${*: -1}; mkdir "${objs#*=}"; echo $$ "$@" >"${objs#*=}/Makefile"');

sub configured {
    my ($dir) = @_;
    my $makefile = "$dir/build/objs/Makefile";
    my $result = make($dir, $makefile, 'MISSING=:', "NGINX_DEV=$home/nginx");

    return $result eq 'ok' ? slurp($makefile) : die $result;
}

my $first = configured($original);

is(configured($original), $first, 'a checkout is configured once');
system('cp', '-a', $original, "$home/copied") == 0 or die "cp: $?\n";
rename $original, "$home/renamed" or die "rename: $!\n";
like(configured("$home/$_"), qr{--add-dynamic-module=\Q$home/$_\E }, "a $_ checkout builds its own source")
    for qw/copied renamed/;

done_testing;
