package NgxQueues::RedisServer;

# A private redis-server, or what the environment names as REDIS_SERVER.
#
#     my $redis = NgxQueues::RedisServer->new(aof => 1);
#
# listens on a Unix socket, $redis->socket. Options: aof (appendonly, fsync
# everysec), password, port (1: a free one, else that one), tls (a hash of
# NgxQueues::Tls->files: a TLS port, $redis->tls_port), config (a list of
# further options: ['--maxmemory', '10mb']), port_only (no Unix socket),
# replica_of (another one, with a port: this one is a replica of it), start
# (0: do not start yet), file (a configuration file), clock (1, or an
# NgxQueues::Clock to share: Redis runs on that clock, $redis->clock), user (the
# ACL user that has the password, instead of requirepass), own_persistence (1:
# only the file and config decide what Redis saves), program (instead of REDIS_SERVER).
#
#     $redis->advance(30);             moves that clock forward, in seconds
#     $redis->stop; $redis->cont;      SIGSTOP, SIGCONT
#     $redis->written;                 waits until all of it is in the file
#                                      (aof): a kill loses nothing of it
#     $redis->rewrite_aof;             and waits until that has finished
#     $redis->await_rewrite;           only waits, as after a replica's first copy
#     $redis->kill;                    SIGKILL
#     $redis->shutdown;                SIGTERM: writes what it has to
#     $redis->start;                   after kill or shutdown, on the same data;
#                                      ('--option', 'value' …) for this once
#     $redis->lose_disk;               after kill or shutdown: removes its data
#     $redis->restart;                 shutdown and start
#     $redis->follow($other);          becomes its replica, or with undef a
#                                      primary
#     $redis->synced;                  waits until it has all of its primary
#     $redis->calls('wait');           how often Redis was asked for that
#     $redis->client;                  NgxQueues::Redis, connected
#     $redis->command('GET', 'a');     one reply; dies on an error
#     $redis->running;                 neither ended nor stopped
#     $redis->cli('GET', 'a');         by redis-cli: its output
#     $redis->check;                   problems found by NgxQueues::Check
#     $redis->address;                 for queues_redis
#     $redis->directives;              queues_redis, with TLS and password

use strict;
use warnings;
use feature 'state';

use File::Path 'remove_tree';

use NgxQueues::Clock;
use NgxQueues::Process qw/spawn gone free_port temp_dir slurp spurt/;
use NgxQueues::Stalls ();
use NgxQueues::Wait;

my $owner = $$;

sub new {
    my ($class, %options) = @_;

    my $self = bless { %options, dir => temp_dir() }, $class;

    $self->{socket} = "$self->{dir}/redis.sock" if !$self->{port_only};
    $self->{port} = 1 if $self->{port_only} && !$self->{port};
    $self->{port} = free_port() if ($self->{port} || 0) == 1;
    $self->{tls_port} = free_port() if $self->{tls};
    $self->{clock} = NgxQueues::Clock->new if ($self->{clock} || 0) == 1;

    $self->start if $self->{start} // 1;
    $self->synced if $self->{replica_of};

    return $self;
}

sub socket { $_[0]{socket} }
sub port { $_[0]{port} }
sub tls_port { $_[0]{tls_port} }
sub dir { $_[0]{dir} }
sub pid { $_[0]{pid} }
sub log { slurp("$_[0]{dir}/redis.log") }
sub client_port { $_[0]{tls_port} || $_[0]{port} }
sub tcp_address { ($_[0]{host} // '127.0.0.1') . ':' . $_[0]->client_port }
sub running { $_[0]{pid} && !$_[0]{stopped} && !gone($_[0]{pid}) }
sub primaries { $_[0] }
sub clock { $_[0]{clock} || die "Redis was started without the option clock\n" }
sub advance { $_[0]->clock->advance($_[1]) }
sub load_library { $_[0]->client->load_library("$NgxQueues::Process::top/redis") }
sub has_library { scalar($_[0]->cli(qw/FUNCTION LIST/) =~ /ngxq_/) }
sub is_primary { $_[0]->command('ROLE')->[0] eq 'master' }

sub offset {
    my ($self) = @_;

    return ($self->command(qw/INFO replication/)
            =~ /^master_repl_offset:(\d+)/m)[0];
}

sub address {
    my ($self) = @_;

    return "127.0.0.1:$self->{tls_port}" if $self->{tls_port};
    return "127.0.0.1:$self->{port}" if !$self->{socket};
    return "unix:$self->{socket}";
}

sub directives {
    my ($self) = @_;

    my $text = 'queues_redis ' . $self->address . ";\n";

    $text .= "queues_redis_tls on;\nqueues_redis_trusted_certificate "
             . "$self->{tls}{ca};\n" if $self->{tls};

    if (defined $self->{password}) {
        spurt("$self->{dir}/password", "$self->{password}\n", 0600);
        $text .= "queues_redis_password_file $self->{dir}/password;\n";
    }

    return $text;
}

# The major and minor version, or nothing for Valkey

sub redis_version {
    my ($program) = @_;

    state %versions;

    return ($versions{$program} //= `$program --version`) =~ /^Redis server v=(\d+)\.(\d+)/;
}

# From 8.12 on, Redis starts no cluster node without TLS unless this is set.

sub plain_bus_options {
    my ($program) = @_;

    my ($major, $minor) = redis_version($program) or return;

    return ($major <=> 8 || $minor <=> 12) < 0 ? () : qw/--cluster-bus-port-protected-mode no/;
}

sub start {
    my ($self, @more) = @_;

    die "Redis is running" if $self->{pid} && !gone($self->{pid});

    my $dir = $self->{dir};
    my @options = (
        '--dir' => $dir, '--daemonize' => 'no',
        '--logfile' => "$dir/redis.log", '--bind' => '127.0.0.1',
        '--port' => $self->{port} || 0, '--maxclients' => 4000,
        '--repl-diskless-sync-delay' => 0,
    );

    push @options, '--save' => '', '--appendfsync' => 'everysec',
                   '--appendonly' => $self->{aof} ? 'yes' : 'no'
        if !$self->{own_persistence};

    if (my $primary = $self->{replica_of}) {
        push @options, '--replicaof' => "127.0.0.1 $primary->{port}";
        push @options, '--masterauth' => $primary->{password}
            if defined $primary->{password};
    }

    # that thread spins if the clock is behind the kernel's

    push @options, '--jemalloc-bg-thread' => 'no' if $self->{clock};

    push @options, '--unixsocket' => $self->{socket},
                   '--unixsocketperm' => '777' if $self->{socket};
    push @options, '--requirepass' => $self->{password}
        if defined $self->{password} && !$self->{user};

    if (my $tls = $self->{tls}) {
        push @options, '--tls-port' => $self->{tls_port},
                       '--tls-cert-file' => $tls->{certificate},
                       '--tls-key-file' => $tls->{key},
                       '--tls-ca-cert-file' => $tls->{ca},
                       '--tls-auth-clients' => 'no';
    }

    my $program = $self->{program} || $ENV{REDIS_SERVER} || 'redis-server';

    push @options, plain_bus_options($program)
        if grep { $_ eq '--cluster-enabled' } @{ $self->{config} || [] };

    $self->{stopped} = 0;
    $self->{pid} = spawn({ out => "$dir/redis.out",
                           env => { $self->{clock} ? $self->{clock}->env : () } },
                         $program, $self->{file} // (), @options,
                         @{ $self->{config} || [] }, @more);

    # nginx' workers may run as another user

    chmod 0755, $dir;

    my $ready = (grep { $_ eq '--key-load-delay' } @more) ? qr/^(?:PONG|LOADING)/ : qr/^PONG/;
    my $up = wait_for { gone($self->{pid}) || $self->cli('PING') =~ $ready } 30;

    if (!$up || gone($self->{pid})) {
        die "Redis does not start:\n", slurp("$dir/redis.out"), $self->log;
    }

    unlink "$dir/stopped";
    NgxQueues::Stalls::start($self->{pid}, "$dir/stopped") if $ENV{REDIS_STALLS};
}

sub where {
    my ($self) = @_;

    return $self->{socket} ? ('-s' => $self->{socket})
           : ('-h' => '127.0.0.1', '-p' => $self->{port});
}

sub cli {
    my ($self, @command) = @_;

    local $ENV{REDISCLI_AUTH} = $self->{password} // '';
    delete local $ENV{REDISCLI_AUTH} if !defined $self->{password};

    my $pid = open my $out, '-|';
    die "fork: $!" if !defined $pid;

    if ($pid == 0) {
        open STDERR, '>&', \*STDOUT;
        unshift @command, '--user', $self->{user} if $self->{user};
        exec 'redis-cli', $self->where, @command or POSIX::_exit(127);
    }

    local $/;
    my $text = <$out>;

    {
        local $?;
        close $out;
    }

    return $text // '';
}

sub client {
    my ($self, %more) = @_;

    require NgxQueues::Redis;

    my $redis = NgxQueues::Redis->new($self->{socket}
        || "127.0.0.1:$self->{port}", %more);

    if (defined $self->{password}) {
        my $reply = $redis->call('AUTH', $self->{user} // (), $self->{password});
        die "AUTH: $reply" if ref $reply;
    }

    return $redis;
}

sub command {
    my ($self, @command) = @_;

    my $reply;

    # A replica loads after a full synchronization, and Sentinel disconnects the
    # clients of a node whose role it changes.

    wait_for {
        eval { $reply = $self->client->call(@command); 1 }
            ? !(ref $reply && "$reply" =~ /^LOADING/) : gone($self->{pid})
    } or die "@command: ", $@ || "$reply\n";

    die "@command: $@" if $@;
    die "@command: $reply\n" if ref $reply eq 'NgxQueues::Redis::Error';

    return $reply;
}

sub check {
    my ($self) = @_;

    return () if $self->{no_check} || gone($self->{pid});

    # the invariants are another file's business; without it there are none

    return () if !grep { -e "$_/NgxQueues/Check.pm" } grep { !ref } @INC;

    require NgxQueues::Check;

    my @problems = eval {
        my $redis = $self->client;

        # a server without projects may have no library to ask

        NgxQueues::Check::check($redis,
            @{ $redis->call('KEYS', 'ngxq:{*/*') } ? undef : '')
    };

    return "the check of Redis failed: $@" if $@;
    return @problems if !$ENV{REDIS_RELOAD};

    require NgxQueues::Snapshot;

    return @problems, NgxQueues::Snapshot::load_problems($self);
}

sub follow {
    my ($self, $primary) = @_;

    my $reply = $self->client->call('REPLICAOF',
        $primary ? ('127.0.0.1', $primary->{port}) : qw/NO ONE/);

    die "REPLICAOF: $reply" if ref $reply;

    $self->{replica_of} = $primary;
}

sub synced {
    my ($self) = @_;

    # the primary counts a replica when it has heard of it again

    wait_for {
        $self->cli(qw/INFO replication/) =~ /master_link_status:up\r/
        && $self->{replica_of}->cli(qw/INFO replication/)
           =~ /port=$self->{port},state=online/
    } 20 or die "no replica of its primary:\n", $self->log;
}

sub calls {
    my ($self, $command) = @_;

    my ($calls) = $self->cli(qw/INFO commandstats/)
        =~ /^cmdstat_\Q$command\E:calls=(\d+)/m;

    return $calls // 0;
}

sub signal { CORE::kill $_[1] => $_[0]{pid} if !gone($_[0]{pid}) }

# Signals are asynchronous, so Redis could still respond after kill() returns.

sub stop {
    my ($self) = @_;

    $self->{stopped} = 1;
    spurt("$self->{dir}/stopped", '');
    $self->signal('STOP');

    wait_for {
        gone($self->{pid}) || slurp("/proc/$self->{pid}/stat") =~ /\) T /
    } or die "Redis does not stop\n";

    return;
}

sub cont {
    my ($self) = @_;

    $self->{stopped} = 0;
    unlink "$self->{dir}/stopped";

    return $self->signal('CONT');
}

sub written {
    my ($self) = @_;

    wait_for {
        my $info = $self->cli(qw/INFO persistence/);
        $info =~ /aof_buffer_length:0\r/ && $info =~ /aof_pending_bio_fsync:0\r/
    } 10 or die "Redis does not write its file\n";
}

sub rewrite_aof {
    my ($self) = @_;

    $self->command('BGREWRITEAOF');

    return $self->await_rewrite;
}

sub await_rewrite {
    my ($self) = @_;

    wait_for {
        $self->cli(qw/INFO persistence/) !~ /aof_rewrite_(?:in_progress|scheduled):1/
    } or die "Redis does not finish the rewrite\n";

    return;
}

sub kill {
    my ($self) = @_;

    NgxQueues::Process::stop($self->{pid}, 'KILL', 10);
}

sub shutdown {
    my ($self) = @_;

    $self->cont;

    return NgxQueues::Process::stop($self->{pid}, 'TERM', 20);
}

sub lose_disk {
    my ($self) = @_;

    remove_tree(glob "$self->{dir}/{appendonly*,*.rdb}");

    return;
}

sub restart {
    my ($self) = @_;

    $self->shutdown;
    $self->start;
}

sub DESTROY {
    my ($self) = @_;

    return if $$ != $owner || !$self->{pid};

    local ($?, $@, $!);

    NgxQueues::Process::stop($self->{pid}, 'KILL', 10);
}

1;
