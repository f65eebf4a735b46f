
/*
 * Queues, as they are.  What the queue mode has not consumed is pending, and
 * the leased part of that is also processing.
 */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_QUEUES_MAX  100
#define NGX_QUEUES_API_QUEEN_LANES_MAX   1000


typedef struct {
    ngx_queues_log_filter_t  filter;
    ngx_uint_t               status;    /* of /status, not /resources */

    /* of a list */
    ngx_str_t                names[NGX_QUEUES_API_QUEEN_QUEUES_MAX];
    ngx_uint_t               nnames;
    uint64_t                 skipped;
    ngx_uint_t               has_more;

    /* of one queue, between the two calls */
    ngx_queues_json_t        out;
    ngx_queues_log_counts_t  counts;
    uint64_t                 pending;
    int64_t                  leased;
} ngx_queues_api_queen_queues_t;


/* all messages, if queue mode has not been used */
#define ngx_queues_api_queen_pending(log)                                     \
    ((log)->lag < 0 ? (log)->counts.messages : (uint64_t) (log)->lag)


static void
ngx_queues_api_queen_put_count(ngx_queues_json_t *out, const char *name,
    int64_t count)
{
    if (count < 0) {
        ngx_queues_json_null(out, name);

    } else {
        ngx_queues_json_uint(out, name, count);
    }
}


void
ngx_queues_api_queen_put_counts(ngx_queues_json_t *out, uint64_t total,
    uint64_t pending, int64_t leased, int64_t dead_letters)
{
    ngx_queues_json_uint(out, "total", total);
    ngx_queues_json_uint(out, "pending", pending);
    ngx_queues_api_queen_put_count(out, "processing", leased);
    ngx_queues_json_uint(out, "completed", total - ngx_min(total, pending));
    ngx_queues_json_uint(out, "failed", 0);
    ngx_queues_api_queen_put_count(out, "deadLetter", dead_letters);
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
    ngx_queues_api_queen_put_count(out, "processing", row->leased);
    ngx_queues_json_uint(out, "deadLetter", row->counts.dead_letters);
    ngx_queues_json_end_object(out);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_queues_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_summaries_t *reply = result->reply;
    ngx_queues_log_summary_t *rows = reply->logs.elts;
    ngx_queues_api_queen_queues_t *ctx = api->data;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "queues");

    for (i = 0; i < reply->logs.nelts; i++) {
        ngx_queues_api_queen_put_summary(&out, &rows[i]);
    }

    ngx_queues_json_end_array(&out);

    if (ctx->status) {
        ngx_queues_api_queen_put_page(&out, &ctx->filter);
    }

    if (ctx->has_more) {
        ngx_queues_json_escaped(&out, "next", &ctx->names[ctx->nnames - 1]);

    } else {
        ngx_queues_json_null(&out, "next");
    }

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/*
 * Collects names until the response is full.  Only those that the principal may
 * read count, so that neither "next" nor "offset" reveals the others.
 */

static void
ngx_queues_api_queen_queues_select(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_names_t *page = result->reply;
    ngx_str_t *name = page->names.elts;
    ngx_queues_api_queen_queues_t *ctx = api->data;

    ngx_uint_t              i;
    ngx_queues_log_names_t  selected = { .names.elts = ctx->names };

    for (i = 0; i < page->names.nelts && !ctx->has_more; i++, name++) {
        if (!ngx_queues_api_permits(api, NULL, name)) {
            continue;
        }

        if (ctx->skipped < ctx->filter.offset) {
            ctx->skipped++;

        } else if (ctx->nnames == ctx->filter.limit) {
            ctx->has_more = 1;

        } else if (ngx_queues_text_keep(api->op->pool, name) == NGX_OK) {
            ctx->names[ctx->nnames++] = *name;

        } else {
            ngx_queues_api_no_memory(api);
            return;
        }
    }

    if (ctx->has_more || page->next.len == 0) {
        selected.names.nelts = ctx->nnames;

        ngx_queues_api_invoke(api, ngx_queues_store_log_queues, &selected,
                              ngx_queues_api_queen_queues_respond);

    } else if (!ngx_queues_api_abandoned(api)) {
        ctx->filter.after = page->next;

        ngx_queues_api_invoke(api, ngx_queues_store_log_names, &ctx->filter,
                              ngx_queues_api_queen_queues_select);
    }
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_status_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, name),
    ngx_queues_api_field("namespace", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, namespace),
    ngx_queues_api_field("task", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, task),
    ngx_queues_api_null_field
};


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

    ngx_queues_api_invoke(api, ngx_queues_store_log_names, &ctx->filter,
                          ngx_queues_api_queen_queues_select);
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
                                    row->next - 1 - passed, row->leased,
                                    row->dead_letters);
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
                                    ctx->leased, ctx->counts.dead_letters);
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
    ctx->leased = log->leased;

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
