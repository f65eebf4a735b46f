package NgxQueues::Scenarios::Secrets;

# Version 0.1.0 took each line of queues_secret_file byte for byte, comments and byte order
# marks included. What it encrypted under such a key stays readable after the manual's step.

use strict;
use warnings;

use Encode 'encode';
use Test::More;

use NgxQueues::Docs::SecretFile 'upgraded';
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Queen;
use NgxQueues::Scenario;

my $SECRET = '9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822c';
my %FILES = (
    'comment' => "# secrets of the queues, the newest one first\n$SECRET\n",
    'byte-order-mark' => "\xEF\xBB\xBF$SECRET\r\n",
    'trailing-space' => "$SECRET \n",
    'utf-16' => "\xFF\xFE" . encode('UTF-16LE', $SECRET),
    'leading-hash' => "#$SECRET\n",
);

# Restarts nginx with this secret file, and returns the previous one.

sub use_secret_file {
    my ($text) = @_;
    my $node = site->serving_node;
    my $previous = slurp($node->{secret_file});

    $node->quit;
    spurt($node->{secret_file}, $text, oct 600);
    $node->start;
    site->route_to($node);

    return $previous;
}

sub queen { return NgxQueues::Queen->new(site->serving_node, client => client) }

for my $kind (keys %FILES) {
    scenario "secret-file-$kind", since => '0.1.0', last => '0.1.0', store => sub {
        my $usual = use_secret_file($FILES{$kind});
        my $hook = site->subscribe(queue => queue(), state => 'paused');

        $hook->send(qw/received pushed/);

        my @held = $hook->queue->receive;

        queen->configure($hook->queue->name, encryptionEnabled => \1);
        queen->push($hook->queue->name, 'payload');
        use_secret_file($usual);

        return { hook => $hook, held => \@held };
    }, check => sub {
        my ($note) = @_;
        my $hook = $note->{hook};
        my $usual = use_secret_file(upgraded($FILES{$kind}, $kind eq 'utf-16' ? 'convert' : (), qw/read append/));

        is($hook->queue->ack(@{ $note->{held} }), 'ok', 'receipt handle');
        is(NgxQueues::Queen::data(queen->messages($hook->queue->name)), 'payload', 'encrypted payload');
        $hook->resume;
        is($hook->verify($hook->wait(1)), '', 'signing secret');
        $hook->delete;
        use_secret_file($usual);
    };
}

1;
