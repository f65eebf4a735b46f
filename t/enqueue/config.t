#!/usr/bin/perl

# nginx -t checks queues_queue, queues_enqueue and unwrap without Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { start => 0 }, start => 0);

sub check {
    my ($http, $location) = @_;

    $server->configure(http => "$http queues_queue o/p/dead;
                                queues_queue o/p/dead.fifo;
                                queues_queue o/p/brief retention=3659;",
        locations => "location /app { internal; queues_push_target app o/p/q unwrap; }
                      location / { $location }");

    return $server->test_configuration;
}

my ($valid, $output) = check('queues_queue o/p/q fifo content_deduplication=on
    visibility_timeout=12h receive_wait=20s retention=400d delay=0
    max_message_size=1m dead_letter=dead.fifo max_receives=1000 push=app
    push_timeout=1m batch_size=1 max_concurrency=100 push_rate=1000000/7d
    retry=1s,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,24h,1m;', '');

ok($valid, 'all parameters at their limits') or diag $output;

for (['retry=1h,2h retention=3h', '3h'], ['retry=1h,2h retention=10801'],
     ['retry=1m,1d max_receives=6 dead_letter=dead retention=4d', '5761m'],
     ['retry=1m,1d max_receives=5 dead_letter=dead retention=4d'],
     ['retry=1s,1d retention=1m max_receives=2 dead_letter=dead'])
{
    my ($parameters, $time) = @$_;

    ($valid, $output) = check("queues_queue o/p/q push=app $parameters;", '');
    is_deeply([!!$valid, $output =~ /retries of queue "o.p.q" take (\w+),/],
              [1, $time // ()], "retention warning: $parameters");
}

for my $api ('queues_enqueue o/p/q;', 'queues_api;') {
    my $proxy = 'proxy_pass http://127.0.0.1:1;';

    like(join(' ', check('', $_)), qr/^ nginx: \[emerg\].*overrides the other handler/, $_)
        for "$api $proxy", "$proxy $api";
    unlike((check('', "$proxy location /a { $api if (\$args) {} }"))[1],
           qr/overrides/, "$api in a nested location");
}

for (['queues_enqueue o/p/dead; proxy_set_header X-User a;', 'X-User'],
     ['proxy_set_header A a; proxy_set_header B b; queues_enqueue o/p/dead set_header=a:;', 'B'],
     ['proxy_set_header X-User a; location /a { queues_enqueue o/p/dead; }'],
     ['proxy_set_header X-User a; queues_api;'])
{
    my ($location, @headers) = @$_;

    ($valid, $output) = check('', $location);
    is_deeply([!!$valid, $output =~ /"proxy_set_header (\S+)" does not apply/g],
              [!@headers, @headers], "headers in $location");
}

like((check('queues_queue o/p/q max_receives=3 dead_letter=dead;',
            'queues_enqueue o/p/q copy=dead;'))[1],
     qr/would mix the copies with the queue's dead letters/, 'an archive of dead letters');

like((check('queues_queue o/p/batches push=plain;',
            'queues_enqueue o/p/batches request reply=1s; '
            . 'location /plain { internal; queues_push_target plain o/p/batches; }'))[1],
     qr/"reply=" needs a push target with "unwrap"/, 'a target that cannot reply');

while (my $case = <DATA>) {
    my ($directive, $error) = $case =~ /(.*;)\s+(.*)/;

    ($valid, $output) = check($directive =~ /^queues_queue/ ? ($directive, '')
                                                            : ('', $directive));
    like($valid ? 'accepted' : $output, qr/\Q$error/, $directive);
}

done_testing;

__DATA__
queues_queue o/p/q/r;                                    ORGANIZATION/PROJECT/QUEUE
queues_queue o/p/dead;                                   is duplicate
queues_queue o/p/q color=red;                            unknown parameter "color="
queues_queue o/p/q delay=1 delay=2;                      duplicate parameter "delay="
queues_queue o/p/q delay=500ms;                          a time of 0 to 15m
queues_queue o/p/q max_message_size=2m;                  a size of 1k to 1m
queues_queue o/p/q content_deduplication=on;             needs "fifo"
queues_queue o/p/q fifo deduplication_window=1h;         always deduplicates
queues_queue o/p/q max_receives=3;                       together
queues_queue o/p/q on_expiry=delete;                     needs "dead_letter="
queues_queue o/p/q on_expiry=keep;                       dead_letter or delete
queues_queue o/p/q max_receives=3 dead_letter=q;         name of another
queues_queue o/x/q max_receives=3 dead_letter=o/p/dead;  same project and kind
queues_queue o/p/q max_receives=3 dead_letter=new.fifo;  same project and kind
queues_queue o/p/a max_receives=3 dead_letter=new; queues_queue o/p/b fifo max_receives=3 dead_letter=new; same project and kind
queues_queue o/p/q max_receives=3 dead_letter=dead.fifo; same project and kind
queues_queue o/p/other push=app;                         matches this queue
queues_queue o/p/q max_concurrency=2;                    need "push="
queues_queue o/p/q retry=0;                              delays of 1s to 24h
queues_queue o/p/q push_rate=off;                        need "push="
queues_queue o/p/q push=app retry=1s retry=2s;           duplicate parameter "retry="
queues_queue o/p/q push=app retry=0;                     delays of 1s to 24h
queues_queue o/p/q push=app retry=1s,,2s;                delays of 1s to 24h
queues_queue o/p/q push=app retry=1s,25h;                delays of 1s to 24h
queues_queue o/p/q push=app retry=1500ms;                delays of 1s to 24h
queues_queue o/p/q push=app retry=1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1; 1 to 20 delays
queues_queue o/p/q receive_rate=100;                     messages per period
queues_queue o/p/q push=app receive_rate=1/s;            use "push_rate="
queues_queue o/p/q push=app push_rate=100;               requests per period
queues_queue o/p/q push=app push_rate=0/s;               requests per period
queues_queue o/p/q push=app push_rate=/s;                requests per period
queues_queue o/p/q push=app push_rate=1/x;               requests per period
queues_queue o/p/q push=app push_rate=1/8d;              requests per period
queues_queue o/p/q fair_groups=yes;                      specify on or off
queues_queue o/p/q fair_groups=on fair_groups=off;       duplicate parameter "fair_groups="
queues_queue o/p/q max_in_flight_per_group=10001;        a number of 0 to 10000
queues_queue o/p/q fair_groups=off max_in_flight_per_group=1;  remove "fair_groups=off"
queues_queue o/p/q fifo fair_groups=on;                  need a standard queue
queues_queue o/p/q fifo priorities=on;                   need a standard queue
queues_queue o/p/q finished_bodies=on;                   finished_retention=
queues_queue o/p/q fifo finished_retention=1h;           need a standard queue
queues_queue o/p/q.fifo max_in_flight_per_group=1;       need a standard queue
queues_queue o/p/q push=app batch_size=2;                one message per request
queues_enqueue o/p/q delay=401d;                         a time of 0 to 400d
queues_enqueue o/p/brief delay=1h;                       too long for the queue
queues_enqueue o/p/dead.fifo delay=1 group_id=g;         no delays per message
queues_enqueue o/p/q.fifo delay=1 group_id=g;            no delays per message
queues_enqueue o/p/q delay=1 group_id=g;                 accepted
queues_enqueue o/p/q group_id=g copy=dead;               accepted
queues_enqueue o/p/q headers=A;                          unknown parameter "headers="
queues_enqueue o/p/q header=A,B;                         repeat "header="
queues_enqueue o/p/q header=Content-Length;              reserved
queues_enqueue o/p/q header=Authorization;               would store API keys
queues_enqueue o/p/q attribute=ezgh.header.a:b;          no "ezgh." prefix
queues_enqueue o/p/q attribute=a;                        NAME:VALUE
queues_enqueue o/p/q attribute=a:1 attribute=a:2;        has this name
queues_enqueue o/p/q request header=Authorization;       would store API keys
queues_enqueue o/p/q request request;                    duplicate parameter "request"
queues_enqueue o/p/q status=200 status=201;              duplicate parameter "status="
queues_enqueue o/p/q status=302;                         200 to 204
queues_enqueue o/p/q request reply=1 status=500;         also 503 or 504
queues_enqueue o/p/q request reply=1 status=503;         accepted
queues_enqueue o/p/q status=504;                         every request with an error
queues_enqueue o/p/q request reply=0 status=504;         every request with an error
queues_enqueue o/p/q set_header=A;                       set_header=NAME:VALUE
queues_enqueue o/p/q set_header=:a;                      a header name has
queues_enqueue o/p/q set_header=A.b:c;                   a header name has
queues_enqueue o/p/q set_header=A: $uri;                 quote the whole parameter
queues_enqueue o/p/q set_header A $uri;                  write set_header=NAME:VALUE
queues_enqueue o/p/q set_header="A: $uri";               misplaced quotes
queues_enqueue o/p/q set_header=A:"";                    with "set_header=A:"
queues_enqueue o/p/q set_header=A:'$uri';                misplaced quotes
queues_enqueue o/p/q header=A:$uri;                      use "set_header=NAME:VALUE"
queues_enqueue o/p/q set_header=Host:a;                  reserved
queues_enqueue o/p/q "set_header=A:b\nc";                no control characters
queues_enqueue o/p/q set_header=X-A:1 set_header=x_a:;   remove one
queues_enqueue o/p/q set_header=A:$missing;              unknown "missing" variable
queues_enqueue o/p/q set_header=Authorization:a;         accepted
queues_enqueue o/p/q status=204 body=a;                  remove one
queues_enqueue o/p/q type=text/xml;                      no response body
queues_enqueue o/p/q type=xml body=a;                    such as text/xml
queues_enqueue o/p/dead deduplication_id=$arg_id;        needs a FIFO queue
queues_enqueue o/p/dead group_id=1;                      needs a queue with "fifo"
queues_enqueue o/p/dead.fifo;                            needs "group_id="
queues_enqueue o/p/q copy=absent;                        another "queues_queue"
queues_enqueue o/p/q copy=o/p/dead;                      the bare name
queues_enqueue o/other/q copy=dead;                      same project
queues_enqueue o/p/dead copy=dead;                       another "queues_queue"
queues_enqueue o/p/dead copy=dead.fifo;                  same project and kind
queues_enqueue o/p/dead.fifo group_id=g copy=dead;       same project and kind
queues_enqueue o/p/q copy=dead copy=brief;               duplicate parameter "copy="
queues_enqueue o/p/q copy=;                              empty parameter "copy="
queues_enqueue o/p/q request reply=0 reply_ttl=1s;       accepted
queues_enqueue o/p/q reply_ttl=24h reply=5m request;     accepted
queues_enqueue o/p/q request reply=301s;                 0 to 5m
queues_enqueue o/p/q request reply=$arg_wait;            0 to 5m
queues_enqueue o/p/q request reply=1 reply_ttl=999ms;    1s to 1d
queues_enqueue o/p/q request reply=1 reply_ttl=86401;    1s to 1d
queues_enqueue o/p/q request reply=0 reply=0;            duplicate parameter "reply="
queues_enqueue o/p/q request reply_ttl=1 reply_ttl=1;    duplicate parameter "reply_ttl="
queues_enqueue o/p/q request reply=;                     empty parameter "reply="
queues_enqueue o/p/q request reply_ttl=1m;               "reply_ttl=" needs "reply="
queues_enqueue o/p/q reply=1s;                           "reply=" needs "request"
queues_enqueue o/p/q request reply=1s delay=$arg_delay;  remove "reply=" or "delay="
queues_enqueue o/p/q; queues_api;                        same location
queues_push_target other unwrap;                         comes after them
