package NgxQueues::Deployment;

# A machine that serves the site of t/deb/site, and the steps of docs/deploy.md on it.
#
#     my $machine = NgxQueues::Deployment->new;
#     $machine->follow;                               the guide, up to its first webhook
#     my $request = $machine->start_job(7);           from outside, over HTTPS
#
# With new(source => DIR, packages => DIR), the guide and the packages are a release's.

use strict;
use warnings;

use parent 'NgxQueues::Machine';
use mro;

use Digest::SHA 'hmac_sha256_hex';
use JSON::PP 'encode_json';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs qw/block blocks/;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Wait;

our $SITE = 'https://shop.example.com';
our $JOBS = '/v1/organizations/acme/projects/shop/queues/jobs';

my $top = $NgxQueues::Process::top;

sub new {
    my ($class, %version) = @_;

    my $self = $class->next::method;

    $self->serve_site;
    $self->bring(%version);

    return $self;
}

sub serve_site {
    my ($self) = @_;

    $self->copy(map { "$top/t/deb/$_" } qw/site application.py/);
    $self->sh('bash site');

    return $self->eventually("curl -sS $SITE/", qr/\Athe shop\n\z/, 'the site works before the deployment');
}

# Copies a version's packages to the machine, and selects its guide.

sub bring {
    my ($self, %version) = @_;

    my ($source, $packages) = ($version{source} // '.', $version{packages} // 'build/deb');

    system("MAKEFLAGS= make -C $top/$source clients BUILD=$self->{dir} >$self->{dir}/clients.log 2>&1") == 0
        or die "make clients failed:\n", slurp("$self->{dir}/clients.log");

    $self->{page} = "$source/docs/deploy.md";
    $self->sh('rm -f ./*.deb ./*.whl');

    return $self->copy(grep { !/-dbgsym_/ } glob "$self->{dir}/clients/*.whl $top/$packages/*.deb");
}

# The guide's block that matches

sub step {
    my ($self, $pattern) = @_;

    my $text = block($self->{page}, $pattern);

    $self->{pasted}{$text} = 1;

    return $text;
}

# The guide's commands that write nginx's configuration, without the rest of their steps

sub nginx_commands {
    my ($self) = @_;

    return join '', slurp("$top/$self->{page}") =~ m{^( \[\ -s\ /etc/nginx/stripe \N* \n
                                                      | \N* queues\.conf\ <<'END' \n .*? ^END \n
                                                      | \N* sed\ -i \N* \n \N* queues\.conf \n )}msgx;
}

sub unused_steps {
    my ($self) = @_;

    return map { $_->{line} } grep { !$self->{pasted}{ $_->{text} } } blocks($self->{page});
}

# A reader is slower than a reload, so this waits until the old workers have exited.

sub with_reload {
    my ($self, $script) = @_;

    return $self->sh(<<'BEFORE' . $script . <<'AFTER');
old=$(grep -ls "^PPid:.$(cat /run/nginx.pid)$" /proc/[0-9]*/status || true)
BEFORE
for worker in $old; do while [ -e $worker ]; do sleep 0.5; done; done
AFTER
}

sub add_include {
    my ($self) = @_;

    my $include = $self->step(qr/\Ainclude /) =~ s/\n//r;
    my $site = '/etc/nginx/sites-enabled/shop';

    return $self->sh("grep -q queues.conf $site || sed -i '/server_name/a $include' $site");
}

# Where the guide says "reload nginx"

sub reload {
    my ($self) = @_;

    return unlike($self->with_reload("nginx -t && systemctl reload nginx\n"), qr/\[warn\].*queues/, 'nginx has no warning');
}

sub has_no_problems {
    my ($self) = @_;

    return $self->eventually($self->step(qr/doctor/), qr/^No problems found\.\n\z/m, 'doctor finds no problem');
}

# Pastes the guide's blocks in their order, up to the first webhook. The commands in $redis
# replace the step "Configure Redis".

sub follow {
    my ($self, $redis) = @_;

    for my $text (map { $_->{text} } blocks($self->{page})) {
        last if $text =~ /^webhook\(\)/;

        $self->{pasted}{$text} = 1;

        if ($text =~ /^queues-setup/) {
            $self->sh($redis // $text);
        } elsif ($text =~ /\Ainclude /) {
            $self->add_include;
        } elsif ($text =~ /doctor/) {
            $self->has_no_problems;
        } elsif ($text =~ /jobs\.send/) {
            $self->eventually('queuectl queues workers jobs --json', qr/"workerId"/, 'the worker starts');
            is($self->sh($text), "Welcome, user 7\n", 'and finishes a job');
        } elsif ($text =~ /reload nginx/) {
            $self->with_reload($text);
        } else {
            $self->sh($text);
        }
    }

    $self->reload;
    $self->has_no_problems;

    my $count = $self->webhooks;

    $self->send_test_webhooks('messageId');
    $self->delivered($count + 1);

    is($self->sh("curl -sS $SITE$_"), "the shop\n", "the site serves $_") for qw{/ /dashboard /metrics};

    # A reader also gives the kernel time to write the new files.
    return $self->sh('sync');
}

# The same with the queues in the application's Redis, as in "Beside a cache" of the version's redis.md

sub follow_beside_cache {
    my ($self) = @_;

    return $self->follow(block($self->{page} =~ s{deploy\.md\z}{operate/redis.md}r, qr/queues-trim-aof/) . <<'END');
redis-cli config set appendonly yes maxmemory 500mb
while redis-cli info persistence | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do sleep 1; done
redis-cli config rewrite
printf '%s\n' 'queues_redis 127.0.0.1:6379;' 'queues_redis_database 5;' 'queues_redis_accept appendfsync;' \
    >/etc/nginx/conf.d/queues-redis.conf
END
}

sub send_test_webhooks {
    my ($self, $field) = @_;

    return like($self->sh($self->step(qr/^webhook\(\)/)), qr/"$field".* 200\n.*matches no secret.* 401\n\z/s,
                'the signed webhook is accepted, and the forged one is rejected');
}

# The settings, data and process of the application's Redis

sub main_redis {
    my ($self) = @_;

    return $self->sh(<<'END');
redis-cli config get '*' | paste - - | sort
redis-cli --scan | sort | xargs redis-cli mget
redis-cli info keyspace
redis-cli function list
systemctl cat redis-server
systemctl show -p InvocationID redis-server
find /etc/redis/redis.conf /var/lib/redis -type f | sort | xargs md5sum
END
}

sub query { return "sqlite3 -cmd '.timeout 60000' /var/lib/shop.db '$_[0]'" }

# The bodies that the application has committed

sub webhooks {
    my ($self) = @_;

    my @bodies = split /\n/, $self->sh(query('SELECT body FROM webhooks'));

    return @bodies;
}

sub delivered {
    my ($self, $count) = @_;

    return $self->eventually(query('SELECT count(*) FROM webhooks'), qr/\A$count$/, "webhook $count is delivered");
}

sub secret {
    my ($self, $file) = @_;

    return $self->{secrets}{$file} //= $self->sh("cat $file") =~ s/\n\z//r;
}

# A client of the site outside the machine. Each boot needs a new one.

sub client {
    my ($self) = @_;

    my $ca = "$self->{dir}/ca.pem";

    spurt($ca, $self->secret('/etc/nginx/shop.pem'));

    return $self->{clients}{ $self->{pid} } //= NgxQueues::Client->new(
        port => $self->https_port, tls => { ca => $ca, name => 'shop.example.com' },
        timeout => $NgxQueues::Machine::SECONDS);
}

sub authorization {
    my ($self, $key_file) = @_;

    return (headers => { Authorization => 'Bearer ' . $self->secret($key_file) });
}

sub start_webhook {
    my ($self, $body) = @_;

    my $time = time;
    my $mac = hmac_sha256_hex("$time.$body", $self->secret('/etc/nginx/stripe.secret'));

    return $self->client->start(POST => '/webhooks/stripe', $body,
                                headers => { 'Stripe-Signature' => "t=$time,v1=$mac" });
}

sub start_job {
    my ($self, $user, %fields) = @_;

    return $self->client->start(POST => "$JOBS/messages",
        { attributes => { 'job.name' => 'welcome' }, body => encode_json({ user_id => $user }), %fields },
        $self->authorization('/etc/shop-app.key'));
}

sub send_webhook {
    my ($self, $body) = @_;

    return ($self->client->wait_all([$self->start_webhook($body)]))[0];
}

sub send_job {
    my ($self, @job) = @_;

    return ($self->client->wait_all([$self->start_job(@job)]))[0];
}

sub has_welcomed {
    my ($self, $user, $message_id) = @_;

    my $job = $self->client->get("$JOBS/messages/$message_id", $self->authorization('/etc/shop-app.key'));

    return $job->{body} =~ /"Welcome, user $user\\"/;
}

# Redis, nginx, the worker and the application all take part.

sub is_running {
    my ($self, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $sent = wait_for { $self->send_job(0)->{json}{messages} || !sleep 1 } $NgxQueues::Machine::SECONDS;

    return ok($sent && wait_for(sub {
        $self->has_welcomed(0, $sent->[0]{messageId}) && $self->client->get('/visit')->{status} == 200 || !sleep 1
    }, $NgxQueues::Machine::SECONDS), $name);
}

sub drain {
    my ($self) = @_;

    return map {
        $self->eventually("queuectl queues get $_ --json", qr/"counts":\{(?:"\w+":0,?)+\}/, "$_ is empty");
    } qw/jobs inbox/;
}

sub has_valid_signatures {
    my ($self) = @_;

    my $secret = $self->secret('/etc/nginx/stripe.secret');

    return is(join(' ', grep { !/^t=(\d+),v1=(\w+)\|(.*)/ || $2 ne hmac_sha256_hex("$1.$3", $secret) }
                        split /\n/, $self->sh(query('SELECT signature, body FROM webhooks'))),
              '', "the application verifies the webhooks' signatures");
}

# Returns the path of the new snapshot. After a change of the clock, it may not sort last.

sub back_up {
    my ($self) = @_;

    return $self->sh(<<'END') =~ s/\n\z//r;
ls /var/backups/queues/*.rdb >snapshots 2>/dev/null || true
systemctl start queues-backup
ls /var/backups/queues/*.rdb | comm -13 snapshots - | tail -n 1
END
}

# The commands of "Restore Redis", on a terminal

sub restore {
    my ($self, $snapshot, $options) = @_;

    my $page = 'docs/operate/backup.md';
    my $command = block($page, qr/\.rdb/) =~ s{/var/\S+\n}{$snapshot}r . ' ' . ($options // '');

    like($self->sh(block($page, qr/^queues-restore$/m)), qr/ \d+ +\d+  \Q$snapshot\E$/m, 'the snapshot is listed');

    return like($self->sh("echo y | script -qec '$command' /dev/null"), qr/\bRestored \d+ keys/, 'and restored');
}

# Backs up a webhook and a job that wait, and returns what "Restore on a new machine" needs.

sub save_for_new_machine {
    my ($self) = @_;

    my %saved;

    $self->sh('systemctl stop shop-worker; queuectl subscriptions pause inbox');
    $self->send_test_webhooks('messageId');
    ($saved{job}) = $self->sh($self->step(qr/jobs\.send/) =~ s/jobs\.result\((.*)\)\)/$1)/r) =~ /(\S+)/;
    $saved{snapshot} = $self->back_up;
    $saved{has_backlog} = $self->run('test -d ' . $saved{snapshot} =~ s/rdb\z/backlog/r) == 0;

    $self->sh('tar -cf saved.tar -C / etc/nginx var/backups/queues');
    $saved{archive} = $self->fetch('saved.tar');

    return \%saved;
}

# Follows that section, with a webhook that this machine spools beforehand. For a shared
# Redis, the option "shared" has the commands that make it pass the checks afterwards.

sub replace_machine {
    my ($self, $saved, %options) = @_;

    $self->sh($self->step(qr/^apt-get/));
    $self->copy($saved->{archive});
    $self->sh('rm -r /etc/nginx; tar -xf saved.tar -C / --no-same-owner');

    $self->with_reload("systemctl reload nginx\n");
    $self->send_test_webhooks('spooled');

    $self->sh(block('docs/operate/backup.md', qr/keys create/));
    $self->restore($saved->{snapshot}, $options{shared} ? '--take-over --unit redis-server' : '--take-over');
    $self->sh($options{shared}) if $options{shared};
    $self->run($self->step(qr/doctor/));
    $self->sh(block('docs/operate/backup.md', qr/backlog adopt/)) if $saved->{has_backlog};
    $self->eventually('queuectl doctor', qr/^No problems found/m, 'queuectl works with the new key');
    $self->with_reload($self->step(qr/^ExecStart/m));

    $self->sh('queuectl subscriptions resume inbox');
    $self->delivered(2);
    $self->has_valid_signatures;

    return $self->eventually(qq{curl -sS -H "Authorization: Bearer \$(cat queues.key)" $SITE$JOBS/messages/$saved->{job}},
                             qr/Welcome, user 7/, "the backup's job runs");
}

# A power cut that leaves zeros at the end of a Redis's append-only file

sub cut_power_with_zeros {
    my ($self, $unit, $dir) = @_;

    $self->sh(<<"END");
systemctl kill -s STOP $unit
head -c 100000 /dev/zero >>"\$(ls -v $dir/appendonlydir/*.incr.aof | tail -n 1)"
sync
END
    $self->cut_power;
    $self->boot;
    $self->is_running("$unit starts in spite of the zeros");

    return like($self->sh("journalctl -b -u $unit"), qr/incr\.aof: removed 100000 zero bytes/, 'the repair is logged');
}

1;
