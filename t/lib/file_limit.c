
/*
 * Preloaded into a test's nginx: it sees a high limit on open files, which only
 * a privileged process could really set.
 */

#define _GNU_SOURCE

#include <stddef.h>
#include <sys/resource.h>


int
getrlimit64(__rlimit_resource_t resource, struct rlimit64 *limit)
{
    if (prlimit64(0, resource, NULL, limit) != 0) {
        return -1;
    }

    if (resource == RLIMIT_NOFILE) {
        limit->rlim_cur = 65536;
    }

    return 0;
}
