#!/usr/bin/perl

# A new user's first send: each client shows the error, and one step from it stores the message.

use strict;
use warnings;

use Test::More;

use NgxQueues::Grpc 'run_client';
use NgxQueues::Outbox;
use NgxQueues::Process qw/spawn reap slurp stop temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Sqs;
use NgxQueues::Unsafe qw/stock_redis site login refusal apply_commands apply_directives fill_cache mark_used $JOBS/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;

# All keep their default retries.

sub clients {
    my ($site) = @_;

    return (
        curl => ['curl', '-sS', '--fail-with-body', '--noproxy', '*', '--oauth2-bearer', $site->key,
                 '--json', '{"body":"curl"}', $site->url . "$JOBS/messages"],
        queuectl => [$ENV{NGX_QUEUES_CLI} // "$top/build/queuectl", qw/send jobs queuectl/],
        node => ['node', '-e', <<'END', "$top/src/clients/node"],
const { Queue } = require(process.argv[1])
new Queue("jobs").send("node", {})
END
        python => ['python3', '-c', <<'END'],
from ngx_queues import Queue
Queue("jobs").send("python", {})
END
        boto3 => ['/usr/bin/python3', '-c', <<'END'],
import boto3, os
sqs = boto3.client("sqs", endpoint_url=os.environ["QUEUES_URL"], region_name="us-east-1")
sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName="jobs")["QueueUrl"], MessageBody="boto3")
END
    );
}

sub start_clients {
    my ($site) = @_;

    my %commands = clients($site);
    my $dir = temp_dir();
    my $env = {
        HOME => $dir, QUEUES_URL => $site->url, QUEUES_KEY => $site->key, QUEUES_PROJECT => 'o/p',
        PYTHONPATH => "$top/src/clients/python", PYTHONDONTWRITEBYTECODE => 1, no_proxy => '*',
        AWS_ACCESS_KEY_ID => 'all', AWS_SECRET_ACCESS_KEY => NgxQueues::Sqs::secret(),
        AWS_EC2_METADATA_DISABLED => 'true',
    };

    return [map { { name => $_, out => "$dir/$_", pid => spawn({ out => "$dir/$_", env => $env }, @{ $commands{$_} }) } }
            sort keys %commands];
}

# The sites run together, because the clients retry for up to 15 seconds.

my @cases = map {
    my $options = $_;

    map { { title => "redis-server @$options, $_", step => $_, site => site(stock_redis(@$options)) } } qw/trial production/
} [], [qw/--appendonly yes/];

$_->{clients} = start_clients($_->{site}) for @cases;

for my $case (@cases) {
    subtest $case->{title} => sub {
        my $site = $case->{site};
        my $text = refusal($site);

        for my $client (@{ $case->{clients} }) {
            ok(reap($client->{pid}, 120), "$client->{name} fails");

            my $output = slurp($client->{out});
            my $count = () = $output =~ /\Q$text/g;

            ok($count == 1 || $count == 2, 'and prints the whole error, at most twice') or diag($output);
        }

        $case->{step} eq 'trial' ? apply_directives($site, $text) : apply_commands($site, $text);

        is(reap($_->{pid}, 120), 0, "$_->{name} then sends") or diag(slurp($_->{out})) for @{ start_clients($site) };
        is(scalar @{ $site->client->get("$JOBS/messages")->{json}{messages} }, 5, 'each message is stored once');
        $site->finish;
    };
}

subtest 'the longest error over gRPC' => sub {
    my $redis = stock_redis(qw/--maxmemory 1gb --maxmemory-policy allkeys-lru/);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);

    fill_cache($redis, 10);
    mark_used($redis);

    my $site = site($redis, http2 => 1, http => login($redis, 'queues', '~* &* +@all -wait -acl'));

    $site->client->put('/v1/projects/p/topics/topic', {});
    run_client('unsafe.py', { GRPC_HOST => '127.0.0.1:' . $site->h2_port, API_KEY => $site->key, REFUSAL => refusal($site) });
    $site->finish;
};

subtest 'the outbox' => sub {
    my $site = site(stock_redis());
    my $outbox = NgxQueues::Outbox->new($site);
    my $relay = $outbox->relay;

    $outbox->insert('jobs', count => 3);
    ok(wait_for(sub { $outbox->count("error LIKE '%no_aof%'") }, 60), 'a row has the error');
    is($outbox->count("state <> 'rejected'"), 3, 'all rows stay, and none is given up');

    apply_commands($site, refusal($site));
    ok($outbox->drain, 'the table empties after the fix');
    is(scalar @{ $site->client->get("$JOBS/messages")->{json}{messages} }, 3, 'and all arrive');
    stop($relay, 'TERM', 20);
    $site->finish;
};

done_testing;
