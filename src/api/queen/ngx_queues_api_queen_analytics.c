
/* The stored messages per minute, hour or day. */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_PERIOD      86400000   /* the default, in ms */
#define NGX_QUEUES_API_QUEEN_POINTS_MAX  50000


typedef struct {
    ngx_queues_log_volume_query_t   query;
    ngx_str_t                       interval;
    uint64_t                        first;     /* the start of counts[0] */
    uint64_t                        npoints;
    uint64_t                       *counts;
} ngx_queues_api_queen_analytics_t;


static const ngx_queues_api_field_t  ngx_queues_api_queen_analytics_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_queue,
                         ngx_queues_api_queen_analytics_t, query.name,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("namespace", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_analytics_t, query.namespace),
    ngx_queues_api_field("task", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_analytics_t, query.task),
    ngx_queues_api_field("from", ngx_queues_api_queen_read_bound,
                         ngx_queues_api_queen_analytics_t, query.from),
    ngx_queues_api_field("to", ngx_queues_api_queen_read_bound,
                         ngx_queues_api_queen_analytics_t, query.to),
    ngx_queues_api_field("interval", ngx_queues_api_queen_read_raw,
                         ngx_queues_api_queen_analytics_t, interval),
    ngx_queues_api_null_field
};


/* Returns its length in ms.  As in Queen, an unknown name becomes "hour". */

static uint64_t
ngx_queues_api_queen_interval(ngx_str_t *name)
{
    if (ngx_queues_text_is(name, "minute")) {
        return 60000;
    }

    if (ngx_queues_text_is(name, "day")) {
        return 86400000;
    }

    ngx_str_set(name, "hour");

    return 3600000;
}


/* Unlike ngx_queues_api_queen_put_time(), it writes 0 as a time. */

static void
ngx_queues_api_queen_put_bound(ngx_queues_json_t *out, const char *name,
    uint64_t ms)
{
    u_char  buf[NGX_QUEUES_BASE_MOMENT_LEN];

    ngx_queues_json_printed(out, name, buf,
                            ngx_queues_base_moment_print(buf, ms));
}


static void
ngx_queues_api_queen_analytics_respond(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_analytics_t *ctx = api->data;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "dataPoints");

    for (i = 0; i < ctx->npoints; i++) {
        if (ctx->counts[i]) {
            ngx_queues_json_object(&out, NULL);
            ngx_queues_api_queen_put_bound(&out, "timestamp",
                                           ctx->first + i * ctx->query.step);
            ngx_queues_json_uint(&out, "messages", ctx->counts[i]);
            ngx_queues_json_end_object(&out);
        }
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_json_string(&out, "interval", &ctx->interval);
    ngx_queues_api_queen_put_bound(&out, "from", ctx->query.from);
    ngx_queues_api_queen_put_bound(&out, "to", ctx->query.to);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* Adds up the pages, and responds after the last one. */

static void
ngx_queues_api_queen_analytics_page(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_queen_analytics_t *ctx = api->data;
    ngx_queues_log_volume_t *page = result->reply;
    ngx_queues_log_interval_t *row = page->intervals.elts;

    uint64_t    point;
    ngx_uint_t  i;

    for (i = 0; i < page->intervals.nelts; i++, row++) {
        point = (row->start - ctx->first) / ctx->query.step;

        if (point < ctx->npoints) {
            ctx->counts[point] += row->messages;
        }
    }

    if (!page->more) {
        ngx_queues_api_queen_analytics_respond(api);

    } else if (!ngx_queues_api_abandoned(api)) {
        ctx->query.position = page->position;

        ngx_queues_api_invoke(api, ngx_queues_store_log_volume, &ctx->query,
                              ngx_queues_api_queen_analytics_page);
    }
}


void
ngx_queues_api_queen_analytics(ngx_queues_api_t *api)
{
    ngx_queues_log_volume_query_t     *query;
    ngx_queues_api_queen_analytics_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_analytics_t));
    if (ctx == NULL) {
        return;
    }

    query = &ctx->query;
    query->to = ngx_queues_api_queen_now();
    query->from = query->to - NGX_QUEUES_API_QUEEN_PERIOD;

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_analytics_query,
                                   ctx)
        != NGX_OK)
    {
        return;
    }

    query->step = ngx_queues_api_queen_interval(&ctx->interval);

    if (query->to < query->from) {
        ngx_queues_api_queen_analytics_respond(api);
        return;
    }

    if (query->to - query->from > NGX_QUEUES_API_QUEEN_POINTS_MAX * query->step)
    {
        ngx_queues_api_invalid(api, "from and to span over %d intervals; "
                               "shorten the period or choose a longer interval",
                               NGX_QUEUES_API_QUEEN_POINTS_MAX);
        return;
    }

    ctx->first = query->from - query->from % query->step;
    ctx->npoints = (query->to - ctx->first) / query->step + 1;
    ctx->counts = ngx_queues_api_pcalloc(api, ctx->npoints * sizeof(uint64_t));

    if (ctx->counts) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_volume, query,
                              ngx_queues_api_queen_analytics_page);
    }
}
