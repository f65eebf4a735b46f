#!/usr/bin/perl

# Programs keep working: everything that the release lets a program name still
# exists, and its queuectl works with the current server.

use strict;
use warnings;

use File::Find 'find';
use List::Util 'uniq';
use JSON::PP ();
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Release qw/release_dir differences/;
use NgxQueues::Wait;

my $site = NgxQueues::Release->new(acl => 1, accept => 'no_aof',
    http => 'queues_gate acme/shop/app; queues_signature acme hmac header=X-Mac;');
my $release = $site->server;
my $current = $site->current;

sub still_there {
    my ($what, $old, $new) = @_;
    my %exists = map { $_ => 1 } @$new;

    die "the release seems to have no $what\n" if !@$old;

    return is(join(' ', grep { !$exists{$_} } uniq @$old), '', $what);
}

# Returns a C file after it has expanded the macros that it defines itself.

sub preprocessed {
    my ($text) = @_;
    my $file = temp_dir() . '/table.c';

    spurt($file, $text =~ s/^#include .*//mgr);
    system(split(' ', $ENV{CC} || 'cc'), qw/-E -P/, $file, '-o', "$file.i") == 0
        or die "cannot preprocess $file\n";

    return slurp("$file.i") =~ s/"\s+"//gr;
}

# Macros write the rows of some tables of routes, errors and metrics.

sub source {
    my ($top) = @_;
    my @files = slurp("$top/ngx_queues_module.c");

    find(sub { push @files, slurp($_) if /\.(?:[ch]|proto)\z/ }, "$top/src");

    return join '', @files, map { preprocessed($_) }
                            grep { /^#define \w+_(?:route|code|family)\(/m } @files;
}

my @sources = map { source($_) } release_dir(), $NgxQueues::Process::top;
my %declarations = (
    'directives and variables' => qr/\{ ngx_string\("(queues_\w+)"\)/,
    'error codes' => qr/\{ ([45]\d\d, ngx_string\("[\w.]+"\))/,
    'SQS actions' => qr/ngx_queues_sqs_action\("(\w+)"/,
    'gRPC methods' => qr/ rpc (\w+)\(/,
);

for my $what (sort keys %declarations) {
    still_there($what, map { [/$declarations{$what}/g] } @sources);
}

still_there('make targets',
            map { [ slurp("$_/Makefile") =~ /^([a-z][a-z-]*):(?: |$)/mg ] }
                release_dir(), $NgxQueues::Process::top);

# Each route, for a resource that does not exist, with a body that is not valid

my @routes = $sources[0]
    =~ m{\{ NGX_HTTP_([A-Z]+)(?:\|NGX_QUEUES\w+)?,\s+ngx_string\(([^)]+)\)}g;
my %prefixes = $sources[0] =~ m{#define (\w+)[\s\\]+("/.*")}g;

cmp_ok(@routes / 2, '>', 80, 'the routes are found');

while (my ($method, $path) = splice @routes, 0, 2) {
    $path =~ s{NGX_\w+}{$prefixes{$&} // die "no prefix $&\n"}ge;
    $path =~ tr/" \n//d;
    $path =~ s/\{\w+\}/missing/g;

    # A pop creates its log, which only the first delete would find.

    $release->client->delete($path) if $method eq 'DELETE';

    my @responses = map {
        +{ %{ $_->client->request($method, $path, $method =~ /^P/ ? [] : undef) }
           {qw/status json/} }
    } $release, $current;

    delete $_->{json} for $path eq '/metrics' ? @responses : ();

    # Other findings depend on the machine's load.

    @$_ = grep { $_->{check} eq 'no_maxmemory' } @$_
        for map { $_->{json}{findings} // () } $path =~ /diagnostics/ ? @responses : ();

    # These values were a false 0, and are null: see docs/upgrading.md.

    if ($path =~ m{^/api/v1/(?:resources/overview|status)\z}) {
        @$_{ keys %$_ } = () for $responses[0]{json}{throughput}, values %{ $responses[0]{json}{lag} };
    }

    # Queen's reports cover a period that ends now.

    my $period = $path =~ m{^/api/v1/} ? '|from|to' : '';

    is_deeply([differences(@responses, qr/^(?:message|fix|error|requestId|timestamp$period)$/)],
              [], "$method $path");
}

my @programs = map { $site->queuectl($current, $_) } qw/release current/;
my @commands = $programs[0]->ok('--help')->{out} =~ /^  ([a-z-]+(?: [a-z-]+)?)  /mg;

cmp_ok(scalar @commands, '>', 60, 'the commands are found');

for my $command (@commands) {
    still_there("flags of queuectl $command", map {
        [grep { defined } $_->ok(split(' ', $command), '--help')->{out}
         =~ /^ +(?:(-\w), |)(--[a-z-]+)/mg]
    } @programs);
}

# The same commands with each pairing. HANDLE is the last handle printed.

my $dir = temp_dir();

spurt("$dir/signing-secret", 'whsec_' . 'abcd' x 8, oct 600);
spurt("$dir/secret", 'the secret of a customer', oct 600);
spurt("$dir/schedules", '[{"name": "leap-day", "cron": "0 9 29 2 *"}]');
spurt("$dir/urgent-schedules", '[{"name": "leap-day", "cron": "0 9 29 2 *", "priority": 3}]');

wait_for {
    my $gate = $release->client->get('/v1/organizations/acme/projects/shop/gates/app');

    $gate->{status} == 200 && !$gate->{json}{counts}{incomplete};
};

my @script = split /\n(?! )/, <<"END";
queues create orders
queues update orders --visibility-timeout 10m
send orders hello
queues get orders
queues list
peek orders
receive orders
ack HANDLE
subscriptions create orders --url https://hooks.example.com/orders --paused
subscriptions list
queues delete orders --yes
topics create orders
topics subscribe orders billing
topics publish orders hello
snapshots create billing before
subs pull billing
subs ack billing HANDLE
subs list
topics list
snapshots delete before --yes
subs delete billing --yes
topics delete orders --yes
logs configure orders
logs push orders 42
logs pop orders --group billing --ack
logs get orders
logs messages orders
logs delete orders --yes
queues create dead
queues create jobs --dead-letter-queue dead --max-receive-count 5
queues update jobs --max-backlog 10 --deduplication-window 1h
send jobs hello --attribute source=shop --deduplication-id a
send jobs hello --attribute source=shop --deduplication-id a
send jobs later --delay 1d
peek jobs --state delayed
receive jobs --visibility-timeout 10m
dead-letter HANDLE --reason broken
messages search dead hello
messages reasons dead
messages export dead
messages retry dead --match hello
messages delete jobs --match later --state delayed --yes
receive jobs --visibility-timeout 10m
change-visibility HANDLE --visibility-timeout 0 --reason busy
drain jobs
queues list --counts
queues redrive dead
queues purge jobs --yes
subscriptions create jobs --url https://hooks.example.com/jobs --paused --retry 5s,5m --rate 9/1m
queues delete jobs --yes
queues delete dead --yes
queues create exports --fair-groups on --retry 10m,1h
queues update exports --max-in-flight-per-group 2
send exports january --group tenant-7
queues pause exports
queues resume exports
receive exports --visibility-timeout 20m
change-visibility HANDLE --visibility-timeout 0 --not-attempted
receive exports --visibility-timeout 20m
change-visibility HANDLE --visibility-timeout 0 --reason declined
peek exports --state waiting
messages run-now exports
subscriptions create exports --url https://hooks.example.com/exports --paused --format raw
queues delete exports --yes
queues create expired --retention 400d
queues create mail --retention 400d --rate 100/m --burst 5 --retry 1h
queues update mail --dead-letter-queue expired --max-receive-count 5 --on-expiry delete
send mail first --delay 365d --job-key renewal
send mail second --delay 365d --job-key renewal
send mail third --job-key renewal --if-exists keep
messages get mail --job-key renewal
messages delete mail --job-key renewal --yes
send mail welcome
receive mail --visibility-timeout 30m
peek mail --state running
change-visibility HANDLE --visibility-timeout 0 --reason bounced
peek mail --state retrying
messages reasons mail
subscriptions create expired --url https://hooks.example.com/expired --paused --retry 1m
    --pause-after 1d --signing-secret-file $dir/signing-secret
queues delete mail --yes
queues delete expired --yes
gates update app --max-concurrency 4 --max-concurrency-per-group 2 --max-waiting 10
gates pause app --for 1h
gates get app
gates resume app
gates list
queues create attempts
queues create videos --priorities on --finished-retention 1d --schedules-file $dir/schedules
send videos urgent --priority 9 --job-key clip
receive videos --visibility-timeout 40m
send videos again --job-key clip --if-exists keepUnfinished
change-visibility HANDLE --visibility-timeout 40m --progress 50
peek videos --state running
ack HANDLE
peek videos --state finished
subscriptions create videos --url https://hooks.example.com/videos --paused --format raw
    --attribute-header X-Event=type --signature acme --signature-secret-file $dir/secret
    --report-queue attempts
subscriptions update videos --no-attribute-headers --no-signature --no-report-queue
queues delete videos --yes
queues delete attempts --yes
queues create named --priorities on --finished-retention 1d --finished-bodies on
    --schedules-file $dir/urgent-schedules
send named 1042 --job-name welcome
receive named --visibility-timeout 50m
ack HANDLE
messages search named 1042 --state finished
queues run-schedule named leap-day
queues workers named
subscriptions create named --url https://hooks.example.com/named --paused --retry 1m
    --acknowledge-on 404
subscriptions update named --retry 2m
queues delete named --yes
queues create prefixed
queues send prefixed hello
queues peek prefixed
queues messages search prefixed hello
queues receive prefixed --visibility-timeout 1h
queues ack HANDLE
queues subscriptions create prefixed --url https://hooks.example.com/prefixed --paused
queues delete prefixed --yes
END

sub run_script {
    my ($node, $version) = @_;
    my $queuectl = $site->queuectl($node, $version);
    my (%output, $handle);

    for my $line (@script) {
        my $result = $queuectl->ok(split(' ', $line =~ s/HANDLE/$handle/r), '--json');

        $handle = $1 if $result->{out} =~ /"(?:receiptHandle|ackId)":"([^"]+)"/;
        $output{$line} = $result->{json};
    }

    return \%output;
}

my $expected = run_script($release, 'release');
my $volatile = qr/(?:^id|Ids?|_id|At|Time|andle|Secret|AgeSeconds|estMessage|Timestamp)$
                  | ^(?:queue|subscription|pausedUntil|runMilliseconds|ezgh\.deadLetterSourceQueue)$/x;

# The wording of a problem can change, and counts are incomplete for only 1.5 seconds after a pause.

for my $gate (map { @{ $expected->{$_} } } grep { /^gates / } @script) {
    delete $_->{message} for @{ $gate->{problems} // [] };
    delete $gate->{counts}{incomplete} if $gate->{counts};
}

# The release warns that push deliveries ignore the queue's retry policy, which they now follow.

delete $expected->{$_}[0]{warning} for grep { /^subscriptions create exports / } @script;

for my $version (qw/release current/) {
    is_deeply([differences($expected, run_script($current, $version), $volatile)], [],
              "--json of the $version queuectl with the current server");
}

$programs[0]->ok(split ' ') for grep { / (?:create|subscribe|push|pop) / } @script;

for my $path (qw{/prometheus /metrics/prometheus}) {
    still_there("metrics and labels of $path", map {
        [map { s/="[^"]*"//gr }
         $_->client->get($path)->{body} =~ /^(# TYPE .*|\w+(?:\{.*\})?)/mg]
    } $release, $current);
}

$current->finish;
$site->finish;

done_testing;
