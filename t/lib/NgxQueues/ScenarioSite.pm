package NgxQueues::ScenarioSite;

# An NgxQueues::Release that runs scenarios (NgxQueues::Scenario).
#
#     my $site = NgxQueues::ScenarioSite->new(scenarios => \@scenarios);
#     my $notes = $site->store('round');        through the node of route_to(); plain data
#     $site->route_to($site->current);
#     $site->load($notes);
#     $site->check_views('title');
#     $site->check('title');                    with a number of hours: the checks for that time
#
# With clock => CLOCK, all servers run on that NgxQueues::Clock.

use strict;
use warnings;

use parent 'NgxQueues::Release';

use JSON::XS ();
use List::Util 'uniq';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Endpoint;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Release 'differences';
use NgxQueues::Scenario ();
use NgxQueues::Sqs;
use NgxQueues::Wait;

# Stored URLs have this port. Each test listens on a loopback address of its own.
my $ENDPOINT_PORT = 18_443;

sub new {
    my ($class, %options) = @_;

    my $scenarios = delete $options{scenarios};
    my $clock = delete $options{clock};
    my $files = temp_dir();
    my $address = join '.', 127, unpack 'xC3', pack 'N', $$ + 2**16;
    my %sqs = NgxQueues::Sqs::server_options();

    spurt("$files/token", "open sesame\n");
    ($options{redis}{clock}, $options{timers}) = ($clock, $clock) if $clock;

    my $start = sub {
        my $app = NgxQueues::Endpoint->new(plain => 1);
        my %values = (APP => '127.0.0.1:' . $app->port, FILES => $files,
                      SQS_CREDENTIALS => $sqs{http} =~ /(\S+);/);

        for my $block (qw/http server/) {
            $options{$block} = join("\n", uniq map { $_->{$block} // () } @$scenarios)
                               =~ s/%%(\w+)%%/$values{$1}/gr;
        }

        my $self = $class->SUPER::new(%options, dns => { '*' => { A => [$address] } },
                                      endpoint => { host => $address, port => $ENDPOINT_PORT });

        @$self{qw/scenarios clock files app scenario_http/}
            = ($scenarios, $clock, $files, $app, $options{http});
        $self->route_to($self->server);

        return $self;
    };

    return $clock ? $clock->run($start) : $start->();
}

sub app          { my ($self) = @_; return $self->{app} }
sub clock        { my ($self) = @_; return $self->{clock} }
sub files        { my ($self) = @_; return $self->{files} }
sub serving_node { my ($self) = @_; return $self->{serving_node} }
sub now          { my ($self) = @_; return int($self->{clock} ? $self->{clock}->now : time) }

# Moves a node that is not running to another Redis.

sub use_redis {
    my ($self, $node, $redis) = @_;

    return $node->configure(redis => $redis, http => $self->directives . $self->{scenario_http});
}

sub route_to {
    my ($self, $node) = @_;

    $self->{serving_node} = $node;

    return $self->SUPER::route_to($node);
}

sub view { my ($self, @paths) = @_; @{ $self->{views} }{@paths} = (); return }

sub as_data {
    my ($self, $value) = @_;
    my $type = ref $value;

    return [map { $self->as_data($_) } @$value] if $type eq 'ARRAY';
    return { map { $_ => $self->as_data($value->{$_}) } keys %$value } if $type eq 'HASH';

    if ($type eq 'NgxQueues::Queue') {
        return { '@queue' => { %$value{qw/name path project queues/},
                               is => { %{ $value->{is} }{qw/kind queue queueId/} } } };
    }

    if ($type eq 'NgxQueues::Push::Subscription') {
        return { '@subscription' => $self->as_data({ %$value{qw/at path queue secrets/},
            endpoint => $value->endpoint == $self->app ? 'app' : 'endpoint' }) };
    }

    return $value;
}

# $stop_redis is called before the scenarios that need that.

sub store {
    my ($self, $round, $stop_redis) = @_;
    my %notes;
    my $store = sub {
        my ($without_redis) = @_;

        $notes{ $_->{name} } = $self->as_data($_->{store}->("$round-$_->{name}"))
            for grep { !$_->{without_redis} == !$without_redis } @{ $self->{scenarios} };
    };

    local $NgxQueues::Scenario::site = $self;
    local $self->{views} = {};

    $store->(0);

    my %views = map { $_ => expect($self->client->get($_), 200) } keys %{ $self->{views} };

    $stop_redis->() if $stop_redis;
    $store->(1);

    return { storedAt => $self->now, scenarios => \%notes, views => \%views };
}

sub load {
    my ($self, $notes) = @_;

    $_->forget for $self->endpoint, $self->app;

    $self->{notes} = JSON::XS->new
        ->filter_json_single_key_object('@queue' => sub {
            bless { %{ $_[0] }, server => $self->serving_node, client => $self->client }, 'NgxQueues::Queue';
        })
        ->filter_json_single_key_object('@subscription' => sub {
            bless { %{ $_[0] }, endpoint => $self->{ $_[0]{endpoint} } }, 'NgxQueues::Push::Subscription';
        })
        ->decode(JSON::XS->new->encode($notes));

    return;
}

# Compares a noted response with today's. Only the current build may add fields.

sub is_compatible {
    my ($self, $noted, $read, $volatile, $name) = @_;
    my @old_and_new = $self->serving_node->{module} ? ($read, $noted) : ($noted, $read);

    return is_deeply([differences(@old_and_new, $volatile)], [], $name);
}

# In a log's list, 0.11.0 does not count the scenario's group "late" as past the messages
# before its start. This corrects the response that lacks it.

sub count_late_group {
    my @lists = map { $_->{messages} } @_;

    for my $index (0 .. $#{ $lists[0] }) {
        my ($old, $new) = sort { $a->{busStatus}{consumedBy} <=> $b->{busStatus}{consumedBy} }
                          map { $_->[$index] // return } @lists;
        my $counts = $old->{busStatus};

        next if $counts->{consumedBy} == $new->{busStatus}{consumedBy};

        $old->{status} = 'completed' if ++$counts->{consumedBy} == $counts->{totalGroups} && $old->{status} eq 'pending';
    }

    return;
}

# $ignored matches the names of further fields that may differ.

sub check_views {
    my ($self, $title, $ignored) = @_;
    my %is_declared = map { $_ => 1 } $self->{scenario_http} =~ m{queues_queue acme/shop/([\w-]+)}g;
    my $views = $self->{notes}{views};

    for my $path (sort keys %$views) {
        my @pair = ($views->{$path}, $self->client->get($path)->{json});

        for my $view (map { ref eq 'HASH' ? ($_, @{ $_->{queues} // [] }) : () } @pair) {
            next if ref $view ne 'HASH';

            # A node that starts applies the settings of its declared queues, and raises a
            # retention of 4 days. t/queues/default_retention.t checks that.
            if ($is_declared{ $view->{name} // '' }) {
                delete $view->{updatedAt};
                $view->{retentionSeconds} = 400 * 86_400 if ($view->{retentionSeconds} // 0) == 4 * 86_400;
            }

            # An unset onExpiry had another effect up to 0.11.0.
            delete $view->{deadLettersOnExpiry} if $view->{redrivePolicy} && !$view->{redrivePolicy}{onExpiry};

            # no_workers appears if a round takes a minute, and a message can have an age.
            for my $problems ($view->{problems} // ()) {
                @$problems = grep { $_->{code} ne 'no_workers' } @$problems;
                $_->{message} =~ s/\d+ (?:second|minute|hour|day)s?/DURATION/g for @$problems;
            }
        }

        # Up to 0.12.0, only a log's totals count its dead letters.
        if ($path =~ m{^/api/v1/resources/queues/}) {
            delete $_->{stats}{deadLetter} for map { @{ $_->{partitions} } } @pair;
        }

        count_late_group(@pair) if $path =~ m{^/api/v1/messages\?};
        $self->is_compatible(@pair, join('|', qr/AgeSeconds$|ExpiryInSeconds$|timeLag|^rank$/i, $ignored // ()),
                             "$title: GET $path");
    }

    return;
}

sub check {
    my ($self, $title, $hours) = @_;

    local $NgxQueues::Scenario::site = $self;

    for my $scenario (@{ $self->{scenarios} }) {
        my $check = $hours ? $scenario->{after_hours}{$hours} : $scenario->{check};

        subtest("$title: $scenario->{name}", $check, $self->{notes}{scenarios}{ $scenario->{name} }) if $check;
    }

    return;
}

# Runs all of "after_hours" on the serving node. No other node may be running.

sub check_later {
    my ($self, $title) = @_;
    my $node = $self->serving_node;

    for my $hours (sort { $a <=> $b } uniq map { keys %{ $_->{after_hours} // {} } } @{ $self->{scenarios} }) {

        # nginx's timers do not follow the clock, so it does not run while that jumps.

        $node->quit;
        $self->clock->advance($self->{notes}{storedAt} + $hours * 3600 - $self->now);
        $node->start;

        # A key that is wrongly deleted at its deadline must be gone before the checks.

        my $now = $self->now * 1000;

        $node->wait_for_project('acme/shop');
        wait_for { !$node->redis->client->call(qw/ZCOUNT ngxq:{acme\/shop}:ex -inf/, $now) } 60;
        $self->check("$title, after $hours hours", $hours);
    }

    return;
}

1;
