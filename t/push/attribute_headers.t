#!/usr/bin/perl

# target.attributeHeaders, also with random attributes of every allowed size and content.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256';
use Encode 'encode_utf8';
use MIME::Base64 qw/decode_base64url encode_base64/;
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe/;
use NgxQueues::Push;
use NgxQueues::Seed;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my %sqs = NgxQueues::Sqs::server_options();
my $site = NgxQueues::Push->new(workers => 2, http => "$sqs{http} queues_signature svix svix;",
    locations => $sqs{locations} . targets(app => 'proxy_pass http://127.0.0.1:' . $app->port . ';'));

sub deliver {
    my ($hook, %attributes) = @_;

    my $count = $hook->requests;

    $hook->send({ body => 'event', attributes => \%attributes });

    return ($hook->wait($count + 1))[$count];
}

sub lines {
    my ($request, $pattern) = @_;

    return [ sort grep { /^(?:$pattern):/i } split /\r\n/, $request->{head} ];
}

my $hook = $site->subscribe(format => 'raw', headers => { X_Tenant => 'fixed' });

$hook->update(target => { attributeHeaders => {
    'X-Event' => 'type', 'X-Topic' => 'type', 'X-Tenant' => 'type', 'X-Missing' => 'none',
    'User-Agent' => 'agent', 'Content-Type' => 'media', traceparent => 'trace' } });

is_deeply(lines(deliver($hook, type => 'paid', private => 'x'), 'X.*|private|User-Agent|Content-Type'),
          [ 'Content-Type: application/json', 'User-Agent: ngx_queues', 'X-Event: paid', 'X-Topic: paid',
            'X_Tenant: fixed' ], 'listed attributes become headers, unless a custom header has the name');
is_deeply(lines(deliver($hook, agent => 'Acme', media => 'text/xml', trace => 't',
                        traceparent => '00-' . '1' x 32 . '-' . '1' x 16 . '-01'),
                'User-Agent|Content-Type|traceparent'),
          [ 'Content-Type: text/xml', 'User-Agent: Acme', 'traceparent: t' ], 'they replace default headers');

my $sqs = NgxQueues::Sqs->new($site->server);

$sqs->call(SendMessage => QueueUrl => $hook->queue->name, MessageBody => 'x', MessageAttributes =>
           { type => { DataType => 'String', StringValue => 'v' x $_ } }) for 32_000, 200_000;

is(length(($hook->wait(3))[2]{headers}{'x-topic'}), 32_000, 'a long attribute from SQS is sent');
ok((wait_for { $hook->last_error eq 'refused' }), 'a longer one fails its delivery');
like($hook->status->{lastError}{message}, qr/exceed 64 KiB as headers/, '... with the cause');

is($hook->client->patch($hook->{at}, { target => { format => 'batch' } })->{json}{field},
   'target.format', 'the format cannot change while the field is set');
ok(!exists $hook->update(target => { format => 'batch', attributeHeaders => undef })->{target}{attributeHeaders},
   'null removes it');
ok($hook->done, '... and the failed message is delivered');

sub pick { return $_[ rand @_ ] }

sub random_value {
    my $size = pick(0, 1, 36, 127, 128, 129, 1023, 1024, int rand 1025, int rand 129);
    my $parts = pick([ 'a' .. 'f', 0 .. 9, qw/_ - :/ ], [ 'a', '.', '.1999999999.' ], [ map { chr } 32 .. 126 ],
                     [ '"', '\\', '\r\n', '%s', '%V', '$host' ],
                     [ map { chr } 0xa0, 0xff, 0x10a, 0x10d, 0x2028, 0x1f600 ]);
    my $control = rand() < 0.3 ? pick("\r\nInjected: 1", "\nwebhook-timestamp: 1", "\r\n\r\n", "\0",
                                      chr rand 32, chr(127 + rand 33)) : '';
    my ($value, $bytes) = ('', length encode_utf8($control));

    while (1) {
        my $part = pick(@$parts);

        last if ($bytes += length encode_utf8($part)) > $size;
        $value .= $part;
    }

    substr $value, rand(1 + length $value), 0, $control;

    return $value;
}

# Returns the header lines that a request should have, apart from the fixed ones.

sub expected {
    my ($target, $request, $mapping, $attributes) = @_;

    my ($message_id, $time) = @{ $request->{headers} }{qw/ezgh-message-id webhook-timestamp/};
    my $id = $attributes->{ $mapping->{'webhook-id'} };

    $id = $message_id if $id !~ /^[\w:-]{1,128}\z/a;
    $time = 'the present' if abs($time - $request->{time}) > 60;

    my $signatures = join ' ', map {
        'v1,' . encode_base64(hmac_sha256("$id.$time.$request->{body}", decode_base64url(s/^whsec_//r)), '')
    } $target->secrets;

    return (map { ("$_-id: $id", "$_-timestamp: $time", "$_-signature: $signatures") } qw/webhook svix/),
           map { "$_: " . encode_utf8($attributes->{ $mapping->{$_} }) }
           grep { $_ ne 'webhook-id' && $attributes->{ $mapping->{$_} } =~ /^\P{Cc}+\z/ } keys %$mapping;
}

sub normalized { return join "\n", sort map { s/: */:/r =~ s/ +\z//r } @_ }

my @names = map { $_ x pick(1, 128) } 'a' .. 'j';
my $fixed = qr/^(?:POST |Host:|Connection:|Accept-Encoding:|Content-(?:Length|Type):|User-Agent:|EZGH-)/;

for my $target ($site->subscribe(format => 'raw'), subscribe($site, 'app', format => 'raw', endpoint => $app)) {
    $target->rotate for 1 .. 3;

    for my $sources (1, 10) {
        my %mapping = map { $_ => $names[ rand $sources ] } 'webhook-id', map { $_ x 128 } 'A' .. 'O';
        my @events = map { +{ body => "$_", attributes => { map { $_ => random_value() } @names } } } 0 .. 79;
        my $before = $target->requests;

        $target->update(target => { attributeHeaders => \%mapping, signature => { name => 'svix' } });
        $target->send($_) for @events;

        my @requests = ($target->wait($before + @events))[ $before .. $before + $#events ];

        is_deeply([ map { normalized(grep { !/$fixed/ } split /\r\n/, $_->{head}) } @requests ],
                  [ map { normalized(expected($target, $_, \%mapping, $events[ $_->{body} ]{attributes})) }
                    @requests ],
                  $target->is('target')->{kind} . ": 16 headers from $sources random attributes");
    }
}

$site->finish;
done_testing;
