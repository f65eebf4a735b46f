#!/usr/bin/perl

# The Standard Webhooks libraries for Java and Go verify push deliveries in an HTTP server.

use strict;
use warnings;
use utf8;

use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Process qw/free_port slurp spawn spurt stop temp_dir/;
use NgxQueues::Push;
use NgxQueues::Toolchains qw/maven_build go_build @JAVA/;
use NgxQueues::Wait;

my %command = (java => [@JAVA, '-cp', maven_build('t/interop/webhooks/java'), 'Verify'],
               go   => [go_build('t/interop/webhooks/go') . '/verify']);
my $site = NgxQueues::Push->new(push => 'queues_push_allow_localhost on;');
my $wrong = 'whsec_' . encode_base64('x' x 32, '');

# It differs between base64 and base64url, and needs padding.

my $imported = 'whsec_' . '-_' x 21 . '8';

for my $language (sort keys %command) {
    my ($dir, $port) = (temp_dir(), free_port());
    my $pid = spawn({ out => "$dir/out" }, @{ $command{$language} }, $port, "$dir/secrets");

    wait_for { slurp("$dir/out") =~ /^listening$/m } 120 or die slurp("$dir/out"), "\n";

    my $verdicts = sub {
        my ($subscription, @secrets) = @_;

        spurt("$dir/secrets", join '', map { "$_\n" } @secrets);
        truncate "$dir/out", 0;
        $subscription->send(qq({"name": "Zoë 🦊"}\r\n));
        $subscription->done(60);

        return slurp("$dir/out") =~ s/\n\z//r;
    };

    for my $format (qw/batch raw/) {
        my $name = "$language, $format";
        my $subscription = $site->subscribe(url => "http://localhost:$port/", format => $format);
        my @secrets = $subscription->is('standardWebhooksSecret');

        is($verdicts->($subscription, @secrets, $wrong), 'valid rejected', "$name: only the secret verifies");

        push @secrets, map { $_->{standardWebhooksSecret} }
            $subscription->rotate, $subscription->post('/rotate-secret', { signingSecret => $imported });

        is($verdicts->($subscription, @secrets, $wrong), 'valid valid valid rejected',
           "$name: after rotations, the first, a new and an imported secret do");
    }

    stop($pid, 'TERM');
}

$site->finish;
done_testing;
