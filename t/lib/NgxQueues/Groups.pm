package NgxQueues::Groups;

# Shortcuts for tests of message groups with NgxQueues::Functions. A message's
# body is its group's name and a number, as in "a1". The name "_" means no group,
# and "5p" the priority 5.

use strict;
use warnings;

use Digest::SHA 'sha1_hex';
use Exporter 'import';

use NgxQueues::Functions;

our @EXPORT_OK = qw/send_to send_keyed receive_from claim_from settle report_failure group_of unpacked
                    priority_of records_of/;

our $packs;     # if set, send_to() stores records, whose content is not compressed

sub group_of { return $_[0] =~ s/\d+\z//r }
sub priority_of { return $_[0] =~ /\A(\d)p/ ? $1 + 0 : 0 }
sub priority_option { return (grep { priority_of($_) } @_) ? (priority => 'required') : () }

sub attributes_of {
    my $group = group_of(@_);

    return '{"ezgh.priority":"' . priority_of($group) . '"}' if priority_of($group);
    return $group eq '_' ? '' : qq({"ezgh.groupId":"$group"});
}

sub unpacked { return $_[0] =~ s/\A\x01.*://r }

sub row_of {
    my ($body) = @_;

    return ($body, attributes_of($body)) if !$packs;

    my $group = group_of($body);
    my $header = $group eq '_' ? '' : sprintf '[g=%d]', unpack 'Q>', pack 'H16',
                                              '0000' . sha1_hex($group);

    $header = sprintf '[g=%d]', 2**48 + priority_of($group) if priority_of($group);

    return ("\x01${header}600:600:$body", '');
}

# Sends the bodies in requests of up to 50. Returns their ids.

sub send_to {
    my ($queue, $delay, @bodies) = @_;

    my @ids;

    while (my @part = splice @bodies, 0, 50) {
        my $reply = send_by('send_standard', "q$queue", 0,
                            { delays => [($delay) x @part], priority_option(@part) },
                            map { row_of($_) } @part);

        die "send: $reply\n" if ref $reply;
        push @ids, $reply =~ / (z?\d+-\d+)/g;
    }

    return @ids;
}

sub keyed_row_of {
    my ($body, $line) = @_;

    my ($stored, $attributes) = row_of($body);

    return ($stored, $attributes) if $packs || $line !~ /\A.(.+)/;
    return ($stored, qq({"ezgh.key":"$1") . ($attributes ? $attributes =~ s/\A\{/,/r : '}'));
}

# Sends pairs of a body and its line of the option job_keys. Returns the reply's words.

sub send_keyed {
    my ($queue, $delay, @pairs) = @_;

    my %options = (job_keys => join('', map { "$_->[1]\n" } @pairs), delays => [($delay) x @pairs],
                   priority_option(map { $_->[0] } @pairs));
    my $reply = send_by('send_standard', "q$queue", 0, \%options, map { keyed_row_of(@$_) } @pairs);

    die "send: $reply\n" if ref $reply;

    return $reply =~ / (z?\d+-\d+\S*)/g;
}

# Returns a hash for each message: body, id, count and token.

sub receive_from {
    my ($queue, $count, $visibility) = @_;

    my (undef, @messages) = take($queue, $count, $visibility // 600, 0);

    return map { +{ id => $_->[0], body => unpacked($_->[1]), count => $_->[3],
                    token => token() } } @messages;
}

# The same for a push delivery, whose subscription exists only for this claim.

my $claims = 1_000_000;

sub claim_from {
    my ($queue, $count, $visibility) = @_;

    my $id = sprintf 'k%011d', ++$claims;

    f('subscription_create', "q$queue", $id, uuid($claims), 'https://x.example/', $visibility - 30,
      $count, 1, 'a', 'S');
    f('push_sync', 'w', 1000);

    my ($code, undef, undef, @reply) = @{ f('push_claim', $id, 'w', 1, 1, $claims) };

    die "push_claim returns the code $code\n" if $code;
    f('subscription_delete', "q$id");

    return map { +{ id => $_->[0], body => unpacked($_->[1]), count => $_->[3], token => $claims } }
           NgxQueues::Functions::messages_of(\@reply);
}

# Acknowledges the messages, or changes their visibility timeout.

sub settle {
    my ($queue, $visibility, @messages) = @_;

    my $generation = (split /:/, hot($queue, 's'))[2];
    my @receipts = map { ($queue, $generation, @{$_}{qw/id token/}, $visibility // ()) }
        @messages;

    return join '', @{ defined $visibility ? visibility(@receipts) : ack(@receipts) };
}

# Reports that the messages failed with a reason, or "-" to postpone them.

sub report_failure {
    my ($queue, $visibility, $reason, @messages) = @_;

    my $generation = (split /:/, hot($queue, 's'))[2];

    return f('report_failure',
             map { ($queue, $generation, $_->{token}, $visibility, $reason, $_->{id}) }
             @messages);
}

# Returns the records of finished jobs, newest first: "ID STATE COUNT", with the id of the send.

sub records_of {
    my ($queue) = @_;

    my ($cursor, @records) = ('');

    do {
        ($cursor, my ($details, @reply)) = @{ f('peek', "q$queue", 'e', 100, $cursor) };

        my @states = $details =~ /^\d+ ([ald])/mg;

        push @records, map { join ' ', (split /,/, $_->[5])[2], shift @states, $_->[3] }
                       messages_of(\@reply);
    } while ($cursor);

    return @records;
}

1;
