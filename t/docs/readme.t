#!/usr/bin/perl

# The configurations and the version of README.md.
# t/docs/run.t runs its examples, and t/deb/own_nginx.t compiles its nginx.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256_hex/;
use File::Path 'make_path';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Client;
use NgxQueues::Docs qw/block pages/;
use NgxQueues::Docs::OwnNginx 'check_own_nginx';
use NgxQueues::Endpoint;
use NgxQueues::Process qw/free_port reap slurp spawn spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Version 'current_version';
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $port = free_port();
my $app = NgxQueues::Endpoint->new(plain => 1);
my $site = NgxQueues::Client->new(port => $port);
my $secret = 'whsec_' . 's' x 32;
my $event = '{"type": "invoice.paid"}';
my $GUIDE = 'docs/requests/gates.md';
my $permissions = join ',', slurp("$top/$GUIDE") =~ /`(queues\.[a-z.]+)`/g;
my $server = NgxQueues::Server->new(start => 0,
    keys => [ sha256_hex('qk_deploy') . " deploy $permissions acme/shop/*" ],
    http => block('README.md', qr/^queues_signature/)
            =~ s/:3000;/':' . $app->port . ';'/er =~ s/listen \K\d+/127.0.0.1:$port/r);

spurt($server->dir . '/stripe.secret', $secret, 0600);
$server->start;

sub webhook_status {
    my ($key) = @_;

    my $time = time;

    return $site->post('/webhooks', $event, headers => {
        'Stripe-Signature' => "t=$time,v1=" . hmac_sha256_hex("$time.$event", $key),
    })->{status};
}

unlike(($server->test_configuration)[1], qr/\[warn\]/, 'nginx -t has no warning');
is(webhook_status('another secret'), 401, 'a webhook with a wrong signature is rejected');
is(webhook_status($secret), 202, 'a signed one is stored');
is(($app->wait(1, path => '/webhooks'))[0]{body}, $event, 'and replayed');
is($site->get('/_app')->{status}, 404, 'the target is internal');

$app->on('/page', { hold => 'page', body => 'a page' });

my $request = $site->start(GET => '/page', undef, timeout => 60);
my $project = '/v1/organizations/acme/projects/shop';
my $gate = "$project/gates/site";

ok(wait_for(sub { $server->client->get($gate)->{json}{counts}{running} }),
   'another request takes a slot');
$app->release('page', always => 1);
is(($site->wait_all([$request], 60))[0]{body}, 'a page', "and gets the application's response");
is(($app->wait(1, path => $_))[0]{headers}{host}, '127.0.0.1', "$_ has the client's host") for qw{/webhooks /page};

unlike(block('README.md', qr/^queues_signature/),
       qr/proxy_http_version|proxy_ignore_client_abort|event_streams=|Connection close/, 'the defaults are enough');

$app->on('/events', { hold_body => 'events', headers => [ 'Content-Type' => 'text/event-stream' ], body => "\n" });
$app->on('/webhooks', { hold => 'webhooks' });

my @streams;

for my $count (1 .. 50) {
    push @streams, $site->start(GET => '/events', undef, timeout => 300);
    $app->wait($count, path => '/events');
}

is(scalar(grep { webhook_status($secret) == 202 } 1 .. 200), 200, 'a burst of webhooks is stored');
$app->wait(3, path => '/webhooks');
is(scalar(grep { $site->get('/page')->{status} == 200 } 1 .. 20), 20, 'pages load beside it and 50 event streams');
is($server->client->get("$project/queues/inbox")->{json}{counts}{running}, 2, 'only two webhooks run');

subtest "the deploy steps of the gates guide" => sub {
    my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');
    my $inbox_state = sub { $cli->ok(qw/subscriptions get inbox --json/)->{json}[0]{state} };
    my $start_deploy = sub {
        my ($restart) = @_;
        my $functions = join '', map { block($GUIDE, $_) } qr/^deploy\(/m, qr/^deploy_with_inbox/;

        return $cli->start({ env => { QUEUES_KEY => 'qk_deploy' }, command => [ 'sh', '-c', join "\n",
            'queuectl() { ' . $cli->binary . ' "$@"; }', $functions =~ s/\bmodel\b/site/gr,
            "restart_app() { $restart; }", 'is_ready() { true; }', 'deploy_with_inbox' ] });
    };
    my $deploy = $start_deploy->('echo running: $(for name in "queues get inbox" "gates get site"; do '
                                 . 'queuectl $name --json | jq .counts.running; done)');

    wait_for { $server->access_log =~ m{/pause .*(?:/queues/inbox .*){2}}s };
    is($server->client->get($gate)->{json}{state}, 'active', 'they wait for the running deliveries');
    $app->release('webhooks');

    my $result = $cli->end($deploy);

    is($result->{status}, 0, 'they succeed') or diag($result->{err});
    like($result->{out}, qr/^running: 0 0$/m, 'nothing runs during the restart');
    $app->release('webhooks', always => 1);
    ok(scalar($app->wait(201, path => '/webhooks')), 'all webhooks are delivered afterwards');

    isnt($cli->end($start_deploy->('false'))->{status}, 0, 'a failed restart fails them');
    is($inbox_state->(), 'active', 'and resumes the inbox');

    $cli->ok(split ' ') for 'gates resume site', 'subscriptions pause inbox';
    is($cli->end($start_deploy->('true'))->{status}, 0, 'they work with a paused inbox');
    is($inbox_state->(), 'paused', 'which stays paused');
};

$app->release('events');
$site->wait_all(\@streams, 60);
$server->finish;

subtest 'in your own nginx' => sub {
    my $dir = temp_dir();
    my $prefix = "$dir/run/nginx";
    my $module = $ENV{NGX_QUEUES_MODULE};
    my $paths = join ' ', 'access_log off;', map { "${_}_temp_path $_;" } qw/client_body proxy fastcgi uwsgi scgi/;

    make_path(map { "$prefix/$_" } qw/conf logs sbin/);
    symlink "$top/$_", "$dir/$_" for qw/src docs/;

    # Debian's nginx has absolute default paths.

    spurt("$prefix/sbin/nginx", <<"END", 0755);
#!/bin/sh
sed -i 's/^http {/& $paths/' $prefix/conf/nginx.conf
exec $ENV{TEST_NGINX_BINARY} -p $prefix -c conf/nginx.conf -e stderr "\$@"
END

    check_own_nginx(sub {
        reap(spawn({ out => "$dir/out", death => 'TERM' }, 'bash', '-c', "cd $dir\n$_[0]"), 120);

        return slurp("$dir/out");
    }, 'pid logs/nginx.pid;' . ($module ? "load_module $module;" : ''));
};

my $version = current_version();

like(slurp("$top/README.md"), qr/This is version \Q$version\E\./, 'the version is current');

like(slurp("$top/README.md"), qr/\Q$_/i, "a search finds \"$_\"")
    for 'pull consumer', 'push subscription', qw/visibility Queen subrequest --add-module Test::Nginx/;
like(slurp("$top/docs/README.md"), qr/$_/, "the index has \"$_\"") for 'pull consumer', 'push subscription';

# A reader keeps the servers of all these pages in run/http.d.

my %seen;
my @ports = map { slurp("$top/$_") =~ /^ *listen +127\.0\.0\.1:(\d+)/mg }
    'docs/examples/inbox.conf', 'docs/examples/queen.conf',
    grep { m{^(?:README|docs/(?:jobs|webhooks|requests|compatible)/)} } pages();

cmp_ok(scalar @ports, '>', 5, 'the examples have servers');
is(join(' ', grep { $seen{$_}++ } @ports), '', 'each on its own port');

done_testing;
