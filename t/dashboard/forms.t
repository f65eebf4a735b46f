#!/usr/bin/perl

# Every form and dialog of the dashboard in a real Chromium, by t/client/forms.mjs.

use strict;
use warnings;

use Test::More;

use NgxQueues::Browser 'stories_ok';
use NgxQueues::Jwt;
use NgxQueues::Process qw/free_port temp_dir spurt/;
use NgxQueues::Server;

my $dir = temp_dir();
my $jwt_secret = 'the secret that signs the tokens of this test';
my ($hook_port, $closed_port) = (free_port(), free_port());

spurt("$dir/jwt", "$jwt_secret\n");

my $server = NgxQueues::Server->new(workers => 2,
    http => "queues_history off; queues_jwt_secret_file $dir/jwt; queues_jwt_leeway 0s;"
            . " queues_push_proxy 127.0.0.1:$closed_port address_check=proxy;"
            . ' queues_oidc_issuer https://queues.example.com;'
            . ' queues_oidc_key ' . NgxQueues::Jwt->rsa->private . ';'
            . join('', map { " queues_gate o/$_/app;" } qw/editForms conflicts neighbours dialogs words/)
            . ' queues_signature acme hmac header=Acme-Signature;'
            . ' queues_queue o/dialogs/inbox; queues_queue o/dialogs/archive;',
    server => <<"END");
    location /dashboard/   { queues_dashboard; }
    location /api/v1/      { queues_queen_api o/logs; }
    location /v1/projects/ { queues_pubsub_api o; }
    location /sqs/editForms/ { queues_sqs_api o/editForms; queues_auth off; }
    location /sqs/conflicts/ { queues_sqs_api o/conflicts; queues_auth off; }
    location = /archived   { queues_enqueue o/dialogs/inbox copy=archive; }
    location \@hook  { queues_push_target hook *; proxy_pass http://127.0.0.1:$hook_port; }
    location \@other { queues_push_target other *; return 204; }
END

stories_ok('forms.mjs', $server, JWT_SECRET => $jwt_secret, HOOK_PORT => $hook_port);

$server->finish(allow => [qr/queues/]);

done_testing;
