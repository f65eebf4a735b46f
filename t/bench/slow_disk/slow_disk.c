
/*
 * slow_disk FILE PROGRAM [ARGUMENT...]
 *
 * Runs a program whose fsync() and fdatasync() reach no disk, and instead take
 * the milliseconds that are in FILE.  Concurrent syncs overlap.
 *
 * A seccomp filter hands the calls to a child process, because a preloaded
 * library misses the raw system calls of Go.  It needs Linux 5.19.
 */

#define _GNU_SOURCE

#include <err.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>


static const char  *delay_file;
static int          listener;


static int
intercept_syncs(void)
{
    struct sock_filter  filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog   program = { sizeof(filter) / sizeof(*filter), filter };

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1) {
        return -1;
    }

    /* as on a disk, a signal must not restart a sync */

    return (int) syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                         SECCOMP_FILTER_FLAG_NEW_LISTENER
                         | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &program);
}


static long
read_delay(void)
{
    char   text[32] = "";
    FILE  *file;

    file = fopen(delay_file, "r");
    if (file == NULL || fgets(text, sizeof(text), file) == NULL) {
        err(1, "%s", delay_file);
    }

    (void) fclose(file);

    return strtol(text, NULL, 10);
}


static void *
finish_sync(void *response)
{
    (void) usleep(read_delay() * 1000);

    /* fails if the caller was killed meanwhile */

    (void) ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, response);
    free(response);

    return NULL;
}


static void
serve_sync(void)
{
    pthread_t                   thread;
    struct seccomp_notif        call = { 0 };
    struct seccomp_notif_resp  *response;

    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == -1) {
        if (errno == EINTR || errno == ENOENT) {
            return;
        }

        err(1, "cannot receive a sync");
    }

    response = calloc(1, sizeof(*response));
    if (response == NULL) {
        err(1, "calloc");
    }

    response->id = call.id;

    if (pthread_create(&thread, NULL, finish_sync, response) != 0) {
        errx(1, "cannot create a thread");
    }

    (void) pthread_detach(thread);
}


int
main(int argc, char **argv)
{
    pid_t  child, parent;

    if (argc < 3) {
        errx(2, "usage: slow_disk FILE PROGRAM [ARGUMENT...]");
    }

    delay_file = argv[1];

    listener = intercept_syncs();
    if (listener == -1) {
        err(1, "cannot install the seccomp filter");
    }

    parent = getpid();

    child = fork();
    if (child == -1) {
        err(1, "fork");
    }

    if (child == 0) {
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);

        while (getppid() == parent) {
            serve_sync();
        }

        return 0;
    }

    (void) execvp(argv[2], argv + 2);
    err(1, "%s", argv[2]);
}
