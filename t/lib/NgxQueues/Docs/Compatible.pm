package NgxQueues::Docs::Compatible;

# How the examples are run in the pages about SQS, Pub/Sub, Queen and the tools.
# NgxQueues::Docs describes the three tables.

use strict;
use warnings;

my @elsewhere = (
    ['docs/operate/queuectl.md', 'sh', qr/./, 't/docs/cli_docs.t'],
    ['docs/compatible/sqs.md', 'sh', qr{/etc/nginx}, 't/deb/deploy_first.t'],
    (map { ['docs/compatible/sqs.md', $_, qr/./, 't/docs/guides_sqs.t'] } qw/sh python yaml/),
    (map { ['docs/compatible/sqs.md', $_, qr/./, 't/interop/sqs.t'] } qw/java go/),
    (map { ['docs/jobs/frameworks.md', $_, qr/./, 't/docs/guides_frameworks.t'] } qw/php ruby yaml/),
    ['docs/jobs/migrate.md', 'sh', qr/pnpm install/, 't/interop/pnpm.t'],
    (map { ['docs/jobs/migrate.md', $_, qr/./, 't/docs/adoption.t'] } qw/sh python ruby js/),
    (map { ['docs/jobs/testing.md', $_, qr/./, 't/docs/adoption.t'] } qw/sh python/),
    ['docs/compatible/queen-differences.md', 'json', qr/"leaseId"|"noop"|"type"|"lease_expires_at"/,
     't/docs/shapes.t'],
    ['docs/compatible/queen-differences.md', 'json', qr/"leaseTime"|"pagination"|"next"|"ready"/,
     't/docs/shapes.t'],
    ['docs/compatible/pubsub-differences.md', 'json', qr/"error"|"updateMask"|"ackId"|"noWrapper"/,
     't/docs/shapes.t'],
    ['docs/compatible/pubsub-differences.md', 'http', qr/^POST/, 't/docs/shapes.t'],
    ['docs/compatible/pubsub-differences.md', 'js', qr/^import /m, 't/pubsub/client.t'],
    ['docs/compatible/pubsub-differences.md', 'js', qr/^const \[\{ messageIds/m, 't/docs/shapes.t'],
    (map { ['docs/compatible/pubsub-grpc.md', $_, qr/./, 't/interop/pubsub.t'] } qw/go properties/),
    (map { ["docs/compatible/$_.md", 'hcl', qr/./, 't/docs/guides_terraform.t'] }
         qw/sqs pubsub/),
);

my %before = (
    'docs/compatible/sqs-differences.md' => <<'END',
read -r AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY _ </etc/nginx/queues.sqs
AWS_ENDPOINT_URL_SQS=$URL
: >run/sqs.env
END
);

my %server = (
    'docs/compatible/sqs-differences.md' => { http => 'queues_sqs_credentials /etc/nginx/queues.sqs;',
                           locations => 'location = / { queues_sqs_api acme/shop; }' },
);

sub rules { return { elsewhere => \@elsewhere, before => \%before, server => \%server } }

1;
