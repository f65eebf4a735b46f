#!/usr/bin/perl

# The printed configurations leave no idle connection at an application, where it could
# occupy a worker. Since 1.29.7, nginx keeps those of an upstream block by default.

use strict;
use warnings;

use File::Find 'find';
use Test::More;

use NgxQueues::Docs qw/pages blocks/;
use NgxQueues::Process qw/free_port slurp/;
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

# The README's site is as short as it can be. The Limits of docs/requests/gates.md cover it.
delete @printed{ grep { /^README\.md:/ } keys %printed };

my $checked = 0;

for my $name (sort keys %printed) {
    my $text = $printed{$name} =~ s/#.*//gr;

    for my $upstream ($text =~ /^\s*upstream\s+(\S+)\s*\{/mg) {
        is(join("\n", blocks_with_keepalive($upstream, $text)), '', "$name: upstream $upstream");
        $checked++;
    }
}

cmp_ok($checked, '>=', 3, 'the search finds the upstream blocks');

my ($app, $port) = (NgxQueues::SteppedApp->new, free_port());
my $inbox = slurp("$top/docs/examples/inbox.conf");

$inbox =~ s/127\.0\.0\.1:3000/$app->address/e or die "the inbox has no application\n";
$inbox =~ s/\blisten \K[^;]+/127.0.0.1:$port/;

my $server = NgxQueues::Server->new(http => $inbox);

$server->client(port => $port, key => undef)->post('/webhooks', 'event', headers => { Host => 'shop.example' });
is(join(', ', sort $app->serve->{head} =~ /^((?:Connection|Host): \S+)/mg),
   'Connection: close, Host: shop.example', "an inbox's delivery");
$server->finish;

done_testing;
