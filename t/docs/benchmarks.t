#!/usr/bin/perl

# The figures in the README and in docs/reference/benchmarks.md are those of the results,
# rounded to two significant digits.

use strict;
use warnings;

use List::Util qw/max min uniq/;
use Test::More;

use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;
my ($summary) = slurp("$top/README.md") =~ /^## Performance\n(.*?)^## /ms;
my $results = slurp("$top/docs/reference/benchmark-results.md");
my $page = slurp("$top/docs/reference/benchmarks.md");

# A half rounds up, which sprintf alone does not guarantee.

sub rounded {
    my ($figure) = @_;

    my $value = sprintf '%.1e', ($figure =~ tr/,//dr) * (1 + 1e-9);
    my ($exponent) = $value =~ /e(.*)/;

    return sprintf('%.*f', max(0, 1 - $exponent), $value) =~ s/(?<=\d)(?=(?:\d{3})+$)/,/gr;
}

# One column of the rows whose name matches. The name is column 0.

sub column {
    my ($tables, $name, $column) = @_;

    my @cells = map { $_->[$column] } grep { $_->[0] =~ $name }
                map { [ split / \| / ] } $tables =~ /^\| ([^|]+ \| \d.*) \|$/mg;

    return @cells ? @cells : die "no row matches $name\n";
}

# The rows of a text's tables that have figures, without the header.

sub figure_rows {
    my ($text) = @_;

    return [ map { [ split / \| / ] } $text =~ /^\| ([^|]+ \| \d.*) \|$/mg ];
}

my ($packages) = $results =~ /^## The packages\n(.*?)^#/ms;
my ($node, $adapter, $python) = split /the module `|the Python package/, $packages;
my ($node_cpu) = split /^Memory:/m, $node;
my ($rabbitmq_cpu) = $page =~ /^\| CPU per message.*\n((?:\|.*\n)+)/m;
my ($webhook_cpu) = $page =~ /^\| CPU per delivered event.*\n((?:\|.*\n)+)/m;

# Our CPU time per webhook, divided by that of the peer that takes less

sub webhook_shares {
    my ($name) = @_;

    my ($own, $svix, $webhookx) = map { [ map { tr/,//dr } column($webhook_cpu, $name, $_) ] } 1, 3, 4;

    return map { $own->[$_] / min($svix->[$_], $webhookx->[$_]) } 0 .. $#$own;
}

# Our cell and NATS's in the first row with this name: "CPU (rate)"

sub broker_cells {
    my ($name) = @_;

    return map { (column($results, qr/^\Q$name\E$/, $_))[0] } 1, 2;
}

sub rate { return rounded((broker_cells(@_))[0] =~ /\((.*)\)/) }

sub nats_ratio {
    my ($own, $nats) = map { s/ .*//r } broker_cells(@_);

    return $own / $nats;
}

sub rabbitmq_ratios { return column($rabbitmq_cpu, $_[0], 3) }

sub readme_ratio {
    my ($ratio) = @_;

    return rounded($ratio) . ($ratio > 1 ? ' (we lose)' : '');
}

my ($nats_version) = $results =~ /NATS (\d+\.\d+)/;
my @node = column($node_cpu, qr/./, 1);
my @python = column($python, qr/./, 1);
my @webhooks = webhook_shares(qr/./);
my @small = rabbitmq_ratios(qr/^200 bytes/);
my @large = rabbitmq_ratios(qr/^10 KB|^GitHub/);
my @nats = map { nats_ratio($_) } map { ("Send $_", "Receive $_, then ack", "Ack and receive $_") } 1, 10;

my ($rabbitmq_version) = $page =~ /RabbitMQ (\d+\.\d+)/;
my ($readme_cpu, $readme_slow) = split /^\| With 4 ms per sync/m, $summary;

is_deeply(figure_rows($readme_cpu), [
    [ "Server ÷ RabbitMQ $rabbitmq_version, 200 bytes of JSON", readme_ratio(min @small) . ', in batches',
      readme_ratio(max @small) . ', with separate acks' ],
    [ "Server ÷ RabbitMQ $rabbitmq_version, about 10 KB of JSON", readme_ratio(min @large) . ', unbatched',
      readme_ratio(max @large) . ', in batches' ],
    [ "Server ÷ NATS JetStream $nats_version, one queue", readme_ratio(min @nats) . ', in batches',
      readme_ratio(max @nats) . ', with separate acks' ],
    [ 'Node.js package ÷ BullMQ', readme_ratio(min @node) . ', in batches',
      readme_ratio(max @node) . ', with one sequential sender' ],
    [ 'Python package ÷ Celery', readme_ratio(min @python), readme_ratio(max @python) ],
    [ 'Signed push ÷ Svix or WebhookX', readme_ratio(min @webhooks) . ', for a backlog',
      readme_ratio(max @webhooks) . ', for one event at a time' ],
], "the README's CPU times");

is_deeply([ (map { rabbitmq_ratios($_) } qr/^200.*batched/, qr/separate/, qr/webhooks$/, qr/^10 KB, /),
            (map { nats_ratio($_) } 'Ack and receive 10', 'Receive 1, then ack'),
            (map { column($node_cpu, $_, 1) } qr/batchSize/, qr/sequential/),
            map { webhook_shares($_) } qr/backlog/, qr/One event at/ ],
          [ min(@small), max(@small), min(@large), max(@large), min(@nats), max(@nats),
            min(@node), max(@node), min(@webhooks), max(@webhooks) ], 'they name the best and worst loads');

cmp_ok(scalar(() = $summary =~ s/^\|.*//mgr =~ /\S+/g), '<=', 70, 'little prose follows them');

# Our figure and the peers', from these columns of a table on the page. A latency is better if it is lower.

sub slow_row {
    my ($title, $table, $name, @columns) = @_;

    my ($row) = $page =~ /^\| $table.*?^(\| \Q$name\E \|[^\n]*)/ms or die "no row $name\n";
    my ($own, @peers) = map { tr/, //dr } (split /\|/, $row)[@columns];
    my $loses = $title =~ /ms/ ? $own > min(@peers) : $own < max(@peers);

    return [ $title, rounded($own) . ($loses ? ' (we lose)' : ''), (map { rounded($_) } @peers),
             @peers == 1 ? 'Not measured' : () ];
}

is_deeply(figure_rows($readme_slow), [
    slow_row('Messages per second: 256 senders, 200 bytes', 'One server', '256 senders, 200 bytes', 2 .. 4),
    slow_row('256 senders, 10 KB', 'One server', '256 senders, 10 KB', 2 .. 4),
    (map { slow_row("Three servers: $_ senders, 200 bytes", 'Three servers', "$_ senders, 200 bytes", 2, 3) } 16, 256),
    slow_row('Median ms for a lone message', 'One server', 'A lone message', 5 .. 7),
], "the README's slow disk");

is_deeply([ /accepts? (\S+) small .* or (\S+) in batches/ ], [ map { rate($_) } 'Send 1', 'Send 10' ], 'sends per second')
    for $summary, $page;

is_deeply([ $page =~ /they take (\S+) times/g ],
          [ map { rounded($_) } column($results, qr/^All CPU, minimal client/, 1) ], 'jobs without a package');

my @shares = map { 100 * $_ } @webhooks;

is_deeply([ $page =~ /Signed push takes (\d+)% to (\d+)%/ ], [ map { rounded($_) } min(@shares), max(@shares) ],
          'beside webhook servers');

# The lowest and highest ratio of each column

sub ranges {
    my ($tables, $name, @columns) = @_;

    return map {
        my @ratios = column($tables, $name, $_);

        join ' to ', map { rounded($_) } uniq min(@ratios), max(@ratios);
    } @columns;
}

is_deeply(figure_rows($page =~ /^## The packages\n(.*?)^#/ms), [
    [ 'Ten concurrent senders', ranges($node, qr/^Ten concurrent senders$/, 1, 3) ],
    [ 'Batches of 100', ranges($node, qr/batchSize: 100/, 1, 3) ],
    [ '100 jobs per second', ranges($node, qr/100 per second/, 1, 3) ],
    [ 'Uneven handlers', ranges($node, qr/^Handlers/, 1, 3) ],
    [ 'One sequential sender', ranges($node, qr/sequential/, 1, 3) ],
    [ 'Idle queues', ranges($node, qr/idle/, 1, 3) ],
    [ 'Ten concurrent senders', ranges($adapter, qr/^Ten/, 1, 3) ],
    [ 'With a `completed` listener', ranges($adapter, qr/listener$/, 1, 3) ],
    [ 'With that listener, 100 jobs per second', ranges($adapter, qr/100 per second/, 1, 3) ],
    [ 'Without keeping completed jobs', ranges($adapter, qr/^Without/, 1, 3) ],
    [ 'All loads', ranges($python, qr/./, 1, 3) ],
    [ 'Redis memory per waiting job', ranges($node, qr/bytes per waiting job/, 3) ],
    [ 'Median time from send to handler', ranges($node, qr/send to handler/, 3) ],
], "the tables of the packages' results");

my ($defaults) = slurp("$top/docs/examples/bullmq-switch/index.js") =~ /(settings\["\*"\] = .*)/
    or die "the switch has no defaults\n";

like(slurp("$top/t/bench/jobs.mjs"), qr/\Q$defaults/, "the module's rows have the switch's defaults");

done_testing;
