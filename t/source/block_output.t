#!/usr/bin/perl

# A Test::Nginx file prints nginx's errors only if it fails, and it fails alone.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

my $dir = temp_dir();
my $expected_error = <<'END';
=== TEST 1: an expected error
--- config
expected_error;
--- must_die
--- error_log
unknown directive "expected_error"
END

sub block_file {
    my ($name, $code, $blocks) = @_;

    spurt("$dir/$name.t", join "\n", 'use NgxQueues::Env "no_redis";', 'use Test::Nginx::Socket "no_plan";',
                                     "$code;", 'run_tests();', '__DATA__', '', $blocks);

    return "$dir/$name.t";
}

sub request_block {
    my ($config) = @_;

    return "=== TEST 2: a request\n--- config\n$config\n--- request\nGET /page\n";
}

# Returns what prove prints on stdout and on stderr.

sub prove {
    my @files = @_;

    local @ENV{qw/JOBS COSTS/} = (1, '');

    return scalar `$NgxQueues::Process::top/t/tools/prove @files 2>$dir/stderr`, slurp("$dir/stderr");
}

my $passes = block_file(passes => '', "$expected_error\n" . request_block('location /page { return 200; }') . <<'END');
--- init
Test::More::like(NgxQueues::Process::slurp("$ENV{TEST_NGINX_SERVROOT}/conf/nginx.conf"), qr/listen +127\.0\.0\.1:/);
Test::More::is(Test::Nginx::Util::timeout(), 10);
END
my ($out, $err) = prove($passes);

like($out, qr/^Result: PASS/m, 'a file passes, on loopback and with a timeout of 10 seconds');
is($err, '', 'it prints nothing on stderr');

(undef, $err) = prove(block_file(fails => 'Test::More::fail()', $expected_error));
like($err, qr/^nginx: \[emerg\] unknown directive "expected_error"/m, "a file that fails prints nginx's errors");

($out, $err) = prove(block_file(warns => 'warn "careful at t/file.t line 1.\n"', $expected_error));
like("$out$err", qr/^Result: FAIL.*^careful/ms, 'a warning fails a file, and is printed');

sub exit_code_after_warning {
    my ($file) = @_;

    return system(qq{$^X -MNgxQueues::Warnings -e 'warn "careful at $file line 1.\\n"' 2>$dir/stderr}) >> 8;
}

is(exit_code_after_warning("$NgxQueues::Process::top/t/lib/NgxQueues/Env.pm"), 1, 'so does one from the harness');
is(exit_code_after_warning('/home/t/lib/Test/Nginx/Socket.pm'), 0, 'but none from another folder named t');

# Test::Nginx would sleep for 30 seconds between its attempts to start nginx.

my $no_sleep = 'no warnings; *Test::Nginx::Util::sleep = sub { }';

($out, $err) = prove(block_file(no_start => $no_sleep, request_block('misspelled;')), $passes);
like($err, qr/Cannot start nginx.*^nginx: \[emerg\] unknown directive "misspelled"/ms, 'an nginx that does not start');
like($out, qr/no_start\.t .*Dubious.*passes\.t \.+ ok\n.*^Result: FAIL/ms, 'fails only its own file');

done_testing;
