#!/usr/bin/perl

# A cache in front of the site stores no response of an API, so a client without a key gets none.

use strict;
use warnings;

use Test::More;

use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sigv4 'signed';
use NgxQueues::Sqs;

my %sqs = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(http => $sqs{http} . <<'END',
queues_queue o/p/inbox;
proxy_cache_path %%DIR%%/cache keys_zone=pages:1m;

server {
    listen unix:%%DIR%%/cache.sock;

    location / {
        proxy_pass http://127.0.0.1:%%PORT%%;
        proxy_set_header Host $http_host;
        proxy_cache pages;
        proxy_cache_valid any 10m;
        add_header X-Cache $upstream_cache_status always;
    }
}
END
    locations => <<'END');
expires 1h;

location /             { queues_sqs_api o/p; }
location /v1/          { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location /api/v1/      { queues_queen_api o/p; }
location = /v1/denied  { queues_api; deny all; }
location = /metrics    { queues_metrics; }
location = /healthz    { queues_health; }
location = /inbox      { queues_enqueue o/p/inbox request reply=0; }
location = /page       { queues_enqueue o/p/inbox; error_page 405 = @page; }
location @page         { return 200 page; }
END

my $direct = $server->client;
my ($owner, $stranger) = map { $server->client(unix => $server->dir . '/cache.sock', key => $_) } $server->key, undef;
my $queue = NgxQueues::Queue->new($server);
my $pubsub = NgxQueues::Pubsub->new($server);
my $queen = NgxQueues::Queen->new($server);

sub cache_control { my ($response) = @_; return join ', ', $response->{head} =~ /^Cache-Control: (.*)\r$/mgi }
sub outcome { my ($response) = @_; return "$response->{status} $response->{headers}{'x-cache'}" }

$queue->send('secret');
$pubsub->topic('orders');
$queen->push('orders', map { { partition => $_, payload => $_ } } qw/a b/);

$owner->get('/page');
is(outcome($stranger->get('/page')), '200 HIT', "the cache stores the site's page behind an inbox");

for my $path ($queue->path('/messages'), $queue->path(''), $pubsub->path('topics', 'orders'),
              '/api/v1/messages?queue=orders', '/metrics')
{
    is(outcome($owner->get($path)), '200 MISS', "GET $path");
    is(outcome($stranger->get($path)), '401 MISS', 'needs a key afterwards');
    is(cache_control($direct->head($path)), 'no-store, max-age=3600', '"expires" does not replace no-store');
}

my $list = signed(id => 'all', secret => NgxQueues::Sqs::secret(), method => 'GET',
                  query => [ Action => 'ListQueues' ], headers => { Host => 'sqs.test' });

is(outcome($stranger->get($list->{url}, headers => $list->{headers})), '200 MISS', 'a GET of SQS');
is(outcome($stranger->get($list->{url}, headers => { Host => 'sqs.test' })), '403 MISS', 'needs a signature afterwards');

my @pops = map { $owner->get('/api/v1/pop/queue/orders?autoAck=true') } 1 .. 3;

is(join(' ', sort map { $_->{json} ? $_->{json}{messages}[0]{data} : $_->{status} } @pops), '204 a b',
   "each of Queen's pops gets the next message");

my $reply_url = $direct->post('/inbox', 'event')->{headers}{location};

for ([ $reply_url, 202 ], [ '/healthz', 200 ], [ '/v1/none', 404 ], [ '/v1/denied', 403 ], [ '/inbox', 405 ]) {
    my ($path, $status) = @$_;

    is(outcome(($owner->get($path), $owner->get($path))[1]), "$status MISS", "a $status is not stored");
}

is(cache_control($direct->post($_, { body => 'x' })) =~ s/max-age=3600//r, '', "POST $_ gets no such header")
    for $queue->path('/messages'), '/inbox', '/v1/denied';

$server->finish;
done_testing;
