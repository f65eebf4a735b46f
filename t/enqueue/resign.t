#!/usr/bin/perl

# Who gets a fresh signature or the token on delivery, and who does not.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256 hmac_sha256_hex/;
use MIME::Base64 qw/decode_base64 encode_base64/;
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project queue subscription/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

my ($new, $old) = ('whsec_bmV3IHNlY3JldA==', 'whsec_b2xkIHNlY3JldA==');
my $file = temp_dir() . '/secrets';

spurt($file, "$new\n$old\n");

# The headers that a provider sends, from a secret, a body and a timestamp.

sub standard {
    my ($family, $secret, $body, $time) = @_;

    my $mac = hmac_sha256("m1.$time.$body", decode_base64(substr $secret, 6));

    return ("$family-id" => 'm1', "$family-timestamp" => $time,
            "$family-signature" => 'v1,' . encode_base64($mac, ''));
}

my %schemes = (
    stripe => sub {
        return 'Stripe-Signature' => "t=$_[2],v1="
                                     . hmac_sha256_hex("$_[2].$_[1]", $_[0]);
    },
    slack => sub {
        return 'X-Slack-Request-Timestamp' => $_[2], 'X-Slack-Signature'
               => 'v0=' . hmac_sha256_hex("v0:$_[2]:$_[1]", $_[0]);
    },
    standard => sub { standard('webhook', @_), standard('svix', @_) },
    svix => sub { standard('svix', @_) },
    github => sub {
        return 'X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex(@_[1, 0]);
    },
    shopify => sub {
        return 'X-Shopify-Hmac-Sha256'
               => encode_base64(hmac_sha256(@_[1, 0]), '');
    },
    token => sub { return 'X-Token' => $_[0] },
);

my $signatures = join '', map {
    "queues_signature $_ $_ secret_file=$file"
    . (/token/ ? ' header=X-Token' : /github|shopify/ ? '' : ' tolerance=2h')
    . ";\n"
} sort keys %schemes;

my $queues = <<'END';
queues_queue acme/shop/inbox push=app dead_letter=failed max_receives=2
             visibility_timeout=1s;
queues_queue acme/shop/failed;
queues_queue acme/shop/second push=app dead_letter=last max_receives=1;
queues_queue acme/shop/last push=app;
queues_queue acme/shop/a.fifo push=app dead_letter=b.fifo max_receives=1;
queues_queue acme/shop/b.fifo;
queues_queue acme/shop/named;
queues_queue acme/shop/loose;
END

my $app = NgxQueues::Endpoint->new(plain => 1);
my $origin = 'proxy_pass http://127.0.0.1:' . $app->port;
my $targets = <<"END";
location = /_app { internal; $origin/app;
                   queues_push_target app acme/shop/* acme/shop/named unwrap; }
location = /_spy { internal; $origin/spy;
                   queues_push_target spy acme/shop/* acme/shop/inbox unwrap; }
END

my $server = NgxQueues::Server->new(
    http => "$queues $signatures queues_push_allow_localhost on;",
    server => $targets . join('', map { <<"END" } keys %schemes) . <<'END');
location = /$_ { queues_enqueue acme/shop/inbox verify=$_; }
location = /request/$_ { queues_enqueue acme/shop/inbox request verify=$_
                             header=X-Token; }
END
location = /fifo { queues_enqueue acme/shop/a.fifo verify=stripe group_id=g
                       deduplication_id=$id; set $id once; }
location = /mirrored { mirror /stripe; empty_gif; error_page 405 =202 @ok; }
location @ok { return 202; }
location = /second { queues_enqueue acme/shop/second verify=token; }
location = /named { queues_enqueue acme/shop/named verify=token; }
location = /loose { queues_enqueue acme/shop/loose verify=token; }
location = /unverified { queues_enqueue acme/shop/inbox request; }
END

my $client = $server->client;
my $provider = $server->client(key => undef);
my $started = time;
my $hour_ago = $started - 3600;
my $inbox = project . '/subscriptions/'
            . subscription($client, 'inbox')->{subscriptionId};

sub arrive {
    my ($path, $scheme, $body, %more) = @_;

    my $response = $provider->post($path, $body, headers =>
        { $schemes{$scheme}->($old, $body, $hour_ago), %more });

    die "$path: $response->{status}" if $response->{status} != 202;
}

sub delivered {
    my ($count) = @_;

    my @requests = $app->wait($count // 1);

    $app->forget;

    return $count ? @requests : $requests[0];
}

sub is_fresh {
    my ($request, $scheme, $name) = @_;

    my ($time) = $request->{head} =~ /(?:timestamp: |\bt=)(\d+)/i;
    my %expected = $schemes{$scheme}->($new, $request->{body}, $time // 0);
    my %second = $schemes{$scheme}->($old, $request->{body}, $time // 0);

    # These schemes have a signature for each secret.

    $expected{$_} .= $second{$_} =~ s/^t=\d+//r =~ s/^v1,/ v1,/r
        for grep { /^(?:stripe|webhook|svix)-signature$/i } keys %expected;

    ok(($time // $started) >= $started
       && !grep({ $request->{head} !~ /^\Q$_: $expected{$_}\E\r?$/m
                  || $request->{head} =~ /^$_:.*^$_:/msi } keys %expected),
       $name) or diag $request->{head};
}

sub stored {
    my ($queue) = @_;

    return wait_for {
        $client->get(project . "/queues/$queue/messages")->{json}{messages}[0];
    };
}

sub change {
    my ($method, @arguments) = @_;

    my $response = $client->request($method, @arguments);

    die "@arguments: $response->{body}" if $response->{status} >= 300;
}

for my $scheme (sort keys %schemes) {
    for my $path ("/$scheme", "/request/$scheme") {
        for my $body ('', qq({"a":"\xc3\xa9"}\n), "\xff\0") {
            arrive($path, $scheme, $body,
                   Connection => 'keep-alive, Stripe-Signature');
            is_fresh(delivered(), $scheme, "$path, " . length($body) . ' bytes');
        }
    }
}

arrive('/standard', 'standard', 'a', 'svix-id' => 'unverified');
is(delivered()->{headers}{'svix-timestamp'}, $hour_ago,
   'an id that was not verified is not signed');

$provider->post('/github', 'a', headers =>
    { 'X-Hub-Signature-256' => 'sha256=' . uc hmac_sha256_hex('a', $new) });
like(delivered()->{headers}{'x-hub-signature-256'}, qr/=[0-9A-F]{64}$/,
     'a signature that is still right keeps its form');

# Retries, the dead-letter queue and back

for my $scheme (qw/stripe token/) {
    $app->on('/app', { status => 400, body => "Unexpected \"$new\"" });
    arrive("/request/$scheme", $scheme, 'retried');
    is_fresh($_, $scheme, "$scheme: an attempt") for delivered(2);

    my $dead = stored('failed');

    unlike(join(' ', %{ $dead->{attributes} }, $client->get($inbox)->{body}),
           qr/x-token|bmV3|b2xk/i, 'no token is stored, even if it is echoed')
        if $scheme eq 'token';

    $app->on('/app', {});
    change(POST => project . '/queues/failed/redrive', {});
    is_fresh(delivered(), $scheme, "$scheme: after a redrive");
}

$app->on('/app', { status => 400 }, {});
arrive('/second', 'token', 'a');
is_fresh((delivered(2))[1], 'token', 'a dead-letter queue with the same push=');

is($provider->post('/fifo', 'forged')->{status}, 401,
   'a forged request does not take a deduplication id');
$app->on('/app', { status => 400 }, {});
arrive('/fifo', 'stripe', 'a');
stored('b.fifo');
change(POST => project . '/queues/b.fifo/redrive', {});
is_fresh((delivered(2))[1], 'stripe', 'a FIFO queue, after a redrive');

arrive('/mirrored', 'stripe', 'a');
is_fresh(delivered(), 'stripe', 'a mirrored request');

# Unverified messages

$provider->post('/token', 'a', headers => { 'X-Token' => "${old}x" })
    for 1 .. 50;

my $warnings = () = $server->error_log
    =~ /\[warn\].*"queues_signature token" rejected a request from 127.0.0.1/g;

ok($warnings > 0 && $warnings < 10, 'a burst of rejections logs few lines');

$provider->post('/mirrored', 'unsigned') for 1 .. 20;
is(scalar(() = $server->error_log =~ /mirrored request was not enqueued/g), 0,
   'mirrored requests add no line of their own');

$client->post('/unverified', 'forged',
              headers => { $schemes{stripe}->($old, 'forged', $hour_ago) });
like(delivered()->{headers}{'stripe-signature'}, qr/^t=$hour_ago,/,
     'another location obtains no signature');

is($client->post(project . '/queues/inbox/messages',
       { body => 'a', attributes => { 'ezgh.verified' => 'token' } })->{status},
   400, 'the API cannot mark a message');

# Other recipients

sub gets_no_token {
    my ($name) = @_;

    my $request = delivered();

    unlike($request->{head} . $request->{body}, qr/x-token|bmV3|b2xk/i, $name);
}

for my $queue (qw/named loose/) {
    change(POST => project . '/subscriptions',
           { queueId => queue($client, $queue)->{queueId},
             target => { name => 'app' } });
}

arrive('/named', 'token', 'a');
is_fresh(delivered(), 'token', 'a target that names the queue');
arrive('/loose', 'token', 'a');
gets_no_token('a target that matches it only by "*"');
like($server->error_log, qr/\[warn\].*"acme\/shop\/loose" gets no fresh sig/,
     '... is logged');

for my $target ({ name => 'spy' },
                { url => 'http://localhost:' . $app->port . '/url' })
{
    change(PATCH => $inbox, { target => $target });
    arrive('/request/token', 'token', 'a');
    gets_no_token('the API changes the target to a ' . join ' ', keys %$target);
}

change(PATCH => $inbox, { target => { name => 'app' } });

$app->on('/app', { status => 400 });
arrive('/token', 'token', 'moved');
delivered(2);
stored('failed');
$app->on('/app', {});
change(POST => project . '/queues/failed/redrive',
       { destinationQueueId => queue($client, 'named')->{queueId} });
gets_no_token('a message that was moved to another queue');

# Write access to Redis

change(POST => "$inbox/pause", {});
arrive('/request/token', 'token', 'genuine');

my $redis = $server->redis->client;
my $id = substr queue($client, 'inbox')->{queue}, 4;
my $stream = "ngxq:{acme/shop}:m:$id:1";
my %entry = @{ $redis->call(XRANGE => $stream, '-', '+')->[-1][1] };

$redis->call(XADD => $stream, '*', b => $_->[0], a => $_->[1])
    for ['forged', $entry{a}],
        ['genuine', $entry{a} =~ s/"ezgh.uri":"/$&\/admin/r],
        ['genuine', $entry{a} =~ s/}$/,"ezgh.header.x-role":"admin"}/r],
        ['genuine', $entry{a} =~ s/}$/,"ezgh.deadLetterReason":"a","b":"c"}/r],
        ['forged', '{"ezgh.verified":"token"}'];

change(POST => "$inbox/resume", {});
is(scalar(grep { $_->{headers}{'x-token'} } delivered(6)), 1,
   'of a message and its changed copies, only the message gets the token');

# Two nodes that lack the signature; one also lacks the queue's declaration

change(POST => "$inbox/pause", {});
arrive('/stripe', 'stripe', 'waits');
$server->quit;

my @limited = map {
    NgxQueues::Server->new(node_of => $server, workers => 2, server => $targets,
        http => (/one/ ? $queues : '')
                . "queues_signature $_ stripe secret_file=$file;");
} qw/one two/;

# This one never delivers. Its signature tells the others that nodes differ.

my $bystander = NgxQueues::Server->new(node_of => $server, workers => 1,
    http => "queues_signature three stripe secret_file=$file;",
    server => $targets =~ s/target app/target spare/r);

$client = $bystander->client;
change(POST => "$inbox/resume", {});

ok(wait_for(sub {
    ($client->get($inbox)->{json}{status}{lastError}{message} // '')
        =~ /needs "queues_signature stripe"/;
}, 30), 'the status names the missing signature');

# Neither node adopts what it cannot sign, so the first must make way.

my @running = @limited;

for my $turn (1, 2) {
    my $owner = wait_for {
        (grep { $_->error_log =~ /this node cannot deliver/ } @running)[0];
    } 30;

    ok($owner, 'the node has declined');
    @running = grep { $_ != $owner } @running;
    $owner->quit if @running;
}

is(scalar $app->requests, 0, 'nothing was delivered');

$server->start;

my ($request) = $app->wait(1, seconds => 40);

$app->forget;
is_fresh($request, 'stripe', 'a node that has it takes over');
is($request->{headers}{'ezgh-receive-count'}, 1, 'no attempt was used');

$_->finish for @limited, $bystander;

# Rotation of queues_secret_file

$client = $server->client;

my $secret_file = $server->dir . '/secret';
my $secret = slurp($secret_file);

for my $kept ($secret, '') {
    spurt($secret_file, $secret);
    $server->reload;
    change(POST => "$inbox/pause", {});
    arrive('/token', 'token', 'a');
    spurt($secret_file, 'r' x 40 . "\n$kept");
    $server->quit;
    $server->start;
    $client = $server->client;
    change(POST => "$inbox/resume", {});

    $kept ? is_fresh(delivered(), 'token', 'a proof under the former secret')
          : gets_no_token('a lost secret does not stop the queue');
}

unlike($server->error_log . $server->access_log, qr/bmV3|b2xk/,
       'no secret is logged');

$server->finish;

done_testing;
