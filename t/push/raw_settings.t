# attributeHeaders, signature, reportQueueId and http:// URLs: their use and their errors.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_QUEUES ' . ($block->http_config // '') . <<'END');
queues_signature acme hmac header=Acme-Signature;
queues_signature svix svix;
queues_signature svix-text svix key=text;
queues_signature standard standard;
queues_signature provider standard key=text secret_file=$TEST_NGINX_SECRET_FILE;
END
    NgxQueues::Env::defaults($block);
});
no_shuffle();
no_root_location();

our $project = '/v1/organizations/o/projects/p';
our $raw = '"url":"https://hooks.example.com/","format":"raw"';

sub subscribe {
    my ($queue, $target, @fields) = @_;

    return "POST $project/subscriptions\n{"
           . join(',', qq("queueId":"$queue","state":"paused","target":{$target}), @fields) . '}';
}

sub invalid {
    my ($field, $rule) = @_;

    return qq(^(?=.*invalid_argument)(?=.*"field":"\Q$field\E").*$rule);
}

run_tests();

__DATA__

=== the queues
--- request eval
[ map { "POST $::project/queues\n{$_}" } '"name":"ordered","kind":"fifo"',
  map { qq("name":"$_") } qw/a b c d reports/ ]
--- error_code eval: [ (201) x 6 ]



=== the response has the settings, but not the secret
--- request eval
::subscribe('a', $::raw . ',"attributeHeaders":{"X-Event":"type","webhook-id":"type"},'
                 . '"signature":{"name":"acme","secret":"s3cret"}', '"reportQueueId":"reports"')
--- error_code: 201
--- response_body_like: "attributeHeaders":\{"X-Event":"type","webhook-id":"type"\},"signature":\{"name":"acme"\}\}.*"reportQueueId":"[-0-9a-f]{36}"



=== settings that are not set are absent
--- request eval
::subscribe('b', '"url":"https://hooks.example.com/","attributeHeaders":{},"signature":null', '"reportQueueId":null')
--- error_code: 201
--- response_body_like: ^(?!.*(?:attributeHeaders|"signature"|reportQueueId))



=== each needs the format "raw"
--- request eval
[ ::subscribe('c', '"url":"https://a.example.com/","attributeHeaders":{"A":"a"}'),
  ::subscribe('c', '"url":"https://a.example.com/","signature":{"name":"svix"}'),
  ::subscribe('c', '"url":"https://a.example.com/"', '"reportQueueId":"reports"') ]
--- error_code eval: [ (400) x 3 ]
--- response_body_like eval
[ map { ::invalid($_, 'needs .*raw') } qw/target.attributeHeaders target.signature reportQueueId/ ]



=== a delivery's own headers cannot come from attributes
--- request eval
[ map { ::subscribe('c', qq($::raw,"attributeHeaders":{"$_":"a"})) }
  qw/Host Content_Length Content_Type Content-Encoding webhook-timestamp Webhook-Signature
     EZGH-Signature ezgh_message_id EZGH-Sent-At EZGH-Receive-Count EZGH-Delivery-Id/ ]
--- error_code eval: [ (400) x 11 ]
--- response_body_like eval
[ ('target.attributeHeaders.* is reserved') x 11 ]



=== other invalid attributeHeaders
--- request eval
[ map { ::subscribe('c', qq($::raw,"attributeHeaders":$_)) }
  '[]', '{"A b":"a"}', '{' . CORE::join(',', map { qq("H$_":"a") } 1 .. 17) . '}', '{"A-b":"a","a_B":"b"}',
  '{"A":1}', '{"A":"EZGH.key"}', '{"A":"a b"}', '{"A":"' . 'a' x 129 . '"}' ]
--- error_code eval: [ (400) x 8 ]
--- response_body_like eval
[ (map { ::invalid('target.attributeHeaders', $_) } 'an object', 'names of 1 to 128', 'at most 16'),
  ::invalid('target.attributeHeaders.a_B', 'only once'),
  map { ::invalid('target.attributeHeaders.A', $_) } 'string', ('an attribute name') x 3 ]



=== a signature must be one for sending
--- request eval
[ map { ::subscribe('c', qq($::raw,"signature":{$_"secret":"x"})) } '', '"name":"none",', '"name":"provider",' ]
--- error_code eval: [ (400) x 3 ]
--- response_body_like eval
[ (::invalid('target.signature.name', 'has no secret_file')) x 3 ]



=== invalid secrets
--- request eval
[ map { ::subscribe('c', qq($::raw,"signature":{"name":$_})) }
  '"acme"', '"standard"', '"svix-text"', '"acme","secret":""', '"acme","secret":"a\n"',
  '"acme","secret":"' . 'a' x 257 . '"', '"standard","secret":"not base64"' ]
--- error_code eval: [ (400) x 7 ]
--- response_body_like eval
[ map { ::invalid('target.signature.secret', $_) }
  ('is required') x 3, 'non-empty', 'line breaks', '256 bytes', 'key=text' ]



=== "partial" stands for an optional secret
--- request eval
[ "POST $::project/queues\n" . '{"name":"own-secret"}',
  map { ::subscribe('own-secret', qq($::raw,"signature":{"name":"svix","partial":true$_})) } '', ',"secret":"a2V5"' ]
--- error_code eval: [ 201, 400, 201 ]
--- response_body_like eval
[ 'own-secret', ::invalid('target.signature.secret', 'to keep it'), '"signature":\{"name":"svix","partial":true\}' ]



=== invalid report queues
--- request eval
[ map { ::subscribe('c', $::raw, qq("reportQueueId":$_)) } 1, '""', '"none"', '"ordered"', '"c"' ]
--- error_code eval: [ (400) x 5 ]
--- response_body_like eval
[ map { ::invalid('reportQueueId', $_) } ('id or name') x 2, 'existing', 'FIFO', 'own queue' ]



=== a send cannot forge a report
--- request eval
"POST $::project/queues/reports/messages\n" . '{"body":"x","attributes":{"ezgh.report":"qsb_x"}}'
--- error_code: 400



=== the error for http:// names the directive
--- request eval: ::subscribe('c', '"url":"http://hooks.example.com/"')
--- error_code: 400
--- response_body_like eval: ::invalid('target.url', 'queues_push_allow_http')



=== queues_push_allow_http leaves the other rules in place
--- http_config
queues_push_allow_http public 10.0.0.0/8; queues_push_allow_port 8080;
--- request eval
[ (map { ::subscribe('c', qq("url":"http://$_/")) }
   qw/a.example.com:443 a.internal app 10.0.0.1 localhost a.localhost a.example.com:80/),
  ::subscribe('d', '"url":"http://a.example.com:8080/"') ]
--- error_code eval: [ (400) x 6, 201, 201 ]
--- response_body_like eval
[ 'port 80 or', 'public DNS name', 'single label', 'not an IP address',
  ('must not point to localhost, unless nginx has queues_push_allow_localhost') x 2, ('"url":"http://a') x 2 ]



=== the prefix "svix" gets a warning
--- http_config
queues_push_header_prefix Svix; stop_after_the_warning;
--- request
GET /
--- must_die
--- error_log
use "queues_signature svix svix" and "target.signature" instead



=== queues_push_allow_http is no switch
--- http_config
queues_push_allow_http on;
--- request
GET /
--- must_die
--- error_log
invalid "on" in "queues_push_allow_http": write "public", an address



=== a signature without secret_file= cannot verify
--- config
location / { queues_enqueue o/p/a verify=acme; }
--- request
GET /
--- must_die
--- error_log
"verify=acme" names a signature that is only for sending



=== nor sign the URL
--- http_config
queues_signature url hmac header=X "text={url}{body}";
--- request
GET /
--- must_die
--- error_log
only for sending, and cannot have {url}, {method} or "tolerance="



=== nor have a tolerance
--- http_config
queues_signature late svix tolerance=1m;
--- request
GET /
--- must_die
--- error_log
only for sending, and cannot have



=== both kinds of signature share their names
--- http_config
queues_signature provider svix;
--- request
GET /
--- must_die
--- error_log
is duplicate
