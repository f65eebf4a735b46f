#!/usr/bin/perl

# In the raw format, the status decides, however the response's body ends.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Process qw/free_port slurp spawn stop/;
use NgxQueues::Push;
use NgxQueues::Wait;

my %endings = (
    'no close_notify' => { http10 => 1, end => 'fin' },
    'no last chunk' => { chunked => [], last => 0, end => 'hang' },
    'a short body, then silence' => { length => 100, end => 'hang' },
    'a short body, then the end' => { length => 100, end => 'close' },

    # proxy_pass parses nothing until it has as many bytes as a last chunk.
    'an invalid chunk' =>
        { raw_head => "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
          body => 'not a chunk' },
    'invalid gzip' => { headers => ['Content-Encoding' => 'gzip'] },
);
my $app = NgxQueues::Endpoint->new(plain => 1);
my $proxy = 'proxy_http_version 1.1; proxy_pass http://127.0.0.1:' . $app->port . ';';
my $p = NgxQueues::Push->new(server => targets(map { ("app$_" => $proxy) } 1 .. keys %endings));
my (%hooks, $locations);

for my $ending (sort keys %endings) {
    $hooks{"URL, $ending"} = $p->subscribe(format => 'raw', timeoutSeconds => 5);
    $hooks{"location, $ending"} = subscribe($p, 'app' . ++$locations, format => 'raw',
        endpoint => $app, timeoutSeconds => 3);

    for my $hook (@hooks{"URL, $ending", "location, $ending"}) {
        $hook->on({ body => 'ok', %{ $endings{$ending} } });
        $hook->send('x');
    }
}

my $gone = $p->subscribe(format => 'raw', timeoutSeconds => 3,
    retryPolicy => { delaysSeconds => [1], pauseOn => [410] });

$gone->on({ status => 410, body => 'gone', length => 100, end => 'hang' });
$gone->send('x');

for my $name (sort keys %hooks) {
    my $hook = $hooks{$name};

    ok($hook->done(30), "$name: acknowledged");
    is($hook->requests . $hook->last_error, '1', "$name: once, without an error");
}

ok((wait_for { $gone->get->{state} eq 'paused' && $gone->last_error } 30),
   'pauseOn applies if the body times out');
is($gone->last_error, 'http 410', '... and the status is recorded');

like($p->server->error_log, qr/upstream sent invalid chunked response/,
     'the invalid chunk has ended its response');

my $unended = qr/returned 200, but did not end the response within "timeoutSeconds" \([35]\)/;
my @warned = $p->server->error_log =~ /\[warn\].* subscription "(\w+)" of "\S+": its endpoint $unended/g;

is(scalar @warned, 1, 'four responses that never end cause one warning');
like(join('', grep { $hooks{$_}->is('subscription') eq $warned[0] } keys %hooks),
     qr/no last chunk|silence/, '... which names one of their subscriptions');

my $headless = $p->subscribe(format => 'raw');

$headless->on({ cut => 20, end => 'close' });
$headless->send('x');
is(outcome($headless), 'connection', 'incomplete headers acknowledge nothing');

# Python's server sends no length, and closes without close_notify.

my $port = free_port();
my $files = $p->tls->files('*.example.com');
my $log = $p->server->dir . '/python.log';
my $python = spawn({ out => $log }, 'python3', '-u', '-c', <<'END',
import http.server, ssl, sys

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        print("got", self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200)
        self.end_headers()

context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2], sys.argv[3])
server = http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
print("ready")
server.serve_forever()
END
    $port, @$files{qw/certificate key/});

wait_for { -e $log && slurp($log) =~ /ready/ } 30 or die "Python did not start\n";

my $minimal = $p->subscribe(format => 'raw', port => $port);

$minimal->send('event');
ok($minimal->done(30), 'http.server: acknowledged');
is(scalar(() = slurp($log) =~ /got b'event'/g), 1, 'http.server: delivered once');
stop($python, 'TERM');

$p->finish(allow => [qr/upstream prematurely closed|upstream sent invalid chunked/,
                     qr/returned 410, which is in "pauseOn"/]);

done_testing;
