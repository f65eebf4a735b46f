#!/usr/bin/perl

# docs/examples/telemetry.py with sentry-sdk 2 and 3, OpenTelemetry and Django.
# ONLY=PATTERN selects runs by their name, and CHECKS=PATTERN the tests of telemetry/checks.py.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages '%PYTHON_ENV';
use NgxQueues::Server;
use NgxQueues::Toolchains qw/output_of python_env/;

my $top = $NgxQueues::Process::top;
my $server = NgxQueues::Server->new;

local %ENV = (%ENV, %PYTHON_ENV, QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
              PYTHONPATH => "$PYTHON_ENV{PYTHONPATH}:$top/docs/examples:$top/t/packages/python",
              DJANGO_SETTINGS_MODULE => 'settings');

# The application's own settings could send its events elsewhere.

delete @ENV{ grep { /^(?:SENTRY|OTEL)_/ } keys %ENV };

for my $sdk (qw/sentry2 sentry3/) {
    my $python;

    for my $mode (grep { "$sdk, $_" =~ ($ENV{ONLY} // '.') } qw/fork spawn serve/) {
        $python //= python_env("t/interop/telemetry/$sdk");

        like(output_of('env', "PYTHON_MODE=$mode", 'no_proxy=*', $python, "$top/t/interop/telemetry/checks.py",
                       '-v', '-k', $ENV{CHECKS} // 'test'),
             qr/^Ran [1-9].*\n\nOK.*\n\z/m, "$sdk, $mode");
    }
}

$server->finish;
done_testing;
