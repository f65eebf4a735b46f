package Guide;

# The configuration of docs/deploy.md: its rates with its "appendfsync always" and with
# "everysec", and what its spool costs while Redis is healthy.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Time::HiRes 'sleep';

use NgxQueues::Docs 'blocks';
use NgxQueues::Metrics;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

use Bench;
use Figures;

my $SECRET = 'whsec_' . 'a' x 48;
my $WEBHOOKS = 2000;            # per round of spool_cost()
my @SETTINGS = qw/always everysec/;

# The guide's queues and inbox. With app_port, it delivers the webhooks. accept names a further risk.
# /webhooks/unspooled is the inbox without the spool.

sub start_guide {
    my (%options) = @_;

    my $app_port = $options{app_port};
    my $guide = join '', map { $_->{text} } blocks('docs/deploy.md');
    my $secret_file = temp_dir() . '/stripe.secret';
    my $http = join '', $guide =~ /^(queues_(?:spool|project_limit|signature|queue) .*\n)/mg;
    my ($inbox) = $guide =~ m{^(location = /webhooks/.*\n)}m;
    my ($target) = $guide =~ m{^(location = /_app .*?^\}\n)}ms;

    spurt($secret_file, "$SECRET\n", oct 600);
    $http =~ s/ push=app// if !$app_port;

    return NgxQueues::Server->new(log_level => 'warn',
        redis => { Bench::synced_redis(), port_only => 1 }, accept => join(' ', Bench::RISKS, $options{accept} // ()),
        http => $http =~ s{/var/lib/nginx}{%%DIR%%}r =~ s{secret_file=\K[^;]+}{$secret_file}r,
        server => join '', 'access_log off; keepalive_requests 1000000000; location = /metrics { queues_metrics; }',
                           $inbox, $inbox =~ s/stripe \{/unspooled { queues_spool off;/r,
                           $app_port ? $target =~ s/^ *include .*//mr =~ s/:3000/:$app_port/r : ());
}

sub job { return Bench::post_text('/v1/organizations/acme/projects/shop/queues/jobs/messages', one()) }

sub webhook {
    my ($location) = @_;

    my ($time, $body) = (time, Bench::varied_json(2048));
    my $mac = hmac_sha256_hex("$time.$body", $SECRET);

    return Bench::post_text("/webhooks/$location", $body) =~ s/^Authorization: .*\r/Stripe-Signature: t=$time,v1=$mac\r/mr;
}

sub compare {
    my ($title, $queue, $request, $senders) = @_;

    my %rates;

    for my $round (1 .. 3 * rounds) {
        for my $setting ($round % 2 ? @SETTINGS : reverse @SETTINGS) {
            redis()->command(qw/CONFIG SET appendfsync/, $setting);
            push @{ $rates{$setting} }, blast(0.5, c => $senders, r => Bench::file($request->()))->{rate};
            NgxQueues::Queue->existing(server(), 'acme/shop', $queue)->post('/purge');
            used_memory();
        }
    }

    my $ratio = median(map { $rates{always}[$_] / $rates{everysec}[$_] } 0 .. $#{ $rates{always} });

    return ["$title, $senders " . ($senders == 1 ? 'sender' : 'senders'),
            (map { sprintf '%.0f', median(@{ $rates{$_} }) } @SETTINGS), sprintf '%.2f', $ratio];
}

sub lines {
    my $server = start_guide(accept => 'appendfsync');

    return Bench::on($server, sub {
        summary_table('Accepted per second', ['', (map { "`appendfsync $_`" } @SETTINGS), 'Ratio'],
            (map { compare('Jobs of 200 bytes', jobs => \&job, $_) } 1, 32),
            (map { compare('Signed webhooks of 2 KB', inbox => sub { webhook('stripe') }, $_) } 1, 32));
    });
}

sub from_arrival_to_delivery {
    my ($location) = @_;

    my $inbox = NgxQueues::Queue->existing(server(), 'acme/shop', 'inbox');
    my $counts = sub { sleep 0.05; $inbox->counts };

    my $spent = spent(sub {
        load('blast', c => connections(), n => $WEBHOOKS, r => Bench::file(webhook($location)));
        wait_with_progress { $counts->() eq '0 0 0' } $counts, 20 or die "deliveries stalled\n";
    });

    return { %$spent, answers => $WEBHOOKS };
}

sub spool_cost {
    my $app = do {
        local $ENV{NGX_QUEUES_MODULE} = '';

        NgxQueues::Server->new(redis => 0, queues => 0, log_level => 'warn',
                               locations => 'access_log off; location / { return 200; }');
    };
    my $server = start_guide(app_port => $app->port);
    my %runs;

    Bench::on($server, sub {
        for my $round (1 .. 4 * rounds) {
            push @{ $runs{$_} }, from_arrival_to_delivery($_)
                for $round % 2 ? qw/unspooled stripe/ : qw/stripe unspooled/;
        }
    });

    die "a webhook was spooled although Redis is healthy\n"
        if NgxQueues::Metrics->new($server->client)->value('queues_spool_outcomes_total{outcome="spooled"}');

    my ($without, $with) = @runs{qw/unspooled stripe/};

    row('Healthy Redis, arrival to delivery, `queues_spool off`', cpu => [cpu(1, '', @$without)]);

    return row('Healthy Redis, arrival to delivery, with the spool', cpu => [cpu(1, '', @$with)], values => [
        share(median(map { ratio('', $with->[$_], $without->[$_]) } 0 .. $#$with), 'row above')]);
}

1;
