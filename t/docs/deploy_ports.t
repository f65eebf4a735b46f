#!/usr/bin/perl

# The commands of docs/deploy.md that write queues.conf, if port 8080 is taken or replaced.

use strict;
use warnings;

use IO::Socket::IP;
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/free_port slurp spurt temp_dir/;

plan skip_all => 'needs ss' if system('command -v ss >/dev/null') != 0;

my $dir = temp_dir();
my $conf = "$dir/queues.conf";

# Runs a step up to its reload, and returns the output.

sub paste {
    my ($step, $port) = @_;

    spurt("$dir/step", block('docs/deploy.md', $step) =~ s/^nginx -t.*//msr =~ s{/etc/nginx/conf\.d}{$dir}gr =~ s/8080/$port/gr);

    return scalar `bash $dir/step 2>&1`;
}

my $required = qr/^queues_secret_file /m;
my $other = IO::Socket::IP->new(LocalHost => '127.0.0.1', Listen => 1) or die "listen: $@\n";
my $port = free_port();

like(paste($required, $other->sockport), qr/Port \d+ is taken/, 'a port that is taken is reported');
ok(!-e $conf, 'and nginx gets no file that would fail its next start');
is(paste($required, $port), '', 'another port is accepted');

my $first = slurp($conf);
my $second = "server {\n    listen 127.0.0.1:9324;\n}\n";

for my $directive (qw/queues_dashboard queues_metrics/) {
    spurt($conf, $first . $second);
    is(join('', map { paste(qr/$directive/, 8080) } 1, 2), '', "$directive, pasted twice with the guide's port");
    is(slurp($conf) =~ s/:$port;\n\K.*$directive.*\n/ADDED/r, $first =~ s/:$port;\n\K/ADDED/r . $second, 'is added to the first server');

    spurt($conf, ($first . $second) =~ s/^ +/\t/mgr);
    paste(qr/$directive/, 8080);
    like(slurp($conf), qr/$directive.*:9324;\n\}\n\z/s, 'and to no other if the file has tabs');

    spurt($conf, $first =~ s/listen \K127\.0\.0\.1://r . $second);
    like(paste(qr/$directive/, 8080), qr/^Not added: /, 'a public server is reported');
    unlike(slurp($conf), qr/$directive/, 'and does not get it');
}

done_testing;
