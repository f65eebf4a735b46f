#!/usr/bin/perl

# A compiler's warning does not stop a user's build, but it stops a strict one.
# The checkout has the real makefiles, and a module and queuectl of one line each.

use strict;
use warnings;

use File::Path 'make_path';
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();

delete @ENV{qw/MAKEFLAGS MFLAGS MAKELEVEL BUILD WERROR/};

make_path(map { "$dir/$_" } qw{redis src/api/grpc src/cli/core src/tools});
spurt("$dir/$_", slurp("$top/$_")) for qw{Makefile src/tools/addon.mk src/tools/bundle_lua.sh};
spurt("$dir/src/api/grpc/empty.proto", '');
spurt("$dir/ngx_queues_module.c", "#warning planted\nint ngx_queues_module;\n");
spurt("$dir/src/cli/core/main.c", "#warning planted\nint main(void) { return 0; }\n");
spurt("$dir/config", <<'END');
ngx_module_name=ngx_queues_module
ngx_module_srcs=$ngx_addon_dir/ngx_queues_module.c
. auto/module
END

# Returns whether make has succeeded, and what the compiler has reported.

sub make {
    my ($arguments) = @_;

    my $output = qx{LC_ALL=C make -C $dir MISSING=: $arguments 2>&1};

    return join ', ', $? ? 'failed' : 'built', $output =~ /\.c:1:2: (warning|error): .*planted/g;
}

is(make('queuectl CC_OPT=-Werror'), 'failed, error', "the user's own -Werror applies");

for my $file (qw/ngx_queues_module.so queuectl/) {
    is(make("$dir/build/$file CC_OPT=-O1 $_"), 'built, warning', "a user gets $file, and its warning: $_")
        and utime undef, undef, "$dir/ngx_queues_module.c", "$dir/src/cli/core/main.c"
        for '', 'WERROR=0';
    is(make("$dir/build/$file CC_OPT=-O1 WERROR=-Werror"), 'failed, error',
       'a strict build rejects it, although the object exists');
}

spurt("$dir/src/cli/core/main.c", "int main(void) { return 0; }\n");
is(make('queuectl WERROR=-Werror'), 'built', 'without the warning, a strict build succeeds');
is(make("queuectl CC=false $_"), 'built', "and make $_ reuses it") for 'WERROR=-Werror', 'WERROR=-Wno-error';

like(slurp("$top/$_"), qr/^export .*\bWERROR=-Werror\b/m, "$_ is strict") for qw{.ci/run t/tools/release_test};

done_testing;
