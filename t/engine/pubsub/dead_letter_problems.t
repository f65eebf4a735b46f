#!/usr/bin/perl

# The problems of a subscription's dead-letter topic.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Topics;

NgxQueues::Functions::start();

sub problems { my ($name) = @_; return @{ named('sub_count', $name)->{problems} } }
sub codes { my ($name) = @_; return join ' ', map { $_->{code} } problems($name) }

sub link_topics {
    my ($name, $from, $to, %options) = @_;

    return subscribe($name, $from, dlq => $to, mrc => 5, %options);
}

for my $flags ('', 'o') {
    subtest "its own topic, with the flags '$flags'" => sub {
        topic($_) for "own$flags", "other$flags";
        subscribe("reader$flags", "other$flags");
        link_topics("self$flags", "own$flags", "own$flags", flags => $flags);
        link_topics("sibling$flags", "own$flags", "other$flags");

        is(codes("self$flags"), 'dead_letter_loop', 'a loop');
        like((problems("self$flags"))[0]{message}, qr/"own$flags" is its own topic/, 'which names the topic');
        is(codes("sibling$flags"), '', 'another subscription of the topic has no problem');

        change("self$flags", vt => 60);
        is(codes("self$flags"), 'dead_letter_loop', 'after an unrelated update');
        change("self$flags", dlq => "other$flags");
        is(codes("self$flags"), '', 'with another dead-letter topic');
    };
}

subtest 'a loop through other topics' => sub {
    topic($_) for qw/a b c outside/;
    link_topics('ab', 'a', 'b');
    link_topics('bc', 'b', 'c');
    link_topics('feeder', 'outside', 'a');
    subscribe('ca', 'c', dlq => '-', mrc => 5);

    my $all = sub { join '|', map { codes($_) } qw/ab bc ca feeder/ };

    is($all->(), '|||', 'a chain is no loop');
    change('ca', dlq => 'a');
    is($all->(), 'dead_letter_loop|dead_letter_loop|dead_letter_loop|', 'three topics, and one that only feeds them');
    like((problems('ab'))[0]{message}, qr/from its dead-letter topic "b" to its own topic/, 'the message');
    change('bc', dlq => 'a');
    is($all->(), 'dead_letter_loop|dead_letter_loop||', 'two topics');
    subscribe('reader-b', 'b');
    f('sub_detach', 'bc');
    is($all->(), '|||', 'a detached subscription ends it');
};

subtest 'filters' => sub {
    my $source = 'CloudPubSubDeadLetterSourceSubscription';
    my $not_dead = 'h ' . length($source) . ":$source !";

    topic($_) for qw/filtered there back/;
    link_topics('by-kind', 'filtered', 'filtered', filter => 'h 4:kind');
    link_topics('not-dead', 'filtered', 'filtered', filter => $not_dead);
    is(codes('by-kind'), 'dead_letter_loop', 'a dead letter keeps the attributes that matched');
    is(codes('not-dead'), '', 'a filter can exclude dead letters');

    link_topics('out', 'there', 'back');
    link_topics('in', 'back', 'there', filter => $not_dead);
    is(codes('out'), '', 'also that of another subscription');
};

subtest 'a deleted dead-letter topic' => sub {
    topic($_) for qw/events dead/;
    subscribe('letters', 'dead');
    link_topics($_, 'events', 'dead') for qw/source detached/;
    f('sub_detach', 'detached');
    is(codes('source'), '', 'before');

    f('topic_delete', 'dead');
    is(codes('source'), 'dead_letter_topic_deleted', 'deleted');
    is(codes('detached'), '', 'a detached subscription has no messages');
    change('source', vt => 60);
    is(named('sub_count_list', 'sour', 1)->{rows}[0]{problems}[0]{code}, 'dead_letter_topic_deleted',
       'in the list, after an unrelated update');

    topic('dead');
    is(codes('source'), 'dead_letters_not_kept', 'created again, it lacks its earlier subscription');
    subscribe('letters-again', 'dead');
    is(codes('source'), '', 'with a new one');

    f('topic_delete', 'dead');
    topic('dead', ret => 600);
    is(codes('source'), '', 'or with retention');
};

subtest 'its own topic, deleted and created again' => sub {
    topic('twice');
    link_topics('orphan', 'twice', 'twice');
    f('topic_delete', 'twice');
    is(codes('orphan'), 'dead_letter_topic_deleted', 'deleted');
    topic('twice');
    link_topics('successor', 'twice', 'twice');
    is(codes('orphan'), '', 'the new topic does not deliver to it');
};

subtest 'the search is bounded' => sub {
    topic($_) for qw/narrow wide/;
    link_topics('into-wide', 'narrow', 'wide');
    subscribe("wide-$_", 'wide') for 1 .. 101;

    change('wide-100', dlq => 'narrow', mrc => 5);
    is(codes('into-wide'), 'dead_letter_loop', 'it reads 100 subscriptions');
    change('wide-100', dlq => '', mrc => '');
    change('wide-101', dlq => 'narrow', mrc => 5);
    is(codes('into-wide'), '', 'and no more');
    is(codes('wide-101'), 'dead_letter_loop', 'the other subscription of the loop reports it');

    link_topics("x-$_", 'narrow', 'wide') for 1 .. 60;
    cmp_ok(scalar @{ named('sub_count_list', 'x', 100)->{rows} }, '<', 60, 'the searches shorten a page of the list');
};

done_testing;
