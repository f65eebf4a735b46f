# configure keeps the options and labels that a request omits, unless its mode
# is "replace".  null restores an option's default.

use strict;
use warnings;

use List::Util qw/pairkeys pairmap/;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);
add_block_preprocessor(sub {
    $_[0]->set_value(config => 'location /api/v1/ { queues_queen_api o/p; queues_auth off; }');
});

# Each option's default, and another value

my @options = (
    leaseTime => [300, 60], retryLimit => [3, 7], delayedProcessing => [0, 1], windowBuffer => [0, 2],
    retentionSeconds => [0, '9e3'], completedRetentionSeconds => [0, 8000], maxWaitTimeSeconds => [0, 7000],
    dedupWindowSeconds => [3600, 86_400], minPopWaitTime => [0, 5], retentionEnabled => [qw/false true/],
    deadLetterQueue => [qw/true false/], dlqAfterMaxRetries => [qw/true false/],
    encryptionEnabled => [qw/false true/], retryDelay => [1000, 250], priority => [0, '5.0'],
    ttl => [3600, -1], maxSize => [0, 10],
);

our @names = pairkeys @options;
our %defaults = pairmap { $a => $b->[0] } @options;
our %changed = pairmap { $a => $b->[1] } @options;

sub members { my (%values) = @_; return join ',', map { qq("$_":$values{$_}) } @names }
sub configure { my ($queue, $members) = @_; return qq(POST /api/v1/configure\n{"queue":"$queue",$members}) }
sub change_all { return configure($_[0], '"namespace":"shop","task":"bill","options":{' . members(%changed) . '}') }

# The pattern for a response with exactly these labels and options

sub state_of {
    my ($namespace, $task, %values) = @_;
    my $delay = $values{retryDelay} == $defaults{retryDelay} ? '' : qq(,"effectiveRetryDelay":$values{retryDelay});

    return qq("namespace":"$namespace","task":"$task",.*) . quotemeta '"options":{' . members(%values) . "$delay}";
}

plan('no_plan');
run_tests();

__DATA__

=== TEST 1: omitted options and labels keep their values
--- request eval
[::change_all('kept'),
 ::configure('kept', '"options":{"leaseTime":9}'),
 ::configure('kept', '"mode":"merge"'),
 ::configure('kept', '"mode":null,"namespace":null,"task":null,"options":null'),
 ::configure('kept', '"options":{"mode":"merge","namespace":null,"task":null}'),
 'GET /api/v1/resources/queues/kept']
--- response_body_like eval
[::state_of('shop', 'bill', %::changed),
 (::state_of('shop', 'bill', %::changed, leaseTime => 9)) x 5]



=== TEST 2: null restores one option's default, at either level
--- request eval
[map { ::change_all('nulls'), ::configure('nulls', qq("options":{"$_":null})),
       ::change_all('nulls'), ::configure('nulls', qq("$_":null,"options":{})) }
     @::names]
--- response_body_like eval
[map { ('configured', ::state_of('shop', 'bill', %::changed, $_ => $::defaults{$_})) x 2 }
     @::names]



=== TEST 3: a value at one level wins over null at the other
--- request eval
::configure('levels', '"leaseTime":5,"retryLimit":null,"options":{"leaseTime":null,"retryLimit":6}')
--- response_body_like eval
::state_of('', '', %::defaults, leaseTime => 5, retryLimit => 6)



=== TEST 4: "replace" resets the omitted options and labels
--- request eval
[::change_all('reset'),
 ::configure('reset', '"mode":"replace","task":"mail","options":{"leaseTime":9}'),
 ::configure('reset', '"options":{"mode":"replace"},"task":null'),
 'GET /api/v1/resources/queues/reset']
--- response_body_like eval
['configured', ::state_of('', 'mail', %::defaults, leaseTime => 9),
 (::state_of('', '', %::defaults)) x 2]



=== TEST 5: each label changes alone, and an empty one is removed
--- request eval
[::change_all('labels'), ::configure('labels', '"task":"mail"'), ::configure('labels', '"namespace":""')]
--- response_body_like eval
['configured', ::state_of('shop', 'mail', %::changed), ::state_of('', 'mail', %::changed)]



=== TEST 6: a queue that a push has created keeps the labels of its name
--- request eval
[qq(POST /api/v1/push\n{"items":[{"queue":"site.mail","payload":"first"}]}),
 ::configure('site.mail', '"options":{"leaseTime":9}'),
 'GET /api/v1/pop?namespace=site&task=mail']
--- error_code eval
[201, 200, 200]
--- response_body_like eval
['queued', ::state_of('site', 'mail', %::defaults, leaseTime => 9), '"data":"first"']



=== TEST 7: an invalid request changes nothing
--- request eval
[::change_all('invalid'),
 (map { ::configure('invalid', qq("mode":$_,"task":"mail")) } '"Merge"', '""', 'true', '["replace"]'),
 ::configure('invalid', '"mode":"replace","options":{"leaseTime":9,"maxSize":"1"}'),
 'GET /api/v1/resources/queues/invalid']
--- error_code eval
[200, (400) x 5, 200]
--- response_body_like eval
['configured', ('mode.. must be ..merge.. or ..replace') x 4, 'maxSize must be a number',
 ::state_of('shop', 'bill', %::changed)]
