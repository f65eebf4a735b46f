package NgxQueues::Launcher;

# Starts the script of "make run" on free ports.
#
#     share_oidc_key($dir);
#     my ($pid, $output) = launch(RUN_DIR => $dir, PORT => $port);

use strict;
use warnings;

use Exporter 'import';
use File::Path 'make_path';

use NgxQueues::Jwt;
use NgxQueues::Process qw/free_port gone slurp spawn spurt temp_dir/;
use NgxQueues::Wait;

our @EXPORT_OK = qw/launch share_oidc_key/;

my $top = $NgxQueues::Process::top;

# An RSA key is slow to generate, so the tests keep one in build/.

sub share_oidc_key {
    my ($run_dir) = @_;

    my $shared = "$top/build/test_oidc.pem";

    make_path($run_dir, "$top/build");

    if (!-r $shared) {
        spurt("$shared.$$", slurp(NgxQueues::Jwt->rsa->private), oct 600);
        rename "$shared.$$", $shared or die "$shared: $!\n";
    }

    spurt("$run_dir/oidc.pem", slurp($shared), oct 600);

    return;
}

# Returns the process and its output once it serves or has failed.

sub launch {
    my (%env) = @_;

    my $out = temp_dir() . '/out';
    my $pid = spawn({ out => $out, death => 'TERM', env => {
        (map { $_ => free_port() } qw/PORT SQS_PORT GRPC_PORT/),
        REDIS => 'standalone', LISTEN => '127.0.0.1',
        NGINX_BINARY => $ENV{TEST_NGINX_BINARY} || '/usr/sbin/nginx',
        MODULE => $ENV{NGX_QUEUES_MODULE} // '', %env,
    } }, "$top/src/tools/run");

    wait_for { gone($pid) || slurp($out) =~ /list-queues/ } 60;

    return ($pid, slurp($out));
}

1;
