package Soak::Plant;

# Copies the module, with the fault that SOAK_PLANT names. A fault is replacements
# in the embedded Lua code, which are padded with spaces.
#
#     my ($variable, $copy) = copy_module($dir, { name => { old => 'new' } });
#     local $ENV{$variable} = $copy;
#
# The copy also keeps a concurrent make from replacing the module.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process qw/slurp spurt/;

our @EXPORT_OK = 'copy_module';

sub copy_module {
    my ($dir, $plants) = @_;

    my $plant = $ENV{SOAK_PLANT};
    my $variable = $ENV{TEST_NGINX_BINARY} && !$ENV{NGX_QUEUES_MODULE}
                   ? 'TEST_NGINX_BINARY' : 'NGX_QUEUES_MODULE';
    my $binary = slurp($ENV{$variable}
                       || "$NgxQueues::Process::top/build/ngx_queues_module.so");
    my $replacements = $plant ? $plants->{$plant} : {}
        or die qq{SOAK_PLANT is "$plant"; use }
               . join(' or ', map { qq{"$_"} } sort keys %$plants) . "\n";

    while (my ($old, $new) = each %$replacements) {
        ($binary =~ s/\Q$old\E/pack 'A' . length $old, $new/ge) == 1
            or die qq{the module must contain "$old" once\n};
    }

    spurt("$dir/module", $binary, oct 755);

    return $variable => "$dir/module";
}

1;
