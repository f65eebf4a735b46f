
/*
 * Queues, as they are.  What the queue mode has not consumed is pending; how
 * much of it is leased would take a look at every partition.
 */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_QUEUES_MAX  100
#define NGX_QUEUES_API_QUEEN_LANES_MAX   1000


typedef struct {
    ngx_queues_log_filter_t  filter;
    ngx_uint_t               status;    /* of /status, not /resources */
    ngx_queues_json_t        out;

    /* of a list */
    ngx_uint_t               is_sparse; /* nginx applies offset and limit */
    uint64_t                 matches;
    ngx_str_t                last;      /* the name that fills the response */

    /* of one queue, between the two calls */
    ngx_queues_log_counts_t  counts;
    uint64_t                 pending;
} ngx_queues_api_queen_queues_t;


static void ngx_queues_api_queen_queues_fetch(ngx_queues_api_t *api,
    ngx_str_t *after);


static const ngx_queues_api_field_t  ngx_queues_api_queen_status_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, name),
    ngx_queues_api_field("namespace", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, namespace),
    ngx_queues_api_field("task", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, task),
    ngx_queues_api_null_field
};


/* all messages, if queue mode has not been used */
#define ngx_queues_api_queen_pending(log)                                     \
    ((log)->lag < 0 ? (log)->counts.messages : (uint64_t) (log)->lag)


void
ngx_queues_api_queen_put_counts(ngx_queues_json_t *out, uint64_t total,
    uint64_t pending, uint64_t dead_letters)
{
    ngx_queues_json_uint(out, "total", total);
    ngx_queues_json_uint(out, "pending", pending);
    ngx_queues_json_uint(out, "processing", 0);
    ngx_queues_json_uint(out, "completed", total - ngx_min(total, pending));
    ngx_queues_json_uint(out, "failed", 0);
    ngx_queues_json_uint(out, "deadLetter", dead_letters);
}


/* Returns NULL after an error response. */

static ngx_queues_api_queen_queues_t *
ngx_queues_api_queen_queues_read(ngx_queues_api_t *api, uint64_t max)
{
    ngx_queues_api_queen_queues_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_queues_t));

    if (ctx == NULL
        || ngx_queues_api_queen_page(api, max, max, &ctx->filter) != NGX_OK)
    {
        return NULL;
    }

    ctx->filter.name = api->queue;
    ctx->status = (ngx_strstr(api->route->path.data, "/status/") != NULL);

    return ctx;
}


static void
ngx_queues_api_queen_put_summary(ngx_queues_json_t *out,
    ngx_queues_log_summary_t *row)
{
    ngx_queues_json_object(out, NULL);
    ngx_queues_json_escaped(out, "id", &row->uuid);
    ngx_queues_json_escaped(out, "name", &row->name);
    ngx_queues_json_escaped(out, "namespace", &row->namespace);
    ngx_queues_json_escaped(out, "task", &row->task);
    ngx_queues_api_queen_put_time(out, "createdAt", row->created);
    ngx_queues_json_uint(out, "partitions", row->counts.partitions);
    ngx_queues_json_object(out, "messages");
    ngx_queues_json_uint(out, "total", row->counts.messages);
    ngx_queues_json_uint(out, "pending", ngx_queues_api_queen_pending(row));
    ngx_queues_json_uint(out, "processing", 0);
    ngx_queues_json_uint(out, "deadLetter", row->counts.dead_letters);
    ngx_queues_json_end_object(out);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_queues_respond(ngx_queues_api_t *api, ngx_str_t *next)
{
    ngx_queues_api_queen_queues_t *ctx = api->data;

    ngx_queues_json_end_array(&ctx->out);

    if (ctx->status) {
        ngx_queues_api_queen_put_page(&ctx->out, &ctx->filter);
    }

    if (next) {
        ngx_queues_json_escaped(&ctx->out, "next", next);

    } else {
        ngx_queues_json_null(&ctx->out, "next");
    }

    ngx_queues_api_end(api, NGX_HTTP_OK, &ctx->out);
}


static void
ngx_queues_api_queen_queues_page(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_summaries_t *page = result->reply;
    ngx_queues_log_summary_t *row = page->logs.elts;
    ngx_queues_api_queen_queues_t *ctx = api->data;
    uint64_t skipped = ctx->is_sparse ? ctx->filter.offset : 0;
    uint64_t end = skipped + ctx->filter.limit;

    ngx_uint_t  i;

    for (i = 0; i < page->logs.nelts; i++, row++) {
        if (!ngx_queues_api_permits(api, NULL, &row->name)
            || ++ctx->matches <= skipped)
        {
            continue;
        }

        if (ctx->matches > end) {
            ngx_queues_api_queen_queues_respond(api, &ctx->last);
            return;
        }

        ngx_queues_api_queen_put_summary(&ctx->out, row);

        if (ctx->matches == end) {
            ctx->last = row->name;

            if (ngx_queues_text_keep(api->op->pool, &ctx->last) != NGX_OK) {
                ngx_queues_api_no_memory(api);
                return;
            }
        }
    }

    if (!page->more) {
        ngx_queues_api_queen_queues_respond(api, NULL);

    } else if (!ctx->is_sparse) {
        ngx_queues_api_queen_queues_respond(api, &page->last);

    } else if (!ngx_queues_api_abandoned(api)) {
        ngx_queues_api_queen_queues_fetch(api, &page->last);
    }
}


static void
ngx_queues_api_queen_queues_fetch(ngx_queues_api_t *api, ngx_str_t *after)
{
    ngx_queues_api_queen_queues_t *ctx = api->data;
    ngx_queues_log_filter_t filter = ctx->filter;

    filter.after = *after;

    if (ctx->is_sparse) {
        filter.offset = 0;
        filter.limit = NGX_QUEUES_API_QUEEN_QUEUES_MAX;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_log_queues, &filter,
                          ngx_queues_api_queen_queues_page);
}


void
ngx_queues_api_queen_queues(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_queues_t  *ctx;

    ctx = ngx_queues_api_queen_queues_read(api,
                                           NGX_QUEUES_API_QUEEN_QUEUES_MAX);
    if (ctx == NULL) {
        return;
    }

    /* as in Queen, /resources/queues has no filters */

    if (ctx->status
        && ngx_queues_api_queen_query(api, ngx_queues_api_queen_status_query,
                                      &ctx->filter)
           != NGX_OK)
    {
        return;
    }

    /*
     * No index of Redis has the logs with both labels, or those that a key may
     * read.  Neither "next" nor "offset" may reveal the others.
     */

    ctx->is_sparse = api->scope != NGX_QUEUES_BASE_GLOB_ALL
                     || (ctx->filter.namespace.len && ctx->filter.task.len);

    ngx_queues_api_begin(api, &ctx->out, 0);
    ngx_queues_json_array(&ctx->out, "queues");
    ngx_queues_api_queen_queues_fetch(api, &ctx->filter.after);
}


static void
ngx_queues_api_queen_put_stats(ngx_queues_json_t *out, uint64_t log_id,
    ngx_queues_log_partition_t *row)
{
    uint64_t  passed;

    /* messages that were removed are neither pending nor completed */

    passed = ngx_max(row->committed, 0);
    passed = ngx_max(passed, row->head - 1);

    ngx_queues_json_object(out, NULL);
    ngx_queues_api_queen_put_partition(out, "id", log_id, row->partition);
    ngx_queues_json_escaped(out, "name", &row->name);
    ngx_queues_api_queen_put_time(out, "createdAt", row->created);
    ngx_queues_json_object(out, "stats");
    ngx_queues_api_queen_put_counts(out, row->next - row->head,
                                    row->next - 1 - passed, 0);
    ngx_queues_json_end_object(out);
    ngx_queues_api_queen_put_time(out, "oldestMessage", row->oldest);
    ngx_queues_api_queen_put_time(out, "newestMessage",
                                  row->oldest < 0 ? 0 : row->newest);
    ngx_queues_api_queen_put_time(out, "leasedUntil", row->lease_deadline);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_queue_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_partitions_t *reply = result->reply;
    ngx_queues_log_partition_t *rows = reply->partitions.elts;
    ngx_queues_api_queen_queues_t *ctx = api->data;

    ngx_uint_t          i;
    ngx_queues_json_t  *out = &ctx->out;

    ngx_queues_json_array(out, "partitions");

    for (i = 0; i < reply->partitions.nelts; i++) {
        ngx_queues_api_queen_put_stats(out, reply->log_id, &rows[i]);
    }

    ngx_queues_json_end_array(out);

    ngx_queues_json_object(out, "totals");
    ngx_queues_json_uint(out, "partitions", reply->total);
    ngx_queues_api_queen_put_counts(out, ctx->counts.messages, ctx->pending,
                                    ctx->counts.dead_letters);
    ngx_queues_json_uint(out, "pushed", ctx->counts.pushed);
    ngx_queues_json_end_object(out);

    ngx_queues_api_queen_put_page(out, &ctx->filter);
    ngx_queues_api_end(api, NGX_HTTP_OK, out);
}


/* Starts the response, and fetches the partitions. */

static void
ngx_queues_api_queen_queue_found(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_info_t *log = result->reply;
    ngx_queues_api_queen_queues_t *ctx = api->data;

    const char         *options = ctx->status ? "config" : "options";
    ngx_queues_json_t  *out = &ctx->out;

    ctx->counts = log->counts;
    ctx->pending = ngx_queues_api_queen_pending(log);

    ngx_queues_api_begin(api, out, 0);

    if (ctx->status) {
        ngx_queues_json_object(out, "queue");
    }

    ngx_queues_json_escaped(out, "id", &log->uuid);
    ngx_queues_json_escaped(out, "name", &api->queue);
    ngx_queues_json_escaped(out, "namespace", &log->namespace);
    ngx_queues_json_escaped(out, "task", &log->task);
    ngx_queues_api_queen_put_time(out, "createdAt", log->created);

    if (log->options.len) {
        ngx_queues_json_raw(out, options, &log->options);

    } else {
        ngx_queues_api_queen_put_defaults(out, options);
    }

    if (ctx->status) {
        ngx_queues_json_end_object(out);
    }

    ngx_queues_api_invoke(api, ngx_queues_store_log_lanes, &ctx->filter,
                          ngx_queues_api_queen_queue_respond);
}


void
ngx_queues_api_queen_queue(ngx_queues_api_t *api)
{
    if (ngx_queues_api_queen_queues_read(api, NGX_QUEUES_API_QUEEN_LANES_MAX)) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_get, &api->queue,
                              ngx_queues_api_queen_queue_found);
    }
}


/* the other routes name it "consumerGroup", so that is an alias */

static const ngx_queues_api_field_t  ngx_queues_api_queen_depth_query[] = {
    ngx_queues_api_field("consumerGroup", ngx_queues_api_queen_read_raw,
                         ngx_queues_log_filter_t, group),
    ngx_queues_api_field("group", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, group,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


static void
ngx_queues_api_queen_put_backlog(ngx_queues_json_t *out, uint64_t pending,
    uint64_t processing)
{
    ngx_queues_json_uint(out, "pending", pending);
    ngx_queues_json_uint(out, "processing", processing);
    ngx_queues_json_uint(out, "ready", pending - processing);
}


static void
ngx_queues_api_queen_depth_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_filter_t *filter = api->data;
    ngx_queues_log_depth_t *depth = result->reply;
    ngx_queues_log_backlog_t *row = depth->partitions.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_escaped(&out, "queue", &filter->name);
    ngx_queues_api_queen_put_optional(&out, "group", &filter->group);
    ngx_queues_api_queen_put_backlog(&out, depth->pending, depth->processing);
    ngx_queues_json_uint(&out, "partitionsPending", depth->partitions_pending);
    ngx_queues_json_uint(&out, "partitionsReady", depth->partitions_ready);
    ngx_queues_json_bool(&out, "conflation", 0);
    ngx_queues_json_uint(&out, "effectivePending", depth->pending);
    ngx_queues_json_uint(&out, "effectiveReady",
                         depth->pending - depth->processing);
    ngx_queues_json_bool(&out, "estimated", depth->estimated);
    ngx_queues_json_array(&out, "partitions");

    for (i = 0; i < depth->partitions.nelts; i++, row++) {
        ngx_queues_json_object(&out, NULL);
        ngx_queues_json_escaped(&out, "partition", &row->name);
        ngx_queues_api_queen_put_backlog(&out, row->pending, row->processing);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* The backlog of a queue, for autoscalers. */

void
ngx_queues_api_queen_depth(ngx_queues_api_t *api)
{
    ngx_queues_log_filter_t  *filter;

    filter = ngx_queues_api_context(api, sizeof(ngx_queues_log_filter_t));

    if (filter
        && ngx_queues_api_queen_query(api, ngx_queues_api_queen_depth_query,
                                      filter)
           == NGX_OK)
    {
        filter->name = api->queue;
        ngx_queues_api_invoke(api, ngx_queues_store_log_depth, filter,
                              ngx_queues_api_queen_depth_respond);
    }
}
