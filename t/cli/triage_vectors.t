#!/usr/bin/perl

# queuectl's reason groups, searches and time filters, on fixed pages of
# messages. The dashboard's test reads the same vectors.

use strict;
use warnings;

use Encode 'encode_utf8';
use JSON::XS qw/decode_json encode_json/;
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;

my $vectors = decode_json(slurp("$NgxQueues::Process::top/t/data/triage.json"));
my $dir = temp_dir();
my $server = NgxQueues::Server->new(redis => 0, queues => 0, locations => <<"END");
location ~ /messages\$ { alias $dir/page; }
location / { return 200 '{"retentionSeconds": 86400}'; }
END
my $cli = NgxQueues::Cli->new(server => $server);

chmod 0755, $dir;

sub serve {
    my (@messages) = @_;

    return spurt("$dir/page", encode_json({ messages => \@messages,
                                            nextPageToken => undef }));
}

sub id {
    my ($number) = @_;

    return sprintf '01900000-0000-7000-8000-%012d', $number;
}

sub dead_letter {
    my ($number, $reason, $hour) = @_;

    return { messageId => id($number), body => 'x', sentAt => '2026-01-01T00:00:00Z',
             attributes => { 'ezgh.deadLetterReason' => $reason,
                             'ezgh.deadLetteredAt' => "2026-01-02T$hour:00:00Z" } };
}

sub search {
    my (@words) = @_;

    return $cli->ok(qw/messages search q --ids/, @words)->{lines};
}

for my $case (@{ $vectors->{search} }) {
    serve($case->{message});

    is_deeply([grep { @{ search(qw/-s visible --/, encode_utf8($_)) } }
               @{ $case->{found} }, @{ $case->{missed} }],
              $case->{found}, "search: $case->{name}");
}

for my $case (@{ $vectors->{reasons} }) {
    serve(dead_letter(1, $case->[0], '10'));

    my ($group) = @{ $cli->ok(qw/messages reasons q --json/)->{json} };

    is($group->{reason}, $case->[1], encode_utf8("group: $case->[1]"));
    is_deeply(search(qw/-s visible --reason/, encode_utf8($case->[1] || $group->{id})),
              [id(1)], 'which selects the message');
}

for my $case (@{ $vectors->{messages} }) {
    serve($case->{message});

    my ($group) = @{ $cli->ok(qw/messages reasons q --json -s/, $case->{state})->{json} };

    is($group->{reason}, $case->{group}, "group of $case->{name}");
}

serve(dead_letter(1, 'slow 1', '12'), dead_letter(2, 'slow 22', '10'),
      dead_letter(3, 'down', '11'), dead_letter(4, 'slow 3', '11'),
      { messageId => id(5), body => 'x', sentAt => '2026-01-02T09:00:00Z' });

# The mock lists the page once for each state.

is($cli->ok(qw/messages reasons q/)->{out} =~ s/^\w{12}  //mgr =~ s/ +/ /gr =~ s/2026-01-//gr,
   <<'END', 'groups count each message once, the largest first');
ID COUNT FIRST LAST FIRST EXPIRES REASON
 3 02T10:00:00Z 02T12:00:00Z 03T10:00:00Z slow *
 1 02T09:00:00Z 02T09:00:00Z - (no reason)
 1 02T11:00:00Z 02T11:00:00Z 03T11:00:00Z down
END

for my $case (['--newest', 1, 4, 3, 2, 5], ['--newest --max 2', 1, 4],
              ['--since 2026-01-02T11:00:00Z', 1, 3, 4],
              ['--until 2026-01-02T11:00:00Z', 2, 5],
              ['--since 2026-01-02T11:00:00+00:00', 1, 3, 4],
              ['--since 2026-01-03t00:30:00.5+13:30', 1, 3, 4],
              ['--until 2026-01-01T23:00:00-1200', 2, 5],
              ['slow --since 2026-01-02T10:00:01Z --until 2026-01-02T12:00:00Z', 4],
              ['--reason slow'])
{
    my ($flags, @numbers) = @$case;

    is_deeply(search(qw/-s visible/, split / /, $flags), [map { id($_) } @numbers], $flags);
}

is_deeply(search(qw/-s visible --reason/, 'slow 22'), [id(2)],
          "one message's reason does not select its group");

serve(map { dead_letter($_, 'x', $_ == 7 ? '13' : '10') } 1 .. 500);
is_deeply(search(qw/--newest --max 2 -s visible/), [id(7), id(500)], 'the newest of many');

$server->finish;
done_testing;
