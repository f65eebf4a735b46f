#!/usr/bin/perl

# The failed tries of a request that reconnects neither add response headers nor remove any.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs::Nginx;
use NgxQueues::Gates;
use NgxQueues::Process 'free_port';
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

my $STICKY = 'sticky cookie srv_id expires=1h domain=.example.com path=/;';
my (undef, $output) = NgxQueues::Docs::Nginx->new->check("upstream a { server 127.0.0.1; $STICKY }");
my $has_sticky = $output !~ /unknown directive "sticky"/;

my $front = NgxQueues::SteppedApp->new;
my ($front_address, $closed) = ($front->address, free_port());
my $servers = $has_sticky
    ? "server APP max_fails=0 route=up; server 127.0.0.1:$closed max_fails=0 route=down; $STICKY"
    : 'server APP;';

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', workers => 1,
    http => <<"END", locations => <<"END");
upstream app { $servers }
proxy_cache_path %%DIR%%/cache keys_zone=cache:1m;
END
queues_wait o/p/app timeout=5m;
location /front { queues_wait off; proxy_pass http://$front_address; }
location /plain { proxy_pass http://app; }
location /cached { proxy_pass http://app; proxy_cache cache; }
END
my $app = $site->app;

# Returns the response header to a POST that has tried several times. With header
# lines, another application first redirects it to the URI.

sub after_outage {
    my ($uri, @lines) = @_;

    my $failures = sub { scalar(() = $site->node->error_log =~ /connect\(\) failed/g) };
    my $before = $failures->();

    $app->down;

    my $pending = $site->start(@lines ? '/front' : $uri, method => 'POST', body => 'pay');

    $front->serve(headers => join '', map { "$_\r\n" } "X-Accel-Redirect: $uri", @lines) if @lines;
    wait_for { $failures->() >= $before + 4 } or die "$uri does not reconnect\n";
    $app->up->serve(headers => "Set-Cookie: a=1\r\nSet-Cookie: b=2\r\n");

    return response($pending)->{head};
}

sub cookies { my ($head) = @_; return join ' ', $head =~ /^Set-Cookie: ([^;\r]+)/mg }

SKIP: {
    skip 'this nginx has no "sticky"', 1 if !$has_sticky;
    is(cookies(after_outage('/plain')), 'srv_id=up a=1 b=2', 'only the last try sets its cookie');
}

# More cookies than one part of nginx's header list holds

my @cookies = map { "front$_=1" } 1 .. 25;
my @lines = ('Accept-Ranges: none', 'Cache-Control: private', 'Content-Disposition: inline',
             'Content-Type: text/csv', 'Expires: 0');

for my $uri (qw{/plain /cached}) {
    my $head = after_outage($uri, @lines, map { "Set-Cookie: $_" } @cookies);

    is(cookies($head), join(' ', @cookies, $has_sticky ? 'srv_id=up' : (), 'a=1 b=2'),
       "$uri keeps the cookies of X-Accel-Redirect");
    is(join(', ', grep { $head !~ /^\Q$_\E\r?$/m } @lines), '', 'and its other headers');
}

$site->finish;

done_testing;
