#!/usr/bin/perl

# nginx -t checks queues_schedule without Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { start => 0 }, start => 0);

sub check {
    my ($directives) = @_;

    $server->configure(http => "$directives queues_queue o/p/f fifo;
                                queues_queue o/p/q max_message_size=1k;");

    my ($valid, $output) = $server->test_configuration;

    return $valid ? 'accepted' : $output;
}

sub schedules { return join '', map { "queues_schedule s$_ o/p/q every=1;" } @_ }
sub attributes { return join ' ', map { "attribute=a$_:" . 'v' x 300 } @_ }

is(check(<<"END" . schedules(1 .. 98)), 'accepted', 'all parameters at their limits');
queues_schedule @{[ 'n' x 64 ]} o/p/q every=7d body=@{[ 'x' x 1024 ]} overlap=allow
    catch_up=365d;
queues_schedule a o/p/q "cron=0 9 29 feb *" time_zone=America/Port-au-Prince
    uri=/a%20b?c=d overlap=skip catch_up=10s @{[ attributes(1 .. 10) ]};
queues_schedule a o/p/f "cron=* * * * *" time_zone=Etc/GMT+12 group_id=@{[ 'g' x 128 ]};
END

like(check(schedules(1 .. 101)), qr/"s101".*at most 100 schedules/, '101 schedules');

for (['body=' . 'x' x 1025, 'exceeds the queue'], ["body=\xff", 'specify UTF-8'],
     [attributes(1 .. 11), 'at most 10 attributes'], ["attribute=a:\xff", 'UTF-8'],
     ['attribute=a:' . 'v' x 1025, '1 to 1024 bytes'], ["uri=/\xc3\xa4", 'percent'])
{
    my ($parameters, $error) = @$_;

    like(check("queues_schedule a o/p/q every=1s $parameters;"), qr/\Q$error/, $error);
}

while (my $case = <DATA>) {
    my ($arguments, $error) = $case =~ /(.*;)\s+(.*)/;

    like(check("queues_schedule $arguments"), qr/\Q$error/, $arguments);
}

subtest 'day fields that a crontab reads differently' => sub {
    my $verdict = sub {
        my $number = 0;

        $server->configure(http => join '', 'queues_queue o/p/q;',
            map { 'queues_schedule s' . $number++ . qq{ o/p/q "cron=$_";} } @_);

        my ($valid, $output) = $server->test_configuration;

        return $valid ? 'loads' : $output =~ /\[emerg\].*?("cron=.*) in \S+:\d+$/m ? $1 : $output;
    };
    my @cases = (['0 9 */1 * mon', '0 9 1-31/1 * mon', '0 9 */1 * +mon'],
                 ['0 9 1 * */1', '0 9 1 * 0-6/1', '0 9 1 * +*/1'],
                 ['0 0 1-7 * */7', '0 0 1-7 * 0-6/7', '0 0 1-7 * +*/7'],
                 ['0 0 *,5 * */2', '0 0 1-31,5 * 0-6/2', '0 0 *,5 * +*/2'],
                 ['0 0 30 2 */2', '0 0 30 2 0-6/2']);

    is_deeply([ map { $verdict->($_->[0]) } @cases ], [ map {
        qq{"cron=$_->[0]" in "queues_schedule" runs if either day field matches, but a }
        . qq{crontab requires both: to keep either, write "cron=$_->[1]"; }
        . ($_->[2] ? qq{to require both, write "cron=$_->[2]"} : 'no date matches both');
    } @cases ], 'each is rejected');

    is($verdict->((map { @$_[1 .. $#$_] } @cases), '0 0 */2 * *', '0 0 ? * */2',
                  '0 0 1 * mon', '0 0 5,*/2 * mon', '@weekly'),
       'loads', 'the suggested forms and other expressions load');
};

subtest 'TZDIR' => sub {
    local $ENV{TZDIR} = temp_dir();

    my $schedule = 'queues_schedule a o/p/q "cron=0 9 * * *" time_zone';

    spurt("$ENV{TZDIR}/Text", 'not a zone');

    is(check("$schedule=UTC;"), 'accepted', 'UTC needs no tzdata');
    like(check("$schedule=$_;"), qr/from "\Q$ENV{TZDIR}\E".*install the package tzdata/, $_)
        for qw{Europe/Berlin Text};
};

done_testing;

__DATA__
a o/p/q;                                        either "cron=" or "every="
a o/p/q every=1s "cron=* * * * *";              either "cron=" or "every="
o/p/q every=1s;                                 start with a name
a q every=1s;                                   ORGANIZATION/PROJECT/QUEUE
a o/p/other every=1s;                           declare the queue
a o/p/q every=1s; queues_schedule a o/p/q every=2s;   duplicate
a o/p/q every=0;                                1s to 7d
a o/p/q every=604801;                           1s to 7d
a o/p/q every=500ms;                            1s to 7d
a o/p/q every=1s every=2s;                      duplicate parameter "every="
a o/p/q every=1s delay=1s;                      unknown parameter "delay="
a o/p/q every=1s body=;                         empty parameter "body="
a o/p/q every=1s time_zone=UTC;                 it needs "cron="
a o/p/q every=1s overlap=replace;               allow or skip
a o/p/q every=1s priority=3;                    priorities
a o/p/q every=1s priority=x;                    priority=x
a o/p/q every=1s group_id=g;                    needs a queue with "fifo"
a o/p/f every=1s "group_id=a\tb";               printable ASCII
a o/p/q every=1s "uri=/a b";                    percent-encoded path
a o/p/q every=1s uri=cron;                      percent-encoded path
a o/p/q every=1s uri=/../a;                     percent-encoded path
a o/p/q every=1s uri=/%zz;                      percent-encoded path
a o/p/q every=1s attribute=a;                   write attribute=NAME:VALUE
a o/p/q every=1s attribute=ezgh.uri:/a;         no "ezgh." prefix
a o/p/q every=1s attribute=a:1 attribute=a:2;   has this name
a o/p/q cron=0 9 * * *;                         as in "cron=0 9 * * *"
a o/p/q "cron=0 0 9 * * *";                     five fields
a o/p/q "cron=0 9 * * * /usr/bin/report";       remove the command
a o/p/q cron=@reboot;                           not when a node starts
a o/p/q every=1h catch_up=0;                    10s to 365d
a o/p/q every=1h catch_up=9s;                   10s to 365d
a o/p/q "cron=0 24 * * *";                      the hour must be
a o/p/q "cron=0 0 30 2 *";                      never matches
a o/p/q "cron=0 9 * * *" time_zone=Europe/Bonn;    unknown "time_zone=Europe/Bonn"
a o/p/q "cron=0 9 * * *" time_zone=Europe;         unknown "time_zone=Europe"
a o/p/q "cron=0 9 * * *" time_zone=UTC+2;          unknown "time_zone=UTC+2"
a o/p/q "cron=0 9 * * *" time_zone=localtime;      an IANA name
a o/p/q "cron=0 9 * * *" time_zone=/usr/share/zoneinfo/UTC;   an IANA name
a o/p/q "cron=0 9 * * *" time_zone=Europe/../UTC;  an IANA name
