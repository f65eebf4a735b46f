package NgxQueues::Docs::Features;

# How the examples are run in the pages about jobs, webhooks and replies.
# NgxQueues::Docs describes the three tables.

use strict;
use warnings;

my @elsewhere = (
    (map { ([$_, 'sh', qr/./, 't/docs/run.t'], [$_, 'json', qr/./, 't/docs/run.t']) }
         qw{README.md docs/guides/queues.md docs/guides/webhooks.md}),
    ['docs/guides/replies.md', 'sh', qr/./, 't/docs/run.t'],
    ['README.md', 'nginx', qr/reply=/, 't/docs/run.t'],
    (map { ['docs/guides/enqueue.md', $_, qr/archive/, 't/enqueue/providers_client.t'] }
         qw/sh nginx/),
    (map { ['docs/guides/enqueue.md', $_, qr/./, 't/docs/run.t'] } qw/sh json/),
    ['docs/directives.md', 'nginx', qr/./, 't/docs/directives.t'],
    ['docs/api/queues.md', 'http', qr/^EZGH-Signature/m, 't/docs/shapes.t'],
    ['docs/api/queues.md', 'json', qr/"deliveryId"|"message_not_waiting"/,
     't/docs/shapes.t'],
    ['docs/api/queues.md', 'json', qr/"bodyLost"/, 't/docs/shapes.t'],
    ['docs/api/queues.md', 'json', qr/"stepSeconds"/, 't/queues/stored_history.t'],
    ['docs/api/queues.md', 'json', qr{text/csv}, 't/replies/pull.t'],
);

my %before = ();

my %server = ();

sub rules { return { elsewhere => \@elsewhere, before => \%before, server => \%server } }

1;
