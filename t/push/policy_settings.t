#!/usr/bin/perl

# "retryPolicy" and "rateLimit": creation, updates, removal, errors, and
# "retry=" and "push_rate=" in queues_queue.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/project subscription/;
use NgxQueues::Push;
use NgxQueues::Wait;

my $p = NgxQueues::Push->new(
    server => 'location = /app { internal; queues_push_target app *; return 204; }');
my $client = $p->client;
my %both = (retryPolicy => { delaysSeconds => [5, 300], pauseOn => [410, 404],
                             pauseAfterSeconds => 60, acknowledgeOn => [302] },
            rateLimit => { requests => 100, periodSeconds => 60, burst => 2 });

sub settings {
    my ($is) = @_;

    return { map { exists $is->{$_} ? ($_ => $is->{$_}) : () } keys %both };
}

my $s = $p->subscribe(%both, queue => { retentionSeconds => 345_600 });

is_deeply(settings($s->{is}), \%both, 'created');
is_deeply(settings($s->update(batchSize => 2)), \%both, 'kept by other updates');
is_deeply(settings($s->update(rateLimit => { requests => 7 })),
          { %both, rateLimit => { requests => 7, periodSeconds => 1, burst => 1 } },
          'an update replaces the whole limit, with defaults');
is_deeply(settings($s->update(retryPolicy => { delaysSeconds => [1] },
                              rateLimit => undef)),
          { retryPolicy => { delaysSeconds => [1] } },
          '... or the whole policy; null removes');
is_deeply(settings($s->update(retryPolicy => undef)), {}, 'both removed');

my %largest = (
    retryPolicy => { delaysSeconds => [(86400) x 20], pauseOn => [300, 591 .. 599],
                     pauseAfterSeconds => 1209600, acknowledgeOn => [490 .. 499] },
    rateLimit => { requests => 1e6, periodSeconds => 604800, burst => 10000 });

is_deeply(settings($s->update(%largest)), \%largest, 'the largest values');

while (my $case = <DATA>) {
    my ($field, $value, $rule) = split ' ', $case =~ s/\n//r, 3;
    my ($setting) = $field =~ /(\w+)/;
    my $r = $client->patch($s->{at}, qq({"batchSize":3,"$setting":$value}));

    like("$r->{status} $r->{json}{field} $r->{json}{message}",
         qr/^400 \Q$field\E .*\Q$rule/, "$setting: $value");
}

is_deeply([settings($s->get), $s->get->{batchSize}], [\%largest, 2],
          'rejected updates change nothing');

like($s->get->{warning}, qr/retries take 1728000 seconds.* expire after 345600/,
     'a warning if the schedule outlasts the retention');

my $dead = NgxQueues::Queue->new($p->server);
my $short = $p->subscribe(retryPolicy => { delaysSeconds => [10, 30] },
    queue => { retentionSeconds => 101, redrivePolicy =>
        { deadLetterQueueId => $dead->is('queueId'), maxReceiveCount => 5 } });

is($short->get->{warning}, undef, 'none if the last retry comes in time');
$client->patch($short->queue->path, { retentionSeconds => 100 });
like($short->get->{warning}, qr/take 100 seconds/, 'the last delay repeats');

my $all = $s->{at} =~ s{/[^/]+$}{}r;
my @replies = map {
    $client->post($all, { queueId => $dead->is('queueId'), %both,
                          target => { name => 'app' } },
                  headers => { 'Idempotency-Key' => 'a' })
} 1, 2;

is_deeply([map { ($_->{status}, settings($_->{json})) } @replies],
          [(201, \%both) x 2], 'a repeated request gets the same settings');

$s->update(rateLimit => undef);
$s->queue->redis->call('HSET', $_, 'rp', '5;x')
    for @{ $s->queue->redis->call('KEYS', '*:s:' . substr $s->is('subscription'), 4) };
$s->update(batchSize => 1);
ok((wait_for { ($s->status->{lastError}{message} // '') =~ /retry policy/ } 30),
   'an unreadable policy is reported, not ignored');

for (['retry=5s,1m,2h push_rate=100/m', [5, 60, 7200], 100, 60],
     ['push_rate=3r/10s', [5, 60, 7200], 3, 10],
     ['retry=off push_rate=2/d', undef, 2, 86400],
     ['retry=1d push_rate=off', [86400]])
{
    my ($parameters, $delays, $requests, $period) = @$_;
    my $wanted = {
        $delays ? (retryPolicy => { delaysSeconds => $delays }) : (),
        $requests ? (rateLimit => { requests => $requests, burst => 1,
                                    periodSeconds => $period }) : () };

    $p->server->configure(http => $p->directives
        . "queues_queue acme/shop/inbox push=app $parameters;");
    $p->server->reload;

    my $declared = sub { settings(subscription($p->server->client, 'inbox')) };

    wait_at_most { eq_hash($declared->(), $wanted) } 20;
    is_deeply($declared->(), $wanted, $parameters);
}

# nginx.conf cannot express some settings, so it leaves them alone.

my $admin = $p->server->client;

$admin->patch(project . '/subscriptions/'
              . subscription($admin, 'inbox')->{subscription}, \%both);
$p->server->configure(http => $p->directives
    . 'queues_queue acme/shop/inbox push=app retry=7s push_rate=9/s;');
$p->server->reload;

my $reloaded = wait_for {
    my $is = settings(subscription($p->server->client, 'inbox'));

    $is->{rateLimit}{requests} == 9 && $is;
};

is_deeply($reloaded,
          { retryPolicy => { delaysSeconds => [7], pauseOn => [410, 404],
                             pauseAfterSeconds => 60, acknowledgeOn => [302] },
            rateLimit => { requests => 9, periodSeconds => 1, burst => 2 } },
          'a reload keeps pauseOn, pauseAfterSeconds, acknowledgeOn and burst');

$p->finish;
done_testing;

__DATA__
retryPolicy                  5                                      object
retryPolicy.delaysSeconds    {}                                     array of 1 to 20
retryPolicy.delaysSeconds    {"delaysSeconds":[]}                   array of 1 to 20
retryPolicy.delaysSeconds    {"delaysSeconds":5}                    array of 1 to 20
retryPolicy.delaysSeconds    {"delaysSeconds":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1]} array of 1 to 20
retryPolicy.delaysSeconds[1] {"delaysSeconds":[1,0]}                from 1 to 86400
retryPolicy.delaysSeconds[0] {"delaysSeconds":[86401]}              from 1 to 86400
retryPolicy.delaysSeconds[0] {"delaysSeconds":[1.5]}                from 1 to 86400
retryPolicy.delaysSeconds[0] {"delaysSeconds":["5s"]}               from 1 to 86400
retryPolicy.pauseOn[0]       {"delaysSeconds":[1],"pauseOn":[200]}  from 300 to 599
retryPolicy.pauseOn          {"delaysSeconds":[1],"pauseOn":410}    array of 0 to 10
retryPolicy.pauseAfterSeconds {"delaysSeconds":[1],"pauseAfterSeconds":59}      from 60 to 1209600
retryPolicy.pauseAfterSeconds {"delaysSeconds":[1],"pauseAfterSeconds":1209601} from 60 to 1209600
retryPolicy.delays           {"delays":[1]}                         delaysSeconds
rateLimit                    "1/s"                                  object
rateLimit.requests           {"periodSeconds":1}                    from 1 to 1000000
rateLimit.requests           {"requests":0}                         from 1 to 1000000
rateLimit.periodSeconds      {"requests":1,"periodSeconds":604801}  from 1 to 604800
rateLimit.burst              {"requests":1,"burst":0}               from 1 to 10000
