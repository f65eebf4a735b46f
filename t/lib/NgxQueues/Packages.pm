package NgxQueues::Packages;

# Drives the packages of src/clients through t/packages/driver.*, so that one
# scenario tests both. LANGUAGES=node or LANGUAGES=python selects one,
# and ONLY=PATTERN selects scenarios.
# PYTHON_MODE is a start method, or "serve". PYTHON_LOOP=uvloop installs that event loop.
# CHECK_IN_MS shortens the time between check-ins.
#
#     scenario $server, 'title', sub { my ($app) = @_; ... };
#
# Each run has its own process and project. A driver reads a JSON array per line:
#
#     queue NAME SETTINGS CONNECTION      makes a Queue
#     METHOD NAME ARGUMENTS...            calls one of its methods
#     worker QUEUES POLICIES OPTIONS      makes the Worker
#     run, stop, drain, concurrency N
#
# It prints a "value" or an "error" for each, and the events "start", "error" and
# "stopped". Its one handler does what the job's data says.

use strict;
use warnings;

use Exporter 'import';
use JSON::XS qw/decode_json encode_json/;
use POSIX 'mkfifo';
use Test::More ();

use NgxQueues::Api 'expect';
use NgxQueues::Process qw/spawn gone reap slurp spurt temp_dir/;
use NgxQueues::Relay;
use NgxQueues::Seed 'seed';
use NgxQueues::Toolchains qw/python_bin python_env/;
use NgxQueues::Wait;

our @EXPORT_OK = qw/page_script pip_install relay_locations scenario script_ok unittest_ok
                    @LANGUAGES @SCENARIO_FILES %PYTHON_ENV/;

my $top = $NgxQueues::Process::top;
my $projects = 0;

our @LANGUAGES = split ' ', $ENV{LANGUAGES} // 'node python';
our %PYTHON_ENV = (PYTHONPATH => python_path($top), PYTHONDONTWRITEBYTECODE => '',
                   PYTHONPYCACHEPREFIX => "$top/build/pycache");

# The main scenarios, which python_modes.t and t/compat repeat.

our @SCENARIO_FILES = map { "t/packages/$_.t" } qw/queue outcomes slots heartbeats reports/;

# t/compat points these to the previous release: the tree with the packages
# and their drivers, and the folder with their pages.

our $TREE = $top;
our $PAGES = 'docs/jobs';

sub python_path {
    my ($tree) = @_;

    return join ':', "$tree/src/clients/python",
                $ENV{PYTHON_LOOP} ? "$top/t/packages/with_$ENV{PYTHON_LOOP}" : ();
}

# The command that installs into the active virtual environment. It borrows pip and flit_core, so
# it needs no package index, and saves the seconds that it takes to install them.

sub pip_install {
    return 'PYTHONPATH=' . (glob python_bin() . '/../lib/python3*/site-packages')[0]
           . ' python3 -m pip install --no-index --no-build-isolation --no-compile';
}

sub scenario {
    my ($server, $title, $steps) = @_;

    return if $ENV{ONLY} && $title !~ $ENV{ONLY};

    for my $language (@LANGUAGES) {
        my $app = __PACKAGE__->new($server, $language);

        Test::More::subtest("$language: $title", sub {
            eval { $steps->($app); 1 } or Test::More::fail($@);
        }) or Test::More::diag($app->logged, Test::More::explain(
                  map { $app->events($_) } qw/error stopped/));
        $app->crash;
    }

    return;
}

# Runs a Bash script with $home as its directory and home, and returns its output.

sub script_ok {
    my ($name, $home, $script) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $out = temp_dir() . '/out';
    my %env = (HOME => $home, npm_config_offline => 'true', npm_config_audit => 'false',
               npm_config_update_notifier => 'false', no_proxy => '*');
    my $pid = spawn({ out => $out, env => \%env, death => 'TERM' }, 'bash', '-ec',
                    "trap 'jobs -p | xargs -r kill' EXIT; cd $home\n$script");

    Test::More::is(reap($pid, 120, $out), 0, $name) or Test::More::diag(slurp($out));

    return slurp($out);
}

# Turns a page's blocks into a script for script_ok. A program's first line names its file,
# which it replaces with the redirection ">", or extends with ">>".

sub page_script {
    my ($redirection, @blocks) = @_;

    return join '', map {
        $_->{kind} eq 'text' ? wait_for_output($_)
        : $_->{text} =~ m{\A(?|// (\S+)|# (\S+\.py))\n} ? "cat $redirection $1 <<'END'\n$_->{text}END\n"
        : $_->{text}
    } @blocks;
}

# A reader waits for the output of a background job before stopping it.

sub wait_for_output {
    my ($block) = @_;

    return '' if !$block->{after} || $block->{after}{text} !~ /&$/;

    my $first_line = $block->{text} =~ s/\n.*//sr =~ s/'/'\\''/gr;

    return "until grep -qF -e '$first_line' /proc/\$\$/fd/1; do sleep 0.05; done\n";
}

# Runs a module of t/packages/python.

sub unittest_ok {
    my ($server, $name) = @_;

    my $dir = temp_dir();
    my %env = (%PYTHON_ENV, PYTHONPATH => python_path($top), QUEUES_URL => $server->url,
               QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p', SEED => seed(), TMPDIR => $dir);
    my $pid = spawn({ out => "$dir/out", env => \%env }, python_env(), "$top/t/packages/python/$name.py", '-v');

    return Test::More::ok(reap($pid, 90, "$dir/out") == 0 && slurp("$dir/out") =~ /^Ran [1-9]/m, $name)
           || Test::More::diag(slurp("$dir/out"));
}

sub new {
    my ($class, $server, $language, %env) = @_;

    my $dir = temp_dir();
    my $self = bless { server => $server, client => $server->client, dir => $dir,
                       language => $language, unread => '' }, $class;

    $self->{project} = $env{QUEUES_PROJECT} //= 'o/p' . ++$projects;

    mkfifo("$dir/in", oct 600) or die "mkfifo: $!\n";
    open $self->{in}, '+<', "$dir/in" or die "$dir/in: $!\n";
    open $self->{out}, '+>', "$dir/out" or die "$dir/out: $!\n";
    $self->{in}->autoflush(1);

    my @command = $language eq 'node' ? ('node', "$TREE/t/packages/driver.mjs")
                                      : (python_env(), "$TREE/t/packages/driver.py");

    $self->{pid} = spawn({ out => "$dir/out", env => {
        %PYTHON_ENV, PYTHONPATH => python_path($TREE),
        QUEUES_URL => $server->url, QUEUES_KEY => $server->key, %env,
    } }, 'sh', '-c', 'exec "$@" <"$0/in" 2>>"$0/log"', $dir, @command);

    return $self;
}

# Another process in the same project

sub another {
    my ($self, %env) = @_;

    return ref($self)->new($self->{server}, delete $env{language} // $self->{language},
                           QUEUES_PROJECT => $self->{project}, %env);
}

# Returns an NgxQueues::Relay, and the settings of a queue that uses it for the paths
# in the server's relay_locations(PATTERN).

sub relay {
    my ($self) = @_;

    my $relay = NgxQueues::Relay->new($self->{server});

    return ($relay, connection => { url => $self->{server}->url . $relay->url =~ s{.*:}{/}r });
}

sub relay_locations {
    my ($pattern) = @_;

    return "location ~ ^/(\\d+)($pattern)\$"
           . ' { proxy_pass http://127.0.0.1:$1$2; proxy_ignore_client_abort on; }'
           . 'location ~ ^/\d+(.*) { proxy_pass http://127.0.0.1:%%PORT%%$1$is_args$args; }';
}

sub logged { return slurp("$_[0]{dir}/log") }

sub crash {
    my ($self) = @_;

    return NgxQueues::Process::stop($self->{pid}, 'KILL', 20);
}

# Ends the input, and returns the exit status.

sub end {
    my ($self) = @_;

    close $self->{in};

    return reap($self->{pid}, 20);
}

sub events {
    my ($self, $kind) = @_;

    1 while sysread $self->{out}, $self->{unread}, 65_536, length $self->{unread};

    for (split /\n/, substr $self->{unread}, 0, 1 + rindex($self->{unread}, "\n"), '') {
        my $line = decode_json($_);

        push @{ $self->{events}{ $line->{event} // 'response' } }, $line;
    }

    return @{ $self->{events}{$kind} //= [] };
}

# Returns the nth event of its kind (default: the first).

sub await {
    my ($self, $kind, $n) = @_;

    $n //= 1;
    wait_with_progress { $self->events($kind) >= $n || gone($self->{pid}) }
        sub { scalar $self->events($kind) }, 40;

    return ($self->events($kind))[$n - 1] // die "no event $kind number $n\n";
}

sub begin {
    my ($self, @command) = @_;

    print { $self->{in} } encode_json(\@command), "\n";
    $self->{commands}++;

    return $self;
}

sub response { return $_[0]->await(response => $_[0]{commands}) }

sub call {
    my ($self, @command) = @_;

    my $response = $self->begin(@command)->response;

    die "$command[0]: $response->{error}{message}\n" if $response->{error};

    return $response->{value};
}

sub error {
    my ($self, @command) = @_;

    return $self->begin(@command)->response->{error} // die "$command[0] succeeded\n";
}

# Most scenarios have the queue "q" and the handler "job".

sub queue {
    my ($self, %settings) = @_;

    my $connection = delete $settings{connection} // {};

    $self->call(queue => 'q', \%settings, $connection);

    return $self;
}

sub job {
    my ($self, $data, %options) = @_;

    return $self->call(send => 'q', 'job', $data, \%options)->{messageId};
}

sub work {
    my ($self, $policy, %options) = @_;

    my $queues = delete $options{queues} // ['q'];

    $self->call(worker => $queues, { job => $policy // {} }, \%options);
    $self->call('run');

    return $self;
}

# The data of a job that runs until unblock() gets the same name

sub blocked {
    my ($self, $name, %data) = @_;

    return { waitFor => "$self->{dir}/go-$name", %data };
}

sub unblock { return spurt("$_[0]{dir}/go-$_[1]", '') }

sub path { return '/v1/organizations/' . $_[0]{project} =~ s{/}{/projects/}r . '/queues' }

# A request below the project's queues that bypasses the package

sub api {
    my ($self, $method, $path, @body) = @_;

    my $response = $self->{client}->$method($self->path . $path, @body);

    expect($response, 200) if $response->{status} >= 300;

    return $response->{json};
}

sub messages {
    my ($self, $state, $queue) = @_;

    $queue //= 'q';

    return @{ $self->api(get => "/$queue/messages?limit=100&state=$state")->{messages} };
}

sub total {
    my ($self, $name, $queue) = @_;

    return $self->api(get => '/' . ($queue // 'q'))->{totals}{$name};
}

1;
