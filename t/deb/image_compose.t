#!/usr/bin/perl

# The section "Docker Compose" of docs/install/docker.md, and in its shell the README and
# the guides. compose() does with buildah what each command asks of an engine.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Dns;
use NgxQueues::Docs qw/blocks block/;
use NgxQueues::Docs::Features qw/inbox_conf @JOB_FEATURES/;
use NgxQueues::Docs::Guides ();
use NgxQueues::Docs::Jobs 'job_steps';
use NgxQueues::Endpoint;
use NgxQueues::Image qw/start result output compose_services/;
use NgxQueues::Process qw/children spurt slurp/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $page = 'docs/install/docker.md';
my %services = compose_services();
my $container = NgxQueues::Image->new('ngx_queues');
my $shell = NgxQueues::Image->new('shell');
my $dns = NgxQueues::Dns->on_port(53);
my $dir = $container->dir;
my $queues = '/v1/organizations/acme/projects/shop/queues';
my ($broker, $setup_log);

$dns->set(redis => { A => ['127.0.0.1'] });
$container->create_volumes;
output('cp', "$top/src/docker/conf.d/guides.conf.example", "$dir/conf.d");
start(@{ $services{redis}{command} }, '--dir', "$dir/messages");

sub succeed {
    my ($image, $service, @command) = @_;

    my ($status, $out) = result($image->run({
        %{ $services{$service} }, @command ? (command => \@command) : () }));

    is($status, 0, "$service: " . substr("@command" =~ tr/\n/ /r, 0, 50)) or diag($out);

    return $out;
}

# Returns the command's output. After a reload, it waits for the new workers.

sub compose {
    my ($arguments) = @_;

    if ($arguments eq 'up -d') {
        if ($broker) {
            $container->signal_stop;
            result($broker);
        }

        %services = compose_services();
        $setup_log = succeed($container, 'setup');
        $broker = $container->start_broker($services{queues});

        return '';
    }

    return succeed($shell, 'shell') if $arguments eq 'run --rm shell';

    my ($service, $command) = $arguments =~ /^(?:exec(?: -T)?|run --rm) (\w+) (.*)/
        or die "unknown command: docker compose $arguments\n";
    my %old = map { $_ => 1 } children($container->master);

    local $services{$service}{entrypoint} = $arguments =~ /^exec/ ? [] : undef;

    my $out = succeed($container, $service, split ' ', $command);

    wait_for { !grep { $old{$_} } children($container->master) } 40
        if $command eq 'nginx -s reload';

    return $out;
}

# Runs the page's block that matches, and then the further lines. Returns the
# output.

sub follow {
    my ($pattern, @more) = @_;

    my ($script, $out) = ('', '');

    for my $line (split(/\n/, block($page, $pattern)), @more) {
        if ($line =~ /^docker compose (.*)/) {
            $out .= compose("$1");

        } elsif ($line =~ /^cp /) {
            output('env', '-C', $dir, 'sh', '-c', $line);

        } elsif ($line ne 'cd src/docker') {
            $script .= $line =~ s{\$\(docker compose ([^)]*)\)}
                                 {"\$(echo '" . compose("$1") . "')"}er . "\n";
        }
    }

    return $out . output(qw/env no_proxy=* bash -ec/, $script);
}

sub status {
    my ($key) = @_;

    return NgxQueues::Client->new(port => 8080, key => $key)->get($queues)->{status};
}

sub sqs_status {
    my ($variables) = @_;

    return output('bash', '-ec', $variables . <<'END');
curl -sS -o /dev/null -w '%{http_code}' --noproxy '*' -d Action=ListQueues \
    --aws-sigv4 "aws:amz:$AWS_REGION:sqs" -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    "$AWS_ENDPOINT_URL_SQS"
END
}

sub published {
    return join ' ', map { "$_->{host_ip}:$_->{published}:$_->{target}" }
                         @{ $services{queues}{ports} };
}

is(published(), '127.0.0.1:8080:8080 127.0.0.1:9324:9324',
   'HTTP and SQS are published on loopback');
like("@{ $services{redis}{command} }", qr/--appendfsync always /, 'Redis syncs each write');

{
    local $ENV{REDIS_APPENDFSYNC} = 'everysec';

    my %changed = compose_services();

    like("@{ $changed{redis}{command} }", qr/--appendfsync everysec /, 'unless a variable changes that');
}

is($services{shell}{network_mode}, 'service:queues', "the shell has the broker's network");

# The volume is from a setup without SQS, and has a second key.

my %earlier = (secret => 's' x 40 . "\n", key => "qk_first\n",
               keys => sha256_hex('qk_first') . " admin * *\n"
                       . sha256_hex('qk_second') . " second * *\n");

for my $name (keys %earlier) {
    spurt("$dir/secrets/$name", $earlier{$name}, 0600);
    chown 33, 33, "$dir/secrets/$name";
}

is(follow(qr/^cd src/), "qk_first\n", 'an existing volume keeps its key');
is(status('qk_first'), 200, 'which works');
like(follow(qr/doctor/), qr/No problems found/, 'queuectl runs');

my $variables = follow(qr/^export/, 'export -p | grep -E " (AWS|QUEUES)_"') . "\n";
my ($sqs_secret) = $variables =~ /AWS_SECRET_ACCESS_KEY="(\S+)"/;

like($variables, qr/QUEUES_KEY="qk_first"/, 'the host gets the key');
is(sqs_status($variables), 200, 'and access to SQS');
unlike($setup_log, qr/qk_first|\Q$sqs_secret/, 'neither is logged');

# The README and the guides

follow(qr/guides\.conf/);

is(output(qw{curl -sS -o /dev/null -w %{http_version} --noproxy * --http2-prior-knowledge
             http://127.0.0.1:8085/google.pubsub.v1.Publisher/ListTopics}),
   2, 'the gRPC port is open');

sub configure {
    my ($text) = @_;

    spurt("$dir/conf.d/guide.conf",
          $text =~ s{secret_file=\K(?!/)}{/var/lib/ngx_queues/}gr, 0644);

    return compose('exec queues nginx -s reload');
}

sub commands {
    my ($guide) = @_;

    return map { $_->{kind} eq 'sh' ? $_->{text} : () } blocks($guide);
}

sub in_shell {
    my @commands = @_;

    return succeed($shell, 'shell', 'bash', '-ec', join '', @commands);
}

my ($setup) = commands('docs/quickstart.md');
my ($readme) = NgxQueues::Docs::Guides::readme_parts();
my $out = in_shell(map { $_->{kind} eq 'sh' ? $_->{text} : () } @$readme);

like($out, qr/"Hello, world".*"ok":true.*worker: welcome: .*mailbox full/s,
     "the README's commands");
unlike($out, qr/"error"/, 'all succeed');

configure(block('docs/jobs/scheduling.md', qr/queues_schedule nightly/));
unlike(in_shell($setup, commands('docs/compatible/queen.md')), qr/^\{"error"/m,
       'no request of queen.md fails');

for my $page ('http', @JOB_FEATURES) {
    my @commands = map { $_->{kind} eq 'sh' ? $_->{text} : () } job_steps($page, 'python');

    unlike(in_shell(@commands), qr/^\{"error"/m, "no request of jobs/$page.md fails");
}

configure(inbox_conf());
like(in_shell("curl -sS http://127.0.0.1:8000/webhooks -d 'an event'\n",
              'python3 docs/examples/queues/print_request.py 3000'),
     qr/^an event/m, "the README's inbox delivers to an application in the shell");

my ($save_secret, @try) = (commands('docs/webhooks/providers.md'))[0, 2, 3];

in_shell($save_secret);
configure(slurp("$top/docs/examples/stripe.conf"));
like(in_shell(@try), qr/^Stripe-Signature: t=.*invoice\.paid/ms,
     'the verified inbox, with its secret in run/');

like(in_shell($setup, (commands('docs/webhooks/send.md'))[0, 1], 'wait'),
     qr/^EZGH-Signature: t=/mi, 'a subscription delivers to localhost');

configure(block('docs/requests/replies.md', qr/queues_push_target renderer/));
like(in_shell(commands('docs/requests/replies.md')), qr/January.*February.*March/s,
     'the guide to replies');

# Another container, which starts after the broker

my $app = NgxQueues::Endpoint->new(plain => 1);

unlink "$dir/conf.d/guide.conf", "$dir/conf.d/guides.conf";
spurt("$dir/compose.override.yaml", block($page, qr/^services:/));
spurt("$dir/conf.d/inbox.conf",
      block($page, qr/queues_push_target/) =~ s/3000/$app->port/er, 0644);
follow(qr/source=test/);
like(published(), qr/:8080 .*:9324 127\.0\.0\.1:8000:8000$/, 'the override adds a port');

$dns->set(app => { A => ['127.0.0.1'] });
is(join(' ', @{ ($app->wait(1))[0] }{qw/uri body/}), '/webhooks?source=test Hello',
   'a request is replayed to another container');

# New keys

my ($key) = follow(qr/replace-keys/) =~ /^API key +(qk_\S+)$/m;

is(join(' ', map { status($_) } $key, 'qk_first', 'qk_second'), '200 401 200',
   'replace-keys replaces only its own API key');
is(slurp("$dir/secrets/key"), "$key\n", 'also in the file');
is(sqs_status($variables), 403, 'the old SQS key is rejected');
is(sqs_status(slurp("$dir/secrets/sqs.env")), 200, 'and the new one works');
is(slurp("$dir/secrets/secret"), $earlier{secret}, 'the secret stays');

$container->signal_stop;
is((result($broker))[0], 0, 'the broker stops');

# An override file's own SQS credentials replace the generated ones.

my $own = 'OWN ' . 'x' x 40 . " own * *\n";

{
    local $services{queues}{environment}{QUEUES_SQS_CREDENTIALS} = $own;

    like(succeed($container, 'queues', qw/queues-entrypoint nginx -T/),
         qr{^queues_sqs_credentials "/tmp/}m, 'a variable sets the credentials');
}

spurt("$dir/conf.d/own.sqs", $own, 0644);
spurt("$dir/conf.d/sqs.conf", 'queues_sqs_credentials conf.d/own.sqs;', 0644);
unlike(succeed($container, 'queues', qw/queues-entrypoint nginx -T/),
       qr{ngx_queues/sqs_credentials}, 'or a file in conf.d');

done_testing;
