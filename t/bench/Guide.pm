package Guide;

# The rates of docs/deploy.md's configuration, with its "appendfsync always" and with "everysec".

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;

use Bench;
use Figures;

my $SECRET = 'whsec_' . 'a' x 48;
my @SETTINGS = qw/always everysec/;

# The guide's queues and inbox, without deliveries

sub start_guide {
    my $guide = block('docs/deploy.md', qr/^queues_secret_file /m);
    my $secret_file = temp_dir() . '/stripe.secret';
    my $http = join '', $guide =~ /^(queues_(?:spool|project_limit|signature|queue) .*\n)/mg;

    spurt($secret_file, "$SECRET\n", oct 600);

    return NgxQueues::Server->new(log_level => 'warn',
        redis => { aof => 1, port_only => 1, config => ['--auto-aof-rewrite-percentage', 0] },
        http => $http =~ s{/var/lib/nginx}{%%DIR%%}r =~ s{secret_file=\K[^;]+}{$secret_file}r =~ s/ push=app//r,
        server => join '', 'access_log off; keepalive_requests 1000000000;',
                           $guide =~ m{^(location = /webhooks/.*\n)}m);
}

sub job { return Bench::post_text('/v1/organizations/acme/projects/shop/queues/jobs/messages', one()) }

sub webhook {
    my ($time, $body) = (time, 'x' x 2048);
    my $mac = hmac_sha256_hex("$time.$body", $SECRET);

    return Bench::post_text('/webhooks/stripe', $body) =~ s/^Authorization: .*\r/Stripe-Signature: t=$time,v1=$mac\r/mr;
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
    my $server = start_guide();

    die "Redis would sync to a tmpfs; set TMPDIR to a directory on a disk\n"
        if qx{df --output=fstype ${\ $server->redis->dir}} =~ /tmpfs/;

    return Bench::on($server, sub {
        summary_table('Accepted per second', ['', (map { "`appendfsync $_`" } @SETTINGS), 'Ratio'],
            (map { compare('Jobs of 200 bytes', jobs => \&job, $_) } 1, 32),
            (map { compare('Signed webhooks of 2 KB', inbox => \&webhook, $_) } 1, 32));
    });
}

1;
