package NgxQueues::History;

# Lets nginx sample a project's queues.  Redis needs "clock => 1".

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Wait;

our @EXPORT_OK = qw/next_minute/;

# Moves Redis's clock past the next pass, and waits until that has run.  nginx's
# timers do not move, so a resume, which changes nothing, prompts maintenance.
# $late is the seconds past the pass.  After 2, another node's lease has expired.

sub next_minute {
    my ($server, $queue, $late) = @_;

    my $redis = $server->redis->client;
    my $due = sub {
        return (($redis->call('GET', $queue->root . ':hs') // '') =~ /^(\d+) . -\z/)[0];
    };
    my $first = wait_for { $due->() } or die "no pass is scheduled\n";

    $server->redis->advance($first / 1000 - $server->redis->clock->now + ($late // 0.001));
    $queue->post('/resume', {});
    wait_for { ($due->() // 0) > $first } or die "the pass did not run\n";

    return;
}

1;
