#!/usr/bin/perl

# nginx -t warns about configurations that load but cannot work, and not about
# their correct neighbors.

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

# Expects one warning for each text, and no other.

sub warns {
    my ($name, $setup, @texts) = @_;

    spurt("$dir/keys", $setup->{keys} // "$hash app * *\n");
    spurt("$dir/sqs", $setup->{sqs} // "ID s3cret app * *\n");

    $server->configure(locations => $setup->{locations} // '',
        http => "queues_sqs_credentials $dir/sqs;" . ($setup->{http} // $queue));

    my ($loads, $output) = $server->test_configuration;
    my @warnings = $output =~ /\[warn\] (.*)/g;

    ok($loads && @warnings == @texts && $output !~ /s3cret/
       && !grep({ index($warnings[$_], $texts[$_]) < 0 } 0 .. $#texts), $name)
        or diag($output);

    return;
}

sub target { return "location /app { queues_push_target app o/p/*; $_[0] }" }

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

warns('a memory limit without a unit',
      { http => "$queue queues_project_limit o/p memory=256;" },
      '"queues_project_limit o/p" allows only 256 bytes');
warns('more declared queues than the limit',
      { http => join ' ', 'queues_project_limit o/* queues=1;',
                map { "queues_queue o/$_;" } qw(p/a p/b p/c fits/a) },
      'declares more queues than "queues_project_limit o/* queues=1" allows');

warns("a target with '$_'", { locations => target($_) }, 'has no handler')
    for '', 'internal; proxy_http_version 1.1;';
warns("a target with '$_'", { locations => target($_) }, 'its own location')
    for 'queues_enqueue o/p/inbox;', 'queues_health;';
warns("a target with '$_'", { locations => target($_) })
    for 'return 204;', 'rewrite ^ /other last;', 'try_files /none @app;',
        "if (\$host) { $proxy }", 'fastcgi_pass 127.0.0.1:1;';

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
    warns("$name: CR", { $name => "# keys\r$key\r" }, 'a CR alone', 'has no keys');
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
