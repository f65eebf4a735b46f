#!/usr/bin/perl

# Tags, stored-only attributes, policy edits, deduplication scope and purge.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

sub metadata {
    my ($attributes, $tags) = @_;

    return map { (scalar keys %$_, %$_) } $attributes, $tags // {};
}

sub describe {
    my ($name, $function) = @_;

    my $queue = named($function // 'sqs_get', "n$name");

    $queue->{$_} = { map { @$_{qw/key value/} } @{ $queue->{$_} } }
        for qw/attributes tags/;

    return $queue;
}

subtest 'create and update are atomic' => sub {
    my $dead = create('dead');
    my @queue = new_queue('a' x 12, 0, 'jobs', retention => 600, max_bytes => 1024,
                          dead_letter => "q$dead", max_receives => 3);
    my %tags = (name => '', Name => "a\nb", "\xc3\xa9" => 'x');

    like(f('sqs_create', metadata({}, { map { $_ => 1 } 1 .. 51 }), @queue),
         qr/LIMIT .* 51 tags/, 'too many tags');
    like(f('queue_get', 'njobs'), qr/NOQUEUE/, 'create no queue');

    my $settings = named('sqs_create', metadata({ Key => 'k' }, \%tags), @queue);

    like(f('sqs_create', metadata({ Key => 'x' }), @queue), qr/EXISTS/,
         'a second create fails');
    like(f('sqs_update', metadata({ Key => 'x' }), 'njobs', dlq => 'nnone'),
         qr/NODLQ/, 'an invalid update fails');
    is_deeply(describe('jobs'),
              { %$settings, length => scalar keys %$settings, tags => \%tags,
                dead_letter_name => 'dead', attributes => { Key => 'k' } },
              'neither changes anything');

    f('sqs_update', metadata({ Key => '', Other => 1 }), 'njobs', vt => 7);
    put('a' x 12, '', 'message');

    my $counted = describe('jobs', 'sqs_count');

    is_deeply($counted->{attributes}, { Other => 1 }, 'an empty value clears');
    is("@$counted{qw/visibility visible/}", '7 1', 'settings and counts');
    is($counted->{length}, keys(%$counted) - 4, 'and their number');
    like(f('sqs_update', 5, 'njobs'), qr/ARGUMENT/, 'truncated metadata');
};

subtest 'tags' => sub {
    my %tags = map { $_ => 'old' } 1 .. 50;

    create('tagged');
    f('sqs_tag', metadata({}, \%tags), 'ntagged');
    like(f('sqs_tag', metadata({}, { 1 => 'new', 51 => 'new' }), 'ntagged'),
         qr/LIMIT/, 'stored tags count toward the limit');
    f('sqs_tag', metadata({}, { 2 => $tags{2} = 'new' }), 'ntagged');
    is(f('sqs_untag', 'ntagged', 3, 'name'), 1, 'an absent key is ignored');
    delete $tags{3};
    f('sqs_purge', 'ntagged');
    is_deeply(describe('tagged')->{tags}, \%tags, 'replaced and removed');

    f('queue_delete', 'ntagged');
    like(f($_, 'ntagged'), qr/NOQUEUE/, "$_ of a deleted queue")
        for qw/sqs_get sqs_count sqs_untag sqs_purge/;
};

subtest 'policy' => sub {
    my $new = '{"Sid":"new"}';
    my $tricky = '{"C":{"Sid":"new"},"T":"\\"}]\\\\", "Sid" : "old","E":[]}';
    my $head = ' {"N":12345678901234567890,"X":{"Statement":1},"Statement" : ';
    my $store = sub { f('sqs_update', metadata({ Policy => $_[0] }), 'np') };
    my $edit = sub {
        my $reply = f('sqs_permission', 'np', @_, 'id');

        return ref $reply eq 'ARRAY' ? describe('p')->{attributes}{Policy}
                                     : "$reply";
    };

    create('p');
    is($edit->(new => $new),
       qq({"Version":"2008-10-17","Id":"id","Statement":[$new]}), 'created');
    like($edit->(new => $new), qr/LIMIT Label new already/, 'repeated label');
    like($edit->(old => ''), qr/LIMIT Label old is not/, 'unknown label');
    like($edit->(big => '{' . ' ' x 8192 . '}'), qr/LIMIT .* 8192/, 'size');
    is($edit->(new => ''), undef, 'the last removal clears it');

    for ([ '{ }', qq({"Statement":[$new]}) ],
         [ '{"a":[]}', qq({"Statement":[$new],"a":[]}) ],
         [ "$head$tricky}", "$head\[$tricky,$new]}" ],
         [ "$head\[ $tricky ]}", "$head\[$tricky,$new]}" ])
    {
        $store->($_->[0]);
        is($edit->(new => $new), $_->[1], "added to $_->[0]");
    }

    is($edit->(old => ''), "$head\[$new]}", 'removed by its own Sid');

    for ('"text"', '[{},1]') {
        $store->(qq({"Statement":$_}));
        like($edit->(new => $new), qr/LIMIT Statement/, "$_ is not overwritten");
    }
};

subtest 'deduplication' => sub {
    my $queue = create('f', kind => 'fifo');
    my $scope = sub {
        f('sqs_update', metadata({ DeduplicationScope => $_[0] }), 'nf');
    };
    my $send = sub {
        send_fifo('nf', 1, map { ($_, 'dsame', '"x"', '') } @_);

        return counts($queue) =~ s/ .*//r;
    };

    is($send->(qw/a b/), 1, 'the default scope is the queue');
    f('queue_purge', 'nf');
    is($send->('a'), 0, 'queue_purge keeps the window');
    f('sqs_purge', 'nf');
    is($send->('a'), 1, 'sqs_purge drops it');

    $scope->('messageGroup');
    f('sqs_purge', 'nf');
    is($send->(qw/a b a/), 2, 'group scope within a call');
    is($send->('b'), 2, 'a duplicate in a later call');
    is($send->('c'), 3, 'another group in a later call');
    sound('the store is consistent');

    $r->call('DEL', key('h', $queue));
    is($send->(qw/d e/), 5, 'the scope survives the loss of the state hash');

    $scope->('queue');
    is($send->(qw/f g/), 6, 'queue scope again');
};

done_testing;
