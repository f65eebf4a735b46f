# An integer field takes a whole number in any JSON notation, without rounding.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

sub post {
    my ($path, @bodies) = @_;

    return [map { "POST /v1/organizations/o/projects/p/queues$path\n{$_}" } @bodies];
}

run_tests();

__DATA__

=== a decimal point or an exponent
--- request eval
my $serial = 0;
main::post('', map { '"name":"q' . $serial++ . qq{","retentionSeconds":$_} }
                   qw/3600.0 3.6e3 36E+2 36000e-1 0.0036e6/, '3600.' . '0' x 400)
--- error_code eval: [(201) x 6]
--- response_body_like eval: [('"retentionSeconds":3600,') x 6]

=== in arrays and objects
--- request eval
main::post('', '"name":"a","retryPolicy":{"delaysSeconds":[5.0,6e1]}',
               '"name":"b","rateLimit":{"messages":1e2,"periodSeconds":60.0,"burst":2.0}')
--- error_code eval: [201, 201]
--- response_body_like eval
['"delaysSeconds":\[5,60\]', '"messages":100,"periodSeconds":60,"burst":2\}']

=== in sends and receives
--- request eval
[map { @$_ } main::post('', '"name":"jobs"'),
 main::post('/jobs/messages', '"body":"later","delaySeconds":3600.0',
                              '"messages":[{"body":"now","delaySeconds":-0.0}]'),
 main::post('/jobs/messages/receive',
            '"maxMessages":1e1,"waitSeconds":0.0,"visibilityTimeoutSeconds":30.0')]
--- error_code eval: [201, 201, 201, 200]
--- response_body_like eval: ['jobs', 'messageId', 'messageId', '^(?!.*"later").*"now"']

=== fractions that a double would round, strings, and numbers out of range
--- request eval
main::post('', map { qq{"name":"x","delaySeconds":$_} }
                   qw/5.00000000000000000001 4.99999999999999999999 1e-400 "5.0" 9.01e2 -1.0
                      18446744073709551621.0 1e18446744073709551616/)
--- error_code eval: [(400) x 8]
--- response_body_like eval: [('delaySeconds.*must be an integer from 0 to 900') x 8]

=== the same in an array
--- request eval
main::post('', map { qq("name":"x","retryPolicy":{"delaysSeconds":[1,$_]}) } qw/1.5 "5" 1e9/)
--- error_code eval: [(400) x 3]
--- response_body_like eval: [('delaysSeconds\[1\].*must be an integer') x 3]
