#!/usr/bin/perl

# If the endpoint is also a website, its application never gets queuectl's key.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Server;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(locations => <<"END");
location /v1/organizations/ { queues_api; }
location /                  { proxy_pass http://127.0.0.1:${\ $app->port}; }
location /logs/             { rewrite ^/logs(.*) \$1 break; queues_queen_api o/p; }
location /dropped/          { if (\$http_authorization = "") { return 444; } return 200 '{"queues":[]}'; }
location /only/api/v1/      { queues_queen_api o/p; }
location /guarded/ {
    if (\$http_authorization = "") { return 401; }
    proxy_pass http://127.0.0.1:%%PORT%%/logs/;
}
END
my $cli = NgxQueues::Cli->new(server => $server);

for my $status (200, 302, 401, 404, 503) {
    $app->on('*', { status => $status, body => '{"error":"Not Found"}' });

    for my $group (qw/logs topics subs snapshots/) {
        my $result = $cli->run($group, qw/list --retries 0/);
        my $directive = $group eq 'logs' ? 'queues_queen_api' : 'queues_pubsub_api';

        ok($result->{status}, "$status: $group list fails");
        like($result->{err}, qr/returned $status.*key was not sent.*$directive/s, 'with the cause');
    }
}

$cli->ok(split ' ') for 'queues create q', 'queues list', 'queues get q', 'gates list', 'doctor';

is_deeply([ map { $_->{headers}{authorization} } $app->requests ], [ (undef) x 20 ],
          'the application got only the probes');
is($cli->run({ env => { QUEUES_URL => $server->url . '/dropped' } }, qw/logs list/)->{status}, 5,
   'a probe without a response ends the command');
like($cli->run({ env => { QUEUES_URL => $server->url . '/only' } }, qw/topics list/)->{err},
     qr/key was not sent/, 'the check works without the Queues API');
is($cli->run({ env => { QUEUES_URL => $server->url . '/guarded' } }, qw/logs list/)->{status}, 0,
   'a proxy may demand the key for all paths');

for my $status (429, 503) {
    $app->on('*', ({ status => $status }) x 2, { headers => [ 'Queues-Api' => 'queen' ], body => '{"queues":[]}' });
    is($cli->run(qw/logs list/)->{status}, 0, "a probe that gets a proxy's $status is retried");
}

$server->finish;
done_testing;
