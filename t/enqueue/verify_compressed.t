#!/usr/bin/perl

# The operator gets a hint if a sender may have signed its body before compressing it.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use IO::Compress::Gzip 'gzip';
use Test::More;

use NgxQueues::Enqueue 'project';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;

my ($file, $secret, $json) = (temp_dir() . '/secret', 'open sesame', '{"type": "message.new"}');
my %schemes = (zipped => 'hmac', plain => 'hmac', unsigned => 'hmac', token => 'token');
my $HINT = '; if the sender signs the uncompressed body, turn off its compression';

spurt($file, "$secret\n");
gzip(\$json, \my $compressed);

my $server = NgxQueues::Server->new(
    http => join('', map { "queues_signature $_ $schemes{$_} header=X-Signature secret_file=$file;"
                           . "queues_queue acme/shop/$_;" } keys %schemes),
    server => join('', map { "location = /$_ { queues_enqueue acme/shop/$_ request verify=$_; }" } keys %schemes));

sub post {
    my ($queue, $signed, $encoding) = @_;

    return $server->client->post("/$queue", $encoding ? $compressed : $json, headers => {
        $signed ? ('X-Signature' => hmac_sha256_hex($signed, $secret)) : (),
        $encoding ? ('Content-Encoding' => $encoding) : () });
}

my $accepted = post('zipped', $compressed, 'gzip');
my ($rejected) = map { post('zipped', $json, 'gzip') } 1 .. 3;
my $problem = $server->client->get(project . '/queues/zipped')->{json}{problems}[0];

ok($accepted->{json}{messageId}, 'a signature of the compressed bytes passes');
is($rejected->{status}, 401, 'one of the uncompressed body does not');
like($rejected->{body}, qr/matches no secret\."/, 'the response has no hint');
like("@$problem{qw/code message/}", qr/^signatures_rejected .*check "url="$HINT\./, 'the problem has it');
like($server->error_log, qr/\[$_\].*zipped.*check "url="$HINT/, "and the log at level $_") for qw/warn error/;

for my $case (['plain', 'other'], ['token', $json, 'gzip'], ['unsigned', undef, 'gzip']) {
    post(@$case);
    like($server->error_log, qr/"queues_signature $case->[0]" rejected(?!.*compression)/, "$case->[0]: no hint");
}

ok(post('zipped', $json)->{json}{messageId}, 'without compression, the sender passes');

$server->finish(allow => [qr/keep failing verification/]);

done_testing;
