#!/usr/bin/perl

# The gate API: defaults, ranges and permissions. gate_routes.t shows each operation.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Metrics;
use NgxQueues::Wait;

my %calls = (list => [ GET => '' ], get => [ GET => '/app' ], update => [ PATCH => '/app', {} ],
             pause => [ POST => '/app/resume' ]);
my %grants = ((map { $_ => "queues.gates.$_ o/p/*" } keys %calls),
              other => 'queues.gates.* o/p/a-first', project => '* o/q/*');

sub key { my ($name) = @_; return "qk_$name" . 'x' x 32 }

my $site = NgxQueues::Gates->new(
    http => 'queues_gate o/p/a-first max_concurrency=5 max_concurrency_per_group=2 max_waiting=9;',
    keys => [ map { sha256_hex(key($_)) . " $_ $grants{$_}" } sort keys %grants ]);
my $client = $site->node->client;
my $GATES = $NgxQueues::Gates::GATES;

wait_for { !$client->get("$GATES/a-first")->{json}{counts}{incomplete} };

my %app = (name => 'app', state => 'active', maxConcurrency => 100, maxConcurrencyPerGroup => 0,
           maxWaiting => 1000, counts => { running => 0, waiting => 0 }, problems => []);

is_deeply($client->get($GATES)->{json}, { gates => [
    { %app, name => 'a-first', maxConcurrency => 5, maxConcurrencyPerGroup => 2, maxWaiting => 9 },
    \%app ] }, 'the list, with the defaults');
is_deeply($site->api(PATCH => '', { maxConcurrency => 10_000, maxWaiting => undef })->{json},
          { %app, maxConcurrency => 10_000 }, 'a PATCH changes only what it names');

my $paused = $site->api(POST => '/pause')->{json};

# A pause of an idle gate begins a hold.

delete $paused->{counts}{incomplete};
$site->await_open;
$_ = $_->{code} for @{ $paused->{problems} };
is_deeply($paused, { %app, maxConcurrency => 10_000, state => 'paused', problems => ['paused'] },
          'a paused gate');
is($site->api(PATCH => '', { maxConcurrency => 100 })->{json}{state}, 'paused', 'a PATCH keeps it');
is_deeply($site->api(POST => '/resume')->{json}, \%app, "resume $_") for 1, 2;

for my $case ((map { [ PATCH => '', maxConcurrency => $_ ] } 10_001, 'a'),
              [ PATCH => '', maxConcurrencyPerGroup => -1 ], [ PATCH => '', maxWaiting => 0 ],
              [ PATCH => '', state => 'paused' ], [ POST => '/resume', durationSeconds => 1 ],
              map { [ POST => '/pause', durationSeconds => $_ ] } 0, 86_401)
{
    my ($method, $path, $field, $value) = @$case;
    my $response = $site->api($method, $path, { $field => $value });

    is("$response->{status} $response->{json}{field}", "400 $field", "$path $field=$value");
}

is_deeply($site->gate, \%app, 'rejected requests change nothing');

for my $name (sort keys %grants) {
    my $limited = $site->node->client(key => key($name));
    my @allowed = grep {
        my ($method, $path, $body) = @{ $calls{$_} };

        $limited->request($method, "$GATES$path", $body)->{status} != 403;
    } sort keys %calls;

    is("@allowed", $calls{$name} ? $name : $name eq 'other' ? 'list' : '', $grants{$name});
}

is_deeply([ map { $_->{name} } @{ $site->node->client(key => key('other'))->get($GATES)->{json}{gates} } ],
          ['a-first'], 'the list omits the gates that a credential may not list');

ok(wait_for(sub { @{ $client->get('/v1/organizations/-/projects')->{json}{projects} } }),
   'a project that has only gates is listed');

my $pending = $site->start('/');

$site->app->serve;
response($pending);
NgxQueues::Metrics::check_format(NgxQueues::Metrics->new($client, '/metrics')->scrape);

$site->finish;

done_testing;
