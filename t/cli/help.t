#!/usr/bin/perl

# The help of queuectl, its man page and its completion: each knows every
# command and every flag.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/free_port slurp spurt temp_dir/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $c = NgxQueues::Cli->new;
my $all = $c->ok('--help')->{out};

is($all, $c->ok('help')->{out}, 'help and --help');
is($all, $c->ok('-h')->{out}, 'and -h');
like($c->ok('--version')->{out}, qr/^queuectl \d+\.\d+\.\d+ \(libcurl/, 'the version');
like($c->ok('-V')->{out}, qr/^queuectl/, 'and -V');
is((grep { length > 100 } split /\n/, $all), 0, 'lines are no longer than 100');

my ($list, $flags) = $all =~ /^Queues API:\n(.*?)\n\nGlobal flags:\n(.*?)\n\n/ms;
my @commands = map { /^  ((?:[a-z]+ )?[a-z-]+)  / ? $1 =~ s/ +$//r : () }
    split /\n/, $list;

my %groups = map { /^(\S+) \S/ ? ($1 => 1) : () } @commands;
my @groups = sort keys %groups;

cmp_ok(scalar @commands, '>=', 28, 'there are commands');

# the flags of a help: [letter, name, whether it has a value]

sub flags {
    return map { /^  (?:-(\S), |    )--(\S+)(?: (\S+))?  / ? [$1, $2, $3]
                 : die "no flag: $_" } split /\n/, $_[0];
}

my @global = flags($flags);
my %flags;

for my $command (@commands) {
    my @words = split / /, $command;
    my $help = $c->ok(@words, '--help')->{out};

    is($help, $c->ok('help', @words)->{out}, "help $command");
    like($help, qr/\A[A-Z].+\n\nUsage:\n  queuectl $command\b/, 'with its usage');
    like($help, qr/^Global flags:\n\Q$flags\E$/m, 'and all flags');

    my ($own) = $help =~ /^Flags:\n(.*?)\n\n/ms;

    $flags{$command} = [$own ? flags($own) : ()];

    my (%seen, @twice);

    for (@{ $flags{$command} }, @global) {
        push @twice, $_->[1] if $seen{"--$_->[1]"}++;
        push @twice, $_->[0] if defined $_->[0] && $seen{"-$_->[0]"}++;
    }

    is("@twice", '', 'no flag and no letter twice');

    # the examples of a help are of that command, and none has flags that it
    # has not

    for my $example ($help =~ /^  (queuectl .*)$/mg) {
        next if $example !~ /^queuectl $command /;

        my @unknown = grep { my $flag = $_; !grep { $_->[1] eq $flag }
                             @{ $flags{$command} }, @global }
            $example =~ s/\|.*//r =~ / --([a-z-]+)/g;

        is("@unknown", '', "example: $example");
    }
}

for my $group (@groups) {
    my $help = $c->ok($group, '--help')->{out};
    my @of = grep { /^$group / } @commands;

    is((grep { $help !~ /^  $_  /m } @of), 0, "$group --help has its commands");
    is($c->run($group)->{status}, 2, "$group alone: usage");
}

# the man page

my $page = slurp("$top/src/cli/queuectl.1");

is(() = $page =~ /^\.B queuectl /mg, scalar @commands, 'man page: every command');
is(() = $page =~ /^\.TP\n\.B \\-/mg, @global + map({ @$_ } values %flags),
   'man page: every flag');

my $warnings = $c->run({ command => ['groff', '-man', '-ww', '-Tascii', '-z',
                                     "$top/src/cli/queuectl.1"] });

is("$warnings->{status}|$warnings->{err}", '0|', 'man page: groff reads it');

# the completion, as bash asks for it

my $bin = temp_dir();
my $s = NgxQueues::Server->new(http => 'queues_gate o/p/app;',
                               locations => 'location / { queues_api; }'
                               . ' location /api/v1/ { queues_queen_api o/p; }'
                               . 'location /v1/projects/ { queues_pubsub_api o; }');
my $p = NgxQueues::Pubsub->new($s, project => 'p');

NgxQueues::Queue->new($s, name => $_) for qw/orders other payments/;
my $log = NgxQueues::Queen->new($s);

$log->configure($_) for qw/clicks clocks views/, "b \$(touch $bin/run); *";
$p->topic($_) for qw/news views/;
$p->sub($_, 'news') for qw/mine yours/;
$p->put('snapshots', 'before', { subscription => $p->name('subscriptions', 'mine') });

symlink $c->binary, "$bin/queuectl" or die $!;
spurt("$bin/complete", <<'BASH');
. "$1"
shift
COMP_WORDS=("$@")
COMP_CWORD=$(($# - 1))
_queuectl
printf '%s\n' "${COMPREPLY[@]}"
BASH

my %env = (PATH => "$bin:$ENV{PATH}", QUEUES_URL => $s->url, QUEUES_KEY => $s->key,
           QUEUES_PROJECT => 'o/p');

sub complete {
    my (@words) = @_;

    my $r = $c->run({ env => \%env,
                      command => ['bash', "$bin/complete", "$top/src/cli/queuectl.bash",
                                  'queuectl', @words] });

    return $r->{status} ? "status $r->{status}" : $r->{err} ne '' ? $r->{err}
           : join ' ', sort @{ $r->{lines} };
}

my %first = map { (split / /)[0] => 1 } @commands, 'help';

is(complete(''), join(' ', sort keys %first), 'completion: first words');

for my $group (@groups) {
    is(complete($group, ''), join(' ', sort map { /^$group (.*)/ ? $1 : () }
                                  @commands), "completion: $group");
}

for my $command (@commands) {
    is(complete(split(/ /, $command), '--'),
       join(' ', sort map { "--$_->[1]" } @{ $flags{$command} }, @global),
       "completion: flags of $command");
}

# a flag with a value takes the next word: it is no argument of the command

for my $command ('send', 'receive', 'queues update', 'messages search') {
    for my $flag (@{ $flags{$command} }, $command eq 'send' ? @global : ()) {
        my ($letter, $name, $value) = @$flag;

        next if $name =~ /^(?:endpoint|project|key|key-file|config|cacert)\z/;

        is(complete(split(/ /, $command), $_, $value ? 'value' : (), 'ord'), 'orders',
           "completion: $command $_ takes " . ($value ? 'a word' : 'none'))
            for "--$name", $letter ? "-$letter" : ();
    }
}

unlike(slurp("$top/src/cli/queuectl.bash"), qr/fair-groups/, 'a flag that the script does not name');
is(complete(qw/queues create q --fair-groups/, ''), 'off on', 'has the values of its help');
is(complete(qw/--end/), '--endpoint', 'a global flag before the command');
is(complete(qw/typo --/), '', 'an unknown command has no flags');

is(complete(qw/receive o/), 'orders other', 'completion: queues');
is(complete(qw/queues get -q p/), 'payments', 'after a switch');
is(complete(qw/receive orders/, ''), '', 'one is enough');
is(complete(qw/logs get c/), 'clicks clocks', 'logs');
is(complete(qw/logs get b/), "b\\ \\\$\\(touch\\ $bin/run\\)\\;\\ \\*", 'a name of any text is quoted');
is(complete('logs', 'get', 'b\ '), complete(qw/logs get b/), 'and goes on as it was');
ok(!-e "$bin/run", 'nothing in it is run');
$log->push('clicks', map { { partition => $_, payload => 1 } } qw/acct-1 acct-2 other/);
$log->push('clocks', { partition => 'acct-3', payload => 1 });
$log->pop('clicks', consumerGroup => $_) for 'bill', 'book \'s';
$log->pop('clocks', consumerGroup => $_) for 'bill', 'build';

for my $what ('group', 'seek', 'delete-group', 'pop clicks --all --group', 'dead clocks -g') {
    my %of = ('pop clicks --all --group' => "bill book\\ \\'s", 'dead clocks -g' => 'bill build');

    is(complete('logs', split(/ /, $what), 'b'), $of{$what} // "bill book\\ \\'s build",
       "groups: $what");
}

is(complete('logs', $_, 'bill', 'cl'), 'clicks clocks', "$_: of a log") for qw/group seek delete-group/;
is(complete(qw/logs group bill clicks/, ''), '', 'one is enough');
is(complete('logs', split(/ /), '--partition', 'ac'), 'acct-1 acct-2', "partitions: $_")
    for 'push clicks', 'pop clicks', 'messages clicks', 'seek bill clicks';
is(complete(qw/logs push --partition/, ''), '', 'of no log: none');
is(complete(qw/logs push nowhere --partition/, ''), '', 'of one that there is not');
is(complete(qw/queues redrive orders --destination o/), 'orders other',
   'queues of flags');
is(complete(qw/topics get/, ''), 'news views', 'topics');
is(complete(qw/topics subscribe news s --dead-letter-topic v/), 'views', 'of flags');
is(complete(qw/subs seek mine --snapshot/, ''), 'before', 'snapshots');
is(complete(qw/subs get/, ''), 'mine yours', 'their subscriptions');
is(complete(qw/subs push-to mine/, ''), 'none', 'and where they are pushed to');
is(complete(qw/messages search orders --state f/), 'finished', 'a search covers finished jobs');
is(complete(qw/peek orders --state/, ''), 'delayed finished inFlight retrying running visible', 'values');
is(complete(qw/messages run-now orders --state/, ''), 'delayed retrying', 'of one command');
is(complete(qw/queues pause p/), 'payments', 'queues to pause');
wait_for { $s->client->get('/v1/organizations/o/projects/p/gates/app')->{status} == 200 };
is(complete(qw/gates pause --for 1m/, ''), 'app', 'gates');
is(complete(qw/config set key/), 'key key-file', 'settings');
is(complete(qw/send orders --file/, "$bin/comp"), "$bin/complete", 'files');

$env{QUEUES_URL} = 'http://127.0.0.1:' . free_port();
is(complete(qw/receive o/), '', 'no server: none, and no word of it');
is(complete('logs', split(/ /), ''), '', "$_: likewise") for 'group', 'push clicks --partition';
is(complete('--endpoint', $s->url, qw/receive o/), 'orders other',
   'the server of the line');

$s->finish;
done_testing;
