#!/usr/bin/perl

# Follows docs/jobs/django.md in a new Django project.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Packages qw/conda_python script_ok %PYTHON_ENV/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Server;

my $bin = conda_python('3.14') =~ s{/python\z}{}r;
my $server = NgxQueues::Server->new;
my @blocks = blocks("$NgxQueues::Packages::PAGES/django.md");

local %ENV = (%ENV, %PYTHON_ENV, PATH => "$bin:$ENV{PATH}", QUEUES_URL => $server->url,
              QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p');

# A program's first line names the file that it extends.

my $script = join '', map {
    $_->{text} =~ /\A# (\S+\.py)\n/ ? "cat >> $1 <<'END'\n$_->{text}END\n" : $_->{text}
} grep { $_->{kind} ne 'text' } @blocks;

my $output = script_ok('the commands work', temp_dir(), <<'END' . $script);
django-admin startproject shop .
python manage.py startapp orders
echo 'INSTALLED_APPS += ["orders"]' >> shop/settings.py
END

like($output, qr/^\Q$_->{text}\E/m, "line $_->{line} shows their output")
    for grep { $_->{kind} eq 'text' } @blocks;
like($output, qr/^Ran 1 test/m, 'the test runs');

$server->finish;
done_testing;
