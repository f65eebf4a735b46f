#!/usr/bin/perl

# nginx -t rejects configurations that are open or lose events, and warns about those
# that cannot work. It does neither for their correct neighbors.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { start => 0 }, start => 0);
my $dir = $server->dir;
my $proxy = 'proxy_pass http://127.0.0.1:1;';
my $hash = 'a' x 64;
my $queue = 'queues_queue o/p/inbox;';

# Expects one message of this level for each text, and no other.

sub logs {
    my ($level, $name, $setup, @texts) = @_;

    spurt("$dir/keys", $setup->{keys} // "$hash app * *\n");
    spurt("$dir/sqs", $setup->{sqs} // "ID s3cret app * *\n");

    $server->configure(locations => $setup->{locations} // '',
        http => "queues_sqs_credentials $dir/sqs;" . ($setup->{http} // $queue));

    my ($loads, $output) = $server->test_configuration;
    my @messages = $output =~ /\[$level\] (.*)/g;

    ok(($loads xor $level eq 'emerg') && @messages == @texts && $output !~ /s3cret/
       && !grep({ index($messages[$_], $texts[$_]) < 0 } 0 .. $#texts), $name)
        or diag($output);

    return;
}

sub warns { my (@case) = @_; return logs(warn => @case) }
sub rejects { my (@case) = @_; return logs(emerg => @case) }

sub target { return "location /app { internal; queues_push_target app o/p/*; $_[0] }" }

my $pushed = 'queues_queue o/p/inbox push=app;';
my $off = '"queues_push_target app" cannot deliver: push is off';

warns('push=', { http => $pushed, locations => target($proxy) });
warns('push= with push off',
      { http => "$pushed queues_push off;", locations => target($proxy) },
      $off, 'does not deliver "queues_queue o/p/inbox push=app"');
warns('a target with push off',
      { http => "$queue queues_push off;", locations => target($proxy) }, $off);
warns('push off alone', { http => "$queue queues_push off;" });
warns('a target alone', { http => '', locations => target($proxy) },
      'the module starts only with');
warns('push on alone', { http => 'queues_push on;' }, '"queues_push on" has no effect');
warns("'$_' alone", { http => $_ }) for 'queues_push off;', 'resolver 127.0.0.1;';

warns('a memory limit without a unit',
      { http => "$queue queues_project_limit o/p memory=256;" },
      '"queues_project_limit o/p" allows only 256 bytes');
warns('more declared queues than the limit',
      { http => join ' ', 'queues_project_limit o/* queues=1;',
                map { "queues_queue o/$_;" } qw(p/a p/b p/c fits/a) },
      'declares more queues than "queues_project_limit o/* queues=1" allows');

warns("a target with '$_'", { locations => target($_) }, 'has no handler')
    for '', 'proxy_http_version 1.1;';
warns("a target with '$_'", { locations => target($_) }, 'its own location')
    for 'queues_enqueue o/p/inbox;', 'queues_health;';
warns("a target with '$_'", { locations => target($_) })
    for 'return 204;', 'rewrite ^ /other last;', 'try_files /none @app;',
        "if (\$host) { $proxy }", 'fastcgi_pass 127.0.0.1:1;';

my $target = "queues_push_target app o/p/*; $proxy";

rejects("a public target at '$_'", { locations => "location $_ { $target }" },
        'location "/app" of "queues_push_target app" is not internal')
    for '/app', '= /app';
warns('a named target', { locations => "location \@app { $target }" });
warns('a target within an internal location',
      { locations => "location /a { internal; location /a/b { $target } }" });

my $no_push = "$queue queues_push off;";
my @apis = ('queues_api', 'queues_pubsub_api o', 'queues_queen_api o/p',
            'queues_sqs_api o/p', 'queues_metrics');
my $nested = 'if ($args) { set $a 1; } limit_except GET { allow all; }';
my $inherits = 'in location "/a" inherits "queues_auth off"';

for my $api (@apis) {
    my ($directive) = split / /, $api;

    rejects("$directive in an open server",
            { http => $no_push, locations => "queues_auth off; location /a { $api; $nested }" },
            qq{"$directive" $inherits});
}

rejects('an API in an open "http" block', { http => "$no_push queues_auth off;",
        locations => 'location /a { queues_api; }' }, $inherits);
rejects('an API in an open location', { http => $no_push,
        locations => 'location / { queues_auth off; location /a { queues_api; } }' }, $inherits);
warns("'$_' in an open server",
      { http => $no_push, locations => "queues_auth off; location /a { $_; $nested }" })
    for 'queues_api; queues_auth off', 'queues_api; queues_auth on', 'queues_health',
        'queues_enqueue o/p/inbox';

sub enqueue { return { locations => "location / { queues_enqueue o/other/inbox $_[0]; }" } }

rejects("deduplication_id=$_->[0]", enqueue("deduplication_id=$_->[0]"),
        qq{discarded as duplicates: use a variable, as in "deduplication_id=\$$_->[1]"})
    for [qw/X-GitHub-Delivery http_x_github_delivery/], [qw/http_x-id http_x_id/],
        [qw/arg_id arg_id/], [qw/1 http_idempotency_key/], [qw/a.b-c http_idempotency_key/];
rejects("a hyphen in $_", enqueue($_ . '$http_X-GitHub-Delivery'),
        '"$http_X" followed by constant text: write "$http_x_github_delivery", or "${http_X}"')
    for qw/deduplication_id= group_id= delay= body= attribute=id:/;
rejects('a hyphen in a header value, which may be secret',
        enqueue('set_header=X-Token:$http_user-s3cret'), 'write "$http_user_..."');
rejects("a hyphen in \$$_", enqueue("body=\$host:\$$_-\$host"), 'write "$' . tr/-/_/r . '"')
    for qw/http_sha-256 upstream_http_x-user sent_http_x-id/;
rejects("a hyphen in \$${_}_", enqueue("deduplication_id=\$${_}_event-id"),
        qq{with "map", or write "\${${_}_event}"}) for qw/arg cookie/;
rejects('a hyphen in the group of a gate', { http => 'queues_gate o/p/g;',
        locations => "location / { queues_wait o/p/g group_id=\$http_x-tenant; $proxy }" },
        '"$http_x-tenant" in "group_id=" of "queues_wait"');
warns('intended hyphens and constants',
      enqueue('group_id=a-b deduplication_id=${http_a}-b-$http_c-$host-d-$http_e-'));

warns('a misspelled queue', { locations => 'location / { queues_enqueue o/p/inbx; }' },
      '"queues_enqueue o/p/inbx" names none of');
warns("enqueue to $_", { locations => "location / { queues_enqueue $_; }" })
    for 'o/p/inbox', 'o/other/inbx';

warns('a handler in an "if" block', { locations =>
      "location / { queues_enqueue o/p/inbox; if (\$args) { $proxy } }" });
warns('a fallback for rate limits', { locations =>
      'location / { queues_enqueue o/p/inbox; error_page 429 503 = @a; }' },
      '"error_page 429 @a" has no effect');
warns('other error pages', { locations => 'error_page 401 = @a;'
      . 'location /a { queues_enqueue o/p/inbox; }'
      . 'location /b { queues_enqueue o/p/inbox; error_page 401 /login; }' });

my @permissions = qw/queues.message.send admin queues.messages pubsub.*.read/;
my @resources = qw{acme acme/shop acme/shop/ /acme/* acme//* acme.shop.*
                   "acme/shop/*" arn:aws:sqs:*};

warns('permissions', { keys => "$hash app queues.get," . join(',', @permissions) . " *\n" },
      map { qq{line 1 of "queues_api_keys $dir/keys": "$_" matches no permission} }
          @permissions);
warns('resources', { keys => "# a\n$hash app * " . join(',', '*', @resources) },
      map { qq{line 2 of "queues_api_keys $dir/keys": "$_" matches no resource} }
          @resources);
warns('patterns that match', { keys => "$hash app *.send,queen.*,q*s.get "
      . 'acme*,acme/*,*/shop/*,*-dead,acme/sh*,a/b/c,a/b/c/d,a/example.com:b/*' });
warns('metrics of one project', { keys => "$hash app queues.metrics.read acme/*" },
      'grant it on the resource *');
warns("metrics on $_", { keys => "$hash app queues.metrics.read $_" }) for '*', '*/*';
warns('an SQS key', { sqs => 'ID s3cret app pubsub.* acme/shop' },
      'no permission of the SQS API', 'matches no resource');

warns("SQS key $_", { sqs => "$_ app * *" }, 'the quotes around')
    for 'ID "s3cret"', "ID 's3cret'", '"ID" s3cret';
warns('a quote within a secret', { sqs => 'ID "s3cret app * *' });

for my $file (['keys', "$hash app * *"], ['sqs', 'ID s3cret app * *']) {
    my ($name, $key) = @$file;

    warns("$name: empty", { $name => '' }, "$dir/$name has no keys");
    warns("$name: one CR", { $name => "$key\n# more\r$key\n" }, 'a CR alone');
    warns("$name: CRLF", { $name => "# keys\r\n$key\r\n" });
}

sub permissions {
    my %found = map { $_ => 1 }
        map { slurp($_) =~ /"((?:queues|queen|pubsub)\.(?!googleapis)[\w.]+)"/g } @_;

    return [sort keys %found];
}

is_deeply(permissions('src/auth/ngx_queues_auth_lint.c'),
          permissions(glob 'src/api/*/*.[ch]'), 'the check knows every permission');

done_testing;
