package NgxQueues::SqsPrograms;

# Builds and starts the programs of t/interop/sqs, with the manual's settings.
#
#     my ($java, $go, $python) = build_programs();
#     start_program($server, "$dir/log", {}, @$java, 'interop.Sdk');
#
# $go is the folder of the binaries. A program runs in the folder of its log.

use strict;
use warnings;

use Exporter 'import';
use File::Basename 'dirname';

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spawn spurt temp_dir/;
use NgxQueues::Sqs;
use NgxQueues::Toolchains qw/maven_build go_build python_env @JAVA/;

our @EXPORT_OK = qw/build_programs start_program/;

my $PAGE = 'docs/compatible/sqs.md';


sub build_programs {
    my $settings = temp_dir();

    spurt("$settings/Settings.java", <<'END' . block($PAGE, qr/\@Bean/) . "}\n");
package interop;

import io.awspring.cloud.autoconfigure.sqs.SqsAsyncClientCustomizer;
import java.net.URI;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;

@Configuration
class Settings {
END

    spurt("$settings/Listener.java", <<'END' . block($PAGE, qr/\@SqsListener/) . "}\n");
package interop;

import io.awspring.cloud.sqs.annotation.SqsListener;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;

@Component
@Profile("manual")
class Listener {
END

    spurt("$settings/settings.go", <<'END' . block($PAGE, qr/func newClient/));
package main

import (
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)
END

    my $classpath = maven_build(
        't/interop/sqs/java', map { ("$settings/$_.java" => "src/main/java/interop/$_.java") } qw/Settings Listener/);

    return ([@JAVA, '-cp', $classpath],
            go_build('t/interop/sqs/go', "$settings/settings.go" => 'worker/settings.go'),
            python_env('t/interop/sqs/python'));
}


sub start_program {
    my ($server, $log, $env, @command) = @_;

    my $dir = dirname($log);

    delete local @ENV{ grep { /^(?:AWS|CELERY|SPRING)_|_proxy$/i } keys %ENV };

    return spawn({ out => $log, death => 'TERM', env => {
        HOME => $dir, PYTHONDONTWRITEBYTECODE => 1,
        AWS_EC2_METADATA_DISABLED => 'true', AWS_ACCESS_KEY_ID => 'all',
        (map { $_ => 'us-east-1' } qw/AWS_REGION AWS_DEFAULT_REGION/),
        (map { $_ => $server->url } qw/AWS_ENDPOINT_URL AWS_ENDPOINT_URL_SQS/),
        (map { $_ => NgxQueues::Sqs::secret() } qw/AWS_SECRET_ACCESS_KEY SQS_SECRET/),
        %$env,
    } }, 'env', "--chdir=$dir", @command);
}

1;
