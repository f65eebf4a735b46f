
#include "ngx_queues_push_engine.h"


static ngx_queues_push_project_t *ngx_queues_push_project_create(
    ngx_str_t *root);
static void ngx_queues_push_project_check(ngx_queues_push_project_t *p);


static ngx_rbtree_t       ngx_queues_push_roots;
static ngx_rbtree_node_t  ngx_queues_push_sentinel;
static ngx_queue_t        ngx_queues_push_projects;


void
ngx_queues_push_projects_init(void)
{
    ngx_queue_init(&ngx_queues_push_projects);
    ngx_rbtree_init(&ngx_queues_push_roots, &ngx_queues_push_sentinel,
                    ngx_str_rbtree_insert_value);
}


/* deliveries have gone before, and no call is open */

void
ngx_queues_push_projects_exit(void)
{
    ngx_queue_t                *q;
    ngx_queues_push_project_t  *p;

    while (!ngx_queue_empty(&ngx_queues_push_projects)) {
        q = ngx_queue_head(&ngx_queues_push_projects);
        p = ngx_queue_data(q, ngx_queues_push_project_t, queue);

        ngx_queues_push_project_hold(p);

        ngx_queues_push_jobs_drop(p, 0);
        ngx_queues_net_event_cancel(&p->timer);
        ngx_queue_remove(q);
        ngx_free(p);
    }
}


ngx_queues_push_project_t *
ngx_queues_push_project_find(ngx_str_t *root)
{
    return (ngx_queues_push_project_t *)
           ngx_str_rbtree_lookup(&ngx_queues_push_roots, root, 0);
}


static ngx_queues_push_project_t *
ngx_queues_push_project_create(ngx_str_t *root)
{
    ngx_queues_push_project_t  *p;

    p = ngx_calloc(sizeof(ngx_queues_push_project_t) + root->len,
                   ngx_cycle->log);
    if (p == NULL) {
        return NULL;
    }

    p->root.len = root->len;
    p->root.data = (u_char *) p + sizeof(ngx_queues_push_project_t);
    ngx_memcpy(p->root.data, root->data, root->len);

    ngx_queues_push_event(&p->timer, ngx_queues_push_sync_timer_handler, p);

    ngx_queue_init(&p->jobs);
    ngx_rbtree_init(&p->by_id, &p->sentinel, ngx_str_rbtree_insert_value);
    p->by_queue = p->by_id;

    p->node.str = p->root;
    ngx_rbtree_insert(&ngx_queues_push_roots, &p->node.node);

    ngx_queue_insert_tail(&ngx_queues_push_projects, &p->queue);
    ngx_queues_push_engine.nprojects++;

    return p;
}


void
ngx_queues_push_project_hold(ngx_queues_push_project_t *p)
{
    p->holds++;
}


void
ngx_queues_push_project_release(ngx_queues_push_project_t *p)
{
    p->holds--;

    ngx_queues_push_project_check(p);
}


/* one without anything of interest is forgotten */

static void
ngx_queues_push_project_check(ngx_queues_push_project_t *p)
{
    if (p->holds || p->ready || p->calling || p->active) {
        return;
    }

    ngx_queues_net_event_cancel(&p->timer);
    ngx_rbtree_delete(&ngx_queues_push_roots, &p->node.node);

    ngx_queues_push_engine.nprojects--;

    ngx_queue_remove(&p->queue);
    ngx_free(p);
}


ngx_int_t
ngx_queues_push_project_told(ngx_str_t *root, int64_t active)
{
    ngx_uint_t                  wanted;
    ngx_queues_push_project_t  *p;

    p = ngx_queues_push_project_find(root);

    if (p == NULL) {

        if (active == 0) {
            return NGX_OK;
        }

        p = ngx_queues_push_project_create(root);
        if (p == NULL) {
            return NGX_ERROR;
        }
    }

    wanted = p->want;

    p->active = active;
    p->noted = active;
    p->want = ngx_queues_push_member_share(root, active);
    p->tries = 0;

    /*
     * Numbers that two workers tell may come in the wrong order.  Whoever wanted
     * something there has a look, as nobody else would.
     */

    if (p->want || p->njobs || wanted || ngx_queues_push_engine.mixed) {
        ngx_queues_push_sync(p);

    } else {
        ngx_queues_push_project_check(p);
    }

    return NGX_OK;
}


void
ngx_queues_push_projects_share(void)
{
    ngx_queue_t                *q;
    ngx_uint_t                  want;
    ngx_queues_push_project_t  *p;

    for (q = ngx_queue_head(&ngx_queues_push_projects);
         q != ngx_queue_sentinel(&ngx_queues_push_projects);
         q = ngx_queue_next(q))
    {
        p = ngx_queue_data(q, ngx_queues_push_project_t, queue);

        want = ngx_queues_push_member_share(&p->root, p->active);

        if (want != p->want || want != p->njobs
            || ngx_queues_push_engine.mixed)
        {
            p->want = want;
            p->tries = 0;

            ngx_queues_push_sync(p);
        }
    }
}


/*
 * What one owns it may tell of.  What only the registry told of is forgotten,
 * as it may be of nothing; it is told again if it is there still.
 */

void
ngx_queues_push_projects_lost(void)
{
    ngx_queue_t                *q, *next;
    ngx_queues_push_project_t  *p;

    for (q = ngx_queue_head(&ngx_queues_push_projects);
         q != ngx_queue_sentinel(&ngx_queues_push_projects);
         q = next)
    {
        next = ngx_queue_next(q);

        p = ngx_queue_data(q, ngx_queues_push_project_t, queue);

        p->noted = -1;

        if (p->want || p->njobs) {
            ngx_queues_push_sync(p);
            continue;
        }

        p->active = 0;
        ngx_queues_push_project_check(p);
    }
}


void
ngx_queues_push_projects_drain(void)
{
    ngx_queue_t                *q, *next;
    ngx_queues_push_project_t  *p;

    for (q = ngx_queue_head(&ngx_queues_push_projects);
         q != ngx_queue_sentinel(&ngx_queues_push_projects);
         q = next)
    {
        next = ngx_queue_next(q);

        p = ngx_queue_data(q, ngx_queues_push_project_t, queue);

        if (p->njobs) {
            ngx_queues_push_sync(p);

            /* what was not sent others may as well send */

            ngx_queues_push_jobs_drop(p, 1);
        }
    }

    /* immediately: the worker would not stay for a posted event */

    ngx_queues_push_sync_run_handler(&ngx_queues_push_engine.sync);
}
