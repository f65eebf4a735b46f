#!/usr/bin/perl

# The configurations of docs/requests/replies.md in front of Express, Django and
# PHP-FPM. DJANGO_PYTHON selects another Python than Debian's.

use strict;
use warnings;

use File::Path 'make_path';
use IO::Socket::INET;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spawn gone stop free_port temp_dir spurt slurp/;
use NgxQueues::Replies 'summary';
use NgxQueues::Server;
use NgxQueues::Wait;

my $GUIDE = 'docs/requests/replies.md';
my %FORM = ('Content-Type' => 'application/x-www-form-urlencoded');

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my %port = map { $_ => free_port() } 3001, 3002, 8003, 8004;
my $main = block($GUIDE, qr/queues_push_target renderer/);
my $server = NgxQueues::Server->new(workers => 2);
my $admin = $server->client(timeout => 60);

# Only ports and paths change, and the wait for a slow machine.

sub configure {
    my ($text) = @_;

    $server->configure(http => 'queues_redis_timeout 60s;'
        . $text =~ s/:(\d{4})\b/:$port{$1}/gr =~ s/reply=30s/reply=5m/gr
                =~ s{/var/www|/run/php}{$dir}gr);

    return $server->reload(drained => 60);
}

sub start_application {
    my (@command) = @_;

    my $pid = spawn({ out => "$dir/app.log", death => 'TERM', env => { PORT => $port{3001},
        MODULES => "$top/build/client", PYTHONDONTWRITEBYTECODE => 1 } }, @command);

    wait_for { gone($pid) || IO::Socket::INET->new("127.0.0.1:$port{3001}") } 120;
    die 'the application does not start: ', slurp("$dir/app.log") if gone($pid);

    return $pid;
}

sub visitor {
    my ($port, %options) = @_;

    return NgxQueues::Client->new(port => $port{$port}, timeout => 60, %options);
}

sub cookie { return $_[0]{head} =~ /^Set-Cookie: +($_[1]=[^;\r]*)/mi ? $1 : 'no cookie' }

configure($main);

subtest 'Express with express-rate-limit' => sub {
    my $pid = start_application('node', "$top/t/client/limited_app.mjs");
    my $greedy = visitor(8003, local => '127.0.0.2');
    my $queue = '/v1/organizations/acme/projects/reports/queues/render';

    is(summary($greedy->post('/render', '')), '200 rendered for 127.0.0.2', 'within the limit')
        for 1, 2;

    my @excess = map { $greedy->start(POST => '/render', '') } 1 .. 6;

    ok((wait_for { 6 == grep { $_->{lastFailure} }
                        @{ $admin->get("$queue/messages?state=inFlight")->{json}{messages} } } 40),
       'six more requests get 429, and wait for their retry');

    # An open circuit breaker would delay this for a minute.

    is(summary(visitor(8003, local => '127.0.0.3')
                   ->post('/render', '', headers => { Prefer => 'wait=30' })),
       '200 rendered for 127.0.0.3', 'another address is served');

    $_->close for @excess;
    $admin->post("$queue/purge", {});
    stop($pid, 'TERM', 10);
};

subtest 'a Django form' => sub {
    my $pid = start_application($ENV{DJANGO_PYTHON} // '/usr/bin/python3',
        "$top/t/client/django_app.py", qw/runserver --noreload/, "127.0.0.1:$port{3001}");
    my $browser = visitor(8003);
    my $page = $browser->get('/render');
    my ($version, $token) = split ' ', $page->{body};
    my $submit = sub {
        my ($item, %headers) = @_;

        return $browser->post('/render', "csrfmiddlewaretoken=$token&item=$item", headers => {
            %FORM, Origin => "http://127.0.0.1:$port{8003}",
            Cookie => cookie($page, 'csrftoken'), %headers });
    };
    my $response = $submit->('tea');

    is("$response->{status} $response->{headers}{location} " . cookie($response, 'last'),
       '302 /render/orders last=tea', "Django $version redirects, and sets its cookie");
    is($submit->('forged', Cookie => undef)->{status}, 403, 'it checks the CSRF cookie');
    is($browser->get($submit->('milk', Prefer => 'respond-async')->{headers}{location})->{status},
       302, 'a late redirect is the reply');
    is(summary($browser->get('/render/orders')), '200 None: tea milk', 'each order is saved once');

    my $authenticated = block($GUIDE, qr/auth_request/);

    configure($main =~ s/location \/render \{.*?\}/$authenticated/sr
              . 'server { listen 127.0.0.1:3002; add_header X-User alice; return 204; }');

    my %forged = ('X-User' => 'admin', Cookie => cookie($page, 'csrftoken'), %FORM);

    is(summary($browser->request($_, '/render/orders', "csrfmiddlewaretoken=$token",
                                 headers => \%forged)),
       '200 alice: tea milk', "auth_request names the user of a $_") for qw/POST GET/;

    stop($pid, 'TERM', 10);
};

subtest 'a PHP-FPM site' => sub {
    my ($fpm) = glob '/usr/sbin/php-fpm*' or die "needs the package php-fpm\n";

    make_path("$dir/site/shop", "$dir/site/.well-known");
    spurt("$dir/site/$_.php", <<"END") for qw{contact order index shop/index .well-known/a};
<?php
setcookie('seen', '$_');
echo "$_ \$_SERVER[SCRIPT_NAME] \$_SERVER[PHP_SELF] \$_SERVER[REQUEST_URI] ",
     json_encode([\$_GET, \$_POST, \$_COOKIE]);
END
    spurt("$dir/outside.php", '<?php echo "outside";');
    spurt("$dir/fpm.conf", "error_log = $dir/fpm.log\n[site]\nlisten = $dir/php-fpm.sock\n"
                           . "pm = static\npm.max_children = 1\n");

    my $pid = spawn({ death => 'TERM' }, $fpm, qw/-F -R -n -y/, "$dir/fpm.conf");

    wait_for { -S "$dir/php-fpm.sock" } 60 or die slurp("$dir/fpm.log");
    configure(block($GUIDE, qr/fastcgi_pass/) =~ s{location / \{}
              {location /other { queues_auth off; queues_enqueue acme/site/forms request reply=5m; } $&}r);

    my $browser = visitor(8004, headers => { %FORM, Cookie => 'sid=1', 'X-Script' => '/order.php' });

    for (['/contact.php?a=1', 'contact'], ['/order.php?a=1', 'order'],
         ['/shop/?a=1', 'shop/index'], ['/products/7?a=1', 'index'],
         ['/.well-known/a.php?a=1', '.well-known/a'], ['/order.php/../%63ontact.php?a=1', 'contact'])
    {
        my ($uri, $script) = @$_;
        my $expected = qq(200 $script /$script.php /$script.php $uri [{"a":"1"},FORM,{"sid":"1"}]);
        my $response = $browser->post($uri, 'b=2');

        is(summary($response), $expected =~ s/FORM/{"b":"2"}/r, "POST $uri");
        is(cookie($response, 'seen'), 'seen=' . $script =~ s{/}{%2F}r, '... sets its cookie');
        is(summary($browser->get($uri)), $expected =~ s/FORM/[]/r, '... and matches the GET');

        my $url = $browser->post($uri, 'b=2', headers => { Prefer => 'respond-async' })
            ->{headers}{location};

        is(summary($browser->get($url)), summary($response), '... and its reply URL');
    }

    is($browser->post('/missing.php', '')->{status}, 404, 'a missing script');
    is($browser->post('/other', '', headers => { 'X-Script' => $_ })->{status}, 400,
       'the target rejects the script ' . ($_ // 'of a message without one'))
        for '/../outside.php', '/shop/../../outside.php', undef;

    stop($pid, 'TERM', 10);
};

$server->finish;

done_testing;
