#!/usr/bin/perl

# The Terraform examples of docs/compatible/sqs.md and pubsub.md, with OpenTofu and
# the real providers. It takes minutes, because the AWS provider waits after
# each change. It is skipped unless TOFU_PREFIX or build/tofu has them:
#
#     micromamba create -p build/tofu -c conda-forge opentofu \
#         terraform-provider-aws terraform-provider-google

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spawn reap free_port slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $prefix = $ENV{TOFU_PREFIX} // "$NgxQueues::Process::top/build/tofu";
my $plugins = "$prefix/plugins/registry.terraform.io";

plan(skip_all => "OpenTofu and its providers are not in $prefix")
    if grep { !-e } "$prefix/bin/tofu", map { "$plugins/hashicorp/$_" } qw/aws google/;

alarm 1800;

my $dir = temp_dir();
my $proxy = '127.0.0.1:' . free_port();
my %options = NgxQueues::Sqs::server_options();

# A request for any other host goes to the proxy, which only records it. It also
# stands in for the metadata server, which Google's provider always probes.

$options{http} .= <<"END";
queues_push off;
queues_push_allow_localhost on;

server {
    listen $proxy;
    access_log %%DIR%%/proxy.log;
    location / { return 403; }
    location /computeMetadata/ { access_log off; return 404; }
}
END
$options{locations} = <<'END';
location / { queues_sqs_api o/p unenforced=store; }
location /v1/projects/ { queues_pubsub_api o; }
END

my $server = NgxQueues::Server->new(%options);
my $sqs = NgxQueues::Sqs->new($server);

spurt("$dir/tofurc",
      qq(provider_installation {\n filesystem_mirror { path = "$prefix/plugins" }\n}\n));

my %env = (
    HOME => $dir, PATH => '/usr/bin:/bin', TF_CLI_CONFIG_FILE => "$dir/tofurc",
    GOGC => 800,    # the providers start faster with fewer garbage collections
    CHECKPOINT_DISABLE => 1, OTEL_SDK_DISABLED => 'true',
    HTTP_PROXY => "http://$proxy", HTTPS_PROXY => "http://$proxy",
    AWS_EC2_METADATA_DISABLED => 'true', GCE_METADATA_HOST => $proxy,
    AWS_REGION => 'us-east-1', AWS_ACCESS_KEY_ID => 'all',
    AWS_SECRET_ACCESS_KEY => NgxQueues::Sqs::secret(),
    GOOGLE_OAUTH_ACCESS_TOKEN => $server->key,
);

# The providers' addresses in conda-forge's packages, and settings that the guides
# mention or that real configurations often have.

my $more = <<'END';
terraform {
  required_providers {
    aws    = { source = "registry.terraform.io/hashicorp/aws" }
    google = { source = "registry.terraform.io/hashicorp/google" }
  }
}

data "aws_caller_identity" "current" {}

resource "aws_sqs_queue" "encrypted" {
  name                        = "encrypted.fifo"
  fifo_queue                  = true
  content_based_deduplication = true
  deduplication_scope         = "messageGroup"
  fifo_throughput_limit       = "perMessageGroupId"
  visibility_timeout_seconds  = 60
  kms_master_key_id           = "alias/billing"
  redrive_allow_policy        = jsonencode({ redrivePermission = "denyAll" })
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "billing"
      Effect    = "Allow"
      Action    = "sqs:SendMessage"
      Resource  = "*"
      Principal = { AWS = data.aws_caller_identity.current.arn }
    }]
  })
}

resource "google_pubsub_topic" "dead" {
  name                       = "dead"
  message_retention_duration = "6000s"
}

resource "google_pubsub_subscription" "push" {
  name                       = "push"
  topic                      = google_pubsub_topic.invoices.id
  labels                     = { team = "billing" }
  filter                     = "attributes:id"
  enable_message_ordering    = true
  retain_acked_messages      = true
  message_retention_duration = "6000s"
  expiration_policy { ttl = "" }
  retry_policy { minimum_backoff = "60s" }
  dead_letter_policy {
    dead_letter_topic     = google_pubsub_topic.dead.id
    max_delivery_attempts = 60
  }
  push_config {
    push_endpoint = "http://localhost:8080/billing"
    no_wrapper { write_metadata = true }
  }
}
END

my $config = join "\n", $more,
    map { block("docs/compatible/$_", qr/^provider /m) } 'sqs.md', 'pubsub.md';

sub tofu {
    my (@arguments) = @_;

    local %ENV = %env;

    my $port = $server->port;

    spurt("$dir/main.tf", $config =~ s/:(?:9324|8080)\b/:$port/gr);
    unlink "$dir/out";

    my $pid = spawn({ out => "$dir/out", death => 'TERM' }, "$prefix/bin/tofu",
                    "-chdir=$dir", @arguments, '-no-color', '-input=false');

    is(reap($pid, 600), 0, "tofu @arguments") or diag(slurp("$dir/out"));

    return slurp("$dir/out");
}

sub settings {
    my $queue = $sqs->attributes(QueueUrl => 'invoices');
    my $tags = $sqs->call(ListQueueTags => QueueUrl => 'invoices')->{Tags};
    my ($topic, $subscription) =
        map { $server->client->get("/v1/projects/shop/$_")->{json} }
            qw{topics/invoices subscriptions/archive};

    return [ $queue->{VisibilityTimeout}, $tags->{team},
             $subscription->{ackDeadlineSeconds}, $topic->{labels}{team} ];
}

tofu('init');
tofu(qw/apply -auto-approve/);
is_deeply(settings(), [ (60, 'billing') x 2 ], 'created');
tofu(qw/plan -detailed-exitcode/);

$config =~ s/(= "?)60/${1}90/g;
$config =~ s/billing/sales/g;

like(tofu(qw/apply -auto-approve/), qr/0 added, 6 changed, 0 destroyed/,
     'updated in place');
is_deeply(settings(), [ (90, 'sales') x 2 ], 'the new settings');

tofu(qw/destroy -auto-approve/);
is_deeply($sqs->call('ListQueues'), {}, 'no queues are left');
is($server->client->get("/v1/projects/shop/$_")->{body}, '{}', "no $_ are left")
    for qw/topics subscriptions/;

is(slurp($server->dir . '/proxy.log'), '', 'no other host was contacted');

$server->finish;

done_testing;
