#!/usr/bin/perl

# The Redis password and the PEM files for Redis and push, as editors and
# Windows save them.

use strict;
use warnings;

use Encode 'encode';
use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Push;
use NgxQueues::RedisConfig qw/connects rejected/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Tls;

my $dir = temp_dir();
my $push = NgxQueues::Push->new;
my $ca = $push->tls;
my $password = "open s\x{e9}same";
my $redis = NgxQueues::RedisServer->new(password => encode('UTF-8', $password),
    tls => $ca->files('127.0.0.1'), config => [qw/--tls-auth-clients yes/]);
my $server = NgxQueues::Server->new(redis => 0, start => 0);
my $checker = NgxQueues::Server->new(redis => 0, start => 0);

# Redis accepts the client only if it also sends its intermediate CA.

my $intermediate = NgxQueues::Tls->new;

NgxQueues::Tls::openssl($intermediate->{dir}, qw/req -x509 -key ca.key -subj/,
    '/CN=intermediate', '-CA', $ca->ca, '-CAkey', "$ca->{dir}/ca.key",
    '-out', 'ca.pem');

my $client = $intermediate->files('client');
my $unrelated = $ca->self_signed('unrelated');
my %text = (
    password_file => "$password\n",
    trusted_certificate => slurp($unrelated->{certificate}) . slurp($ca->ca),
    certificate => slurp($client->{certificate}) . slurp($intermediate->ca),
    certificate_key => slurp($client->{key}),
);
my $http = 'queues_redis rediss://' . $redis->address . ';'
           . join '', map { "queues_redis_$_ $dir/$_;" } sort keys %text;

sub save {
    my ($encoding, $prefix, $newline) = @_;

    spurt("$dir/$_", encode($encoding, $prefix . $text{$_} =~ s/\n/$newline/gr))
        for keys %text;

    return;
}

my $subscription = $push->subscribe;
my $deliveries = 0;

for my $case (
    ['BOM', 'UTF-8', "\x{feff}", "\n"],
    ['CRLF', 'UTF-8', '', "\r\n"],
    ['blank lines', 'UTF-8', "\n", "\n\n"],
    ['white space', 'UTF-8', '  ', " \t\n  "])
{
    my ($name, @format) = @$case;

    save(@format);
    connects($server, $http, "$name: Redis");

    spurt($ca->ca, slurp("$dir/trusted_certificate"));
    $push->server->reload(drained => 30);
    $subscription->send($name);

    my @requests = $subscription->wait(++$deliveries);

    like($requests[-1]{body}, qr/\Q$name/, "$name: push");
}

for my $case (
    ['trusted_certificate', 'empty', '', qr/certificate 1 .*PEM/],
    ['trusted_certificate', 'truncated',
     substr($text{trusted_certificate}, 0, -100), qr/certificate 2 .*PEM/],
    ['certificate', 'a key', $text{certificate_key}, qr/certificate 1 .*PEM/],
    ['certificate_key', 'a certificate', $text{certificate}, qr/private key/],
    ['certificate_key', 'another key', slurp($unrelated->{key}),
     qr/must be the key of/])
{
    my ($file, $name, $content, $reason) = @$case;

    save('UTF-8', '', "\n");
    spurt("$dir/$file", $content);
    rejected($checker, $http, qr/"queues_redis_$file".*$reason/,
             "$file: $name");
}

connects($server,
         $http =~ s{\S+/certificate_key}{"data:$text{certificate_key}"}r,
         'a key given as data:');

$server->finish;
$push->finish;

done_testing;
