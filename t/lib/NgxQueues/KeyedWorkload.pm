package NgxQueues::KeyedWorkload;

# A seeded overload of jobs with keys, groups, priorities and delays, through the API.
# Every key is replaced in every round, and the worker manages a part of the jobs.
# The nodes share a Redis that has the option clock.
#
#     my $workload = NgxQueues::KeyedWorkload->new($node, 'o/p', priorities => \1);
#     $workload->run(@nodes);                the keys that never ran, as a string
#     $workload->finish($node);              two tests: no job is lost or doubled

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Queue;
use NgxQueues::Seed;

my @KEYS = map { "key$_" } 1 .. 18;
my $ROUNDS = 16;
my $RUNS_PER_ROUND = 12;

sub pick { return $_[int rand @_] }

sub new {
    my ($class, $node, $project, %settings) = @_;

    my $queue = NgxQueues::Queue->new($node, project => $project,
                                      visibilityTimeoutSeconds => 3600, %settings);
    my $is_fair = $settings{fairGroups} || $settings{maxInFlightPerGroup};
    my %options = map { $_ => $is_fair ? pick({}, { groupId => 'a' }, { groupId => $_ }) : {} }
                  @KEYS;

    # More urgent jobs would starve the others by design.
    @options{ @KEYS[0, 1] } = map { +{ priority => $_ } } 3, 5 if $settings{priorities};

    # waiting maps the key of each waiting job, or else its body, to its body.
    return bless { queue => $queue, options => \%options, waiting => {}, unexpected => [] }, $class;
}

sub send_round {
    my ($self, @clients) = @_;

    # The keys keep their order, so the last ones starve if replacements go to the back.
    my @jobs = map { +{ key => $_, %{ $self->{options}{$_} } } } @KEYS;

    splice @jobs, rand @jobs, 0, { %{ $self->{options}{ pick(@KEYS) } } } for 1, 2;

    for my $job (@jobs) {
        $job->{body} = 'job' . ++$self->{serial};
        $job->{delaySeconds} = pick(0, 0, 5);
        $self->{waiting}{ $job->{key} // $job->{body} } = $job->{body};
    }

    while (my @batch = splice @jobs, 0, pick(1, 4, 15)) {
        expect($self->{queue}->post('/messages?maxMessages=100', { messages => \@batch },
                                    at => pick(@clients)), 201);
    }

    return;
}

# Returns the key or body of each job that it has run.

sub work {
    my ($self, $client, $count) = @_;

    my %name_of = reverse %{ $self->{waiting} };
    my @messages = $self->{queue}->receive(at => $client, maxMessages => $count) or return;
    my @names = map { $name_of{ $_->{body} } // $_->{body} } @messages;

    push @{ $self->{unexpected} }, grep { !delete $self->{waiting}{$_} } @names;
    expect($client->post('/v1/receipts/ack',
                         { receiptHandles => [map { $_->{receiptHandle} } @messages] }), 200);

    return @names;
}

sub run {
    my ($self, @nodes) = @_;

    my ($redis, @clients) = ($nodes[0]->redis, map { $_->client } @nodes);
    my %runs;

    for (1 .. $ROUNDS) {
        $redis->advance(60);
        $self->send_round(@clients);
        $runs{$_}++ for $self->work(pick(@clients), 2);
        $redis->advance(6);

        my $size = pick(1, 2, 3);

        $runs{$_}++ for map { $self->work(pick(@clients), $size) } 1 .. $RUNS_PER_ROUND / $size;
    }

    return join ' ', grep { !$runs{$_} } @KEYS;
}

sub finish {
    my ($self, $node) = @_;

    my $client = $node->client;

    1 while () = $self->work($client, 10);

    is_deeply($self->{waiting}, {}, 'no job is lost');

    return is_deeply($self->{unexpected}, [], 'none runs twice, or after its replacement');
}

1;
