#!/usr/bin/perl

# The dashboard of docs/deploy.md under an inherited policy, and beside an application that never gets the key.
# t/client/site.mjs has the application and the stories.

use strict;
use warnings;

use Test::More;

use NgxQueues::Browser 'stories_ok';
use NgxQueues::Docs 'block';
use NgxQueues::Process 'free_port';
use NgxQueues::Server;

my $port = free_port();
my $step = block('docs/deploy.md', qr/queues_dashboard/);
my $locations = join '', map { /^ +(location .*?\})/m } block('docs/deploy.md', qr/^queues_secret_file /m), $step;

like($step, qr{sed -i .* /listen 127\.0\.0\.1:/a}, "the site's scripts do not share an origin with the dashboard's key");

my $server = NgxQueues::Server->new(locations => $locations . <<"END");
add_header Content-Security-Policy "default-src 'self'";
location /             { proxy_pass http://127.0.0.1:$port; }
location /v1/projects/ { proxy_pass http://127.0.0.1:$port; }
location = /inheriting { queues_dashboard; }
location = /misplaced  { queues_dashboard /app; add_header X-Frame-Options DENY; }
location = /complete   { queues_dashboard /all; add_header X-Frame-Options DENY; }
location /all/v1/          { rewrite ^/all(.*) \$1 break; queues_api; }
location /all/v1/projects/ { rewrite ^/all(.*) \$1 break; queues_pubsub_api o; }
location /all/api/v1/      { rewrite ^/all(.*) \$1 break; queues_queen_api o/p; }
location = /foreign           { queues_dashboard /globex; add_header X-Frame-Options DENY; }
location /globex/v1/          { rewrite ^/globex(.*) \$1 break; queues_api; }
location /globex/v1/projects/ { rewrite ^/globex(.*) \$1 break; queues_pubsub_api globex; }
location /globex/api/v1/      { rewrite ^/globex(.*) \$1 break; queues_queen_api globex/p; }
END

stories_ok('site.mjs', $server, APP_PORT => $port);

$server->finish;
done_testing;
