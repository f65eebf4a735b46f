#!/usr/bin/perl

# queuectl topics and subs: resources of the Pub/Sub API, and its errors.

use strict;
use warnings;

use JSON::PP ();
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Jwt;
use NgxQueues::Pubsub;
use NgxQueues::Server;

my $s = NgxQueues::Pubsub::server(auth => 1, http =>
    'queues_oidc_issuer https://queues.example.com; queues_oidc_key '
    . NgxQueues::Jwt->rsa->private . ';');
my $p = NgxQueues::Pubsub->new($s);
my $c = NgxQueues::Cli->new(server => $s, project => 'acme/shop');

sub body { $p->get(@_)->{body} . "\n" }

# topics

my $r = $c->ok(qw/topics create orders --retention 10m --label team=sales
                  --label empty=/);

is($r->{out}, "Topic      orders\nRetention  10m\nLabels     team=sales empty=\n",
   'create: for people');
$r = $c->ok(qw/topics create plain --json/);
is($r->{out}, body(qw/topics plain/), 'and as the server has it');

$r = $c->run(qw/topics create plain/);
is($r->{status}, 6, 'one that is there: 6');
like($r->{err}, qr/^queuectl: .+\(ALREADY_EXISTS, 409\)\n/,
     'in the words of the server');
is($c->run(qw/topics create 1/)->{status}, 2, 'an invalid name: 2');
is($c->run(qw/topics create abc --label x/)->{status}, 2, 'a label that is none: 2');

is($c->ok(qw/topics get orders --json/)->{out}, body(qw/topics orders/), 'get');
is($c->ok(qw/topics list/)->{out}, <<'END_OF_TABLE', 'list: a table');
TOPIC   RETENTION  LABELS
orders        10m  team=sales empty=
plain           -  -
END_OF_TABLE

is($c->ok(qw/topics list --names/)->{out}, "orders\nplain\n", 'their names');
is($c->ok(qw/topics list --json/)->{out},
   body(qw/topics orders/) . body(qw/topics plain/), 'and JSON, one a line');

$c->ok(qw/topics update orders --retention 1h --label a=b/);
is($c->ok(qw/topics get orders/)->{out},
   "Topic      orders\nRetention  1h\nLabels     a=b\n", 'update');
$c->ok(qw/topics update orders --no-retention --yes/);
is($c->ok(qw/topics get orders/)->{out},
   "Topic      orders\nRetention  -\nLabels     a=b\n", 'what is not named stays');
$c->ok(qw/topics update orders --no-labels/);
is($c->ok(qw/topics get orders/)->{out},
   "Topic      orders\nRetention  -\nLabels     -\n", 'and nothing is left');

for my $words ('update plain', 'update plain --retention 1h --no-retention',
               'update plain --label a=b --no-labels', 'delete plain',
               'get', 'get a b')
{
    is($c->run('topics', split / /, $words)->{status}, 2, "topics $words: usage");
}

$r = $c->run(qw/topics get none/);
is($r->{status}, 3, 'no such topic: 3');
like($r->{err}, qr/\(NOT_FOUND, 404\)\n.*topics in acme\/shop: queuectl topics list/,
     'and where to look');

$r = $c->ok(qw/topics delete plain --yes/);
is("$r->{out}|$r->{err}", "|queuectl: deleted plain\n", 'delete');

# a name is one part of a path, whatever is in it

$c->ok(qw/topics create/, 'a+b%41.~');
is($c->ok(qw/topics list --names/)->{out}, "a+b%41.~\norders\n", 'odd names');
$c->ok(qw/topics delete -y/, 'a+b%41.~');

# full names

my %full = map { $_ => "projects/shop/$_/full" } qw/topics subscriptions snapshots/;

$c->ok(@$_) for [qw/topics create/, $full{topics}], [qw/topics subscribe/, @full{qw/topics subscriptions/}],
    [qw/snapshots create/, @full{qw/subscriptions snapshots/}], [qw/topics publish/, @full{qw/topics topics/}],
    [qw/subs seek -y/, $full{subscriptions}, '--snapshot', $full{snapshots}];
is($c->ok(qw/subs get full --json/)->{json}[0]{topic}, $full{topics}, 'full names');
like($c->ok(qw/subs pull full/)->{out}, qr/\Q$full{topics}/, 'data is not a name');

for my $name ('projects/other/topics/full', $full{subscriptions}, 'projects/shop/topics/') {
    $r = $c->run(qw/topics delete -y/, $name);
    like("$r->{status} $r->{err}", qr{\A2 .*\Q$name\E is not a topic of the project acme/shop}, $name);
}

$c->ok($_, qw/delete full -y/) for qw/snapshots subs topics/;

# pages

$p->topic(sprintf 'many-%03d', $_) for 1 .. 101;
is(@{ $c->ok(qw/topics list -n/)->{lines} }, 102, 'lists of several pages');

is($c->ok(qw/topics subscriptions orders -q/)->{out}, '', 'no subscriptions');
$p->sub($_, 'orders') for qw/one two/;
is($c->ok(qw/topics subscriptions orders/)->{out}, "one\ntwo\n", 'their names');
is($c->ok(qw/topics subscriptions orders --json/)->{out},
   qq("projects/shop/subscriptions/one"\n"projects/shop/subscriptions/two"\n),
   'as the server has them');

# subscribe: as the server keeps it

$p->topic('failed', messageRetentionDuration => '600s');
$r = $c->ok(qw/topics subscribe orders all --ack-deadline 1m --retention 1d
               --retain-acked on --expiration 2d --ordering --filter/,
            'attributes.a = "b"', qw/--dead-letter-topic failed
               --max-delivery-attempts 7 --min-backoff 5 --max-backoff 2m
               --label a=b/);
is($r->{out}, <<'END_OF_SHOW', 'subscribe: for people');
Subscription     all
Topic            orders
Push endpoint    none (pull)
Ack deadline     1m
Retention        1d
Idle expiration  2d
Acknowledged     retained for seeks
Ordering         by ordering key
Filter           attributes.a = "b"
Dead letters     to failed after 7 deliveries
Backoff          5s to 2m
Labels           a=b
Health           healthy
END_OF_SHOW

is($c->ok(qw/subs get all --json/)->{out}, body(qw/subscriptions all/),
   'get, as the server has it');

my $url = 'https://hooks.example.com/orders';

$r = $c->ok(qw/topics subscribe orders hook --json --no-expiration
               --no-wrapper --write-metadata --push-endpoint/, $url);
is($r->{json}[0]{pushConfig}{pushEndpoint}, $url, 'pushed');
is_deeply($r->{json}[0]{pushConfig}{noWrapper}, { writeMetadata => JSON::PP::true() },
          'bare, with the rest in headers');
is_deeply($r->{json}[0]{expirationPolicy}, {}, 'and never deleted');

is($c->ok(qw/subs list/)->{out}, <<'END_OF_TABLE', 'list: a table');
SUBSCRIPTION  TOPIC   KIND  HEALTH   ACK DEADLINE  RETENTION  DEAD LETTERS  LABELS
all           orders  pull  healthy            1m         1d  failed        a=b
hook          orders  push  healthy           10s         7d  -             -
one           orders  pull  healthy           10s         7d  -             -
two           orders  pull  healthy           10s         7d  -             -
END_OF_TABLE

is($c->ok(qw/subs list --names/)->{out}, "all\nhook\none\ntwo\n", 'names');

# update: what is named, also parts of what is there

my %all = %{ $c->ok(qw/subs get all --json/)->{json}[0] };

$r = $c->ok(qw/subs update all --ack-deadline 20 --max-delivery-attempts 9
               --max-backoff 3m --retain-acked off --no-expiration --json --yes/);
delete $all{retainAckedMessages};
$all{deadLetterPolicy}{maxDeliveryAttempts} = 9;
$all{retryPolicy}{maximumBackoff} = '180s';
is_deeply($r->{json}[0], { %all, ackDeadlineSeconds => 20, expirationPolicy => {} },
          'update: what is named, all else stays');

$r = $c->ok(qw/subs update all --no-dead-letter-topic --no-backoff --no-labels
               --exactly-once on --json/);
is(join(' ', map { $_ // '-' } @{ $r->{json}[0] }{qw/deadLetterPolicy retryPolicy
                                                      labels/}), '- - -', 'taken away');
like($c->ok(qw/subs get all/)->{out}, qr/^Delivery +exactly once$/m, 'and given');

for my $words ('topics subscribe orders x --retain-acked maybe',
               'topics subscribe orders x --no-wrapper',
               "topics subscribe orders x --write-metadata --push-endpoint $url",
               "topics subscribe orders x --oidc-audience a --push-endpoint $url",
               'topics subscribe orders', 'subs update all',
               'subs update all --no-backoff --min-backoff 5',
               'subs update all --expiration 2d --no-expiration',
               'subs delete all', 'subs detach all', 'subs push-to all',
               'subs push-to all none --oidc-account a@example.com')
{
    is($c->run(split / /, $words)->{status}, 2, "$words: usage");
}

$r = $c->run(qw/topics subscribe orders xyz --ack-deadline 5/);
is($r->{status}, 2, 'a value that is rejected: 2');
like($r->{err}, qr/--ack-deadline 5: expected 10s to 10m/, 'with its flag and range');
is($c->run(qw/topics subscribe none xyz/)->{status}, 3, 'no such topic: 3');
is($c->run(qw/topics subscribe orders all/)->{status}, 6, 'one that is there: 6');

# push and pull, detach, delete

$r = $c->ok(qw/subs push-to one/, $url, qw/--oidc-account a@example.com
               --oidc-audience shop/);
is($r->{err}, "queuectl: one now pushes to $url\n", 'push-to');
is($c->ok(qw/subs get one/)->{out} =~ /^(Push endpoint.*?)^Ack/ms ? $1 : '',
   "Push endpoint    $url\nOIDC token       a\@example.com (audience: shop)\n",
   'as it is kept');

my @push_flags = qw/--oidc-account a@example.com --oidc-audience $HOME`id`'s --no-wrapper --write-metadata/;

is($c->ok(qw/subs push-to one/, $url, @push_flags)->{err}, "queuectl: one now pushes to $url\n",
   'no warning if every setting is repeated');

my ($listed) = $c->ok(qw/subs push-to one/, $url)->{err} =~ /warning: .* with: (.*)/;

is(`echo $listed`, "@push_flags\n", 'a warning lists the removed settings, quoted for a shell');
$c->ok(qw/subs push-to one none/);
like($c->ok(qw/subs get one/)->{out}, qr/^Push endpoint +none/m, 'and pulled again');

$r = $c->ok(qw/subs detach two -y/);
is($r->{err}, "queuectl: detached two\n", 'detach');
like($c->ok(qw/subs list/)->{out}, qr/^two +orders +detached/m, 'is shown');
$c->ok(qw/subs delete -y/, $_) for qw/two hook/;
is($c->ok(qw/subs list -n/)->{out}, "all\none\n", 'delete');
is($c->run(qw/subs get two/)->{status}, 3, 'one that is not there: 3');

$p->topic('gone');
$p->sub('left', 'gone');
$c->ok(qw/topics delete gone -y/);
like($c->ok(qw/subs list/)->{out}, qr/^left +_deleted-topic_ /m,
     'of a topic that is deleted');

# who may not, and what is not there

$r = $c->run({ env => { QUEUES_KEY => 'wrong' } }, qw/topics list/);
is($r->{status}, 4, 'an unknown key: 4');
like($r->{err}, qr/UNAUTHENTICATED, 401.*rejected the key from QUEUES_KEY/s,
     'and whose it is');

my $other = NgxQueues::Server->new(node_of => $s, api => 'queues_api;');

$r = $c->run({ env => { QUEUES_URL => $other->url } }, qw/topics list/);
is($r->{status}, 3, 'a server without this API: 3');
like($r->{err}, qr/not_found, 404.*a location for this command/s, 'and what may be wrong');
$other->finish;

$s->redis->stop;
$r = $c->run(qw/topics get orders --retries 0/);
$s->redis->cont;
is($r->{status}, 5, 'no store: 5');
like($r->{err}, qr/\(UNAVAILABLE, 503\)/, 'in the words of the server');

$s->finish;
done_testing;
