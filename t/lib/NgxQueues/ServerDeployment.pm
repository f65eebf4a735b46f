package NgxQueues::ServerDeployment;

# The steps of docs/deploy.md on a machine of NgxQueues::Servers.
#
#     $one->deploy;                     a single server, with the queue "jobs"
#     $one->api->get('/healthz');       from outside, with the administrator's key
#
# deploy() also gives nginx a server for the test on port 8081 of the machine's address. It
# includes /etc/nginx/snippets/test-*.conf, for more locations.

use strict;
use warnings;

use parent qw/NgxQueues::Deployment NgxQueues::ServerMachine NgxQueues::RootCommands/;
use mro 'c3';

use NgxQueues::Client;
use NgxQueues::Process 'slurp';
use NgxQueues::Wait;

our $PORT = 8081;

my $top = $NgxQueues::Process::top;

sub new {
    my ($class, %options) = @_;

    return $class->NgxQueues::ServerMachine::new(%options, page => 'docs/deploy.md');
}

# The option "setup" replaces the command queues-setup. If it is false, this only writes files.

sub deploy {
    my ($self, %options) = @_;

    my $setup = $options{setup} // $self->step(qr/\Aqueues-setup\n\z/);

    $self->sh($self->step(qr/keys create admin/));
    $self->sh($setup) if $setup;
    $self->sh($self->nginx_commands);
    $self->sh($self->step(qr/config set endpoint/) =~ s/^queuectl doctor\n//mr);
    $self->add_test_server;

    return if !$setup;

    $self->with_reload("nginx -t && systemctl reload nginx\n");

    return $self->await_queues;
}

# The guide's snippet belongs in one server, which is the site if there is one.

sub add_test_server {
    my ($self) = @_;

    my $address = $self->address;

    return $self->sh(<<"END");
api='include snippets/queues.conf;'

if [ -e /etc/nginx/sites-enabled/shop ]; then
    grep -q queues.conf /etc/nginx/sites-enabled/shop || sed -i "/server_name/a \$api" /etc/nginx/sites-enabled/shop
    api=\$(grep queues_api /etc/nginx/snippets/queues.conf)
fi

cat >/etc/nginx/conf.d/test.conf <<CONF
server {
    listen $address:$PORT;
    access_log off;

    \$api
    location = /healthz { queues_health; }
    include snippets/test-*.conf;
}
CONF

sync -f /
END
}

sub key {
    my ($self) = @_;

    return $self->sh('cat queues.key') =~ s/\n\z//r;
}

sub api {
    my ($self) = @_;

    return NgxQueues::Client->new(host => $self->address, port => $PORT, key => $self->key);
}

# Waits until this machine's nginx serves the queue "jobs".

sub await_queues {
    my ($self) = @_;

    my $api = $self->api;

    return wait_for(sub { eval { $api->get($NgxQueues::Deployment::JOBS)->{status} == 200 } }, $self->seconds)
        || die $self->address, " does not serve the queues\n";
}

# What a rejected command must leave as it is

sub state {    ## no critic (ProhibitBuiltinHomonyms)
    my ($self) = @_;

    return $self->sh(slurp("$top/t/systemd/host.sh") . <<'END');
state
find /etc/nginx /etc/redis /etc/systemd/system -printf '%p %m %U:%G %l\n' | sort
systemctl show -p Id,ActiveState,InvocationID redis-server@queues-sentinel
ss -Hltn | awk '{ print $4 }' | sort
END
}

# Does with the working tree's src/systemd what src/debian does.

sub install_source {
    my ($self) = @_;

    $self->copy("$top/src/systemd");

    return $self->sh(<<'END');
sed -i 's|/usr/local/sbin/|/usr/sbin/|' systemd/*.{conf,service}
mv systemd/*.{service,timer} /usr/lib/systemd/system/
cp -R --remove-destination systemd/. /usr/share/ngx-queues/
rm -r systemd
find /usr/share/ngx-queues -name 'queues-*' ! -name '*.*' -exec ln -sf -t /usr/sbin {} +
systemctl daemon-reload
sync -f /
END
}

1;
