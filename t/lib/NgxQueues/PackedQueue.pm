package NgxQueues::PackedQueue;

# An NgxQueues::Queue whose messages are packed, and whose files a test can
# damage. The project o/p uses files, and o/records only compresses.
#
#     my $dir = temp_dir() . '/backlog';
#     my $server = NgxQueues::Server->new(http => directives($dir));
#     my $queue = NgxQueues::PackedQueue->new($server, $dir, name => 'a.fifo');
#
#     $queue->add(qw/a1 a2 b1/);        in a FIFO queue, the letter is the group
#     $queue->lose('a2');
#     labels($queue->receive(maxMessages => 10));                    'a1 b1'

use strict;
use warnings;

use Exporter 'import';
use IO::Socket::UNIX;
use parent -norequire, 'NgxQueues::Queue';

use NgxQueues::Api 'expect';
use NgxQueues::Backlog 'file_of';
use NgxQueues::Queue;

our @EXPORT_OK = qw/directives content labels/;

sub directives {
    my ($dir) = @_;

    return "queues_backlog_path $dir min_free=0;\n"
           . "queues_backlog o/p disk after=0;\n"
           . "queues_backlog o/records compress after=0;\n";
}

# The body of the message with this label: large enough to be packed.

sub content { return "$_[0] " . qq(\x{e9}"\n) . 'x' x 600 }

# The labels of messages, with "!" after any whose body is not the original.

sub labels {
    my (@messages) = @_;

    my @bodies = map { $_->{body} // $_->{Body} } @messages;

    return join ' ', map { /^(\w+) / && $_ eq content($1) ? $1 : "$_!" } @bodies;
}

sub new {
    my ($class, $server, $dir, %settings) = @_;

    $settings{kind} = 'fifo' if ($settings{name} // '') =~ /\.fifo$/;

    my $self = $class->SUPER::new($server, %settings);

    $self->{dir} = $dir;

    return $self;
}

sub is_fifo { return $_[0]{name} =~ /\.fifo$/ ? 1 : 0 }
sub id { return $_[0]{ids}{ $_[1] } }

# Sends a message for each label, with the attribute "label". A leading hash has
# further fields.

sub add {
    my ($self, @labels) = @_;

    my %fields = ref $labels[0] ? %{ shift @labels } : ();

    @{ $self->{ids} }{@labels} = $self->send(map { +{
        body => content($_), attributes => { label => $_ }, %fields,
        $self->is_fifo ? (groupId => substr($_, 0, 1), deduplicationId => $_) : (),
    } } @labels);

    @{ $self->{stored} }{@labels} = ($self->stored_bodies)[-@labels .. -1];

    /^[\x01\x02]/ or die "a message was not packed\n"
        for @{ $self->{stored} }{@labels};

    return $self;
}

sub data_key {
    my ($self, $letter) = @_;

    return ($self->key =~ s/:h:/:$letter:/r) . ':' . $self->generation;
}

# The bodies as Redis has them, in the order of sending; delayed ones are last.

sub stored_bodies {
    my ($self) = @_;

    if (!$self->is_fifo) {
        return map { $_->[1][1] }
               map { @{ $self->redis->call('XRANGE', $self->data_key($_), '-', '+') } }
               qw/m z/;
    }

    my @values = map { [/^(\d+)-(\d+):\d*:(\d+):[^:]*:(.*)/s] }
                 @{ $self->redis->call('HVALS', $self->data_key('u')) };

    return map { substr $_->[3], 0, $_->[2] }
           sort { $a->[0] <=> $b->[0] || $a->[1] <=> $b->[1] } @values;
}

# Replaces each stored body and its attributes with what the function returns. A
# standard queue must not have lost a message yet.

sub rewrite {
    my ($self, $change) = @_;

    my $redis = $self->redis;

    if ($self->is_fifo) {
        my %values = @{ $redis->call('HGETALL', $self->data_key('u')) };

        for my $field (keys %values) {
            my ($head, $length, $origin, $rest)
                = $values{$field} =~ /^([^:]*:\d*):(\d+):([^:]*):(.*)/s;
            my ($body, $attributes)
                = $change->(substr($rest, 0, $length), substr $rest, $length);

            $redis->call('HSET', $self->data_key('u'), $field,
                         join ':', $head, length $body, $origin, $body . $attributes);
        }

        return;
    }

    for my $key (map { $self->data_key($_) } qw/m z/) {
        my $entries = $redis->call('XRANGE', $key, '-', '+');
        my @commands;

        for my $entry (@$entries) {
            my %fields = @{ $entry->[1] };

            @fields{qw/b a/} = $change->($fields{b}, $fields{a} // '');
            push @commands, ['XADD', $key, $entry->[0],
                             map { length $fields{$_} ? ($_, $fields{$_}) : () } qw/b a o/];
        }

        $redis->call(@$_) for ['MULTI'], ['DEL', $key], @commands, ['EXEC'];
    }

    return;
}

sub file { return file_of($_[0]{dir}, $_[0]{project}, $_[0]{stored}{ $_[1] }) }

# Deletes the messages' files, or changes the last byte of their records.

sub lose {
    my ($self, @labels) = @_;

    for my $label (@labels) {
        my $stored = $self->{stored}{$label};

        if ($stored =~ /^\x02/) {
            unlink $self->file($label) or die "unlink: $!\n";
            next;
        }

        $self->rewrite(sub {
            return $_[0] eq $stored ? $stored =~ s/(.)\z/$1 ^ "\x01"/ser : $_[0], $_[1];
        });
    }

    return $self;
}

# Replaces a message's file with a socket, which not even root can open.

sub obstruct {
    my ($self, $label) = @_;

    my $file = $self->file($label);

    rename $file, "$file.saved" or die "rename: $!\n";
    IO::Socket::UNIX->new(Local => "$self->{dir}/socket") or die "bind: $!\n";
    rename "$self->{dir}/socket", $file or die "rename: $!\n";

    return $self;
}

sub repair {
    my ($self, $label) = @_;

    my $file = $self->file($label);

    rename "$file.saved", $file or die "rename: $!\n";

    return $self;
}

sub peek {
    my ($self, $state) = @_;

    return @{ expect($self->get('/messages?limit=100&state=' . ($state // 'visible')),
                     200)->{messages} };
}

# The response to a receive that park() has started.

sub response { return ($_[0]->client->wait_all([$_[1]], 30))[0] }

sub message { return expect($_[0]->get('/messages/' . $_[0]->id($_[1])), 200) }

1;
