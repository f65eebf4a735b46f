
#include "ngx_queues_net_event.h"
#include "ngx_queues_net_buffer.h"


static void ngx_queues_net_buffer_wake(void);


static size_t       ngx_queues_net_buffer_used;

static ngx_queue_t  ngx_queues_net_buffer_waiters = {
    &ngx_queues_net_buffer_waiters, &ngx_queues_net_buffer_waiters
};


void
ngx_queues_net_buffer_add(size_t size)
{
    ngx_queues_net_buffer_used += size;
}


void
ngx_queues_net_buffer_release(size_t size)
{
    ngx_queues_net_buffer_used -= size;

    ngx_queues_net_buffer_wake();
}


ngx_int_t
ngx_queues_net_buffer_add_transfer(size_t size, size_t limit)
{
    if (ngx_queues_net_buffer_used + size > limit / 2) {
        return NGX_DECLINED;
    }

    ngx_queues_net_buffer_used += size;

    return NGX_OK;
}


ngx_uint_t
ngx_queues_net_buffer_available(size_t limit)
{
    return ngx_queues_net_buffer_used < limit
           && ngx_queue_empty(&ngx_queues_net_buffer_waiters);
}


void
ngx_queues_net_buffer_wait(ngx_queues_net_buffer_waiter_t *waiter,
    ngx_msec_t timeout)
{
    ngx_queue_insert_tail(&ngx_queues_net_buffer_waiters, &waiter->queue);
    ngx_add_timer(&waiter->event, timeout);
}


void
ngx_queues_net_buffer_leave(ngx_queues_net_buffer_waiter_t *waiter)
{
    ngx_queue_remove(&waiter->queue);
    ngx_queues_net_event_cancel(&waiter->event);

    ngx_queues_net_buffer_wake();
}


static void
ngx_queues_net_buffer_wake(void)
{
    ngx_queue_t                     *head;
    ngx_queues_net_buffer_waiter_t  *waiter;

    if (ngx_queue_empty(&ngx_queues_net_buffer_waiters)) {
        return;
    }

    head = ngx_queue_head(&ngx_queues_net_buffer_waiters);
    waiter = ngx_queue_data(head, ngx_queues_net_buffer_waiter_t, queue);

    if (ngx_queues_net_buffer_used < waiter->limit) {
        ngx_post_event(&waiter->event, &ngx_posted_events);
    }
}
