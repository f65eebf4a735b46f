#!/usr/bin/perl

# A first run in a minimal Debian: install git and make, clone the current
# commit, "make run", then send, receive and acknowledge a message on disk, and
# run the Python guide's worker.
# "make distro-test" creates the root and runs this file.

use strict;
use warnings;

use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/free_port temp_dir/;
use NgxQueues::Root;

my $bundle = temp_dir() . '/source.bundle';
my $port = free_port();
my $root = NgxQueues::Root->new(archive => $ENV{DISTRO_ROOT}, network => 1);

system('git', '-C', $NgxQueues::Process::top, qw/bundle create -q/, $bundle,
       'HEAD') == 0 or die "git bundle: $?\n";
$root->copy($bundle);

is($root->run(<<"END", 1200), 0, 'make run starts') or BAIL_OUT($root->out);
{ apt-get update && apt-get install -y --no-install-recommends git make; } \\
    >apt.log 2>&1 || { tail apt.log; exit 1; }
git clone -q source.bundle ngx_queues && cd ngx_queues || exit
mkdir -p run/http.d
echo 'queues_backlog * disk after=0;' >run/http.d/backlog.conf
make run PORT=$port >../run.log 2>&1 &
while kill -0 \$! && ! grep -q 'API key' ../run.log; do sleep 1; done
tail -n 40 ../run.log
kill -0 \$!
END

my ($key) = $root->out =~ /API key +(\S+)/;
my $client = NgxQueues::Client->new(port => $port, key => $key);
my $queues = '/v1/organizations/acme/projects/shop/queues';

is($client->post($queues, { name => 'orders' })->{status}, 201, 'create');
$client->post("$queues/orders/messages", { body => 'hello' x 200 });
is($root->run('ls ngx_queues/run/backlog/standalone/acme/shop/*/*'), 0, 'a file');

my $message =
    $client->post("$queues/orders/messages/receive", {})->{json}{messages}[0];

is($message->{body}, 'hello' x 200, 'send and receive');
ok($client->post('/v1/receipts/ack',
                 { receiptHandles => [$message->{receiptHandle}] })
   ->{json}{results}[0]{ok}, 'acknowledge');

my $jobs = block('docs/jobs/python.md', qr/^# jobs\.py$/m);
my $run_worker = "set -e; cd ngx_queues; . run/env; cat >run/jobs.py <<'END'\n${jobs}END\n" . <<'END';
export PYTHONPATH=src/clients/python:run
python3 run/jobs.py &
python3 -c 'from jobs import emails, welcome; print(emails.result(welcome.send(9)["message_id"]))'
kill $!; wait $!
END
my $python = temp_dir() . '/python.tar';

if ($root->run(q{python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))'}) != 0) {
    $root->run($run_worker);
    like($root->out, qr/Python 3\.15/, "on Debian's Python, the worker names the version that it needs");
}

system("$NgxQueues::Process::top/t/tools/add_python", $python, 'python3') == 0 or die "add_python: $?\n";
$root->copy($python);

is($root->run("tar -xf python.tar -C /; trap 'rm /usr/local/bin/python3' EXIT; $run_worker"), 0,
   'with that version, it needs nothing else') or diag($root->out);
like($root->out, qr/\{'greeted': 9\}/, "and the sender gets the job's result");

if (my $target = $ENV{DISTRO_TARGET}) {
    is($root->run("cd ngx_queues && make $target", 3600), 0, "make $target");
    diag($root->out);
}

$root->finish;

done_testing;
