#!/usr/bin/perl

# Every result reaches its own job, through lost responses, reloads and a node of version 0.7.0.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages;
use NgxQueues::Process 'slurp';
use NgxQueues::Release qw/release_dir release_module/;
use NgxQueues::Server;
use NgxQueues::Wait;

my ($ROUNDS, $JOBS) = (4, 100);

NgxQueues::Release::use_release('0.7.0');

my $new = NgxQueues::Server->new(workers => 2);
my $old = NgxQueues::Server->new(node_of => $new, module => release_module());
my ($new_url, $old_url) = ($new->url, $old->url);

# Below /any, a third of a connection's requests go to the old node. The fourth of every ten runs
# as a mirror, while its client gets 502.

my $balancer = NgxQueues::Server->new(redis => 0, queues => 0, http => <<"HTTP", locations => <<'END');
map "\$connection_requests \$request_uri" \$node { "~[258] /any/" $old_url; default $new_url; }
map \$request_uri \$path { ~^/\\w+(?<rest>.*) \$rest; }
map \$request_body \$has_results { '~"reply":' 1; default 0; }
log_format statuses \$status;
HTTP
access_log %%DIR%%/carried statuses if=$has_results;
location / {
    if ($connection_requests ~ 4$) { rewrite ^ /lose last; }
    proxy_pass $node$path;
}
location = /lose  { mirror /run; proxy_pass http://127.0.0.1:%%PORT%%/error; }
location = /run   { proxy_pass $node$path; }
location = /error { access_log off; return 502; }
END
my $app = NgxQueues::Packages->new($new, 'node')->queue(finishedRetentionSeconds => 3600);

# A lost receive uses an attempt, and hides its jobs until their timeout.

sub worker {
    my ($prefix, $tree) = @_;

    local $NgxQueues::Packages::TREE = $tree // $NgxQueues::Packages::TREE;

    return $app->another(QUEUES_URL => $balancer->url . "/$prefix")->queue(finishedRetentionSeconds => 3600)
               ->work({ attempts => 100, delaysSeconds => [0] }, concurrency => 3,
                      visibilityTimeoutSeconds => 2);
}

sub carried { return scalar grep { $_ == $_[0] } split /\n/, slurp($balancer->dir . '/carried') }

my (%expected, @workers);

$app->call(configure => 'q');

# Each round has new workers, because a rejection keeps results out of their receives.

for my $round (1 .. $ROUNDS) {
    my @results = map { "$round.$_" . 'x' x ($_ % 10 ? 0 : 2000) } 1 .. $JOBS;

    $_->crash for @workers;
    @workers = (worker('any'), worker('new'), worker('any', release_dir()));

    for my $index (0 .. $#results) {
        $expected{ $app->job({ result => $results[$index] }) } = $results[$index];
        $new->reload if $index == $JOBS / 2;
    }

    wait_with_progress { $app->total('acknowledged') == keys %expected }
        sub { $app->total('acknowledged') }, 60;
}

is_deeply({ map { $_ => $app->call(result => 'q', $_, { timeoutSeconds => 1 }) } keys %expected },
          \%expected, 'each job has its own result');
ok(carried(200), 'receives have carried results');
ok(carried(400), 'the old node has rejected some');
ok(carried(502), 'and some responses were lost');
is($_->events('stopped'), 0, 'the worker still runs') for @workers;

$_->crash for $app, @workers;
$_->finish for $balancer, $old, $new;
done_testing;
