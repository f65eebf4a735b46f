#!/usr/bin/perl

# A command fails if a Queen location serves another project than the one that is set,
# or a Pub/Sub location another organization.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(http => 'log_format method $request_method;', locations => <<'END');
access_log %%DIR%%/methods method;
location /             { queues_api; queues_auth off; }
location /v1/projects/ { queues_pubsub_api acme; queues_auth off; }
location /api/v1/      { queues_queen_api acme/shop; queues_auth off; }
location /hidden/      { proxy_pass http://127.0.0.1:%%PORT%%/; proxy_hide_header Queues-Scope; }
location = /closed/api/v1/ { return 444; }
location /closed/      { proxy_pass http://127.0.0.1:%%PORT%%/; }
location = /down/api/v1/ { return 502; }
location /down/        { proxy_pass http://127.0.0.1:%%PORT%%/; proxy_hide_header Queues-Api; }
location /busy/        { if (!-f %%DIR%%/ready) { return 503; } proxy_pass http://127.0.0.1:%%PORT%%/; }
END
my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');

sub run { my (@words) = @_; return join ' ', @{ $cli->run(@words) }{qw/status err/} }
sub methods { return slurp($server->dir . '/methods') }
sub question { my (@words) = @_; return ($cli->terminal({ stdin => "n\n" }, @words))[1] }

my %OTHER = (logs => 'acme/staging', map { $_ => 'globex/shop' } qw/topics subs snapshots/);
my @CONFIRMING = map { [split] } 'logs purge-dead orders', 'logs delete-group billing', 'logs delete orders',
    'subs seek billing --snapshot saved', 'snapshots delete saved', 'subs detach billing', 'subs delete billing',
    'topics delete orders';

for my $command (@CONFIRMING) {
    my $other = $OTHER{ $command->[0] };

    like(run(@$command, '--yes', -p => $other), qr{\A2 .*\Q$other\E.*acme/shop.*nothing was changed}, "@$command");
    like(question(@$command), qr{acme/shop[^\n]*\[y/N\]}, 'its question names the project');
}

like(run({ env => { QUEUES_KEY => undef } }, qw{logs delete orders --yes -p acme/staging}), qr/\A2 .*nothing was changed/,
     'also without a key');

my @OTHERS = map { [split] } 'logs push orders 1', 'logs pop orders --group billing', 'logs seek billing orders --to end',
    'logs configure orders --lease-time 1h', 'logs list', 'topics create orders', 'topics subscribe orders billing',
    'snapshots create billing saved', 'subs update billing --retention 1h', 'subs list';
my @DELETES = map { [$_, qw/delete orders --yes/] } qw/logs topics/;

for my $command (@OTHERS, @DELETES) {
    my $other = $OTHER{ $command->[0] };
    my $error = qr{is "\Q$other\E", but .* acme/shop, so nothing was changed\.\nPass --project acme/shop};

    $cli->ok(qw/config set project/, $other);

    like(run(@$command, -p => $other), qr/\A2 .*command line $error/, "@$command: a flag");
    like(run({ env => { QUEUES_PROJECT => $other, QUEUES_KEY => $_ } }, @$command), qr/\A2 .*QUEUES_PROJECT $error/,
         'a variable, with and without a key') for $server->key, undef;
    like(run({ env => { QUEUES_PROJECT => undef } }, @$command), qr/\A2 .*configuration file $error/, 'the configuration');
}

$cli->ok(qw/config unset project/);

like(run({ env => { QUEUES_PROJECT => 'no-slash' } }, qw/logs list/), qr/\A2 .*"no-slash"/, 'an invalid project is another one');

my %STAGING = (env => { QUEUES_PROJECT => 'acme/staging' });

for my $line ('logs delete orders --yes', 'logs push orders 1') {
    unlink $server->dir . '/ready';

    my $running = $cli->start(\%STAGING, split(' ', $line), -e => $server->url . '/busy');

    wait_for { $cli->err($running) =~ /retrying/ };
    spurt($server->dir . '/ready', '');
    is($cli->end($running)->{status}, 2, "$line behind a proxy that is busy at first");
}

like(run({ env => { QUEUES_PROJECT => 'acme/staging', QUEUES_KEY => $_ } }, qw/logs push orders 1/, -e => $server->url . '/down'),
     qr/\A5 .*returned 502/, 'a proxy that recovers only after the probe') for $server->key, undef;

unlike(methods(), qr/POST|PUT|PATCH|DELETE/, 'none has sent its request');

subtest 'a bulk command waits for a server that is down' => sub {
    $server->quit;

    my $running = $cli->start({ %STAGING, stdin => "1\n" }, qw/logs push orders --lines/);

    wait_for { $cli->err($running) =~ /cannot connect/ };
    $server->start;
    like($cli->end($running)->{err}, qr/nothing was changed/, 'and then compares the project');
};

like(run(@$_), qr/\A0 (?!.*warning)/s, "@$_ with the right project") for @OTHERS;
like(run(@$_, '--yes'), qr/\A0 (?!.*warning)/s, "@$_ with the right project") for @CONFIRMING;

like(run({ env => { QUEUES_PROJECT => 'acme/lab' } }, qw/topics create orders/), qr/\A0 \z/,
     'Pub/Sub serves every project of its organization');
like(run(\%STAGING, qw{logs push orders 1 -p acme/shop}), qr/\A0 \z/, 'a flag selects the project of the logs');

for my $key ($server->key, undef) {
    my %unset = (env => { QUEUES_PROJECT => undef, QUEUES_KEY => $key });

    like(run(\%unset, qw/logs push orders 1/), qr/\A0 \z/, 'logs need no project');
    like(($cli->terminal({ %unset, stdin => "n\n" }, qw/logs delete orders/))[1], qr{orders in acme/shop},
         'and a question names the real one');
}

subtest 'a proxy that hides the scope' => sub {
    my @command = (qw{logs delete orders -p acme/staging}, -e => $server->url . '/hidden');

    $cli->ok(qw/logs push orders 1/);
    like(question(@command), qr/orders in this endpoint's project/, 'the question claims no project');
    like(run(@command, '--yes'), qr/\A0 (?!.*warning)/s, 'the command runs');
};

$cli->ok(qw/logs push orders 1/);
like(run({ env => { QUEUES_KEY => undef } }, qw{logs delete orders --yes -p acme/shop --retries 0}, -e => $server->url . '/closed'),
     qr/\A0 /, 'without a key, so it does behind a proxy that serves only the paths of resources');

$server->finish;

done_testing;
