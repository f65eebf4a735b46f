package NgxQueues::Tickets;

# A new queue or log on the Redis of NgxQueues::Functions, and requests with tickets for it.
#
#     my $target = NgxQueues::Tickets->new('send_fifo', SETTINGS);
#     my $first = $target->request('a', id => 'x');    a new slot; it arrives now
#     $target->run($first, replay($second, $first));   one call: "stored KNOWN"
#     $target->bodies;                                 consumes all: "a b"
#
# A request's fields are id (for deduplication), page, slot, serial and arrived (ms). "argument"
# replaces the text of its ticket. Without an id, only content_deduplication finds duplicates.
# send_standard also takes attributes, as JSON.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Exporter 'import';

use NgxQueues::Functions qw/$root ack create f now_ms take take_fifo token uuid/;
use NgxQueues::Logs qw/log_configure log_group log_pop log_q/;
use NgxQueues::Manifest;

our @EXPORT_OK = 'replay';

my $serial = 0;

sub new {
    my ($class, $function, %settings) = @_;

    my $name = 'target' . ++$serial;

    $settings{kind} = 'fifo' if $function eq 'send_fifo';

    my $id = $function eq 'log_push' ? log_configure($name, %settings) && log_q($name)
                                     : create($name, ret => 100 * 86_400, %settings);

    die "$name: $id\n" if ref $id;

    return bless { function => $function, name => $name, id => $id,
                   page => sprintf('a%x', $serial) }, $class;
}

sub key { return "$root:tk:" . shift->{page} }

sub request {
    my ($self, $body, %fields) = @_;

    $serial++;

    return { target => $self, body => $body, page => $self->{page}, slot => $serial,
             serial => $serial, arrived => now_ms(), %fields };
}

sub ticket {
    my ($request) = @_;

    return join ':', @{$request}{qw/page slot serial/};
}

sub replay {
    my ($request, $predecessor) = @_;

    return { %$request, suffix => ' r' . ($predecessor ? ticket($predecessor) : '') };
}

# Each attempt has another token, so that only the ticket can identify it.

sub arguments {
    my ($request) = @_;

    my ($target, $body, $id) = @{$request}{qw/target body id/};
    my ($function, $token) = ($target->{function}, ++$serial);

    return 1, @{$target}{qw/name id/}, uuid($token), 1,
           log_group(1, 'p', 0, [[$id // $token], '', $body]) if $function eq 'log_push';

    my %rows = (send_with => [$body],
                send_standard => [{ keys => [$id ? "d$id" : ()] }, $body, $request->{attributes} // ''],
                send_fifo => ['g', $id ? "d$id" : 'k' . sha256_hex($body) . $token, $body, '']);

    return NgxQueues::Manifest::send_arguments($function, "q$target->{id}", length $body,
                                               @{ $rows{$function} });
}

# "stored", "duplicate", "deferred", "KNOWN" or an error's code

sub outcome {
    my ($reply) = @_;

    $reply = $reply->[0] if ref $reply eq 'ARRAY';

    return ($reply =~ /\A(?:QUEUES )?(\w+)/)[0] if ref $reply || $reply eq 'KNOWN';
    return $reply eq '-1' ? 'deferred' : $reply =~ / \S+:\d+:\d+\z/ ? 'duplicate' : 'stored';
}

sub run {
    my ($self, @requests) = @_;

    my @lists = map {
        [arguments($_), $_->{argument} // ticket($_) . " $_->{arrived}" . ($_->{suffix} // '')]
    } @requests;

    return outcome(f("$self->{function}_once", @{ $lists[0] })) if @lists == 1;

    my $replies = f("$self->{function}_once_many", join('', map { chr @$_ } @lists),
                    map { @$_ } @lists);

    # "1" is the length of a push's reply.

    return join ' ', map { outcome($_) } grep { "$_" ne '1' } @$replies;
}

sub run_without_ticket {
    my ($self, $request) = @_;

    return outcome(f($self->{function}, arguments($request)));
}

sub consume {
    my ($self) = @_;

    return map { $_->{payload} } @{ log_pop($self->{name}, auto => 1)->{messages} }
        if $self->{function} eq 'log_push';

    my $is_fifo = $self->{function} eq 'send_fifo';
    my (undef, @messages) = $is_fifo ? take_fifo($self->{id}, 10) : take($self->{id}, 10);

    @messages = map { [@{$_}{qw/id body/}] } @messages if $is_fifo;
    ack($self->{id}, 1, $_->[0], token()) for @messages;

    return map { $_->[1] } @messages;
}

sub bodies {
    my ($self) = @_;

    my @bodies;

    while (my @more = $self->consume) {
        push @bodies, @more;
    }

    return "@bodies";
}

1;
