package NgxQueues::Outbox;

# A PostgreSQL with the table of docs/examples/outbox, and relays to a server's project o/p.

use strict;
use warnings;

use parent 'NgxQueues::Postgresql';

use NgxQueues::Process qw/slurp spawn temp_dir/;
use NgxQueues::Toolchains 'python_env';
use NgxQueues::Wait;

our $EXAMPLE = "$NgxQueues::Process::top/docs/examples/outbox";

# The option "program" selects another relay.

sub new {
    my ($class, $server, %options) = @_;

    my $self = $class->SUPER::new;

    %$self = (%$self, server => $server, relay_log => temp_dir() . '/relay',
              program => "$EXAMPLE/relay.py", %options);
    $self->create_table;

    return $self;
}

sub create_table {
    my ($self) = @_;

    return $self->sql('DROP TABLE IF EXISTS queues_outbox;' . slurp("$EXAMPLE/outbox.sql"));
}

# Starts a relay, and returns its process id.

sub relay {
    my ($self, %env) = @_;

    return spawn({ out => $self->{relay_log}, env => {
        DATABASE_URL => $self->url, QUEUES_URL => $self->{server}->url,
        QUEUES_KEY => $self->{server}->key, QUEUES_PROJECT => 'o/p', %env,
    } }, python_env(), $self->{program});
}

sub logged { return slurp($_[0]{relay_log}) }

# Inserts one row, or "count" equal rows.

sub insert {
    my ($self, $queue, %columns) = @_;

    my $count = delete $columns{count} // 1;

    %columns = (queue => $queue, name => 'job', %columns);

    return $self->sql(sprintf 'INSERT INTO queues_outbox (%s) SELECT %s FROM generate_series(1, %d)',
                      join(', ', keys %columns), join(', ', map { "'$_'" } values %columns), $count);
}

sub count {
    my ($self, $condition) = @_;

    return $self->sql('SELECT count(*) FROM queues_outbox WHERE ' . ($condition // 'true'));
}

# Skips the backoff of failed rows, and waits until no row meets the condition.

sub drain {
    my ($self, $condition) = @_;

    my $count = -1;

    $self->sql('UPDATE queues_outbox SET send_at = now() WHERE send_at > now()');

    return wait_with_progress { !($count = $self->count($condition)) } sub { $count }, 70;
}

1;
