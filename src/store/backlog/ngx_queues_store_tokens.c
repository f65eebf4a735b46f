
/* Writes and lists token files, in a thread. */

#include "ngx_queues_store_tokens.h"
#include "ngx_queues_store_files_io.h"
#include "ngx_queues_store_survey_io.h"


/* a fixed length, so that a renewal needs no free space and no truncation */
#define NGX_QUEUES_TOKEN_DIGITS  20

#define NGX_QUEUES_TOKEN_OPEN    (O_NONBLOCK|O_NOFOLLOW|O_CLOEXEC)


ngx_uint_t
ngx_queues_token_is_name(const u_char *name)
{
    return strspn((char *) name, "0123456789abcdef") == NGX_QUEUES_TOKEN_LEN
           && name[NGX_QUEUES_TOKEN_LEN] == '\0';
}


/* A file that is gone, or has no stamp yet, has the stamp 0. */

static ngx_int_t
ngx_queues_token_read(ngx_fd_t folder, ngx_queues_token_t *token)
{
    char      text[NGX_QUEUES_TOKEN_DIGITS + 1];
    ssize_t   n;
    ngx_fd_t  fd;

    token->stamp = 0;

    fd = openat(folder, (char *) token->name, O_RDONLY|NGX_QUEUES_TOKEN_OPEN);
    if (fd == -1) {
        return (ngx_errno == NGX_ENOENT || ngx_errno == ESTALE) ? NGX_OK
                                                                : NGX_ERROR;
    }

    n = read(fd, text, NGX_QUEUES_TOKEN_DIGITS);
    ngx_queues_files_close(fd);

    if (n == NGX_QUEUES_TOKEN_DIGITS) {
        text[n] = '\0';
        token->stamp = strtoull(text, NULL, 10);
    }

    return n == -1 ? NGX_ERROR : NGX_OK;
}


/*
 * A stale file stays as it is, as evidence.  Nor may a write that has hung bring
 * back a retired one, which would look like another deployment's.
 */

static ngx_int_t
ngx_queues_token_write(ngx_fd_t folder, const ngx_queues_token_t *token,
    uint64_t previous)
{
    u_char              line[NGX_QUEUES_TOKEN_DIGITS + 1];
    ngx_fd_t            fd;
    ngx_queues_token_t  found;

    found = *token;

    if (ngx_queues_token_read(folder, &found) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_token_is_stale(found.stamp, previous)) {
        return NGX_OK;
    }

    fd = openat(folder, (char *) token->name,
                O_WRONLY|NGX_QUEUES_TOKEN_OPEN|(previous ? 0 : O_CREAT), 0600);
    if (fd == -1) {
        return NGX_ERROR;
    }

    ngx_sprintf(line, "%020uL\n", token->stamp);

    if (ngx_queues_files_write_all(fd, line, sizeof(line)) != NGX_OK
        || fsync(fd) == -1)
    {
        ngx_queues_files_close(fd);
        return NGX_ERROR;
    }

    return close(fd) == 0 ? NGX_OK : NGX_ERROR;
}


static ngx_fd_t
ngx_queues_tokens_open(ngx_fd_t directory)
{
    return openat(directory, NGX_QUEUES_TOKENS_FOLDER,
                  NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);
}


ngx_uint_t
ngx_queues_token_is_present(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t            folder;
    ngx_int_t           rc;
    ngx_queues_token_t  token;

    folder = ngx_queues_tokens_open(directory);
    if (folder == -1) {
        return 0;
    }

    ngx_sprintf(token.name, "%016xL%Z", task->token);

    rc = ngx_queues_token_read(folder, &token);
    ngx_queues_files_close(folder);

    return rc == NGX_OK && !ngx_queues_token_is_stale(token.stamp, task->stamp);
}


void
ngx_queues_tokens_renew(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_tokens_renewal_t *renewal = ngx_queues_files_state(task);

    ngx_fd_t    folder;
    ngx_uint_t  i;

    folder = ngx_queues_tokens_open(directory);

    if (folder == -1 && ngx_errno == NGX_ENOENT
        && (mkdirat(directory, NGX_QUEUES_TOKENS_FOLDER, 0700) == 0
            || ngx_errno == NGX_EEXIST))
    {
        folder = ngx_queues_tokens_open(directory);
    }

    if (folder == -1) {
        (void) ngx_queues_files_io_error(task);
        return;
    }

    /* Redis names a retired token again for as long as its file exists */

    for (i = 0; i < renewal->nretired; i++) {
        (void) unlinkat(folder, (char *) renewal->retired[i].name, 0);
    }

    if (ngx_queues_token_write(folder, &renewal->own, renewal->previous) != NGX_OK
        || (renewal->previous == 0
            && (ngx_queues_files_sync_entries(folder) != NGX_OK
                || ngx_queues_files_sync_entries(directory) != NGX_OK)))
    {
        (void) ngx_queues_files_io_error(task);
    }

    ngx_queues_files_close(folder);
}


static ngx_int_t
ngx_queues_tokens_read_all(DIR *dir, ngx_queues_tokens_listing_t *listing)
{
    struct dirent       *entry;
    ngx_queues_token_t  *token;

    while (listing->n < NGX_QUEUES_TOKENS_LISTED) {
        ngx_set_errno(0);

        entry = readdir(dir);
        if (entry == NULL) {
            return ngx_errno ? NGX_ERROR : NGX_OK;
        }

        if (!ngx_queues_token_is_name((u_char *) entry->d_name)) {
            continue;
        }

        token = &listing->tokens[listing->n++];
        ngx_memcpy(token->name, entry->d_name, sizeof(token->name));

        if (ngx_queues_token_read(dirfd(dir), token) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


void
ngx_queues_tokens_list(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    DIR       *dir;
    ngx_fd_t   folder;

    folder = ngx_queues_tokens_open(directory);

    if (folder == -1) {
        if (ngx_errno != NGX_ENOENT) {
            (void) ngx_queues_files_io_error(task);
        }

        return;
    }

    dir = ngx_queues_files_entries(folder);

    if (dir == NULL) {
        (void) ngx_queues_files_io_error(task);
        return;
    }

    if (ngx_queues_tokens_read_all(dir, ngx_queues_files_state(task)) != NGX_OK)
    {
        (void) ngx_queues_files_io_error(task);
    }

    (void) closedir(dir);
}


void
ngx_queues_tokens_survey(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_tokens_listing_t *listing = ngx_queues_files_state(task);

    ngx_queues_tokens_list(task, directory);

    listing->is_empty = ngx_queues_survey_is_empty(task, directory);
}
