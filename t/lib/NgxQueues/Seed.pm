package NgxQueues::Seed;

# The seed of every randomized test: NGX_QUEUES_SEED, a positive integer
# (default: 1) or "random".
#
#     use NgxQueues::Seed;
#
# seeds rand() and exports seed(). Child processes inherit the number, and a
# test that fails prints it.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Failure ();

our @EXPORT = 'seed';

my $owner = $$;
my $seed = $ENV{NGX_QUEUES_SEED} // 1;

$seed = 1 + int rand 1_000_000 if $seed eq 'random';

die qq{NGX_QUEUES_SEED is "$seed"; use 1-999999999 or "random"\n}
    if $seed !~ /^[1-9][0-9]{0,8}\z/;

$ENV{NGX_QUEUES_SEED} = $seed;
srand $seed;

sub seed { return $seed }

END {
    print STDERR "# NGX_QUEUES_SEED=$seed\n"
        if $$ == $owner && NgxQueues::Failure::has_failed();
}

1;
