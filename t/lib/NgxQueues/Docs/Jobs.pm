package NgxQueues::Docs::Jobs;

# Turns a page of docs/jobs into what a reader of one language types, with checks of
# the effects that the page claims.
#
# A program's first line names its file under run/. A command for both languages has
# the form "node FILE    # or: python3 FILE".

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Docs 'blocks';

our @EXPORT_OK = qw/job_steps/;

# Unlike "jq -e" of version 1.6, "holds" fails without input.

my $FUNCTIONS = <<'END';
holds() {
    local json=$(cat)
    [ "$(jq -s "$1" <<< "$json")" = true ] || { echo "not $1: $json"; return 1; }
}
queue() { queuectl queues get "$1" --json | holds ".[0] | $2"; }
stored() { queuectl messages search "$1" --since 1h --json --quiet | holds "$2"; }
received() { queuectl receive "$1" --json --quiet | holds "$2"; }
eventually() {
    for _ in {1..150}; do "$@" >/dev/null 2>&1 && return; sleep 0.2; done
    "$@"
}
hours='((.deliverAt | sub("[.].*"; "Z") | fromdate) - now) / 3600 | round'
END

# By page: a part of a block, and the commands that must succeed after that block.

my %CHECKS = (
    http => {
        '$R/ack' => q{queue orders '.totals.acknowledged == 1'},
        'python3 run/worker' =>
            q{eventually queue orders '.counts.retrying == 1 and .totals.acknowledged == 2'},
    },
    retries => {
        'node run/retry' =>
            q{eventually queue charges '.counts.retrying == 1 and .totals.failedAttempts == 2'},
        'run-now' =>
            q{eventually queue charges '.totals | .deadLettered == 1 and .failedAttempts == 3'},
    },
    'dead-letters' => {
        'node run/invoices' => q{eventually queue invoices '.totals.deadLettered == 1'},
        'messages redrive' => q{received invoices 'map(.receiveCount) == [1]'},
    },
    scheduling => {
        'node run/digests' => q{eventually queue digests '.totals.acknowledged > 0'},
        'run-schedule' => <<'END',
eventually stored digests 'all(.attributes["ezgh.schedule"] != "morning")'
queue digests '.totals.failedAttempts == 0 and [.schedules[].name] == ["morning", "refresh"]'
END
        'PATCH' => q{queue digests '[.schedules[].name] == ["weekly"]'},
        'view=schedules' => q{queue reports '[.schedules[].name] == ["nightly", "hourly"]'},
        'node run/later' => q{stored reminders "map($hours) == [1, 24]"},
    },
    keys => {
        'ifExists' => q{stored renewals "map($hours) == [45 * 24]"},
        'messages/delete' => q{stored renewals '. == []'},
    },
    duplicates => {
        'node run/indexing' => q{stored indexing 'map(.body | fromjson) == [{product: 7}]'},
        'Idempotency-Key' => q{stored refunds 'length == 1'},
    },
    tenants => {
        '/pause' => q{queuectl send syncs waiting; received syncs '. == []'},
        '/resume' => q{received syncs 'map(.body) == ["waiting"]'},
    },
    ordering => { 'node run/payments' => q{received payments '. == []'} },
);

# Returns the blocks for NgxQueues::Docs::Guides::follow(). The language is js or python.
# A page must show the complete output of a program that runs in the foreground.

sub job_steps {
    my ($name, $language) = @_;

    my %checks = %{ $CHECKS{$name} // {} };
    my @blocks = blocks("docs/jobs/$name.md");
    my @setup = grep { $_->{text} =~ m{^\. run/env} } blocks('docs/quickstart.md');
    my @steps = { %{ $setup[0] }, text => $FUNCTIONS };

    # A page without its own setup links to the quickstart's.

    unshift @blocks, $setup[$name eq 'http' ? 0 : 1] if $blocks[0]{text} !~ m{run/env|^npm }m;

    for my $block (@blocks) {
        my ($kind, $text) = @$block{qw/kind text/};

        if ($kind eq $language && $text =~ m{\A(?://|#) (run/\S+)\n}) {
            push @steps, { %$block, kind => 'sh', text => "cat > $1 <<'END'\n${text}END\n" };

        } elsif ($kind eq 'sh') {
            $text .= delete($checks{$_}) . "\n" for grep { index($text, $_) >= 0 } sort keys %checks;
            push @steps, { %$block, text => commands_for($language, $text) };

        } else {
            my $ran_in_foreground = $kind eq 'text' && $block->{after}{text} =~ /# or: .*\.py$/m;

            push @steps, { %$block, is_complete => $ran_in_foreground };
        }
    }

    die "$name.md has no block with: @{[ sort keys %checks ]}\n" if %checks;

    return @steps;
}

sub commands_for {
    my ($language, $text) = @_;

    # Unlike a reader, the next command could be faster than the worker's exit.

    $text =~ s/^kill \$!\K$/; wait \$! || :/m;

    return $text =~ s/^.*# or: //mgr if $language eq 'python';
    return $text =~ s{^(?=npm install)}{[ -e run/node_modules ] || npm_config_offline=true }mr;
}

1;
