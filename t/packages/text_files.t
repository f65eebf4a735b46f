#!/usr/bin/perl

# Both packages read QUEUES_KEY_FILE and QUEUES_CACERT as Windows saves them.

use strict;
use warnings;

use Encode 'encode';
use Test::More;

use NgxQueues::Packages 'scenario';
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;

my $BOM = "\xef\xbb\xbf";
my $server = NgxQueues::Server->new(tls => 1);
my ($key, $ca) = ($server->key, slurp($server->ca));

sub producer_with {
    my ($app, %content) = @_;

    my %env = (QUEUES_URL => 'https://localhost:' . $server->tls_port, QUEUES_KEY => '');

    %content = (QUEUES_KEY_FILE => $key, QUEUES_CACERT => $ca, %content);
    spurt($env{$_} = "$app->{dir}/$_", $content{$_}) for keys %content;

    return $app->another(%env)->queue;
}

scenario $server, 'UTF-8', sub {
    my ($app) = @_;

    for (['a byte order mark and the key', QUEUES_KEY_FILE => "$BOM$key\r\n"],
         ['a byte order mark and a comment', QUEUES_KEY_FILE => "$BOM# shop\r\n$key\r\n"],
         ['a comment in Windows-1252', QUEUES_KEY_FILE => "# caf\xe9\r\n$key\r\n"],
         ['a byte order mark and a certificate', QUEUES_CACERT => $BOM . $ca =~ s/\n/\r\n/gr])
    {
        my ($name, %content) = @$_;
        my $producer = producer_with($app, %content);

        ok($producer->job, $name);
        $producer->crash;
    }

    my $producer = producer_with($app, QUEUES_KEY_FILE => 'qk_old');

    is($producer->error(send => 'q', 'job')->{status}, 401, 'a key is rejected');
    spurt("$app->{dir}/QUEUES_KEY_FILE", "$BOM# shop\r\n$key\r\n");
    ok($producer->job, 'its replacement has a byte order mark');
    $producer->crash;
};

scenario $server, 'UTF-16', sub {
    my ($app) = @_;

    for ([QUEUES_KEY_FILE => encode('UTF-16LE', "\x{feff}$key\r\n")], [QUEUES_KEY_FILE => encode('UTF-16BE', $key)],
         [QUEUES_CACERT => encode('UTF-16LE', "\x{feff}$ca")])
    {
        my ($variable, $content) = @$_;
        my $producer = producer_with($app, $variable => $content);

        like($producer->error(send => 'q', 'job')->{message}, qr/$variable .*not UTF-16/, "the error names $variable");
        $producer->crash;
    }
};

$server->finish;

done_testing;
