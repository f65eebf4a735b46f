package GitHub;

# GitHub's example webhooks as a numbered sequence, which repeats the examples
# in a fixed random order. X-GitHub-Delivery ends with the number.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Digest::SHA qw/hmac_sha1_hex hmac_sha256_hex/;
use List::Util qw/all pairmap sum/;

use NgxQueues::Npm 'npm_install';

my $SECRET = 'benchmark';

# Perl's JSON modules would reorder the fields, which changes the compression.

my $PRINT_EXAMPLES = <<'END';
for (const { name, examples } of require(process.argv[1]))
    for (const example of examples) console.log(name, JSON.stringify(example))
END

my @examples;

sub examples {
    return \@examples if @examples;

    my $package = npm_install('t/bench/webhooks')
                  . '/node_modules/@octokit/webhooks-examples';

    open my $lines, '-|:raw', 'node', '-e', $PRINT_EXAMPLES, $package
        or die "node: $!\n";

    while (my $line = <$lines>) {
        my ($event, $body) = $line =~ /^(\S+) (.*)/;

        push @examples, { event => $event, body => $body, rank => md5_hex($body),
                          sha1 => hmac_sha1_hex($body, $SECRET),
                          sha256 => hmac_sha256_hex($body, $SECRET) };
    }

    close $lines or die "node cannot read $package\n";
    @examples = sort { $a->{rank} cmp $b->{rank} } @examples;

    return \@examples;
}

sub mean_size { return sum(map { length $_->{body} } @{ examples() }) / @examples }

# Returns the body and the headers.

sub webhook {
    my ($number) = @_;

    my $example = examples()->[$number % @examples];

    return $example->{body},
        'Accept' => '*/*',
        'Content-Type' => 'application/json',
        'User-Agent' => 'GitHub-Hookshot/044aadd',
        'X-GitHub-Delivery' =>
            sprintf('%s-%s-%s-%s-%012d', unpack('A8 A4 A4 A4', md5_hex($number)),
                    $number),
        'X-GitHub-Event' => $example->{event},
        'X-GitHub-Hook-ID' => 292430182,
        'X-GitHub-Hook-Installation-Target-ID' => 79929171,
        'X-GitHub-Hook-Installation-Target-Type' => 'repository',
        'X-Hub-Signature' => "sha1=$example->{sha1}",
        'X-Hub-Signature-256' => "sha256=$example->{sha256}";
}

sub request_text {
    my ($number) = @_;

    my ($body, @headers) = webhook($number);

    return "POST /webhooks HTTP/1.1\r\nHost: hooks.example.com\r\n"
           . join('', pairmap { "$a: $b\r\n" } @headers)
           . 'Content-Length: ' . length($body) . "\r\n\r\n$body";
}

# Returns the number of a delivered webhook, or 0 if it differs from the original.

sub intact_number {
    my ($path, $headers, $body) = @_;

    my ($number) = ($headers->{'x-github-delivery'} // '') =~ /-(\d{12})\z/
        or return 0;
    my ($sent, %sent) = webhook(0 + $number);

    return $path eq '/webhooks' && $body eq $sent
           && (all { ($headers->{ lc $_ } // '') eq $sent{$_} } keys %sent)
           ? 0 + $number : 0;
}

1;
