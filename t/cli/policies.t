#!/usr/bin/perl

# An update keeps the members of a policy that its flags do not name, although
# the API replaces the whole policy.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(
    keys => [sha256_hex('updater') . ' updater queues.update,queues.subscriptions.update *'],
    http => 'queues_signature svix svix;', locations => <<'END');
location /        { queues_api; }
location /unread/ { if ($request_method = GET) { return 503; } proxy_pass http://127.0.0.1:%%PORT%%/; }
location @jobs    { queues_push_target jobs *; return 204; }
END
my $cli = NgxQueues::Cli->new(server => $server);

sub result { my ($line) = @_; return $cli->ok(split(' ', $line), '--json')->{json}[0] }
sub outcome { my ($line) = @_; return join ' ', @{ $cli->run(split ' ', $line) }{qw/status err/} }

result('queues create jobs --dead-letter-queue dead --max-receive-count 5 --on-expiry delete');

my $id = result('subscriptions create jobs --location jobs')->{subscription};
my $all_rules = '--retry 5s --pause-on 410 --pause-after 5d --acknowledge-on 302';
my %rules = (delaysSeconds => [5], pauseOn => [410], pauseAfterSeconds => 432_000, acknowledgeOn => [302]);

subtest 'a retry policy' => sub {
    for (['--retry 9s', delaysSeconds => [9]], ['--pause-on 404,411', pauseOn => [404, 411]],
         ['--pause-after 1m', pauseAfterSeconds => 60], ['--acknowledge-on 303', acknowledgeOn => [303]],
         ['--pause-on off', 'pauseOn'], ['--pause-after off', 'pauseAfterSeconds'],
         ['--acknowledge-on off', 'acknowledgeOn'], ['--retry 5s --pause-on off', 'pauseOn'])
    {
        my ($flags, $member, $value) = @$_;
        my %expected = (%rules, $member => $value);

        delete $expected{$member} if !defined $value;
        result("subscriptions update jobs $all_rules");
        is_deeply(result("subscriptions update jobs $flags")->{retryPolicy}, \%expected, $flags);
    }

    is(result('subscriptions update jobs --retry off')->{retryPolicy}, undef, '--retry off removes all of it');
    result("subscriptions update jobs $all_rules");
    is(result('subscriptions update jobs --retry off --pause-on off --pause-after off')->{retryPolicy}, undef,
       'also if its rules are off too');
    like(outcome('subscriptions update jobs --pause-on 410'), qr/^2 .*--pause-on needs --retry/, 'a new one needs its delays');
};

for ([queues => 'messages'], [subscriptions => 'requests']) {
    my ($kind, $unit) = @$_;

    subtest "the rate limit of $kind" => sub {
        like(outcome("$kind update jobs --burst 3"), qr/^2 .*--burst needs --rate/, 'a new one needs its rate');

        for (['--rate 4/s', 4, 1, 1], ['--rate 5/m --burst 3', 5, 60, 3], ['--rate 7/h', 7, 3600, 3], ['--burst 2', 7, 3600, 2]) {
            my ($flags, @expected) = @$_;

            is("@{ result(qq($kind update jobs $flags))->{rateLimit} }{$unit, qw/periodSeconds burst/}", "@expected", $flags);
        }
    };
}

subtest 'a failed read changes nothing' => sub {
    my $options = '--retries 0 --endpoint ' . $server->url . '/unread';

    result("subscriptions update jobs $all_rules");
    like(outcome("$_ $options"), qr/^[1-9] .*503/, $_)
        for "subscriptions update $id --retry 9s", 'queues update jobs --rate 9/s',
            'queues update jobs --dead-letter-queue dead --max-receive-count 6';
    is_deeply(result('subscriptions get jobs')->{retryPolicy}, \%rules, 'the rules stay');
    is(result('queues get jobs')->{redrivePolicy}{onExpiry}, 'delete', 'and so does the action on expiry');
};

subtest 'a key that may not read' => sub {
    my $stored = sub { [@{ result('queues get jobs') }{qw/rateLimit redrivePolicy/},
                        @{ result('subscriptions get jobs') }{qw/retryPolicy rateLimit target/}] };

    $cli->ok({ stdin => 'whsec_' . 'abcd' x 8 }, qw/subscriptions update jobs --format raw --signature svix --signature-secret-file -/);

    my $before = $stored->();

    for (["subscriptions update $id --retry 7s --pause-on 410", '--pause-after, --acknowledge-on'],
         ["subscriptions update $id --pause-on off", '--retry, --pause-after, --acknowledge-on'],
         ["subscriptions update $id --signature svix", '--signature-secret-file or --no-signature-secret'],
         ['queues update jobs --rate 9/s', '--burst'],
         ['queues update jobs --burst 9', '--rate'],
         ['queues update jobs --dead-letter-queue dead --max-receive-count 6', '--on-expiry'])
    {
        my ($line, $missing) = @$_;

        like(outcome("$line --key updater"), qr/^4 .*403.*Nothing was changed.* add \Q$missing\E\.$/s, $line);
    }

    is_deeply($stored->(), $before, 'an update that omits a member changes nothing');

    is(outcome("$_ --key updater"), '0 ', $_)
        for "subscriptions update $id --retry 7s --pause-on 410 --pause-after off --acknowledge-on off",
            "subscriptions update $id --signature svix --no-signature-secret", 'queues update jobs --rate 9/s --burst 1',
            'queues update jobs --dead-letter-queue dead --max-receive-count 6 --on-expiry delete';
    is_deeply([result('subscriptions get jobs')->{retryPolicy}, result('subscriptions get jobs')->{target}{signature}],
              [{ delaysSeconds => [7], pauseOn => [410] }, { name => 'svix' }], 'one that names them all applies');
};

$server->finish;

done_testing;
