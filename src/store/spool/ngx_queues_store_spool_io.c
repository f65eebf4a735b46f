
#include "ngx_queues_store_spool_io.h"


/* or a tenth of a smaller disk */
#define NGX_QUEUES_SPOOL_MIN_FREE  ((off_t) 1024 * 1024 * 1024)

/* seconds since a file's modification time */
#define NGX_QUEUES_SPOOL_KEEP      10
#define NGX_QUEUES_SPOOL_STALE     60

/* files in a listing, which bounds its memory */
#define NGX_QUEUES_SPOOL_LISTED    ((ngx_uint_t) 16384)
#define NGX_QUEUES_SPOOL_GROWTH    1024


char *
ngx_queues_spool_path(u_char *buf, u_char *folder,
    ngx_queues_spool_place_e place)
{
    ngx_sprintf(buf, "%s%s%s%Z", place == NGX_QUEUES_SPOOL_KEPT ? "." : "",
                folder, place == NGX_QUEUES_SPOOL_REJECTED ? "/rejected" : "");

    return (char *) buf;
}


const char *
ngx_queues_spool_error(u_char *buf, ngx_err_t err)
{
    switch (err) {

    case NGX_QUEUES_SPOOL_AT_MIN_FREE:
        return "the disk has reached min_free";

    case NGX_QUEUES_SPOOL_FEW_INODES:
        return "the disk has too few free inodes";

    case NGX_QUEUES_SPOOL_AT_MAX_SIZE:
        return "the folder has reached max_size";

    case NGX_QUEUES_SPOOL_TIMED_OUT:
        return "the disk did not respond in time";

    case NGX_QUEUES_SPOOL_NESTED:
        return "it contains a directory of its own name, which is not "
               "replayed; copy that one's folders up, and remove it";

    default:
        *ngx_strerror(err, buf, NGX_QUEUES_SPOOL_ERROR_MAX - 1) = '\0';
        return (char *) buf;
    }
}


ngx_fd_t
ngx_queues_spool_open_directory(void)
{
    return open((char *) ngx_queues_spool->path.data,
                NGX_QUEUES_FILES_DIRECTORY);
}


ngx_fd_t
ngx_queues_spool_open(u_char *folder, ngx_queues_spool_place_e place)
{
    u_char    path[NGX_QUEUES_SPOOL_PATH_MAX];
    ngx_fd_t  directory, fd;

    directory = ngx_queues_spool_open_directory();
    if (directory == -1) {
        return -1;
    }

    fd = openat(directory, ngx_queues_spool_path(path, folder, place),
                NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);

    ngx_queues_files_close(directory);

    return fd;
}


ngx_err_t
ngx_queues_spool_check_space(ngx_fd_t directory)
{
    off_t min_free = ngx_queues_spool->min_free;

    ngx_queues_files_space_t  space;

    if (ngx_queues_files_space(directory, &space) != NGX_OK) {
        return ngx_errno;
    }

    if (min_free < 0) {
        min_free = ngx_min(space.size / 10, NGX_QUEUES_SPOOL_MIN_FREE);
    }

    if (space.free < min_free) {
        return NGX_QUEUES_SPOOL_AT_MIN_FREE;
    }

    /* some file systems report no sizes */

    if ((space.size && space.free == 0) || space.inodes == 0) {
        return NGX_ENOSPC;
    }

    return (min_free && space.lacks_inodes) ? NGX_QUEUES_SPOOL_FEW_INODES : 0;
}


static ngx_fd_t
ngx_queues_spool_open_for_write(ngx_fd_t directory,
    ngx_queues_spool_write_t *write)
{
    u_char    kept[NGX_QUEUES_SPOOL_PATH_MAX];
    ngx_fd_t  fd;

    if (write->is_folder_synced) {
        fd = openat(directory, (char *) write->folder,
                    NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);

        if (fd != -1 || ngx_errno != NGX_ENOENT) {
            return fd;
        }
    }

    /* on a full disk, the replay could not create it, and so not free space */

    (void) mkdirat(directory, ngx_queues_spool_path(kept, write->folder,
                                                    NGX_QUEUES_SPOOL_KEPT),
                   0700);

    return ngx_queues_files_make_folder(directory, (char *) write->folder);
}


/* A file gets its name only once it is complete and synced. */

static ngx_err_t
ngx_queues_spool_publish(ngx_fd_t folder, ngx_queues_spool_write_t *write,
    ngx_str_t *content)
{
    char       *name;
    u_char      temp[sizeof(".") + NGX_QUEUES_SPOOL_NAME_LEN] = ".";
    ngx_err_t   err;

    name = ngx_queues_spool_name_print(temp + 1, &write->file);

    /* after a stray file with the highest name, no listing would see this one */

    if (write->file.sequence > NGX_QUEUES_SPOOL_SEQUENCE_MAX) {
        return EOVERFLOW;
    }

    if (ngx_queues_files_create(folder, temp, content) != NGX_OK) {
        return ngx_errno;
    }

    ngx_set_errno(NGX_ECANCELED);

    if (write->is_abandoned
        || renameat(folder, (char *) temp, folder, name) == -1)
    {
        err = ngx_errno;
        (void) unlinkat(folder, (char *) temp, 0);
        return err;
    }

    err = ngx_queues_files_sync_entries(folder) != NGX_OK
          ? ngx_errno : write->is_abandoned ? NGX_ECANCELED : 0;

    /* the sender gets an error, so a replay would double its retry */

    if (err) {
        (void) unlinkat(folder, name, 0);
    }

    return err;
}


static ngx_err_t
ngx_queues_spool_write_content(ngx_fd_t directory,
    ngx_queues_spool_write_t *write, ngx_str_t *content)
{
    ngx_fd_t   folder;
    ngx_err_t  err;

    err = ngx_queues_spool_check_space(directory);
    if (err) {
        return err;
    }

    folder = ngx_queues_spool_open_for_write(directory, write);
    if (folder == -1) {
        return ngx_errno;
    }

    err = ngx_queues_spool_publish(folder, write, content);
    ngx_queues_files_close(folder);

    return err;
}


ngx_err_t
ngx_queues_spool_write(ngx_queues_spool_write_t *write)
{
    ngx_fd_t   directory;
    ngx_err_t  err;
    ngx_str_t  content;

    directory = ngx_queues_spool_open_directory();
    if (directory == -1) {
        return ngx_errno;
    }

    if (!write->is_folder_synced) {
        ngx_queues_files_sync_parent(directory);
    }

    content.len = write->file.size;
    content.data = malloc(content.len);

    err = (content.data
           && ngx_queues_spool_encrypt(ngx_queues_spool->qmcf->push.seal_keys[0],
                                       &write->text, content.data)
              == NGX_OK)
          ? ngx_queues_spool_write_content(directory, write, &content)
          : NGX_ENOMEM;

    free(content.data);
    ngx_queues_files_close(directory);

    return err;
}


/* A time in the future counts as an age too: the clock has gone back. */

static ngx_uint_t
ngx_queues_spool_is_younger(ngx_fd_t place, const char *name, time_t seconds)
{
    struct timeval   now;
    ngx_file_info_t  info;

    ngx_gettimeofday(&now);

    return fstatat(place, name, &info, AT_SYMLINK_NOFOLLOW) == 0
           && ngx_abs(now.tv_sec - ngx_file_mtime(&info)) <= seconds;
}


ngx_uint_t
ngx_queues_spool_is_recent(ngx_fd_t place, const ngx_queues_spool_file_t *file)
{
    u_char  name[NGX_QUEUES_SPOOL_NAME_LEN + 1];

    return ngx_queues_spool_is_younger(place,
                                       ngx_queues_spool_name_print(name, file),
                                       NGX_QUEUES_SPOOL_KEEP);
}


/*
 * A temporary file must be old by its name and by the file system's clock.  If
 * its writer still runs after all, that write fails.
 */

static ngx_uint_t
ngx_queues_spool_is_stale(ngx_fd_t place, const char *name,
    ngx_queues_spool_file_t *file, ngx_queues_spool_listing_t *listing)
{
    int64_t age = (int64_t) (listing->horizon - file->sequence) / 1000000;

    return ngx_abs(age) > NGX_QUEUES_SPOOL_STALE
           && !ngx_queues_spool_is_younger(place, name, NGX_QUEUES_SPOOL_STALE);
}


static void
ngx_queues_spool_keep_first(ngx_queues_spool_listing_t *listing)
{
    if (listing->n) {
        ngx_qsort(listing->files, listing->n, sizeof(ngx_queues_spool_file_t),
                  ngx_queues_spool_compare);
    }

    if (listing->n > NGX_QUEUES_SPOOL_LISTED) {
        listing->n = NGX_QUEUES_SPOOL_LISTED;
        listing->has_more = 1;
    }
}


static ngx_int_t
ngx_queues_spool_list_file(ngx_queues_spool_listing_t *listing,
    ngx_queues_spool_file_t *file)
{
    ngx_queues_spool_file_t  *files;

    listing->newest = ngx_max(listing->newest, file->sequence);

    /* readdir() can miss a new file and see a later one, which would overtake */

    if (file->sequence > listing->horizon) {
        listing->has_more = 1;
        return NGX_OK;
    }

    ngx_queues_spool_tally_add(&listing->tally, file, 1);

    if (listing->stuck.n
        && ngx_queues_spool_compare(file, &listing->stuck.last) <= 0)
    {
        listing->nstuck++;
        return NGX_OK;
    }

    if (listing->n == 2 * NGX_QUEUES_SPOOL_LISTED) {
        ngx_queues_spool_keep_first(listing);
    }

    if (listing->n % NGX_QUEUES_SPOOL_GROWTH == 0) {
        files = realloc(listing->files,
                        (listing->n + NGX_QUEUES_SPOOL_GROWTH) * sizeof(*files));
        if (files == NULL) {
            return NGX_ERROR;
        }

        listing->files = files;
    }

    listing->files[listing->n++] = *file;

    return NGX_OK;
}


ngx_err_t
ngx_queues_spool_list(u_char *folder, ngx_queues_spool_place_e place,
    ngx_queues_spool_listing_t *listing)
{
    DIR                      *dir;
    char                     *name;
    ngx_err_t                 err;
    struct dirent            *entry;
    ngx_queues_spool_file_t   file;

    dir = ngx_queues_files_entries(ngx_queues_spool_open(folder, place));
    if (dir == NULL) {
        return ngx_errno == NGX_ENOENT ? 0 : ngx_errno;
    }

    if (faccessat(dirfd(dir), ".", W_OK, 0) == -1) {
        listing->unwritable = ngx_errno;
    }

    for (ngx_set_errno(0); (entry = readdir(dir)); ngx_set_errno(0)) {
        name = entry->d_name;

        if (ngx_queues_spool_name_parse(name + (*name == '.'), &file) != NGX_OK)
        {
            continue;
        }

        if (*name == '.') {
            if (ngx_queues_spool_is_stale(dirfd(dir), name, &file, listing)) {
                (void) unlinkat(dirfd(dir), name, 0);
            }

        } else if (place == NGX_QUEUES_SPOOL_REJECTED) {
            ngx_queues_spool_tally_add(&listing->tally, &file, 1);

        } else if (ngx_queues_spool_list_file(listing, &file) != NGX_OK) {
            break;
        }
    }

    err = ngx_errno;
    (void) closedir(dir);

    ngx_queues_spool_keep_first(listing);

    return err;
}


ngx_err_t
ngx_queues_spool_read(ngx_fd_t place, const ngx_queues_spool_file_t *file,
    ngx_pool_t *pool, ngx_queues_spool_record_t *record, const char **reason)
{
    ngx_queues_conf_push_t *secrets = &ngx_queues_spool->qmcf->push;

    u_char       name[NGX_QUEUES_SPOOL_NAME_LEN + 1];
    ngx_fd_t     fd;
    ngx_err_t    err;
    ngx_int_t    rc;
    ngx_str_t    content;
    const char  *problem;

    *reason = NULL;

    fd = openat(place, ngx_queues_spool_name_print(name, file),
                NGX_QUEUES_FILES_INPUT|O_NOFOLLOW);
    if (fd == -1) {
        return ngx_errno;
    }

    rc = ngx_queues_files_load(fd, ngx_min(file->size, NGX_QUEUES_SPOOL_FILE_MAX),
                               &content);
    err = ngx_errno;
    problem = "the file is damaged";

    ngx_queues_files_close(fd);

    if (rc == NGX_OK) {
        rc = ngx_queues_spool_decode(pool, secrets->seal_keys,
                                     secrets->nseal_keys, &content, record,
                                     &problem);
        err = NGX_ENOMEM;
    }

    free(content.data);

    if (rc == NGX_DECLINED) {
        *reason = problem;
        return EBADMSG;
    }

    return rc == NGX_OK ? 0 : err;
}


static char *
ngx_queues_spool_file_path(u_char *buf, u_char *folder,
    ngx_queues_spool_place_e place, const ngx_queues_spool_file_t *file)
{
    u_char  *p;

    p = buf + ngx_strlen(ngx_queues_spool_path(buf, folder, place));
    *p++ = '/';

    (void) ngx_queues_spool_name_print(p, file);

    return (char *) buf;
}


/* It needs no sync: a file that returns after a power failure has its ticket. */

ngx_err_t
ngx_queues_spool_move(ngx_fd_t directory, u_char *folder,
    const ngx_queues_spool_file_t *file, ngx_queues_spool_place_e from,
    ngx_queues_spool_place_e to)
{
    char            *source, *target;
    u_char           paths[3][NGX_QUEUES_SPOOL_PATH_MAX
                              + NGX_QUEUES_SPOOL_NAME_LEN + 1];
    struct timeval   now;
    struct timespec  times[2];

    source = ngx_queues_spool_file_path(paths[0], folder, from, file);

    if (to == NGX_QUEUES_SPOOL_DELETED) {
        return unlinkat(directory, source, 0) == -1 ? ngx_errno : 0;
    }

    if (to == NGX_QUEUES_SPOOL_KEPT) {

        /* by this node's clock, which a file server may not share */

        ngx_gettimeofday(&now);
        times[0] = times[1] = (struct timespec) { .tv_sec = now.tv_sec };

        if (utimensat(directory, source, times, AT_SYMLINK_NOFOLLOW) == -1) {
            return ngx_errno;
        }
    }

    target = ngx_queues_spool_file_path(paths[1], folder, to, file);

    if (renameat(directory, source, directory, target) == 0) {
        return 0;
    }

    if (ngx_errno != NGX_ENOENT) {
        return ngx_errno;
    }

    /* an operator may have copied only one of FOLDER and .FOLDER */

    if ((mkdirat(directory, (char *) folder, 0700) == -1
         && ngx_errno != NGX_EEXIST)
        || (mkdirat(directory, ngx_queues_spool_path(paths[2], folder, to), 0700)
            == -1
            && ngx_errno != NGX_EEXIST))
    {
        return ngx_errno;
    }

    return renameat(directory, source, directory, target) == -1 ? ngx_errno : 0;
}
