#!/usr/bin/perl

# Google's Pub/Sub clients and Spring Cloud GCP, with their defaults, over TLS and
# with an API key. The Go and Spring workers use the settings of the manual.
#
# Each worker creates the topic and subscription "jobs", publishes 60 messages with
# three ordering keys, and subscribes. It prints "start NAME" and "end NAME BYTES"
# for a message, whose attribute "name" selects the work:
#
#     fail...       fails
#     slow...       waits for a file with that name
#     relay-NAME    publishes its data as NAME
#
# After SIGTERM it prints "stopping", and stops as its client's manual says.

use strict;
use warnings;

use IO::Socket::INET;
use JSON::PP 'encode_json';
use List::Util 'uniq';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Jwt;
use NgxQueues::Process qw/spawn reap slurp spurt temp_dir/;
use NgxQueues::Pubsub;
use NgxQueues::Toolchains qw/maven_build go_build python_env @JAVA/;
use NgxQueues::Wait;

my $page = 'docs/compatible/pubsub-grpc.md';
my $programs = 't/interop/pubsub';

# Stands in for Google's metadata and token servers.

my $google = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 16, Blocking => 0)
    or die "listen: $!\n";

my ($server, $api, $dir, $classpath);

my %commands = (
    go => sub {
        spurt("$dir/connect.go", sprintf <<'END', settings(qr/pubsub\.NewClient/));
package main

import (
	"context"
	"os"

	"cloud.google.com/go/pubsub/v2"
	"golang.org/x/oauth2"
	"google.golang.org/api/option"
)

func connect(ctx context.Context) (*pubsub.Client, error) {
%s
	return client, err
}
END
        go_build("$programs/go", "$dir/connect.go" => 'connect.go') . '/interop';
    },
    java => sub { java('Worker') },
    python => sub {
        python_env("$programs/python"), "$NgxQueues::Process::top/$programs/python/worker.py";
    },
    spring => sub {
        spurt("$dir/application.properties", settings(qr/^spring\./)
              . "spring.cloud.gcp.pubsub.publisher.enable-message-ordering=true\n"
              . "spring.main.keep-alive=true\n");
        java('SpringWorker');
    },
);

for my $client (@ARGV ? @ARGV : sort keys %commands) {
    subtest $client => sub {
        $dir = temp_dir();
        $server = NgxQueues::Pubsub::server(auth => 1, workers => 3, http2 => 1, tls => 1,
                                            redis => { aof => 1, clock => 1 });
        $api = NgxQueues::Pubsub->new($server);
        $api->topic('dead');
        $api->sub('dead', 'dead', ackDeadlineSeconds => 15);

        my $worker = start_worker($commands{$client}->());

        ordering();
        ok printed(qr/^health UP$/m), 'the health indicator is up' if $client eq 'spring';
        large_message();
        dead_letter();
        slow_handler();

        # Before 1.27.1, nginx keeps an idle connection that opened during the reload until keepalive_timeout.
        disruption(reload => sub { $server->reload(drained => 30 + 75) });
        disruption(restart => sub { $server->redis->restart });
        exactly_once();
        $client eq 'spring' ? abandoning_stop($worker) : graceful_stop($worker);

        ok !$google->accept, 'the client asked Google for nothing';
        diag output() =~ s/^(?:start|end) .*\n//mgr if !Test::More->builder->is_passing;
        $server->finish;
    };
}

done_testing;


sub host { return '127.0.0.1:' . $server->tls_port }

sub settings { return block($page, shift) =~ s/queues\.example\.com:443/host()/er }

sub java {
    my ($class) = @_;

    $classpath //= maven_build("$programs/java", 'docs/examples/pubsub/QueuesConfig.java'
                                                 => 'src/main/java/com/example/QueuesConfig.java');

    my $keytool = spawn({}, qw/keytool -importcert -noprompt -storepass changeit/,
                        -keystore => "$dir/trusted", -file => $server->ca);

    die "keytool failed\n" if reap($keytool, 60) // 1;

    return @JAVA, "-Duser.home=$dir",
           "-Djavax.net.ssl.trustStore=$dir/trusted", '-Djavax.net.ssl.trustStorePassword=changeit',
           -cp => $classpath, "com.example.$class";
}

sub start_worker {
    my (@command) = @_;

    # An application keeps its service account for Google's other services.

    spurt("$dir/google.json", encode_json({
        type => 'service_account', client_id => '1', client_email => 'app@example.com',
        private_key_id => '1', private_key => slurp(NgxQueues::Jwt->rsa->private),
        token_uri => 'http://127.0.0.1:' . $google->sockport,
    }));

    my %env = (
        PATH => $ENV{PATH}, HOME => $dir, QUEUES_KEY => $server->key, PUBSUB_HOST => host(),
        SSL_CERT_FILE => $server->ca, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH => $server->ca,
        NO_GCE_CHECK => 'true', GCE_METADATA_HOST => '127.0.0.1:' . $google->sockport,
        GOOGLE_APPLICATION_CREDENTIALS => "$dir/google.json", GOOGLE_CLOUD_PROJECT => 'other',
    );

    return spawn({ out => "$dir/out" }, 'env', '-i', "--chdir=$dir",
                 (map { "$_=$env{$_}" } keys %env), @command);
}

sub output { return slurp("$dir/out") }

sub printed {
    my ($pattern) = @_;

    return wait_for { output() =~ $pattern } 90;
}

# The names with this prefix, in the order in which their handlers started or ended

sub started { return @{ [output() =~ /^start (\Q$_[0]\E\S*)/mg] } }
sub ended   { return @{ [output() =~ /^end (\Q$_[0]\E\S*)/mg] } }

sub job {
    my ($name, $key, $data) = @_;

    return { %{ NgxQueues::Pubsub::keyed($key // '', $data // 'job') },
             attributes => { name => $name } };
}

sub counts { return $api->counts('jobs')->{json}{counts} }

sub drained {
    return wait_for { my $counts = counts(); $counts && !$counts->{visible} && !$counts->{inFlight} } 90;
}


sub ordering {
    wait_for { ended('key') >= 60 } 90 or die output();

    is_deeply [map { [ended("key$_")] } 0 .. 2],
              [map { my $key = $_; [map { "key$key-" . ($_ * 3 + $key) } 0 .. 19] } 0 .. 2],
              'each ordering key is handled in order';
    ok drained(), 'and acknowledged';

    return;
}

sub large_message {
    $api->publish('jobs', job('relay-large', '', 'x' x 7_000_000));

    ok printed(qr/^end large 7000000$/m), 'a message over 4 MiB is received and published';

    return;
}

sub dead_letter {
    $api->publish('jobs', job('fail', 'broken'));

    my $letter = wait_for { ($api->pull('dead', 1))[0] } 90;

    is $letter->{message}{attributes}{name}, 'fail', 'a failing message becomes a dead letter';
    is scalar(started('fail')), 5, 'after five attempts';

    $api->ack('dead', $letter);
    $api->publish('jobs', job('later', 'broken'));

    ok printed(qr/^end later /m), 'and its key continues';

    return;
}

# Clients extend deadlines on their own timers, so Redis's clock cannot be advanced.
# Instead, the handler runs until a later and longer lease has expired.

sub slow_handler {
    $api->publish('jobs', job('slow'));
    printed(qr/^start slow$/m);

    $api->publish('dead', 'timer');
    $api->pull('dead', 1);
    $api->ack('dead', wait_for { ($api->pull('dead', 1, wait => 1))[0] } 90);
    spurt("$dir/slow", '');

    ok drained(), 'a handler outlasts the ack deadline';
    is scalar(started('slow')), 1, 'and runs once';

    return;
}

sub disruption {
    my ($name, $action) = @_;

    $api->publish('jobs', job("slow-$name"));
    printed(qr/^start slow-$name$/m);

    $api->publish('jobs', map { job("relay-$name-$_") } 1 .. 100);
    printed(qr/^end relay-$name-/m);
    $action->();

    wait_for { $api->publish_answer('jobs', job("$name-after"))->{status} == 200 };
    spurt("$dir/slow-$name", '');

    ok wait_for(sub { uniq(ended("$name-")) == 101 }, 90), "$name: no message is lost";
    ok drained(), "$name: all are acknowledged";

    return;
}

sub exactly_once {
    $api->patch('subscriptions', 'jobs', { subscription => { enableExactlyOnceDelivery => \1 },
                                           updateMask => 'enableExactlyOnceDelivery' });
    $api->publish('jobs', map { job("once-$_", 'once') } 1 .. 20);

    ok drained(), 'exactly-once delivery';
    is_deeply [started('once')], [map { "once-$_" } 1 .. 20], 'is in order, without duplicates';

    return;
}

sub graceful_stop {
    my ($worker) = @_;

    $api->publish('jobs', job('slow-stop'));
    printed(qr/^start slow-stop$/m);

    kill TERM => $worker;
    printed(qr/^stopping$/m);
    spurt("$dir/slow-stop", '');

    ok defined reap($worker, 90), 'the worker stops';
    is scalar(ended('slow-stop')), 1, 'after its running handler';
    is counts()->{inFlight}, 0, 'whose message is acknowledged';

    return;
}

# Spring's channel adapter does not wait for running handlers.

sub abandoning_stop {
    my ($worker) = @_;

    $api->publish('jobs', job('slow-stop'));
    printed(qr/^start slow-stop$/m);

    kill TERM => $worker;
    ok defined reap($worker, 90), 'the worker stops';

    $server->redis->advance(600);
    is join(' ', map { $_->{message}{attributes}{name} } $api->pull('jobs', 10)), 'slow-stop',
       'and its unfinished message is redelivered';

    return;
}
