package Soak::Route;

# The traffic of t/soak/backlog for one queue, its dead-letter queue and its
# archive. A cycle has phases, so that for a while a file's only holder is a queue
# that its message was moved or copied to:
#
#     send      messages are sent and consumed; some are dead-lettered
#     hold      the queue is drained; dead letters, copies and long delays wait
#     redriven  the dead letters wait in the paused queue; the archive is consumed
#     idle      everything is consumed, so cleanup races with the next sends
#
# Journal events, each with the keys of its messages:
#
#     send      queue, status. The key of a copy starts with "copy-".
#     recv      key::intact of messages that the consumer accepted
#     reject    the same, of those that it failed on purpose
#     redrive   queue, moved
#     failure   queue, status of any unsuccessful request

use strict;
use warnings;

use Digest::MD5 qw/md5 md5_hex/;
use Encode qw/decode_utf8 encode_utf8/;
use JSON::XS ();
use MIME::Base64 'decode_base64';
use Time::HiRes 'sleep';

use NgxQueues::Process 'slurp';

use Soak::Body;
use Soak::Http;
use Soak::Journal 'now';

my $MAX_RECEIVES = 2;
my $json = JSON::XS->new->utf8;

# project, name, fifo, target ("unwrap" or "batch" for push), port (of the
# application), copy, long_delays, busy, seconds => { PHASE => length }, start_after

sub new {
    my ($class, %options) = @_;

    return bless { %options, id => "$options{project}-$options{name}",
                   serial => 0, attempts => {} }, $class;
}

sub queues { return map { "$_[0]{name}$_" } '', '-dead', '-archive' }

sub path {
    my ($self, $queue) = @_;

    return "/v1/organizations/o/projects/$self->{project}/queues/$queue";
}

sub declarations {
    my ($self) = @_;

    my ($queue, $dead, $archive) = $self->queues;
    my $common = 'visibility_timeout=2s' . ($self->{fifo} ? ' fifo' : '');
    my $push = $self->{target} ? "push=$self->{id} push_timeout=3s" : '';

    $push .= ' batch_size=3' if ($self->{target} // '') eq 'batch';

    return <<"END";
queues_queue o/$self->{project}/$dead $common max_message_size=1m;
queues_queue o/$self->{project}/$archive $common;
queues_queue o/$self->{project}/$queue $common $push
             dead_letter=$dead max_receives=$MAX_RECEIVES;
END
}

sub locations {
    my ($self) = @_;

    my ($queue, undef, $archive) = $self->queues;
    my $options = $self->{fifo} ? 'group_id=$arg_group deduplication_id=$arg_key'
                                : 'delay=$arg_delay';
    my $unwrap = ($self->{target} // '') eq 'unwrap' ? 'unwrap' : '';
    my $kept = $self->{target} && !$unwrap ? 'header=X-Check' : 'request';

    $options .= " copy=$archive" if $self->{copy};

    return <<"END" . ($self->{target} ? <<"END" : '');
location = /in/$self->{id} {
    queues_enqueue o/$self->{project}/$queue $kept $options;
}
END
location = /out/$self->{id} {
    internal;
    queues_push_target $self->{id} o/$self->{project}/$queue $unwrap;
    proxy_pass http://127.0.0.1:$self->{port};
}
END
}

# Call this first in each process. Options: ports, key, journals, seed, start,
# and the file "state", which holds "drain" and then "stop".

sub attach {
    my ($self, $run, $role) = @_;

    my $name = "$self->{id}-$role";

    $self->{run} = $run;
    $self->{journal} = Soak::Journal->new($run->{journals}, $name);
    $self->{nodes} = [map { Soak::Http->new(port => $_, key => $run->{key}) }
                          @{ $run->{ports} }];
    srand unpack 'N', md5("$run->{seed} $name");

    return $self;
}

sub phase {
    my ($self) = @_;

    my $state = slurp($self->{run}{state});

    return $state if $state;

    my $time = now() - $self->{run}{start} - $self->{start_after};

    while ($time >= 0) {
        for my $phase (qw/send hold redriven idle/) {
            return $phase if ($time -= $self->{seconds}{$phase}) < 0;
        }
    }

    return 'hold';
}

# Posts to a random node. Returns the response's JSON if it was a success.

sub post {
    my ($self, $path, $body, %options) = @_;

    my $begin = now;
    my ($status, $response) = $self->{nodes}[rand @{ $self->{nodes} }]
        ->post($path, ref $body ? $json->encode($body) : $body, %options);

    return $json->decode($response) if $status =~ /^2/;

    $self->{journal}->write(failure => $begin, now,
                            { queue => $self->{id}, status => $status }, $path);
    sleep 0.05;

    return;
}

# A key that ends in "b" has a binary body, which does not compress.

sub body {
    my ($key) = @_;

    return Soak::Body::body($key) if $key !~ /b\z/;
    return "$key:" . join '', map { md5("$key $_") } 0 .. ord md5($key);
}

sub next_key { return "$_[0]{id}-" . ++$_[0]{serial} . $_[1] }

sub delay {
    my ($self) = @_;

    my $choice = rand;

    return $choice < 0.01 && $self->{long_delays} ? $self->{seconds}{hold}
         : $choice < 0.2 ? 1 + int rand 3 : 0;
}

sub send_batch {
    my ($self) = @_;

    my @keys = map { $self->next_key('a') } 0 .. rand 10;
    my @messages = map { +{
        body => decode_utf8(body($_)),
        attributes => { check => md5_hex($_) },
        $self->{fifo} ? (groupId => 'g' . int rand 40, deduplicationId => $_)
                      : (delaySeconds => $self->delay),
    } } @keys;

    return $self->post($self->path("$self->{name}/messages"),
                       { messages => \@messages }) ? @keys : ();
}

sub enqueue {
    my ($self) = @_;

    my $key = $self->next_key(rand() < 0.3 ? 'b' : 'e');
    my $query = "key=$key&group=g" . int(rand 40) . '&delay=' . $self->delay;

    return $self->post("/in/$self->{id}?$query", body($key),
                       headers => { 'X-Check' => md5_hex($key) })
           ? ($key, $self->{copy} ? "copy-$key" : ()) : ();
}

sub redrive {
    my ($self) = @_;

    my $begin = now;
    my $result = $self->post($self->path("$self->{name}-dead/redrive"), {});

    $self->{journal}->write(redrive => $begin, now,
        { queue => $self->{id}, moved => $result->{moved} }) if $result;

    return;
}

sub produce {
    my ($self) = @_;

    my $applied = 'resume';

    while ((my $phase = $self->phase) ne 'stop') {
        my $wanted = $phase eq 'redriven' ? 'pause' : 'resume';

        if ($applied ne $wanted) {
            $applied = $self->post($self->path("$self->{name}/$wanted"), undef)
                       ? $wanted : 'unknown';

        } elsif ($phase eq 'send') {
            my $begin = now;
            my @keys = rand() < 0.25 ? $self->send_batch : $self->enqueue;

            $self->{journal}->write(send => $begin, now,
                { queue => $self->{id}, status => 201 }, @keys) if @keys;
            $self->redrive if rand() < 0.01;
            sleep rand($self->{busy} ? 0.01 : 0.06);

        } else {
            $self->redrive if $phase ne 'hold';
            sleep 0.5;
        }
    }

    return;
}

# Returns the key of a delivery, and whether it is intact. An unwrapped message
# from the API has no attributes.

sub inspect {
    my ($body, $check, $unwrapped) = @_;

    my ($key) = $body =~ /^([\w-]+):/ or return ['unknown', 0];
    my $expected = $unwrapped && $key =~ /a\z/ ? '' : md5_hex($key);

    return [$key, $body eq body($key) && ($check // '') eq $expected ? 1 : 0];
}

sub inspect_message {
    my ($message) = @_;

    my %attributes = %{ $message->{attributes} };

    return inspect($attributes{'ezgh.bodyEncoding'} ? decode_base64($message->{body})
                                                    : encode_utf8($message->{body}),
                   $attributes{check} // $attributes{'ezgh.header.x-check'});
}

# Records messages that succeed or fail together, and returns true on success.
# One in eight fails until it is dead-lettered.

sub process {
    my ($self, $prefix, @messages) = @_;

    my $failures = $prefix ? 0 : grep {
        ord(md5("fail $_->[0]")) < 32 && $self->{attempts}{ $_->[0] }++ < $MAX_RECEIVES
    } @messages;

    $self->{journal}->write($failures ? 'reject' : 'recv', now, now,
        { queue => $self->{id} }, map { "$prefix$_->[0]::$_->[1]" } @messages);

    return !$failures;
}

sub handle_push {
    my ($self, $headers, $body) = @_;

    my @messages = $self->{target} eq 'unwrap'
        ? inspect($body, $headers->{'x-check'}, 1)
        : map { inspect_message($_) } @{ $json->decode($body)->{messages} };

    return $self->process('', @messages) ? 200 : 400;
}

sub receive {
    my ($self, $queue, $prefix) = @_;

    my $result = $self->post($self->path("$queue/messages/receive"),
                             { maxMessages => 10 }) or return 0;
    my (@accepted, @rejected);

    push @{ $self->process($prefix, inspect_message($_)) ? \@accepted : \@rejected },
         $_->{receiptHandle} for @{ $result->{messages} };

    $self->post('/v1/receipts/ack', { receiptHandles => \@accepted }) if @accepted;

    # The remaining third waits for its visibility timeout.

    for my $handle (@rejected) {
        my $choice = int rand 3;

        $self->post('/v1/receipts/dead-letter', { entries => [
            { receiptHandle => $handle, reason => 'soak' }] }) if $choice == 0;
        $self->post('/v1/receipts/visibility', { entries => [
            { receiptHandle => $handle, visibilityTimeoutSeconds => 0 }] })
            if $choice == 1;
    }

    return @accepted + @rejected;
}

sub consume {
    my ($self) = @_;

    my ($queue, undef, $archive) = $self->queues;

    while ((my $phase = $self->phase) ne 'stop') {
        my $received = $self->{target} ? 0 : $self->receive($queue, '');

        $received += $self->receive($archive, 'copy-')
            if $phase ne 'send' && $phase ne 'hold';
        sleep 0.1 if !$received;
    }

    return;
}

1;
