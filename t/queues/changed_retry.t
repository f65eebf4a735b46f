#!/usr/bin/perl

# A send with a known Idempotency-Key and another request gets 409, and stores nothing.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Burst;
use NgxQueues::Calls;
use NgxQueues::Queue;
use NgxQueues::Server;

my $other_key = 'qk_other_' . 'k' x 32;
my $server = NgxQueues::Server->new(redis => { clock => 1 }, keys => [sha256_hex($other_key) . ' other * *'],
                                    http => 'queues_redis_timeout 60s;');
my %names;

# Numbers the message ids from 1 in each subtest.  A duplicate is "=N".
sub describe {
    my ($response) = @_;

    return $response->{status} if $response->{status} >= 300;

    return join ' ', map {
        my $count = keys %names;

        ($_->{duplicate} ? '=' : '') . ($names{ $_->{messageId} } //= $count + 1);
    } @{ $response->{json}{messages} };
}

sub request {
    my ($queue, $key, $body, %headers) = @_;

    return [$queue->path('/messages'), $body, headers => { 'Idempotency-Key' => $key, %headers }];
}

sub send_all {
    my ($queue, $key, @bodies) = @_;

    return join ', ', map { describe($server->client->post(@{ request($queue, $key, $_) })) } @bodies;
}

sub scenario { %names = (); return subtest(@_) }

for my $kind (qw/standard fifo/) {
    my $queue = sub {
        return NgxQueues::Queue->new($server, kind => $kind,
            $kind eq 'fifo' ? () : (fairGroups => \1, deduplicationWindowSeconds => 300), @_);
    };
    my $job = sub { return { body => shift, groupId => 'g', @_ } };
    my $batch = sub { return { messages => [map { ref ? $_ : $job->($_) } @_] } };

    scenario "$kind: changed requests" => sub {
        my $jobs = $queue->();

        is(send_all($jobs, one => $job->('a'), $job->('b'), $job->('a', groupId => 'h'), $batch->('a'), $job->('a')),
           '1, 409, 409, 409, =1', 'of one message');
        is(send_all($jobs, two => $batch->(qw/a b/), $batch->(qw/a c/), $batch->(qw/a b c/), $batch->(qw/a b/)),
           '2 3, 409, 409, =2 =3', 'of a batch');
        is($jobs->counts, '3 0 0', 'store nothing');
        is(describe($server->client(key => $other_key)->post(@{ request($jobs, one => $job->('b')) })), 4,
           'each principal has its own keys');
        is(send_all($queue->(), one => $job->('b')), 5, 'and each queue');
        $jobs->post('/purge');
        is(send_all($jobs, one => $job->('b'), $job->('a')), '409, =1', 'after a purge');
    };

    scenario "$kind: the window" => sub {
        my $jobs = $queue->();

        send_all($jobs, key => $job->('a'));
        $server->redis->advance(200);
        is(send_all($jobs, key => $job->('b'), $job->('a')), '409, =1', 'within it');
        $server->redis->advance(101);
        is(send_all($jobs, key => $job->('b'), $job->('a'), $job->('b')), '2, 409, =2',
           'then the key is free, whatever was retried');
    };

    scenario "$kind: rejected sends" => sub {
        my $jobs = $queue->(maxBacklog => 1, maxMessageBytes => 1024);

        is(send_all($jobs, key => $job->('x' x 1025), $batch->(qw/a b/), $job->('a'), $job->('b')),
           '400, 429, 1, 409', 'do not use up their key');
    };

    scenario "$kind: other deduplication" => sub {
        my $jobs = $queue->(contentBasedDeduplication => \1);
        my ($with_id, $other_id) = map { $job->('a', deduplicationId => $_) } qw/x y/;

        is(send_all($jobs, content => $job->('a'), $job->('b'), $job->('a')), '1, 409, =1', 'by content');
        is(send_all($jobs, id => $with_id, $other_id, $with_id), '2, 409, =2', 'by id');
        is(send_all($jobs, partly => map { $batch->($with_id, $_) } qw/c d c/), '=2 3, 409, =2 =3',
           'of the first message');
        is(send_all($jobs, wholly => $with_id, $job->('e')), '=2, 4', 'a duplicate does not use up its key');

        $server->client->patch($jobs->path, { contentBasedDeduplication => \0 });
        is(send_all($jobs, mixed => map { $batch->($_, $with_id, 'g') } qw/f h f/), '5 =2 6, 409, =5 =2 =6',
           'of a later message');
    };

    scenario "$kind: concurrent sends" => sub {
        my $jobs = $queue->();
        my $burst = sub {
            return map { describe($_) } NgxQueues::Burst->new($server)->run(
                map { request($jobs, $_->[0], $job->($_->[1])) } @_);
        };
        my $outcomes = sub { return join ' ', sort map { s/\b\d\b/N/r } $burst->(@_) };

        send_all($jobs, first => $job->('a'));

        my $calls = NgxQueues::Calls->new($server->redis);

        is($outcomes->([first => 'a'], map { ([$_ => 'a']) x 2 } 1 .. 3), '=N =N =N =N N N N', 'retries');
        ok((grep { $_->{name} eq "send_${kind}_many" } $calls->seen), 'share a call');
        is(join(' ', map { send_all($jobs, $_ => $job->('b')) } 1 .. 3), '409 409 409', 'which records each key');
        is($outcomes->([4 => 'a'], [5 => 'a'], [5 => 'b'], [6 => 'a']), '409 N N N', 'a conflict between two');
        is($outcomes->([7 => 'a'], [first => 'b'], [8 => 'a']), '409 N N', 'or with a record fails alone');
        is($jobs->counts, '9 0 0', 'each key has stored one message');
    };

    scenario "$kind: Idempotency-Slot" => sub {
        my $jobs = $queue->();

        is(join(' ', map { describe($server->client->post(@{ request($jobs, key => $job->($_), 'Idempotency-Slot' => 's') })) }
                     qw/a b b/), '1 2 =2', 'a changed request is a new send');
    };
}

scenario 'job keys' => sub {
    my $jobs = NgxQueues::Queue->new($server);
    my ($first, $second) = map { { body => $_, key => 'k' } } qw/a b/;

    is(send_all($jobs, one => $first, $second), '1, 409', 'a changed retry replaces nothing');
    is(send_all($jobs, two => $second, $second) . ', ' . send_all($jobs, one => $first), '2, =2, =1',
       'nor does a late one');
    is(join(' ', map { $_->{body} } $jobs->drain), 'b', 'the replacement stays');
};

scenario 'imports' => sub {
    my $jobs = NgxQueues::Queue->new($server, deduplicationWindowSeconds => 300);
    my $import = sub {
        my ($key, $body) = @_;

        return describe($jobs->post('/messages/import', { messages => [{ body => $body, messageId => "id-$body" }] },
                                    headers => { 'Idempotency-Key' => $key }));
    };

    is(join(' ', map { $import->(key => $_) } qw/a b a/), '1 409 =1', 'follow the same rule');
    $server->client->patch($jobs->path, { contentBasedDeduplication => \1 });
    is(join(' ', $import->(c => 'c'), $import->(d => 'c'), $import->(c => 'd')), '2 =2 409',
       'also if their exported ids count');
};

$server->finish;

done_testing;
