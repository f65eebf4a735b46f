#!/usr/bin/perl

# queuectl queues redrive: letters that fail again, lost responses and FIFO groups.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Messages qw/queue_pair send_all peek_all bodies dead_letter_all redrive_ids/;
use NgxQueues::Server;

# Each redrive request first asks the endpoint, which can hold it or make it fail.

my $endpoint = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(redis => { clock => 1 }, locations => <<"END");
location / { queues_api; }
location ~ /redrive\$ { auth_request /ask; error_page 401 = \@lost; error_page 403 = \@busy; queues_api; }
location = /ask {
    proxy_pass http://127.0.0.1:${\ $endpoint->port};
    proxy_pass_request_body off;
    proxy_set_header Content-Length "";
}
location \@lost { return 444; }
location \@busy { return 503; }
END
my $cli = NgxQueues::Cli->new(server => $server);

sub dead_letters {
    my ($kind, @bodies) = @_;
    my ($queue, $dead) = queue_pair($server, $kind);

    send_all($queue, @bodies);
    dead_letter_all($queue);

    return $queue, $dead;
}

# Runs a command, and the code while its last scripted request is held.  Returns how it ends.
sub interrupted {
    my ($command, $script, $meanwhile) = @_;

    $endpoint->forget;
    $script->[-1]{hold} = 'redrive';
    $endpoint->on('/ask', @$script, {});

    my $run = $cli->start(@$command);

    $endpoint->wait(scalar @$script, path => '/ask');
    $meanwhile->();
    $endpoint->release('redrive');

    my $result = $cli->end($run);

    return "$result->{status} $result->{err}";
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: letters that fail again stay" => sub {
        # The first request finishes group a, and leaves a part of b.
        my ($queue, $dead) = dead_letters($kind, (map { "a$_" } 1 .. 5), map { "b$_" } 1 .. 1005);

        is(interrupted([ qw/queues redrive/, $dead->name ], [ {}, {} ],
                       sub { $queue->dead_letter('again', $queue->receive(maxMessages => 5)) for 1, 2 }),
           "0 queuectl: 1010 messages moved\nqueuectl: 10 not moved: they arrived meanwhile, or have no existing source "
           . "queue and need --destination QUEUE.\n", 'each moves once');
        is($queue->counts . ', ' . $dead->counts, '1000 0 0, 10 0 0', 'the counts');
    };
}

subtest 'a response is lost after the move' => sub {
    my %case = (
        'queues 401' => qr/^5 (?!.*moved).*may or may not have been applied/s,
        'queues 403' => qr/\bat least 0 messages moved$/m,
        'messages 403' => qr/\bat least 0 messages moved$/m,
    );

    for my $name (sort keys %case) {
        my ($group, $status) = split ' ', $name;
        my (undef, $dead) = dead_letters('standard', qw/a b c/);
        my @ids = map { $_->{messageId} } peek_all($dead);

        like(interrupted([ $group, 'redrive', $dead->name, $group eq 'messages' ? @ids : () ],
                         [ { status => $status } ], sub { redrive_ids($dead, @ids) }),
             $case{$name}, "$group redrive, " . ($status == 401 ? 'no retry after a close' : 'retried after 503'));
    }
};

subtest 'a FIFO group with a letter in flight stays in order' => sub {
    my ($queue, $dead) = dead_letters('fifo', qw/a1 a2 a3/);
    my @held = $dead->receive(maxMessages => 1);

    send_all($queue, 'b1');
    dead_letter_all($queue);

    my $error = $cli->ok(qw/queues redrive/, $dead->name)->{err};

    like($error, qr/\b1 message moved\n.*\b2 not moved: .* in flight/, 'the cause');
    unlike($error, qr/source/, 'and no other');
    is_deeply($cli->ok(qw/queues redrive --json/, $dead->name)->{json},
              [ { moved => 0, remaining => 2 } ], 'as JSON');

    $dead->visibility(0, @held);
    $cli->ok(qw/queues redrive/, $dead->name);
    is(bodies(grep { $_->{groupId} eq 'a' } peek_all($queue)), 'a1 a2 a3', 'later it moves');
};

subtest 'FIFO letters whose visibility timeout has ended are not new' => sub {
    my (undef, $dead) = dead_letters('fifo', map { "g${_}x1" } 1 .. 500);

    $dead->drain(visibilityTimeoutSeconds => 600);
    $server->redis->advance(601);
    is($cli->ok(qw/queues redrive/, $dead->name)->{err}, "queuectl: 500 messages moved\n", 'all move');
};

subtest 'a message that was sent to the dead-letter queue stays' => sub {
    my (undef, $dead) = dead_letters('standard', 'a');

    $dead->send('direct');
    like($cli->ok(qw/queues redrive/, $dead->name)->{err},
         qr/\b1 message moved\n.*\b1 not moved: .* no existing source queue/, 'the cause');
};

$server->finish;
done_testing;
