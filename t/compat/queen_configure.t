#!/usr/bin/perl

# Queen's configure merges, while the release replaces.  Both work on the same
# log, and the current queuectl never lets a released node reset an option.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queen;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $node = $site->current;
my $redis = $node->redis->client;
my $old = NgxQueues::Queen->new($site->server);
my $new = NgxQueues::Queen->new($node);

sub shown { my ($queen) = @_; return { %{ $queen->get('resources/queues/log')->{json} }{qw/namespace task options/} } }

sub configure_all {
    $old->post('configure', { queue => 'log', namespace => 'shop', task => 'bill', options => {
        encryptionEnabled => \1, dedupWindowSeconds => 86_400, retryDelay => 250, ttl => 1.5 } });

    return shown($old);
}

sub with_lease { my ($log, $seconds) = @_; return { %$log, options => { %{ $log->{options} }, leaseTime => $seconds } } }

my $log = configure_all();

$new->configure('log', leaseTime => 9);
is_deeply(shown($_), with_lease($log, 9), 'a merge keeps what the release has stored') for $old, $new;

$old->push('log', 'confidential');
unlike(join(' ', map { @{ $redis->call('HVALS', $_) } } @{ $redis->call('KEYS', '*:lm:*') }) || 'confidential',
       qr/confidential/, 'the release still encrypts');

$site->queuectl($node, 'release')->ok(qw/logs configure log --lease-time 8/);
is_deeply(shown($new), with_lease($log, 8), "the release's queuectl changes one option");

$site->queuectl($node, 'release')->ok(qw/logs configure log --replace --lease-time 7/);
is_deeply(shown($new), with_lease($log, 7), 'a deliberate break: its --replace sends no mode, so it merges');

like($site->queuectl($site->server, 'current')->run(qw/logs configure log --lease-time 6/)->{err},
     qr/"mode" must be/, 'the release rejects a merge from the current queuectl');
is_deeply(shown($old), with_lease($log, 7), 'and resets nothing');

for my $reset ({ mode => 'replace' }, { namespace => '', task => '', options => { map { $_ => undef } keys %{ $log->{options} } } }) {
    my @results = map { configure_all() && $_->post('configure', { queue => 'log', %$reset })->{json} } $old, $new;

    is_deeply($results[1], $results[0], 'both reset alike with ' . ($reset->{mode} // 'nulls'));
    ok(!$results[1]{options}{encryptionEnabled}, 'which ends the encryption');
}

$node->finish;
$site->finish;

done_testing;
