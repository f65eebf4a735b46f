#!/usr/bin/perl

# A cron run in a time zone, as each kind of consumer gets it.

use strict;
use warnings;

use JSON::PP ();
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project queue schedule_states/;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

# 02:30 does not exist in Berlin on this day: 01:00 UTC is 03:00 there.

my $run = '2030-03-31T01:00:00Z';
my $clock = NgxQueues::Clock->new(stopped_at => 1_901_149_199);

$clock->advance(0.95);

local $ENV{TZ} = 'Asia/Kathmandu';

my $app = NgxQueues::Endpoint->new(plain => 1);
my $timing = '"cron=30 2 * * *" time_zone=Europe/Berlin';
my $body = qq{{"text":"\xc3\xa4 \$uri"}};
my %sqs = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(redis => { clock => $clock },
    main => 'env TZ;', http => $sqs{http} . <<"END", server => <<"END");
queues_queue acme/shop/jobs;
queues_queue acme/shop/inbox push=app;
queues_schedule report acme/shop/jobs $timing 'body=$body' attribute=kind:a:b;
queues_schedule tidy acme/shop/inbox $timing 'body=$body' uri=/cron/tidy?days=7;
END
location = /_app {
    internal;
    queues_push_target app acme/shop/* unwrap;
    proxy_set_header X-Real-IP \$remote_addr;
    proxy_pass http://127.0.0.1:@{[ $app->port ]};
}
location = /time { return 200 \$time_iso8601; }
location /sqs { queues_sqs_api acme/shop; }
END

my $client = $server->client;
my %attributes = (kind => 'a:b', 'ezgh.schedule' => 'report',
                  'ezgh.scheduledFor' => $run);

like($client->get('/time')->{body}, qr/\+05:45\z/, "nginx keeps its own time zone");

wait_for { schedule_states($server->redis) == 2 };

is(queue($client, 'jobs')->{schedules}[0]{nextRunAt}, $run,
   'a skipped time runs right after the change');

$clock->advance(1);

subtest 'an unwrap target' => sub {
    my ($request) = $app->wait(1);

    is("$request->{method} $request->{uri}", 'POST /cron/tidy?days=7', 'the URI');
    is($request->{body}, $body, 'the body');
    is_deeply([ @{ $request->{headers} }{qw/user-agent x-real-ip/} ],
              [qw{ngx_queues 127.0.0.1}],
              'the headers of an ordinary delivery');
};

my $message = wait_for {
    $client->get(project . '/queues/jobs/messages')->{json}{messages}[0];
};

subtest 'the Queues API' => sub {
    is($message->{body}, qq{{"text":"\x{e4} \$uri"}}, 'the body, without variables');
    is_deeply($message->{attributes}, \%attributes, 'the attributes');
    is_deeply(queue($client, 'jobs')->{schedules},
              [{ name => 'report', cron => '30 2 * * *', timeZone => 'Europe/Berlin', lastRunAt => $run,
                 lastMessageId => $message->{messageId},
                 nextRunAt => '2030-04-01T00:30:00Z', declared => JSON::PP::true }], 'GetQueue');
};

subtest 'SQS' => sub {
    my $received = NgxQueues::Sqs->new($server, path => '/sqs')->call(
        ReceiveMessage => QueueUrl => 'jobs', MessageAttributeNames => ['All'])->{Messages}[0];
    my $got = $received->{MessageAttributes};

    is_deeply({ map { $_ => $got->{$_}{StringValue} } keys %$got }, \%attributes,
              'the attributes');
};

subtest 'an import' => sub {
    my $import = sub {
        return $client->post(project . '/queues/jobs/messages/import',
            { messages => [{ body => 'x', attributes => { %attributes, @_ } }] });
    };

    is($import->()->{status}, 201, 'accepts the attributes');
    is_deeply($client->get(project . '/queues/jobs/messages')
                  ->{json}{messages}[0]{attributes}, \%attributes, 'and keeps them');
    like($import->('ezgh.schedule' => 'a b')->{body}, qr/1 to 64 letters/,
         'rejects an invalid name');
    like($import->('ezgh.scheduledFor' => '2030-02-30T00:00:00Z')->{body},
         qr/a time in UTC/, 'and an invalid time');
};

$server->finish;

done_testing;
