
/* Timers and posted events that belong to no connection. */

#ifndef _NGX_QUEUES_NET_EVENT_H_INCLUDED_
#define _NGX_QUEUES_NET_EVENT_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_event.h>


/* The event's timer does not keep a worker from exiting.  data may be NULL. */

static ngx_inline void
ngx_queues_net_event_init(ngx_event_t *ev, ngx_event_handler_pt handler,
    void *data, ngx_log_t *log)
{
    /* nginx's debug log prints the descriptor of a timer's data */

    static ngx_connection_t  no_socket = { .fd = (ngx_socket_t) -1 };

    ev->handler = handler;
    ev->data = data ? data : &no_socket;
    ev->log = log;
    ev->cancelable = 1;
}


static ngx_inline void
ngx_queues_net_event_cancel(ngx_event_t *ev)
{
    if (ev->timer_set) {
        ngx_del_timer(ev);
    }

    if (ev->posted) {
        ngx_delete_posted_event(ev);
    }
}


#endif /* _NGX_QUEUES_NET_EVENT_H_INCLUDED_ */
