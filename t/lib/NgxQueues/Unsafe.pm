package NgxQueues::Unsafe;

# For tests of the checks that stop sends. A site accepts no risk, and has every API
# and the queue o/p/jobs.
#
#     my $site = site(stock_redis('--appendonly', 'yes'));
#     my $text = refusal($site);       sends a message; '' if it is stored
#     failing($text);                  'appendfsync'
#     apply_commands($site, $text);    runs its Redis commands in a shell
#     apply_directives($site, $text);  adds its accept line, and reloads

use strict;
use warnings;

use Exporter 'import';
use Time::HiRes ();

use NgxQueues::Findings 'documented_acl';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

our @EXPORT_OK = qw/stock_redis safe_redis site await_queue login refusal failing
                    apply_commands apply_directives bodies crash fill_cache mark_used health $JOBS/;

our $JOBS = '/v1/organizations/o/projects/p/queues/jobs';

my $LOCATIONS = <<'END';
location /v1/          { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location /google.pubsub.v1. { queues_pubsub_api o; }
location /api/v1/      { queues_queen_api o/p; }
location /             { queues_sqs_api o/p; }
location = /inbox      { queues_enqueue o/p/jobs; }
location = /metrics    { queues_metrics; }
location = /healthz    { queues_health; }
END

# Redis's own defaults, and the given options.

sub stock_redis {
    my @config = @_;

    return NgxQueues::RedisServer->new(own_persistence => 1, port => 1, config => \@config);
}

sub safe_redis { my @config = @_; return stock_redis(qw/--appendonly yes --appendfsync always/, @config) }

# Creates a Redis user, and returns the directives that log in as it.

sub login {
    my ($redis, $user, $rules) = @_;

    my $file = temp_dir() . '/password';

    spurt($file, 'secret', oct 600);
    $redis->command(qw/ACL SETUSER/, $user, qw/on >secret/, split ' ', $rules // documented_acl());

    return qq{queues_redis_user "$user"; queues_redis_password_file $file;};
}

# The options are those of NgxQueues::Server.

sub site {
    my ($redis, %options) = @_;

    my %sqs = NgxQueues::Sqs::server_options();
    my $site = NgxQueues::Server->new(
        redis => $redis, accept => '', locations => $LOCATIONS, %options,
        http => "$sqs{http} queues_queue o/p/jobs; " . ($options{http} // ''));

    await_queue($site) if $site->{wait_for_redis};

    return $site;
}

sub await_queue {
    my ($site) = @_;

    return wait_for(sub { $site->client->get($JOBS)->{status} == 200 }, 60)
           || die "the queue is not created:\n", $site->error_log;
}

sub refusal {
    my ($site, $body) = @_;

    my $response = $site->client->post("$JOBS/messages", { body => $body // 'job' });

    return '' if $response->{status} < 300;

    return $response->{status} == 503 ? $response->{json}{message} : die "send: $response->{body}\n";
}

sub failing { my ($text) = @_; return join(' ', $text =~ /\[(\w+)\]/g) || $text }

sub health { my ($site) = @_; return $site->client->get('/healthz', timeout => 30)->{status} }

# A failed verdict lasts 200 ms, which is less than a person needs to send again.

sub apply_commands {
    my ($site, $text) = @_;

    my $where = join ' ', $site->redis->where;

    for my $command ($text =~ /`((?:CONFIG SET|ACL SETUSER) .*?)`/g) {
        open my $shell, '-|', 'sh', '-c', "redis-cli $where $command" or die "sh: $!\n";

        my $reply = <$shell>;

        close $shell;
        die "$command: $reply\n" if $reply ne "OK\n";
    }

    $site->redis->await_rewrite;
    Time::HiRes::sleep(0.25);

    return;
}

# With a pattern, it adds that directive instead of the accept line.

sub apply_directives {
    my ($site, $text, $pattern) = @_;

    my $line = (grep { !$pattern || /$pattern/ } $text =~ /`(queues_redis_.*?)`/g)[-1];

    $site->configure(http => "$site->{http} $line");
    $site->reload(drained => 30);
    await_queue($site);

    return;
}

sub bodies {
    my ($site) = @_;

    my $response = $site->client->get("$JOBS/messages");

    return join ' ', map { $_->{body} } @{ $response->{json}{messages} // die "peek: $response->{body}\n" };
}

# nginx restarts too, so that it need not wait to reconnect.

sub crash {
    my ($site, @options) = @_;

    $site->quit;
    $site->redis->kill;
    $site->redis->start(@options);
    $site->start;

    return;
}

sub fill_cache {
    my ($redis, $count) = @_;

    return $redis->command('MSET', map { ("cache:$_", 'x') } 1 .. $count);
}

# Leaves what a send leaves, in database 1.

sub mark_used {
    my ($redis) = @_;

    my $client = $redis->client;

    $client->call(SELECT => 1);

    return $client->call(ZADD => 'ngxq:node:{0}:ex', 0, 'mark');
}

1;
