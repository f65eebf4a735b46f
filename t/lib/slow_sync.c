
/*
 * Preloaded into a server: a sync of its disk only takes time.  See
 * NgxQueues::SlowSync.
 */

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>


static long
read_number(const char *path)
{
    char   text[32] = "";
    FILE  *file;

    file = fopen(path, "r");
    if (file == NULL) {
        return 0;
    }

    (void) fgets(text, sizeof(text), file);
    (void) fclose(file);

    return strtol(text, NULL, 10);
}


static void
count_sync(void)
{
    int  fd;

    fd = open("syncs", O_WRONLY|O_APPEND);
    if (fd == -1) {
        return;
    }

    if (write(fd, ".", 1) != 1) {
        abort();
    }

    (void) close(fd);
}


int
fdatasync(int fd)
{
    long  ms;

    /* Redis runs in its data directory */

    count_sync();

    ms = read_number("next_sync");

    if (ms) {
        (void) unlink("next_sync");

    } else {
        ms = read_number("every_sync");
    }

    if (ms == 0 && getenv("EVERY_SYNC")) {
        ms = read_number(getenv("EVERY_SYNC"));
    }

    return usleep(ms * 1000);
}


int
fsync(int fd)
{
    return fdatasync(fd);
}
