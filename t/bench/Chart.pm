package Chart;

# The bar chart of docs/reference/benchmarks.md.

use strict;
use warnings;

use List::Util 'max';

my $WIDTH = 720;
my $BARS_LEFT = 270;
my $LONGEST_BAR = 390;
my $ROW = 22;

my @bars;

sub bar { push @bars, [@_] }

# Returns nothing if there are no bars.

sub svg {
    return if !@bars;

    my $scale = $LONGEST_BAR / max(map { $_->[2] } @bars);
    my ($y, $previous) = (30, '');
    my $body = text(16, $y, 'Server CPU per 200-byte message, synced to disk, in µs '
                    . '(lower is better)', 'font-size="16" font-weight="bold"');

    for my $bar (@bars) {
        my ($workload, $broker, $cost) = @$bar;
        my $length = int($cost * $scale + 0.5);

        $y += $ROW;

        if ($workload ne $previous) {
            $y += 14;
            $body .= text(16, $y, $workload, 'font-weight="bold"');
            $previous = $workload;
        }

        $body .= text($BARS_LEFT - 8, $y, $broker, 'text-anchor="end"')
            . sprintf(qq{<rect x="%d" y="%d" width="%d" height="17" }
                      . qq{fill="%s"/>\n}, $BARS_LEFT, $y - 13, $length,
                      $broker eq 'ngx_queues' ? '#0b7a43' : '#a3adb8')
            . text($BARS_LEFT + $length + 6, $y, sprintf '%.1f', $cost);
    }

    my $height = $y + $ROW;

    return <<"EOF";
<svg xmlns="http://www.w3.org/2000/svg" width="$WIDTH" height="$height"
     viewBox="0 0 $WIDTH $height" font-family="sans-serif" font-size="13">
<rect width="100%" height="100%" fill="#fff"/>
$body</svg>
EOF
}

sub text {
    my ($x, $y, $text, @attributes) = @_;

    return join(' ', qq{<text x="$x" y="$y"}, @attributes) . ">$text</text>\n";
}

1;
