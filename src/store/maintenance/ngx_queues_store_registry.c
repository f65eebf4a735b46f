
/*
 * The registry of projects: a sorted set in Redis, by the moment at which each
 * is to be looked after.  It is how a worker learns of what it has never been
 * asked for, and what nobody else may be left to do.
 *
 * While the shard of the registry or of the push membership is unavailable, a
 * pass maintains all known projects instead.  That finds their due work and
 * their push subscriptions.
 *
 * Worker 0 of each node runs that pass, for up to 500 projects per second, with
 * 5 s between passes.  Otherwise it polls the registry every 5 s, so abandoned
 * work runs at most 8 s late.
 *
 * The registry, ngxq:projects, has the root and the due time of each project
 * with pending work.  The field "at" of the hash ngxq:{ngxq:projects}:t is the
 * time of its last update.  Workers refill a lost registry.
 */

#include "ngx_queues_store_maintain.h"
#include "ngx_queues_store_metrics.h"
#include "../core/ngx_queues_store_call.h"
#include "../../base/crypto/ngx_queues_base_handle.h"
#include "../../conf/ngx_queues_conf.h"


#define NGX_QUEUES_STORE_PAGE          100
#define NGX_QUEUES_STORE_PAGE_BUSY     100     /* wait: no next page */

/* all in ms; what is to come until the next pass is told in this one */
#define NGX_QUEUES_STORE_AHEAD         6000
#define NGX_QUEUES_STORE_PASS          4750    /* from pass to pass */
#define NGX_QUEUES_STORE_PASS_JITTER   500
#define NGX_QUEUES_STORE_PAGE_NEXT     200     /* from page to page */
#define NGX_QUEUES_STORE_PAGE_WAIT     500
#define NGX_QUEUES_STORE_PAGE_REFUSED  30000   /* longest, of failures */


typedef struct {
    void          *unused[3];

    /* event ident must be after 3 pointers as in ngx_connection_t */
    ngx_socket_t   ident;

    ngx_event_t    timer;

    ngx_uint_t     repeat;       /* unsigned  repeat:1; */
    ngx_uint_t     sweep;        /* unsigned  sweep:1; all known projects */
    ngx_uint_t     failures;     /* in a row */

    ngx_str_t      cursor;       /* empty: a pass begins, or has ended */
    u_char         text[sizeof(NGX_QUEUES_STORE_ROOT_PREFIX "}")
                        + NGX_QUEUES_BASE_HANDLE_PROJECT_MAX];
} ngx_queues_store_registry_t;


typedef struct {
    uint64_t           ahead;    /* ms */
    uint64_t           limit;
    ngx_str_t          cursor;
} ngx_queues_store_due_args_t;


typedef struct {
    ngx_str_t          root;
    int64_t            left;     /* ms; negative: overdue */
} ngx_queues_store_due_project_t;


typedef struct {
    ngx_str_t          cursor;
    ngx_queues_list_t  projects;
} ngx_queues_store_due_t;


static const ngx_queues_function_t  ngx_queues_store_project_due_function = {
    .name = "project_due",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_due_args_t, ahead, UINT),
        ngx_queues_column(ngx_queues_store_due_args_t, limit, UINT),
        ngx_queues_column(ngx_queues_store_due_args_t, cursor, TEXT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_due_t, cursor, TEXT),
        ngx_queues_column_rows(ngx_queues_store_due_t, projects, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_due_project_t, root, TEXT),
                ngx_queues_column(ngx_queues_store_due_project_t, left, INT))))
};


static ngx_queues_store_registry_t  ngx_queues_store_registry;

static ngx_str_t  ngx_queues_store_registry_key =
    ngx_string(NGX_QUEUES_STORE_REGISTRY);


static ngx_int_t
ngx_queues_store_registry_cursor(ngx_str_t *cursor)
{
    ngx_queues_store_registry_t *reg = &ngx_queues_store_registry;

    if (cursor->len > sizeof(reg->text)) {
        ngx_log_error(NGX_LOG_ALERT, ngx_cycle->log, 0,
                      "unexpected reply from a Redis function; unless another "
                      "program changed the ngxq:* keys, report this as a bug");
        return NGX_ERROR;
    }

    reg->cursor.len = cursor->len;
    ngx_memcpy(reg->text, cursor->data, cursor->len);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_registry_sweep(ngx_queues_redis_reply_t *reply)
{
    ngx_str_t                  name, *root;
    ngx_uint_t                 i;
    ngx_queues_store_known_t  *known;

    known = ngx_queues_store_decode_raw(&ngx_queues_store_known_list_function,
                                        reply);

    if (known == NULL
        || ngx_queues_store_registry_cursor(&known->cursor) != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0, root = known->roots.elts; i < known->roots.nelts; i++, root++) {
        if (!ngx_queues_redis_blocked(root)
            && ngx_queues_store_root_name(root, &name) == NGX_OK)
        {
            ngx_queues_store_maintain_adopt(root, -NGX_QUEUES_STORE_GRACE);
            ngx_queues_store_schedules_due(root, 0);
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_registry_page(ngx_queues_redis_reply_t *reply)
{
    ngx_str_t                        name, root;
    ngx_uint_t                       i;
    ngx_queues_store_due_t          *due;
    ngx_queues_store_due_project_t  *p;

    due = ngx_queues_store_decode_raw(&ngx_queues_store_project_due_function,
                                      reply);

    if (due == NULL || ngx_queues_store_registry_cursor(&due->cursor) != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0, p = due->projects.elts; i < due->projects.nelts; i++, p++) {
        if (ngx_queues_store_root_name(&p->root, &name) == NGX_OK) {
            ngx_queues_store_maintain_adopt(&p->root, p->left);

        } else if (ngx_queues_conf_after(&p->root, NGX_QUEUES_STORE_SCHEDULED,
                                         &root)
                   && ngx_queues_store_root_name(&root, &name) == NGX_OK)
        {
            ngx_queues_store_schedules_due(&root, p->left);
        }
    }

    return NGX_OK;
}


static void
ngx_queues_store_registry_failed(const char *reason)
{
    ngx_msec_t                    ms;
    ngx_queues_store_registry_t  *reg;

    reg = &ngx_queues_store_registry;

    reg->cursor.len = 0;

    if (!ngx_queues_store_ready(&ngx_queues_store_registry_key)) {

        /* the link comes back by itself */

        ngx_add_timer(&reg->timer, NGX_QUEUES_STORE_PAGE_WAIT);
        return;
    }

    reg->failures++;

    ms = ngx_queues_store_maintain_pause(reg->failures,
                                         NGX_QUEUES_STORE_PAGE_REFUSED);

    ngx_add_timer(&reg->timer, ms);

    ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                  "could not read the maintenance schedule: %s (expiry and "
                  "dead-lettering may be late in idle projects)", reason);
}


static void
ngx_queues_store_registry_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    const char                   *reason;
    ngx_queues_store_registry_t  *reg;

    reg = &ngx_queues_store_registry;

    if (rc == NGX_QUEUES_REDIS_TIMEOUT) {

        /* it will be called once more, and no other call is made till then */

        return;
    }

    reason = NULL;

    if (rc != NGX_QUEUES_REDIS_OK) {
        reason = ngx_queues_redis_result_text(rc);

    } else if ((reg->sweep ? ngx_queues_store_registry_sweep(reply)
                           : ngx_queues_store_registry_page(reply))
               != NGX_OK)
    {
        reason = "unexpected reply";
    }

    if (reason) {
        ngx_queues_store_registry_failed(reason);
        return;
    }

    reg->failures = 0;

    if (reg->cursor.len) {
        ngx_add_timer(&reg->timer, NGX_QUEUES_STORE_PAGE_NEXT);

    } else if (reg->repeat) {
        ngx_add_timer(&reg->timer, NGX_QUEUES_STORE_PASS
                                   + ngx_random()
                                     % NGX_QUEUES_STORE_PASS_JITTER);
    }
}


static void
ngx_queues_store_registry_handler(ngx_event_t *ev)
{
    ngx_int_t                      rc;
    ngx_str_t                     *key;
    ngx_uint_t                     sweep;
    ngx_queues_store_registry_t   *reg;
    ngx_queues_store_due_args_t    due;
    ngx_queues_store_page_args_t   page;

    reg = &ngx_queues_store_registry;

    if (ngx_exiting) {
        return;
    }

    sweep = ngx_queues_redis_blocked(&ngx_queues_store_registry_key)
            || ngx_queues_store_push_on_standby();

    key = sweep ? ngx_queues_store_known_key() : &ngx_queues_store_registry_key;

    if (reg->sweep != sweep) {
        reg->sweep = sweep;
        reg->cursor.len = 0;
    }

    if (!ngx_queues_store_ready(key)
        || ngx_queues_store_projects_ready() > NGX_QUEUES_STORE_PAGE_BUSY)
    {
        ngx_add_timer(ev, NGX_QUEUES_STORE_PAGE_WAIT
                          + ngx_random() % NGX_QUEUES_STORE_PAGE_WAIT);
        return;
    }

    if (reg->sweep) {
        page.cursor = reg->cursor;
        page.limit = NGX_QUEUES_STORE_PAGE;

        rc = ngx_queues_store_invoke_raw(&ngx_queues_store_known_list_function,
                                         key, &page,
                                         ngx_queues_store_registry_done, reg);

    } else {
        due.ahead = NGX_QUEUES_STORE_AHEAD;
        due.limit = NGX_QUEUES_STORE_PAGE;
        due.cursor = reg->cursor;

        rc = ngx_queues_store_invoke_raw(&ngx_queues_store_project_due_function,
                                         key, &due,
                                         ngx_queues_store_registry_done, reg);
    }

    if (rc != NGX_OK) {
        ngx_queues_store_registry_failed("no memory");
    }
}


void
ngx_queues_store_registry_init(ngx_uint_t repeat)
{
    ngx_queues_store_registry_t  *reg;

    reg = &ngx_queues_store_registry;

    reg->ident = (ngx_socket_t) -1;
    reg->repeat = repeat;
    reg->cursor.data = reg->text;

    ngx_queues_net_event_init(&reg->timer, ngx_queues_store_registry_handler,
                              reg, ngx_cycle->log);

    /* the link is being made; nodes that start together take turns */

    ngx_add_timer(&reg->timer, 50 + ngx_random() % NGX_QUEUES_STORE_PAGE_WAIT);
}


void
ngx_queues_store_registry_exit(void)
{
    ngx_queues_net_event_cancel(&ngx_queues_store_registry.timer);
}
