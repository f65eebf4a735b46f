#!/usr/bin/perl

# queuectl doctor: its output and exit codes.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Process 'free_port';
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $route = '/v1/organizations/-/diagnostics';

# responses that this version of the module never sends

my %foreign = (
    object => '{"findings": {}}',
    future => '{"findings": [{"level": "fatal", "check": "c", "shard": null,'
              . ' "message": "a\u001b[2J\\\\nb", "fix": "f"}]}',
);

my $redis = NgxQueues::RedisServer->new(port => 1,
    config => [qw/--repl-diskless-sync-delay 0/]);
my $server = NgxQueues::Server->new(redis => $redis, accept => '',
    keys => [sha256_hex('qk_doctor') . ' doctor queues.diagnostics *',
             sha256_hex('qk_tenant') . ' tenant * o/p/*'],
    server => join '', map { "location /$_/ { return 200 '$foreign{$_}'; }" }
                           keys %foreign);
my $cli = NgxQueues::Cli->new(server => $server,
    env => { QUEUES_PROJECT => undef, QUEUES_KEY => 'qk_doctor' });

sub doctor_with {
    my (%env) = @_;

    my $result = $cli->run({ env => \%env }, 'doctor');

    return "$result->{status} $result->{out}$result->{err}";
}

$server->client->get('/v1/organizations/o/projects/p/queues');

my $findings = $server->client->get($route)->{json}{findings};
my $result = $cli->run('doctor');

is(join(' ', map { $_->{level} } @$findings), 'error warn', 'an unsafe Redis');
is("$result->{status} $result->{err}", '1 ', 'gives exit code 1');
is($result->{out}, join('', map {
    "$_->{level}: $_->{check}" . ($_->{shard} ? " ($_->{shard})" : '')
    . "\n  $_->{message}\n  Fix: $_->{fix}\n\n"
} @$findings) . "2 problems found.\n", 'each finding is printed with its fix');

$result = $cli->run(qw/doctor --json/);
is($result->{status}, 1, '--json has the same exit code');
is_deeply($result->{json}, $findings, 'and prints one finding per line');

$redis->command(qw/CONFIG SET maxmemory 1gb/);
like(doctor_with(), qr/\A1 error: no_aof .*^1 problem found\.\n\z/ms, 'after one fix');

$redis->command(qw/CONFIG SET appendonly yes appendfsync always/);
$redis->await_rewrite;
$redis->command(qw/ACL SETUSER default -config|get/);
like(doctor_with(), qr/\A0 unknown: not_checked.*appendfsync.*^No problems found\.\n\z/ms,
     'an unknown setting is printed, but does not fail');

$redis->command(qw/CONFIG SET min-replicas-to-write 1/);
like(doctor_with(), qr/\A1 error: writes_rejected/, 'an error fails');

my $replica = NgxQueues::RedisServer->new(replica_of => $redis, port => 1);

wait_for { $redis->cli(qw/INFO replication/) =~ /good_slaves:1/ } 60;

# Sends are paused until nginx has seen the replica's first report of an offset.

$redis->command(qw/PUBLISH replicated 1/);
wait_for { $redis->cli(qw/INFO replication/) =~ /^slave0:.*offset=[1-9]/m } 60;
wait_for { $server->client->get($route)->{body} !~ /sends_paused/ } 60;
like(doctor_with(), qr/\A0 note: min_replicas/, 'a note does not');
$redis->command(qw/CONFIG SET min-replicas-to-write 0/);
$replica->kill;

like(doctor_with(QUEUES_KEY => 'qk_tenant'),
     qr/\A4 .*permission_denied.*--permissions queues\.diagnostics --resources '\*'/s,
     "a project's key: how to get the right one");
like(doctor_with(QUEUES_KEY => 'qk_wrong'), qr/\A4 .*rejected the key/s, 'a wrong key');
like(doctor_with(QUEUES_URL => 'http://127.0.0.1:' . free_port()),
     qr/\A5 .*that the server is running/s, 'an unreachable server');
like(doctor_with(QUEUES_URL => $server->url . '/wrong'),
     qr/\A3 .*has no diagnostics.*queues_api/s, 'a wrong path');
like(doctor_with(QUEUES_URL => $server->url . '/object'), qr/\A1 .*no "findings" list/,
     'an invalid response is not a clean result');
like(doctor_with(QUEUES_URL => $server->url . '/future'),
     qr/\A1 fatal: c\n  a[^\e\n]+b\n  Fix: f\n/,
     'an unknown level fails, and control characters are escaped');

my $other = NgxQueues::Endpoint->new(plain => 1);
my $other_url = 'http://127.0.0.1:' . $other->port;

for (['Spring Boot', 3, { status => 404, body => '{"status":404,"error":"Not Found","message":"No static resource."}' }],
     ['Spring Security', 4, { status => 401 }],
     ['a page for every path', 1, { body => '<!doctype html>', headers => [Server => 'gunicorn'] }])
{
    my ($what, $status, $response) = @$_;

    $other->on('*', $response);
    like(doctor_with(QUEUES_URL => $other_url), qr/\A$status .*not from nginx.*Another program.*port/s, "$what has the port");
}

$other->on('*', { status => 403, body => '{"error":"permission_denied","message":"No."}', headers => [Server => 'envoy'] },
                { status => 404, body => '<center>nginx</center>', headers => [Server => 'envoy'] });
like(doctor_with(QUEUES_URL => $other_url), qr/\A4 .*permission_denied/s, "a proxy passes the API's error");
like(doctor_with(QUEUES_URL => $other_url), qr/\A3 .*has no diagnostics/s, "or nginx's error page");

$redis->shutdown;
like(doctor_with(), qr/\A1 error: unavailable/, 'Redis is down');

$server->finish;
done_testing;
