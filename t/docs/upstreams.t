#!/usr/bin/perl

# The printed configurations leave no idle connection at an application, where it could
# occupy a worker. Since 1.29.7, nginx keeps those of an upstream block by default.

use strict;
use warnings;

use File::Find 'find';
use Test::More;

use NgxQueues::Docs qw/pages blocks block/;
use NgxQueues::Process qw/free_port slurp spurt/;
use NgxQueues::Server;
use NgxQueues::SteppedApp;

my $top = $NgxQueues::Process::top;
my $BRACES = qr/(\{(?:[^{}]++|(?-1))*\})/;

# Returns the blocks that proxy to the upstream without exactly one "Connection: close".
# A block inherits proxy_set_header only if it has none of its own.

sub blocks_with_keepalive {
    my ($upstream, $text, @inherited) = @_;

    my $own = $text =~ s/$BRACES/;/gr;
    my @headers = $own =~ /\bproxy_set_header\s+([^;]+)/g;

    @headers = @inherited if !@headers;

    my $closes = join(',', map { /^Connection\s+(.*)/i } @headers) eq 'close';

    return (!$closes && $own =~ m{\bproxy_pass\s+https?://\Q$upstream\E[/;]} ? $own : (),
            map { blocks_with_keepalive($upstream, substr($_, 1, -1), @headers) } $text =~ /$BRACES/g);
}

my %printed = map { ("$_->{page}:$_->{line}" => $_->{text}) } map { blocks($_) } pages();

find({ no_chdir => 1, wanted => sub { $printed{ s{^\Q$top/}{}r } = slurp($_) if /\.conf\z/ } },
     "$top/docs");

# Its upstream is nginx, not an application.
delete $printed{'docs/examples/several-nodes/balancer.conf'};

my $checked = 0;

for my $name (sort keys %printed) {
    my $text = $printed{$name} =~ s/#.*//gr;

    for my $upstream ($text =~ /^\s*upstream\s+(\S+)\s*\{/mg) {
        is(join("\n", blocks_with_keepalive($upstream, $text)), '', "$name: upstream $upstream");
        $checked++;
    }
}

cmp_ok($checked, '>=', 4, 'the search finds the upstream blocks');

for my $case ([ "the README's gate", '/', block('README.md', qr/^upstream app/m) ],
              [ "an inbox's delivery", '/webhooks', slurp("$top/docs/examples/inbox.conf") ])
{
    my ($name, $uri, $text) = @$case;
    my ($app, $port) = (NgxQueues::SteppedApp->new, free_port());

    $text =~ s/127\.0\.0\.1:3000/$app->address/e or die "$name has no application\n";
    $text =~ s/\blisten \K[^;]+/127.0.0.1:$port/;

    my $server = NgxQueues::Server->new(http => $text, start => 0);

    spurt($server->dir . '/stripe.secret', "whsec_0123456789abcdef0123456789abcdef\n", oct 600);
    $server->start;

    my $pending = $server->client(port => $port, key => undef)
                         ->start(POST => $uri, 'event', headers => { Host => 'shop.example' });
    my $request = $app->serve;

    is(join(', ', sort $request->{head} =~ /^((?:Connection|Host): \S+)/mg),
       'Connection: close, Host: shop.example', $name);
    $pending->close;
    $server->finish;
}

done_testing;
