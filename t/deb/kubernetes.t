#!/usr/bin/perl

# make kubernetes-test KEDA_CRDS=keda/config/crd/bases
#
# Runs the commands of docs/install/kubernetes.md against an API server on loopback.
# It needs etcd, kube-apiserver and kubectl in PATH (conda-forge: etcd and
# kubernetes), and KEDA's resource definitions from a checkout or a release.

use strict;
use warnings;

use Cwd 'abs_path';
use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Process qw/spawn reap gone free_port temp_dir spurt slurp/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();

BAIL_OUT("set KEDA_CRDS to KEDA's config/crd/bases") if !-e ($ENV{KEDA_CRDS} // '');

local $ENV{KEDA_CRDS} = abs_path($ENV{KEDA_CRDS});
local @ENV{qw/HOME KUBECONFIG PATH no_proxy NO_PROXY/} =
    ($dir, "$dir/config", "$top/build:$ENV{PATH}", '*', '*');

my $out;

# Runs a script, leaves its output in $out, and returns true if it succeeds.

sub sh {
    my ($script) = @_;

    unlink "$dir/out";

    my $status = reap(spawn({ out => "$dir/out" }, 'bash', '-ec', "cd $dir\n$script"), 120);

    $out = slurp("$dir/out");

    return defined $status && $status == 0;
}

sh("command -v $_") or BAIL_OUT("$_ is not in PATH") for qw/etcd kube-apiserver kubectl/;

my ($etcd, $peer) = map { 'http://127.0.0.1:' . free_port() } 1, 2;
my $port = free_port();

sh(<<"END") or BAIL_OUT($out);
openssl genrsa -out accounts.pem 2048
token=\$(openssl rand -hex 16)
echo "\$token,test,1,system:masters" > tokens.csv
kubectl config set-cluster test --server https://127.0.0.1:$port \\
    --certificate-authority $dir/apiserver.crt
kubectl config set-credentials test --token \$token
kubectl config set-context test --cluster test --user test
kubectl config use-context test
END

spawn({ out => "$dir/etcd.log" }, 'etcd', "--data-dir=$dir/etcd",
      "--listen-client-urls=$etcd", "--advertise-client-urls=$etcd",
      "--listen-peer-urls=$peer", "--initial-advertise-peer-urls=$peer",
      "--initial-cluster=default=$peer");

my $server = spawn({ out => "$dir/server.log" }, 'kube-apiserver',
    "--etcd-servers=$etcd", "--secure-port=$port", "--cert-dir=$dir",
    "--token-auth-file=$dir/tokens.csv",
    (map { "--service-account-$_-file=$dir/accounts.pem" } qw/key signing-key/),
    qw{--bind-address=127.0.0.1 --advertise-address=127.0.0.1
       --endpoint-reconciler-type=none --service-cluster-ip-range=10.0.0.0/24
       --service-account-issuer=https://127.0.0.1 --authorization-mode=RBAC});

wait_for { gone($server) || sh('kubectl get --raw /readyz') } 120;
sh(<<'END') or BAIL_OUT($out . slurp("$dir/server.log"));
kubectl apply --server-side -f "$KEDA_CRDS"
kubectl wait --for condition=established crd --all
END

# Pod Security reports a Deployment's violations as warnings.

my $strict = 'kubectl() { command kubectl --warnings-as-errors "$@" --validate=strict; };';
my $manifest = slurp("$top/docs/examples/kubernetes/queues.yaml");

spurt("$dir/queues.yaml", $manifest);
ok(sh($strict . $_->{text}), "$_->{page}:$_->{line}: the commands work") or diag($out)
    for grep { $_->{kind} eq 'sh' } blocks('docs/install/kubernetes.md');

my @references = ($manifest =~ /name: (\w+), key: ([\w.]+)/g,
                  map { ($manifest =~ /secretName: (\w+)/, $_) }
                      $manifest =~ m{value: /etc/queues/(\w+)}g);

is(@references / 2, 8, 'the manifest refers to eight secret values');

while (my ($secret, $key) = splice @references, 0, 2) {
    sh("kubectl -n queues describe secret $secret");
    like($out, qr/^\Q$key\E: +[1-9]\d* bytes$/m, "the Secret $secret has $key");
}

for my $fault (
    ['timeoutSeconds', 'timeout', qr/unknown field .*timeout/],
    ['maxReplicaCount', 'maxReplicas', qr/unknown field .*maxReplicas/],
    ['runAsNonRoot: true', 'runAsNonRoot: false', qr/violate PodSecurity "restricted/],
) {
    my ($valid, $invalid, $message) = @$fault;

    spurt("$dir/invalid.yaml", $manifest =~ s/$valid/$invalid/r);
    ok(!sh("$strict kubectl apply -f invalid.yaml"), "$invalid is rejected");
    like($out, $message, 'for that reason');
}

done_testing;
