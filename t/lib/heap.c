
/*
 * Preloaded into a soak's nginx: at most once a second, each worker appends the
 * bytes that it has allocated to HEAP_DIR/PID.  Its resident size would hide a
 * leak, because glibc keeps the memory of an earlier peak for reuse.
 */

#define _GNU_SOURCE

#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>


static char  dir[PATH_MAX / 2];


/* nginx clears the environment of its workers */

__attribute__((constructor)) static void
remember_dir(void)
{
    const char  *value;

    value = getenv("HEAP_DIR");

    (void) snprintf(dir, sizeof(dir), "%s", value ? value : ".");
}


static void
write_allocated_bytes(void)
{
    char              path[PATH_MAX];
    FILE             *file;
    struct mallinfo2  info;

    info = mallinfo2();

    (void) snprintf(path, sizeof(path), "%s/%d", dir, (int) getpid());

    file = fopen(path, "a");

    if (file != NULL) {
        (void) fprintf(file, "%zu\n", info.uordblks + info.hblkhd);
        (void) fclose(file);
    }
}


int
epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    static time_t  written;

    if (time(NULL) != written) {
        written = time(NULL);
        write_allocated_bytes();
    }

    return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
