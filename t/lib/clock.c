
/*
 * Preloaded into a test's server: one of its clocks follows the file
 * $CLOCK_OFFSET_FILE, which holds a clock_file_t.
 */

#define _GNU_SOURCE

#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>


#define NANOSECONDS  1000000000LL


typedef struct {
    int64_t  offset;            /* microseconds */
    int64_t  stopped_at;        /* Unix seconds; 0: the machine's clock */
    int64_t  is_monotonic;      /* 0: it is the wall clock */
} clock_file_t;


static volatile clock_file_t  *file;

static int  (*libc_gettime)(clockid_t id, struct timespec *now);


__attribute__((constructor)) static void
map_file(void)
{
    void        *mapped;
    const char  *path;

    path = getenv("CLOCK_OFFSET_FILE");
    if (path == NULL) {
        abort();
    }

    mapped = mmap(NULL, sizeof(clock_file_t), PROT_READ, MAP_SHARED,
                  open(path, O_RDONLY), 0);
    if (mapped == MAP_FAILED) {
        abort();
    }

    file = mapped;
    libc_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}


int
clock_gettime(clockid_t id, struct timespec *now)
{
    int64_t  nanoseconds;

    /* Redis's allocator calls this at startup, when dlsym() would deadlock */

    if (libc_gettime == NULL) {
        return (int) syscall(SYS_clock_gettime, id, now);
    }

    if (libc_gettime(id, now) != 0) {
        return -1;
    }

    if (file->is_monotonic
        ? id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE
        : id == CLOCK_REALTIME)
    {
        nanoseconds = file->stopped_at
                      ? file->stopped_at * NANOSECONDS
                      : now->tv_sec * NANOSECONDS + now->tv_nsec;

        nanoseconds += file->offset * 1000;

        now->tv_sec = nanoseconds / NANOSECONDS;
        now->tv_nsec = nanoseconds % NANOSECONDS;
    }

    return 0;
}


int
gettimeofday(struct timeval *now, void *zone)
{
    struct timespec  precise;

    if (clock_gettime(CLOCK_REALTIME, &precise) != 0) {
        return -1;
    }

    now->tv_sec = precise.tv_sec;
    now->tv_usec = precise.tv_nsec / 1000;

    return 0;
}
