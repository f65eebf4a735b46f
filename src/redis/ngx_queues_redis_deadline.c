
#include "ngx_queues_redis_shard.h"


/* a link whose oldest command is overdue by less is not given up */
#define NGX_QUEUES_REDIS_MIN_LIMIT  1000


/* One for all shards: a call keeps its deadline when it is redirected. */

typedef struct {
    ngx_queue_t  due;           /* in the order of deadlines */
    ngx_queue_t  overdue;       /* abandoned */
    ngx_event_t  event;
    ngx_msec_t   timeout;
} ngx_queues_redis_deadline_t;


static void ngx_queues_redis_deadline_handler(ngx_event_t *ev);
static void ngx_queues_redis_deadline_expire(ngx_queues_redis_command_t *cmd);
static ngx_msec_int_t ngx_queues_redis_deadline_left(ngx_queue_t *queue,
    ngx_msec_t grace);


static ngx_queues_redis_deadline_t  ngx_queues_redis_deadline;


void
ngx_queues_redis_deadline_init(ngx_msec_t timeout)
{
    ngx_queues_redis_deadline_t  *deadline;

    deadline = &ngx_queues_redis_deadline;

    ngx_queue_init(&deadline->due);
    ngx_queue_init(&deadline->overdue);

    deadline->timeout = timeout;

    deadline->event.data = deadline;
    deadline->event.log = ngx_cycle->log;
    deadline->event.handler = ngx_queues_redis_deadline_handler;
}


void
ngx_queues_redis_deadline_exit(void)
{
    ngx_queues_net_event_cancel(&ngx_queues_redis_deadline.event);
}


void
ngx_queues_redis_deadline_add(ngx_queues_redis_command_t *cmd,
    ngx_msec_t started)
{
    ngx_queue_t                  *q;
    ngx_event_t                  *ev;
    ngx_msec_int_t                left;
    ngx_queues_redis_command_t   *other;
    ngx_queues_redis_deadline_t  *deadline;

    deadline = &ngx_queues_redis_deadline;
    ev = &deadline->event;

    cmd->timed = 1;
    cmd->deadline = started + deadline->timeout;
    cmd->since = ngx_queues_stat_now();

    ngx_queues_stat_gauge(NGX_QUEUES_STAT_COMMANDS, 1);

    for (q = ngx_queue_last(&deadline->due);
         q != ngx_queue_sentinel(&deadline->due);
         q = ngx_queue_prev(q))
    {
        other = ngx_queue_data(q, ngx_queues_redis_command_t, due);

        if ((ngx_msec_int_t) (other->deadline - cmd->deadline) <= 0) {
            break;
        }
    }

    ngx_queue_insert_after(q, &cmd->due);

    /*
     * A timer that runs for another call is early enough.  One that runs for
     * an abandoned call may not be, and ngx_add_timer() takes some hundred
     * milliseconds for no difference.
     */

    if (ev->timer_set
        && (ngx_msec_int_t) (ev->timer.key - cmd->deadline) > 0)
    {
        ngx_del_timer(ev);
    }

    if (!ev->timer_set) {
        left = ngx_queues_redis_deadline_left(&deadline->due, 0);
        ngx_add_timer(ev, (ngx_msec_t) ngx_max(left, 1));
    }

    /* somebody waits: a worker that leaves stays that long */

    ev->cancelable = 0;
}


void
ngx_queues_redis_deadline_remove(ngx_queues_redis_command_t *cmd)
{
    ngx_queues_redis_deadline_t  *deadline;

    deadline = &ngx_queues_redis_deadline;

    ngx_queue_remove(&cmd->due);

    ngx_queues_stat_gauge(NGX_QUEUES_STAT_COMMANDS, -1);

    /* the timer stays: to let it expire for nothing costs less */

    deadline->event.cancelable = ngx_queue_empty(&deadline->due);
}


static void
ngx_queues_redis_deadline_handler(ngx_event_t *ev)
{
    ngx_msec_t                    grace;
    ngx_queue_t                  *q;
    ngx_msec_int_t                left, next;
    ngx_queues_redis_command_t   *cmd;
    ngx_queues_redis_deadline_t  *deadline;

    deadline = ev->data;
    grace = ngx_max(deadline->timeout, NGX_QUEUES_REDIS_MIN_LIMIT);

    while (ngx_queues_redis_deadline_left(&deadline->due, 0) <= 0) {

        q = ngx_queue_head(&deadline->due);
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, due);

        ngx_queues_redis_deadline_expire(cmd);
    }

    if (ngx_queues_redis_deadline_left(&deadline->overdue, grace) <= 0) {
        q = ngx_queue_head(&deadline->overdue);
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, due);

        ngx_queues_redis_link_lost(cmd->calls->link, NGX_ETIMEDOUT,
                                   "a command timed out");
    }

    /* what ran here may have started calls, and with them the timer */

    ngx_queues_net_event_cancel(ev);

    next = ngx_queues_redis_deadline_left(&deadline->due, 0);
    left = ngx_queues_redis_deadline_left(&deadline->overdue, grace);

    next = ngx_min(next, left);

    if (next != NGX_MAX_INT32_VALUE) {
        ngx_add_timer(ev, (ngx_msec_t) ngx_max(next, 1));
    }

    ev->cancelable = ngx_queue_empty(&deadline->due);
}


static void
ngx_queues_redis_deadline_expire(ngx_queues_redis_command_t *cmd)
{
    if (cmd->pos == ngx_queues_redis_command_start(cmd)) {

        /* Redis has nothing of it, or has refused it, and gets no more */

        ngx_queue_remove(&cmd->queue);
        ngx_queues_redis_calls_answer(cmd, cmd->held ? cmd->held
                                                     : NGX_QUEUES_REDIS_DOWN,
                                      NULL);
        return;
    }

    /* replies come in order: it keeps its place until its own has come */

    cmd->abandoned = 1;
    cmd->calls->link->shard->failed = ngx_current_msec;

    ngx_queues_stat_add(overdue, 1);

    ngx_queue_remove(&cmd->due);
    ngx_queue_insert_tail(&ngx_queues_redis_deadline.overdue, &cmd->due);

    cmd->done(cmd->data, NGX_QUEUES_REDIS_TIMEOUT, NULL);
}


/* until the first in the queue is due */

static ngx_msec_int_t
ngx_queues_redis_deadline_left(ngx_queue_t *queue, ngx_msec_t grace)
{
    ngx_queue_t                 *q;
    ngx_queues_redis_command_t  *cmd;

    if (ngx_queue_empty(queue)) {
        return NGX_MAX_INT32_VALUE;
    }

    q = ngx_queue_head(queue);
    cmd = ngx_queue_data(q, ngx_queues_redis_command_t, due);

    return (ngx_msec_int_t) (cmd->deadline + grace - ngx_current_msec);
}
