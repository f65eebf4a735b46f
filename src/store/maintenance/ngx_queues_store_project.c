
#include "../core/ngx_queues_store.h"
#include "ngx_queues_store_project.h"
#include "../../base/crypto/ngx_queues_base_siphash.h"


/* the most that a worker remembers; a test builds with fewer */
#ifndef NGX_QUEUES_STORE_IDLE_PROJECTS
#define NGX_QUEUES_STORE_IDLE_PROJECTS  100000
#endif


typedef struct {
    ngx_rbtree_t                   names;
    ngx_rbtree_node_t              names_sentinel;
    ngx_queues_store_project_t    *last;      /* the one asked for last */

    /* clients choose the names of projects */
    u_char                         secret[NGX_QUEUES_BASE_SIPHASH_KEY];

    ngx_rbtree_t                   timed;
    ngx_rbtree_node_t              sentinel;

    ngx_queue_t                    idle;      /* the longest idle first */
    ngx_uint_t                     nidle;
    ngx_queue_t                    ready;
    ngx_uint_t                     nready;
} ngx_queues_store_projects_t;


static void ngx_queues_store_project_forget(void);
static void ngx_queues_store_project_leave(ngx_queues_store_project_t *p);


static ngx_queues_store_projects_t  ngx_queues_store_projects;


ngx_int_t
ngx_queues_store_projects_init(void)
{
    ngx_queues_store_projects_t *t = &ngx_queues_store_projects;

    ngx_rbtree_init(&t->names, &t->names_sentinel, ngx_str_rbtree_insert_value);
    ngx_rbtree_init(&t->timed, &t->sentinel, ngx_rbtree_insert_timer_value);
    ngx_queue_init(&t->idle);
    ngx_queue_init(&t->ready);

    return ngx_queues_store_random(t->secret, sizeof(t->secret));
}


void
ngx_queues_store_projects_exit(void)
{
    ngx_queues_store_projects_t *t = &ngx_queues_store_projects;

    ngx_rbtree_node_t  *node;

    while (t->names.root != &t->names_sentinel) {
        node = t->names.root;
        ngx_rbtree_delete(&t->names, node);
        ngx_free(node);
    }

    ngx_memzero(t, sizeof(ngx_queues_store_projects_t));
}


ngx_queues_store_project_t *
ngx_queues_store_project_get(ngx_str_t *root)
{
    uint32_t                      hash;
    ngx_queues_store_project_t   *p;
    ngx_queues_store_projects_t  *t;

    t = &ngx_queues_store_projects;
    p = t->last;

    /* every request asks, and mostly for the same one */

    if (p
        && p->root.len == root->len
        && ngx_memcmp(p->root.data, root->data, root->len) == 0)
    {
        return p;
    }

    hash = (uint32_t) ngx_queues_base_siphash(t->secret, root->data, root->len);

    p = (ngx_queues_store_project_t *) ngx_str_rbtree_lookup(&t->names, root,
                                                             hash);
    if (p) {
        t->last = p;
        return p;
    }

    if (t->nidle >= NGX_QUEUES_STORE_IDLE_PROJECTS) {
        ngx_queues_store_project_forget();
    }

    p = ngx_calloc(sizeof(ngx_queues_store_project_t) + root->len,
                   ngx_cycle->log);
    if (p == NULL) {
        return NULL;
    }

    p->root = (ngx_str_t) { root->len, (u_char *) &p[1] };
    ngx_memcpy(p->root.data, root->data, root->len);

    p->name.node.key = hash;
    p->name.str = p->root;
    ngx_rbtree_insert(&t->names, &p->name.node);

    p->state = NGX_QUEUES_STORE_PROJECT_IDLE;
    ngx_queue_insert_tail(&t->idle, &p->queue);

    t->nidle++;
    t->last = p;

    return p;
}


/* one that is idle: whoever uses it next will know it again */

static void
ngx_queues_store_project_forget(void)
{
    ngx_queue_t                  *q;
    ngx_queues_store_project_t   *p;
    ngx_queues_store_projects_t  *t;

    t = &ngx_queues_store_projects;

    q = ngx_queue_head(&t->idle);
    p = ngx_queue_data(q, ngx_queues_store_project_t, queue);

    ngx_queues_store_project_leave(p);

    if (p->noting) {

        /* it stays in the registry, and whoever finds it there looks */

        ngx_queue_remove(&p->notes);
    }

    if (p->known.pending) {
        ngx_queue_remove(&p->known.queue);
    }

    if (p->standby.pending) {
        ngx_queue_remove(&p->standby.queue);
    }

    ngx_rbtree_delete(&t->names, &p->name.node);

    if (t->last == p) {
        t->last = NULL;
    }

    ngx_free(p);
}


void
ngx_queues_store_project_idle(ngx_queues_store_project_t *p)
{
    ngx_queues_store_project_leave(p);

    p->state = NGX_QUEUES_STORE_PROJECT_IDLE;
    ngx_queue_insert_tail(&ngx_queues_store_projects.idle, &p->queue);
    ngx_queues_store_projects.nidle++;
}


void
ngx_queues_store_project_timed(ngx_queues_store_project_t *p, ngx_msec_t ms)
{
    ngx_queues_store_project_leave(p);

    p->state = NGX_QUEUES_STORE_PROJECT_TIMED;
    p->node.key = ngx_current_msec + ms;
    ngx_rbtree_insert(&ngx_queues_store_projects.timed, &p->node);
}


void
ngx_queues_store_project_ready(ngx_queues_store_project_t *p)
{
    ngx_queues_store_project_leave(p);

    p->state = NGX_QUEUES_STORE_PROJECT_READY;
    ngx_queue_insert_tail(&ngx_queues_store_projects.ready, &p->queue);
    ngx_queues_store_projects.nready++;
}


static void
ngx_queues_store_project_leave(ngx_queues_store_project_t *p)
{
    switch (p->state) {

    case NGX_QUEUES_STORE_PROJECT_IDLE:
        ngx_queue_remove(&p->queue);
        ngx_queues_store_projects.nidle--;
        break;

    case NGX_QUEUES_STORE_PROJECT_TIMED:
        ngx_rbtree_delete(&ngx_queues_store_projects.timed, &p->node);
        break;

    case NGX_QUEUES_STORE_PROJECT_READY:
        ngx_queue_remove(&p->queue);
        ngx_queues_store_projects.nready--;
        break;

    case NGX_QUEUES_STORE_PROJECT_CALLING:
        break;
    }
}


ngx_queues_store_project_t *
ngx_queues_store_project_take(void)
{
    ngx_queue_t                 *q;
    ngx_queues_store_project_t  *p;

    if (ngx_queue_empty(&ngx_queues_store_projects.ready)) {
        return NULL;
    }

    q = ngx_queue_head(&ngx_queues_store_projects.ready);
    p = ngx_queue_data(q, ngx_queues_store_project_t, queue);

    ngx_queues_store_project_leave(p);

    p->state = NGX_QUEUES_STORE_PROJECT_CALLING;
    p->touched = 0;
    p->unreported |= p->used;
    p->used = 0;

    return p;
}


ngx_uint_t
ngx_queues_store_projects_ready(void)
{
    return ngx_queues_store_projects.nready;
}


void
ngx_queues_store_projects_expire(void)
{
    ngx_rbtree_node_t            *node;
    ngx_queues_store_project_t   *p;
    ngx_queues_store_projects_t  *t;

    t = &ngx_queues_store_projects;

    while (t->timed.root != &t->sentinel) {
        node = ngx_rbtree_min(t->timed.root, &t->sentinel);

        if ((ngx_msec_int_t) (node->key - ngx_current_msec) > 0) {
            return;
        }

        p = ngx_rbtree_data(node, ngx_queues_store_project_t, node);

        ngx_queues_store_project_ready(p);
    }
}


ngx_msec_t
ngx_queues_store_projects_next(void)
{
    ngx_msec_int_t                left;
    ngx_rbtree_node_t            *node;
    ngx_queues_store_projects_t  *t;

    t = &ngx_queues_store_projects;

    if (t->timed.root == &t->sentinel) {
        return NGX_TIMER_INFINITE;
    }

    node = ngx_rbtree_min(t->timed.root, &t->sentinel);
    left = (ngx_msec_int_t) (node->key - ngx_current_msec);

    return (ngx_msec_t) ngx_max(left, 0);
}
