package NgxQueues::Folders;

# Short ways to call redis/backlog/folders.lua and the cleanup without nginx, on top
# of NgxQueues::Functions.  start() loads the library with some more functions.

use strict;
use warnings;

use Exporter 'import';
use File::Temp 'tempdir';

use NgxQueues::CheckBacklog;
use NgxQueues::Functions;
use NgxQueues::Process 'slurp';

our @EXPORT_OK = qw($DIRECTORY open_folder record_files put_reference put_record
                    folder_names held released remove_folders pass_time version
                    receive consume redrive_by_id);
our %EXPORT_TAGS = (all => \@EXPORT_OK);

our $DIRECTORY = '0a1b2c3d';

my $MODULE = <<'END';
local Probes = ...
local Folders, Keys = require('backlog.folders'), require('queue.keys')
local MessageId = require('queue.message_id')

function Probes.probe_open(root, args)
    local name, files, room = Folders.open(Keys.load_plan(root, args[1]), args[2],
                                           tonumber(args[3]))
    return { name or '', files, room }
end

function Probes.probe_record(root, args)
    return Folders.record(Keys.load_plan(root, args[1]), args[2], args[3],
                          tonumber(args[4]), tonumber(args[5])) and 1 or 0
end

function Probes.probe_enter(root, args)
    Folders.enter(Keys.load_plan(root, args[1]), args[2], args[3])
    return 1
end

function Probes.probe_uuid(_, args)
    return MessageId.message_uuid(args[1])
end
END

my $files = 0;

sub _write {
    my ($path, $text) = @_;

    open my $file, '>', $path or die "$path: $!\n";
    print {$file} $text;
    close $file or die "$path: $!\n";

    return;
}

# Loads the library with the probes.  Each further argument is a fault to plant:
# [ file, text, replacement ].
sub load {
    my @faults = @_;
    my $copy = tempdir(CLEANUP => 1);
    my $entries = join '', map { "{ name = 'probe_$_', module = 'queue.probes', "
                                 . "flags = ALLOW_OOM },\n" }
                           qw(open record enter uuid);
    my $first = "{ name = 'maintain',";

    system('cp', '-R', NgxQueues::Functions::folder() . '/.', $copy) == 0
        or die "cannot copy the library\n";
    _write("$copy/queue/probes.lua", $MODULE);

    for ([ 'functions.lua', $first, $entries . $first ], @faults) {
        my ($file, $old, $new) = @$_;
        my $text = slurp("$copy/$file");

        $text =~ s/\Q$old/$new/ or die "$file lacks: $old\n";
        _write("$copy/$file", $text);
    }

    return $lib = $r->load_library($copy);
}

sub start {
    NgxQueues::Functions::start();
    return load();
}

sub _probe {
    my ($name, @arguments) = @_;

    return $r->call('FCALL', "${lib}_probe_$name", 1, $root, @arguments);
}

# Returns the folder, its free files and the free bytes; or '' and the cause.
sub open_folder {
    my ($queue, %options) = @_;

    return @{ _probe('open', $queue, $options{directory} // $DIRECTORY,
                     $options{max_size} // 1e12) };
}

sub record_files {
    my ($queue, $folder, $count, %options) = @_;

    return _probe('record', $queue, $options{directory} // $DIRECTORY, $folder,
                  $count, $count * 4096);
}

sub _put {
    my ($queue, $body, %options) = @_;
    my $reply = $options{group}
        ? send_fifo("q$queue", 1, $options{group}, 'd' . ++$files, $body, '')
        : send_standard("q$queue", 1, $options{delay} // 0, $body, '');

    die "send: $reply\n" if ref $reply;

    my $id = (split / /, $reply)[2];

    _probe('enter', $queue, $body, $id);

    return $id;
}

# Stores a reference to a new file, and returns its folder and the message's id.
# Options: group, delay, and copy: a queue that gets the same reference.
sub put_reference {
    my ($queue, %options) = @_;
    my ($folder) = open_folder($queue);

    record_files($queue, $folder, 1) or die "cannot record a file in '$folder'\n";

    my $reference = sprintf "\x02%s/%s/%016x:600", $DIRECTORY, $folder, ++$files;
    my $id = _put($queue, $reference, %options);

    _put($options{copy}, $reference) if $options{copy};

    return wantarray ? ($folder, $id) : $folder;
}

sub put_record {
    my ($queue, %options) = @_;

    return _put($queue, "\x01600:600:frame", %options);
}

# Receives from a queue of either kind, and returns the ids.
sub receive {
    my ($queue, $count) = @_;
    my (undef, @messages) = hot($queue, 's') =~ /:f\d:/
                            ? take_fifo($queue, $count, 30)
                            : take($queue, $count, 30);

    return map { ref eq 'HASH' ? $_->{id} : $_->[0] } @messages;
}

sub consume {
    my ($queue, $count) = @_;
    my $generation = (split /:/, hot($queue, 's'))[2];
    my @ids = receive($queue, $count) or return;

    return ack(map { ($queue, $generation, $_, token()) } @ids);
}

# Moves a message out of the queue that it was sent to under this id.
sub redrive_by_id {
    my ($queue, $id, $destination) = @_;

    return f('message_redrive', "q$queue", "q$destination", '',
             _probe('uuid', "$queue,1," . $id =~ s/:.*//r));
}

sub folder_names {
    my ($released) = @_;
    my ($folders) = NgxQueues::CheckBacklog::folders($r, $root);

    return join ' ', sort grep { !$folders->{$_}{released} == !$released }
                     keys %$folders;
}

sub held { return folder_names(0) }
sub released { return folder_names(1) }
sub version { return $r->call('HGET', key('q', $_[0]), 'v') }

# Lets seconds pass, with maintenance every 5 s.
sub pass_time {
    my ($seconds) = @_;

    for (1 .. $seconds / 5) {
        advance(5);
        tend();
    }

    return;
}

# Acts as a node that has the directory.  Returns the folders that it removed whole.
# A hash reference gets the survivors of the others.
sub remove_folders {
    my ($keep, $survivors) = @_;
    my (@removed, @done);

    while (my %batch = @{ f('folders_remove', $DIRECTORY, $keep * 1000, splice @done) }) {
        for my $folder (sort keys %batch) {
            my @files = $batch{$folder} =~ /(\w+)/g;

            push @done, $folder, $batch{$folder}, 4096 * @files;
            push @removed, $folder if $batch{$folder} eq '';
            $survivors->{$folder} = \@files if $batch{$folder} ne '';
        }
    }

    return join ' ', sort @removed;
}

1;
