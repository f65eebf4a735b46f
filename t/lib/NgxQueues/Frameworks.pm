package NgxQueues::Frameworks;

# Tests the recipes of docs/compatible/sqs.md with the real job frameworks:
#
#     NgxQueues::Frameworks::test_all(start => \&start, client => $client, dir => $dir);
#
# start(SCRIPT) runs shell commands with the variables of run/sqs.env, and returns
# their log file and pid. client is for the Queues API of the project acme/shop.
#
# Each program in t/client/frameworks takes "send NAME..." or "work", and uses the
# queue $QUEUE. It asks for the message group "tenant". A job appends its name and
# start time to the file $JOBS. The job "hold" then waits for the file $JOBS.go, and
# "fail" throws. CELERY_PYTHON and MESSENGER_PHP select other installations.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/reap stop slurp spurt/;
use NgxQueues::Wait;

my $PAGE = 'docs/compatible/sqs.md';
my $QUEUES = '/v1/organizations/acme/projects/shop/queues';
my $top = $NgxQueues::Process::top;
my $programs = "$top/t/client/frameworks";

my @frameworks = (
    { name => 'celery', fetches_ahead => 1, default_timeout => 120,
      command => ($ENV{CELERY_PYTHON} // 'python3') . " $programs/celery_jobs.py",
      sends_group => $ENV{CELERY_PYTHON}
          && !system($ENV{CELERY_PYTHON}, '-c', 'import kombu; exit(kombu.VERSION < (5, 7))'),
      active => qr/A job is active/, stopping => qr/Warm shutdown/ },
    { name => 'messenger', fetches_ahead => 1, resends => 1, default_timeout => 30,
      command => ($ENV{MESSENGER_PHP} // 'php') . " $programs/messenger.php",
      stopping => qr/Received (?:SIGTERM|signal)/ },
    { name => 'consumer', sends_group => 1, default_timeout => 30,
      command => "node $programs/consumer.mjs", stopping => qr/shutdown/ },
);

sub test_all {
    my (%broker) = @_;

    ok(index(slurp("$top/docs/examples/sqs/tasks.py"), block($PAGE, qr/Celery\(/)) > 0,
       "the guide's Celery settings are those of tasks.py");

    for my $framework (@frameworks) {
        subtest $framework->{name} => sub {
            my %options = (%broker, %$framework);

            restart(queue(%options, queue => "$options{name}-restart"));
            failure(queue(%options, queue => "$options{name}-failure"));
            postponed(queue(%options, queue => "$options{name}-ahead", ahead => 1))
                if $options{fetches_ahead};
        };
    }

    return;
}

sub queue {
    my (%options) = @_;

    my $self = bless { %options, jobs => "$options{dir}/$options{queue}" }, __PACKAGE__;
    my $address = (slurp("$options{dir}/run/sqs.env") =~ m{SQS=http://(\S+)})[0];
    my $settings = block($PAGE, qr/messenger:/);

    $settings =~ s{127\.0\.0\.1:9324/\w+}{$address/$self->{queue}} or die "no DSN\n";
    $settings =~ s/^ *buffer_size:.*\n//m if $self->{ahead};
    mkdir "$self->{jobs}.app";
    spurt("$self->{jobs}.app/messenger.yaml", $settings);

    return $self;
}

sub start {
    my ($self, @arguments) = @_;

    return $self->{start}->("QUEUE=$self->{queue} JOBS=$self->{jobs}"
        . ' FETCH_AHEAD=' . ($self->{ahead} // '')
        . " PYTHONUNBUFFERED=1 PYTHONPATH=docs/examples/sqs exec $self->{command} @arguments");
}

sub send_jobs {
    my ($self, @names) = @_;

    my ($log, $pid) = $self->start('send', @names);

    is(reap($pid, 120), 0, "sends @names") or diag(slurp($log));

    return;
}

sub api {
    my ($self, $method, $path, @body) = @_;

    my $response = $self->{client}->$method("$QUEUES/$self->{queue}$path", @body);

    die "$response->{status} $response->{body}\n" if $response->{status} !~ /^2/;

    return $response->{json};
}

sub counts {
    my ($self) = @_;

    return join ' ', @{ $self->api(get => '')->{counts} }{qw/visible inFlight delayed/};
}

sub started {
    my ($self) = @_;

    my @names = slurp($self->{jobs}) =~ /^(\S+) /mg;

    return @names;
}

# The others would wait for their long poll, but Celery has a child process to end.

sub end_worker {
    my ($self, $worker) = @_;

    return stop($worker, $self->{name} eq 'celery' ? 'TERM' : 'KILL', 60);
}

# Stops a worker during the job "hold", once it has fetched that many jobs.

sub stop_during_job {
    my ($self, $fetched) = @_;

    $self->api(patch => '', { retryPolicy => { delaysSeconds => [600] } });

    my ($log, $worker) = $self->start('work');

    ok(wait_for(sub { $self->started && (split ' ', $self->counts)[1] >= $fetched }, 120),
       'a worker starts a job') or diag(slurp($log));

    # Celery runs the job in a child process. If the signal comes before the parent
    # knows that the job has started, version 5.2 never acknowledges it.

    wait_for { slurp($log) =~ $self->{active} } 60 if $self->{active};

    kill TERM => $worker;
    ok(wait_for(sub { slurp($log) =~ $self->{stopping} }, 60), 'and gets SIGTERM')
        or diag(slurp($log));
    spurt("$self->{jobs}.go", '');
    is(reap($worker, 120), 0, 'it exits after the job') or diag(slurp($log));

    return;
}

sub restart {
    my ($self) = @_;

    $self->send_jobs('hold', 1 .. 7);
    is($self->api(get => '')->{visibilityTimeoutSeconds}, $self->{default_timeout},
       "the new queue's visibility timeout");
    is(join(' ', uniq map { $_->{attributes}{'ezgh.groupId'} // 'none' }
                      @{ $self->api(get => '/messages')->{messages} }),
       $self->{sends_group} ? 'tenant' : 'none', 'the group on a standard queue');

    $self->stop_during_job(1);
    is($self->counts, '7 0 0', 'a graceful restart postpones nothing');

    my ($log, $worker) = $self->start('work');

    ok(wait_for(sub { $self->counts eq '0 0 0' }, 120), 'the next worker runs the rest')
        or diag(slurp($log));
    is(join(' ', sort { $a cmp $b } $self->started), '1 2 3 4 5 6 7 hold', 'each job once');

    $self->pause_and_turns;
    $self->end_worker($worker);

    return;
}

# Not every framework can name a group, so the API sends its messages again.

sub pause_and_turns {
    my ($self) = @_;

    $self->api(post => '/pause');
    $self->send_jobs(qw/large small/);
    is($self->counts, '2 0 0', 'a running worker gets nothing from a paused queue');

    my ($large, $small) = map { $_->{body} } @{ $self->api(get => '/messages')->{messages} };

    $self->api(post => '/purge');
    $self->api(patch => '', { fairGroups => \1 });
    $self->api(post => '/messages', { messages => [({ body => $large, groupId => 'large' }) x 10] })
        for 1, 2;
    $self->api(post => '/messages', { body => $small, groupId => 'small' });
    spurt($self->{jobs}, '');
    $self->api(post => '/resume');

    ok(wait_for(sub { $self->started == 21 }, 120), 'until it is resumed');
    like(join(' ', $self->started), qr/^(?:large ){0,4}small/, 'groups take turns');

    return;
}

# The guide's warning: without its setting, a restart costs fetched jobs a delay.

sub postponed {
    my ($self) = @_;

    $self->send_jobs('hold', 1 .. 7);
    $self->stop_during_job(3);
    cmp_ok((split ' ', $self->counts)[1], '>', 0, 'a worker that fetches ahead postpones jobs');

    return;
}

# Times count from before the worker starts, so a slow machine only adds to them.

sub failure {
    my ($self) = @_;

    $self->send_jobs('fail');
    $self->{client}->post($QUEUES, { name => "$self->{queue}-dead" });
    $self->api(patch => '', {
        visibilityTimeoutSeconds => $self->{resends} ? 600 : 2,
        retryPolicy => { delaysSeconds => [$self->{resends} ? 600 : 3] },
        redrivePolicy => { deadLetterQueueId => "$self->{queue}-dead", maxReceiveCount => 2 },
    });

    my $began = time;
    my ($log, $worker) = $self->start('work');

    ok(wait_for(sub { $self->started > 1 && $self->counts eq '0 0 0' }, 120),
       'a failed job is retried') or diag(slurp($log));
    $self->end_worker($worker);

    my @times = slurp($self->{jobs}) =~ / (\S+)$/mg;
    my $dead = $self->api(get => '')->{totals}{deadLettered};

    note(sprintf 'first retry after %.1f s', $times[1] - $times[0]);

    if ($self->{resends}) {
        is(@times . " $dead", '4 0', 'three times by the framework, and never dead-lettered');

    } else {
        is(@times . " $dead", '2 1', 'by the queue, and then dead-lettered');
        cmp_ok($times[1] - $began, '>=', 2 + 0.8 * 3, 'after the timeout plus the delay');
    }

    return;
}

1;
