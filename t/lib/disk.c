
/*
 * Preloaded into a test's nginx: records the calls on files in $DISK_ROOT, and
 * holds or fails those that $DISK_CONTROL/rules names.  See NgxQueues::Disk.
 */

#define _GNU_SOURCE

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>


#define HOLD  (-1)


static char  root[PATH_MAX], rules[PATH_MAX], calls[PATH_MAX];

static __thread int  was_held;      /* the last call in the root */


/* nginx clears the environment of its workers */

__attribute__((constructor)) static void
read_environment(void)
{
    const char  *directory, *control;

    directory = getenv("DISK_ROOT");
    control = getenv("DISK_CONTROL");

    if (directory == NULL || control == NULL) {
        abort();
    }

    (void) snprintf(root, sizeof(root), "%s", directory);
    (void) snprintf(rules, sizeof(rules), "%s/rules", control);
    (void) snprintf(calls, sizeof(calls), "%s/calls", control);
}


/* The path within the root ("." for the root itself), or NULL. */

static const char *
resolve(int fd, const char *name, char *path)
{
    char     link[32];
    size_t   len;
    ssize_t  n;

    n = 0;

    if (name[0] != '/') {
        (void) snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);

        n = readlink(link, path, PATH_MAX - 2);
        if (n == -1) {
            return NULL;
        }

        if (strcmp(name, ".") == 0) {
            name = "";

        } else {
            path[n++] = '/';
        }
    }

    (void) snprintf(path + n, PATH_MAX - n, "%s", name);
    len = strlen(root);

    if (len == 0 || strncmp(path, root, len) != 0) {
        return NULL;
    }

    if (path[len] == '\0') {
        return ".";
    }

    return path[len] == '/' ? path + len + 1 : NULL;
}


/* The number of the first rule "CALL PATTERN NUMBER" that matches, or 0. */

static long
find_rule(const char *call, const char *path)
{
    char  text[4096], *rest, *name, *pattern, *number;
    long  fd, n;

    fd = syscall(SYS_openat, AT_FDCWD, rules, O_RDONLY);
    n = syscall(SYS_read, fd, text, sizeof(text) - 1);
    (void) syscall(SYS_close, fd);

    text[n > 0 ? n : 0] = '\0';
    rest = text;

    while ((name = strsep(&rest, " ")) && (pattern = strsep(&rest, " "))
           && (number = strsep(&rest, "\n")))
    {
        if (strcmp(name, call) == 0 && fnmatch(pattern, path, 0) == 0) {
            return strtol(number, NULL, 10);
        }
    }

    return 0;
}


static void
record(const char *call, const char *path, long rule)
{
    int   n;
    char  line[PATH_MAX + 64];
    long  fd;

    n = snprintf(line, sizeof(line), "%d %s %s %s %s\n", getpid(),
                 syscall(SYS_gettid) == getpid() ? "main" : "thread",
                 rule == HOLD ? "held" : "passed", call, path);

    fd = syscall(SYS_openat, AT_FDCWD, calls, O_WRONLY|O_APPEND);
    (void) syscall(SYS_write, fd, line, n);
    (void) syscall(SYS_close, fd);
}


/* Returns the number of the call's rule, which is also in errno, or 0. */

static long
intercept(const char *call, int fd, const char *name)
{
    char         buffer[PATH_MAX];
    long         rule;
    const char  *path;

    path = resolve(fd, name, buffer);
    if (path == NULL) {
        return 0;
    }

    rule = find_rule(call, path);
    record(call, path, rule);

    was_held = (rule == HOLD);

    while (rule == HOLD) {
        (void) usleep(10000);
        rule = find_rule(call, path);
    }

    errno = (int) rule;

    return rule;
}


static int
open_file(int fd, const char *name, int flags, va_list args)
{
    mode_t  mode;

    mode = (flags & O_CREAT) ? va_arg(args, mode_t) : 0;

    return intercept("open", fd, name)
           ? -1 : (int) syscall(SYS_openat, fd, name, flags, mode);
}


int
open64(const char *name, int flags, ...)
{
    int      rc;
    va_list  args;

    va_start(args, flags);
    rc = open_file(AT_FDCWD, name, flags, args);
    va_end(args);

    return rc;
}


int
openat64(int fd, const char *name, int flags, ...)
{
    int      rc;
    va_list  args;

    va_start(args, flags);
    rc = open_file(fd, name, flags, args);
    va_end(args);

    return rc;
}


ssize_t
read(int fd, void *data, size_t size)
{
    return intercept("read", fd, ".") ? -1 : syscall(SYS_read, fd, data, size);
}


ssize_t
write(int fd, const void *data, size_t size)
{
    return intercept("write", fd, ".") ? -1
                                       : syscall(SYS_write, fd, data, size);
}


/* A real sync can take seconds on a busy machine, and changes no result. */

int
fsync(int fd)
{
    return intercept("fsync", fd, ".") ? -1 : 0;
}


/* Only a file that was written can report an error, and it is closed anyway. */

int
close(int fd)
{
    int   saved;
    long  rule;

    saved = errno;
    rule = (fcntl(fd, F_GETFL) & O_ACCMODE) == O_WRONLY
           ? intercept("close", fd, ".") : 0;
    errno = rule ? (int) rule : saved;

    return (syscall(SYS_close, fd) == -1 || rule) ? -1 : 0;
}


static int
is_missed(DIR *dir, const char *name)
{
    char         buffer[PATH_MAX];
    const char  *path;

    path = resolve(dirfd(dir), name, buffer);

    return path && find_rule("miss", path);
}


/* A whole listing counts as one call. */

struct dirent64 *
readdir64(DIR *dir)
{
    int                saved;
    struct dirent64   *entry;
    struct dirent64  *(*libc_readdir)(DIR *dir);

    saved = errno;
    libc_readdir = dlsym(RTLD_NEXT, "readdir64");

    if (telldir(dir) == 0 && intercept("readdir", dirfd(dir), ".")) {
        return NULL;
    }

    do {
        errno = saved;
        entry = libc_readdir(dir);
    } while (entry && was_held && is_missed(dir, entry->d_name));

    return entry;
}


int
renameat(int from_fd, const char *from, int fd, const char *name)
{
    return intercept("rename", from_fd, from)
           ? -1 : (int) syscall(SYS_renameat2, from_fd, from, fd, name, 0);
}


int
utimensat(int fd, const char *name, const struct timespec times[2], int flags)
{
    return intercept("utimens", fd, name)
           ? -1 : (int) syscall(SYS_utimensat, fd, name, times, flags);
}


int
mkdirat(int fd, const char *name, mode_t mode)
{
    return intercept("mkdir", fd, name)
           ? -1 : (int) syscall(SYS_mkdirat, fd, name, mode);
}


int
linkat(int from_fd, const char *from, int fd, const char *name, int flags)
{
    return intercept("link", fd, name)
           ? -1 : (int) syscall(SYS_linkat, from_fd, from, fd, name, flags);
}


int
unlinkat(int fd, const char *name, int flags)
{
    return intercept("unlink", fd, name)
           ? -1 : (int) syscall(SYS_unlinkat, fd, name, flags);
}


int
faccessat(int fd, const char *name, int mode, int flags)
{
    return intercept("access", fd, name)
           ? -1 : (int) syscall(SYS_faccessat, fd, name, mode);
}


/* The numbers of "free" and "inodes" are one too high, because 0 means no rule. */

int
fstatvfs64(int fd, struct statvfs64 *fs)
{
    long  space, inodes;

    if (intercept("statvfs", fd, ".")) {
        return -1;
    }

    space = find_rule("free", ".");
    inodes = find_rule("inodes", ".");

    memset(fs, 0, sizeof(*fs));

    fs->f_frsize = 1024UL * 1024;
    fs->f_blocks = find_rule("size", ".");
    fs->f_bavail = space ? space - 1 : 1024L * 1024;
    fs->f_favail = inodes ? inodes - 1 : 0;
    fs->f_files = inodes ? 1024 : 0;

    return 0;
}
