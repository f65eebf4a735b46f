#!/usr/bin/perl

# The recipe for dependencies in docs/jobs/ordering.md.

use strict;
use warnings;

use JSON::PP 'encode_json';
use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Packages qw/script_ok %PYTHON_ENV/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Schedules 'stopped_clock';
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_env';

my ($home, $clock) = (temp_dir(), stopped_clock(time));
my $server = NgxQueues::Server->new(redis => { clock => $clock });
my %drain = (node => q{node -e 'import("./flow.mjs").then((flow) => flow.worker.drain())'},
             python => python_env() . " -c 'import flow; flow.worker.drain()'");

spurt("$home/" . (split ' ', $_->{text})[1], $_->{text})
    for grep { $_->{text} =~ /\A\S+ flow\./ } blocks('docs/jobs/ordering.md');
mkdir "$home/node_modules";
symlink "$NgxQueues::Process::top/src/clients/node", "$home/node_modules/ngx-queues";

sub job { return { attributes => { 'job.name' => shift }, body => encode_json({@_}) } }

for my $language (sort keys %drain) {
    local %ENV = (%ENV, %PYTHON_ENV, QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
                  QUEUES_PROJECT => "o/$language");

    is(script_ok("$language: the queue is created", $home, $drain{$language}), '', 'empty');

    my ($books, $dead) = map { NgxQueues::Queue->existing($server, "o/$language", $_) } qw/books books-dead/;
    my ($part) = $books->send(job(render => page => 9));
    my @running = $books->receive;

    $books->send(job(bind => ids => [$part]), job(book => pages => [ 1, 2 ]));
    is(script_ok('a flow runs', $home, $drain{$language}), "Rendered 1\nRendered 2\nBound\n", 'while another one waits');

    $books->dead_letter('no', @running);
    $clock->advance(5);
    like(script_ok('a part fails', $home, "! $drain{$language}"), qr/job $part is deadLettered/, 'and so does the last step');

    $dead->post('/redrive', {});
    is(script_ok('a redrive', $home, $drain{$language}), "Rendered 9\nBound\n", 'runs both');
}

$server->finish;

done_testing;
