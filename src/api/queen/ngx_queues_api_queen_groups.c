
/* Consumer groups, as they are. */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_GROUPS_MAX   100     /* of a page */
#define NGX_QUEUES_API_QUEEN_LAGGING_MAX  1000
#define NGX_QUEUES_API_QUEEN_LAGGING      300     /* seconds */
#define NGX_QUEUES_API_QUEEN_MIN_LAG      3600


typedef struct {
    ngx_str_t   queue;
    uint64_t    limit;
    ngx_str_t   after;        /* the last row of the previous page */
    ngx_str_t   after_queue;
    ngx_uint_t  unread;
} ngx_queues_api_queen_groups_t;


static const ngx_queues_api_field_t  ngx_queues_api_queen_groups_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_queue,
                         ngx_queues_api_queen_groups_t, queue,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("limit", ngx_queues_api_queen_read_clamped,
                         ngx_queues_api_queen_groups_t, limit, .min = 1,
                         .max = NGX_QUEUES_API_QUEEN_GROUPS_MAX),
    ngx_queues_api_field("after", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_groups_t, after),
    ngx_queues_api_field("afterQueue", ngx_queues_api_queen_read_raw,
                         ngx_queues_api_queen_groups_t, after_queue),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_group_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_queue,
                         ngx_queues_api_queen_groups_t, queue,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("includeUnread", ngx_queues_api_queen_read_flag,
                         ngx_queues_api_queen_groups_t, unread),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_lagging_query[] = {
    ngx_queues_api_field("minLagSeconds", ngx_queues_api_queen_read_clamped,
                         ngx_queues_log_filter_t, min_lag,
                         .max = NGX_QUEUES_API_QUEEN_OFFSET_MAX),
    ngx_queues_api_null_field
};


/* In seconds, by the worker's clock, which may be slightly behind Redis. */

static uint64_t
ngx_queues_api_queen_age(int64_t oldest)
{
    int64_t now = (int64_t) ngx_queues_api_queen_now();

    return (oldest < 0 || oldest > now) ? 0 : (now - oldest) / 1000;
}


static void
ngx_queues_api_queen_put_group(ngx_queues_json_t *out,
    ngx_queues_log_group_t *row)
{
    uint64_t     age;
    ngx_uint_t   all;
    const char  *state, *mode;

    age = ngx_queues_api_queen_age(row->oldest);
    state = row->consumed > 0 ? "Stable" : "Dead";
    state = age > NGX_QUEUES_API_QUEEN_LAGGING ? "Lagging" : state;

    /* a group of new messages starts 1 ms after it was created */

    all = ngx_queues_text_is(&row->mode, "a");
    mode = (row->from == row->created + 1) ? "new" : "timestamp";

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_escaped(out, "name", &row->group);
    ngx_queues_json_array(out, "topics");
    ngx_queues_json_escaped(out, NULL, &row->name);
    ngx_queues_json_end_array(out);
    ngx_queues_json_escaped(out, "queueName", &row->name);
    ngx_queues_json_uint(out, "members", row->cursors);
    ngx_queues_json_uint(out, "partitionsWithLag", row->lagging_partitions);
    ngx_queues_json_uint(out, "totalLag", row->lag);
    ngx_queues_json_uint(out, "totalConsumed", row->total_consumed);
    ngx_queues_json_uint(out, "maxTimeLag", age);
    ngx_queues_json_cstring(out, "state", state);
    ngx_queues_json_cstring(out, "subscriptionMode", all ? "all" : mode);
    ngx_queues_api_queen_put_time(out, "subscriptionTimestamp",
                                  all ? 0 : row->from);
    ngx_queues_api_queen_put_time(out, "subscriptionCreatedAt", row->created);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_groups_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_groups_t *reply = result->reply;
    ngx_queues_log_group_t *rows = reply->groups.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_json(api, &out, 0);
    ngx_queues_json_array(&out, NULL);

    for (i = 0; i < reply->groups.nelts; i++) {
        ngx_queues_api_queen_put_group(&out, &rows[i]);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_api_respond(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_groups(ngx_queues_api_t *api)
{
    u_char                          buf[2 * NGX_QUEUES_API_QUEEN_NAME_MAX + 1];
    ngx_str_t                      *queue;
    ngx_queues_log_group_filter_t   args;
    ngx_queues_api_queen_groups_t   query = {
        .limit = NGX_QUEUES_API_QUEEN_GROUPS_MAX
    };

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_groups_query,
                                   &query)
        != NGX_OK)
    {
        return;
    }

    /* an empty queue name is one as well */

    args.names = (ngx_queues_list_t) { &query.queue, query.queue.data != NULL };
    args.after = (ngx_str_t) { 0, buf };
    args.limit = query.limit;

    if (query.after.len) {
        queue = query.queue.data ? &query.queue : &query.after_queue;

        if (query.queue.data == NULL
            && ngx_queues_api_queen_escape(api, "afterQueue", queue) != NGX_OK)
        {
            return;
        }

        args.after.len = ngx_snprintf(buf, sizeof(buf), "%V\n%V",
                                      &query.after, queue) - buf;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_log_groups, &args,
                          ngx_queues_api_queen_groups_respond);
}


static void
ngx_queues_api_queen_put_lag(ngx_queues_json_t *out, ngx_queues_log_lag_t *row)
{
    u_char     buf[NGX_INT64_LEN + 3];
    uint64_t   age;
    ngx_str_t  hours;

    age = ngx_queues_api_queen_age(row->oldest);

    hours.data = buf;
    hours.len = ngx_sprintf(buf, "%uL.%02uL", age / 3600, age % 3600 / 36)
                - buf;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_escaped(out, "consumer_group", &row->group);
    ngx_queues_json_escaped(out, "queue_name", &row->name);
    ngx_queues_json_escaped(out, "partition_name", &row->partition_name);
    ngx_queues_api_queen_put_partition(out, "partition_id", row->log_id,
                                       row->partition);
    ngx_queues_api_queen_put_optional(out, "worker_id", &row->lease);
    ngx_queues_json_uint(out, "offset_lag", row->lag);
    ngx_queues_json_uint(out, "time_lag_seconds", age);
    ngx_queues_json_raw(out, "lag_hours", &hours);
    ngx_queues_api_queen_put_time(out, "oldest_unconsumed_at", row->oldest);
    ngx_queues_api_queen_put_time(out, "last_consumed_at", row->consumed);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_lagging_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_lags_t *reply = result->reply;
    ngx_queues_log_lag_t *rows = reply->partitions.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_json(api, &out, 0);
    ngx_queues_json_array(&out, NULL);

    for (i = 0; i < reply->partitions.nelts; i++) {
        ngx_queues_api_queen_put_lag(&out, &rows[i]);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_api_respond(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_lagging(ngx_queues_api_t *api)
{
    ngx_queues_log_filter_t  filter = {
        .min_lag = NGX_QUEUES_API_QUEEN_MIN_LAG,
        .limit = NGX_QUEUES_API_QUEEN_LAGGING_MAX
    };

    if (ngx_queues_api_queen_any(api) == NGX_OK
        && ngx_queues_api_queen_query(api, ngx_queues_api_queen_lagging_query,
                                      &filter)
           == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_lagging, &filter,
                              ngx_queues_api_queen_lagging_respond);
    }
}


static void
ngx_queues_api_queen_put_cursors(ngx_queues_json_t *out,
    ngx_queues_list_t *cursors)
{
    ngx_queues_log_cursor_t *row = cursors->elts;

    uint64_t    passed;
    ngx_uint_t  i;

    ngx_queues_json_array(out, "partitions");

    for (i = 0; i < cursors->nelts; i++, row++) {

        /* messages that were removed need not be consumed */

        passed = ngx_max(row->committed, row->head - 1);

        ngx_queues_json_object(out, NULL);
        ngx_queues_json_escaped(out, "partition", &row->partition_name);
        ngx_queues_api_queen_put_optional(out, "workerId", &row->lease);
        ngx_queues_api_queen_put_time(out, "lastConsumedAt", row->consumed);
        ngx_queues_json_uint(out, "totalConsumed", row->committed);
        ngx_queues_json_uint(out, "offsetLag", row->next - 1 - passed);
        ngx_queues_json_uint(out, "timeLagSeconds",
                             ngx_queues_api_queen_age(row->oldest));
        ngx_queues_json_bool(out, "leaseActive", row->lease.len != 0);
        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);
}


static void
ngx_queues_api_queen_group_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_group_logs_t *reply = result->reply;
    ngx_queues_log_progress_t *row = reply->logs.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);

    for (i = 0; i < reply->logs.nelts; i++, row++) {

        /* the key is already escaped */

        ngx_queues_json_escaped(&out, NULL, &row->summary.name);
        ngx_queues_json_append(&out, ":", 1);

        ngx_queues_json_object(&out, NULL);
        ngx_queues_api_queen_put_cursors(&out, &row->cursors);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_one_group(ngx_queues_api_t *api)
{
    ngx_queues_log_group_ref_t     args;
    ngx_queues_api_queen_groups_t  query = { 0 };

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_group_query,
                                   &query)
        == NGX_OK
        && ngx_queues_api_queen_capture(api, "group", &args.group) == NGX_OK)
    {
        args.unread = query.unread;
        args.names.elts = &query.queue;
        args.names.nelts = (query.queue.len != 0);

        ngx_queues_api_invoke(api, ngx_queues_store_log_group, &args,
                              ngx_queues_api_queen_group_respond);
    }
}
