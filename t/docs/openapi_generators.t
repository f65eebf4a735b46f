#!/usr/bin/perl

# docs/api/openapi.yaml avoids what breaks generated clients. t/interop/openapi.t runs those.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

my $top = $NgxQueues::Process::top;
my $document = slurp("$top/docs/api/openapi.yaml");

sub problems {
    my $file = temp_dir() . '/openapi.yaml';

    spurt($file, $document);

    return scalar qx{/usr/bin/python3 $top/t/docs/openapi_generators.py $file 2>&1};
}

is(problems(), '', 'the document follows the rules');

my @faults = (
    ['OutgoingMessage', 'NewMessage', "NewMessage: Go's constructor"],
    ['minor: {', 'minor: {const: true, ', 'minor: a constant boolean'],
    ['burst: {', 'burst: {default: 1, ', 'burst: a default'],
    ["    Queue:\n", "    Queue:\n      properties: {}\n", 'Queue: its properties belong in allOf'],
    ['{schema: {type: string, format: binary}}', '{}', 'no schema for */*'],
    ['x-nullable', 'x-other', 'ReceiveRequest.ack: Java sends it empty'],
    ['x-nullable', 'x-other', 'SendRequest.messages: Spring sends it empty'],
    ['state: {type: string, enum: [visible, inFlight, delayed, a', 'other: {type: string, enum: [a',
     "MessageOrRecord.state: Spring accepts only one form's values"],
    ['additionalProperties: true', 'x-other: true', 'ReceivedMessage: clients reject new fields'],
    ['anyOf', 'oneOf', 'MessageOrRecord: in Go'],
    ['x-extensible-enum', 'enum', 'lastError.class: clients reject new codes'],
    ['x-internal', 'x-other', 'delivery: its code overwrites'],
);

$document =~ s/\Q$_->[0]\E/$_->[1]/g for @faults;

my $problems = problems();

ok(index($problems, $_->[2]) >= 0, "noticed: $_->[2]") for @faults;

done_testing;
