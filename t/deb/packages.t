#!/usr/bin/perl

# The packages of "make deb" in a Debian that has nothing else of ours:
# docs/install/install.md, line by line, with what holds between its lines.

use strict;
use warnings;

use File::Basename;
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Root;
use NgxQueues::Version 'current_version';
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my $module = 'libnginx-mod-http-queues';
my $link = '/etc/nginx/modules-enabled/50-mod-http-queues.conf';

my $version = current_version();
my $built = "$version+deb" . (slurp('/etc/debian_version') =~ s/\..*//sr);
my @packages = grep { !/-dbgsym_/ } glob "$top/build/deb/*.deb";

is(join(' ', map { basename($_) =~ s/_[^_]*$//r } @packages),
   "${module}_$built queuectl_$built", 'the packages, of this version')
    or BAIL_OUT('make deb');

for my $package (@packages) {
    system('dpkg-deb', '-x', $package, "$dir/files") == 0 or die "$package: $?";
}

for my $file (qw{usr/lib/nginx/modules/ngx_queues_module.so usr/bin/queuectl}) {
    like(`readelf -d $dir/files/$file`, qr/BIND_NOW/, "$file is hardened");
}

like((slurp("$top/build/deb/build.log") =~ /^cc --version\n(.*)/m)[0], qr/\((?:Debian|Ubuntu) /,
     "the distribution's compiler has built them");

my $root = NgxQueues::Root->new(archive => "$top/build/deb/root.tar");

my $installation = 'Install from Debian packages';

sub section {
    my ($heading) = @_;

    my ($text) = slurp("$top/docs/install/install.md")
        =~ /^## \Q$heading\E\n(.*?)(?=^## |\z)/ms;

    return $text // die "docs/install/install.md has no section \"$heading\"\n";
}

# the lines of a block of docs/install/install.md, the Nth of its section

sub lines {
    my ($section, $n) = @_;

    my @blocks = section($section) =~ /^```sh\n(.*?)^```$/msg;

    return split /\n/, $blocks[$n] // die "$section has no block $n\n";
}

sub sh {
    my ($line, $seconds) = @_;

    if (!is($root->run("set -o pipefail; $line", $seconds), 0, $line)) {
        diag($root->out);
        BAIL_OUT('the next line needs this one');
    }

    return $root->out;
}

sub page { join '', map { sh($_, 120) } lines(@_) }

sub said {
    my ($script) = @_;

    $root->run($script);
    chomp(my $out = $root->out);

    return $out;
}

# what nginx is, a line for each process: its number, and whether it has the
# module as it is on disk (new), from a file that is gone (old), or not

my $processes = <<'END';
cd /proc
for pid in [0-9]*; do
    case $(tr '\0' ' ' <$pid/cmdline) in
        nginx:*)
            if grep -q 'ngx_queues_module.so$' $pid/maps; then echo $pid new
            elif grep -q 'ngx_queues_module.so (deleted)$' $pid/maps; then echo $pid old
            else echo $pid none; fi ;;
    esac
done 2>/dev/null
END

# waits until each process has it so, and as many of them as said are those of
# the last time: the master, where nginx has been reloaded, and none where it has
# been started anew

my %known;

sub have {
    my ($what, $same, $name) = @_;

    my $now;

    ok(wait_for(sub {
        $now = said($processes);

        return $now =~ /\A(?:\d+ $what(?:\n|\z))+\z/
               && $same == grep { $known{$_} } $now =~ /^(\d+)/mg;
    }, 30), $name) or diag($now, "\n", said('tail /var/log/nginx/error.log'));

    %known = map { $_ => 1 } $now =~ /^(\d+)/mg;
}

# all that there is, but for what logs, caches and data are kept in

sub files {
    my @but = qw{/proc /sys /dev /tmp /run /root /var/log /var/cache /var/lib/apt
                 /var/lib/redis /etc/redis /var/lib/dpkg/triggers
                 /var/lib/dpkg/lock* /var/lib/dpkg/status*
                 /var/lib/dpkg/available*};

    return said('find / \( ' . join(' -o ', map { "-path '$_'" } @but)
                . ' \) -prune -o ! -type d -printf "%p %m %u %l\n"'
                . ' -o -printf "%p %m %u\n" | LC_ALL=C sort');
}

# a Debian with nginx and Redis that has just started, and whose services packages
# may reload as if it had an init; it has no IPv6 where this machine has none

sh('[ -e /proc/net/if_inet6 ] || rm /etc/nginx/sites-enabled/default');
sh(q{echo 'APT::Get::Assume-Yes "true";' > /etc/apt/apt.conf.d/yes});
sh(q{printf '#!/bin/sh\nexit 0\n' > /usr/sbin/policy-rc.d
     chmod 755 /usr/sbin/policy-rc.d});
sh('service redis-server start');
sh('service nginx start');

have('none', 0, 'nginx without the module');

my $before = files();

cmp_ok(length($before), '>', 100_000, 'there are files');

# install

is((lines($installation, 0))[0], 'make dist', 'the packages are those of make');
$root->copy(@packages);
page($installation, 1);
have('new', 1, 'nginx has been reloaded with the module');
is(said("readlink -f $link; cat $link"),
   "/usr/share/nginx/modules-available/mod-http-queues.conf\n"
   . 'load_module modules/ngx_queues_module.so;', 'by the link of its package');
is(said('ls /etc/nginx | grep queues'), '', 'no secret has been made');

for my $path (section($installation) =~ m{`(/(?:usr|etc)/[^`]+)`}g,
              '/usr/share/man/man1/queuectl.1.gz',
              '/usr/share/bash-completion/completions/queuectl',
              map { "/usr/share/doc/$module/$_" }
                  'README.md', map { s{^\Q$top/}{}r } glob "$top/docs/*.md
                  $top/docs/*/*.md $top/docs/examples/*")
{
    is(said("[ -e $path ] || echo none"), '', $path);
}

like(sh('queuectl --version'), qr/^queuectl \Q$version\E /, 'queuectl');

# the setup for the guides, whose commands t/docs/guides_packaged.t runs

my ($keys, $doctor) = map { block('docs/deploy.md', $_) } qr/keys create admin/, qr/doctor/;

sh("set -e; $keys");
sh(join ' && ', lines('Follow the guides', 0));
is(said('stat -c "%U %a" /etc/nginx/queues.* ~/queues.key'),
   join("\n", ('root 600') x 3), 'who can read the secrets');
have('new', 1, 'it has been reloaded');
sh('until redis-cli function list | grep -q ngxq_; do sleep 0.2; done');

$root->run($doctor);
is(join(' ', $root->out =~ /^(?:warn|error): (\w+)/mg), 'no_maxmemory',
   "doctor misses only a memory limit in Debian's redis.conf");
like(sh("set -e; redis-cli config set maxmemory 1gb; redis-cli config rewrite; $doctor"),
     qr/^No problems found\.\n\z/m, 'and accepts the result');

sh('queuectl queues create first');
sh('queuectl send first durable');
sh('service redis-server restart');
like(sh('until queuectl doctor; do sleep 0.2; done'), qr/^No problems found/m,
     'also after a restart of Redis');
is(sh('queuectl receive first --ack --raw'), "durable\n", 'which keeps messages');

# the example inbox: a webhook waits for the application

my $example = slurp("$top/docs/examples/inbox.conf");

sh("cat > /etc/nginx/conf.d/inbox.conf <<'END'\n${example}END");
sh(q{sed -i 's/^# queues_backlog /queues_backlog /' /etc/nginx/conf.d/guides.conf});
unlike(sh('nginx -t && service nginx reload'), qr/\[warn\]/, 'no warning');
have('new', 1, 'it has been reloaded with the example');

is(sh(q{seq 70000 | tee event | curl -sS -o /dev/null -w '%{http_code}' \\
        --data-binary @- http://127.0.0.1:8000/webhooks}), 200, 'a webhook of 400 KB');

sh(<<'END');
perl -MIO::Socket::INET -e '
    my $client = IO::Socket::INET->new(LocalAddr => "127.0.0.1:3000", Listen => 1)->accept;
    my $head = do { local $/ = "\r\n\r\n"; <$client> };
    my ($length) = $head =~ m{^POST /webhooks .*^Content-Length: (\d+)}msi or die $head;
    read $client, my $body, $length;
    print $client "HTTP/1.1 204 No Content\r\n\r\n";
    print $body' | cmp - event
END
sh('rm /etc/nginx/conf.d/inbox.conf');

# The packaged line puts a long backlog on disk, which must survive the upgrade below.

my $long = 'queuectl --project acme/long';

sh("$long queues create long");
sh("for n in {1..8}; do seq \$n 25000 | base64 -w0 | tee -a sent | $long send long -; done");
like(said('stat -c "%U %a" /var/lib/nginx/queues/acme/long/*/* | uniq'),
     qr/\Awww-data 600\z/, "a long backlog is on disk, for the workers' user only");

# what the guides need

is(said('cd ~/guides && find docs/examples docs/guides -type f | LC_ALL=C sort'),
   join("\n", sort map { s{^\Q$top/}{}r } grep { -f }
                   glob "$top/docs/{examples,guides}/{,*/,*/*/}*"),
   'the guides have their programs');
is(sh('cat ~/guides/docs/examples/inbox.conf'), $example, 'and the example inbox');
sh('cd ~/guides && . run/env && PYTHONPATH=src/clients/python python3 -B -c '
   . q{'import ngx_queues; ngx_queues.Queue("emails").send("welcome")'});

like(sh(<<'END'), qr/^grpc-status: 0\s*$/m, 'a topic is created over gRPC');
printf '\0\0\0\0\035\n\033projects/shop/topics/orders' | curl -sS -D - \
    -o /dev/null --http2-prior-knowledge -H 'Content-Type: application/grpc' \
    --data-binary @- http://127.0.0.1:8085/google.pubsub.v1.Publisher/CreateTopic
END

# another version: the code is that of the process

sh('queuectl send first kept');

for my $package (@packages) {
    my $next = "$dir/" . (basename($package) =~ s/_\Q$built\E_/_${built}_next_/r);

    system("dpkg-deb -R $package $dir/next"
           . " && sed -i 's/^Version: .*/&+next/' $dir/next/DEBIAN/control"
           . " && dpkg-deb --root-owner-group -Znone -b $dir/next $next >/dev/null"
           . " && rm -r $dir/next") == 0 or die "$next: $?";
    $root->copy($next);
}

sh('rm ' . join ' ', map { basename($_) } @packages);

my ($install, $upgrade) = grep { !/^#/ } split /\n/, block('docs/upgrading.md', qr/^apt-get install/);

like($install, qr/^apt-get install /, 'an upgrade');
sh($install, 120);
is(said("dpkg-query -W -f '\${Version}' $module"), "$built+next", 'is installed');
have('old', 1, 'a reload goes on with the code that there was');
sh($upgrade);
have('new', 0, 'until nginx has taken over from itself');
is(sh('queuectl receive first --ack --raw'), "kept\n", 'what was sent is there');
sh("for n in {1..8}; do $long receive long --ack --raw; done | tr -d '\\n' | cmp - sent");

# A configuration that the upgraded module rejects

sh(q{echo 'server { listen 127.0.0.1:8099; queues_auth off; location / { queues_api; } }'}
   . ' >/etc/nginx/conf.d/rejected.conf');

my $running = said($processes) =~ s/ \w+$//mgr;

like(sh("dpkg -i ${module}_*.deb 2>&1"), qr/inherits "queues_auth off".*nginx will not start again/s,
     'the package reports the error');
is(said($processes) =~ s/ \w+$//mgr, $running, 'and leaves the running nginx alone');
sh('queuectl queues list && rm /etc/nginx/conf.d/rejected.conf');

# without what it needs it stays away, and comes back with it

sh("dpkg --remove $module");
isnt($root->run('nginx -t'), 0, 'a configuration that needs the module');
sh('queuectl send first again');
is(sh('queuectl receive first --ack --raw'), "again\n", 'does not end the nginx that has it');
sh("dpkg -i ${module}_*.deb");
sh('nginx -t');

# remove

page('Follow the guides', 1);
page('Remove', 0);
have('none', 1, 'nginx has no module any more');
sh('service nginx restart');

my $after = files();
my %was = map { $_ => 1 } split /\n/, $before;
my %left = map { $_ => 1 } split /\n/, $after;

is(join("\n", grep { !$was{$_} } split /\n/, $after), '', 'nothing of ours is left');
is(join("\n", grep { !$left{$_} } split /\n/, $before), '',
   'and nothing else is missing');
is(said("dpkg-query -W -f '\${db:Status-Status}\n' $module queuectl 2>/dev/null"
        . ' | grep -v not-installed'), '', 'to dpkg too');

$root->finish;
done_testing;
