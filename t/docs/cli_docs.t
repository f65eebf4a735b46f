#!/usr/bin/perl

# docs/operate/queuectl.md, line by line, as it is there, but for the address of the
# server; and what "make install" puts where.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;

my $top = $NgxQueues::Process::top;
my $s = NgxQueues::Server->new;
my $c = NgxQueues::Cli->new(server => $s, env => {
    map { $_ => undef } qw/QUEUES_URL QUEUES_KEY QUEUES_PROJECT/
});
my $dir = temp_dir();
my $page = slurp("$top/docs/operate/queuectl.md");
my $url = $s->url;

mkdir "$dir/bin";
symlink $c->binary, "$dir/bin/queuectl" or die $!;

sub sh {
    my ($script) = @_;

    spurt("$dir/sh", "set -e -o pipefail\ncd '$dir'\n$script\n");

    my $r = $c->run({ stdin => $s->key . "\n", seconds => 60,
                      env => { PATH => "$dir/bin:$ENV{PATH}" },
                      command => ['bash', "$dir/sh"] });

    is($r->{status}, 0, $script =~ s/\s+#.*//r) or diag($r->{err});

    return $r->{out};
}

my %said;

for my $line (map { split /\n/ } $page =~ /^```sh\n(.*?)^```$/msg) {
    $said{$line =~ s/\s+#.*//r} = sh($line =~ s{http://127\.0\.0\.1:8080}{$url}r);
}

for my $command ($page =~ /`(queuectl [^`]+)`/g) {
    sh($command) if $command !~ /[A-Z]{2}/;
}

like($said{'queuectl peek trial'},
     qr/^Attribute    source=shop\nBody         \{"orderId": 1\}$/m, 'a message');
is($said{'queuectl receive trial --ack --raw'}, "{\"orderId\": 1}\n", 'and its body');
is(() = slurp("$dir/$_.jsonl") =~ /^\{"messageId":/mg, 1000, "many of them in $_.jsonl")
    for qw/copy trial/;

# what the man page says of exit codes is what the source has

my ($enum) = slurp("$top/src/cli/core/queuectl.h")
    =~ /\{([^{}]*)\} queuectl_exit_e;/;
my %codes = $enum =~ /QUEUECTL_(\w+) = (\d+)/g;

is(join(' ', slurp("$top/src/cli/queuectl.1") =~ /^\.SH EXIT STATUS\n(.*?)^\.SH/ms
        ? $1 =~ /^\.B (\d+)$/mg : ()),
   join(' ', sort { $a <=> $b } values %codes), 'exit codes');

# make install: the three files

delete local @ENV{qw/MAKEFLAGS MAKELEVEL MFLAGS/};

my $made = $c->run({ seconds => 200, command => [
    'make', '-s', '-C', $top, 'install-queuectl', "DESTDIR=$dir/root"] });

is($made->{status}, 0, 'make install-queuectl') or diag($made->{err});

for my $file ('bin/queuectl', 'share/man/man1/queuectl.1',
              'share/bash-completion/completions/queuectl')
{
    ok(-s "$dir/root/usr/$file", "usr/$file");
}

like(`make -C $top -nk install DESTDIR=/none 2>&1`, qr{/none/usr/bin/queuectl},
     'is a part of make install');

$s->finish;
done_testing;
