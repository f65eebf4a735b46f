package NgxQueues::Enqueue;

# Shortcuts for tests of queues_queue, queues_enqueue and unwrap in acme/shop.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Wait;

our @EXPORT_OK = qw/project app_target queue subscription schedule_states/;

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
