#!/usr/bin/perl

# The clients that OpenAPI Generator and oapi-codegen make for Java and Go work. They
# also work with a later server, whose responses have new fields and error codes.
# None removes a setting or moves a message that its caller did not name.

use strict;
use warnings;

use List::Util 'pairkeys';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Toolchains qw/maven_build go_build output_of @JAVA/;

my $SOURCES = 't/interop/openapi';

my $top = $NgxQueues::Process::top;
my $document = "$top/docs/api/openapi.yaml";
my $generator = maven_build("$SOURCES/generator");
my $generated = temp_dir();

sub generate {
    my ($name, @options) = @_;

    my $log = output_of(@JAVA, '-cp', $generator, 'org.openapitools.codegen.OpenAPIGenerator', 'generate',
                        '-i', $document, '-o', "$generated/$name", @options);

    is(join('', grep { /\] ERROR |COLLISION|^wait status/ } split /^/, $log), '', "$name: generated");

    return "$generated/$name";
}

# Returns the class path. Each build replaces the previous one, so its classes move.

sub build_java {
    my ($name, $library, @options) = @_;

    my $client = generate($name, '-g', 'java', @options);
    my ($classes, $jars) = split /:/, maven_build("$SOURCES/java",
        "$client/pom.xml" => 'pom.xml', "$client/src/main" => 'src/main',
        "$SOURCES/$library/Library.java" => 'src/main/java/Library.java'), 2;

    system('mv', $classes, "$client/classes") == 0 or die "cannot move $classes\n";

    return "$client/classes:$jars";
}

sub java_programs {
    my ($classpath, @options) = @_;

    return { map { lc($_) => [@JAVA, @options, '-cp', $classpath, $_] } qw/Flows Guards/ };
}

my $spring = build_java(spring => qw/restclient --library restclient/);
my $plain = build_java(plain => qw/restclient --library restclient -p openApiNullable=false/);
my $go = go_build("$SOURCES/go", generate(go => qw/-g go/) => '.');

is(output_of(qw/go -C/, "$top/$SOURCES/oapi-codegen", qw/tool oapi-codegen -package queues/,
             '-generate', 'types,client', '-o', "$generated/client.go", $document) =~ s/^go: downloading .*\n//mgr,
   '', 'oapi-codegen: generated');

my $oapi = go_build("$SOURCES/oapi-codegen", "$generated/client.go" => 'queues/client.go');

# Spring's clients write unset fields as null, unless their mapper omits those. With
# openApiNullable, they omit at least the settings that null removes.

my %programs = (
    'java'                   => java_programs(build_java(java => 'okhttp')),
    'spring'                 => java_programs($spring),
    'spring-omitting'        => java_programs($spring, '-DomitNulls=true'),
    'spring-plain'           => java_programs($plain),
    'spring-plain-omitting'  => java_programs($plain, '-DomitNulls=true'),
    'go'                     => { flows => ["$go/flows"], guards => ["$go/guards"] },
    'oapi-codegen'           => { guards => ["$oapi/guards"] },
);

my $site = NgxQueues::Push->new(push => 'queues_signature svix svix;', server => <<'END');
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

for my $client (grep { $programs{$_}{flows} } sort keys %programs) {
    for my $version (qw/current later/) {
        my $project = "$client-$version";
        my $url = $site->server->url . ($version eq 'later' ? '/later' : '');
        my $endpoint = 'https://hooks.example.com:' . $site->endpoint->port . "/$project";

        is(output_of(@{ $programs{$client}{flows} }, $url, $site->server->key, $project, $endpoint),
           $transcript{$version}, "$client: the flows work with the $version server") or next;

        my ($delivery) = $site->endpoint->wait(1, path => "/$project");

        is("$delivery->{headers}{'x-token'} $delivery->{json}{messages}[0]{body}", 't c',
           'and the subscription delivers');
    }
}

# A program of guards changes one plain setting of a queue and of a target, and checks in
# without schedules. Of three retries and three dead letters, it then selects none, one
# and all. Finally, it sets the queue's rateLimit to null.

my $REJECTED = '400 invalid_argument';

my @STEPS = (
    update => 60, target => 50, 'check-in' => 'true', 'check-out' => 'false',
    'run none' => $REJECTED, 'run one' => 1, 'run all' => 2,
    'move none' => $REJECTED, 'move one' => 1, 'move all' => 2, removal => 'false',
);

my %DIFFERENCES = (
    'go'              => { removal => 'true' },
    'spring'          => { removal => $REJECTED },
    'spring-omitting' => { removal => 'true' },
    'spring-plain'    => { map { $_ => $REJECTED } qw/update target check-in removal/, 'run all', 'move all' },
);

# Returns the subscription's id, a dead letter's id and a retry's id.

sub prepare {
    my ($project) = @_;

    my $new_queue = sub { NgxQueues::Queue->new($site->server, project => "o/$project", name => @_) };

    $new_queue->($_) for qw/dead hooks reports/;

    my $work = $new_queue->('work', retryPolicy => { delaysSeconds => [3600] },
        redrivePolicy => { deadLetterQueueId => 'dead', maxReceiveCount => 5 },
        rateLimit => { messages => 100, burst => 100 }, schedules => [{ name => 'rare', cron => '0 0 29 2 *' }]);

    $work->send('a' .. 'f');

    my @messages = $work->receive(maxMessages => 6);

    $work->dead_letter('failed', @messages[0 .. 2]);
    $work->fail(0, 'failed', @messages[3 .. 5]);

    my $subscription = expect($site->server->client->post("/v1/organizations/o/projects/$project/subscriptions", {
        queueId => 'hooks', reportQueueId => 'reports',
        retryPolicy => { delaysSeconds => [5] }, rateLimit => { requests => 5 },
        target => { url => 'https://hooks.example.com/', format => 'raw',
                    attributeHeaders => { A => 'a' }, signature => { name => 'svix' } },
    }), 201);

    return $subscription->{subscription}, map { $_->{messageId} } @messages[0, 3];
}

sub removable_settings {
    my ($project, $id) = @_;

    my ($queue, $subscription) = map {
        expect($site->server->client->get("/v1/organizations/o/projects/$project/$_"), 200)
    } 'queues/work', "subscriptions/$id";

    return { %$queue{qw/redrivePolicy retryPolicy rateLimit schedules/},
             push => [@$subscription{qw/retryPolicy rateLimit reportQueueId/},
                      @{ $subscription->{target} }{qw/attributeHeaders signature/}] };
}

for my $client (sort keys %programs) {
    my ($subscription, @ids) = prepare($client);
    my %result = (@STEPS, %{ $DIFFERENCES{$client} // {} });
    my $settings = removable_settings($client, $subscription);

    is(output_of(@{ $programs{$client}{guards} }, $site->server->url, $site->server->key, $client, $subscription, @ids),
       join('', map { "$_: $result{$_}\n" } pairkeys @STEPS), "$client: it moves only the selected messages");

    $settings->{rateLimit} = undef if $result{removal} eq 'true';

    is_deeply(removable_settings($client, $subscription), $settings, 'and keeps the settings that it did not name');
}

$site->finish;
done_testing;
