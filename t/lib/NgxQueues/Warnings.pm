package NgxQueues::Warnings;

# A warning of Perl about a test, or about what it uses from t/, fails the test.
# A test that dies prints its name.
# The Makefile has every test load this, before all else.

use strict;
use warnings;

my $owner = $$;
my $warned = 0;

sub warned { return $warned }

$SIG{__WARN__} = sub {
    print STDERR @_;
    $warned ||= $_[0] =~ m{ at (?:\S*/)?t/\S+ line \d+};
};

# prove does not say which of the concurrent files has died. INIT runs after
# Test::Base has set its own handler.

INIT {
    my $next = $SIG{__DIE__};

    $SIG{__DIE__} = sub {
        print STDERR "# $0 died: " . ($_[0] =~ s/\n.*//sr) . "\n"
            if $0 =~ /\.t\z/ && $$ == $owner && defined $^S && !$^S;

        $next->(@_) if ref $next;
    };
}

END { $? ||= 1 if $warned && $$ == $owner }

1;
