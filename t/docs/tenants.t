#!/usr/bin/perl

# The guides' configurations and advice, each with two tenants or users.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Enqueue qw/project queue/;
use NgxQueues::Jwt;
use NgxQueues::Process qw/free_port slurp/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $REPLIES = 'docs/requests/replies.md';
my @TENANTS = qw/globex initech/;

my $top = $NgxQueues::Process::top;
my %port = map { $_ => free_port() } 3000, 3001, 3002, 8001, 8002, 8003;
my $issuer = NgxQueues::Jwt->secret;

# The application returns what it knows of the user, whose session is their name.

my $APPLICATION = <<'END';
server {
    listen 127.0.0.1:3000;
    listen 127.0.0.1:3001;
    add_header Set-Cookie last=$cookie_session;
    return 200 "$cookie_session/$http_x_user";
}
server {
    listen 127.0.0.1:3002;
    add_header X-User $cookie_session;
    return 204;
}
END

my $server = NgxQueues::Server->new(keys => [map {
    (sha256_hex("qk_$_") . " $_ queues.* acme/$_/*",
     sha256_hex("qk_shared_$_") . " $_ queues.messages.send acme/shop/syncs")
} @TENANTS]);
my $admin = $server->client(timeout => 60);

sub configure {
    my ($text) = @_;

    $server->configure(http => 'queues_redis_timeout 60s; queues_push_allow_localhost on;'
        . $issuer->directive . "$APPLICATION$text" =~ s/:(\d{4})\b/:$port{$1}/gr =~ s/reply=30s/reply=5m/gr);

    return $server->reload(drained => 60);
}

sub visitor {
    my ($port, %headers) = @_;

    return $server->client(port => $port{$port}, key => undef, timeout => 60, headers => \%headers);
}

sub user { return visitor($_[0], Cookie => "session=$_[1]", @_[2 .. $#_]) }

sub advice {
    my ($page, $pattern) = @_;

    return (slurp("$top/$page") =~ $pattern)[0] // die "$page lacks $pattern\n";
}

sub stored {
    my ($path) = @_;

    return @{ $admin->get("$path/messages")->{json}{messages} };
}

subtest "an inbox for each account's events" => sub {
    configure(block('docs/webhooks/receive.md', qr/group_id/));
    queue($admin, 'events');

    my $post = sub {
        my ($account, $id) = @_;

        return visitor(8001, Authorization => 'Bearer ' . $server->key)
            ->post('/events', $account, headers => { 'X-Account' => $account, 'X-Event-Id' => $id });
    };
    my @ids = map { $post->($_, 1)->{json}{messageId} } @TENANTS;

    isnt($ids[1], $ids[0], "an account does not get another's message id");
    is_deeply([map { $post->($_, 1)->{json}{messageId} } @TENANTS], \@ids, 'a repeat gets its own');
    is_deeply([sort map { $_->{body} } stored(project . '/queues/events')], \@TENANTS, 'both are stored once');
    isnt($post->('globex', undef)->{json}{messageId}, $post->('globex', undef)->{json}{messageId},
         'events without an id are no duplicates');
};

subtest 'a tenant cannot send as another' => sub {
    my $group = advice('docs/jobs/tenants.md', qr/queues_enqueue.*`(group_id=\S+)`/);

    configure('queues_queue acme/shop/syncs fair_groups=on;'
              . "server { listen 127.0.0.1:8001; location / { queues_enqueue acme/shop/syncs $group; } }");
    queue($admin, 'syncs');
    visitor(8001, Authorization => "Bearer qk_shared_$_", 'X-Tenant' => 'globex')->post('/', $_) for @TENANTS;
    is_deeply({ map { $_->{body} => $_->{attributes}{'ezgh.groupId'} } stored(project . '/queues/syncs') },
              { map { $_ => $_ } @TENANTS }, 'each job names its real tenant');
};

subtest 'keys and ids in a shared queue' => sub {
    my $queue = project . '/queues/shared';
    my $key = advice('docs/jobs/tenants.md', qr/`(acme:\S+)`/);
    my $outcomes = sub {
        my ($fields) = @_;

        return join ' ', map {
            my $response = $admin->post("$queue/messages", { body => '{}', groupId => $_, $fields->($_) });

            $response->{json}{messages} && $response->{json}{messages}[0]{duplicate} ? 'duplicate' : $response->{status};
        } @TENANTS;
    };

    $admin->post(project . '/queues', { name => 'shared', fairGroups => \1, deduplicationWindowSeconds => 3600 });

    is($outcomes->(sub { (key => 'report') }), '201 400', 'a plain key names one job');
    is($outcomes->(sub { (key => $key =~ s/acme/$_[0]/r) }), '201 201', 'each tenant can use one with its name');
    is($outcomes->(sub { (deduplicationId => 'report') }), '201 201', 'each tenant has its own ids');

    my $status = sub {
        my ($tenant, $value) = @_;

        return $admin->post("$queue/messages", { body => '{}', groupId => $tenant },
                            headers => { 'Idempotency-Key' => $value })->{status};
    };

    is(join(' ', map { $status->($_, 'report') } @TENANTS), '201 409', 'tenants share a plain Idempotency-Key');
    is(join(' ', map { $status->($_, $key =~ s/acme/$_/r) } @TENANTS), '201 201', 'but not one with their name');
};

subtest 'replies' => sub {
    my $main = block($REPLIES, qr/queues_push_target renderer/);
    my $group = advice($REPLIES, qr/between tenants.*`(group_id=\S+)`/);
    my $identity = block($REPLIES, qr/auth_request_set/)
                   =~ s/set_header=\S+\K;/ $group deduplication_id=\$http_idempotency_key;/r;
    my $queue = '/v1/organizations/acme/projects/reports/queues/render';
    my @forged = ('X-User' => 'ada', 'X-Tenant' => 'ada');

    configure($main =~ s/location \/render \{.*?\}/$identity/sr
                    =~ s/push=renderer\K/ fair_groups=on deduplication_window=1h/r);
    wait_for { $admin->post("$queue/pause", {})->{status} == 200 };

    my @users = map { user(8003, $_, @forged) } qw/ada bob/;
    my @waiting = map { $_->start(POST => '/render', 'same') } @users;

    wait_for { stored($queue) == 2 };
    is_deeply([sort map { $_->{attributes}{'ezgh.groupId'} } stored($queue)], [qw/ada bob/],
              "a user cannot join another's group");
    $admin->post("$queue/resume", {});
    is_deeply([map { "$_->{body} $_->{headers}{'set-cookie'}" } $users[0]->wait_all(\@waiting)],
              ['ada/ada last=ada', 'bob/bob last=bob'], 'each gets their own response and cookie');
    is($users[1]->get('/render')->{body}, 'bob/bob', 'also from a GET');

    my @urls = map { $_->post('/render', 'same', headers => { Prefer => 'respond-async' })->{headers}{location} }
               @users;

    is_deeply([map { $users[$_]->get($urls[$_])->{body} } 0, 1], ['ada/ada', 'bob/bob'], 'and a reply URL');

    my @twice = map { $_->post('/render', 'same', headers => { 'Idempotency-Key' => 1 }) } @users;

    is("$twice[0]{body} $twice[1]{body}", 'ada/ada bob/bob', 'users with the same id get their own replies');
};

subtest 'copies of live traffic' => sub {
    configure(block('docs/webhooks/receive.md', qr/mirror/));
    queue($admin, 'audit');
    is(user(8002, $_)->post('/orders', 'order')->{body}, "$_/", "$_ gets their own response") for qw/ada bob/;
    wait_for { stored(project . '/queues/audit') == 2 };
    unlike($admin->get(project . '/queues/audit/messages')->{body}, qr/session/, 'no copy has a session');
};

subtest 'a project for each tenant' => sub {
    my %path = map { $_ => "/v1/organizations/acme/projects/$_" } @TENANTS;
    my $token = $issuer->token(NgxQueues::Jwt::claims(sub => 'initech', roles => ['queues.*@acme/initech/*']));
    my %id;

    for my $tenant (@TENANTS) {
        my $own = $server->client(key => "qk_$tenant");

        $id{$tenant} = $own->post("$path{$tenant}/queues", { name => 'jobs' })->{json}{queueId};
        $own->post("$path{$tenant}/queues/jobs/messages", { body => $tenant, key => 'a' });
    }

    for my $credential ('qk_initech', $token) {
        my $own = $server->client(key => $credential);

        is_deeply([map { $_->{body} } @{ $own->get("$path{initech}/queues/jobs/messages")->{json}{messages} }],
                  ['initech'], 'a tenant reads its own jobs');
        is($own->get("$path{globex}/queues/jobs/messages")->{status}, 403, "but not another's");
        is($own->get("$path{initech}/queues/$id{globex}/messages")->{status}, 404, "nor by that queue's id");
        is($own->post("$path{globex}/subscriptions", {
            queueId => 'jobs', target => { url => "http://localhost:$port{3000}/" } })->{status},
           403, 'nor by a subscription');
        is_deeply([$own->get('/v1/organizations/-/projects')->{body} =~ /(globex|initech)/g], ['initech'],
                  'and lists only itself');
    }
};

$server->finish;
done_testing;
