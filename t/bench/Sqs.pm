package Sqs;

# CPU of an unbatched send, receive and delete: signed SQS requests against the
# Queues API, in alternating rounds on one server.

use strict;
use warnings;

use List::Util qw/pairmap sum/;

use Bench;
use Figures;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Sigv4 'signed';
use NgxQueues::Sqs;

my $messages = 5000;
my $url = 'http://localhost/000000000000/sqs';

# Each protocol writes the request for an action with at most one parameter.

my %protocols = (
    'Queues API' => sub {
        my ($action, undef, $value) = @_;

        my $path = Bench::API . '/p/queues/sqs/messages';

        return Bench::post_text($path, one()) if $action eq 'SendMessage';
        return Bench::post_text("$path/receive", {}) if !defined $value;
        return with_body(Bench::head('/v1/receipts/ack'),
                         qq({"receiptHandles":["$value"]}));
    },
    'SQS JSON' => sub {
        my ($action, @parameter) = @_;

        return sign(
            '{' . join(',', pairmap { qq("$a":"$b") } QueueUrl => $url, @parameter) . '}',
            'Content-Type' => 'application/x-amz-json-1.0',
            'X-Amz-Target' => "AmazonSQS.$action");
    },
    'SQS Query' => sub {
        my ($action, @parameter) = @_;

        return sign(join('&', pairmap { "$a=$b" } Action => $action,
                         Version => '2012-11-05', @parameter,
                         QueueUrl => $url =~ s/:/%3A/r =~ s{/}{%2F}gr),
                    'Content-Type' => 'application/x-www-form-urlencoded');
    },
);

sub with_body {
    my ($head, $body) = @_;

    return "${head}Content-Length: " . length($body) . "\r\n\r\n$body";
}

sub sign {
    my ($body, %headers) = @_;

    my $request = signed(id => 'all', secret => NgxQueues::Sqs::secret(),
                         body => $body, headers => { Host => 'localhost', %headers });

    return with_body(join('', "POST / HTTP/1.1\r\n",
                          pairmap { "$a: $b\r\n" } %{ $request->{headers} }), $body);
}

sub round {
    my ($protocol) = @_;

    my $write = $protocols{$protocol};
    my $file = server()->dir . '/replay';
    my %total = (answers => $messages);
    my $replay = sub {
        spurt($file, join "\0", @_, '');

        my $numbers = load('replay', c => connections(), f => $file);

        $total{$_} += $numbers->{$_} for qw/nginx redis/;

        return slurp($file);
    };

    $replay->(($write->(SendMessage => MessageBody => Bench::BODY)) x $messages);

    my @handles = $replay->(($write->('ReceiveMessage')) x $messages)
        =~ /["<]ReceiptHandle[":>]+([\w-]+)/gi;

    $replay->(map { $write->(DeleteMessage => ReceiptHandle => $_) } @handles);

    my $counts = client()->get(Bench::API . '/p/queues/sqs')->{json}{counts};

    die "$protocol: not every message was deleted\n"
        if @handles != $messages || sum @$counts{qw/visible inFlight/};

    return \%total;
}

sub compare {
    my ($base, @others) = sort keys %protocols;
    my %runs;

    queue('sqs');

    for (1 .. rounds()) {
        push @{ $runs{$_} }, round($_) for $base, @others;
    }

    for my $protocol ($base, @others) {
        my $ratio = median(map { ratio('', $runs{$protocol}[$_], $runs{$base}[$_]) }
                           0 .. rounds() - 1);

        row("$protocol: send, receive and delete 1",
            cpu => [cpu(1, '', @{ $runs{$protocol} })],
            values => [$protocol eq $base ? () : share($ratio, "the $base", 1.4)]);
    }

    return;
}

sub lines {
    my %options = NgxQueues::Sqs::server_options();

    return alone(1, sub {
        Bench::configure(%options, http => "queues_push off; $options{http}");
        compare();
    });
}

1;
