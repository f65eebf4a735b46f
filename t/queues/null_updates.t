#!/usr/bin/perl

# Null removes a stored setting only if the update has no null for a field that cannot
# be removed. A client that writes its unset fields as null sends both kinds.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Server;

my $PROJECT = '/v1/organizations/o/projects/p';

my $server = NgxQueues::Server->new(http => 'queues_push off; queues_signature svix svix;');
my $client = $server->client;

sub create { return expect($client->post("$PROJECT/$_[0]", $_[1]), 201) }

# Takes pairs of a field, such as "target.url", and its value.

sub body {
    my (%value_of) = @_;

    my %body;

    for my $field (keys %value_of) {
        ($field =~ /^target\.(.+)/ ? $body{target}{$1} : $body{$field}) = $value_of{$field};
    }

    return \%body;
}

sub is_stored {
    my ($path, $field) = @_;

    my $resource = expect($client->get($path), 200);
    my $value = $field =~ /^target\.(.+)/ ? $resource->{target}{$1} : $resource->{$field};

    return ref $value eq 'ARRAY' ? @$value > 0 : defined $value;
}

sub check_rule {
    my ($path, $removable, $change, @plain_fields) = @_;

    my $update = sub { $client->patch($path, body(@_)) };
    my @fields = sort keys %$removable;

    for my $field (@fields) {
        my %others = map { $_ => $removable->{$_} } grep { $_ ne $field } @fields;

        expect($update->(%$removable), 200);

        my $before = expect($client->get($path), 200);

        for my $plain (grep { index($field, "$_.") } @plain_fields) {
            my $response = $update->(%$change, $field => undef, $plain => undef);

            like("$response->{status} $response->{json}{message}",
                 qr/^400 "\Q$field\E": null would remove that setting, but "\Q$plain\E" is null/,
                 "$field with $plain");
        }

        is_deeply(expect($client->get($path), 200), $before, 'those change nothing');

        is($update->($field => undef)->{status}, 200, "$field alone");
        is(join(' ', grep { !is_stored($path, $_) } @fields), $field, 'removes only that');

        is($update->(%others, $field => undef, $plain_fields[0] => undef)->{status}, 200,
           'both kinds are accepted if the setting is absent');
    }

    expect($update->(%$removable), 200);
    is($update->(map { $_ => undef } @fields)->{status}, 200, 'null for all removable settings');
    is(join(' ', grep { is_stored($path, $_) } @fields), '', 'removes them');

    expect($update->(%$removable), 200);
    is($update->(%$change, $plain_fields[0] => undef)->{status}, 200, 'a plain null alone is ignored');

    return;
}

my $schedules = [{ name => 'rare', cron => '0 0 29 2 *' }];

for my $kind (qw/standard fifo/) {
    my $path = "$PROJECT/queues/$kind";

    create(queues => { name => $_, kind => $kind }) for $kind, "$kind-dead";

    subtest "a $kind queue", \&check_rule, $path, {
        redrivePolicy => { deadLetterQueueId => "$kind-dead", maxReceiveCount => 3 },
        retryPolicy => { delaysSeconds => [5] }, rateLimit => { messages => 5 }, schedules => $schedules,
    }, { visibilityTimeoutSeconds => 60 }, qw/delaySeconds fairGroups name state/;

    is($client->patch($path, { schedules => [], delaySeconds => undef })->{status}, 200, 'an empty list is no null');
}

create(queues => { name => $_ }) for qw/hooks reports workers/;

my $subscription = "$PROJECT/subscriptions/" . create(subscriptions => {
    queueId => 'hooks', target => { url => 'https://hooks.example.com/', format => 'raw' } })->{subscription};

subtest 'a subscription', \&check_rule, $subscription, {
    retryPolicy => { delaysSeconds => [5] }, rateLimit => { requests => 5 }, reportQueueId => 'reports',
    'target.attributeHeaders' => { A => 'a' }, 'target.signature' => { name => 'svix' },
}, { maxConcurrency => 3 }, qw/batchSize target target.name target.headers/;

is($client->patch($subscription, { batchSize => undef, target => { attributeHeaders => {} } })->{status}, 200,
   'an empty object is no null');
is($client->patch($subscription, { rateLimit => undef, retryPolicy => { delaysSeconds => [9], pauseOn => undef } })
       ->{status}, 200, 'a null within a policy does not count');

subtest 'a check-in', sub {
    my $path = "$PROJECT/queues/workers";
    my $check_in = sub { $client->post("$path/workers", { workerId => 'a', name => 'a', @_ })->{status} };

    is($check_in->(state => 'starting', running => undef, schedules => undef), 200, 'without stored schedules');
    is($check_in->(state => 'starting', running => undef, schedules => $schedules), 200, 'a plain null alone');
    is($check_in->(state => 'starting', running => undef, schedules => undef), 400, 'both kinds');
    is($check_in->(state => undef, schedules => undef), 200, 'a running worker would not remove them');
    ok(is_stored($path, 'schedules'), 'the schedules stay');
    is($check_in->(state => 'starting', schedules => undef), 200, 'null alone');
    ok(!is_stored($path, 'schedules'), 'removes them');
};

$server->finish;
done_testing;
