#!/usr/bin/perl

# A server that follows the last release's docs/deploy.md is upgraded under traffic, with only
# the commands of docs/upgrading.md. No request fails, and no job or webhook is lost. Its files and
# its next backup then load in the newest Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::ContainerDeployment;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/slurp temp_dir/;
use NgxQueues::Snapshot qw/file_problems $EMPTY_NODE/;
use NgxQueues::Version 'current_version';

my $machine = NgxQueues::ContainerDeployment->new(source => 'build/release', packages => 'build/deb-release');

$machine->follow;

sub problems_of {
    my ($copy) = @_;

    my $dir = temp_dir();

    $machine->sh("rm -rf copy; mkdir copy; $copy; tar -cf copy.tar -C copy .");
    system('tar', '-xf', $machine->fetch('copy.tar'), '-C', $dir) == 0 or die "cannot unpack the files\n";

    return join ' ', file_problems($dir);
}

sub file_problems_of_redis { return problems_of('cp -r /var/lib/redis-queues/appendonlydir copy') }

# Two batches that the release acknowledges out of order

$machine->sh(<<'END');
queuectl queues create faulty
for body in 1 2 3 4; do queuectl send faulty $body; done
batch() { queuectl receive faulty --max 2 --json | grep -oP '"receiptHandle":"\K[^"]+'; }
first=$(batch)
queuectl ack $(batch)
queuectl ack $first
redis-cli -s /run/redis-queues/redis.sock BGREWRITEAOF
while redis-cli -s /run/redis-queues/redis.sock INFO | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do sleep 1; done
END
like(file_problems_of_redis(), $EMPTY_NODE, "the release's files have the fault");

my ($webhook) = $machine->step(qr/^webhook\(\)/) =~ /\A(.*?^\}\n)/ms;
my $first = $machine->webhooks;

$webhook =~ s/'\{"type": "test"\}'/\$2/ or die "the guide's webhook has another body\n";

$machine->sh(<<"END");
cat >traffic <<'TRAFFIC'
$webhook
while [ ! -e stop ]; do
    n=\$((n + 1))
    webhook "\$(cat /etc/nginx/stripe.secret)" \$n >>webhooks
    curl -sS -w ' %{http_code}\\n' -H "Authorization: Bearer \$(cat /etc/shop-app.key)" \\
        $NgxQueues::Deployment::SITE$NgxQueues::Deployment::JOBS/messages >>jobs \\
        --json '{"attributes": {"job.name": "welcome"}, "body": "{\\"user_id\\": '\$n'}"}'
done
TRAFFIC
touch webhooks jobs
systemd-run --unit traffic --same-dir bash traffic
END

sub confirms_sends {
    my ($name) = @_;

    my $goal = $machine->sh('wc -l <jobs') + 30;

    return $machine->eventually("sed -n ${goal}p jobs", qr/ 201$/, "$name confirms sends");
}

confirms_sends('the release');
$machine->bring;
$machine->sh(block('docs/upgrading.md', qr/service nginx upgrade/));
$machine->eventually('curl -sS http://127.0.0.1:8080/metrics', qr/version="\Q${\ current_version()}\E"/, 'the new version runs');
confirms_sends('it');
like($machine->sh(block('docs/upgrading.md', qr/^queues-repair-streams/)), qr/has rewritten/, 'the repair succeeds');
confirms_sends('the repaired server');

$machine->sh('touch stop');
$machine->eventually('systemctl is-active traffic', qr/^inactive$/, 'the traffic ends');
$machine->eventually("queuectl queues get $_ --json", qr/"visible":0,"inFlight":0,"delayed":0/, "$_ is empty") for qw/jobs inbox/;

my @jobs = split /\n/, $machine->sh('cat jobs');
my @webhooks = $machine->webhooks;

is($machine->sh(q{grep -hv ' 20[01]$' webhooks jobs || true}), '', 'no request has failed');
is_deeply([ sort { $a <=> $b } splice @webhooks, $first ], [ 1 .. @jobs ], 'each webhook has arrived once');
$machine->has_valid_signatures;

my @ids = map { /"messageId":"([^"]+)"/ } @jobs;

is($machine->sh(qq{for id in @ids; do queuectl messages get jobs \$id --json | grep -o 'Welcome, user [0-9]*'; done}),
   join('', map { "Welcome, user $_\n" } 1 .. @jobs), "the release's worker has finished each job");
is($machine->sh('queuectl doctor'), "No problems found.\n", 'doctor finds no problem');
is(file_problems_of_redis(), '', 'its files load');
is(problems_of('cp ' . $machine->back_up . ' copy/dump.rdb'), '', 'and so does a new backup');
note(scalar @jobs, ' of each');

my ($remove_old_python) = slurp("$NgxQueues::Process::top/docs/upgrading.md") =~ m{`(rm -r /opt/shop-worker/[^`]*)`};

$machine->with_reload("$remove_old_python\n" . $machine->step(qr/^ExecStart/m) . "systemctl restart shop-worker\n");
is($machine->sh(q{/opt/shop-worker/bin/python -c 'import importlib.metadata as m; print(m.version("ngx-queues"))'}),
   current_version() . "\n", "the worker's environment gets the new package");
is($machine->sh($machine->step(qr/jobs\.send/)), "Welcome, user 7\n", 'and the worker finishes a job');

done_testing;
