#!/usr/bin/perl

# Signature Version 4, queues_sqs_credentials and "queuectl keys create --sqs".

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Sigv4 'signed';

my $dir = temp_dir();
my $secret = 'top/secret+value';
my $long = 'x' x 128;
my $lines = "# comment\r\nKEY $secret app * *\r\n\r\n$long $long long * *\n"
            . "NONE $secret none queues.get other/*\n";

spurt("$dir/sqs", $lines);

my $server = NgxQueues::Server->new(api => 'queues_sqs_api acme/shop;',
    http => "queues_sqs_credentials $dir/sqs;", http2 => 1);
my $client = $server->client(key => undef);
my %host = (Host => 'Queues.example.com:9324');
my %json = ('X-Amz-Target' => 'AmazonSQS.ListQueues',
            'Content-Type' => 'application/x-amz-json-1.0');
my %get = (method => 'GET', body => '', headers => \%host,
           query => [ Action => 'ListQueues', b => 'x y+#', b => '', 'a.' => 1,
                      'a{' => "\xc3\xa9", a => '/' ]);
my %identity = (service => 'sts', headers => \%host,
                body => 'Action=GetCallerIdentity&Version=2011-06-15');

sub list_queues {
    my (%options) = @_;

    return signed(id => 'KEY', secret => $secret, body => '{}',
                  headers => { %host, %json }, %options);
}

# "after" changes the signed request.

sub response {
    my (%options) = @_;

    local $_ = list_queues(%options);

    $options{after}->() if $options{after};

    return $client->request(@$_{qw/method url body/},
        headers => $_->{headers}, chunked => $options{chunked});
}

# Returns 200, or the status and error code.

sub outcome {
    my (%options) = @_;

    my $response = response(%options);

    return join ' ', $response->{status},
                $response->{body} =~ /(?:sqs#|<Code>)(\w+)/;
}

sub header {
    my ($name, $value) = @_;

    return after => sub { $_->{headers}{$name} = $value };
}

sub sent_to {
    my ($path) = @_;

    return after => sub { $_->{url} = $path };
}

my %cases = (
    200 => {
        'empty segments' => [ sent_to('//') ],
        'a trailing slash' => [ path => '/a/b/', sent_to('//a///b//') ],
        'dot segments' => [ path => '/a/c%20', sent_to('/./a/b//.././c%20/.') ],
        'a path that cancels out' => [ sent_to('/a/b/../..') ],
        'names with dots' => [ path => '/.a/...', sent_to('//.a/...') ],
        'dot segments signed as sent' => [ path => '/a/./b/..//' ],
        'a signed header' => [],
        'the longest key and region' => [ id => $long, secret => $long,
                                          region => 'r' x 64 ],
        'a slow clock' => [ time => time - 600 ],
        'a fast clock' => [ time => time + 890 ],
        'an encoded path' => [ path => '/a%20b//c:d' ],
        'an unsorted query' => [%get],
        'another encoding of the query' => [ %get, after => sub {
            $_->{url} = $_->{url} =~ s/%20/+/r =~ s/%7B/%7b/r =~ s/b=&/b&/r } ],
        'a presigned URL' => [ %get, expires => 600 ],
        'a URL without X-Amz-Expires' => [ %get, expires => undef,
                                           time => time - 600 ],
        'a URL presigned days ago' => [ %get, expires => 604_800,
                                        time => time - 500_000 ],
        'a large chunked body' => [ body => '{' . ' ' x 200_000 . '}',
                                    chunked => [ 1, 9000 ] ],
        'a repeated header with spaces' => [
            headers => { %host, %json, 'X-A' => 'a b,c' },
            header('X-A', "a \t b \r\nx-a:  c") ],
        'a session token' => [ header('X-Amz-Security-Token', 'any') ],
    },
    '403 SignatureDoesNotMatch' => {
        'the secret of another key' => [ secret => $long ],
        'the identity with a wrong secret' => [ %identity, secret => $long ],
        'an old URL without X-Amz-Expires' => [ %get, expires => undef,
                                                time => time - 910 ],
        'the signing key of another day' => [ date => '20200101' ],
        'an old request' => [ time => time - 910 ],
        'a future request' => [ time => time + 1200 ],
        'an expired URL' => [ %get, expires => 5, time => time - 10 ],
        'a future URL' => [ %get, expires => 9000, time => time + 1200 ],
        'a changed body' => [ after => sub { $_->{body} = '{ }' } ],
        'a changed path' => [ sent_to('/a') ],
        'another normalized path' => [ path => '/a', sent_to('//a/../b') ],
        'encoded slashes that nginx resolves to another queue' => [
            path => '/1/a', sent_to('/1/a/..%2Fb%2Fc/..') ],
        'a fragment that hides the signed path from nginx' => [
            path => '/1/a', sent_to('/1/b#/../a') ],
        'a changed query' => [ %get, after => sub { $_->{url} =~ s/%2B/+/ } ],
        'a changed port' => [ header(Host => 'Queues.example.com') ],
        'a changed action' => [ header('X-Amz-Target', 'AmazonSQS.PurgeQueue') ],
    },
    '400 IncompleteSignature' => {
        'an API key' => [ header(Authorization => 'Bearer ' . $server->key) ],
        'an unsigned host' => [ headers => \%json ],
        'an unsigned action' => [ headers => \%host,
                                  header(%json{'X-Amz-Target'}) ],
        'no date' => [ header('X-Amz-Date', undef) ],
        'an impossible date' => [ header('X-Amz-Date', '20260230T000000Z') ],
        'an invalid region' => [ region => 'US<1' ],
        'a long region' => [ region => 'r' x 65 ],
        'a short signature' => [
            after => sub { chop $_->{headers}{Authorization} } ],
        'an empty X-Amz-Expires' => [ %get, expires => '' ],
        'more than 7 days' => [ %get, expires => 604_801 ],
        'two signatures' => [ query => [ 'X-Amz-Signature' => 1 ] ],
        'a fragment' => [ %get, after => sub { $_->{url} =~ s/%23/#/ } ],
    },
    '400 InvalidAction' => {
        'another service' => [ service => 's3' ],
        'a long service name' => [ service => 's' x 500 ],
        'an SQS action signed for STS' => [ service => 'sts' ],
        'the same in a query' => [ %get, service => 'sts' ],
        'another STS action' => [ %identity, body => 'Action=AssumeRole' ],
        'the identity signed for SQS' => [ %identity, service => 'sqs' ],
        'the identity in JSON' => [ service => 'sts', headers => {
            %host, 'X-Amz-Target' => 'AmazonSQS.GetCallerIdentity' } ],
    },
    '403 InvalidClientTokenId' => { 'an unknown key' => [ id => 'KE' ] },
    '403 MissingAuthenticationToken' => {
        'no signature' => [ header(Authorization => undef) ] },
);

for my $expected (sort keys %cases) {
    is(outcome(@{ $cases{$expected}{$_} }), $expected, "$_: $expected")
        for sort keys %{ $cases{$expected} };
}

like(response(%identity, id => 'NONE')->{body},
     qr{<Arn>arn:aws:iam::0{12}:user/none</Arn><UserId>none</UserId><Account>0{12}<},
     'GetCallerIdentity needs no permission on the project');
like(response(%identity, service => $_, body => 'Action=CreateTopic')->{body},
     qr/signed for the service &quot;$_&quot;/, "the error names $_")
    for qw/sns sts/;
like(response(service => 's3', method => 'PUT')->{body}, qr/service \\"s3/,
     'whatever the method');

is(scalar(grep { outcome(region => "r$_") eq '200' } 1 .. 300, 1), 301,
   'more regions than the key cache holds');
is(NgxQueues::Client::h2(port => $server->h2_port,
                         %{ list_queues() }{qw/method path body headers/})
       ->{status}, 200, 'HTTP/2');

like($server->access_log, qr/[?&]X-Amz-Signature=\*\*\*[& ]/,
     'the access log has the presigned requests');
unlike($server->access_log, qr/X-Amz-Signature=\w/, 'but not their signatures');

subtest 'queuectl and reload' => sub {
    my $cli = NgxQueues::Cli->new(server => $server);
    my @create = qw{keys create app --sqs --permissions * --resources acme/*};
    my $key = $cli->ok(@create, '--json')->{json}[0];
    my $line = $cli->ok(@create, '--secret-file', "$dir/aws")->{out};
    my %aws = slurp("$dir/aws") =~ /^aws_(\w+) = (\S+)$/mg;

    like($cli->ok(@create)->{out},
         qr/key ID +(\w{20})\n.*key +(\w+)\nLine +\1 \2 app /, 'the table');

    spurt("$dir/sqs", "$key->{line}\n${line}KEY rotated app * *\n");
    $server->reload(drained => 20);
    $client = $server->client(key => undef);

    is(outcome(id => $key->{accessKeyId}, secret => $key->{secretAccessKey}),
       200, '--json');
    is(outcome(id => $aws{access_key_id}, secret => $aws{secret_access_key}),
       200, '--secret-file');
    is(outcome(), '403 SignatureDoesNotMatch', 'a replaced secret');
};

subtest 'merge_slashes off' => sub {
    spurt("$dir/sqs", $lines);
    $server->configure(http => "queues_sqs_credentials $dir/sqs; merge_slashes off;");
    $server->reload(drained => 20);
    $client = $server->client(key => undef);

    is(outcome(path => '//a'), 200, 'the path as sent');
    is(outcome(path => '/a', sent_to('/a/b//..')), '403 SignatureDoesNotMatch',
       'a path that nginx resolves to another queue');
};

subtest 'configuration errors' => sub {
    for ([ "KEY $secret b * *", qr/have the same access key id/ ],
         [ "B $secret * *", qr/five fields in \S+:6; a line is "ACCESS-KEY/ ],
         [ "$secret B b * *", qr/the access key id must be/ ],
         [ "B ${long}x b * *", qr/the secret must be/ ],
         [ "B $secret b , *", qr/the permissions must be/ ])
    {
        my ($line, $error) = @$_;

        spurt("$dir/sqs", "$lines$line\n");

        my (undef, $output) = $server->test_configuration;

        like($output, qr/emerg.*"queues_sqs_credentials": .*$error/, "$error");
        unlike($output, qr/\Q$secret\E|$long/, 'without the secret');
    }

    my $conf = $server->dir . '/nginx.conf';

    spurt("$dir/sqs", $lines);
    spurt($conf, slurp($conf) =~ s/queues_api_keys [^;]+;//r);
    ok(($server->test_configuration)[0], 'queues_api_keys is not required');

    $server->configure(http => '');
    like(($server->test_configuration)[1], qr/add "queues_sqs_credentials/,
         'queues_sqs_credentials is');
};

$server->finish(allow => [qr/emerg.*queues_sqs_credentials/]);

done_testing;
