#!/usr/bin/perl

# The README and every guide on the configuration that docs/install/install.md sets up,
# with this machine's nginx. t/deb/packages.t installs the packages themselves.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Test::More;

use NgxQueues::Docs qw/blocks block/;
use NgxQueues::Docs::Guides;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;

my $top = $NgxQueues::Process::top;
my $guides = NgxQueues::Docs::Guides->new;
my $shell = $guides->shell;
my $folder = $shell->etc . 'conf.d';
my $redis_conf = $shell->dir . '/redis.conf';

# Debian's redis.conf if it is readable and unchanged, otherwise Redis's defaults

my $stock = slurp('/etc/redis/redis.conf');
my $checksum = md5_hex($stock);

spurt($redis_conf, `dpkg-query -s redis-server 2>&1` =~ /$checksum/ ? $stock : '');

my $server = NgxQueues::Server->new(queues => 0, locations => '', start => 0,
    redis => { file => $redis_conf, config => ['--pidfile', "$redis_conf.pid"] },
    http => "include $folder/*.conf;");

mkdir $folder or die "$folder: $!\n";
symlink $guides->dir, $shell->dir . '/home/guides' or die "symlink: $!\n";

$guides->follow(map {
    +{ %$_, text => $_->{text} =~ s{/usr/share/doc/[\w-]+}{$top}gr }
} grep { $_->{text} =~ /keys create (?:admin|guides)/ }
  map { blocks("docs/$_") } qw{deploy.md install/install.md});

for my $file (glob "$folder/*.conf") {
    spurt($file, $shell->replaced($guides->with_ports(slurp($file)))
                 =~ s/127\.0\.0\.1:6379/$server->redis->address/er
                 =~ s{/var/lib/nginx}{$server->dir}er);
}

$server->start;

# Apply the fixes that "queuectl doctor" prints.

my $doctor = 'unset QUEUES_URL QUEUES_KEY; '
             . $guides->with_ports(block('docs/deploy.md', qr/^queuectl doctor$/m));
my ($before) = $shell->run($doctor);

ok(!$before->{ok}, "doctor rejects Debian's redis.conf");
is(join(' ', $before->{out} =~ /^(?:warn|error): (\w+)/mg), 'no_maxmemory',
   'only for its memory limit') or diag($before->{out});

$server->redis->command(split / /, s/SIZE/1gb/r)
    for $before->{out} =~ /"(CONFIG (?:SET [^"]+|REWRITE))"/g;

my ($after) = $shell->run($doctor);

ok($after->{ok}, 'its fixes satisfy it') or diag($after->{out});
like(slurp($redis_conf), qr/^maxmemory 1gb$/m, 'and are saved');

$guides->follow_all(folder => $folder, master => $server->pid, prefix => $server->dir);

# Debian's Python has the SQS clients.

symlink '/usr/bin/python3', $shell->dir . '/bin/python3' or die "symlink: $!\n";

# t/docs/guides_sqs.t also runs the slower programs, such as the Celery worker

$guides->follow(grep {
    my $commands = $_->{kind} eq 'text' && $_->{after} || $_;

    $commands->{text} =~ m{^\. run/sqs\.env|^sqs\b|^python3 docs/}m;
} blocks('docs/compatible/sqs.md'));

unlike(($server->test_configuration)[1], qr/\[warn\](?!.*listen \.\.\. http2)/,
       'nginx -t has no warning');

$server->finish;

done_testing;
