#!/usr/bin/perl

# With "no-appendfsync-on-rewrite yes", Redis does not sync during a snapshot or a rewrite of its AOF.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings 'findings';
use NgxQueues::ManagedProxy;
use NgxQueues::Unsafe qw/stock_redis safe_redis site refusal apply_commands bodies crash/;

subtest 'sends during a snapshot' => sub {
    my $redis = safe_redis(qw/--no-appendfsync-on-rewrite yes/);
    my $site = site($redis);

    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGSAVE');

    my @texts = map { refusal($site) } 1 .. 50;
    my ($finding) = findings($site, 'appendfsync');

    is(scalar(grep { /\[appendfsync\] no-appendfsync-on-rewrite is `yes`/ } @texts), 50, 'each error names the setting');
    is(bodies($site), '', 'nothing is stored');
    like($finding->{message}, qr/^no-appendfsync-on-rewrite is "yes"/, 'doctor names it too');
    is(scalar(() = $site->error_log =~ /\(check "appendfsync"/g), 1, 'the next inspections do not log it again');

    for my $check (qw/appendfsync no_aof/) {
        $site->configure(accept => $check);
        $site->reload(drained => 30);
        is(refusal($site, $check), '', "accepting $check lifts the check");
    }

    $site->finish;

    # A killed Redis would leave its slow child behind.

    $redis->command(qw/CONFIG SET rdb-key-save-delay 0/);
    $redis->shutdown;
};

for my $options ([qw/--appendonly yes --appendfsync always/], [qw/--appendonly yes/], [qw/--appendonly no/]) {
    subtest "one fix for no-appendfsync-on-rewrite and @$options" => sub {
        my $site = site(stock_redis(@$options, qw/--no-appendfsync-on-rewrite yes/));
        my $text = refusal($site);

        isnt($text, '', 'a send is rejected');
        apply_commands($site, $text);
        is(refusal($site, 'first'), '', 'the command is enough');

        crash($site, split ' ', ($text =~ /`(--.*?)`/)[0]);
        is(refusal($site, 'second'), '', 'and after a restart, so are the options');
        is(bodies($site), 'first second', 'both are stored');
        $site->finish;
    };
}

for ([ 'rejects', show_only => 'appendfsync' ], [ 'omits', reject => 'no-appendfsync-on-rewrite' ]) {
    my ($verb, $method, $name) = @$_;

    subtest "a service that $verb other settings than appendfsync" => sub {
        my $redis = safe_redis(qw/--no-appendfsync-on-rewrite yes/);
        my $proxy = NgxQueues::ManagedProxy->new($redis);

        $proxy->$method($name);

        my $site = site(0, http => 'queues_redis ' . $proxy->address . ';');

        is(refusal($site), '', 'a send is stored');
        unlike(join('', map { $_->{message} } findings($site, 'not_checked')), qr/appendfsync/, 'the check counts as done');

        $redis->command(qw/CONFIG SET appendfsync no/);
        like(join('', map { $_->{message} } findings($site, 'appendfsync')), qr/^appendfsync is "no"/, 'and can fail');
        $site->finish;
    };
}

done_testing;
