package NgxQueues::FailingFunctions;

# Replaces the function library in a Redis with one in which some functions
# return an error. Each call replaces the previous list.
#
#     fail_functions($server->redis, queue_update => 'QUEUES CONFLICT x');
#     fail_functions($server->redis);           # all work again

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process ();
use NgxQueues::Redis;

our @EXPORT_OK = qw/fail_functions/;

my ($library, $text);

sub fail_functions {
    my ($redis, %errors) = @_;

    ($library, $text) = NgxQueues::Redis::library("$NgxQueues::Process::top/redis")
        if !$text;

    my $table = join ', ', map { "${library}_$_ = '$errors{$_}'" } keys %errors;
    my ($shebang, $body) = split /\n/, $text, 2;

    $body =~ s/redis[.]register_function(?=[({])/register_failing/g
        or die "the library registers no function\n";

    my $reply = $redis->command(qw/FUNCTION LOAD REPLACE/, <<"END");
$shebang
local function register_failing(spec)
    local message = ({ $table })[spec.function_name]

    if message then
        spec.callback = function() return redis.error_reply(message) end
    end

    redis.register_function(spec)
end
$body
END

    die "FUNCTION LOAD: $reply\n" if $reply ne $library;

    return;
}

1;
