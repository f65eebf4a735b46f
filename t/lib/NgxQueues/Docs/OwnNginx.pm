package NgxQueues::Docs::OwnNginx;

# The README's section "In your own nginx", from an installed nginx to a verified delivery.

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process 'free_port';

our @EXPORT_OK = 'check_own_nginx';

# $run takes a bash script, runs it in the clone, and returns its output.
# $main is more text for the top of nginx.conf.

sub check_own_nginx {
    my ($run, $main) = @_;

    my %port = map { $_ => free_port() } 6579, 8080, 8081;
    my ($keys, $conf, $start, $pull, $push) =
        map { block('README.md', $_) =~ s/\b(6579|808[01])\b/$port{$1}/gr }
        qr/sha256sum/, qr/^events/, qr/daemon off/, qr/received\.json/, qr/SIGNING_SECRET/;
    my $forged = $push =~ s/customer-1/forged/gr =~ s/=\$\(jq.*\)/'=whsec_' . 'A' x 43/er;

    # With job control, one signal reaches both servers, as Ctrl-C does.

    my $output = $run->(<<"END");
set -m
$keys
sha256sum run/key run/nginx/conf/queues.* >run/sums
$keys
sha256sum --quiet -c run/sums && echo unchanged
echo modes \$(stat -c %a run/key run/nginx/conf/queues.*)
sed -i s/8080/$port{8080}/ run/env
cat >run/nginx/conf/nginx.conf <<'CONF'
$main
$conf
CONF
{ $start } &
SERVERS=\$!
trap 'kill -INT -\$SERVERS' EXIT
. run/env
while kill -0 \$SERVERS && ! api -f \$P/queues; do sleep 0.1; done
$pull
$push
$push
$forged
echo "status \$?"
kill -INT -\$SERVERS
while test -e run/nginx/logs/nginx.pid || redis-cli -p $port{6579} ping; do sleep 0.1; done
echo stopped
END

    like($output, qr/^modes 600 600 600$/m, 'the secret and the key are private');
    like($output, qr/^unchanged$/m, 'a second paste keeps them');
    like($output, qr/"body":"Hello, world".*^\{"results":\[\{"ok":true/ms, 'a message is received and acknowledged');
    like($output, qr/(?:^EZGH-Signature: .*"order.shipped".*^The signature is valid.*){2}/ms,
         'a delivery is verified, also after a second paste');
    like($output, qr/^The signature is wrong.*^status 1$/ms, 'but not with another secret');
    like($output, qr/^stopped$/m, 'Ctrl-C stops nginx and Redis');

    return;
}

1;
