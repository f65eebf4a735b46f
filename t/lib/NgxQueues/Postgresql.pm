package NgxQueues::Postgresql;

# A private PostgreSQL on a Unix socket. The arguments of new() are further options of
# the server.

use strict;
use warnings;

use NgxQueues::Process qw/children gone reap slurp spawn spurt temp_dir/;
use NgxQueues::Wait;

my $bin = (glob '/usr/lib/postgresql/*/bin')[-1];

# PostgreSQL does not run as root.

my @as_user = $> ? () : qw/setpriv --reuid=nobody --pdeathsig=keep/;

sub new {
    my ($class, @options) = @_;

    my $self = bless { data => temp_dir(), log => temp_dir() . '/postgresql', options => \@options }, $class;

    die "PostgreSQL is not installed\n" if !$bin;
    chown scalar(getpwnam 'nobody'), -1, $self->{data} if @as_user;
    reap(spawn({ out => $self->{log} }, @as_user, "$bin/initdb",
               qw/--no-sync --no-locale -E UTF8 -U test/, $self->{data}), 120) == 0
        or die slurp($self->{log});

    return $self->start;
}

sub pid { return $_[0]{pid} }
sub socket_dir { return $_[0]{data} }
sub url { return "postgresql://test@/postgres?host=$_[0]{data}" }

sub start {
    my ($self) = @_;

    my ($data, $log) = @$self{qw/data log/};

    spurt($log, '');

    # After a crash, it does not start until the last old process has exited.

    wait_for {
        $self->{pid} = spawn({ out => $log, death => 'TERM' }, @as_user,
                             "$bin/postgres", '-F', '-D', $data, '-k', $data, '-h', '',
                             @{ $self->{options} })
            if !$self->{pid} || gone($self->{pid});

        slurp($log) =~ /ready to accept connections/;
    } 60 or die slurp($log);

    return $self;
}

sub stop { return NgxQueues::Process::stop($_[0]{pid}, 'INT', 20) }

sub crash {
    my ($self) = @_;

    kill KILL => $self->{pid}, children($self->{pid});

    return reap($self->{pid});
}

# Returns a line per row, with "|" between the columns. Dies on an error.

sub sql {
    my ($self, $statements) = @_;

    my ($in, $out) = map { "$self->{log}.$_" } qw/in out/;

    spurt($in, $statements);
    spurt($out, '');
    reap(spawn({ out => $out }, "$bin/psql", qw/-XqAt -v ON_ERROR_STOP=1 -f/, $in, $self->url), 60) == 0
        or die slurp($out);

    return slurp($out) =~ s/\n\z//r;
}

1;
