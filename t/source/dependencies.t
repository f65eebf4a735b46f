#!/usr/bin/perl

# Building outside Debian's packages: which hiredis configure links, what make
# reports on a system without apt-get, and which targets ask for nginx.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

my $top = $NgxQueues::Process::top;
my $nginx = $ENV{NGINX_DEV} || '/usr/share/nginx/src';

for my $kind (qw/so a/) {
    SKIP: {
        my $prefix = temp_dir();

        chomp(my $library = `cc -print-file-name=libhiredis.$kind`);
        skip "there is no libhiredis.$kind", 1 if !-e $library;
        symlink $library, "$prefix/libhiredis.$kind" or die "symlink: $!\n";
        symlink "$nginx/auto", "$prefix/auto" or die "symlink: $!\n";

        # only the parts of nginx's configure that the addon script needs

        my $log = <<`END`;
cd $prefix && mkdir objs && . auto/options && . auto/init
HTTP_SSL=YES NGX_TEST_LD_OPT=-L$prefix ngx_module_link=DYNAMIC ngx_addon_dir=$top
. $top/config && echo "\$ngx_module_libs"
END
        my @linked = $log =~ m{\s(-lhiredis|/\S+hiredis\.a)}g;

        is("@linked", $kind eq 'a' ? "$prefix/libhiredis.a" : '-lhiredis',
           "a prefix with only libhiredis.$kind wins over the system's") or diag $log;
    }
}

# gRPC is left out, with a reason, if a part is missing. A broken file in the
# prefix hides the system's.

for my $case (['YES', 'none', 'enabled'], ['NO', 'none', 'http_v2_module'],
              ['YES', 'libprotobuf-c.so', 'libprotobuf-c-dev'],
              ['YES', 'protoc protoc-c', 'protobuf-c-compiler'])
{
    my ($http2, $broken, $message) = @$case;
    my $prefix = temp_dir();

    my $log = <<`END`;
cd $prefix && ln -s $nginx/auto . && mkdir objs && . auto/options && . auto/init
for file in $broken; do echo 'exit 1' >\$file; chmod +x \$file; done
HTTP_SSL=YES NGX_TEST_LD_OPT=-L$prefix ngx_module_link=DYNAMIC ngx_addon_dir=$top
HTTP_V2=$http2 PATH=$prefix:\$PATH
. $top/config && echo "\$ngx_module_srcs"
END
    like($log, qr/gRPC is .*$message.*pubsub\.c/s, "configure reports: $message");
    is(!!($log =~ /_grpc\w*\.c/), $message eq 'enabled', 'and selects the sources');
}

my $without_zstd = temp_dir();

like(<<`END`, qr/cannot be built.*install libzstd-dev/s, 'configure requires libzstd');
cd $without_zstd && ln -s $nginx/auto . && mkdir objs && . auto/options && . auto/init
echo 'exit 1' >libzstd.so
HTTP_SSL=YES NGX_TEST_LD_OPT=-L$without_zstd ngx_module_link=DYNAMIC ngx_addon_dir=$top
. $top/config
END
isnt($?, 0, 'and stops without it');

my $bin = temp_dir();

symlink "/usr/bin/$_", "$bin/$_" for qw/flock dirname curl/;

my $report = `env -i PATH=$bin $top/src/tools/install build nginx run 2>&1`;

isnt($?, 0, 'missing dependencies stop the build');
like($report, qr/^  .*\Q$_\E/m, "$_ is listed")
    for qw/hiredis OpenSSL zlib libzstd PCRE2 NGINX_DEV NGINX_BINARY redis-server/;
unlike($report, qr/curl/, 'an installed program is not listed');
like(`env -i PATH=$bin $top/src/tools/install compiler cli 2>&1`,
     qr/\A(?!.*(?:nginx|hiredis)).*compiler.*OpenSSL.*libcurl.*cJSON/s,
     'queuectl needs a compiler and its own libraries');

# With apt-get, but without root or sudo, the script names the packages.

sub requested {
    my ($installed, $environment, $groups) = @_;

    $groups //= 'build nginx run';

    my %programs = ('apt-get' => 'exit 1', id => 'echo 1000',
        'dpkg-query' => "case \$4 in $installed) printf installed; esac");

    for (keys %programs) {
        spurt("$bin/$_", "#!/bin/sh\n$programs{$_}\n");
        chmod 0755, "$bin/$_";
    }

    return scalar
        `env -i PATH=$bin $environment $top/src/tools/install $groups 2>&1`;
}

like(requested('nginx|nginx-common', 'NGINX_DEV=/usr/share/nginx/src'),
     qr/apt-get install .* nginx-dev /, "Debian's nginx needs nginx-dev");
like(requested('nginx', ''), qr/not Debian's.*NGINX_DEV=DIR/,
     "nginx.org's package needs its source");
like(requested('nginx', 'NGINX_DEV=/opt/source'),
     qr/apt-get install (?!.*nginx)/, 'and then no nginx-dev');
like(requested('none', 'NGINX_DEV=/opt/source NGINX_BINARY=/opt/angie'),
     qr/apt-get install (?!.*nginx)/, 'another binary needs no nginx package');

# Returns the packages that a make target asks for on an empty Debian.

sub requested_by {
    my ($target) = @_;

    my $build = temp_dir();

    delete local @ENV{qw/MAKEFLAGS MFLAGS MAKELEVEL TESTS/};

    my @groups = `make -n -i -C $top $target MISSING=REQUEST BUILD=$build 2>&1`
                 =~ /^REQUEST ([\w ]*)/mg;

    return requested('none', '', "@groups");
}

like(requested_by($_), qr/apt-get install (?!.*nginx)/, "make $_ needs no nginx")
    for qw/queuectl install-queuectl distro-test image-test kubernetes-test/;
like(requested_by('queuectl'), qr/ gcc .* libssl-dev/, 'but a compiler');
like(requested_by($_), qr/ nginx-dev /, "make $_ needs nginx's source")
    for qw/all deb release-build/;
like(requested_by($_), qr/ nginx /, "make $_ needs nginx") for qw/run test/;
like(requested_by('run'), qr/ python3 .*gcc/,
     "make run also installs Python, and then builds queuectl");
like(requested('libcurl4-gnutls-dev', '', 'cli'), qr/apt-get install libcjson-dev$/,
     'another libcurl is not replaced');

# nginx's packaging tools

my @libraries = requested('none', '', 'build')
                =~ / ((?!libc6|nginx)\S+-(?:dev|compiler))/g;

is(join(' ', sort split ' ', slurp("$top/src/docker/official/debian/build-deps")),
   join(' ', sort @libraries), "the official image gets the libraries of make");
is_deeply([slurp("$top/config") =~ /ngx_module_name=(?|"([^"]*)|(.*))/g],
          ['ngx_queues_module'], 'build_module.sh finds one file to load');

done_testing;
