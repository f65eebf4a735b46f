#!/usr/bin/perl

# A command that Redis denies is a finding that names it, before any request
# has failed.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Findings qw/findings problems risks documented_acl/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $dir = temp_dir();
my @acl = split ' ', documented_acl();
my $redis = NgxQueues::RedisServer->new(
    config => [ qw/--user queues on >secret/, @acl ]);
my $admin = $redis->client;

spurt("$dir/password", "secret\n", 0600);

my $login = "queues_redis_user queues;
             queues_redis_password_file $dir/password;";
my $server = NgxQueues::Server->new(redis => $redis, workers => 2,
    http => "$login queues_project_limit * queues=100;",
    locations => 'location / { queues_api; }
                  location = /metrics { queues_metrics; queues_auth off; }');

# Gives the user the documented rules, followed by these.

sub acl {
    my (@rules) = @_;

    my $reply = $admin->call(qw/ACL SETUSER queues/, @acl, @rules);

    die "ACL SETUSER: $reply\n" if $reply ne 'OK';

    return;
}

sub evidence {
    my ($node) = @_;

    return join '; ', map { "$_->{check}: " . $_->{message} =~ s/:.*//r }
                      findings($node // $server, 'error|warn|note');
}

sub reload {
    my ($http) = @_;

    $server->configure(http => "$login $http");

    return $server->reload(drained => 20);
}

is(evidence(), '', 'the documented ACL has no finding');

subtest 'each command of the library' => sub {
    my $library = join '', map { slurp($_) }
        grep { !/setup/ } glob "$NgxQueues::Process::top/redis/*/*.lua";
    my %exists = map { uc $_ => 1 } @{ $admin->call(qw/COMMAND LIST/) };
    my %optional = map { $_ => 1 } qw/INFO MEMORY SCAN SELECT SPUBLISH XINFO/;
    my @commands = grep { $exists{$_} && !$optional{$_} }
        uniq sort $library =~ /(?<!'XX', )'([A-Z]+)'/g;      # not ZADD's option INCR

    cmp_ok(scalar @commands, '>', 35, 'the commands are found');

    for my $command (@commands, 'FUNCTION LOAD', 'FCALL') {
        acl('-' . $command =~ tr/ /|/r);
        is(evidence(), "missing_commands: Redis denies $command", $command);
    }

    acl(qw/resetkeys ~other:*/);
    like(evidence(), qr/^missing_commands: Redis denies GET, .* and \d+ more$/,
         'a wrong key pattern');

    acl();
    is(evidence(), '', 'the fix needs no reload');
};

subtest 'commands that this configuration can do without' => sub {
    acl(qw/-wait -select -role -cluster -memory -xinfo -client -ping
           -function|list -function|delete/);
    is(evidence(), '', 'are no finding');

    acl('-spublish');
    is(evidence(), 'no_notifications: Redis denies SPUBLISH', 'SPUBLISH');

    acl('resetchannels');
    is(evidence(), 'no_notifications: Redis denies SSUBSCRIBE, SPUBLISH',
       'the channels');
    acl();
};

subtest 'commands that a directive needs' => sub {
    acl(qw/-wait -memory|usage/);
    reload('queues_redis_replicas all 500ms;
            queues_project_limit o/p memory=4m;');

    ok(wait_for(sub { $server->error_log =~ /\[error\].*denies WAIT/ }),
       'a new worker logs the finding without a request');
    is(join('; ', grep { /denies/ } split /; /, evidence()),
       'missing_commands: Redis denies WAIT; '
       . 'no_memory_usage: Redis denies MEMORY USAGE', 'WAIT and MEMORY USAGE');
    is(scalar(grep { /^(?:wait|memory)/ } map { +{@$_}->{object} }
              @{ $admin->call(qw/ACL LOG 1000/) }), 0, 'neither was attempted');

    acl();
    unlike(evidence(), qr/denies/, 'both are allowed again');

    $server->configure(workers => 1);
    reload('');
};

subtest 'a failed send starts the check' => sub {
    my $queue = NgxQueues::Queue->new($server);

    wait_for { defined risks($server)->{missing_commands} };
    is(risks($server)->{missing_commands}, 0, 'the gauge is 0');

    acl('-xadd');
    is($server->client->post($queue->path . '/messages',
                             { messages => [ { body => 'a' } ] })->{status},
       503, 'a send fails');
    ok(wait_for(sub { risks($server)->{missing_commands} }, 60),
       'the gauge becomes 1 without a diagnostics request');

    acl();
    is(problems($server), '', 'the fix');
    is(risks($server)->{missing_commands}, 0, 'clears the gauge');
};

subtest 'a command of the handshake' => sub {
    acl('-function|load');
    reload('');
    like((findings($server, 'unavailable'))[0]{message},
         qr/NOPERM.*'function\|load'/, 'is named too');

    acl();
    ok(wait_for(sub { evidence() eq '' }), 'until it is allowed');
};

$server->finish(allow => [qr/function failed in Redis/]);

done_testing;
