# The field "schedules" of a queue's create, update, get and list.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

my $timed = '"name":"a","cron":"@yearly"';

# an entry's members, the field of its error, and a part of the message

my @invalid = (
    ['"cron":"@daily"', 'name', '1 to 64 letters'],
    ['"name":"a b","cron":"@daily"', 'name', '1 to 64 letters'],
    ['"name":"first","cron":"@daily"', 'name', 'unique'],
    ['"name":"a"', 'cron', 'everySeconds'],
    [qq{$timed,"everySeconds":1}, 'cron', 'cannot be combined'],
    (map { [qq{"name":"a","cron":"$_->[0]"}, 'cron', $_->[1]] }
         ['0 0 30 2 *', 'never matches'], ['0 0 1 * +mon#2', 'never matches'],
         ['', 'week\), as in'], ['* * * * * *', 'everySeconds'], ['@every 5m', 'everySeconds'],
         ['@daily /bin/true', 'remove the command'], ['* * * * *\n', 'day of the week'],
         ['1,' x 512 . '1 * * * *', '1024 bytes']),
    (map { [qq{"name":"a","everySeconds":$_}, 'everySeconds', '1 to 604800'] } 0, 604_801, '"1"'),
    (map { [qq{$timed,"timeZone":"$_"}, 'timeZone', 'time zone database'] }
         '', 'Europe/Berlin\u0000', qw{Europe Europe/Bonn localtime right/UTC Europe/../UTC
                                       Europe//Berlin /usr/share/zoneinfo/UTC}),
    ['"name":"a","everySeconds":1,"timeZone":"Asia/Tokyo"', 'timeZone', 'needs'],
    [qq{$timed,"body":{}}, 'body', 'serialize'],
    [qq{$timed,"body":"${\('x' x 1025)}"}, 'body', 'maxMessageBytes of 1024'],
    [qq{$timed,"attributes":{"ezgh.uri":"/"}}, 'attributes', 'ezgh'],
    [qq{$timed,"groupId":"g"}, 'groupId', 'fairGroups'],
    [qq{$timed,"groupId":"\\n"}, 'groupId', 'printable'],
    [qq{$timed,"priority":3}, 'priority', 'priorities'],
    [qq{$timed,"priority":-1}, 'priority', 'from 0'],
    [qq{$timed,"partial":true}, 'partial', 'get the queue'],
    [qq{$timed,"overlap":"no"}, 'overlap', 'skip'],
    [qq{$timed,"catchUpSeconds":9}, 'catchUpSeconds', '10 to 31536000'],
    [qq{$timed,"uri":"/"}, 'uri', 'Unknown'],
);

sub queues { return '/v1/organizations/o/projects/p/queues' }
sub invalid { return @invalid }
sub entries { return join ',', map { qq/{"name":"s$_","cron":"\@yearly"}/ } 1 .. shift }

sub options {
    return qq/"body":"\\u00e4\\n","attributes":{\n"job.name":"a"},"groupId":"g\\"",/
           . '"overlap":"skip","catchUpSeconds":10';
}

run_tests();

__DATA__

=== TEST 1: create and get return each field as it was sent
--- request eval
["POST ${\::queues}\n" . '{"name":"full","fairGroups":true,"schedules":[{"name":"a",'
 . '"cron":"@yearly","timeZone":"America/Argentina/Salta",' . ::options . '}]}',
 "GET ${\::queues}/full"]
--- error_code eval
[201, 200]
--- response_body_like eval
[(quotemeta('"schedules":[{"name":"a","cron":"@yearly","timeZone":"America/Argentina/Salta",'
            . '"declared":false,' . ::options)
  . ',"nextRunAt":"\d+-01-01T03:00:00Z","lastRunAt":null\}\]') x 2]

=== TEST 2: the defaults
--- request eval
"POST ${\::queues}\n" . '{"name":"q","maxMessageBytes":1024,"schedules":[{"name":"a",'
. '"everySeconds":604800,"cron":null,"timeZone":"UTC","body":null,"attributes":{},"partial":false}]}'
--- error_code: 201
--- response_body_like: "cron":null,"everySeconds":604800,"timeZone":"UTC","declared":false,"body":"\{\}","overlap":"allow","nextRunAt"

=== TEST 3: an error names the entry and its field
--- request eval
[map { "PATCH ${\::queues}/q\n"
       . qq/{"delaySeconds":5,"schedules":[{"name":"first","everySeconds":1},{$_->[0]}]}/ } ::invalid]
--- error_code eval
[map { 400 } ::invalid]
--- response_body_like eval
[map { qq/^(?=.*"invalid_argument")(?=.*"field":"schedules\\[1\\]\\.$_->[1]").*$_->[2]/ } ::invalid]

=== TEST 4: the list is an array of at most 100 objects
--- request eval
[map { "PATCH ${\::queues}/q\n" . qq/{"schedules":$_}/ } '{}', '"a"', '[null]', '[' . ::entries(101) . ']']
--- error_code eval
[(400) x 4]
--- response_body_like eval
[('"field":"schedules(\[0\])?"') x 4]

=== TEST 5: rejected requests and other updates keep the list
--- request eval
["PATCH ${\::queues}/q\n" . '{"maxBacklog":5}', "GET ${\::queues}/q",
 "POST ${\::queues}\n" . '{"name":"none","schedules":[{"name":"a","everySeconds":1,"groupId":"g"}]}',
 "GET ${\::queues}/none"]
--- error_code eval
[200, 200, 400, 404]
--- response_body_like eval
['"maxBacklog":5', '"delaySeconds":0.*"schedules":\[\{"name":"a"', 'groupId', 'not_found']

=== TEST 6: an update replaces the list; null and [] remove it
--- request eval
[map { "PATCH ${\::queues}/q\n" . qq/{"schedules":$_}/ }
     '[' . ::entries(100) . ']', 'null', '[' . ::entries(1) . ']', '[]']
--- response_body_like eval
['"schedules":\[\{"name":"s1".*"s100"', '"schedules":\[\]', '"s1"(?!.*"s2")', '"schedules":\[\]']

=== TEST 7: view=schedules has only queues with schedules, and no bodies
--- request eval
"GET ${\::queues}?view=schedules"
--- response_body_like: ^\{"queues":\[\{"queueId":"[-\w]{36}","queue":"que_\w{12}","name":"full",[^{}]*"schedules":\[\{"name":"a",[^{}]*"declared":false,"partial":true,"nextRunAt":"[^"]+","lastRunAt":null\}\]\}\]
