#!/usr/bin/perl

# A cache hit and a wait for the cache lock need no slot, and a background update
# needs one. This tests what ngx_queues_api_gates_cache.c assumes of nginx.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Wait;

my $EXPIRED = "X-Accel-Expires: \@1\r\n";

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', workers => 1, connections => 128,
    http2 => 1, http => <<'END', locations => <<'END');
upstream kept { server APP; keepalive 1; }
proxy_cache_path %%DIR%%/cache keys_zone=cache:1m;
proxy_cache cache;
proxy_cache_key $uri;
proxy_cache_valid 1h;
proxy_cache_bypass $arg_refresh;
proxy_cache_lock_age 5m;
proxy_cache_lock_timeout 5m;
add_header X-Cache $upstream_cache_status;
error_page 500 /sorry;
END
queues_wait o/p/app timeout=5m;
location = /sorry { return 500; }
location /plain { queues_wait off; proxy_pass http://APP; }
location /twice { proxy_pass http://APP; proxy_cache_min_uses 2; }
location /kept { queues_wait o/p/app; proxy_pass http://kept; proxy_http_version 1.1;
                 proxy_set_header Connection ""; }
location /locked { proxy_pass http://APP; proxy_cache_lock on; }
location /short { queues_wait o/p/app timeout=50ms; proxy_pass http://APP; proxy_cache_lock on; }
location /brief { queues_wait o/p/app timeout=50ms; proxy_pass http://APP; proxy_cache_key /expired;
                  proxy_cache_use_stale error updating; }
location /shared { queues_wait off; proxy_pass http://APP; proxy_cache_key /locked/meanwhile; }
location /stale {
    proxy_cache_use_stale updating;
    proxy_cache_background_update on;
    proxy_pass http://APP;
    location /stale/ignore { queues_wait o/p/app client_abort=cancel; proxy_ignore_client_abort on; proxy_pass http://APP; }
    location /stale/threads { aio threads; proxy_pass http://APP; }
}
END
my ($app, $node) = ($site->app, $site->node);
my $dir = $node->dir;

sub summary {
    my (@pending) = @_;

    return join ', ', map { "$_->{status} $_->{headers}{'x-cache'} $_->{body}" } responses(@pending);
}

sub fetch {
    my ($uri, %response) = @_;

    my $pending = $site->start($uri, headers => delete $response{for} // {});

    $app->serve(body => 'page', %response);

    return summary($pending);
}

sub while_paused {
    my ($code) = @_;

    $site->api(POST => '/pause');
    $code->();
    ok(!$app->has_connection, 'nothing has passed the pause');

    return $site->api(POST => '/resume');
}

sub await_tries {
    my ($uri, $count) = @_;

    return wait_for { $count <= (() = $node->error_log =~ /connect\(\) failed.*"GET \Q$uri\E /g) };
}

subtest 'a hit needs no slot' => sub {
    is(fetch('/hit'), '200 MISS page', 'a miss fills the cache');
    $app->down;

    my @misses = map { $site->start("/miss/$_") } 1, 2;

    $site->await_counts(1, 1);
    is(summary($site->start('/hit?down')), '200 HIT page', 'while the application is down');
    is($site->logged('/hit?down'), '200 - - - -', 'it has no variables');
    is(NgxQueues::Client::h2(port => $node->h2_port, path => '/hit')->{body}, 'page', 'over HTTP/2');
    $app->up;
    $app->serve for @misses;
    is(summary(@misses), '200 MISS /miss/1, 200 MISS /miss/2', 'the misses follow');
};

subtest 'what the cache cannot serve waits' => sub {
    my @pending;

    fetch('/expired', headers => $EXPIRED);
    fetch('/damaged');

    my $file = "$dir/cache/" . md5_hex('/damaged');

    wait_for { -e $file };
    spurt($file, slurp($file) =~ s/Connection:/Conn\0ction:/r);

    while_paused(sub {
        is(summary($site->start('/hit')), '200 HIT page', 'a hit passes a pause');
        is(statuses($site->start('/brief')), 503, "a rejection serves no stale page: $_") for 1, 2;
        @pending = ((map { $site->start($_) } qw{/hit?refresh=1 /expired /damaged}),
                    $site->start('/head', method => 'HEAD'));
        $site->await_counts(0, 4);
    });
    $app->serve(body => 'new') for @pending;
    is(summary(@pending), '200 BYPASS new, 200 EXPIRED new, 200 MISS new, 200 MISS ', 'each runs');
    is(summary($site->start($_)), '200 HIT new', "and fills the cache: $_")
        for qw{/hit /expired /damaged /head};
};

subtest 'the first lookup leaves no trace' => sub {
    my ($gated, $plain) = map {
        my $pending = $site->start("/plain/to$_");

        $app->serve(headers => "X-Accel-Redirect: $_\r\nContent-Type: a/b\r\n");
        $app->serve(body => 'page');
        response($pending)->{head} =~ s/^Date: .*//mr;
    } qw{/gated /plain};

    is($gated, $plain, 'in the headers, which include keep-alive');
    is(fetch('/twice'), '200 MISS page', "in proxy_cache_min_uses: use $_") for 1, 2;
    is(summary($site->start('/twice')), '200 HIT page', 'use 3');

    my $first = $site->start('/kept/1');
    my $kept = $app->take;
    my $second = $site->start('/kept/2');

    $site->await_counts(1, 1);
    $app->respond($kept, keep => 1);
    $app->respond($app->take(on => $kept));
    is(statuses($first, $second), '200 200', "in the upstream's keep-alive connections");
};

subtest 'a waiter finds a page that was cached meanwhile' => sub {
    my $reader;

    while_paused(sub {
        $reader = $node->client(rcvbuf => 4096)->start(GET => '/locked/meanwhile');
        $site->await_counts(0, 1);
        fetch('/shared', body => 'x' x 10_000_000);
    });
    NgxQueues::SteppedApp::read_more($reader->{fh}, \(my $input = ''));
    like($input, qr/X-Cache: HIT/, 'although it owns the lock');
    $site->await_counts(0, 0, 'it releases its slot before its body');
    $reader->close;
};

subtest 'the cache lock' => sub {
    my @pending;

    while_paused(sub {
        my $owner = $site->start('/locked/a?owner');

        $site->await_counts(0, 1);
        @pending = map { $site->start('/locked/a') } 1 .. 3;
        is(statuses($site->start('/short')), 503, "a rejected owner frees it: $_") for 1, 2;
        is($site->counts, '0 1', 'only its owner has a place');
        $owner->close;
        like($site->logged('/locked/a?owner'), qr/^499 abandoned /, 'the owner can leave');
    });
    $app->serve;
    is(join(' ', sort map { $_->{headers}{'x-cache'} } responses(@pending)), 'HIT HIT MISS',
       'one of the others fetches the page');

    $app->down;
    @pending = $site->start('/locked/b');
    await_tries('/locked/b', 1);
    push @pending, $site->start('/locked/b');
    $site->await_counts(1, 1, 'a waiter takes the lock between two tries');
    $app->up->serve(body => 'page');
    is(summary(@pending), '200 MISS page, 200 HIT page', 'the slot does not wait for it');
};

subtest "waits for the lock leave the worker's reserve" => sub {
    my @pending;

    while_paused(sub {
        @pending = map { $site->start('/locked/flood') } 1 .. 100;

        # Rejections free connections, so the last request can still get a place.
        is(statuses($node->client->wait_any(\@pending, 30)), 503, 'further misses are rejected');
        is(summary($site->start('/hit')), '200 HIT new', 'hits are not');
    });
    $app->serve;
    responses(@pending);
};

sub check_update {
    my ($uri) = @_;

    my $pending;

    fetch($uri, headers => $EXPIRED);
    while_paused(sub {
        $pending = $site->start($uri);
        $site->await_counts(0, 1, 'the first request waits');
        is(summary($site->start($uri)), '200 UPDATING page', 'the next does not');
    });
    is(summary($pending), '200 STALE page', 'the response precedes the update');

    my $update = $app->take;
    my $next = $site->start("$uri/next");

    $site->await_counts(1, 1, 'which has the slot');
    is(summary($site->start($uri)), '200 UPDATING page', 'and is the only one');
    $app->respond($update, body => 'new');
    $app->serve;
    response($next);

    return is(summary($site->start($uri)), '200 HIT new', 'the page is updated');
}

subtest "a background update of $_", \&check_update, $_ for qw{/stale/a /stale/threads};

subtest 'a slow reader does not keep the slot of its update' => sub {
    for my $ending (qw/succeeds fails/) {
        fetch("/stale/$ending", headers => $EXPIRED, body => 'x' x 10_000_000);

        my $reader = $node->client(rcvbuf => 4096)->start(GET => "/stale/$ending?slow");
        my $update = $app->take;

        $app->respond($update) if $ending eq 'succeeds';
        close $update->{socket};
        $site->await_counts(0, 0, "the update $ending");
        unlike(slurp("$dir/gate.log"), qr/$ending\?slow/, 'before the request ends');
        $reader->close;
        $site->logged("/stale/$ending?slow");
    }
};

sub check_abandoned_update {
    my ($uri) = @_;

    my %page = (headers => $EXPIRED, body => 'x' x 10_000_000);

    fetch($uri, %page);

    my $reader = $site->start("$uri?stays");
    my $update = $app->take;

    is(length response($reader)->{body}, 10_000_000, 'the stale page does not wait for the update');
    $app->respond($update, %page);
    $site->passed_ok("$uri?stays", qr/^200 /, 'the request ends with the update');

    $reader = $site->start("$uri?late");
    $app->serve(%page);
    $site->await_counts(0, 0, 'an update can also end first');
    is(length response($reader)->{body}, 10_000_000, 'and the page continues');

    $reader = $node->client(rcvbuf => 4096)->start(GET => "$uri?leaves");
    $update = $app->take;
    $reader->close;

    my $next = $site->start("/after$uri");

    $site->await_counts(1, 1, 'the update keeps the slot of a client that has left');
    $app->respond($update, body => 'new');
    $app->serve;
    response($next);
    $site->passed_ok("$uri?leaves", qr/^200 /, 'then the request ends');

    return is(response($site->start($uri))->{headers}{'x-cache'}, 'HIT', 'and the page is updated');
}

subtest "an update outlasts its client: $_", \&check_abandoned_update, $_ for qw{/stale/default /stale/ignore};

subtest 'a request that bypasses the cache outlasts its client' => sub {
    my $leaving = $site->start('/abandoned?refresh=1');
    my $request = $app->take;

    $leaving->close;

    my $next = $site->start('/after/abandoned');

    $site->await_counts(1, 1, 'it keeps the slot');
    $app->respond($request);
    $app->serve;
    is(summary($next), '200 MISS /after/abandoned', 'until the application responds');
};

subtest 'reconnects for an expired page leave no file open' => sub {
    my ($worker) = $node->worker_pids;

    for my $language (qw/en de/) {
        my %page = (headers => "${EXPIRED}Vary: X-Language\r\n", for => { 'X-Language' => $language });

        fetch('/varied', %page);
        $app->down;

        my $pending = $site->start("/varied?$language", headers => $page{for});

        await_tries("/varied?$language", 3);

        my $request = $app->up->take;

        is(scalar(grep { (readlink($_) // '') =~ m{^\Q$dir\E/cache/} } glob "/proc/$worker/fd/*"),
           $language eq 'en' ? 1 : 2, "$language: only those of the last try");
        $app->respond($request, %page, body => 'new');
        is(summary($pending), '200 EXPIRED new', 'the response');
    }
};

$site->await_counts(0, 0);
$site->finish(allow => [qr/cache file .* contains invalid header/]);

done_testing;
