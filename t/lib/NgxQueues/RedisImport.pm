package NgxQueues::RedisImport;

# Runs the script of docs/operate/cluster.md that moves a database into a cluster.

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spawn reap free_port temp_dir slurp/;

our @EXPORT = qw/import_ok run_import/;

sub script {
    my ($source, $database, $cluster) = @_;

    my ($node) = $cluster->primaries;
    my $server = $ENV{REDIS_SERVER} || 'redis-server';
    my $port = free_port();
    my %value = (OLD => join(' ', $source->where), NEW => $node->tcp_address,
                 DB => $database);

    $value{NEW} .= " -a $node->{password}" if defined $node->{password};

    if (my $tls = $node->{tls}) {
        $value{NEW} .= " --tls --cacert $tls->{ca}";
        $server .= " --tls-cluster yes --tls-ca-cert-file $tls->{ca}"
            . " --tls-cert-file $tls->{certificate} --tls-key-file $tls->{key}";
    }

    return block('docs/operate/cluster.md', qr/--cluster import/)
        =~ s/6390/$port/gr =~ s/^(\w+)=.*/$1='$value{$1}'/mgr
        =~ s/^redis-server/$server/mr;
}

# the keys that do not expire

sub permanent_keys {
    my ($redis) = @_;

    return [ sort grep { $redis->call('TTL', $_) == -1 }
                      @{ $redis->call('KEYS', '*') } ];
}

# Returns the exit status, and the output followed by the logs.

sub run_import {
    my ($source, $database, $cluster) = @_;

    my $dir = temp_dir();
    my $status = reap(spawn({ out => "$dir/0.log" }, 'sh', '-c',
        "cd $dir || exit\n" . script($source, $database, $cluster)), 120);

    return ($status, join '', map { slurp($_) } glob "$dir/*.log");
}

sub import_ok {
    my ($source, $database, $cluster) = @_;

    my $old = $source->client;

    $old->call('SELECT', $database);

    my $keys = permanent_keys($old);

    like(join(' ', run_import($source, $database, $cluster)),
         qr/\A0 .*^All keys were copied$/ms, 'the script succeeds');
    is_deeply(permanent_keys($cluster->client), $keys, 'the cluster has the keys');
    is_deeply(permanent_keys($old), $keys, 'the old Redis keeps them');
}

1;
