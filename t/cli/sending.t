#!/usr/bin/perl

# queuectl sets, shows and removes attribute headers, a signature and a report queue.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process 'spurt';
use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(http => 'queues_signature acme hmac header=Acme-Signature;'
                                        . 'queues_signature svix svix;');
my $cli = NgxQueues::Cli->new(server => $site->server);
my $file = $cli->dir . '/secret';
my $secret = qq( hush "\xc3\xa9" );
my @update = qw/subscriptions update events/;

sub rows {
    my @arguments = @_;

    return join '; ', map { s/  +/: /r }
        $cli->ok(@arguments)->{out} =~ /^((?:Attribute header|Signature|Report queue) .*)/mg;
}

spurt($file, "$secret\r\n");
$cli->ok(qw/queues create/, $_) for qw/events reports/;

my $all = 'Attribute header: X-Event=type; Attribute header: webhook-id=id; '
          . 'Signature: acme; Report queue: reports';

is(rows(qw/subscriptions create events --format raw --report-queue reports
           --attribute-header X-Event=type --attribute-header webhook-id=id
           --signature acme --signature-secret-file/, $file,
        '--url', 'https://hooks.example.com:' . $site->endpoint->port), $all, 'create');
is(rows(@update, qw/--delivery-timeout 20/), $all, 'another update keeps them');

$cli->ok(qw/send events body -a type=paid -a id=evt-1/);
is_deeply([@{ ($site->endpoint->wait(1))[0]{headers} }{qw/x-event webhook-id acme-signature/}],
          ['paid', 'evt-1', hmac_sha256_hex('body', $secret)], 'the secret keeps its spaces');

like($cli->ok(qw/subscriptions rotate-secret events/)->{err}, qr/own signature was not rotated/,
     'a rotation says that this secret stays');

for my $case (
    [qr/expected NAME=VALUE/, qw/--attribute-header X-Event/],
    [qr/cannot be combined/, qw/--attribute-header A=b --no-attribute-headers/],
    [qr/cannot be combined/, qw/--signature svix --no-signature/],
    [qr/cannot be combined/, qw/--report-queue reports --no-report-queue/],
    [qr/cannot be combined/, qw/--signature svix --no-signature-secret --signature-secret-file/, $file],
    [qr/requires --signature/, '--signature-secret-file', $file],
    [qr/requires --signature/, '--no-signature-secret'],
    [qr/--signature-secret-file: No such/, qw/--signature acme --signature-secret-file hush/],
    [qr/secret/, qw/--signature acme/],
    [qr/raw.*Remove that setting too/, qw/--format batch/],
) {
    my ($error, @flags) = @$case;
    my $result = $cli->run(@update, @flags);

    like("$result->{status} $result->{err}", qr/^[12] (?!.*hush).*$error/s, "@flags");
}

for my $text ('', "a\nb\n", "a\0b\n", "\xff\n") {
    spurt($file, $text);
    isnt($cli->run(@update, qw/--signature acme --signature-secret-file/, $file)->{status}, 0,
         'a file without one line of text');
}

is(rows(qw/subscriptions get events/), $all, 'the errors changed nothing');

sub warning_for {
    my ($text) = @_;

    spurt($file, $text);

    return $cli->ok(@update, qw/--signature acme --signature-secret-file/, $file)->{err};
}

like(warning_for($_), qr/\A(?!.*hush).*warning: .*white space/s, 'a pasted space gets a warning')
    for "hush \n", " hush", "hush\xc2\xa0\n";
is(warning_for("\xef\xbb\xbfhush hush\r\n\r\n"), '', 'a file from Windows gets none');

is(rows(@update, qw/--signature svix --attribute-header X-Id=id/),
   'Attribute header: X-Id=id; Signature: svix; Report queue: reports', 'an update replaces');

spurt($file, 'whsec_' . 'abcd' x 8);
$cli->ok(@update, qw/--signature svix --signature-secret-file/, $file);
like($cli->run(@update, qw/--signature svix/)->{err}, qr/would remove the stored secret/, 'but not an optional secret');
ok($cli->ok(qw/subscriptions get events --json/)->{json}[0]{target}{signature}{partial}, 'which stays');
is_deeply($cli->ok(@update, qw/--signature svix --no-signature-secret --json/)->{json}[0]{target}{signature},
          { name => 'svix' }, 'unless the command removes it');

$cli->ok(qw/queues delete reports --yes/);
$cli->ok(qw/send events body/);
ok((wait_for { $cli->ok(qw/queues get events/)->{out} =~ /For the report queue: queuectl/ }),
   'dropped reports come with a command');

is(rows(@update, qw/--no-signature --no-attribute-headers --no-report-queue --format batch/),
   '', 'all are removed');

$site->finish(allow => [qr/report/]);

done_testing;
