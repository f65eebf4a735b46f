#!/usr/bin/perl

# Deliveries for signature templates, during a rotation and after a change of
# the template, and the guide's recipes for Microsoft Graph and GitHub's ids.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha1_hex hmac_sha256 hmac_sha256_hex/;
use MIME::Base64 'encode_base64';
use POSIX 'strftime';
use Test::More;
use Time::Piece ();

use NgxQueues::Docs 'block';
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target queue subscription/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Senders;
use NgxQueues::Server;

my $GUIDE = 'docs/webhooks/providers.md';

my $senders = NgxQueues::Senders->new;
my $app = NgxQueues::Endpoint->new(plain => 1);
my $file = temp_dir() . '/secrets';
my $started = time;
my $hour_ago = $started - 3600;

spurt($file, "new\nold\n");

my $hmac = 'hmac header=X-Mac';

# Each name's definition before and after a change.

my %changes = (
    same => [(qq($hmac "text={method}{url}{body}")) x 2],
    gains_url => [qq($hmac "text=a{body}"), qq($hmac "text=a{body}{url}")],
    gains_text => [$hmac, qq($hmac "text={method}{body}")],
    loses_text => [qq($hmac "text=a{body}"), $hmac],
    literal => [qq($hmac "text=a{body}"), qq($hmac "text=b{body}")],
    origin => [map { qq($hmac "text={url}{body}" url=https://$_) } qw/a b/],
    header => [qq($hmac "text=a{body}"), 'hmac header=X-Token "text=a{body}"'],
    token => [qq($hmac "text=a{body}"), 'token header=X-Token'],
);

my %signatures = (
    github => 'github',
    pagerduty => "$hmac prefix=v1=",
    base64 => "$hmac encoding=base64",
    base64url => "$hmac encoding=base64url",
    hex => $hmac,
    rfc3339 => qq($hmac "text={time}{body}" time_header=X-Time time_unit=rfc3339),
    list => qq($hmac "format=ts={time};h1={mac}" "text={time}:{body}" tolerance=2h),
);

sub http {
    my ($version) = @_;

    my %all = (%signatures, map { $_ => $changes{$_}[$version] } keys %changes);

    return join "\n", 'queues_queue acme/shop/inbox push=app;',
        'queues_queue acme/shop/once deduplication_window=24h;',
        $senders->signatures
            =~ s/("text=[^"]*\{time\}[^"]*"|zoom\.secret);/$1 tolerance=2h;/gr,
        map { "queues_signature $_ $all{$_} secret_file=$file;" } keys %all;
}

my ($github_id) = slurp("$NgxQueues::Process::top/$GUIDE")
                  =~ /For GitHub, use `(deduplication_id=.*?)`/;

my $server = NgxQueues::Server->new(http => http(0), server => join "\n",
    app_target($app), $senders->locations,
    block($GUIDE, qr/validationToken/) =~ s/:3000/':' . $app->port/er,
    "location = /once { queues_enqueue acme/shop/once verify=github $github_id; }",
    (map { "location = /$_ { queues_enqueue acme/shop/inbox verify=$_; }" }
         keys %signatures),
    map { "location = /$_ { queues_enqueue acme/shop/inbox request verify=$_; }" }
        keys %changes);

my $client = $server->client;
my $provider = $server->client(key => undef);
my $inbox = project . '/subscriptions/'
            . subscription($client, 'inbox')->{subscriptionId};

sub arrive {
    my ($path, $body, %headers) = @_;

    my $response = $provider->post($path, $body,
        headers => { Host => 'shop.example.com', %headers });

    die "$path: $response->{body}" if $response->{status} >= 300;

    return $response;
}

sub delivered {
    my ($request) = $app->wait(1);

    $app->forget;

    return $request->{headers};
}

sub set_state {
    my ($action) = @_;

    is($client->post("$inbox/$action", {})->{status}, 200, $action);

    return;
}

subtest "the guide's senders" => sub {
    for my $name ($senders->names) {
        my $sent = $senders->headers($name, "\xff\0", time => $hour_ago);

        arrive("/webhooks/$name", "\xff\0", %$sent);

        my $got = delivered();
        my ($time, $ms) = join(' ', @$got{ map { lc } sort keys %$sent })
                          =~ /\b(\d{10})(\d{3})?\b/;
        my $expected = $sent;

        $time = Time::Piece->strptime($got->{'x-zendesk-webhook-signature-timestamp'},
                                      '%Y-%m-%dT%H:%M:%SZ')->epoch if $name eq 'zendesk';

        if ($name =~ /hubspot|mux|paddle|sanity|zendesk|zoom/) {
            cmp_ok($time, '>=', $started, "$name has a new timestamp");

            $expected = $senders->headers($name, "\xff\0", time => $time,
                                          ms => $ms);
        }

        is_deeply({ map { $_ => $got->{ lc $_ } } keys %$sent }, $expected,
                  "$name has the right signature");
    }

    my $sent = $senders->headers('square', 'a',
        url => 'http://shop.example.com:80/webhooks/square?a=%20');

    arrive('/webhooks/square?a=%20', 'a', %$sent);
    is(delivered()->{'x-square-hmacsha256-signature'}, (values %$sent)[0],
       'the form of the URL that was verified is signed');
};

subtest 'a rotation' => sub {
    my ($new, $old) = map { hmac_sha256_hex('a', $_) } qw/new old/;
    my $other = '0' x 64;

    for ([$old, $new], ["$new,v1=$old", "$new,v1=$old"],
         ["$other,v1=$old", "$old,v1=$new"])
    {
        arrive('/pagerduty', 'a', 'X-Mac' => "v1=$_->[0]");
        is(delivered()->{'x-mac'}, "v1=$_->[1]", 'a list stays a list');
    }

    arrive('/list', 'a', 'X-Mac' => "ts=$hour_ago;h1=$other;h1="
                                    . hmac_sha256_hex("$hour_ago:a", 'old'));

    my $list = delivered()->{'x-mac'};
    my ($time) = $list =~ /(\d+)/;

    is($list, join(';h1=', "ts=$time",
                   map { hmac_sha256_hex("$time:a", $_) } qw/old new/),
       'the first secret is last in a list');

    arrive('/github', 'a', 'X-Hub-Signature-256' => "sha256=$old");
    is(delivered()->{'x-hub-signature'}, undef, 'no SHA-1 signature is added');

    my $sha1 = hmac_sha1_hex('a', 'new');

    $app->on('*', { status => 400, body => "Unexpected $new, $sha1" }, {});
    arrive('/github', 'a', 'X-Hub-Signature-256' => "sha256=$old",
           'X-Hub-Signature' => 'sha1=' . hmac_sha1_hex('a', 'old'));

    is_deeply([@{ ($app->wait(2))[0]{headers} }
                   {qw/x-hub-signature-256 x-hub-signature/}],
              ["sha256=$new", "sha1=$sha1"], 'but one that was sent is renewed');
    like($client->get($inbox)->{json}{status}{lastError}{message},
         qr/Unexpected \*{64}, \*{40}/, 'lastError masks both');

    $app->forget;
};

subtest 'recipes' => sub {
    $app->on('/webhooks/graph', { body => 'a b' });
    is(arrive('/webhooks/graph?validationToken=a%20b', '')->{body}, 'a b',
       "the application responds to Microsoft Graph's handshake");
    $app->forget;

    is(arrive('/webhooks/graph', '{}')->{status}, 202, 'a notification');
    ok(delivered()->{'ezgh-message-id'}, 'goes through the queue');

    queue($client, 'once');
    arrive('/once', $_, 'X-GitHub-Hook-ID' => $_, 'X-GitHub-Delivery' => 'same',
           'X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex($_, 'new'))
        for 1, 2, 1;

    is_deeply([map { $_->{body} } @{ $client->get(project
                   . '/queues/once/messages')->{json}{messages} }],
              [1, 2], "two GitHub apps' events are kept, and a retry is dropped");
    unlike(arrive('/once', $_, 'X-Hub-Signature-256' => 'sha256='
                               . hmac_sha256_hex($_, 'new'))->{body},
           qr/duplicate|error/, 'without the headers, nothing is dropped') for 3, 4;
};

subtest 'a changed template signs no waiting message' => sub {
    my %texts = (same => 'POSThttps://shop.example.com/samesame',
                 gains_text => 'gains_text', origin => 'https://a/originorigin');
    my %sent = map { $_ => hmac_sha256_hex($texts{$_} // "a$_", 'old') }
                   keys %changes;

    set_state('pause');
    arrive("/$_", $_, 'X-Mac' => $sent{$_},
           $_ eq 'header' ? ('X-Token' => $sent{$_}) : ()) for keys %sent;

    $server->configure(http => http(1));
    $server->reload(drained => 30);
    $client = $server->client;
    set_state('resume');

    my @requests = $app->wait(scalar keys %sent);

    is_deeply({ map { $_->{body} => $_->{headers}{'x-token'}
                                    // $_->{headers}{'x-mac'} } @requests },
              { %sent, same => hmac_sha256_hex($texts{same}, 'new') },
              'only the unchanged one is signed again');
    like($server->error_log, qr/\[warn\].*verified with another "text=" or URL/,
         'the others are logged');
};

subtest "a renewed signature has the sender's form" => sub {
    my $base64 = sub { encode_base64(hmac_sha256(@_), '') };

    # The new signature must differ between the alphabets.
    my $body_for = sub {
        my ($old) = @_;

        return (grep { $base64->($_, 'old') =~ $old && $base64->($_, 'new') =~ m{[+/]} }
                     1 .. 200)[0];
    };
    my ($clear, $ambiguous) = map { $body_for->($_) } qr{[+/]}, qr/^\w+=$/;

    for (['base64', $clear, 'padded base64', sub { $_[0] }],
         ['base64', $clear, 'unpadded base64', sub { $_[0] =~ tr/=//dr }],
         ['base64', $clear, 'base64url', sub { $_[0] =~ tr{+/=}{-_}dr }],
         ['base64', $clear, 'padded base64url', sub { $_[0] =~ tr{+/}{-_}r }],
         ['base64', $ambiguous, 'ambiguous, padded', sub { $_[0] }],
         ['base64', $ambiguous, 'ambiguous, unpadded', sub { $_[0] =~ tr{+/=}{-_}dr }],
         ['base64url', $ambiguous, 'ambiguous, padded', sub { $_[0] =~ tr{+/}{-_}r }],
         ['base64url', $clear, 'padded base64', sub { $_[0] }])
    {
        my ($encoding, $body, $name, $form) = @$_;

        $app->forget;
        arrive("/$encoding", $body, 'X-Mac' => $form->($base64->($body, 'old')));
        is(delivered()->{'x-mac'}, $form->($base64->($body, 'new')), "$encoding: $name");
    }

    arrive('/hex', 'a', 'X-Mac' => uc hmac_sha256_hex('a', 'old'));
    is(delivered()->{'x-mac'}, uc hmac_sha256_hex('a', 'new'), 'uppercase hex');
};

subtest 'timestamps in RFC 3339' => sub {
    my $signed = sub { ('X-Time' => $_[0], 'X-Mac' => hmac_sha256_hex("$_[0]a", 'new')) };

    for (['Z', 0, qr/:\d\dZ$/], ['.123456+02:00', 7200, qr/\.\d{3}Z$/]) {
        my ($suffix, $offset, $form) = @$_;

        arrive('/rfc3339', 'a',
               $signed->(strftime('%FT%T', gmtime time - 60 + $offset) . $suffix));

        my $headers = delivered();

        like($headers->{'x-time'}, $form, "$suffix: the form");
        cmp_ok($headers->{'x-time'}, 'ge', strftime('%FT%T', gmtime $started), 'renewed');
        is($headers->{'x-mac'}, { $signed->($headers->{'x-time'}) }->{'X-Mac'}, 'and signed');
    }

    for (['/rfc3339', 'outside the tolerance', $signed->('2001-01-01T00:00:00Z')],
         ['/rfc3339', 'cannot be read', $signed->(time)],
         ['/list', 'cannot be read', 'X-Mac' => 'ts=2026-10-13T17:02:40Z;h1=00'],
         ['/webhooks/zoom', 'cannot be read', 'x-zm-signature' => 'v0=00',
          'x-zm-request-timestamp' => '2026-10-13T17:02:40Z'])
    {
        my ($path, $cause, %headers) = @$_;
        my $response = $provider->post($path, 'a', headers => \%headers);

        like("$response->{status} $response->{body}", qr/^401 .*timestamp.* $cause/,
             "$path: $cause");
    }

    like($server->error_log, qr/timestamp cannot be read; .*"time_unit="/,
         'the log has the fix');
};

$server->finish;

done_testing;
