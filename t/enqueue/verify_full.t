#!/usr/bin/perl

# A webhook whose body finds queues_worker_buffer_limit used up is still verified
# before it reaches the fallback.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256_hex/;
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Filler 'random_text';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;

my $secret_file = temp_dir() . '/secret';

spurt($secret_file, "genuine\n", oct 600);

my $app = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(http => <<"END", server => <<"END");
queues_worker_buffer_limit 1m;
queues_redis_timeout 2s;
queues_queue o/p/inbox max_message_size=1m;
queues_signature github github secret_file=$secret_file;
END
location = /hook { queues_enqueue o/p/inbox request verify=github; error_page 503 = \@direct; }
location \@direct { proxy_pass http://127.0.0.1:${\ $app->port}; }
END
my $client = $server->client(key => undef, timeout => 60);

sub start {
    my ($body, $secret) = @_;

    return $client->start(POST => '/hook', $body, fresh => 1,
                          headers => { 'X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex($body, $secret) });
}

sub statuses { return join ' ', map { $_->{status} } $client->wait_all([@_]) }

# While Redis is paused, the first request keeps the buffers, and the others wait in vain.

$server->redis->stop;

my @genuine = map { $_ . random_text(400_000) } 1 .. 12;
my @requests = map { [start($_, 'genuine'), start("forged $_", 'wrong')] } @genuine;

is(statuses(map { $_->[1] } @requests), join(' ', (401) x 12), 'forged requests get 401');
is(join(' ', map { $_->{status} . ($_->{headers}{'queues-outcome'} // '') }
             $client->wait_all([map { $_->[0] } @requests])),
   join(' ', (200) x 12), "the others get the application's response, which is not marked as rejected");
is_deeply([sort map { sha256_hex($_->{body}) } $app->requests],
          [sort map { sha256_hex($_) } @genuine], 'it has exactly those, whole');

$server->redis->cont;
$server->finish;

done_testing;
