#!/usr/bin/perl

# Version 0.5.0 manages subscriptions with settings that it lacks, but never delivers them.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Process ();
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(module => "$NgxQueues::Process::top/build/release-0.5.0/build/ngx_queues_module.so");
my $release = $site->server;
my $http = $site->directives . 'queues_signature acme hmac header=X-Mac; queues_push_allow_http 127.0.0.1;';
my $api = $site->node(module => undef, http => "$http queues_push off;");
my $plain = NgxQueues::Endpoint->new(plain => 1);
my ($dead, $reports) = map { NgxQueues::Queue->new($release) } 1, 2;
my %hooks = map { $_ => $site->subscribe(format => 'raw', $_ eq 'signed' ? (headers => { Token => 't' }) : (),
    queue => { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 } }) }
    qw/signed mapped reported plain/;
my @hooks = @hooks{ sort keys %hooks };

sub route_to {
    my ($node) = @_;

    %{ $_->client } = %{ $node->client } for @hooks;

    return;
}

sub send_all {
    $_->send({ body => 'event', attributes => { type => 'paid' } }) for @hooks;

    return;
}

sub is_declined {
    my ($hook) = @_;

    return wait_for { ($hook->status->{lastError}{message} // '') =~ /Upgrade that node/ } 30;
}

sub last_headers { return ($hooks{ $_[0] }->requests)[-1]{headers} }

route_to($api);
$hooks{signed}->update(target => { signature => { name => 'acme', secret => 'k' } });
$hooks{mapped}->update(target => { attributeHeaders => { 'X-Event' => 'type' } });
$hooks{reported}->update(reportQueueId => $reports->name);
$hooks{plain}->update(target => { url => 'http://hooks.example.com:' . $plain->port . '/' });
send_all();

route_to($release);

for my $hook (@hooks) {
    $hook->$_ for qw/rotate pause resume/;
    is($hook->client->patch($hook->{at}, { maxConcurrency => 5 })->{status}, 400, 'the release rejects an update');
}

is(join(',', map { @{ $_->get->{target}{headerNames} // [] } } @hooks), 'Token', 'it shows only real headers');

route_to($api);
ok(is_declined($_) && $_->counts eq '1 0 0', 'it declines, also after its rotation and resume') for @hooks;

my $current = $site->node(module => undef, http => $http);

ok($_->done(30), 'a current node adopts the subscription') for @hooks;
is("@{ last_headers('signed') }{qw/x-mac token/}", hmac_sha256_hex('event', 'k') . ' t', 'signed');
is(last_headers('mapped')->{'x-event'}, 'paid', 'with its header');
is($reports->counts, '1 0 0', 'reported');
is(scalar($plain->requests), 1, 'over HTTP');

route_to($release);
$_->update(target => { headers => { Token => 'new' } }) for @hooks;
send_all();
ok($_->done(30), 'it keeps it after the release has replaced the headers') for @hooks;

$current->finish;
route_to($api);
send_all();
ok(is_declined($_) && $_->counts eq '1 0 0', '... and the release declines again') for @hooks;

$_->update(target => { url => $_->url, headers => { Token => 'new' }, signature => undef, attributeHeaders => undef },
           reportQueueId => undef) for @hooks;
ok($_->done(30), 'without the settings, the release delivers') for @hooks;
is($dead->counts, '0 0 0', 'no event was dead-lettered');

$api->finish;
$site->finish;
done_testing;
