# An update mask that names a subfield changes only that subfield.

use strict;
use warnings;

use JSON::PP ();

use NgxQueues::Env;
use NgxQueues::Jwt;
use Test::Nginx::Socket;

my $json = JSON::PP->new->canonical->ascii;
my $signer = NgxQueues::Jwt->rsa;

our @kinds = qw/topic subscription snapshot/;

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_QUEUES '
        . 'queues_push off; queues_oidc_issuer https://queues.example.com; '
        . 'queues_oidc_key ' . $signer->private . ';');
    $block->set_value(config => 'location /v1/ { queues_pubsub_api o; queues_auth off; }');
    $block->set_value(more_headers => 'Content-Type: application/json');
});

sub patch {
    my ($kind, $mask, $fields, $query) = @_;

    return "PATCH /v1/projects/p/${kind}s/abc" . ($query ? "?$query\n" : "\n")
           . $json->encode({ $kind => $fields // {}, updateMask => $mask });
}

sub labels {
    my ($mask, %labels) = @_;

    return map { patch($_, $mask, { labels => \%labels }) } @kinds;
}

sub push_config {
    my ($path, %fields) = @_;

    return patch(subscription => join('.', 'pushConfig', $path || ()),
                 { pushConfig => \%fields });
}

sub pushes {
    my ($members) = @_;

    return quotemeta '"pushConfig":{"pushEndpoint":"https://example.com/"'
                     . ($members && ",$members") . '},"ack';
}

no_shuffle();
plan 'no_plan';
run_tests();

__DATA__

=== create the resources
--- request eval
my $labels = '"labels": {"team": "a", "env": "prod", "empty": ""}';

["PUT /v1/projects/p/topics/abc\n{$labels}",
 "PUT /v1/projects/p/subscriptions/abc\n"
 . qq({$labels, "topic": "projects/p/topics/abc"}),
 "PUT /v1/projects/p/snapshots/abc\n"
 . qq({$labels, "subscription": "projects/p/subscriptions/abc"})]
--- response_body_like eval
[('"team":"a"') x 3]



=== one label is changed, added or removed; an absent one changes nothing
--- request eval
[::labels('labels.env', env => 'test', team => 'ignored', other => 'ignored'),
 ::labels('labels.a-b,labels.env', 'a-b' => ''),
 ::labels('labels.absent'),
 ::labels('labels.`a-b`,labels.empty,labels.empty')]
--- response_body_like eval
[map { (quotemeta qq("labels":{$_})) x 3 }
 '"team":"a","env":"test","empty":""', ('"team":"a","empty":"","a-b":""') x 2,
 '"team":"a"']



=== keys with underscores, as clients convert them to camelCase
--- request eval
[::labels('labels.cost_center', cost_center => 'a'),
 ::labels('labels.costCenter,labels.tier1', cost_center => 'b', tier_1 => 'c'),
 ::labels('labels.costCenter,labels.tier1')]
--- response_body_like eval
[map { (quotemeta qq("labels":{"team":"a",$_})) x 3 }
 '"cost_center":"a"', '"cost_center":"b","tier_1":"c"', '"tier_1":"c"']



=== invalid and ambiguous label paths
--- request eval
[(map { ::labels($_) } 'labels.Team', 'labels.team.x', 'labels.*', 'labels.``',
                       'labels.', CORE::join ',', map { "labels.k$_" } 0 .. 128),
 ::labels('labels.tier1', tier1 => 'x', tier_1 => 'x'),
 ::labels('labels.team', team_ => 'x'),
 ::labels(CORE::join(',', map { "labels.k$_" } 1 .. 63), map { ("k$_" => '') } 1 .. 63)]
--- error_code eval
[(400) x 27]
--- response_body_like eval
[map { ($_) x 3 } ('does not name a valid label key') x 4, 'is unknown',
 'more than 128 labels', ('can mean the label') x 2, 'at most 64 labels']



=== they changed nothing
--- request eval
[map { "GET /v1/projects/p/${_}s/abc" } @::kinds]
--- response_body_like eval
[(quotemeta '"labels":{"team":"a","tier_1":"c"}') x 3]



=== 64 labels can be exchanged for 64 others; the whole field overrides a key
--- request eval
[::labels('labels.k1,labels', map { ("k$_" => '') } 1 .. 64),
 ::labels(CORE::join(',', map { ("labels.n$_", "labels.k$_") } 1 .. 64),
          map { ("n$_" => '') } 1 .. 64),
 ::labels(CORE::join ',', map { "labels.n$_" } 1 .. 64)]
--- response_body_like eval
[map { ($_) x 3 } '"labels":\{("k\d+":"",?){64}\}',
 '"labels":\{("n\d+":"",?){64}\}', '^\{"name"(?!.*labels)']



=== non-ASCII labels
--- request eval
[::patch(topic => "labels.\x{e9}", { labels => { "\x{e9}" => "\x{2028}" } }),
 ::patch(topic => 'labels.a', { labels => { a => 'b' } }),
 ::patch(topic => "labels.\x{e9}")]
--- response_body_like eval
[map { quotemeta qq("labels":{$_}) } qq("\xc3\xa9":"\xe2\x80\xa8"),
 qq("\xc3\xa9":"\xe2\x80\xa8","a":"b"), '"a":"b"']



=== label paths in the query
--- request eval
[map { ::patch(topic => $_->[0], { labels => { c => 'd', e_f => 'g' } }, $_->[1]) }
 ['', 'updateMask=labels.c&updateMask=labels.e_f'],
 ['labels.eF,labels.c', 'updateMask=labels.c,labels.e_f'],
 ['labels.c', 'updateMask=labels.c,labels.a'],
 ['labels.c,labels.a', 'updateMask=labels.c'], ['labels', 'updateMask=labels.c']]
--- error_code eval
[200, 200, (400) x 3]
--- response_body_like eval
[(quotemeta '{"a":"b","c":"d","e_f":"g"}') x 2, ('differs from') x 3]



=== the parts of a token
--- request eval
[::push_config('', pushEndpoint => 'https://example.com/'),
 ::push_config('oidcToken.audience'),
 ::push_config('oidcToken.serviceAccountEmail',
     oidcToken => { serviceAccountEmail => 'a@b', audience => 'ignored' }),
 ::push_config('oidcToken.audience', oidcToken => { audience => 'x' }),
 ::push_config('oidc_token.service_account_email',
     oidcToken => { serviceAccountEmail => 'c@d' }),
 ::push_config('oidcToken.audience'),
 ::push_config('oidcToken.serviceAccountEmail'),
 ::push_config('oidcToken'),
 ::push_config('oidcToken.audience', oidcToken => { audience => 'x' })]
--- error_code eval
[(200) x 6, 400, 200, 400]
--- response_body_like eval
[(::pushes('')) x 2,
 (map { ::pushes(qq("oidcToken":{"serviceAccountEmail":$_})) }
  '"a@b"', '"a@b","audience":"x"', '"c@d","audience":"x"', '"c@d"'),
 'serviceAccountEmail.: it must have', ::pushes(''),
 'serviceAccountEmail.: it must have']



=== a path for one wrapper neither sets nor clears the other
--- request eval
[::push_config('noWrapper.writeMetadata', noWrapper => { writeMetadata => \1 }),
 ::push_config('pubsubWrapper'),
 ::push_config('noWrapper.writeMetadata'),
 ::push_config('noWrapper.writeMetadata', pubsubWrapper => {}),
 ::push_config('pubsubWrapper', pubsubWrapper => {}),
 ::push_config('noWrapper'),
 ::push_config('noWrapper.writeMetadata'),
 ::push_config('pubsubWrapper', noWrapper => {})]
--- response_body_like eval
[map { ::pushes($_) } ('"noWrapper":{"writeMetadata":true}') x 2,
 ('"noWrapper":{}') x 2, ('"pubsubWrapper":{}') x 3, '']



=== the push attribute
--- request eval
[::push_config('attributes.x-goog-version', attributes => { 'x-goog-version' => 'v1' }),
 ::push_config('attributes.x-goog-version')]
--- response_body_like eval
[::pushes('"attributes":{"x-goog-version":"v1"}'), ::pushes('')]



=== the parts of a duration
--- request eval
[map {
    my ($kind, $path) = @$_;
    my ($field, $member) = split /[.]/, $path;

    map { ::patch($kind, "$path$_->[0]",
                  { $field => $member ? { $member => $_->[1] } : $_->[1] }) }
        ['', "$_->[2].250s"], ['.seconds', ($_->[2] + 1) . '.750s'],
        ['.nanos', ($_->[2] + 2) . '.500s']
} [topic => 'messageRetentionDuration', 700],
  [subscription => 'messageRetentionDuration', 800],
  [subscription => 'expirationPolicy.ttl', 90000],
  [subscription => 'retryPolicy.minimumBackoff', 10],
  [subscription => 'retryPolicy.maximumBackoff', 20]]
--- response_body_like eval
[map { (qq("$_.250s"), map { (qq("$_.250s"), qq("$_.500s")) } $_ + 1) }
 700, 800, 90000, 10, 20]



=== the combined duration must be in range
--- request eval
[map { ::patch($_, 'messageRetentionDuration.seconds',
               { messageRetentionDuration => '2678400s' }) }
 qw/topic subscription/]
--- error_code eval
[400, 400]
--- response_body_like eval
[('from 600s to 2678400s') x 2]



=== clearing a subfield does not create its parent
--- request eval
[map { ::patch(subscription => $_) } 'retryPolicy', 'retryPolicy.minimumBackoff',
 'retryPolicy.maximumBackoff.seconds', 'deadLetterPolicy.maxDeliveryAttempts']
--- response_body_like eval
[('^\{"name"(?!.*(retry|deadLetter)Policy)') x 4]



=== unknown subfields
--- request eval
[::patch(topic => 'messageRetentionDuration.x'),
 map { ::patch(subscription => "$_.x") }
 qw/messageRetentionDuration messageRetentionDuration.seconds expirationPolicy
    expirationPolicy.ttl retryPolicy retryPolicy.minimumBackoff deadLetterPolicy
    pushConfig pushConfig.attributes pushConfig.oidcToken
    pushConfig.oidcToken.audience pushConfig.noWrapper pushConfig.pubsubWrapper/]
--- error_code eval
[(400) x 14]
--- response_body_like eval
[('[.]x.. is unknown or cannot be updated') x 14]
