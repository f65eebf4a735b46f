#!/usr/bin/perl

# The configurations of the inbox and the guides, in front of the providers' own
# libraries (t/client/providers.mjs). nginx, Redis and the libraries share a
# clock that the test advances.

use strict;
use warnings;

use Encode 'encode_utf8';
use IO::Socket::INET;
use JSON::PP 'encode_json';
use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Client;
use NgxQueues::Clock;
use NgxQueues::Docs 'block';
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Enqueue qw/project queue subscription/;
use NgxQueues::Process qw/spawn gone free_port temp_dir spurt slurp/;
use NgxQueues::Server;
use NgxQueues::Tls;
use NgxQueues::Wait;

my $HOST = 'shop.example.com';
my @TIMESTAMPED = qw/slack slack_command standard stripe svix/;
my @EVENTS = sort @TIMESTAMPED, qw/github gitlab meta other shopify
                                   shopify_events twilio twilio_json/;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my $clock = NgxQueues::Clock->new;
my $tls = NgxQueues::Tls->new;
my %port = map { $_ => free_port() } qw/app http https/;
my %secret = map { provider($_) => secret($_) } @EVENTS;
my $hours = 0;

sub provider { return $_[0] =~ s/_.*//r }

sub secret {
    my ($event, $salt) = @_;

    return 'whsec_' . encode_base64(
        sprintf('%-32s', provider($event) . ($salt // '')), '');
}

spurt("$dir/$_.secret", "$secret{$_}\n", 0600) for keys %secret;
spurt("$dir/meta.token", "verify-me\n", 0600);

my $node = $clock->run(sub {
    spawn({ out => "$dir/node.log", env => {
        MODULES => "$top/build/client", PORT => $port{app},
        SECRETS => encode_json({ %secret, meta_token => 'verify-me' }),
    } }, 'node', "$top/t/client/providers.mjs");
});

# Only ports and paths change, and the server also gets a TLS listener.

sub local_copy {
    my ($text) = @_;

    my $files = $tls->files($HOST);

    return $text =~ s{/etc/nginx/}{$dir/}gr =~ s/:3000\b/:$port{app}/gr
        =~ s{:8000;}{:$port{http}; listen 127.0.0.1:$port{https} ssl;
                     ssl_certificate $files->{certificate};
                     ssl_certificate_key $files->{key};}r;
}

my $inbox = inbox_conf();
my $server = $clock->run(sub {
    NgxQueues::Server->new(workers => 2, http => local_copy($inbox));
});
my $admin = $server->client;
my $app = NgxQueues::Client->new(port => $port{app}, timeout => 30);
my %sender = (
    http => NgxQueues::Client->new(port => $port{http},
                                   headers => { Host => $HOST }),
    https => NgxQueues::Client->new(port => $port{https},
        headers => { Host => $HOST }, tls => { ca => $tls->ca, name => $HOST }),
);

wait_for { gone($node) || IO::Socket::INET->new("127.0.0.1:$port{app}") } 120;
die 'the application does not start: ', slurp("$dir/node.log") if gone($node);

my $subscription = project . '/subscriptions/'
                   . subscription($admin, 'inbox')->{subscription};

sub configure {
    my ($text) = @_;

    $server->configure(http => local_copy($text));
    $server->reload(drained => 30);

    return;
}

sub sign {
    my ($event, $label, %options) = @_;

    my $scheme = $options{scheme} // 'https';
    my $request = $app->post('/sign', {
        event => $event, id => "$label-$event", origin => "$scheme://$HOST",
        secret => $secret{ provider($event) }, %options,
    })->{json} or die "cannot sign $event: ", slurp("$dir/node.log");

    return { %$request, scheme => $scheme };
}

sub post {
    my ($request) = @_;

    return $sender{ $request->{scheme} }->post($request->{uri},
        encode_utf8($request->{body}), headers => $request->{headers});
}

# The code returns a request for each kind of event.

sub all_get {
    my ($status, $name, $events, $code) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return is_deeply({ map { $_ => post($code->($_))->{status} } @$events },
                     { map { $_ => $status } @$events }, "$name: $status");
}

sub send_events {
    my ($label, @events) = @_;

    return all_get(200, "$label events", \@events, sub { sign($_[0], $label) });
}

sub libraries {
    my ($verdict, $label, @events) = @_;

    my %seen;

    wait_at_most(sub {
        %seen = map { /^$label-(.*)/ ? ($1 => 1) : () }
            @{ $app->get("/$verdict")->{json} };
        keys %seen >= @events;
    }, 60);

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return is(join(' ', sort keys %seen), "@events", "$label events are $verdict")
           || diag(slurp("$dir/node.log"));
}

sub set_state {
    my ($action) = @_;

    my $response = $admin->post("$subscription/$action", undef);

    die "$action: $response->{body}\n" if $response->{status} != 200;

    return;
}

# Stopped meanwhile, so that nothing is delivered before the hour is over.

sub an_hour_passes {
    $server->quit;
    $clock->set(++$hours * 3600);
    $clock->run(sub { $server->start });

    return;
}

sub send_and_wait_an_hour {
    my ($label, @events) = @_;

    set_state('pause');
    send_events($label, @events);
    an_hour_passes();
    set_state('resume');

    return;
}

sub purge {
    $admin->post(project . "/queues/$_/purge", undef) for qw/inbox failed/;

    return;
}

sub meta_handshake {
    my ($token) = @_;

    return $sender{https}->get('/webhooks/meta?hub.mode=subscribe'
                               . "&hub.challenge=1158&hub.verify_token=$token");
}

subtest 'the example inbox' => sub {
    send_events('fresh', @EVENTS);
    libraries(accepted => 'fresh', @EVENTS);

    is(meta_handshake('verify-me')->{body}, 1158,
       "the application responds to Meta's handshake");

    # This also shows that the libraries see the advanced clock.

    send_and_wait_an_hour('unverified', @TIMESTAMPED);
    libraries(rejected => 'unverified', @TIMESTAMPED);
    purge();
};

my $providers = 'docs/webhooks/providers.md';
my $stripe = block($providers, qr/verify=payments/) =~ s{secret_file=\K}{/etc/nginx/}r;

subtest "the guide's lines for Stripe" => sub {
    my ($signature, $location) = $stripe
        =~ /^(queues_signature .*?;).*^(location .*\})/ms or die;
    my $verified = $signature . $inbox =~ s/location \/webhooks \{.*?\}/$location/sr;
    my $example = slurp("$top/docs/examples/stripe.conf") =~ s{secret_file=\K}{/etc/nginx/}r;

    is_deeply([split ' ', $example =~ s/#.*//gr], [split ' ', $verified =~ s/#.*//gr],
              'stripe.conf is inbox.conf with these lines');
    configure($example);

    is(post(sign('stripe', 'forged', secret => 'whsec_1'))->{status}, 401,
       'a forged event');
    send_and_wait_an_hour('guide', 'stripe');
    libraries(accepted => 'guide', 'stripe');
};

subtest "the guide's replay after an hour" => sub {
    my $guide = 'docs/webhooks/replay.md';
    my ($signature) = $stripe =~ /^(.*?;)/;
    my ($archive, $location) = block($guide, qr/copy=/) =~ /^(.*?;)\s*(.*)/s;
    my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');
    my $accepted = sub {
        grep { $_ eq "$_[0]-stripe" } @{ $app->get('/accepted')->{json} };
    };

    configure($signature . $archive
              . $inbox =~ s/location \/webhooks \{.*?\}/$location/sr);

    for my $label (qw/invoice.paid invoice.sent/) {
        send_events($label, 'stripe');
        libraries(accepted => $label, 'stripe');
    }

    wait_for { queue($admin, 'inbox')->{totals}{acknowledged} >= 2
               && !queue($admin, 'inbox')->{counts}{inFlight} } 60;
    an_hour_passes();

    my ($search, $replay) = map { $cli->ok(split ' ') }
        block($guide, qr/messages replay archive/) =~ /^queuectl (.*)/mg;

    like($search->{out}, qr{\AMESSAGE .*\n.* POST /webhooks\S* +payments .*\n\z}, 'the search finds the event');
    is($replay->{err}, block($guide, qr/moved/), 'the output of the replay');
    ok(wait_for(sub { $accepted->('invoice.paid') == 2 }, 60),
       "Stripe's library accepts the event again");
    is(queue($admin, 'archive')->{counts}{visible}, 1, 'the other stays archived');
};

my ($signatures, $locations) = split /\n\n/, block($providers, qr/verify=stripe/);

configure($signatures . $inbox =~ s/location \/webhooks \{.*?\}/$locations/sr);

subtest 'forged events and handshakes store nothing' => sub {
    my $sent = queue($admin, 'inbox')->{totals}{sent};
    my @all = (@EVENTS, 'slack_handshake');

    all_get(401, 'another secret', \@all, sub {
        sign($_[0], 'forged', secret => secret($_[0], 'guess'));
    });
    all_get(401, 'no signature', \@all, sub {
        my $request = sign($_[0], 'forged');
        my $headers = $request->{headers};

        delete @$headers{ grep { /signature|hmac|token/i } keys %$headers };

        return $request;
    });

    # GitLab's token does not cover the body.

    all_get(401, 'a changed body', [grep { $_ ne 'gitlab' } @all], sub {
        my $request = sign($_[0], 'genuine');

        $request->{body} =~ s/genuine/changed/ or die;

        return $request;
    });
    all_get(401, 'a changed URL', [qw/twilio twilio_json/], sub {
        my $request = sign($_[0], 'forged');

        return { %$request, uri => "$request->{uri}&admin=1" };
    });
    all_get(401, 'a replay after six minutes', [@TIMESTAMPED, 'slack_handshake'],
            sub { sign($_[0], 'forged', age => 360) });

    my $response = post(sign('slack_handshake', 'a'));

    is($response->{status}, 200, "Slack's handshake");
    is($response->{json} ? $response->{json}{challenge} : $response->{body},
       'a-slack_handshake', 'returns the challenge');
    is(join(' ', @{ meta_handshake('verify-me') }{qw/status body/}), '200 1158',
       "Meta's handshake");
    like(meta_handshake('guess')->{status}, qr/^40[13]$/, 'needs the token');

    is(queue($admin, 'inbox')->{totals}{sent}, $sent, 'nothing is stored');
};

subtest 'responses' => sub {
    my $response = post(sign('twilio', 'plain', scheme => 'http'));

    is("$response->{headers}{'content-type'} $response->{body}",
       'text/xml <Response/>', 'Twilio gets TwiML');
    is(post(sign('slack_command', 'plain'))->{body}, '',
       'Slack gets no text to show');
    libraries(accepted => 'plain', qw/slack_command twilio/);
};

subtest 'events that waited an hour' => sub {
    send_and_wait_an_hour('queued', @EVENTS);
    libraries(accepted => 'queued', @EVENTS);
};

subtest 'dead letters that are redriven after an hour' => sub {
    is($admin->patch(project . '/queues/inbox', { redrivePolicy => {
        deadLetterQueueId => 'failed', maxReceiveCount => 1 } })->{status}, 200,
       'one attempt per event');

    $app->post('/broken', { broken => JSON::PP::true });
    send_events('redriven', @EVENTS);
    wait_for { queue($admin, 'failed')->{counts}{visible} == @EVENTS } 60;

    $app->post('/broken', { broken => JSON::PP::false });
    an_hour_passes();

    is($admin->post(project . '/queues/failed/redrive', undef)->{status}, 200,
       'the redrive');
    libraries(accepted => 'redriven', @EVENTS);
};

subtest "the application's TwiML" => sub {
    my ($signature, $location) = block('docs/requests/replies.md', qr/twilio/)
        =~ s/reply=10s/reply=5m/r =~ /^(.*?;)\s*(.*)/s;

    configure($signature . $inbox =~ s/location \/webhooks \{.*?\}/$location/sr);

    for my $event (qw/twilio twilio_json/) {
        my $response = post(sign($event, 'reply'));

        is("$response->{status} $response->{headers}{'content-type'}",
           '200 text/xml; charset=utf-8', "Twilio's library accepts $event");
        like($response->{body}, qr{<Response><Message>Received reply-$event</Message>},
             'and the sender gets its response');
    }
};

is_deeply([grep { !/^unverified-/ } @{ $app->get('/rejected')->{json} }], [],
          'the libraries rejected nothing else');
is_deeply([grep { /^(?:unverified|forged|genuine|changed)-/ }
               @{ $app->get('/accepted')->{json} }], [],
          'and accepted no expired or forged event');

$server->finish;

done_testing;
