#!/usr/bin/perl

# Which Test::Nginx "make test" loads: the checkout TEST_NGINX, an installed
# one, or the reader in t/lib.

use strict;
use warnings;

use File::Path 'make_path';
use Test::More;

use NgxQueues::Process qw/spurt temp_dir/;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();

for my $copy (qw/installed checkout/) {
    make_path("$dir/$copy/lib/Test/Nginx");
    spurt("$dir/$copy/lib/Test/Nginx/$_.pm", "1;\n") for qw/Socket Util/;
}

spurt("$dir/probe.t", <<'END');
my ($lib) = grep { -f "$_/Test/Nginx/Socket.pm" } @INC;
print "1..1\nok - $lib\n";
END

delete @ENV{qw/MAKEFLAGS MFLAGS MAKELEVEL PERL5OPT TEST_NGINX/};

sub selected {
    my ($arguments) = @_;

    my $rule = "probe: ; \$(PROVE) -v $dir/probe.t";
    my $output = `make -C $top --eval '$rule' probe $arguments 2>&1`;

    return $output =~ /^ok - (.*)/m ? $1 : $output;
}

SKIP: {
    skip 'Test::Nginx is installed', 1
        if `$^X -e 'print eval { require Test::Nginx }' 2>/dev/null`;

    is(selected(''), "$top/t/lib", 'the reader is the fallback');
}

local $ENV{PERL5LIB} = join ':', "$dir/installed/lib", $ENV{PERL5LIB} // ();

is(selected(''), "$dir/installed/lib", 'an installed one replaces the reader');
is(selected("TEST_NGINX=$dir/checkout"), "$dir/checkout/lib",
   'TEST_NGINX replaces both');
like(selected("TEST_NGINX=$dir"), qr/is not a checkout of Test::Nginx/, 'a wrong TEST_NGINX');
like(`make -C $top -n -o $top/build/ngx_queues_module.so -o queuectl test 2>&1`,
     qr{Test::Nginx: \Q$dir\E/installed/lib}, '"make test" names it');

spurt("$dir/static", "# queues_secret_file\n", 0755);

my $static = `make -C $top -n -o queuectl test NGINX_BINARY=$dir/static 2>&1`;

like($static, qr/NGX_QUEUES_MODULE=''/, 'an nginx that has the module loads none');
unlike($static, qr/the module/, 'and none is built');

done_testing;
