package NgxQueues::Starvation;

# Checks the order of delivery in a standard queue, through any API. A job's body
# names its kind: "plain", "failing", "keyed" or "delayed".

use strict;
use warnings;

use Exporter 'import';
use Test::More;

our @EXPORT = qw/plain_jobs takes_turns/;

sub plain_jobs {
    my ($count) = @_;

    return map { "plain$_" } 1 .. $count;
}

# Takes the bodies of consecutive receives, at each of which both redeliveries and
# plain jobs could fill the response. Redeliveries go first, but never twice in a row.

sub takes_turns {
    my ($receives, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my @turns = map { !@$_ ? 'nothing' : grep({ /^plain/ } @$_) ? 'plain' : 'failing' } @$receives;

    return is("@turns", join(' ', ('failing plain') x (@turns / 2)), $name);
}

1;
