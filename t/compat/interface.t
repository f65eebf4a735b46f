#!/usr/bin/perl

# Programs keep working: everything that the release lets a program name still
# exists, and either queuectl works with either server.

use strict;
use warnings;

use File::Find 'find';
use List::Util 'uniq';
use Test::More;

use NgxQueues::Process 'slurp';
use NgxQueues::Release qw/release_dir differences/;

my $site = NgxQueues::Release->new;
my $release = $site->server;
my $current = $site->current;

sub still_there {
    my ($what, $old, $new) = @_;
    my %exists = map { $_ => 1 } @$new;

    die "the release seems to have no $what\n" if !@$old;

    return is(join(' ', grep { !$exists{$_} } uniq @$old), '', $what);
}

sub source {
    my ($top) = @_;
    my $text = slurp("$top/ngx_queues_module.c");

    find(sub { $text .= slurp($_) if /\.[ch]\z/ }, "$top/src");

    return $text;
}

my @sources = map { source($_) } release_dir(), $NgxQueues::Process::top;
my %declarations = (
    'directives and variables' => qr/\{ ngx_string\("(queues_\w+)"\)/,
    'error codes' => qr/\{ ([45]\d\d, ngx_string\("\w+"\))/,
);

for my $what (sort keys %declarations) {
    still_there($what, map { [/$declarations{$what}/g] } @sources);
}

still_there('make targets',
            map { [ slurp("$_/Makefile") =~ /^([a-z][a-z-]*):(?: |$)/mg ] }
                release_dir(), $NgxQueues::Process::top);

# Each route, for a resource that does not exist, with a body that is not valid

my @routes = $sources[0] =~ m{\{ NGX_HTTP_([A-Z]+),\s+ngx_string\(([^)]+)\)}g;
my %prefixes = $sources[0] =~ m{#define (\w+)[\s\\]+("/.*")}g;

cmp_ok(@routes / 2, '>', 80, 'the routes are found');

while (my ($method, $path) = splice @routes, 0, 2) {
    $path =~ s{NGX_\w+}{$prefixes{$&} // die "no prefix $&\n"}ge;
    $path =~ tr/" \n//d;
    $path =~ s/\{\w+\}/missing/g;

    my @responses = map {
        +{ %{ $_->client->request($method, $path, $method =~ /^P/ ? [] : undef) }
           {qw/status json/} }
    } $release, $current;

    delete $_->{json} for $path eq '/metrics' ? @responses : ();
    is_deeply([differences(@responses, qr/^(?:message|error|requestId|timestamp)$/)],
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

my @script = split /\n/, <<'END';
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
                  | ^(?:queue|subscription)$/x;

for my $pairing ([$current, 'release'], [$current, 'current'], [$release, 'current']) {
    is_deeply([differences($expected, run_script(@$pairing), $volatile)], [],
              "--json of the $pairing->[1] queuectl with the "
              . ($pairing->[0] == $current ? 'current' : 'released') . ' server');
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
