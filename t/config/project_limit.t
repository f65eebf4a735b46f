# queues_project_limit: invalid directives, and which pattern applies.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

my @invalid = (
    ['o/p', 'invalid number of arguments in "queues_project_limit"'],
    (map { ["$_ queues=1", "invalid pattern \"$_\""] }
     qw(a* /p o/ o/p/q o/p.q), 'o/' . 'p' x 65),
    (map { ["o/p $_", "invalid \"$_\""] }
     qw(memory=0 memory=1t memory=-1 queues=0 queues=1k)),
    ['o/p memory=', 'empty parameter "memory="'],
    ['o/p logs=12', 'unknown parameter "logs="'],
    ['o/p 1m', 'unknown parameter "1m"'],
    ['o/p memory=1m memory=2m', 'duplicate parameter "memory="'],
    ['o/p queues=1 queues=2', 'duplicate parameter "queues="'],
    ['o/p queues=1 off', 'has both a limit and "off": remove one'],
    ['o/p off queues=1', 'has both a limit and "off": remove one'],
    ['* queues=1; queues_project_limit o/p off; queues_project_limit */* off',
     'duplicate "queues_project_limit */*"'],
);

# project => the number of queues that it may have, of three

my %allowed = ('x/y' => 1, 'o/other' => 2, 'o/p' => 1, 'o/p2' => 3);

our (@requests, @statuses);

for my $project (sort keys %allowed) {
    my $path = $project =~ s{(.*)/}{/v1/organizations/$1/projects/}r;

    push @requests, map { qq(POST $path/queues\n{"name":"q$_"}) } 1 .. 3;
    push @statuses, map { $_ <= $allowed{$project} ? 201 : 429 } 1 .. 3;
}

plan tests => 2 * @invalid + @statuses;

my @blocks = map {
    "\n=== $_->[0]\n--- http_config\nqueues_project_limit $_->[0];\n"
    . "\$TEST_NGINX_QUEUES\n--- request\nGET /\n--- must_die\n"
    . "--- error_log\n$_->[1]\n"
} @invalid;

{
    local $/ = undef;
    Test::Base::spec_string(join '', @blocks, <DATA>);
}

run_tests();

__DATA__

=== the most specific pattern applies, whatever the order
--- http_config
queues_project_limit *    queues=1 memory=8g;
queues_project_limit o/p* off;
queues_project_limit o/p  queues=1;
queues_project_limit o/*  queues=2;
$TEST_NGINX_QUEUES
--- request eval
\@::requests
--- error_code eval
\@::statuses
