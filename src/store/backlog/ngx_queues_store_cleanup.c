
/*
 * A worker removes one folder at a time, so that sends and receives keep the
 * other threads.  Projects take turns after each batch.  Redis hands out a
 * folder again unless it is reported as removed, so nothing is retried here.
 */

#include "ngx_queues_store_cleanup.h"
#include "ngx_queues_store_files.h"
#include "../core/ngx_queues_store_call.h"
#include "../maintenance/ngx_queues_store_maintain.h"
#include "../maintenance/ngx_queues_store_metrics.h"
#include "../../conf/ngx_queues_conf_backlog.h"


#define NGX_QUEUES_CLEANUP_BATCH       20      /* as in folders_remove */

/* in ms */
#define NGX_QUEUES_CLEANUP_NEXT_PAGE   200
#define NGX_QUEUES_CLEANUP_RETRY_PAGE  5000


typedef struct {
    ngx_queue_t        queue;
    ngx_str_t          root;
    ngx_str_t          directory;

    /* the batch; the folders that were removed are moved to its front */
    ngx_str_t          folders[NGX_QUEUES_CLEANUP_BATCH];
    ngx_uint_t         nfolders;
    ngx_uint_t         next;
    ngx_uint_t         removed;

    u_char             names[NGX_QUEUES_CLEANUP_BATCH]
                            [NGX_QUEUES_BASE_FOLDER_MAX];
    u_char             text[];
} ngx_queues_cleanup_visit_t;


typedef struct {
    void              *unused[3];

    /* event ident must be after 3 pointers as in ngx_connection_t */
    ngx_socket_t       ident;

    ngx_queue_t        visits;     /* the first is in progress */
    ngx_uint_t         active;     /* unsigned  active:1; */

    ngx_event_t        search;     /* for projects, after the worker's start */
    ngx_str_t          cursor;
} ngx_queues_cleanup_t;


typedef struct {
    ngx_str_t          directory;
    uint64_t           keep;       /* ms */
    ngx_queues_list_t  removed;    /* ngx_str_t */
} ngx_queues_cleanup_args_t;


typedef struct {
    ngx_queues_list_t  folders;    /* ngx_str_t */
} ngx_queues_cleanup_batch_t;


static void ngx_queues_cleanup_start(void);
static void ngx_queues_cleanup_remove_next(ngx_queues_cleanup_visit_t *visit);


static const ngx_queues_column_t  ngx_queues_cleanup_folder_column[] = {
    ngx_queues_column_value(folder, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_cleanup_function = {
    .name = "folders_remove",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_cleanup_args_t, directory, TEXT),
        ngx_queues_column(ngx_queues_cleanup_args_t, keep, UINT),
        ngx_queues_column_rows(ngx_queues_cleanup_args_t, removed, ROWS,
                               ngx_queues_cleanup_folder_column)),
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_cleanup_batch_t, folders, ROWS,
                               ngx_queues_cleanup_folder_column))
};


static ngx_queues_cleanup_t  ngx_queues_cleanup;


static void
ngx_queues_cleanup_end(ngx_queues_cleanup_visit_t *visit)
{
    ngx_queue_remove(&visit->queue);
    ngx_free(visit);
}


static void
ngx_queues_cleanup_removed(void *data, ngx_queues_file_t *files, ngx_uint_t n)
{
    ngx_queues_cleanup_visit_t *visit = data;

    if (files->status == NGX_QUEUES_FILE_OK) {
        visit->folders[visit->removed++] = visit->folders[visit->next];
    }

    visit->next = files->status == NGX_QUEUES_FILE_NO_DIRECTORY
                  ? visit->nfolders : visit->next + 1;

    ngx_queues_cleanup_remove_next(visit);
}


static void
ngx_queues_cleanup_remove_next(ngx_queues_cleanup_visit_t *visit)
{
    if (visit->next < visit->nfolders
        && ngx_queues_cleanup.active
        && !ngx_exiting
        && ngx_queues_files_remove_folder(&visit->root, &visit->directory,
                                          &visit->folders[visit->next],
                                          ngx_queues_cleanup_removed, visit)
           == NGX_OK)
    {
        return;
    }

    if (visit->removed) {
        ngx_queue_remove(&visit->queue);
        ngx_queue_insert_tail(&ngx_queues_cleanup.visits, &visit->queue);

    } else {
        ngx_queues_cleanup_end(visit);
    }

    ngx_queues_cleanup_start();
}


static void
ngx_queues_cleanup_got_batch(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_cleanup_visit_t *visit = data;

    ngx_str_t                   *name;
    ngx_uint_t                   i, n;
    ngx_queues_cleanup_batch_t  *batch;

    n = 0;

    if (result->code == NGX_QUEUES_STORE_OK) {
        batch = result->reply;
        name = batch->folders.elts;

        for (i = 0; i < batch->folders.nelts; i++, name++) {

            if (n < NGX_QUEUES_CLEANUP_BATCH
                && name->len <= NGX_QUEUES_BASE_FOLDER_MAX)
            {
                ngx_memcpy(visit->names[n], name->data, name->len);
                visit->folders[n] = (ngx_str_t) { name->len, visit->names[n] };
                n++;
            }
        }

    } else {
        ngx_queues_store_background_done("remove backlog folders", result);
    }

    visit->nfolders = n;
    visit->next = 0;
    visit->removed = 0;

    ngx_queues_cleanup_remove_next(visit);
}


/* Reports the first project's removed folders, and asks for more. */

static void
ngx_queues_cleanup_start(void)
{
    ngx_queues_cleanup_args_t    args;
    ngx_queues_cleanup_visit_t  *visit;

    while (!ngx_queue_empty(&ngx_queues_cleanup.visits)) {
        visit = ngx_queue_data(ngx_queue_head(&ngx_queues_cleanup.visits),
                               ngx_queues_cleanup_visit_t, queue);

        args.directory = visit->directory;
        args.keep = ngx_queues_conf_backlog_path()->keep;
        args.removed.elts = visit->folders;
        args.removed.nelts = visit->removed;

        if (ngx_queues_cleanup.active
            && !ngx_exiting
            && ngx_queues_store_ready(&visit->root)
            && ngx_queues_store_invoke(&ngx_queues_cleanup_function,
                                       &visit->root, &args,
                                       ngx_queues_cleanup_got_batch, visit)
               == NGX_OK)
        {
            return;
        }

        ngx_queues_cleanup_end(visit);
    }
}


void
ngx_queues_cleanup_visit(const ngx_str_t *root, const ngx_str_t *directory_id)
{
    ngx_str_t                   *own;
    ngx_uint_t                   idle;
    ngx_queue_t                 *q, *visits;
    ngx_queues_cleanup_visit_t  *visit;

    own = ngx_queues_cleanup.active ? ngx_queues_files_directory_id() : NULL;

    if (own == NULL || !ngx_queues_text_equal(own, directory_id)) {
        return;
    }

    visits = &ngx_queues_cleanup.visits;

    for (q = ngx_queue_head(visits); q != visits; q = ngx_queue_next(q)) {
        visit = ngx_queue_data(q, ngx_queues_cleanup_visit_t, queue);

        if (ngx_queues_text_equal(&visit->root, root)) {
            return;
        }
    }

    visit = ngx_calloc(sizeof(*visit) + root->len + own->len, ngx_cycle->log);
    if (visit == NULL) {
        return;
    }

    visit->root = (ngx_str_t) { root->len, visit->text };
    visit->directory = (ngx_str_t) { own->len, visit->text + root->len };

    ngx_memcpy(visit->root.data, root->data, root->len);
    ngx_memcpy(visit->directory.data, own->data, own->len);

    idle = ngx_queue_empty(visits);

    ngx_queue_insert_tail(visits, &visit->queue);

    if (idle) {
        ngx_queues_cleanup_start();
    }
}


static ngx_int_t
ngx_queues_cleanup_set_cursor(const ngx_str_t *cursor)
{
    u_char  *copy;

    copy = NULL;

    if (cursor->len) {
        copy = ngx_alloc(cursor->len, ngx_cycle->log);
        if (copy == NULL) {
            return NGX_ERROR;
        }

        ngx_memcpy(copy, cursor->data, cursor->len);
    }

    ngx_free(ngx_queues_cleanup.cursor.data);
    ngx_queues_cleanup.cursor = (ngx_str_t) { cursor->len, copy };

    return NGX_OK;
}


static void
ngx_queues_cleanup_got_projects(void *data, ngx_queues_store_result_t *result)
{
    ngx_str_t                  name, *root;
    ngx_uint_t                 i;
    ngx_queues_store_known_t  *known;

    if (!ngx_queues_cleanup.active) {
        return;
    }

    known = result->reply;

    if (result->code != NGX_QUEUES_STORE_OK
        || ngx_queues_cleanup_set_cursor(&known->cursor) != NGX_OK)
    {
        ngx_queues_store_background_done("list projects for cleanup", result);
        ngx_add_timer(&ngx_queues_cleanup.search,
                      NGX_QUEUES_CLEANUP_RETRY_PAGE);
        return;
    }

    for (i = 0, root = known->roots.elts; i < known->roots.nelts; i++, root++) {
        if (ngx_queues_store_root_name(root, &name) == NGX_OK) {
            ngx_queues_store_maintain_adopt(root, -NGX_QUEUES_STORE_GRACE);
        }
    }

    if (known->cursor.len) {
        ngx_add_timer(&ngx_queues_cleanup.search, NGX_QUEUES_CLEANUP_NEXT_PAGE);
    }
}


/*
 * Older nodes know no folders, and drop such a project from the registry if no
 * newer node is running.  So all known projects are maintained once.
 */

static void
ngx_queues_cleanup_search_handler(ngx_event_t *ev)
{
    ngx_str_t                     *key;
    ngx_queues_store_page_args_t   page;

    if (ngx_exiting) {
        return;
    }

    key = ngx_queues_store_known_key();

    page.cursor = ngx_queues_cleanup.cursor;
    page.limit = NGX_QUEUES_STORE_METRICS_PROJECTS;

    if (!ngx_queues_store_ready(key)
        || ngx_queues_store_known_list(key, &page,
                                       ngx_queues_cleanup_got_projects, NULL)
           != NGX_OK)
    {
        ngx_add_timer(ev, NGX_QUEUES_CLEANUP_NEXT_PAGE);
    }
}


void
ngx_queues_cleanup_init(ngx_cycle_t *cycle)
{
    if (ngx_queues_conf_backlog_path() == NULL) {
        return;
    }

    ngx_queues_cleanup.ident = (ngx_socket_t) -1;
    ngx_queues_cleanup.active = 1;

    ngx_queue_init(&ngx_queues_cleanup.visits);

    ngx_queues_net_event_init(&ngx_queues_cleanup.search,
                              ngx_queues_cleanup_search_handler,
                              &ngx_queues_cleanup, cycle->log);

    if (ngx_worker == 0) {
        ngx_add_timer(&ngx_queues_cleanup.search, NGX_QUEUES_CLEANUP_NEXT_PAGE);
    }
}


void
ngx_queues_cleanup_exit(void)
{
    if (ngx_queues_cleanup.active) {
        ngx_queues_cleanup.active = 0;
        ngx_queues_net_event_cancel(&ngx_queues_cleanup.search);
    }
}
