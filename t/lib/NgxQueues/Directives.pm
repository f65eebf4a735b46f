package NgxQueues::Directives;

# Defaults for the blocks that test directives, and helpers for their "init"
# sections, which run after nginx has started.
#
#     add_block_preprocessor(\&block_defaults);

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Client;
use NgxQueues::Env ();
use NgxQueues::Wait;

our @EXPORT_OK = qw/$PROJECT block_defaults client post await_body/;

our $PROJECT = '/v1/organizations/acme/projects/shop';

# Adds to the defaults of NgxQueues::Env: a block without a request lists the
# queues, and a busy machine gets time to respond.

sub block_defaults {
    my ($block) = @_;

    $block->set_value(request => "GET $PROJECT/queues") if !defined $block->request;
    $block->set_value(timeout => 60);

    return NgxQueues::Env::defaults($block);
}

sub client {
    return NgxQueues::Client->new(port => $ENV{TEST_NGINX_CLIENT_PORT},
                                  key => $ENV{TEST_NGINX_KEY}, timeout => 60);
}

# Posts to a path of the project, and returns the JSON of a successful response.

sub post {
    my ($path, $body) = @_;

    my $response = client()->post("$PROJECT$path", $body // {});

    die "POST $path: $response->{status} $response->{body}\n" if $response->{status} !~ /^2/;

    return $response->{json};
}

# Repeats a GET request until its response matches.

sub await_body {
    my ($uri, $pattern) = @_;

    my $client = client();

    return wait_for { $client->get($uri)->{body} =~ $pattern } 30;
}

1;
