#!/usr/bin/perl

# No request that Schemathesis derives from openapi.yaml gets a 5xx, and every response
# matches the document. SCHEMATHESIS_EXAMPLES sets the random requests per operation.
#
# Requests contain random URLs. So the test restarts in a network namespace of its own,
# and the server makes no deliveries.

use strict;
use warnings;

use Test::More;

use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Process qw/slurp temp_dir/;
use NgxQueues::Seed 'seed';
use NgxQueues::Server;
use NgxQueues::Toolchains qw/python_env output_of/;
use NgxQueues::Wait;

enter_network_namespace(prepare => sub { python_env('t/interop/schemathesis') })
    or die "this test needs root or user namespaces\n";

my ($python) = @ARGV;
my @interfaces = slurp('/proc/net/dev') =~ /^ *(\S+):/mg;

die "the network namespace must have only lo, but has: @interfaces\n" if "@interfaces" ne 'lo';

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my $server = NgxQueues::Server->new(http => <<'END');
queues_push off;
queues_gate o/p/app;
queues_backlog o/files disk;
queues_backlog_path %%DIR%%/files min_free=0 keep=0;
END

# A node deletes folders only once it has checked the directory.

wait_for { $server->client->delete('/v1/backlog/forgotten/o/p/' . '0' x 16)->{status} == 200 } 120;

local @ENV{qw/QUEUES_URL QUEUES_KEY SEED STATUSES SCHEMATHESIS_HOOKS no_proxy/} =
    ($server->url, $server->key, seed(), "$dir/statuses", "$top/t/interop/schemathesis/hooks.py", '*');

my $output = output_of(
    'env', "--chdir=$dir", $python =~ s/python\z/schemathesis/r, 'run', "$top/docs/api/openapi.yaml",
    '--url', $server->url, '--header', 'Authorization: Bearer ' . $server->key, '--seed', seed(),
    '--max-examples', $ENV{SCHEMATHESIS_EXAMPLES} // 10,
    '--checks', join(',', 'not_a_server_error',
                     map { "${_}_conformance" } qw/status_code content_type response_headers response_schema/),
    qw/--generation-database none --suppress-health-check all --request-timeout 60 --no-shrink --no-color/);

unlike($output, qr/^wait status/m, 'Schemathesis finds no fault');
note($output);

my %succeeded = map { $_ => 1 } slurp("$dir/statuses") =~ /^(\w+) 2\d\d$/mg;
my ($paths) = slurp("$top/docs/api/openapi.yaml") =~ /^paths:\n(.*?)^\w/ms;

is(join(' ', grep { !$succeeded{$_} } $paths =~ /operationId: (\w+)/g), '', 'every operation also succeeded');

$server->finish;
done_testing;
