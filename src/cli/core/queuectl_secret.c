
#include "queuectl_secret.h"
#include "../text/queuectl_out.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>


queuectl_exit_e
queuectl_secret_open(const char *path, int *fd)
{
    *fd = open(path, O_WRONLY|O_CREAT|O_EXCL|O_CLOEXEC, 0600);

    if (*fd == -1) {
        queuectl_error("%s: %s", path, strerror(errno));
        return QUEUECTL_FAILED;
    }

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_secret_close(const char *path, int fd, const char *secret)
{
    queuectl_exit_e  rc = QUEUECTL_OK;

    if (secret == NULL) {
        unlink(path);

    } else if (dprintf(fd, "%s\n", secret) < 0 || fsync(fd) == -1) {
        queuectl_error("%s: %s", path, strerror(errno));
        rc = QUEUECTL_FAILED;
    }

    close(fd);

    return rc;
}
