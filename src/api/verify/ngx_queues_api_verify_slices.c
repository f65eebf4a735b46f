
/*
 * Verifies large bodies without blocking the worker.  Each iteration of the
 * event loop hashes one slice of one request, and the requests take turns.
 *
 * It continues if the client disconnects, because the fallback location may
 * still pass the request on, as with proxy_ignore_client_abort.
 */

#include "ngx_queues_api_verify_parts.h"
#include "../../base/crypto/ngx_queues_base_sliced.h"
#include "../../net/ngx_queues_net_event.h"


/* with smaller slices, uploads would pile up on a busy worker */
#define NGX_QUEUES_API_SLICE_SIZE    (512 * 1024)

#define NGX_QUEUES_API_SLICES_TIMER  60000      /* ms */


typedef struct {
    ngx_queue_t                 queue;
    ngx_queues_api_t           *api;
    ngx_queues_api_verdict_pt   done;
    ngx_queues_http_cursor_t    cursor;
    ngx_queues_base_sliced_t    hash;
} ngx_queues_api_slices_t;


static void ngx_queues_api_slices_schedule(void);
static void ngx_queues_api_slices_handler(ngx_event_t *ev);
static ngx_int_t ngx_queues_api_slices_hash_next(ngx_queues_api_slices_t *s);


static ngx_event_t  ngx_queues_api_slices_event;

static ngx_queue_t  ngx_queues_api_slices_waiting = {
    &ngx_queues_api_slices_waiting, &ngx_queues_api_slices_waiting
};


ngx_int_t
ngx_queues_api_slices_start(ngx_queues_api_t *api,
    ngx_queues_base_signed_t *request, ngx_queues_api_verdict_pt done)
{
    ngx_queues_base_signer_t *signer = &api->verifier->signature->signer;

    ngx_queues_api_slices_t  *s;

    s = ngx_pcalloc(api->op->pool, sizeof(ngx_queues_api_slices_t));
    if (s == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_sliced_open(&s->hash, signer, request) != NGX_OK) {
        ngx_queues_base_sliced_close(&s->hash);
        return NGX_ERROR;
    }

    s->api = api;
    s->done = done;
    s->cursor.link = api->op->request->request_body->bufs;

    ngx_queues_http_op_hold(api->op);
    ngx_queue_insert_tail(&ngx_queues_api_slices_waiting, &s->queue);
    ngx_queues_api_slices_schedule();

    return NGX_OK;
}


static void
ngx_queues_api_slices_schedule(void)
{
    ngx_event_t *ev = &ngx_queues_api_slices_event;

    if (ngx_queue_empty(&ngx_queues_api_slices_waiting)) {
        ngx_queues_net_event_cancel(ev);
        return;
    }

    ev->handler = ngx_queues_api_slices_handler;
    ev->data = ev;                      /* nginx's debug log reads it */
    ev->log = ngx_cycle->log;

    ngx_post_event(ev, &ngx_posted_next_events);

    /* only a timer keeps an exiting worker alive */

    ngx_add_timer(ev, NGX_QUEUES_API_SLICES_TIMER);
}


static void
ngx_queues_api_slices_handler(ngx_event_t *ev)
{
    ngx_int_t                 rc;
    ngx_queues_http_op_t     *op;
    ngx_queues_api_slices_t  *s;

    s = ngx_queue_data(ngx_queue_head(&ngx_queues_api_slices_waiting),
                       ngx_queues_api_slices_t, queue);
    op = s->api->op;

    ngx_queue_remove(&s->queue);

    rc = op->request ? ngx_queues_api_slices_hash_next(s) : NGX_ABORT;

    if (rc == NGX_AGAIN) {
        ngx_queue_insert_tail(&ngx_queues_api_slices_waiting, &s->queue);

    } else {
        if (rc != NGX_ABORT) {
            s->done(s->api, &s->hash.request,
                    rc == NGX_OK ? ngx_queues_base_sliced_verdict(&s->hash)
                                 : NGX_QUEUES_BASE_UNCHECKED);
        }

        ngx_queues_base_sliced_close(&s->hash);
        ngx_queues_http_op_release(op);
    }

    ngx_queues_api_slices_schedule();
}


/* NGX_AGAIN if the body has more slices */

static ngx_int_t
ngx_queues_api_slices_hash_next(ngx_queues_api_slices_t *s)
{
    ssize_t  n;

    static u_char  slice[NGX_QUEUES_API_SLICE_SIZE];

    n = ngx_queues_http_body_slice(s->api->op->request, &s->cursor, slice,
                                   sizeof(slice));

    if (n == NGX_ERROR
        || ngx_queues_base_sliced_add(&s->hash, &(ngx_str_t) { n, slice })
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return s->cursor.link ? NGX_AGAIN : NGX_OK;
}
