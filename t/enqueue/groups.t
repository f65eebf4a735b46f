#!/usr/bin/perl

# "group_id=" of queues_enqueue and queues_schedule on standard queues.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target subscription/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $file = temp_dir() . '/token';

spurt($file, "open sesame\n");

my $app = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(http => <<"END", server => app_target($app) . <<'END');
queues_redis_timeout 60s;
queues_signature plain token header=X-Token secret_file=$file;
queues_queue acme/shop/fair fair_groups=on visibility_timeout=1h;
queues_queue acme/shop/limited max_in_flight_per_group=1 visibility_timeout=1h deduplication_window=1h;
queues_queue acme/shop/inbox push=app max_in_flight_per_group=1;
queues_queue acme/shop/archive;
queues_queue acme/shop/jobs max_in_flight_per_group=1;
queues_schedule tick acme/shop/jobs every=1s group_id=cron overlap=skip;
END
location = /fair { queues_enqueue acme/shop/fair group_id=$arg_g; error_page 400 503 = @other; }
location = /limited { queues_enqueue acme/shop/limited group_id=$arg_g
    deduplication_id=$arg_id delay=$arg_delay; }
location = /inbox { queues_enqueue acme/shop/inbox request verify=plain copy=archive group_id=$arg_g; }
location = /any { queues_enqueue o/p/any group_id=$arg_g; }
location = /mirrored { mirror /copy; proxy_pass http://127.0.0.1:%%PORT%%/done; }
location = /copy { internal; queues_enqueue o/p/any group_id=m; }
location = /done { return 204; }
location @other { return 200 fallback; }
END

my $client = $server->client;

sub declared { return NgxQueues::Queue->existing($server, 'acme/shop', @_) }
sub status { return $client->post($_[0], 'x', @_[1 .. $#_])->{status} }
sub groups { return join ' ', sort map { $_->{attributes}{'ezgh.groupId'} // '-' } @_ }
sub peek { return @{ shift->get('/messages')->{json}{messages} } }

subtest 'turns' => sub {
    my $queue = declared('fair');

    status('/fair?g=busy') for 1 .. 25;
    status('/fair?g=quiet');
    like(groups($queue->receive(maxMessages => 3)), qr/quiet/, 'the quiet group is among the next 3');
    is($client->post('/fair?g=' . 'g' x 129, 'x')->{body}, 'fallback', 'an invalid group');

    $client->patch($queue->path, { fairGroups => \0 });
    is($client->post('/fair?g=a', 'x')->{body}, 'fallback', 'a queue that is no longer fair');
    like($server->error_log, qr/lacks its declared "fair_groups=on"/, 'is logged');
};

subtest 'a limit' => sub {
    my $queue = declared('limited');

    is(status("/limited?$_"), 202, $_) for qw/g=a g=a&id=1 g=a&id=1 g=b g= g= g=c&delay=1h/;
    is(groups($queue->drain), '- - a b', 'an empty value is no group');
    is($queue->counts, '1 4 1', 'one waits for a slot, and one was a duplicate');
};

subtest 'a verified request and its copy' => sub {
    my $archive = declared('archive');

    subscription($client, 'inbox');
    is(status('/inbox?g=a', headers => { 'X-Token' => 'open sesame' }), 202, 'it is accepted');
    is(($app->wait(1))[0]{headers}{'x-token'}, 'open sesame', 'its proof is valid');
    is(groups(peek($archive)), 'a', 'an archive needs no fair groups');
    $archive->post('/redrive', { destinationQueueId => 'inbox' });
    is(($app->wait(2))[1]{headers}{'x-token'}, 'open sesame', "so is the copy's");
};

subtest 'an undeclared queue can be of either kind' => sub {
    for my $kind (qw/standard fifo standard/) {
        my $is_fifo = $kind eq 'fifo';
        my $queue = NgxQueues::Queue->new($server, name => 'any', kind => $kind,
                                          fairGroups => $is_fifo ? \0 : \1);

        is(status('/any'), $is_fifo ? 400 : 202, "$kind: no group");
        is(status('/any?g=a'), 202, 'a group') for 1, 2;
        is(status('/mirrored'), 204, 'a mirrored request');
        wait_for { $queue->counts eq ($is_fifo ? '3 0 0' : '4 0 0') };
        is(join(' ', sort map { ($_->{groupId} // '-') . groups($_) } peek($queue)),
           $is_fifo ? 'a- a- m-' : '-- -a -a -m', 'the messages have the form of that kind');
        $client->delete($queue->path);
    }

    NgxQueues::Queue->new($server, name => 'any');
    is(status('/any?g=a'), 503, 'but not a standard queue without fair groups');
    like($server->error_log, qr/or turn on its fairGroups/, 'which is logged');
};

my ($run) = declared('jobs')->receive(waitSeconds => 20);

is(groups($run), 'cron', "a schedule's message has its group");
like($run->{attributes}{'ezgh.scheduledFor'}, qr/^2\d{3}-.*Z$/, 'and its time');

$server->finish(allow => [qr/cannot enqueue to/, qr/skipped the run|missed runs/]);

done_testing;
