# The settings and fields of priorities, finished jobs, progress, keepUnfinished and replaces.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';
our $id = '01890000-0000-7000-8000-000000000000';

sub post { return "POST $queues$_[0]\n{$_[1]}" }
sub invalid { return qq{"invalid_argument".*$_[1].*"field":"\Q$_[0]\E"} }

plan('no_plan');
run_tests();

__DATA__

=== the settings
--- request eval
[map { main::post('', $_) } '"name":"plain"', '"name":"f","kind":"fifo"',
     '"name":"jobs","priorities":true,"finishedRetentionSeconds":2592000']
--- error_code eval
[201, 201, 201]
--- response_body_like eval
[('"finishedRetentionSeconds":0,.*"priorities":false') x 2,
 '"retentionSeconds":34560000,.*"finishedRetentionSeconds":2592000,.*"fairGroups":false,.*"priorities":true']

=== invalid settings
--- request eval
[map { (main::post('', qq{"name":"bad","kind":"fifo",$_}), "PATCH $::queues/f\n{$_}") }
     '"priorities":1', '"priorities":true', '"finishedRetentionSeconds":2592001',
     '"finishedRetentionSeconds":1']
--- error_code eval
[(400) x 8]
--- response_body_like eval
[map { (main::invalid(@$_)) x 2 } [priorities => 'true or false'], [priorities => 'standard'],
     [finishedRetentionSeconds => '0 to 2592000'], [finishedRetentionSeconds => 'standard']]

=== finishedBodies
--- request eval
[map { main::post('', qq{"name":"bodies","finishedBodies":$_}) }
     1, 'true', 'true,"finishedRetentionSeconds":60']
--- error_code eval
[400, 400, 201]
--- response_body_like eval
[(map { main::invalid(finishedBodies => $_) } 'true or false',
      'a standard queue with finishedRetentionSeconds'),
 '"finishedBodies":true']

=== a stack is text, beside a reason
--- request eval
[map { "POST /v1/receipts/dead-letter\n" . qq/{"entries":[{"receiptHandle":"x","stack":$_}]}/ }
     '"at f"', '[],"reason":"r"', '"at f","reason":"r"']
--- error_code eval
[400, 400, 200]
--- response_body_like eval
[(main::invalid('entries[0].stack', 'reason')) x 2, 'receipt_handle_invalid']

=== invalid sends
--- request eval
[(map { main::post('/jobs/messages', qq{"body":"x",$_}) } '"priority":10', '"priority":"1"',
      '"priority":1,"groupId":"g"', '"groupId":"g"', '"key":"k","ifExists":"unfinished"'),
 (map { main::post("/$_/messages", '"body":"x","priority":1') } qw/plain f/),
 main::post('/plain/messages', '"messages":[{"body":"x"},{"body":"x","priority":1}]'),
 main::post('/jobs/messages', '"priority":1,"messages":[{"body":"x"}]'),
 main::post('/f/messages', '"body":"x","groupId":"g","key":"k","ifExists":"keepUnfinished"'),
 (map { main::post('/jobs/messages/import', qq/"messages":[{"body":"x","attributes":{$_}}]/) }
      '"ezgh.priority":"0"', '"ezgh.priority":"1","ezgh.groupId":"g"'),
 map { "GET $::queues/$_/messages" } qw/plain jobs/]
--- error_code eval
[(400) x 12, 200, 200]
--- response_body_like eval
[(main::invalid(priority => '0 to 9')) x 2, main::invalid(priority => 'groupId'),
 main::invalid(groupId => 'fairGroups'), main::invalid(ifExists => 'keepUnfinished'),
 (main::invalid(priority => 'priorities')) x 2, main::invalid('messages[1].priority', 'priorities'),
 main::invalid(priority => 'combined'), main::invalid(key => 'FIFO'), 'from 1 to 9', 'with a group',
 ('"messages":\[\]') x 2]

=== replaces is rejected wherever it cannot apply
--- request eval
my $job = qq{"body":"x","key":"k","replaces":"$::id"};

[(map { main::post('/jobs/messages', qq{"body":"x","key":"k","replaces":$_}) }
      '""', 7, '["x"]', '"' . 'x' x 36 . '"', qq{"$::id "}),
 main::post('/jobs/messages', qq{"body":"x","replaces":"$::id"}),
 (map { main::post('/jobs/messages', qq{$job,"ifExists":"$_"}) } qw/keep keepUnfinished/),
 main::post('/jobs/messages', qq/"messages":[{$job}]/),
 main::post('/jobs/messages', qq/"messages":[{"body":"x"},{$job}]/),
 main::post('/jobs/messages', qq/"replaces":"$::id","messages":[{"body":"x","key":"k"}]/),
 main::post('/jobs/messages/import', qq/"messages":[{"body":"x","replaces":"$::id"}]/),
 (map { main::post('/f/messages', $_) } $job, qq{$job,"groupId":"g"}),
 main::post('/f/messages', qq{"body":"x","groupId":"g","deduplicationId":"d","replaces":"$::id"}),
 map { "GET $::queues/$_/messages" } qw/jobs f/]
--- error_code eval
[(400) x 15, 200, 200]
--- response_body_like eval
[(main::invalid(replaces => 'must be a messageId')) x 5, main::invalid(replaces => 'needs ..key'),
 (main::invalid(replaces => 'ifExists')) x 2,
 (map { main::invalid("messages[$_].replaces", 'batch') } 0, 1), main::invalid(replaces => 'combined'),
 'Unknown field.*replaces', (main::invalid(key => 'FIFO')) x 2, main::invalid(replaces => 'needs ..key'),
 ('"messages":\[\]') x 2]

=== replaces names the cause of a conflict, and stores nothing
--- request eval
my $send = main::post('/swap/messages', qq{"body":"new","key":"k","replaces":"$::id"});

[main::post('', '"name":"swap"'), $send, main::post('/swap/messages', '"body":"old","key":"k"'), $send,
 "GET $::queues/swap/messages"]
--- error_code eval
[201, 409, 201, 409, 200]
--- response_body_like eval
my ($none, $other) = map { qq{"failed_precondition".*the key has $_.*Nothing was stored.*"field":"replaces"} }
    qw/none another/;

['swap', $none, '"messageId":"[^"]+"\}', $other, '"messages":\[\{(?!.*"new").*"body":"old"']

=== the key of another group's job is rejected
--- request eval
[main::post('', '"name":"fair","fairGroups":true'),
 (map { main::post('/fair/messages', qq{"body":"$_","key":"k","groupId":"$_"}) } qw/acme globex/),
 "GET $::queues/fair/messages"]
--- error_code eval
[201, 201, 400, 200]
--- response_body_like eval
['fair', 'messageId', main::invalid(key => 'another groupId.*Put the group in the key, or cancel that job first'),
 '"messages":\[\{(?!.*globex).*"body":"acme"']

=== priority 0 needs no setting, and leaves no attribute
--- request eval
[main::post('/plain/messages', '"body":"x","priority":0'), main::post('/plain/messages/receive', '')]
--- error_code eval
[201, 200]
--- response_body_like eval
['messageId', '"attributes":\{\}.*\]\}$']

=== a priority overtakes, and keepUnfinished outlasts the receive
--- request eval
my $send = main::post('/jobs/messages', '"body":"b","priority":9,"key":"k","ifExists":"keepUnfinished"');

[main::post('/jobs/messages', '"body":"a"'), $send, main::post('/jobs/messages/receive', ''), $send]
--- error_code eval
[201, 201, 200, 201]
--- response_body_like eval
[('"messageId":"[^"]+"\}') x 2, '"body":"b".*"ezgh.priority":"9".*"keepsFinished":true', '"duplicate":true']

=== a replacement leaves a record
--- request eval
[(main::post('/jobs/messages', '"body":"c","key":"j"')) x 2, "GET $::queues/jobs/messages?state=finished"]
--- error_code eval
[201, 201, 200]
--- response_body_like eval
['messageId', 'replaced',
 '^\{"messages":\[\{"messageId":"[^"]+","state":"deleted","attributes":\{"ezgh.key":"j"\},'
 . '"sentAt":"[^"]+","finishedAt":"[^"]+","receiveCount":0\}\],"nextPageToken":null\}$']

=== waitSeconds and state=finished
--- request eval
[map { "GET $::queues/$_" } (map { "jobs/messages/$::id?waitSeconds=$_" } 21, 'x', 20),
     (map { "plain/messages/$::id?waitSeconds=$_" } 1, '0&other=1'), 'plain/messages?state=finished']
--- error_code eval
[400, 400, 404, 400, 404, 400]
--- response_body_like eval
[(main::invalid(waitSeconds => '0 to 20')) x 2, 'dropped for lack of memory',
 main::invalid(waitSeconds => 'finishedRetentionSeconds'), 'acknowledged, moved or deleted',
 main::invalid(state => 'finishedRetentionSeconds')]

=== invalid progress
--- request eval
[map { "POST /v1/receipts/visibility\n"
       . qq/{"entries":[{"receiptHandle":"x","visibilityTimeoutSeconds":1,"progress":$_}]}/ }
     101, -1, 0.5, '1,"reason":"r"', '1,"attempted":false']
--- error_code eval
[(400) x 5]
--- response_body_like eval
[map { main::invalid('entries[0].progress', $_) } ('0 to 100') x 3, ('cannot be combined') x 2]

=== the next expiry counts from the send, and an empty queue has none
--- request eval
[main::post('', '"name":"later","retentionSeconds":7200'), "GET $::queues/later",
 main::post('/later/messages', '"body":"a","delaySeconds":3600'), "GET $::queues/later",
 "GET $::queues?view=full&prefix=later"]
--- error_code eval
[201, 200, 201, 200, 200]
--- response_body_like eval
['"name":"later"', '"oldestMessageAgeSeconds":0,"approximateBytes"', 'messageId',
 ('"oldestMessageAgeSeconds":0,"nextExpiryInSeconds":7(200|1\d\d),') x 2]
