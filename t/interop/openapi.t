#!/usr/bin/perl

# The clients that OpenAPI Generator makes for Java and Go, with its defaults, work.
# They also work with a later server, whose responses have new fields and error codes.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'temp_dir';
use NgxQueues::Push;
use NgxQueues::Toolchains qw/maven_build go_build output_of @JAVA/;

my $generator = maven_build('t/interop/openapi/generator');
my $generated = temp_dir();

for my $language (qw/java go/) {
    my $log = output_of(@JAVA, '-cp', $generator, 'org.openapitools.codegen.OpenAPIGenerator', 'generate',
                        '-i', "$NgxQueues::Process::top/docs/api/openapi.yaml",
                        '-g', $language, '-o', "$generated/$language");

    is(join('', grep { /\] ERROR |COLLISION|^wait status/ } split /^/, $log), '', "$language: generated");
}

my %command = (
    java => [@JAVA, '-cp', maven_build('t/interop/openapi/java', "$generated/java/pom.xml" => 'pom.xml',
                                       "$generated/java/src/main" => 'src/main'), 'Flows'],
    go => [go_build('t/interop/openapi/go', "$generated/go" => '.') . '/flows'],
);

my $site = NgxQueues::Push->new(server => <<'END');
location /later/ {
    proxy_pass http://127.0.0.1:%%PORT%%/;
    sub_filter_types application/json;
    sub_filter_once off;
    sub_filter '{"' '{"later":"field","';
    sub_filter receipt_handle_invalid later_result;
    sub_filter queue_not_found later_error;
}
END

my %transcript = (current => <<'END');
created jobs
received first mail 1
extended true
running inFlight
acknowledged true receipt_handle_invalid
finished acknowledged
peeked 3
deleted 1 1
moved 1
empty 0
paused paused paused
subscribed active
updated 50 [X-Token]
rotated true
listed 2
error 404 queue_not_found
END

$transcript{later} = $transcript{current} =~ s/receipt_handle_invalid/later_result/r
                                          =~ s/queue_not_found/later_error/r;

for my $language (sort keys %command) {
    for my $version (qw/current later/) {
        my $project = "$language-$version";
        my $url = $site->server->url . ($version eq 'later' ? '/later' : '');
        my $endpoint = 'https://hooks.example.com:' . $site->endpoint->port . "/$project";

        is(output_of(@{ $command{$language} }, $url, $site->server->key, $project, $endpoint),
           $transcript{$version}, "$language: the flows work with the $version server") or next;

        my ($delivery) = $site->endpoint->wait(1, path => "/$project");

        is("$delivery->{headers}{'x-token'} $delivery->{json}{messages}[0]{body}", 't c',
           'and the subscription delivers');
    }
}

$site->finish;
done_testing;
