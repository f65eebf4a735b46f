#!/usr/bin/perl

# The module works with the Redis ACL of every release, and sends nothing that it denies.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings 'problems';
use NgxQueues::Process 'slurp';
use NgxQueues::Restarts qw/redis_with_users broker store_messages stored_messages $ALL_MESSAGES/;

my $top = $NgxQueues::Process::top;

for my $commit (slurp("$top/Makefile") =~ /^COMMIT\.\S+ +:= (\w+)/mg) {
    open my $file, '-|', 'git', '-C', $top, 'show', "$commit:docs/examples/several-nodes/users.acl" or die "git: $!\n";

    my ($rules) = map { /^user queues on \S+ (.*)/ } <$file>;

    close $file or die "commit $commit is missing: use a full clone\n";

    my $redis = redis_with_users('aclfile', 'user default off ~* &* +@all', rules => $rules);
    my $server = broker($redis);

    store_messages($server, 'sent');
    is(stored_messages($server, 'sent'), $ALL_MESSAGES, "$commit: all APIs work");

    # The first release's ACL lacks INFO, which nginx learns by trying it.

    my $has_info = $rules =~ /\+info\b/;

    is(problems($server), $has_info ? '' : 'no_info', 'doctor finds no new problem');
    is(join(' ', grep { $has_info || $_ ne 'info' } map { +{@$_}->{object} } @{ $redis->command(qw/ACL LOG/) }), '',
       'the ACL log has no new entry');

    $server->finish;
}

done_testing;
