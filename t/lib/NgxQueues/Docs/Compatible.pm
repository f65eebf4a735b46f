package NgxQueues::Docs::Compatible;

# How the examples are run in the pages about SQS, Pub/Sub, Queen and the tools.
# NgxQueues::Docs describes the three tables.

use strict;
use warnings;

my @elsewhere = (
    ['docs/queuectl.md', 'sh', qr/./, 't/docs/cli_docs.t'],
    (map { ['docs/guides/sqs.md', $_, qr/./, 't/docs/guides_sqs.t'] } qw/sh python yaml/),
    (map { ['docs/jobs/frameworks.md', $_, qr/./, 't/docs/guides_frameworks.t'] } qw/php ruby yaml/),
    (map { ['docs/migrate.md', $_, qr/./, 't/docs/adoption.t'] } qw/sh python ruby js ts/),
    (map { ['docs/testing.md', $_, qr/./, 't/docs/adoption.t'] } qw/sh python/),
    ['docs/api/queen.md', 'json', qr/"leaseId"|"noop"|"type"|"lease_expires_at"/,
     't/docs/shapes.t'],
    ['docs/api/queen.md', 'json', qr/"leaseTime"|"pagination"|"next"|"ready"/,
     't/docs/shapes.t'],
    ['docs/api/pubsub.md', 'json', qr/"error"|"updateMask"|"ackId"|"noWrapper"/,
     't/docs/shapes.t'],
    ['docs/api/pubsub.md', 'http', qr/^POST/, 't/docs/shapes.t'],
    ['docs/api/pubsub.md', 'js', qr/^import /m, 't/pubsub/client.t'],
    ['docs/api/pubsub.md', 'js', qr/^const \[\{ messageIds/m, 't/docs/shapes.t'],
    (map { ["docs/guides/$_.md", 'hcl', qr/./, 't/docs/guides_terraform.t'] }
         qw/sqs pubsub/),
);

my %before = (
    'docs/api/sqs.md' => <<'END',
read -r AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY _ </etc/nginx/queues.sqs
AWS_ENDPOINT_URL_SQS=$URL
: >run/sqs.env
END
);

my %server = (
    'docs/api/sqs.md' => { http => 'queues_sqs_credentials /etc/nginx/queues.sqs;',
                           locations => 'location = / { queues_sqs_api acme/shop; }' },
);

sub rules { return { elsewhere => \@elsewhere, before => \%before, server => \%server } }

1;
