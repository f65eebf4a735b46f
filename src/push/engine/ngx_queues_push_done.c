
/*
 * Deliveries of a job all messages of which were handled are settled together:
 * while one call is under way, others wait for it.  So a job that has much to
 * do makes few calls, each of which has a few deliveries and claims as many;
 * and one that has little to do waits for none.  A full call never waits: it
 * cannot grow, and on a slow disk the wait would limit the job's rate.
 */

#include "ngx_queues_push_engine.h"


#define NGX_QUEUES_PUSH_SETTLES  2      /* at once, of a job, unless full */


typedef struct {
    ngx_queues_push_job_t        *job;
    ngx_uint_t                    window;    /* after the last response */
    ngx_uint_t                    claims;
    ngx_uint_t                    n;
    ngx_queues_push_delivery_t   *deliveries[NGX_QUEUES_STORE_DONE_MAX];
} ngx_queues_push_group_t;


static void ngx_queues_push_done_gathered(ngx_event_t *ev);
static void ngx_queues_push_done_run(ngx_queues_push_job_t *job);
static void ngx_queues_push_done_start(ngx_queues_push_job_t *job);
static void ngx_queues_push_done_take(ngx_queues_push_job_t *job,
    ngx_queues_push_group_t *group);
static ngx_uint_t ngx_queues_push_done_precedes(ngx_queues_push_delivery_t *d,
    ngx_queues_push_delivery_t *other);
static ngx_int_t ngx_queues_push_done_call(ngx_queues_push_group_t *group);
static void ngx_queues_push_done_handler(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_push_done_claimed(ngx_queues_push_group_t *group,
    ngx_queues_store_result_t *result);


ngx_uint_t
ngx_queues_push_done_may(ngx_queues_push_delivery_t *d)
{
    ngx_uint_t  i;

    if (!d->success || d->undo || d->has_reply || ngx_exiting) {
        return 0;
    }

    for (i = 0; i < d->nmessages; i++) {
        if (d->messages[i].failed) {
            return 0;
        }
    }

    return 1;
}


void
ngx_queues_push_done_add(ngx_queues_push_delivery_t *d,
    ngx_queues_push_job_t *job)
{
    d->waiting = 1;
    d->claimer = job;

    ngx_queue_insert_tail(&job->handled, &d->queue);
    job->nhandled++;

    ngx_queues_push_event(&d->gather, ngx_queues_push_done_gathered, job);

    ngx_post_event(&d->gather, &ngx_posted_events);

    /* the job may use its slot again, so the lines are served after that */

    ngx_queues_net_event_cancel(&ngx_queues_push_engine.serve);
    ngx_queues_push_line_run();
}


static void
ngx_queues_push_done_gathered(ngx_event_t *ev)
{
    ngx_queues_push_done_run(ev->data);
}


void
ngx_queues_push_done_leave(ngx_queues_push_delivery_t *d)
{
    ngx_queues_net_event_cancel(&d->gather);

    ngx_queue_remove(&d->queue);
    d->claimer->nhandled--;

    d->waiting = 0;
    d->claimer = NULL;

    /* the job may have been passed over while this delivery counted as open */

    ngx_queues_push_line_run();
}


void
ngx_queues_push_done_flush(ngx_queues_push_job_t *job)
{
    while (!ngx_queue_empty(&job->handled)) {
        ngx_queues_push_done_start(job);
    }
}


static void
ngx_queues_push_done_run(ngx_queues_push_job_t *job)
{
    while (job->nhandled >= NGX_QUEUES_STORE_DONE_MAX
           || (job->settles < NGX_QUEUES_PUSH_SETTLES
               && job->nhandled > (job->settles ? job->window / 4 : 0)))
    {
        ngx_queues_push_done_start(job);
    }
}


/* Settles the first waiting deliveries, or has them retried later. */

static void
ngx_queues_push_done_start(ngx_queues_push_job_t *job)
{
    ngx_uint_t                i;
    ngx_queues_push_group_t  *group, none;

    group = ngx_alloc(sizeof(ngx_queues_push_group_t), ngx_cycle->log);
    if (group == NULL) {
        group = &none;
    }

    ngx_queues_push_done_take(job, group);

    if (group != &none && ngx_queues_push_done_call(group) == NGX_OK) {
        job->settles++;
        return;
    }

    while (group->claims) {
        group->claims--;
        ngx_queues_push_job_unclaimed(job);
    }

    for (i = 0; i < group->n; i++) {
        group->deliveries[i]->calling = 0;
        ngx_queues_push_settle_later(group->deliveries[i], "no memory");
    }

    if (group != &none) {
        ngx_free(group);
    }
}


static void
ngx_queues_push_done_take(ngx_queues_push_job_t *job,
    ngx_queues_push_group_t *group)
{
    ngx_uint_t                   i;
    ngx_queue_t                 *q;
    ngx_queues_push_delivery_t  *d, *first;

    ngx_memzero(group, sizeof(ngx_queues_push_group_t));

    group->job = job;

    q = ngx_queue_head(&job->handled);
    first = ngx_queue_data(q, ngx_queues_push_delivery_t, queue);

    while (!ngx_queue_empty(&job->handled)) {

        q = ngx_queue_head(&job->handled);
        d = ngx_queue_data(q, ngx_queues_push_delivery_t, queue);

        if (group->n == NGX_QUEUES_STORE_DONE_MAX
            || d->place.queue != first->place.queue
            || d->place.generation != first->place.generation)
        {
            break;
        }

        ngx_queues_push_done_leave(d);

        d->calling = 1;

        group->window = d->window;

        /* Redis deletes batches fastest in stream order */

        for (i = group->n++;
             i && ngx_queues_push_done_precedes(d, group->deliveries[i - 1]);
             i--)
        {
            group->deliveries[i] = group->deliveries[i - 1];
        }

        group->deliveries[i] = d;
    }

    while (group->claims < group->n && ngx_queues_push_job_follow(job)) {
        group->claims++;
    }
}


static ngx_uint_t
ngx_queues_push_done_precedes(ngx_queues_push_delivery_t *d,
    ngx_queues_push_delivery_t *other)
{
    ngx_queues_base_spot_t  *one, *two;

    one = &d->messages[0].spot;
    two = &other->messages[0].spot;

    return (one->major == two->major) ? one->minor < two->minor
                                      : one->major < two->major;
}


static ngx_int_t
ngx_queues_push_done_call(ngx_queues_push_group_t *group)
{
    ngx_uint_t                     i, k, n;
    ngx_queues_base_spot_t         spots[NGX_QUEUES_STORE_DONE_MAX
                                         * NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_push_delivery_t    *d;
    ngx_queues_store_handled_t     handled;
    ngx_queues_store_delivered_t   deliveries[NGX_QUEUES_STORE_DONE_MAX];

    ngx_queues_store_push_report_t  reports[NGX_QUEUES_STORE_DONE_MAX];

    handled.reports = (ngx_queues_list_t) { reports, 0 };

    for (n = 0, i = 0; i < group->n; i++) {
        d = group->deliveries[i];

        deliveries[i].token = d->token;
        deliveries[i].acknowledged.elts = &spots[n];
        deliveries[i].acknowledged.nelts = d->nmessages;

        for (k = 0; k < d->nmessages; k++) {
            spots[n++] = d->messages[k].spot;
        }

        if (d->report.body.len) {
            reports[handled.reports.nelts++] = d->report;
        }
    }

    d = group->deliveries[0];

    ngx_queues_push_job_claim(group->job, &handled.claim);

    handled.claim.tokens.count = group->claims;
    handled.concurrency_limit = (int64_t) group->window;
    handled.place = d->place;
    handled.messages = n;
    handled.deliveries = (ngx_queues_list_t) { deliveries, group->n };

    return ngx_queues_store_push_done(&d->project->root, &handled,
                                      ngx_queues_push_done_handler, group);
}


static void
ngx_queues_push_done_handler(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_push_group_t *group = data;

    ngx_uint_t              i;
    ngx_queues_push_job_t  *job;

    job = group->job;

    for (i = 0; i < group->n; i++) {
        ngx_queues_push_settle_end(group->deliveries[i], result);
    }

    /* the next call is under way while what this one has brought is sent */

    ngx_queues_push_job_hold(job);

    job->settles--;

    ngx_queues_push_done_run(job);
    ngx_queues_push_done_claimed(group, result);
    ngx_queues_push_done_run(job);

    ngx_queues_push_job_release(job);

    ngx_free(group);
}


static void
ngx_queues_push_done_claimed(ngx_queues_push_group_t *group,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t  i, n;

    n = group->claims;

    if (result->code == NGX_QUEUES_STORE_OK) {
        n = ((ngx_queues_list_t *) result->reply)->nelts;
    }

    for (i = n; i < group->claims; i++) {
        ngx_queues_push_job_spared(group->job);
    }

    for (i = 0; i < n; i++) {
        ngx_queues_push_job_claimed(group->job, result, i, 1);
    }
}
