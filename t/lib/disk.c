
/*
 * Preloaded into a test's nginx: records the calls on files in $DISK_ROOT, and
 * holds or fails those that $DISK_CONTROL/rules names.  See NgxQueues::Disk.
 */

#define _GNU_SOURCE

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
    (void) close((int) fd);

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
    (void) close((int) fd);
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


/*
 * The rule's number is the free space in MiB (default: 1 TiB).  That of the rule
 * "inodes" is how many of 1,024 are free (default: no limit).
 */

int
fstatvfs64(int fd, struct statvfs64 *fs)
{
    long  rule;

    rule = intercept("statvfs", fd, ".");

    memset(fs, 0, sizeof(*fs));

    fs->f_frsize = 1024UL * 1024;
    fs->f_bavail = rule ? rule : 1024L * 1024;
    fs->f_favail = find_rule("inodes", ".");
    fs->f_files = fs->f_favail ? 1024 : 0;

    return 0;
}
