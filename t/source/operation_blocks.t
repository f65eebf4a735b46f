#!/usr/bin/perl

# Every operation of the Queues API has a Test::Nginx block in which it succeeds,
# and one in which it fails. Only a literal "--- request" counts, not an "eval".

use strict;
use warnings;

use List::Util 'first';
use Test::More;

use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;

# t/docs/openapi.t checks that these paths are the module's routes.

my ($paths) = slurp("$top/docs/api/openapi.yaml") =~ /^paths:\n(.*?)^\w/ms;
my (undef, %methods_of) = split m{^  (/\S+):\n}m, $paths;
my (%request_of, %succeeds, %fails);

for my $path (keys %methods_of) {
    my $uri = $path =~ s{\{\w+\}}{[^/?\\s]+}gr;

    while ($methods_of{$path} =~ /^    (\w+):\n +operationId: (\w+)/mg) {
        $request_of{$2} = '\A\n' . uc($1) . " $uri" . '[?\n]';
    }
}

my @operations = sort keys %request_of;

for my $block (map { split /^=== /m, slurp($_) } glob "$top/t/*/*_route*.t") {
    my (undef, %section) = split /^--- (\w+)/m, $block;
    my $request = $section{request} // next;
    my $operation = first { $request =~ $request_of{$_} } @operations or next;
    my $body = $section{response_body} // $section{response_body_like} // '';

    # A receipt's error has the status 200.

    if (($section{error_code} // '') =~ /[45]\d\d/ || $body =~ /"error"/) {
        $fails{$operation} = 1;

    } else {
        $succeeds{$operation} = 1;
    }
}

is(scalar @operations, scalar(() = $paths =~ /operationId:/g), 'all operations are found');
is(join(' ', grep { !$succeeds{$_} } @operations), '', 'no operation lacks a working block');
is(join(' ', grep { !$fails{$_} } @operations), '', 'no operation lacks an error block');

done_testing;
