package NgxQueues::ManagedProxy;

# Imitates the proxy of Redis Software, which Redis Cloud and Azure Managed Redis run. It rejects
# ROLE. Its INFO has no maxmemory, and lists a placeholder instead of each replica.
#
#     my $proxy = NgxQueues::ManagedProxy->new($redis);     tls => NgxQueues::Tls's files
#     $proxy->address;
#     $proxy->reject('WAIT');      these commands too; without arguments, only ROLE again
#     $proxy->show_only('save');   rejects every CONFIG GET but that of this one name
#     $proxy->hold('WAIT-');       replies with this text wait until hold() without an argument

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use IO::Socket::SSL;
use List::Util 'any';

use NgxQueues::Helper;
use NgxQueues::Process 'free_port';

sub new {
    my ($class, $redis, %options) = @_;

    my $port = free_port();

    return bless { port => $port,
                   helper => NgxQueues::Helper->start($class, { %options, port => $port, to => $redis->port }) }, $class;
}

sub address { my ($self) = @_; return "127.0.0.1:$self->{port}" }
sub reject { my ($self, @commands) = @_; return $self->{helper}->call(reject => @commands) }
sub show_only { my ($self, $name) = @_; return $self->{helper}->call(show_only => $name) }
sub hold { my ($self, $text) = @_; return $self->{helper}->call(hold => $text) }

# Removes the complete lines and strings from the buffer, and returns them with each string edited.

sub take_edited {
    my ($buffer, $edit) = @_;

    my $edited = '';

    while (my ($line) = $$buffer =~ /\A(.*\n)/) {
        my ($size) = $line =~ /\A\$(\d+)/;
        my $length = length($line) + (defined $size ? $size + 2 : 0);

        last if length $$buffer < $length;

        my $item = substr $$buffer, 0, $length, '';

        if (defined $size) {
            my $text = $edit->(substr $item, length $line, $size);

            $item = '$' . length($text) . "\r\n$text\r\n";
        }

        $edited .= $item;
    }

    return $edited;
}

sub edit_reply {
    my ($text) = @_;

    return $text if $text !~ /\A# /;

    return $text =~ s/^maxmemory:.*\n//mr =~ s/^slave\d+:\K.*(?=\r)/ip=0.0.0.0,port=0,state=online,offset=0,lag=0/mgr;
}

sub run {
    my ($config, $accept_control) = @_;

    local $SIG{PIPE} = 'IGNORE';

    my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$config->{port}", Listen => 64, ReuseAddr => 1)
        or die "listen: $!\n";
    my $control = $accept_control->();
    my $select = IO::Select->new($listener, $control->{fh});
    my (%ends, @rejected, $held_text, $shown);

    # Redis itself rejects the renamed command, so the replies keep their order.

    my $edit_command = sub { my ($word) = @_; return (any { $word eq $_ } 'ROLE', @rejected) ? "$word-" : $word };

    my $accept = sub {
        my $client = $listener->accept or return;
        my $server = IO::Socket::INET->new("127.0.0.1:$config->{to}") or return;

        if (my $tls = $config->{tls}) {
            IO::Socket::SSL->start_SSL($client, SSL_server => 1, SSL_cert_file => $tls->{certificate},
                                       SSL_key_file => $tls->{key}) or return;
        }

        $ends{$client} = { peer => $server, buffer => '', edit => $edit_command };
        $ends{$server} = { peer => $client, buffer => '', edit => \&edit_reply };
        $select->add($client, $server);
    };

    my $pass_on = sub {
        my ($end) = @_;

        return if $held_text && index($end->{buffer}, $held_text) >= 0;

        $end->{buffer} =~ s/\*(?!3\s+\$6\s+CONFIG\s+\$3\s+GET\s+\$\d+\s+\Q$shown\E\r)\d+\s+\$6\s+\KCONFIG/DENIED/gx if $shown;

        return print { $end->{peer} } take_edited(\$end->{buffer}, $end->{edit});
    };

    my $command = sub {
        my ($name, @arguments) = @_;

        @rejected = @arguments if $name eq 'reject';
        ($held_text) = @arguments if $name eq 'hold';
        ($shown) = @arguments if $name eq 'show_only';
        $pass_on->($_) for values %ends;

        return 1;
    };

    my $relay = sub {
        my ($socket) = @_;
        my $end = $ends{$socket} or return;

        return $pass_on->($end) if sysread $socket, $end->{buffer}, 65_536, length $end->{buffer};

        $select->remove($socket, $end->{peer});
        delete @ends{ $socket, $end->{peer} };
        close $_ for $socket, $end->{peer};
    };

    while (my @ready = $select->can_read) {
        for my $socket (@ready) {
            $socket == $control->{fh} ? $control->serve($command)
            : $socket == $listener ? $accept->()
            : $relay->($socket);
        }
    }

    return;
}

1;
