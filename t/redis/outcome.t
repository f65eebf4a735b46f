#!/usr/bin/perl

# A 5xx has "Queues-Outcome: rejected" only if its request certainly changed nothing.

use strict;
use warnings;

use Errno 'EIO';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Disk;
use NgxQueues::FailingFunctions 'fail_functions';
use NgxQueues::RedisServer;
use NgxQueues::Spool;
use NgxQueues::Unsafe qw/safe_redis site refusal $JOBS/;
use NgxQueues::Wait;

my $QUEUES = $JOBS =~ s{/jobs$}{}r;
my $SCHEDULES = [{ name => 'leap', cron => '0 9 29 2 *' }];
my $PUSH = { items => [{ queue => 'audit', payload => 1 }] };

sub outcome { my ($response) = @_; return "$response->{status} " . ($response->{headers}{'queues-outcome'} // 'uncertain') }

subtest 'Redis takes no messages' => sub {
    my $site = site(safe_redis());
    my ($client, $redis) = ($site->client, $site->redis);
    my %sends = (
        send => ["$QUEUES/timed/messages", { body => 'x' }],
        'run now' => ["$QUEUES/timed/schedules/leap/run-now", {}],
        publish => ['/v1/projects/p/topics/events:publish', { messages => [{ data => 'eA==' }] }],
        push => ['/api/v1/push', $PUSH],
    );

    $client->post($QUEUES, { name => 'timed', schedules => $SCHEDULES });
    $client->put('/v1/projects/p/topics/events', {});

    for my $case ([qw/maxmemory 1 0/], [qw/min-replicas-to-write 1 0/], [qw/appendonly no/]) {
        my ($setting, $wrong, $right) = @$case;

        $redis->command(qw/CONFIG SET/, $setting, $wrong);
        wait_for(sub { refusal($site) }, 60);
        is(outcome($client->post(@{ $sends{$_} })), '503 rejected', "$setting $wrong: $_") for sort keys %sends;
        $redis->command(qw/CONFIG SET/, $setting, $right) if defined $right;
    }

    my $result = NgxQueues::Cli->new(server => $site)->run({ stdin => "a\nb\n" }, qw/send timed --lines --retries 0/);

    like("$result->{status} $result->{err}", qr/\A5 (?!.*may or may not).*nothing was sent$/s, 'queuectl reports only the rejection');
    is($client->get("$QUEUES/timed")->{json}{totals}{sent}, 0, 'nothing was stored');
    $site->finish;
};

subtest 'a request has changed something, or may have' => sub {
    my $site = site(safe_redis(), http => 'queues_redis_timeout 3s;');
    my ($client, $redis) = ($site->client, $site->redis);

    fail_functions($redis, schedule_get => 'OOM command not allowed');
    is(outcome($client->post($QUEUES, { name => 'timed', schedules => $SCHEDULES })), '503 uncertain',
       'Redis rejects the second call of a create');
    is(outcome($client->post("$QUEUES/timed/schedules/leap/run-now", {})), '503 rejected', 'or of a request that has only read');
    fail_functions($redis);
    is($client->get("$QUEUES/timed")->{status}, 200, 'the queue exists');

    for my $error ('NOPERM in a function', 'QUEUES DAMAGED x', 'ERR user_function:1: x') {
        fail_functions($redis, queue_purge => $error);
        is(outcome($client->post("$JOBS/purge", {})), '503 uncertain', "a function fails: $error");
    }

    fail_functions($redis);
    is(refusal($site, 'first'), '', 'sends work');

    $redis->stop;
    is(outcome($client->post("$JOBS/messages", { body => 'late' })), '503 uncertain', 'a send times out');
    $redis->cont;

    $site->finish(allow => [qr/function failed in Redis/]);
};

subtest 'an application has had the request first' => sub {
    my $site = site(safe_redis(), server => <<"END");
location = $JOBS/messages { proxy_pass http://127.0.0.1:%%PORT%%/app; proxy_intercept_errors on; error_page 504 = \@api; }
location = /app { return 504; }
location \@api { queues_api; }
END

    $site->redis->command(qw/CONFIG SET maxmemory 1/);
    is(outcome($site->client->post("$JOBS/messages", { body => 'x' })), '503 uncertain', 'which may have handled it');
    $site->finish;
};

subtest 'the primary is demoted while a send waits for its replica' => sub {
    my $redis = safe_redis();
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);
    my $site = site($redis, accept => 'few_replicas replica_lag no_aof', http => 'queues_redis_replicas 1 50s; queues_redis_timeout 60s;');

    $replica->synced;
    wait_for(sub { refusal($site, 'first') eq '' }, 60);
    $replica->stop;

    my $sent = $site->client->get($JOBS)->{json}{totals}{sent};
    my $request = $site->client->start(POST => "$JOBS/messages", { body => 'second' });

    ok(wait_for(sub { $site->client->get($JOBS)->{json}{totals}{sent} > $sent }), 'the primary has the message');

    # only a blocked WAIT gets READONLY

    ok(wait_for(sub { $redis->command(qw/CLIENT LIST/) =~ /flags=b.*cmd=wait/ }), 'and waits');
    $redis->follow($replica);
    is(outcome($site->client->wait_all([$request], 60)), '503 uncertain', 'the error of WAIT is no rejection');
    $replica->cont;
    $site->finish;
};

subtest 'the spool' => sub {
    my $disk = NgxQueues::Disk->new;
    my $spool = NgxQueues::Spool->new(disk => $disk);
    my $client = $spool->client;

    $spool->redis->shutdown;
    wait_for { outcome($client->post('/api/v1/configure', { queue => 'audit' })) eq '503 rejected' };
    is($client->post('/api/v1/push', $PUSH)->{status}, 201, 'takes a push');
    is(outcome($client->post('/api/v1/transaction', { operations => [{ type => 'push', %$PUSH }] })), '503 rejected',
       'rejects a transaction behind it');

    $disk->fail(fsync => '*', EIO);
    is(outcome($client->post('/api/v1/push', $PUSH)), '503 uncertain', 'a failed write may have left a file');
    $disk->release;
    $spool->redis->start;
    $spool->finish(allow => [qr/spool/]);
};

done_testing;
