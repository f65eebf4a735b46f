
/* Traces: what those who handle messages note of them. */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_TRACE_NAMES     100     /* of one trace */
#define NGX_QUEUES_API_QUEEN_TRACES_LIMIT    100
#define NGX_QUEUES_API_QUEEN_NAMES_LIMIT     50
#define NGX_QUEUES_API_QUEEN_TRACES_MAX      1000


typedef struct {
    ngx_queues_log_new_trace_t  trace;
    ngx_str_t                   partition_id;
    ngx_str_t                   names[NGX_QUEUES_API_QUEEN_TRACE_NAMES];
} ngx_queues_api_queen_trace_t;


/* Reads the last required field, and checks all three. */

static ngx_int_t
ngx_queues_api_queen_read_event(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_queen_trace_t *ctx = in->target;

    if (ctx->trace.message.transaction_id.len == 0
        || ctx->partition_id.len == 0
        || in->value.raw.data == NULL)
    {
        return ngx_queues_api_invalid(in->api, "transactionId, partitionId and "
                                      "data are required");
    }

    (void) ngx_queues_api_queen_read_json(in, member);

    return ngx_queues_api_queen_partition(in->api, &ctx->partition_id,
                                          &ctx->trace.message);
}


/* Empty names are skipped. */

static ngx_int_t
ngx_queues_api_queen_add_name(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_list_t *names = member;
    ngx_str_t *name = (ngx_str_t *) names->elts + names->nelts;

    if (ngx_queues_api_queen_read_string(in, name) != NGX_OK) {
        return NGX_ERROR;
    }

    names->nelts += (name->len != 0);

    return NGX_OK;
}


/* An array of names, or one name. */

static ngx_int_t
ngx_queues_api_queen_read_names(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type != NGX_QUEUES_BASE_JSON_ARRAY) {
        return ngx_queues_api_queen_add_name(in, member);
    }

    if (ngx_queues_api_queen_count(in) == NGX_ERROR) {
        return NGX_ERROR;
    }

    return ngx_queues_api_queen_each(in, ngx_queues_api_queen_add_name, member);
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_trace_fields[] = {
    ngx_queues_api_field("transactionId", ngx_queues_api_queen_read_string,
                         ngx_queues_api_queen_trace_t,
                         trace.message.transaction_id),
    ngx_queues_api_field("partitionId", ngx_queues_api_queen_read_string,
                         ngx_queues_api_queen_trace_t, partition_id),
    ngx_queues_api_field("data", ngx_queues_api_queen_read_event,
                         ngx_queues_api_queen_trace_t, trace.data,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("consumerGroup", ngx_queues_api_queen_read_string,
                         ngx_queues_api_queen_trace_t, trace.group),
    ngx_queues_api_field("eventType", ngx_queues_api_queen_read_string,
                         ngx_queues_api_queen_trace_t, trace.type),
    ngx_queues_api_field("traceNames", ngx_queues_api_queen_read_names,
                         ngx_queues_api_queen_trace_t, trace.names,
                         .max = NGX_QUEUES_API_QUEEN_TRACE_NAMES),
    ngx_queues_api_null_field
};


static void
ngx_queues_api_queen_trace_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_queen_trace_t *ctx = api->data;

    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_bool(&out, "success", 1);
    ngx_queues_json_escaped(&out, "traceId", &ctx->trace.id);
    ngx_queues_api_end(api, NGX_HTTP_CREATED, &out);
}


void
ngx_queues_api_queen_trace(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_trace_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_trace_t));
    if (ctx == NULL) {
        return;
    }

    ngx_str_set(&ctx->trace.type, "info");
    ctx->trace.names.elts = ctx->names;

    if (ngx_queues_api_queen_any(api) == NGX_OK
        && ngx_queues_api_queen_body(api, ngx_queues_api_queen_trace_fields,
                                     ctx)
           == NGX_OK
        && ngx_queues_api_queen_uuid(api, &ctx->trace.id) == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_trace, &ctx->trace,
                              ngx_queues_api_queen_trace_respond);
    }
}


/* Leaves the object open. */

static void
ngx_queues_api_queen_put_trace(ngx_queues_json_t *out,
    ngx_queues_log_trace_t *trace)
{
    ngx_str_t *names = trace->names.elts;

    ngx_uint_t  i;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_escaped(out, "id", &trace->id);
    ngx_queues_json_escaped(out, "event_type", &trace->type);
    ngx_queues_json_raw(out, "data", &trace->data);
    ngx_queues_api_queen_put_optional(out, "consumer_group", &trace->group);
    ngx_queues_json_null(out, "worker_id");
    ngx_queues_api_queen_put_time(out, "created_at", trace->created);
    ngx_queues_json_array(out, "trace_names");

    for (i = 0; i < trace->names.nelts; i++) {
        ngx_queues_json_escaped(out, NULL, &names[i]);
    }

    ngx_queues_json_end_array(out);
}


static void
ngx_queues_api_queen_traces_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_traces_t *reply = result->reply;
    ngx_queues_log_trace_t *rows = reply->traces.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "traces");

    for (i = 0; i < reply->traces.nelts; i++) {
        ngx_queues_api_queen_put_trace(&out, &rows[i]);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_traces(ngx_queues_api_t *api)
{
    if (ngx_queues_api_queen_message_ref(api)) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_traces, api->data,
                              ngx_queues_api_queen_traces_respond);
    }
}


/* Returns NULL after an error response. */

static ngx_queues_log_filter_t *
ngx_queues_api_queen_traces_page(ngx_queues_api_t *api, uint64_t limit)
{
    ngx_queues_log_filter_t  *filter;

    filter = ngx_queues_api_context(api, sizeof(ngx_queues_log_filter_t));

    if (filter == NULL
        || ngx_queues_api_queen_any(api) != NGX_OK
        || ngx_queues_api_queen_page(api, limit,
                                     NGX_QUEUES_API_QUEEN_TRACES_MAX, filter)
           != NGX_OK
        || ngx_queues_api_queen_capture(api, "name", &filter->name) != NGX_OK)
    {
        return NULL;
    }

    return filter;
}


static void
ngx_queues_api_queen_matches_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_matches_t *reply = result->reply;
    ngx_queues_log_match_t *row = reply->traces.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "traces");

    for (i = 0; i < reply->traces.nelts; i++, row++) {

        if (row->payload.len == 0) {
            ngx_str_set(&row->payload, "null");

        } else if (row->encrypted
                   && ngx_queues_api_queen_unseal(api, &row->payload) != NGX_OK)
        {
            return;
        }

        row->payload = ngx_queues_api_queen_strip_headers(&row->payload);

        ngx_queues_api_queen_put_trace(&out, &row->trace);
        ngx_queues_json_escaped(&out, "transaction_id", &row->transaction_id);
        ngx_queues_api_queen_put_partition(&out, "partition_id", row->log_id,
                                           row->partition);
        ngx_queues_json_escaped(&out, "queue_name", &row->name);
        ngx_queues_json_escaped(&out, "partition_name", &row->partition_name);
        ngx_queues_json_raw(&out, "message_payload", &row->payload);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_json_uint(&out, "total", reply->total);
    ngx_queues_api_queen_put_page(&out, api->data);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_traces_named(ngx_queues_api_t *api)
{
    if (ngx_queues_api_queen_traces_page(api,
                                         NGX_QUEUES_API_QUEEN_TRACES_LIMIT))
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_traces_named, api->data,
                              ngx_queues_api_queen_matches_respond);
    }
}


static void
ngx_queues_api_queen_trace_names_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_tags_t *reply = result->reply;
    ngx_queues_log_tag_t *row = reply->names.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "trace_names");

    for (i = 0; i < reply->names.nelts; i++, row++) {
        ngx_queues_json_object(&out, NULL);
        ngx_queues_json_escaped(&out, "trace_name", &row->name);
        ngx_queues_json_uint(&out, "trace_count", row->traces);
        ngx_queues_json_uint(&out, "message_count", row->messages);
        ngx_queues_api_queen_put_time(&out, "last_seen", row->last_used);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_json_uint(&out, "total", reply->total);
    ngx_queues_api_queen_put_page(&out, api->data);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_trace_names(ngx_queues_api_t *api)
{
    if (ngx_queues_api_queen_traces_page(api, NGX_QUEUES_API_QUEEN_NAMES_LIMIT))
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_trace_names, api->data,
                              ngx_queues_api_queen_trace_names_respond);
    }
}
