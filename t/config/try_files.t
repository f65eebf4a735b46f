#!/usr/bin/perl

# nginx -t rejects a try_files that takes the requests of an inbox or a health check, because
# their clients would take the site's 200 for success. The check reads nginx's private configuration.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'spurt';
use NgxQueues::Server;

my $INBOX = 'queues_enqueue o/p/inbox;';
my $FALLBACK = 'try_files $uri /index.php?$args;';

my $server = NgxQueues::Server->new(http => 'queues_queue o/p/inbox;', server => <<"END");
root %%DIR%%;
$FALLBACK

location = /index.php { return 200 application; }
location \@inbox       { $INBOX }

location /script   { $INBOX try_files \$uri =404; }
location /index    { $INBOX try_files \$uri \$uri/ / /script =404; }
location /named    { try_files \$uri \@inbox; }
location /redirect { try_files \$uri /server; }
location /server   { $INBOX }
location /outer    { $FALLBACK location /outer/inbox { $INBOX if (\$arg_if) { } } }
location /inner    { $INBOX location /inner/page { $FALLBACK } }
location /form     { $INBOX $FALLBACK limit_except GET { allow all; } }
location /healthz  { queues_health; try_files /script =503; }
END
my $client = $server->client;

spurt($server->dir . '/script', '', oct 644);

for my $path (qw{/script /index /named /server /outer/inbox /outer/inbox?if=1 /inner /form}) {
    is($client->post($path, 'event')->{status}, 202, "$path stores the request");
}

is($client->post('/redirect', 'event')->{status}, 202, 'so does a redirect to an inbox');
is($client->get($_)->{body}, 'application', "GET $_ reaches the application") for qw{/outer /inner/page /form};
is($client->get('/healthz')->{json}{status}, 'ok', 'a file can switch the health check on');

sub rejected_location {
    my ($locations) = @_;

    $server->configure(server => $locations);

    my ($valid, $output) = $server->test_configuration;

    return $valid ? 'none' : $output =~ /\[emerg\] "try_files" in location "(.*?)" redirects/ ? $1 : $output;
}

for my $try_files ($FALLBACK, map { "try_files $_;" } '$uri @app', '$uri /404.html', '$uri $uri/ / /a $request_uri',
                   '=404 /index.php', '$uri ""')
{
    is(rejected_location("location /in { $try_files $INBOX }"), '/in', $try_files);
}

for ([ '/in/box', "location /in { location /in/box { $INBOX $FALLBACK } }" ],
     [ '@in', "location \@in { $INBOX $FALLBACK }" ],
     [ '\.php$', "location ~ \\.php\$ { $INBOX $FALLBACK }" ],
     [ '/in', "location /in { $INBOX $FALLBACK if (\$arg_a) { return 403; } }" ],
     [ '/in', "location /in { $INBOX $FALLBACK limit_except POST { deny all; } }" ],
     [ '/in', "location /in { $INBOX $FALLBACK limit_except GET PATCH { deny all; } }" ],
     [ '/up', "location /up { queues_health; $FALLBACK limit_except GET { deny all; } }" ],
     [ 'none', "location /v1/ { queues_api; try_files /in-service \@maintenance; }" ])
{
    my ($name, $locations) = @$_;

    is(rejected_location($locations), $name, $locations);
}

$server->finish(allow => [qr/"try_files" in location/]);
done_testing;
