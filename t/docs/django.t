#!/usr/bin/perl

# Follows docs/jobs/django.md in a new Django project.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Packages qw/page_script script_ok %PYTHON_ENV/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_bin';

my $server = NgxQueues::Server->new;
my @blocks = blocks("$NgxQueues::Packages::PAGES/django.md");

local %ENV = (%ENV, %PYTHON_ENV, PATH => python_bin() . ":$ENV{PATH}", QUEUES_URL => $server->url,
              QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p');

my $output = script_ok('the commands work', temp_dir(), <<'END' . page_script('>>', @blocks));
django-admin startproject shop .
python manage.py startapp orders
echo 'INSTALLED_APPS += ["orders"]' >> shop/settings.py
END

like($output, qr/^\Q$_->{text}\E/m, "line $_->{line} shows their output")
    for grep { $_->{kind} eq 'text' } @blocks;
like($output, qr/^Ran 1 test/m, 'the test runs');

$server->finish;
done_testing;
