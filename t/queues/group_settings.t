# fairGroups and maxInFlightPerGroup, and the sends that depend on them.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';

sub create { return "POST $queues\n{$_[0]}" }
sub update { return "PATCH $queues/$_[0]\n{$_[1]}" }
sub post { return "POST $queues/$_[0]\n{$_[1]}" }
sub stored { return qq{"fairGroups":$_[0],"maxInFlightPerGroup":$_[1],} }
sub invalid { return qq{\Q$_[1]\E.*"field":"\Q$_[0]\E"} }

plan('no_plan');
run_tests();

__DATA__

=== a limit implies fair groups, which outlast it
--- request eval
[main::create('"name":"plain"'), main::create('"name":"fair","fairGroups":true'),
 main::create('"name":"limited","maxInFlightPerGroup":10000'),
 main::create('"name":"f","kind":"fifo","fairGroups":false,"maxInFlightPerGroup":0'),
 map { main::update(limited => $_) } '"delaySeconds":0', '"maxInFlightPerGroup":0',
     '"fairGroups":false', '"maxInFlightPerGroup":1',
     '"fairGroups":false,"maxInFlightPerGroup":0', '"maxInFlightPerGroup":2']
--- error_code eval
[(201) x 4, (200) x 6]
--- response_body_like eval
[map { main::stored(split) } 'false 0', 'true 0', 'true 10000', 'false 0', 'true 10000',
     'true 0', 'false 0', 'true 1', 'false 0', 'true 2']

=== invalid settings
--- request eval
[(map { main::create(qq{"name":"bad",$_}) } '"fairGroups":1', '"maxInFlightPerGroup":-1',
      '"maxInFlightPerGroup":10001', '"fairGroups":false,"maxInFlightPerGroup":1',
      '"kind":"fifo","fairGroups":true', '"kind":"fifo","maxInFlightPerGroup":1'),
 main::update(limited => '"fairGroups":false'), main::update(f => '"fairGroups":true'),
 main::update(f => '"maxInFlightPerGroup":1'), "GET $::queues/limited"]
--- error_code eval
[(400) x 9, 200]
--- response_body_like eval
my @fifo = map { main::invalid($_, 'only for standard queues') }
               qw/fairGroups maxInFlightPerGroup/;
my $contradiction = main::invalid(fairGroups => 'only if maxInFlightPerGroup is 0');

[main::invalid(fairGroups => 'true or false'),
 (main::invalid(maxInFlightPerGroup => '0 to 10000')) x 2, $contradiction, @fifo,
 $contradiction, @fifo, main::stored(true => 2)]

=== a repeated create returns the first settings
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Idempotency-Key: once
--- request eval
my $create = main::create('"name":"once","maxInFlightPerGroup":7');

[$create, main::update(once => '"maxInFlightPerGroup":8'), $create]
--- error_code eval
[201, 200, 201]
--- response_body_like eval
[map { main::stored(true => $_) } 7, 8, 7]

=== sends that a queue rejects
--- request eval
my $group = '"body":"a","groupId":"g"';

[(map { main::post('plain/messages', $_) } $group, qq{$group,"delaySeconds":1},
      qq{$group,"deduplicationId":"d"}, qq{"messages":[{"body":"a"},{$group}]}),
 main::post('fair/messages', qq{$group,"deduplicationId":"d"}),
 main::post('fair/messages', '"body":"a","groupId":""'),
 (map { main::post("$_/messages/import",
                   qq{"messages":[{$group,"attributes":{"ezgh.groupId":"h"}}]}) } qw/fair f/),
 "GET $::queues/plain", "GET $::queues/fair"]
--- error_code eval
[(400) x 8, 200, 200]
--- response_body_like eval
[(map { main::invalid($_, 'queues with fairGroups') } ('groupId') x 3, 'messages[1].groupId'),
 main::invalid(deduplicationId => 'deduplicationWindowSeconds'),
 main::invalid(groupId => '1 to 128'), main::invalid('messages[0].groupId', 'must equal'),
 main::invalid('messages[0]', 'so it needs'), ('"sent":0') x 2]
