#!/usr/bin/perl

# log_configure merges a request with the stored options, and derives the
# settings in effect from the result.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Logs;

NgxQueues::Functions::start();

my $DEFAULTS = log_options() =~ s/"retentionEnabled":\Ktrue/false/r =~ s/\}/,"dlqAfterMaxRetries":true}/r;

# Returns the options of the reply.

sub merge {
    my ($name, $options) = @_;

    return f('log_configure', $name, sprintf('%012s', $name), uuid(1), '', '', $options, $DEFAULTS, 1, 1, 1)->[4];
}

sub settings {
    my ($name, @fields) = @_;
    my %settings;

    @settings{qw/flags id lease retry delay window ret cret maxwait dlq enc dedup/} = split /:/, log_hot($name, 's');

    return "@settings{@fields}";
}

subtest 'options that depend on each other' => sub {
    for (['{"retentionSeconds":600}', '0 0 1'], ['{"retentionEnabled":true}', '600 0 1'],
         ['{"completedRetentionSeconds":60}', '600 60 1'], ['{"deadLetterQueue":false}', '600 60 1'],
         ['{"dlqAfterMaxRetries":false}', '600 60 0'], ['{"retentionEnabled":null}', '0 0 0'],
         ['{"deadLetterQueue":null,"retentionEnabled":true}', '600 60 1'])
    {
        my ($options, $expected) = @$_;

        merge('pairs', $options);
        is(settings(qw/pairs ret cret dlq/), $expected, $options);
    }
};

subtest 'requests that have not seen each other' => sub {
    merge('shared', $_) for '{"encryptionEnabled":true}', '{"dedupWindowSeconds":86400}', '{"leaseTime":9}',
                            '{"retryLimit":1}', '{"windowBuffer":2}', '{"delayedProcessing":3}', '{"maxWaitTimeSeconds":4}', '{}';
    is(settings(qw/shared enc dedup lease retry window delay maxwait/), '1 86400 9 1 2 3 4', 'all take effect');

    merge('shared', '{"encryptionEnabled":false}');
    is(settings(qw/shared enc dedup/), '0 86400', 'encryption ends only on request');
};

subtest 'every notation of an integer' => sub {
    merge('numbers', '{"leaseTime":-0.0,"retryLimit":-0,"windowBuffer":20e-1,"maxWaitTimeSeconds":1E+9}');
    is(settings(qw/numbers lease retry window maxwait/), '60 0 2 1000000000', 'is stored as digits');

    $r->call('DEL', lkey('lh', log_q('numbers')));
    merge('numbers', '{}');
    is(settings(qw/numbers lease retry window maxwait/), '60 0 2 1000000000', 'also after the state hash is lost');
};

subtest 'lost settings' => sub {
    merge('lost', '{"encryptionEnabled":true,"retentionEnabled":true,"retentionSeconds":600}');
    $r->call('DEL', lkey('lq', log_q('lost')));
    merge('lost', '{"leaseTime":9}');
    is(settings(qw/lost enc ret lease/), '1 600 9', 'are rebuilt before the merge');
};

subtest 'a stored retryDelay that has no effect' => sub {
    merge('unused', '{}');
    $r->call('HSET', lkey('lq', log_q('unused')), 'opt', $DEFAULTS =~ s/"retryDelay":\K1000/5000/r);
    like(merge('unused', '{"leaseTime":9}'), qr/^(?!.*effective).*"retryDelay":5000/, 'stays without effect');
};

log_sound('the keys are in order');

done_testing;
