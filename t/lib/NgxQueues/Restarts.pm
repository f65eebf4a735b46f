package NgxQueues::Restarts;

# For tests of what a restart of Redis keeps.
#
#     my $redis = redis_with_users('aclfile', 'user default off');
#     my $server = broker($redis);
#     store_messages($server, 'first');
#     restart_redis($server);
#     is(stored_messages($server, 'first'), $ALL_MESSAGES);

use strict;
use warnings;

use Exporter 'import';
use MIME::Base64 'decode_base64';
use version ();

use NgxQueues::Findings 'documented_acl';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;

our @EXPORT_OK = qw/redis_with_users broker restart_redis store_messages stored_messages
                    skips_denied_writes $ALL_MESSAGES $PASSWORD/;

our $ALL_MESSAGES = 'standard delayed fifo log topic';
our $PASSWORD = 'PASSWORD';

# A Redis with an AOF, the given line for "default", and the users "admin" and "queues".
# They are in an 'aclfile' or in 'redis.conf'; {users_file} is its path.
# The options are those of NgxQueues::RedisServer, and "rules" for the user "queues".

sub redis_with_users {
    my ($place, $default, %options) = @_;

    my $dir = temp_dir();
    my $rules = join ' ', split ' ', $options{rules} // documented_acl();

    spurt("$dir/$place", $default =~ s/\n*\z/\n/r . "user admin on >$PASSWORD ~* &* +\@all\n"
                         . "user queues on >$PASSWORD $rules\n");
    spurt("$dir/redis.conf", "aclfile $dir/aclfile\n") if $place eq 'aclfile';

    return NgxQueues::RedisServer->new(file => "$dir/redis.conf", users_file => "$dir/$place",
                                       aof => 1, user => 'admin', password => $PASSWORD, %options);
}

sub skips_denied_writes {
    my ($redis) = @_;

    my %version = $redis->command(qw/INFO server/) =~ /^(redis|valkey)_version:(\S+)/mg;

    return $version{valkey} ? version->parse($version{valkey}) < version->parse('9.1.2')
                            : version->parse($version{redis}) < version->parse('8.6.0');
}

# If Redis has users, nginx logs in as "queues".

sub broker {
    my ($redis, %options) = @_;

    $options{http} .= 'queues_redis_user queues;' if $redis->{user};

    return NgxQueues::Server->new(redis => $redis, %options, locations => <<'END');
location /             { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location /api/v1/      { queues_queen_api o/p; }
location = /metrics    { queues_metrics; }
END
}

# nginx restarts too, so that it need not wait to reconnect.

sub restart_redis {
    my ($server) = @_;

    $server->quit;
    $server->redis->restart;
    $server->start;

    return;
}

# Stores each kind of message under that name, and acknowledges one, which must not return.

sub store_messages {
    my ($server, $name) = @_;

    my $queue = NgxQueues::Queue->new($server, name => $name);
    my $pubsub = NgxQueues::Pubsub->new($server);

    $queue->send('acknowledged');
    $queue->ack($queue->receive);
    $queue->send('standard', { body => 'delayed', delaySeconds => 900 });

    NgxQueues::Queue->new($server, name => "$name.fifo", kind => 'fifo')
        ->send({ body => 'fifo', groupId => 'group', deduplicationId => 'one' });
    NgxQueues::Queen->new($server)->push($name, { payload => 'log' });

    $pubsub->topic($name);
    $pubsub->sub($name, $name);
    $pubsub->publish($name, 'topic');

    return;
}

# Their bodies. It receives those of the log and the topic, so ask once for each name.

sub stored_messages {
    my ($server, $name) = @_;

    my @queued = map {
        @{ $server->client->get("/v1/organizations/o/projects/p/queues/$_")->{json}{messages} // [] }
    } (map { "$name/messages?state=$_" } qw/inFlight visible delayed/), "$name.fifo/messages";

    my $pulled = NgxQueues::Pubsub->new($server)->call($name, pull => { maxMessages => 10, returnImmediately => \1 });

    return join ' ', (map { $_->{body} } @queued),
        (map { $_->{data} } NgxQueues::Queen->new($server)->messages($name)),
        map { decode_base64($_->{message}{data}) } @{ $pulled->{json}{receivedMessages} // [] };
}

1;
