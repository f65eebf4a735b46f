#!/usr/bin/perl

# Event streams can release their slots, and the log names a request that keeps one.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(workers => 1, gate => 'max_concurrency=1', locations => <<'END');
proxy_buffering off;
location /release { queues_wait o/p/app event_streams=release; proxy_pass http://APP; }
location /hold    { queues_wait o/p/app event_streams=hold; proxy_pass http://APP; }
location /poll    { rewrite ^ /index.php last; }
location /brief   { queues_wait o/p/app timeout=200ms; proxy_pass http://APP; }
END
my $app = $site->app;

for my $case (
    [ 'GET /release', 'text/event-stream', 0 ],
    [ 'POST /release', 'Text/Event-Stream; charset=utf-8', 0 ],
    [ 'GET /release', 'text/event-stream ;a=b', 0 ],
    [ 'GET /release', 'text/event-streams', 1 ],
    [ 'GET /release', 'text/csv', 1 ],
    [ 'GET /hold', 'text/event-stream', 1 ],
    [ 'POST /hold', 'text/event-stream', 1 ],
    [ 'GET /default', 'text/event-stream', 0 ],
    [ 'GET /default', 'text/csv', 1 ],
    [ 'POST /default', 'text/event-stream', 1 ],
    [ 'PUT /default', 'text/event-stream', 1 ])
{
    my ($line, $type, $slots) = @$case;
    my $client = IO::Socket::INET->new('127.0.0.1:' . $site->node->port);

    print {$client} "$line HTTP/1.0\r\n\r\n";

    my $stream = $app->take->{socket};

    print {$stream} "HTTP/1.1 200 OK\r\nContent-Type: $type\r\n\r\nfirst\n";
    readline $client;
    is($site->metric('running_requests'), $slots, "$line, $type: $slots slots are held");
    print {$stream} "last\n";
    close $stream;
    like(join('', readline $client), qr/first\nlast\n\z/, 'the response is complete');
}

sub rejection {
    statuses($site->start('/brief')) == 503 or die "the request was not rejected\n";

    return ($site->node->error_log =~ /rejected the request: (.*?), client: /g)[-1];
}

my $poll = $site->start(qq{/poll/a%0Ab"\xff?token=secret});
my $running = $app->take;
my ($path, $seconds) = wait_for(sub { (rejection() =~ /; (".*)/)[0] })
                       =~ /^"(.*)" has held a slot for (\d+) s\z/;

is($path, '/poll/a%0Ab%22%FF', "a rejection names the client's path, escaped and without the query");
cmp_ok($seconds, '>=', 5, 'but not before 5 seconds');

my $problems = wait_for { rejection(); ($site->api(GET => '')->{body} =~ /(requests_rejected.*)/)[0] };

like($problems, qr/long polls.*queues_wait off/, 'the advice mentions long polls');
unlike($problems, qr{/poll}, 'but not the path');
like($site->api(POST => '/pause', {}) && $site->api(GET => '')->{body}, qr/Push deliveries continue/,
     'a pause says what it does not stop');

$app->respond($running);
response($poll);
$site->finish;

done_testing;
