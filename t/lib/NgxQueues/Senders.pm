package NgxQueues::Senders;

# The providers of "More senders" in docs/webhooks/providers.md: the guide's
# configuration, its files, and signed requests.
#
#     my $senders = NgxQueues::Senders->new;
#     $senders->signatures, $senders->locations
#     $senders->headers('mux', $body, time => …, url => …, forged => 1)

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256 hmac_sha256_hex/;
use MIME::Base64 qw/decode_base64 encode_base64 encode_base64url/;
use POSIX 'strftime';

use NgxQueues::Docs 'block';
use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt temp_dir/;

my $GUIDE = 'docs/webhooks/providers.md';

my %KEYS = (discord => 'ed25519', sendgrid => 'ec');

# Each gets a secret or a private key's file, the body, Unix seconds, the URL
# and three digits of milliseconds.

my %HEADERS = (
    airtable => sub {
        my ($secret, $body) = @_;

        return 'X-Airtable-Content-MAC' => 'hmac-sha256='
               . hmac_sha256_hex($body, decode_base64($secret));
    },
    discord => sub {
        my ($key, $body, $time) = @_;

        return 'X-Signature-Timestamp' => $time,
               'X-Signature-Ed25519' => unpack 'H*', sign($key, "$time$body");
    },
    hubspot => sub {
        my ($secret, $body, $time, $url, $ms) = @_;

        return 'X-HubSpot-Request-Timestamp' => "$time$ms",
               'X-HubSpot-Signature-v3' => encode_base64(
                   hmac_sha256("POST$url$body$time$ms", $secret), '');
    },
    mux => sub {
        my ($secret, $body, $time) = @_;

        return 'Mux-Signature'
               => "t=$time,v1=" . hmac_sha256_hex("$time.$body", $secret);
    },
    paddle => sub {
        my ($secret, $body, $time) = @_;

        return 'Paddle-Signature'
               => "ts=$time;h1=" . hmac_sha256_hex("$time:$body", $secret);
    },
    sanity => sub {
        my ($secret, $body, $time, undef, $ms) = @_;

        return 'Sanity-Webhook-Signature' => "t=$time$ms,v1="
               . encode_base64url(hmac_sha256("$time$ms.$body", $secret));
    },
    sendgrid => sub {
        my ($key, $body, $time) = @_;

        return 'X-Twilio-Email-Event-Webhook-Timestamp' => $time,
               'X-Twilio-Email-Event-Webhook-Signature'
               => encode_base64(sign($key, "$time$body"), '');
    },
    square => sub {
        my ($secret, $body, undef, $url) = @_;

        return 'X-Square-HmacSha256-Signature'
               => encode_base64(hmac_sha256("$url$body", $secret), '');
    },
    zendesk => sub {
        my ($secret, $body, $seconds) = @_;

        my $time = strftime('%Y-%m-%dT%H:%M:%SZ', gmtime $seconds);

        return 'X-Zendesk-Webhook-Signature-Timestamp' => $time,
               'X-Zendesk-Webhook-Signature'
               => encode_base64(hmac_sha256("$time$body", $secret), '');
    },
    zoom => sub {
        my ($secret, $body, $time) = @_;

        return 'x-zm-request-timestamp' => $time, 'x-zm-signature'
               => 'v0=' . hmac_sha256_hex("v0:$time:$body", $secret);
    },
);

sub sign {
    my ($key, $text) = @_;

    spurt("$key.text", $text);

    return NgxQueues::Jwt::openssl(qw/pkeyutl -sign -rawin -inkey/, $key,
                                   '-in', "$key.text");
}

sub new {
    my ($class) = @_;

    my $self = bless { dir => temp_dir() }, $class;

    for my $name ($self->names) {
        if ($KEYS{$name}) {
            $self->create_key($name);
            next;
        }

        $self->{shown}{$name} = encode_base64("the secret of $name", '');
        spurt("$self->{dir}/$name.secret", "$self->{shown}{$name}\n", 0600);
    }

    $self->{text} = block($GUIDE, qr/verify=paddle/)
                    =~ s{/etc/nginx/}{$self->{dir}/}gr;

    return $self;
}

# The guide's command turns the key that the provider shows into the file.

sub create_key {
    my ($self, $name) = @_;

    my $key = NgxQueues::Jwt->key($KEYS{$name});
    my $der = decode_base64(slurp($key->public) =~ s/^-----.*//mgr);
    my $shown = $name eq 'discord' ? unpack('H*', substr $der, -32)
                                   : encode_base64($der, '');

    my ($command) = slurp("$NgxQueues::Process::top/$GUIDE")
                    =~ /^\| $name .*?`(.*?)`/mi;

    system($command =~ s/\\\|/|/gr =~ s/KEY/$shown/r
           . " >$self->{dir}/$name.pem") == 0 or die "failed: $command\n";

    $self->{private}{$name} = $key->private;
    $self->{shown}{$name} = $shown;

    return;
}

sub names {
    my @names = sort keys %HEADERS;

    return @names;
}

# by name, the secret or public key that the application has

sub shown { return $_[0]{shown} }

sub signatures { return $_[0]{text} =~ s/^location .*//msr }
sub locations { return $_[0]{text} =~ s/.*?^(?=location )//msr }

sub headers {
    my ($self, $name, $body, %options) = @_;

    my $secret = $self->{private}{$name} // $self->{shown}{$name};

    if ($options{forged}) {
        $secret = $KEYS{$name} ? NgxQueues::Jwt->key($KEYS{$name})->private
                               : 'Z3Vlc3M=';
    }

    return { $HEADERS{$name}->($secret, $body, $options{time} // time,
                 $options{url} // "https://shop.example.com/webhooks/$name",
                 $options{ms} // 123) };
}

1;
