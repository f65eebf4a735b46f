package NgxQueues::Sample;

# Opens a sample of t/data/stored with the current build, at the time of its recording.
#
#     sample_opens('0.4.0');                  on a single Redis, with the documented ACL
#     sample_opens('0.4.0', cluster => 1);    after the import of docs/operate/cluster.md

use strict;
use warnings;

use Exporter 'import';
use File::Find 'find';
use JSON::XS 'decode_json';
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Findings 'documented_acl';
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::RedisCluster;
use NgxQueues::RedisImport;
use NgxQueues::RedisServer;
use NgxQueues::Scenario ();
use NgxQueues::ScenarioSite;

our @EXPORT_OK = qw/$SAMPLES samples sample_opens copy/;

our $SAMPLES = "$NgxQueues::Process::top/t/data/stored";

# Sizes and verdicts are computed for each response, and a release may improve them.
my $NOT_STORED = qr/^(?:approximateBytes|problems|deadLettersOnExpiry)$/;

sub samples {
    return map { $_->[1] } sort { $a->[0] cmp $b->[0] }
           map { [s/(\d+)/sprintf '%04d', $1/ger, $_] } map { s{.*/}{}r } glob "$SAMPLES/*";
}

sub copy {
    my @paths = @_;

    return system('cp', '-R', @paths) == 0 || die "cannot copy @paths\n";
}

sub sample_opens {
    my ($name, %options) = @_;

    local $ENV{REDIS} = 'standalone';

    my $dir = "$SAMPLES/$name";
    my $notes = decode_json(slurp("$dir/notes.json"));
    my $clock = NgxQueues::Clock->new;

    $clock->set($notes->{storedAt} + 1 - time);

    my $site = NgxQueues::ScenarioSite->new(
        scenarios => [NgxQueues::Scenario::named(keys %{ $notes->{scenarios} })],
        module => undef, clock => $clock, start => 0, redis => { start => 0 },
        $options{cluster} ? () : (acl => [split ' ', documented_acl()]));
    my $node = $site->server;

    copy("$dir/dump.rdb", $node->redis->dir);
    copy($_, $site->files) for grep { -d } glob "$dir/*";
    spurt($node->{secret_file}, slurp("$dir/secret"), oct 600);

    # Git does not keep the times of files.
    find(sub { utime $notes->{storedAt}, $notes->{storedAt}, $_ }, $site->files);

    $node->redis->start;

    if ($options{cluster}) {
        my $cluster = NgxQueues::RedisCluster->new(clock => $clock);

        $clock->run(sub { import_ok($node->redis, 0, $cluster) });
        $site->use_redis($node, $cluster);
    }

    $node->start;

    # This field exists for 30 seconds after a receive, and the servers can take longer to start.
    delete $_->{rateLimited} for map { ref eq 'HASH' ? @{ $_->{queues} // [] } : () } values %{ $notes->{views} };

    $site->load($notes);
    $site->check_views($name, $NOT_STORED);
    $site->check($name);

    # The audit indexes the waiting retries of 0.4.0 later.
    is_deeply([grep { $name ne '0.4.0' || !/ waits and is not in rw\z/ } $node->check_redis], [],
              "$name: the data is consistent");
    $site->check_later($name);

    return $site->finish(name => "$name: all ended well");
}

1;
