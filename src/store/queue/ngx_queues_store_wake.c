
/* Passes a wake-up notification on to another worker. */

#include "ngx_queues_store_queue_call.h"
#include "../../net/ngx_queues_net_event.h"


/* ms; in the end, the other long polls have found the message by themselves */
#define NGX_QUEUES_STORE_WAKE_RETRY     100
#define NGX_QUEUES_STORE_WAKE_PATIENCE  20000


typedef struct {
    ngx_event_t  retry;
    ngx_msec_t   started;
    uint64_t     queue;
    ngx_str_t    root;
} ngx_queues_store_wake_t;


/* not FUNCTION_READS: maintenance must follow up on the new notification */

static const ngx_queues_function_t  ngx_queues_store_wake_next_function = {
    .name = "wake_next",
    .args = ngx_queues_columns(ngx_queues_column_value(queue, SHORT_ID))
};


static void
ngx_queues_store_wake_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_wake_t *wake = data;

    if (ngx_queues_store_is_outage(result) && !ngx_exiting && !ngx_terminate
        && ngx_current_msec - wake->started < NGX_QUEUES_STORE_WAKE_PATIENCE)
    {
        ngx_add_timer(&wake->retry, NGX_QUEUES_STORE_WAKE_RETRY);
        return;
    }

    ngx_queues_store_background_done("pass on a wake-up notification", result);

    ngx_free(wake);
}


static void
ngx_queues_store_wake_handler(ngx_event_t *ev)
{
    ngx_queues_store_wake_t *wake = ev->data;

    if (ngx_queues_store_invoke(&ngx_queues_store_wake_next_function,
                                &wake->root, &wake->queue,
                                ngx_queues_store_wake_done, wake)
        != NGX_OK)
    {
        ngx_free(wake);
    }
}


void
ngx_queues_store_wake_next(ngx_str_t *root, ngx_str_t *queue)
{
    uint64_t                  id;
    ngx_queues_store_wake_t  *wake;

    if (ngx_queues_base_short_parse(queue, &id) != NGX_OK) {
        return;
    }

    wake = ngx_calloc(sizeof(ngx_queues_store_wake_t) + root->len,
                      ngx_cycle->log);
    if (wake == NULL) {
        return;
    }

    wake->started = ngx_current_msec;
    wake->queue = id;
    wake->root.len = root->len;
    wake->root.data = (u_char *) &wake[1];

    ngx_memcpy(wake->root.data, root->data, root->len);

    ngx_queues_net_event_init(&wake->retry, ngx_queues_store_wake_handler, wake,
                              ngx_cycle->log);

    ngx_queues_store_wake_handler(&wake->retry);
}
