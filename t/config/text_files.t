#!/usr/bin/perl

# Every file that a directive names, as editors and shells save it.

use strict;
use warnings;

use Test::More;

use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::TextForms qw/%SAVED %SPACED %UTF16/;
use NgxQueues::Tls;

my $tls = NgxQueues::Tls->new->files('localhost', '127.0.0.1');
my $password = "s\xc3\xa9same \xf0\x9f\x94\x91 open";
my $clean = NgxQueues::Server->new(redis => { password => $password,
                                              tls => $tls });
my $queue = NgxQueues::Queue->new($clean);
my ($hmac, $rsa, $ec) = map { NgxQueues::Jwt->$_ } qw/secret rsa ec/;
my $claims = NgxQueues::Jwt::claims(roles => ['*@*']);
my $dir = temp_dir();

my @files = (
    [queues_secret_file => slurp($clean->{secret_file})],
    [queues_api_keys => slurp($clean->{keys_file})],
    [queues_redis_password_file => "$password\n"],
    [queues_redis_trusted_certificate => slurp($tls->{ca})],
    [queues_redis_certificate => slurp($tls->{certificate})],
    [queues_redis_certificate_key => slurp($tls->{key})],
    [queues_push_trusted_certificate => slurp($tls->{ca})],
    [queues_oidc_key => slurp($rsa->private)],
    [queues_jwt_secret_file => slurp($hmac->public)],
    [queues_jwt_key => slurp($rsa->public)],
    [queues_jwt_key => slurp(NgxQueues::Jwt::jwks('set', $ec->jwk))],
);

sub node {
    my ($form) = @_;

    spurt("$dir/$_", $form->($files[$_][1]), 0600) for 0 .. $#files;

    return NgxQueues::Server->new(
        node_of => $clean, queues => 0, start => 0,
        http => join "\n", 'queues_redis %%REDIS%%; queues_redis_tls on;',
            'queues_redis_connect_timeout 10s; resolver 127.0.0.1:1;',
            'queues_oidc_issuer https://queues.example.com;',
            map { "$files[$_][0] $dir/$_;" } 0 .. $#files);
}

my %forms = (%SAVED, %SPACED,
             'a comment in Windows-1252' => sub { $_[0] =~ s/\A(?=[0-9a-f]{64} )/# B\xfcro\n/r });

for my $name (sort keys %forms) {
    my $node = node($forms{$name});

    $node->start;
    $queue->send('a');
    is($queue->ack($queue->receive(at => $node->client)), 'ok',
       "$name: same secret, API key and Redis credentials");
    is($node->client(key => $_->token($claims))->get($queue->path)->{status},
       200, "$name: $_->{alg} token") for $hmac, $rsa, $ec;
    $node->finish;
}

my $node = node(sub { $_[0] });

for my $i (0 .. $#files) {
    my ($directive, $text) = @{ $files[$i] };
    my %rejected = ((map { $_ => $UTF16{$_}->($text) } keys %UTF16),
                    'UTF-16 appended' => $text . $UTF16{PowerShell}->($text));

    for my $name (sort keys %rejected) {
        spurt("$dir/$i", $rejected{$name});
        like(($node->test_configuration)[1],
             qr/emerg.*"$directive".*UTF-16.*save it as UTF-8/,
             "$directive: $name");
    }

    spurt("$dir/$i", "# a comment\n$text\n" =~ tr/\n/\r/r);
    like(($node->test_configuration)[1], qr/emerg.*"$directive".*lines that end in CR/, "$directive: CR");

    spurt("$dir/$i", $text);
}

$clean->finish;

my $spaced = NgxQueues::RedisServer->new(password => ' sesame ', port => 1);
my $by_url = NgxQueues::Server->new(
    redis => 0, http => 'queues_redis redis://:%20sesame%20@127.0.0.1:' . $spaced->port . ';');

is($by_url->client->get('/v1/organizations/o/projects/p/queues')->{status}, 200,
   'a URL keeps the spaces around a Redis password');
$by_url->finish;

done_testing;
