package NgxQueues::Compose;

# A copy of the checkout, in whose src/docker a test runs "docker compose" on the
# engine of t/tools/image. The test's containers and volumes end with it.
#
#     check_out();                   the sources; with a commit, those of that commit
#     my $output = run($script, @arguments);      one test: bash -e succeeds
#     follow(qr/replace-keys/);      the same for a block of docs/install/docker.md

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Image qw/output/;
use NgxQueues::Process qw/children reap spawn slurp temp_dir/;
use NgxQueues::Wait;

our @EXPORT_OK = qw/check_out run start attempt follow secret client compose_dir $PAGE $QUEUES/;
our $PAGE = 'docs/install/docker.md';
our $QUEUES = '/v1/organizations/acme/projects/shop/queues';

my $home = temp_dir();

# A container would outlive a failed test, and keep its ports.

END {
    local $? = $?;
    output('sh', '-c', 'docker ps -aq | xargs -r docker rm -f; docker volume prune -af; docker network prune -f');
}

sub compose_dir { return "$home/src/docker" }

sub check_out {
    my ($commit) = @_;

    my $sources = 'LICENSE Makefile README.md config docs ngx_queues_module.c redis src';
    my $archive = $commit ? "git -c tar.umask=022 archive $commit $sources"
                          : "git ls-files -z -co --exclude-standard $sources | tar -c --null -T -";

    # As with git, the files that it ignores stay.

    return output('bash', '-eo', 'pipefail', '-c', <<"END", 'bash', $NgxQueues::Process::top, $home);
cd "\$2" && mkdir -p src && find . -type f ! -path './src/docker/*' -delete
cd "\$1" && $archive | tar -x -C "\$2"
END
}

# Returns the process id of the script, which writes the files "output" and "errors" in $out.

sub start {
    my ($out, $script, @arguments) = @_;

    return spawn({ out => "$out/output", env => { HOME => $home, no_proxy => '*' } },
        'env', '-C', compose_dir(), 'bash', '-ec', "exec 2>$out/errors\n$script", 'bash', @arguments);
}

# Returns the script's wait status, standard output and standard error.

sub attempt {
    my ($script, @arguments) = @_;

    my $out = temp_dir();
    my $status = reap(start($out, $script, @arguments), 1200);

    return ($status // -1, slurp("$out/output"), slurp("$out/errors"));
}

sub workers { return children(output(qw/docker inspect -f {{.State.Pid}} ngx_queues-queues-1/)) }

# Returns the standard output. After a reload, it waits until the old workers are gone.

sub run {
    my ($script, @arguments) = @_;

    my %old = map { $_ => 1 } $script =~ /-s reload/ ? workers() : ();
    my ($status, $output, $errors) = attempt($script, @arguments);

    local $Test::Builder::Level = $Test::Builder::Level + 1;
    is($status, 0, substr($script =~ tr/\n/ /r, 0, 60)) or diag($output, $errors);
    wait_for { !grep { $old{$_} } workers() } 40 if %old;

    return $output;
}

# Runs the page's block that matches, and then the further lines.

sub follow {
    my ($pattern, @more) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return run(join "\n", block($PAGE, $pattern) =~ s{^(?=cd src/docker$)}{cd ../..\n}mr, @more);
}

sub secret {
    my ($file) = @_;

    return run("docker compose exec queues cat /var/lib/ngx_queues/$file");
}

# A client of the published port

sub client {
    my ($key) = @_;

    return NgxQueues::Client->new(port => 8080, key => $key =~ s/\n//r);
}

1;
