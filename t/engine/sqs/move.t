#!/usr/bin/perl

# Message move tasks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

# Returns a dead-letter queue with that many dead letters, and their source.

sub dead_letters {
    my ($kind, $count) = @_;

    my $dead = create('dead' . serial(), kind => $kind);
    my $source = create('source' . serial(), kind => $kind, dlq => $dead,
                        mrc => 1);

    $kind eq 'fifo' ? put_fifo($source, 'g', 1 .. $count)
                    : put($source, '', 1 .. $count);
    f('receive', "q$source", $count, '', 0, 1);
    advance(300);
    tend();

    return $dead, $source;
}

sub start {
    my ($queue, %task) = @_;

    return f('sqs_move_start', "q$queue", $task{to} ? "q$task{to}" : '',
             $task{rate} // 0, $task{id} // 'id');
}

sub progress {
    my ($queue) = @_;

    return sprintf '%s %d/%d', @{ f('sqs_move_list', "q$queue") }[2, 5, 6];
}

for my $kind (qw/standard fifo/) {
    my ($dead, $source) = dead_letters($kind, 250);

    start($dead);
    is(progress($dead), 'RUNNING 0/250', "$kind: started");
    like(start($dead), qr/LIMIT .* running/, 'one task at a time');
    tend();
    is(progress($dead), 'COMPLETED 250/250', 'maintenance completes it');
    is(counts($source), '250 0 0', 'the messages are back');
}

subtest 'what a task moves' => sub {
    my ($dead, $source) = dead_letters(standard => 2);
    my $other = create('other');

    like(start($source), qr/LIMIT .* dead-letter/, 'not a dead-letter queue');
    like(start($dead, to => 'none'), qr/NODEST/, 'unknown destination');
    like(start($dead, to => $dead), qr/DESTSELF/, 'itself');
    like(start($dead, to => create('f', kind => 'fifo')), qr/DESTKIND/, 'kind');
    is_deeply(f('sqs_move_list', "q$dead"), [0], 'none of them is recorded');

    put($dead, '', 'no source');
    start($dead);
    tend();
    is(progress($dead), 'COMPLETED 2/3', 'a message without a source stays');

    is(start($dead, to => $other)->[3], 'other', 'a named destination');
    put($dead, '', 'later');
    tend();
    is(bodies(peek($other, 'v')), 'no source', 'gets no later arrivals');

    start($dead, to => $other);
    f('queue_delete', "q$other");
    create('other');
    tend();
    is(progress($dead), 'FAILED 0/1', 'a deleted destination fails the task');
};

subtest 'rate' => sub {
    my ($dead) = dead_letters(standard => 3);

    start($dead, rate => 2);
    tend();
    advance(0.999);
    tend();
    is(progress($dead), 'RUNNING 2/3', 'the third message waits for a second');
    advance(0.001);
    tend();
    is(progress($dead), 'COMPLETED 3/3', 'ends');
};

subtest 'cancel, history and deletion' => sub {
    my ($dead, $source) = dead_letters(standard => 1);

    for my $id (1 .. 12) {
        start($dead, id => $id);
        f('sqs_move_cancel', "q$dead", $id);
    }

    tend();
    is(progress($dead), 'CANCELLED 0/1', 'a cancelled task moves nothing');
    is("@{ f('sqs_move_list', qq(q$dead)) }[0, 1, -7]", '10 12 3', 'last 10');

    start($dead);
    is_deeply(f('sqs_move_cancel', "q$dead", 12), [0], 'an old id is ignored');
    sound('the store is consistent');

    f('queue_delete', "q$_") for $source, $dead;
    tend();
    is($r->call('ZSCORE', "$root:t", "m:$dead"), undef, 'ends with its queue');
};

done_testing;
