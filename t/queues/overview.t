#!/usr/bin/perl

# The full queue list, and the projects that a credential may use.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Filler 'random_text';
use NgxQueues::Messages qw/queue_pair send_all dead_letter_all/;
use NgxQueues::Server;
use NgxQueues::Wait;

my %projects_of = (
    '*' => 'acme/blog acme/shop o/p zeta/shop',
    '*/orders' => 'acme/blog acme/shop o/p zeta/shop',
    'acme/*' => 'acme/blog acme/shop',
    '*/shop/*' => 'acme/shop zeta/shop',
    'o/p/q1,o/p/q2,new/unused/*' => 'o/p new/unused',
    'zeta/shop/*,z*,acme/b*/jobs' => 'zeta/shop acme/blog',
);
my %key = map { $_ => 'qk_' . sha256_hex($_) } keys %projects_of;
my $server = NgxQueues::Server->new(redis => { clock => 1 }, keys => [
    map { sha256_hex($key{$_}) . " lister queues.list $_" } sort keys %key]);
my $projects = '/v1/organizations/-/projects';
my $queues = '/v1/organizations/o/projects/p/queues';

sub list_all {
    my ($client, $path, $member) = @_;
    my ($token, @all);

    do {
        my $page = expect($client->get($path . ($token ? "&pageToken=$token" : '')),
                          200);

        push @all, @{ $page->{$member} };
        $token = $page->{nextPageToken};
    } while ($token);

    return @all;
}

for my $kind (qw/standard fifo/) {
    my ($source) = queue_pair($server, $kind);

    send_all($source, qw/a1 a2/);
    dead_letter_all($source);
    send_all($source, qw/a3 b1 b2/);
    $source->receive;
}

# These use up the budget of a Redis call.
NgxQueues::Queue->new($server, name => "large$_", maxMessageBytes => 2**20)
    ->send(random_text(750_000)) for 1, 2;

my @listed = list_all($server->client, "$queues?view=full&pageSize=4", 'queues');

is(scalar @listed, 6, 'all queues are listed');

for my $listed (@listed) {
    my $got = $server->client->get("$queues/$listed->{name}")->{json};

    delete @{ $_->{counts} }{qw/oldestMessageAgeSeconds nextExpiryInSeconds/} for $listed, $got;
    is_deeply({ %$listed, schedules => [] }, { %$got, subscription => undef },
              "$got->{name} is as in Get");
}

$server->redis->advance(60);
cmp_ok($server->client->get("$queues?view=full")
           ->{json}{queues}[-1]{counts}{oldestMessageAgeSeconds},
       '>=', 60, 'messages age');

my $lister = $server->client(key => $key{'o/p/q1,o/p/q2,new/unused/*'});

is_deeply($lister->get("$queues?view=full")->{json}, $lister->get($queues)->{json},
          'queues.list alone shows nothing more');

NgxQueues::Queue->new($server, project => $_) for qw{acme/shop acme/blog zeta/shop};
wait_for { list_all($server->client, "$projects?pageSize=9", 'projects') == 4 };

for my $resources (sort keys %key) {
    my @found = list_all($server->client(key => $key{$resources}),
                         "$projects?pageSize=1", 'projects');

    is(join(' ', map { "$_->{organization}/$_->{project}" } @found),
       $projects_of{$resources}, "the projects of $resources");
}

$server->finish;

done_testing;
