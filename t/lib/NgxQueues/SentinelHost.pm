package NgxQueues::SentinelHost;

# The setup by hand of docs/examples/systemd/README.md, with Debian's units: three servers
# and three sentinels in one container. t/systemd/sentinel.sh has the scripts' helpers.
#
#     my $host = NgxQueues::SentinelHost->new;
#     $host->start_servers;                      returns the logs of their starts
#     $host->manual(qr/systemctl restart/);      that block, with the container's addresses

use strict;
use warnings;

use parent 'NgxQueues::SystemdHost';

use File::Basename 'basename';
use Test::More;

use NgxQueues::Docs 'block';

sub new {
    my ($class) = @_;

    my $self = $class->SUPER::new;

    if (my ($server) = grep { m{/} } $ENV{REDIS_SERVER} // ()) {
        $self->copy('-L', $server, $server =~ s/server\z/cli/r);
        $self->sh('install_other_server ' . basename($server) =~ s/-server\z//r);
    }

    $self->write_file('directives.conf', $self->manual(qr/queues_redis_mode/, 'docs/operate/availability.md'));
    $self->write_file($_->[0], $self->manual($_->[1])) for
        [ 'settings.conf', qr/appendfsync/ ], [ 'drop-in.conf', qr/ExecStartPre/ ], [ 'sentinel.conf', qr/sentinel monitor/ ],
        [ 'sentinel-drop-in.conf', qr/--sentinel/ ], [ 'sentinel-commands', qr/enable --now redis-server/ ];

    note $self->line('redis-server --version');

    return $self;
}

sub run {
    my ($self, $script) = @_;

    return $self->SUPER::run(". ./sentinel.sh\n$script");
}

sub manual {
    my ($self, $has, $page) = @_;

    return block($page // 'docs/examples/systemd/README.md', $has) =~ s/\b10\.0\.0\./127.0.0./gr;
}

sub write_file {
    my ($self, $name, $text) = @_;

    return $self->sh("cat >$name <<'END'\n${text}END");
}

# Only the programs that the drop-in names are installed.

sub start_servers {
    my ($self) = @_;

    my $logs = $self->sh(<<'END');
mkdir -p /etc/default
for name in $(grep -o 'sbin/queues-await-[a-z]*' drop-in.conf); do install /usr/$name /usr/local/sbin/; done
set_password sesame
for n in 1 2 3; do create_server $n; done
for n in 1 2 3; do start_sentinel $n; done
start_replicas 3 2
systemctl start $(unit 1) $(unit 2) $(unit 3)
for n in 1 2 3; do start_log $n; done
END

    $self->sh('await is_healthy; configure_nginx');

    return $logs;
}

1;
