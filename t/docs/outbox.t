#!/usr/bin/perl

# Follows docs/jobs/outbox.md, with SQL and in a new Django project.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Outbox;
use NgxQueues::Packages qw/script_ok %PYTHON_ENV/;
use NgxQueues::Process qw/spurt stop temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_bin';

my $server = NgxQueues::Server->new;
my $outbox = NgxQueues::Outbox->new($server);
my $emails = NgxQueues::Queue->new($server, name => 'emails', priorities => \1);
my ($setup, $transaction, $age) = map { $_->{text} } blocks('docs/jobs/outbox.md');
my $home = temp_dir();

local %ENV = (%ENV, %PYTHON_ENV, PATH => python_bin() . ":$ENV{PATH}", QUEUES_URL => $server->url,
              QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p', DATABASE_URL => $outbox->url);

# t/tools/python_env has installed psycopg.

$setup =~ s/.*pip install.*//;
$outbox->sql('DROP TABLE queues_outbox; CREATE TABLE orders (id int)');
spurt("$home/transaction.sql", $transaction);
spurt("$home/age.sql", $age);

script_ok('the commands work', $home, "cp $NgxQueues::Outbox::EXAMPLE/*.* .\n$setup" . <<'END');
psql "$DATABASE_URL" -f transaction.sql
until [ "$(psql "$DATABASE_URL" -Atf age.sql)" = 0 ]; do sleep 0.2; done
kill $! && wait $!
END

my ($job) = $emails->receive(visibilityTimeoutSeconds => 3600);

is("$job->{attributes}{'job.name'} $job->{body}", 'confirm {"order": 7}', 'the job is stored');

$outbox->sql('DROP TABLE queues_outbox');
$server->quit;

script_ok('Django enqueues tasks while the broker is down', $home, <<'END');
django-admin startproject shop .
python manage.py startapp orders

cat >> shop/settings.py <<'PYTHON'
import os
INSTALLED_APPS = ["orders", "ngx_queues.django"]
ROOT_URLCONF = None
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "test",
                         "HOST": os.environ["DATABASE_URL"].partition("host=")[2]}}
TASKS = {"default": {"BACKEND": "django_outbox.Outbox", "QUEUES": ["default", "plain", "emails", "other"],
                     "OPTIONS": {"queues": {"other": {"project": "o/other"},
                                 "plain": {"priorities": False, "max_message_bytes": 1024}}}}}
PYTHON

cat > orders/migrations/0001_outbox.py <<'PYTHON'
from django.db import migrations

class Migration(migrations.Migration):
    operations = [migrations.RunSQL(open("outbox.sql").read())]
PYTHON

cat > orders/tasks.py <<'PYTHON'
from django.db import connection
from django.tasks import task

@task
def confirm(order):
    connection.cursor().execute("INSERT INTO orders VALUES (%s)", [order])
PYTHON

python manage.py migrate
python manage.py shell --command '
import asyncio, datetime, os, unittest
from django.core.exceptions import ImproperlyConfigured
from django.db import IntegrityError, transaction
from django.utils import timezone
from orders.tasks import confirm

raises = unittest.TestCase().assertRaises
with raises(IntegrityError), transaction.atomic():
    confirm.enqueue(0)
    confirm.enqueue("x" * 2**20)
with raises(ValueError):
    confirm.enqueue(float("nan"))
with raises(ValueError):
    confirm.using(queue_name="plain").enqueue("x" * 1024)
with raises(ImproperlyConfigured):
    confirm.using(queue_name="other").enqueue(0)
with raises(NotImplementedError):
    confirm.enqueue(1).refresh()
asyncio.run(confirm.aenqueue(order=2))
confirm.using(queue_name="plain").enqueue(3)

email = confirm.using(queue_name="emails")
email.using(run_after=timezone.now() + datetime.timedelta(hours=1)).enqueue(0)
for priority in -100, 0, 100:
    email.using(priority=priority).enqueue("\0%s\u20ac")

with transaction.atomic():
    transaction.on_commit(lambda: os._exit(0))
    confirm.enqueue(4)
'
END

my $relay = $outbox->relay;

cmp_ok($outbox->sql($age), '>', 0, 'the query shows that rows wait');
$server->start;

script_ok('a worker starts after the outage', $home, <<'END');
python manage.py queues_worker default plain &
until [ "$(psql "$DATABASE_URL" -Atc 'SELECT count(*) FROM orders')" -ge 5 ]; do sleep 0.2; done
kill $! && wait $!
END

$outbox->drain;
is($outbox->sql('SELECT array_agg(id ORDER BY id) FROM orders'), '{1,2,3,4,7}',
   'it runs the committed tasks, also that of a process that died after its commit');
is($emails->counts, '3 1 1', 'run_after delays a task');

my @tasks = $emails->receive(maxMessages => 10);

is_deeply([map { $_->{attributes}{'ezgh.priority'} } @tasks], [5, 4, 3], 'three priority levels');
is(decode_json($tasks[0]{body})->{args}[0], "\0%s\x{20ac}", 'an argument can have any character');

stop($relay, 'TERM');
$outbox->stop;
$server->finish;
done_testing;
