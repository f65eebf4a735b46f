#!/usr/bin/perl

# An update that shortens a retention asks like a purge, unless it removes nothing.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Clock;
use NgxQueues::Queen;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(
    redis => { clock => NgxQueues::Clock->new(stopped_at => time) },
    keys => [sha256_hex('updater') . ' updater queues.update,pubsub.topics.update,pubsub.subscriptions.update,queen.use.configure *'],
    locations => <<'END');
location /             { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location /api/v1/      { queues_queen_api o/p; }
location /unread/      { if ($request_method = GET) { return 503; } proxy_pass http://127.0.0.1:%%PORT%%/; }
END
my $cli = NgxQueues::Cli->new(server => $server);

sub queue { my ($name) = @_; return $cli->run(qw/queues get --json/, $name)->{json}[0] }
sub prepare { my (@lines) = @_; $cli->ok(split ' ') for @lines; return }

sub answer {
    my ($reply, $line, %options) = @_;

    return join ' ', $cli->terminal({ stdin => $reply && "$reply\n", %options }, split ' ', $line);
}

sub script { my ($line) = @_; return join ' ', @{ $cli->run(split ' ', $line) }{qw/status err/} }
sub needs_no_yes { my (@lines) = @_; is(script($_), '0 ', "$_ needs no --yes") for @lines; return }

sub needs_yes {
    my ($line, $loss) = @_;
    my ($group, undef, $name) = split ' ', $line;
    my $settings = sub { $cli->ok($group, 'get', $name, '--json')->{json}[0] };
    my $before = $settings->();

    like(script("$line --quiet"), qr/\A2 .*warning: .*$loss.*pass --yes/s, "$line needs --yes");

    return is_deeply($settings->(), $before, 'and changes nothing without it');
}

subtest 'a queue' => sub {
    prepare("queues create $_", "send $_ x") for qw/asked forced script/;
    prepare('queues create empty');
    $server->redis->advance(7200);

    like(answer('n', 'queues update asked --retention 90'),
         qr{^1 .*oldest message in asked is 2h old.*older than 1m30s.*asked in o/p\? \[y/N\]}s, 'a terminal asks');
    is(queue('asked')->{counts}{visible}, 1, 'no keeps the message');
    like(answer('n', 'queues update asked --retention 90', env => { QUEUES_KEY => 'updater' }),
         qr{^1 .*cannot read the age.*\[y/N\]}s, 'also if the key may not read the queue');
    like(answer('n', 'queues update asked --retention 90', redirect => '2>/dev/null'), qr/^1 /, 'or stderr is no terminal');
    like(answer('', "queues update asked $_"), qr/^0 (?!.*warning)/s, "$_ does not ask")
        for '--retention 7201', '--delay 1';
    like(answer('', 'queues update typo --retention 90'), qr/^3 (?!.*warning)/s, 'nor does a missing queue');
    like(script('queues update script --retention 90 --retries 0 -e ' . $server->url . '/unread'), qr/^5 (?!.*--yes)/s,
         'a failed read fails the update');

    needs_yes("queues update script --retention $_", 'is 2h old') for 400, 7200;
    needs_no_yes('queues update empty --retention 60', 'queues update script --retention 3h');

    like(answer('y', 'queues update asked --retention 90'), qr/^0 /, 'yes');
    like(answer('', 'queues update forced --retention 90 --yes'), qr{^0 (?!.*y/N)}s, '--yes');
    like(script('queues update script --retention 90 --yes'), qr/^0 /, 'in a script');
    is(queue($_)->{counts}{visible}, 0, "$_ is changed") for qw/asked forced script/;
};

subtest 'delayed messages' => sub {
    prepare('queues create soon', 'send soon x --delay 15m');

    needs_yes("queues update soon --retention $_", 'expire before they are due') for 60, 900;
    needs_no_yes('queues update soon --retention 901');

    # A scheduled message expires by its send time, although its age starts later.
    prepare('queues create later', 'send later x --delay 3h');
    $server->redis->advance(3 * 3600 + 60);
    prepare('receive later --visibility-timeout 1h');

    needs_yes('queues update later --retention 2h', 'is 3h1m old');

    prepare('queues update later --retention 1d', 'queues create source --dead-letter-queue later --max-receive-count 1');
    like($cli->ok(qw/queues get source/)->{out}, qr/1 in later, the oldest expires in 20h59m;/,
         'the next expiry of a dead-letter queue also counts from the send');
};

subtest 'a Pub/Sub subscription' => sub {
    prepare('topics create news', 'topics subscribe news reader', 'topics publish news x',
            'topics subscribe news replayer --retain-acked on',
            'topics create kept --retention 10d', 'topics subscribe kept covered --retain-acked on',
            'topics subscribe kept longer --retention 20d', 'topics publish kept x',
            'topics create brief --retention 3h', 'topics subscribe brief partly', 'topics publish brief x');
    $server->redis->advance(7200);

    like(answer('n', 'subs update reader --retention 1h'), qr{^1 .*is 2h old.*\[y/N\]}s, 'a terminal asks');
    needs_yes('subs update reader --retention 1h', 'is 2h old');
    needs_yes('subs update replayer --retention 1h', 'acknowledged messages that are older than 1h');
    needs_yes('subs update replayer --retain-acked off', 'all acknowledged messages\.');
    needs_no_yes('subs update reader --retention 3h --retain-acked off', 'subs update replayer --retention 8d');

    # The topic's retention keeps these messages.
    needs_no_yes('subs update covered --retention 1h --retain-acked off', 'subs update longer --retention 1h',
                 'subs update partly --retention 1h');

    like(script('subs update reader --retention 1h --yes'), qr/^0 /, '--yes');
    like($cli->ok(qw/subs get reader/)->{out}, qr/^Retention +1h$/m, 'applies it');
};

subtest 'a topic' => sub {
    needs_yes('topics update kept --retention 1h', 'older than 1h');
    needs_yes('topics update kept --no-retention', 'all messages retained by the topic\.');
    needs_no_yes(map { "topics update $_" } 'kept --retention 10d', 'kept --label a=b', 'news --no-retention',
                 'news --retention 1h');
    like($cli->ok(qw/topics update kept --retention 1h --yes/)->{out}, qr/^Retention +1h$/m, '--yes');
};

subtest 'a log' => sub {
    prepare('logs push events 1', 'logs push events 1 --partition other');

    needs_yes("logs configure events $_ 1h", 'all messages that are older than 1h')
        for '--retention', '--max-wait-time', '--replace --retention';
    needs_yes('logs configure events --completed-retention 1h', 'all consumed messages that are older than 1h');

    like($cli->ok(qw/logs configure events --retention 1d --yes/)->{out}, qr/^Retention +1d$/m, '--yes');
    needs_yes('logs configure events --retention 23h', 'older than 23h');
    needs_no_yes(map { "logs configure $_" } 'events --retention 1d', 'events --replace --max-wait-time 1d',
                 'events --retention 2d --completed-retention 1d', 'events --lease-time 5', 'events --replace',
                 'new --retention 1h', 'new --retention 1m');

    my $queen = NgxQueues::Queen->new($server);

    $queen->configure('events', retentionSeconds => 60);
    needs_yes('logs configure events --retention 1h', 'older than 1h');

    $queen->post('configure', '{"queue":"events","options":{"maxWaitTimeSeconds":1e3}}');
    needs_no_yes('logs configure events --max-wait-time 1000');
    needs_yes('logs configure events --max-wait-time 999', 'older than 16m');
};

subtest 'a key that may not read the resource' => sub {
    for my $line ('queues update empty --retention 1d', 'queues update empty --finished-retention 1d',
                  'subs update reader --retention 1d', 'topics update kept --retention 1d',
                  'logs configure events --replace --retention 1d', 'logs configure events --max-wait-time 1d',
                  'logs configure events --retention 1d --completed-retention 0')
    {
        like(script("$line --key updater"), qr/^2 .*cannot read the age.*pass --yes/s, "$line needs --yes");
        like(script("$line --key updater --yes"), qr/^0 /, 'and works with it');
    }

    like(script('logs configure events --completed-retention 1h --key updater --yes'),
         qr/^[1-9] .*Pass both --retention and --completed-retention/s, 'one retention needs the other');
    like($cli->ok(qw/logs configure events --lease-time 5 --key updater/)->{out}, qr/^Retention +1d$/m,
         'other options of a log need no read');
    needs_no_yes('logs configure events --replace --key updater');
};

$server->finish(allow => [qr/expired unacknowledged/]);
done_testing;
