#!/usr/bin/perl

# Everything that queuectl reads, as editors and shells save it.

use strict;
use warnings;

use Encode 'encode';
use MIME::Base64 'decode_base64';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::TextForms qw/$BOM %SAVED %SPACED %UTF16/;

my $server = NgxQueues::Server->new(tls => 1, locations => '
    location / { queues_api; }
    location /v1/projects/ { queues_pubsub_api acme; }
    location /api/ { queues_queen_api acme/shop; }');
my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');
my $queue = NgxQueues::Queue->new($server, project => 'acme/shop', name => 'q');
my $pubsub = NgxQueues::Pubsub->new($server);
my $queen = NgxQueues::Queen->new($server);
my $file = $cli->dir . '/input';
my %unset = map { ("QUEUES_$_" => undef) } qw/URL KEY PROJECT/;
my ($url, $key) = ($server->url, $server->key);

$pubsub->topic('news');
$pubsub->sub('mine', 'news');

# each takes all stored bodies of the command's API

my %stored = (
    send => sub {
        my @messages = $queue->receive(maxMessages => 10) or return;
        $queue->ack(@messages);
        map { encode('UTF-8', $_->{body}) } @messages;
    },
    topics => sub {
        my @messages = $pubsub->pull('mine', 10) or return;
        $pubsub->ack('mine', @messages);
        map { decode_base64($_->{message}{data}) } @messages;
    },
    logs => sub {
        map { $_->{data} } $queen->messages('l', batch => 9, autoAck => 'true');
    },
);

sub run {
    my ($command, $input, %env) = @_;

    spurt($file, $input, 0600);

    return $cli->run({ stdin => $input, env => \%env }, split ' ', $command);
}

sub stores {
    my ($command, $input, $bodies, $name) = @_;

    return is_deeply(
        [run($command, $input)->{status}, $stored{ $command =~ s/ .*//r }->()],
        [0, @$bodies], "$command: $name");
}

my @lines = ('send q --lines', 'topics publish news --lines',
             'logs push l --lines --text');
my %json = (
    'send q --jsonl' => qq({"body":"a"}\n),
    'topics publish news --jsonl' => qq({"data":"YQ=="}\n),
    'logs push l --jsonl' => qq({"payload":"a"}\n),
    'logs push l --lines' => qq("a"\n),
);
my @settings = (
    ["queues get q --config $file",
     "endpoint = $url\nproject = acme/shop\nkey = $key\n", %unset],
    ["queues get q --key-file $file", "# staging key\n$key\n"],
    ["queues get q --cacert $file", slurp($server->ca),
     QUEUES_URL => 'https://127.0.0.1:' . $server->tls_port],
);
my %handles = (
    'ack -' => sub {
        $queue->send('a');
        ($queue->receive)[0]{receiptHandle};
    },
    'subs ack mine -' => sub {
        $cli->ok(qw/topics publish news a/);
        ($pubsub->pull('mine', 1))[0]{ackId};
    },
    'logs ack -' => sub {
        $queen->push('l', 1);
        $cli->ok(qw/logs pop l --json/)->{lines}[0];
    },
);

for my $command ('logs ack -', grep { /--jsonl/ } sort keys %json) {
    like(run($command, $_)->{err}, qr/one object per line is needed.*jq -c/,
         "$command explains an array or pretty-printed JSON")
        for qq([{"body":"a"}]\n), qq({\n  "body": "a"\n}\n), qq([\n  {}\n]\n);
}

like(run('logs push l --lines', qq({\n}\n))->{err}, qr/jq -c/,
     'and so does logs push --lines');

for my $name (sort keys %SAVED) {
    stores($_, $SAVED{$name}->("a\n b \n"), ['a', ' b '], $name) for @lines;
    stores("logs push l --file $file", $SAVED{$name}->(qq("a"\n)), ['a'],
           $name);
}

for my $name (sort(keys %SAVED), keys %SPACED) {
    my $form = $SAVED{$name} || $SPACED{$name};

    stores($_, $form->($json{$_}), ['a'], $name) for sort keys %json;
    is(run($_, $form->($handles{$_}->() . "\n"))->{status}, 0, "$_: $name")
        for sort keys %handles;

    for (@settings) {
        my ($command, $text, %env) = @$_;

        is(run($command, $form->($text), %env)->{status}, 0, "$command: $name");
    }

    run('config set project', $form->("o/p\n"));
    is(slurp($cli->home . '/.config/queuectl/config'), "project = o/p\n",
       "config set: $name");
    $cli->ok(qw/config unset project/);
}

for my $name (sort keys %UTF16) {
    for (@settings, map { [$_, "a\nb\n"] } @lines, sort(keys %json),
         sort(keys %handles), 'logs push l', 'config set key')
    {
        my ($command, $text, %env) = @$_;
        my $result = run($command, $UTF16{$name}->($text), %env);

        like("$result->{status} $result->{err}", qr/^[1-9].*UTF-16.*iconv/s,
             "$command: $name");
    }
}

like(run($lines[1], "a\nb\0\r\0\n\0")->{err}, qr/stdin:2: .*UTF-16/,
     'UTF-16 appended to UTF-8');
like(run($lines[1], "a\0b and some text\n")->{err}, qr/stdin:1: .*NUL.*--jsonl/s, 'a single NUL');
like(run($lines[0], "a\rb\r")->{err}, qr/lines end in CR/, 'CR line ends');
is_deeply([map { $_->() } values %stored], [], 'rejected input is not stored');

for (['send q', "$BOM a\r\n\r\n"],
     ['topics publish news', $UTF16{PowerShell}->("a\n")])
{
    stores(@$_, [$_->[1]], 'a whole body stays byte for byte');
}

is(run($settings[0][0],
       qq(endpoint = $url # test\nproject = "acme/shop"\nkey = '$key' # me\n),
       %unset)->{status}, 0, 'quotes and comments in the configuration');
like(run('queues list', '', QUEUES_PROJECT => '"acme/shop"')->{err}, qr/quotes/,
     'quotes in a variable');
is(run('queues get q', '', QUEUES_KEY => "$BOM$key\r", QUEUES_URL => "$url\r",
       QUEUES_PROJECT => "acme/shop\r")->{status}, 0, 'variables from a file');

$server->finish;

done_testing;
