
#include "ngx_queues_store_metrics.h"
#include "ngx_queues_store_maintain.h"
#include "../core/ngx_queues_store_call.h"


static const ngx_queues_column_t  ngx_queues_store_page_args[] = {
    ngx_queues_column(ngx_queues_store_page_args_t, cursor, TEXT),
    ngx_queues_column(ngx_queues_store_page_args_t, limit, UINT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_root_column[] = {
    ngx_queues_column_value(root, TEXT),
    ngx_queues_null_column
};

const ngx_queues_function_t  ngx_queues_store_known_list_function = {
    .name = "known_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_store_page_args,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_known_t, cursor, TEXT),
        ngx_queues_column_rows(ngx_queues_store_known_t, roots, ROWS,
                               ngx_queues_store_root_column))
};

static const ngx_queues_function_t  ngx_queues_store_known_forget_function = {
    .name = "known_forget",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_store_root_column,
    .reply = ngx_queues_columns(ngx_queues_column_value(forgotten, FLAG))
};

static const ngx_queues_function_t  ngx_queues_store_metrics_forget_function = {
    .name = "metrics_forget",
    .flags = NGX_QUEUES_FUNCTION_READS
};


/* after a failure, the next scrape retries */

static void
ngx_queues_store_known_forgotten(void *root, ngx_queues_store_result_t *result)
{
    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_store_background_done("unregister an empty project", result);

    } else if (*(ngx_uint_t *) result->reply) {
        (void) ngx_queues_store_invoke(
                         &ngx_queues_store_metrics_forget_function, root, NULL,
                         ngx_queues_store_background_done,
                         "delete the totals of an empty project");
    }
}


/* A project that has been empty for a while is forgotten, with its totals. */

static void
ngx_queues_store_known_forget(ngx_str_t *list, ngx_str_t *root)
{
    ngx_str_t                *copy;
    ngx_queues_store_call_t  *call;

    call = ngx_queues_store_prepare(&ngx_queues_store_known_forget_function,
                                    list, sizeof(ngx_str_t) + root->len,
                                    ngx_queues_store_known_forgotten, NULL);
    if (call == NULL) {
        return;
    }

    copy = call->context;
    copy->len = root->len;
    copy->data = (u_char *) &copy[1];
    ngx_memcpy(copy->data, root->data, root->len);

    call->data = copy;

    (void) ngx_queues_store_start(call, copy);
}


static ngx_int_t
ngx_queues_store_scrape_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_scrape_t  *page;

    static ngx_str_t  known = ngx_string(NGX_QUEUES_STORE_KNOWN);
    static ngx_str_t  standby = ngx_string(NGX_QUEUES_STORE_KNOWN_STANDBY);

    if (ngx_queues_decode_reply(call, reply, result) != NGX_OK) {
        return NGX_ERROR;
    }

    page = result->reply;

    if (page->measuring) {
        ngx_queues_store_maintain_note(&call->root);
    }

    if (!page->empty) {
        ngx_queues_store_known_scraped(&call->root);
        return NGX_OK;
    }

    ngx_queues_store_known_forget(&known, &call->root);

    if (ngx_queues_redis_sharded()) {
        ngx_queues_store_known_forget(&standby, &call->root);
    }

    return NGX_OK;
}


static const ngx_queues_column_t  ngx_queues_store_scrape_queue[] = {
    ngx_queues_column(ngx_queues_store_metrics_queue_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, kind, TEXT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, counts.visible, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, counts.in_flight, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, counts.delayed, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, counts.oldest, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, totals.sent, UINT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, totals.acknowledged,
                      UINT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, totals.expired, UINT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, totals.dead_lettered,
                      UINT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, totals.dropped, UINT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, counts.retrying, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, totals.failed_attempts,
                      UINT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, push_failing, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, paused, INT),
    ngx_queues_column(ngx_queues_store_metrics_queue_t, finished_dropped, INT),
    ngx_queues_column_struct(ngx_queues_store_metrics_queue_t, verdict,
                             ngx_queues_store_verdict_columns),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_scrape_resource[] = {
    ngx_queues_column(ngx_queues_store_resource_size_t, kind, TEXT),
    ngx_queues_column(ngx_queues_store_resource_size_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_resource_size_t, bytes, UINT),
    ngx_queues_null_column
};

const ngx_queues_function_t  ngx_queues_store_metrics_queues_function = {
    .name = "metrics_queues",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_store_page_args,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_scrape_t, cursor, TEXT),
        ngx_queues_column(ngx_queues_store_scrape_t, queue_count, UINT),
        ngx_queues_column(ngx_queues_store_scrape_t, totals.expired, UINT),
        ngx_queues_column(ngx_queues_store_scrape_t, totals.dead_lettered,
                          UINT),
        ngx_queues_column(ngx_queues_store_scrape_t, totals.dropped, UINT),
        ngx_queues_column(ngx_queues_store_scrape_t, empty, FLAG),
        ngx_queues_column(ngx_queues_store_scrape_t, bytes, INT),
        ngx_queues_column(ngx_queues_store_scrape_t, measuring, FLAG),
        ngx_queues_column_rows(ngx_queues_store_scrape_t, largest, LIST,
                               ngx_queues_store_scrape_resource),
        ngx_queues_column_rows(ngx_queues_store_scrape_t, queues, ROWS,
                               ngx_queues_store_scrape_queue)),
    .parse = ngx_queues_store_scrape_parse
};
