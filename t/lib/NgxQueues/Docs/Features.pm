package NgxQueues::Docs::Features;

# How the examples are run in the pages about jobs, webhooks, replies and gates.
# NgxQueues::Docs describes the three tables.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process 'slurp';

our @EXPORT_OK = qw/shell_setup inbox_conf/;

my $top = $NgxQueues::Process::top;

# NgxQueues::Docs::Guides follows these pages.

my @followed = (
    'README.md', 'docs/quickstart.md',
    (map { "docs/guides/$_.md" } qw/queues webhooks enqueue providers/),
    map { "docs/jobs/$_.md" }
        qw/worker retries dead-letters scheduling keys duplicates tenants ordering results/,
);

my @elsewhere = (
    (map { ([$_, 'sh', qr/./, 't/docs/run.t'], [$_, 'json', qr/./, 't/docs/run.t']) }
         @followed),
    ['docs/jobs/worker.md', 'python', qr/./, 't/docs/run.t'],
    (map { ["docs/guides/$_.md", 'sh', qr/./, 't/docs/run.t'] } qw/replies gates/),
    ['docs/guides/customers.md', 'sh', qr/./, 't/docs/guides_customers.t'],
    (map { ['docs/guides/replay.md', $_, qr/./, 't/enqueue/providers_client.t'] }
         qw/sh nginx/),
    (map { ['docs/jobs/node.md', $_, qr/./, 't/docs/node.t'] } qw/sh js ts/),
    (map { ['docs/jobs/ordering.md', $_, qr/./, 't/docs/flows.t'] } qw/js python/),
    (map { ['docs/jobs/django.md', $_, qr/./, 't/docs/django.t'] } qw/sh python/),
    (map { ['docs/jobs/python.md', $_, qr/./, 't/docs/python.t'] } qw/sh python/),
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

# Returns the text of run/env, which defines $P, $R, api and take.

sub shell_setup { return slurp("$top/src/tools/env.sh") }

sub inbox_conf { return slurp("$top/docs/examples/inbox.conf") }

1;
