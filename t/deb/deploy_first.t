#!/usr/bin/perl

# The required steps of docs/deploy.md, beside Debian's stock Redis with a cache. Then comes
# one optional step at a time. The last release's server repeats the required ones.

use strict;
use warnings;

use Test::More;

use NgxQueues::ContainerDeployment;
use NgxQueues::Docs 'block';
use NgxQueues::Process 'slurp';

my $QUEUES_REDIS = 'redis-cli -s /run/redis-queues/redis.sock';

my ($required_part) = slurp("$NgxQueues::Process::top/docs/deploy.md") =~ /\A(.*?)^## Optional steps$/ms;
my @required = $required_part =~ /^```sh\n(.*?)^```$/msg;
my ($doctor, $message) = splice @required, -2;

# The commands in $redis replace the step "Configure Redis".

sub configure {
    my ($machine, $redis) = @_;

    my @steps = map { /^queues-setup/ ? $redis // $_ : $_ } @required;

    $machine->sh(join '', @steps[0 .. $#steps - 1]);

    return $machine->with_reload($steps[-1]);
}

sub stores_message {
    my ($machine) = @_;

    $machine->has_no_problems;

    return like($machine->sh($message), qr/"messageId".*Hello, world/s, 'a message is stored and received');
}

# Every request that fails is in the access log.

sub failed_requests { return $_[0]->sh('grep /v1/ /var/log/nginx/access.log || true') }

subtest 'the required steps' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;
    my $cache = $machine->main_redis;

    configure($machine);
    stores_message($machine);
    is(failed_requests($machine), '', 'no request fails');
    is($machine->main_redis, $cache, 'the cache is unchanged');
};

subtest 'each optional step alone' => sub {
    my $machine = NgxQueues::ContainerDeployment->new;

    configure($machine);
    $machine->sh('cp -a /etc/nginx required');

    my $paste = sub {
        $machine->sh('rm -r /etc/nginx; cp -a required /etc/nginx');
        $machine->with_reload(join '', @_);
    };

    $paste->($machine->step(qr/queues_dashboard/));
    like($machine->sh('curl -fsS http://127.0.0.1:8080/queues/'), qr/<html/, 'the dashboard');

    $paste->($machine->step(qr/promtool/));
    like($machine->sh('curl -fsS http://127.0.0.1:8080/metrics'), qr/^queues_build_info/m, 'the metrics');

    $paste->((block('docs/compatible/sqs.md', qr/queues_sqs_credentials/)) x 2);
    is($machine->sh('stat -c %a /etc/nginx/queues.sqs /etc/shop-sqs.key'), "600\n600\n", "SQS's secret is private");
    like($machine->sh(<<'END'), qr/"MessageId"/, 'and its key creates a queue and sends');
key=$(sed -n 's/.* = //p' /etc/shop-sqs.key | paste -sd:)
sqs() {
    curl -fsS --aws-sigv4 aws:amz:us-east-1:sqs -u "$key" http://127.0.0.1:9324/ \
        -H 'Content-Type: application/x-amz-json-1.0' -H "X-Amz-Target: AmazonSQS.$1" -d "$2"
}
sqs SendMessage "$(sqs CreateQueue '{"QueueName": "signups"}' | sed 's/}/, "MessageBody": "7"}/')"
END

    $paste->(map { $machine->step($_) } qr/keys create shop-app/, qr/^ExecStart/m);
    is($machine->sh($machine->step(qr/jobs\.send/)), "Welcome, user 7\n", 'the worker');
    $machine->sh('systemctl stop shop-worker');

    $machine->sh('rm -r /etc/nginx; cp -a required /etc/nginx');
    $machine->sh($machine->step(qr/^queues_signature/m));
    $machine->add_include;
    $machine->reload;
    $machine->send_test_webhooks('messageId');
    $machine->delivered(1);
};

subtest "the module is pointed at the cache" => sub {
    my $machine = NgxQueues::ContainerDeployment->new;
    my $settings = 'redis-cli config get "*" | paste - - | sort; md5sum /etc/redis/redis.conf';

    $machine->sh('redis-cli mset session:1 a session:2 b session:3 c');

    my $before = $machine->sh($settings);

    configure($machine, "echo 'queues_redis 127.0.0.1:6379;' >/etc/nginx/conf.d/own.conf\n");
    $machine->eventually($doctor, qr/\Aerror: .*\n.*another program.*\n +Fix: .*queues-setup/, 'doctor starts with one fix');
    like($machine->sh($message =~ s/^queuectl receive.*\n//mr), qr/remove `queues_redis` from nginx\.conf, run `queues-setup`, reload nginx/,
         'so does the error');

    $machine->with_reload("rm /etc/nginx/conf.d/own.conf; queues-setup; systemctl reload nginx\n");
    stores_message($machine);
    is(scalar(() = failed_requests($machine) =~ /" 503 /g), 1, 'there was one refusal');
    is($machine->sh($settings), $before, "the cache's settings are unchanged");
};

subtest "the last release's server" => sub {
    my $machine = NgxQueues::ContainerDeployment->new(source => 'build/release', packages => 'build/deb-release');
    my $state = <<"END";
queuectl peek kept --json
queuectl queues get jobs --json | grep -o '"queueId":"[^"]*"'
find /etc/nginx /etc/redis /etc/*.key ~/queues.key -type f | sort | xargs md5sum
$QUEUES_REDIS info server | grep run_id
END

    $machine->follow;
    $machine->sh('queuectl queues create kept; queuectl send kept durable');

    my $before = $machine->sh($state);

    $machine->bring;
    configure($machine);
    stores_message($machine);
    is($machine->sh($state), $before, 'the steps change no message, queue or file');

    $machine->send_test_webhooks('messageId');
    $machine->delivered(2);
    is($machine->sh($machine->step(qr/jobs\.send/)), "Welcome, user 7\n", 'its worker still runs');
};

done_testing;
