#!/usr/bin/perl

# Follows docs/jobs/python.md.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Docs::Features 'shell_setup';
use NgxQueues::Packages qw/page_script pip_install script_ok/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Toolchains qw/python_bin python_env/;

my $server = NgxQueues::Server->new(server => 'location /gone { return 410; } location /busy { return 429; }');
my $home = temp_dir();
my @blocks = blocks("$NgxQueues::Packages::PAGES/python.md");
my $script = page_script('>', @blocks);

$script =~ s{python3 -m venv}{python_env() . ' -m venv --without-pip'}e;
$script =~ s{python3 -m pip install}{pip_install()}e;

mkdir "$home/run";
symlink "$NgxQueues::Process::top/src", "$home/src";
spurt("$home/run/key", $server->key);
spurt("$home/run/env", shell_setup() =~ s{http://127\.0\.0\.1:8080}{$server->url}er);

my $output = script_ok('the commands work', $home, $script . <<'END');
python3 - "$QUEUES_URL/gone" <<'PYTHON' || :
import sys, jobs, notify
jobs.emails.send("notify", {"url": sys.argv[1]})
jobs.worker.drain()
PYTHON
END

like($output, qr/^\Q$_->{text}\E/m, "line $_->{line} shows their output")
    for grep { $_->{kind} eq 'text' } @blocks;
like($output, qr/PermanentError: the address no longer exists/, 'the failing handler runs');

script_ok('a 429 postpones only a job that is less than an hour old', $home, <<'END');
. run/env; cd shop
.venv/bin/python - "$QUEUES_URL/busy" <<'PYTHON'
import sys, time, unittest, jobs, notify
from ngx_queues import Job
data = {"url": sys.argv[1]}
id = jobs.emails.send("notify", data)["message_id"]
jobs.worker.drain()
assert jobs.emails.get(id)["receive_count"] == 0
for minutes, error in (55, notify.Postpone), (61, notify.HTTPError):
    sent_at = time.strftime("%FT%TZ", time.gmtime(time.time() - 60 * minutes))
    unittest.TestCase().assertRaises(error, notify.notify, Job(id, "notify", data, sent_at=sent_at))
PYTHON
END

like(script_ok('a process with serve() runs a job, and stops at SIGTERM', $home, <<'END'),
. run/env; cd shop
.venv/bin/python standalone.py &
.venv/bin/python -c 'from web import *; lookups.result(look_up.send("Lima")["message_id"])'
kill $! && wait $!
END
     qr/^Opening connections\nClosing connections$/m, 'between its hooks');

script_ok('mypy accepts correct calls, and rejects the others', $home,
    "cd shop; cp $NgxQueues::Process::top/t/packages/python/typed.py .\n"
    . python_bin() . '/mypy --strict --python-executable=.venv/bin/python typed.py');

$server->finish;
done_testing;
