#!/usr/bin/perl

# The files of "make clients", a folder and a git URL install and run a job outside the checkout.
# So does a bundle of the Node.js package.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/pip_install script_ok/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_env';
use NgxQueues::Version 'current_version';

my $top = $NgxQueues::Process::top;
my $server = NgxQueues::Server->new;
my $dir = temp_dir();
my $version = current_version();

local @ENV{qw/QUEUES_URL QUEUES_KEY QUEUES_PROJECT/} = ($server->url, $server->key, 'o/p');

spurt("$dir/job.cjs", <<'END');
const { Queue, Worker } = require("ngx-queues")
const queue = new Queue("q")
queue.send("job", 7).then(() => new Worker(queue, { job: (job) => console.log("ran", job.data) }).drain())
END

spurt("$dir/job.py", <<'END');
from importlib.resources import files
from ngx_queues import Queue, Worker
for name in "py.typed", "django/management/commands/queues_worker.py":
    assert (files("ngx_queues") / name).is_file()
queue = Queue("q")
queue.send("job", 7)
Worker(queue, {"job": lambda job: print("ran", job.data)}).drain()
END

script_ok('make clients', $dir, "MAKEFLAGS= make -C $top clients BUILD=$dir MISSING=:");

like(script_ok('the npm archive installs', $dir, <<"END"), qr/^ran 7$/m, 'and runs a job');
echo {} > package.json
npm install ./clients/ngx-queues-$version.tgz
ls node_modules/ngx-queues/{LICENSE,index.d.ts,bullmq/index.d.ts}
node job.cjs
END

# t/docs/adoption.t installs the switch with npm, which needs a registry.

symlink "$top/build/client/node_modules/bullmq", "$dir/node_modules/bullmq-original";
system 'cp', '-R', "$top/docs/examples/bullmq-switch", "$dir/node_modules/bullmq";

my $projects = 0;

for my $names ('{ Queue, Worker, settings } from "ngx-queues/bullmq"',
               '{ Queue, UnrecoverableError, Worker } from "bullmq"')
{
    my %imports = (mjs => "import $names", cjs => "const $names" =~ s/from (.*)/= require($1)/r);

    for my $extension (sort keys %imports) {
        spurt("$dir/bull.$extension", "$imports{$extension}\n" . <<'END');
const worker = new Worker("bull", (job) => console.log("ran", job.data)).on("completed", () => worker.close())
new Queue("bull").add("job", 7)
END
        is(script_ok($imports{$extension}, $dir,
                     "QUEUES_PROJECT=o/bull" . ++$projects . " node bull.$extension"),
           "ran 7\n", 'runs a job');
    }
}

spurt("$dir/failing.mjs", <<'END');
import { Queue, Worker } from "ngx-queues"
const queue = new Queue("bundled")
function charge() { throw new Error("declined") }
async function main() {
  const { messageId } = await queue.send("charge")
  const worker = new Worker(queue, { charge: { run: charge, delaysSeconds: [600] } })
  worker.run()
  while ((await queue.get(messageId)).state !== "retrying");
  await worker.stop()
  console.log("stored", JSON.stringify(await queue.get(messageId)))
}
main()
END

my ($banner) = slurp("$top/docs/jobs/node.md") =~ /`(--banner:.*?)`/;
my %options = (cjs => '--format=cjs', mjs => "--format=esm $banner");

for my $extension (sort keys %options) {
    my $bundle = temp_dir() . "/bundle.$extension";

    like(script_ok("esbuild's bundle.$extension runs", $dir, <<"END"),
esbuild failing.mjs --bundle --platform=node $options{$extension} --outfile=$bundle
node $bundle
END
         qr/^stored .*"at charge \(\Q$bundle\E:\d+\)/m, 'and reports a stack');
}

# A new repository also has the changes that are not committed here.

script_ok('a repository with the package', $dir, <<"END");
git init --quiet repository
mkdir repository/src
cp -R $top/src/clients repository/src
git -C repository add .
git -C repository -c user.name=test -c user.email=test\@example.com commit --quiet -m Test
END

# The wheel's name checks the version in pyproject.toml. t/docs/python.t installs a plain folder.

my %source = (wheel => "clients/ngx_queues-$version-py3-none-any.whl",
              editable => '--editable=repository/src/clients/python',
              git => "git+file://$dir/repository#subdirectory=src/clients/python");

my ($python, $pip_install) = (python_env(), pip_install());

for my $name (sort keys %source) {
    like(script_ok("pip installs from $name", $dir, <<"END"), qr/^ran 7$/m, 'and runs a job');
$python -m venv --without-pip from-$name
. from-$name/bin/activate
$pip_install '$source{$name}'
python3 job.py
END
}

ok(!glob("$dir/from-editable/lib/*/site-packages/ngx_queues"), 'an editable install copies nothing');

is(slurp("$top/src/clients/$_/LICENSE"), slurp("$top/LICENSE"), "$_: the license is current")
    for qw/node python/;

$server->finish;
done_testing;
