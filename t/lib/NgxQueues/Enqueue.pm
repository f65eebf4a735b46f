package NgxQueues::Enqueue;

# Shortcuts for tests of queues_queue, queues_enqueue and unwrap in acme/shop.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Wait;

our @EXPORT_OK = qw/project app_target queue subscription schedule_states redeclare
                    removed_parameters wait_until_recorded/;

sub project { return '/v1/organizations/acme/projects/shop' }

sub app_target {
    my ($app) = @_;

    return 'location = /_app { internal; '
           . 'queues_push_target app acme/shop/* unwrap; '
           . 'proxy_pass http://127.0.0.1:' . $app->port . '/webhooks; }';
}

# Both wait until the resource exists.

sub queue {
    my ($client, $name) = @_;

    return wait_for {
        my $response = $client->get(project . "/queues/$name");
        $response->{status} == 200 && $response->{json};
    };
}

sub subscription {
    my ($client, $name) = @_;

    return wait_for {
        $client->get(project . "/subscriptions?queue=$name")
            ->{json}{subscriptions}[0];
    };
}

sub redeclare {
    my ($server, $directives) = @_;

    $server->configure(http => $directives);
    $server->reload(drained => 30);

    return;
}

# The message of the finding removed_parameter, or an empty string.

sub removed_parameters {
    my ($server) = @_;

    return join '', map { $_->{message} } grep { $_->{check} eq 'removed_parameter' }
        @{ $server->client->get('/v1/organizations/-/diagnostics')->{json}{findings} };
}

# Waits until Redis has recorded a declared setting of each queue.

sub wait_until_recorded {
    my ($server, @names) = @_;

    for my $name (@names) {
        wait_for {
            my $id = $server->redis->command('HGET', 'ngxq:{acme/shop}:n', $name) // '';

            grep { /^d[qs]:/ } @{ $server->redis->command('HKEYS', "ngxq:{acme/shop}:q:$id") };
        } 30 or die "the declaration of $name was not recorded\n";
    }

    return;
}

# The number of schedules that have a state in Redis. A new one has started then.

sub schedule_states {
    my ($redis) = @_;

    my $count = 0;

    for my $primary ($redis->primaries) {
        $count += grep { /^c:/ } @{ $primary->command('HKEYS', $_) }
            for @{ $primary->command('KEYS', 'ngxq:{acme/shop}:q:*') };
    }

    return $count;
}

1;
