#!/usr/bin/perl

# The documented commands keep existing secrets and keys.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs qw/pages blocks block/;
use NgxQueues::Example;
use NgxQueues::Process qw/slurp spurt/;

my $setup = NgxQueues::Example::key_setup();

sub files {
    my ($example) = @_;

    return { map { $_ => slurp($_) } grep { -f } glob $example->dir . '/{etc/*,home}/*' };
}

for my $name (qw/two-hosts several-nodes/) {
    my $example = NgxQueues::Example->new($name);

    $example->install("../several-nodes/$_", "etc/redis/$_") for qw/users.acl redis.conf/;
    $example->script('the installation', $setup);

    my $installed = files($example);

    $example->sh('Set up');

    my $complete = files($example);

    like($complete->{$_}, qr/\A\Q$installed->{$_}\E/, "$name keeps " . s{.*/}{}r)
        for grep { /queues\.\w+\z/ } sort keys %$installed;

    $example->script('the installation again', $setup);
    $example->sh('Set up');
    is_deeply(files($example), $complete, "$name: a repeat changes no file");
}

my $rotation = NgxQueues::Example->new('debian');
my $secrets = $rotation->dir . '/etc/nginx/queues.secret';

spurt($secrets, "# comment\nnew\nold\n");
$rotation->script('remove the old secret', block('docs/security.md', qr/# 3: alone/)) for 1, 2;
is(slurp($secrets), "# comment\nnew\n", 'a repeated rotation step keeps the only secret');

# A command that replaces such a file needs a test for that file, or noclobber.
# Rotations replace one on purpose, with "mv".

my $replaces = qr/\s>(?!>)\s*|\s-out\s+|\btee\s+|\bcp\s+(?:-\w+\s+)*\S+\s+/;
my $sensitive = qr{[\w~./-]*\b(?:secret|keys?|password|sqs|aws|jwt|pem|acl)(?![\w./-])};

for my $block (map { blocks($_) } pages()) {
    my $text = $block->{text};

    for my $file ($text =~ /$replaces($sensitive)/g) {
        like($text, qr/\[ (?:! )?-s \Q$file\E \]|^set -eC\b/m,
             "$block->{page}:$block->{line} keeps an existing $file");
    }
}

done_testing;
