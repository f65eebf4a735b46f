package NgxQueues::Warnings;

# A warning of Perl about a test, or about what it uses from t/, fails the test.
# A test that dies prints its name.
# The Makefile has every test load this, before all else.

use strict;
use warnings;

use Cwd 'abs_path';

my $tests = abs_path(__FILE__) =~ s{lib/NgxQueues/Warnings\.pm\z}{}r;
my $owner = $$;
my $warned = 0;

sub warned { return $warned }

# Test::Nginx warns too, and its path can have another folder named t.

sub is_test {
    my ($file) = @_;

    local $! = 0;

    return $file =~ m{\At/} || index(abs_path($file) // '', $tests) == 0;
}

$SIG{__WARN__} = sub {
    print STDERR @_;
    $warned ||= grep { is_test($_) } $_[0] =~ / at (\S+) line \d+/g;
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
