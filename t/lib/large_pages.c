
/*
 * With LD_PRELOAD: the largest memory pages of an arm64 kernel.  nginx needs
 * eight pages for each zone of a printed configuration.
 */

#include <unistd.h>


int
getpagesize(void)
{
    return 64 * 1024;
}
