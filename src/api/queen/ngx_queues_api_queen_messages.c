
/* Inspects stored messages, and deletes or retries their dead letters. */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_MESSAGES_MAX  200
#define NGX_QUEUES_API_QUEEN_HOUR          3600000

/* the end of the time that there is */
#define NGX_QUEUES_API_QUEEN_EVER          9999999999999ULL


typedef struct {
    ngx_queues_log_filter_t  filter;
    ngx_str_t                status;    /* empty: any */
} ngx_queues_api_queen_messages_t;


static const ngx_queues_api_field_t  ngx_queues_api_queen_period_query[] = {
    ngx_queues_api_field("from", ngx_queues_api_queen_read_bound,
                         ngx_queues_log_filter_t, from),
    ngx_queues_api_field("to", ngx_queues_api_queen_read_bound,
                         ngx_queues_log_filter_t, to),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_messages_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_queue,
                         ngx_queues_api_queen_messages_t, filter.name,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("partition", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_messages_t,
                         filter.partition_name),
    ngx_queues_api_field("namespace", ngx_queues_api_queen_read_raw,
                         ngx_queues_api_queen_messages_t, filter.namespace),
    ngx_queues_api_field("ns", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_messages_t, filter.namespace,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("task", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_messages_t, filter.task),
    ngx_queues_api_field("status", ngx_queues_api_queen_read_raw,
                         ngx_queues_api_queen_messages_t, status),
    ngx_queues_api_null_field
};


/* An empty or invalid id must not widen the request to other dead letters. */

static ngx_int_t
ngx_queues_api_queen_read_row(ngx_queues_api_input_t *in, void *member)
{
    uint64_t *row = member;

    if (in->value.raw.data == NULL
        || (ngx_queues_base_decimal_parse(&in->value.raw, row) == NGX_OK
            && *row > 0))
    {
        return NGX_OK;
    }

    return ngx_queues_api_reject(in, "must be a positive integer; copy it from "
                                 "the list of dead letters");
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_row_query[] = {
    ngx_queues_api_field("deadLetterId", ngx_queues_api_queen_read_row,
                         ngx_queues_log_message_ref_t, row,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


/* The status of a message in queue mode alone. */

static const char *
ngx_queues_api_queen_queue_status(ngx_queues_log_state_t *state,
    uint64_t offset)
{
    if ((uint64_t) ngx_max(state->committed, 0) >= offset) {
        return "completed";
    }

    return state->lease_deadline > 0 ? "processing" : "pending";
}


static const char *
ngx_queues_api_queen_status(ngx_queues_log_state_t *state, uint64_t offset)
{
    if (state->dead) {
        return "dead_letter";
    }

    if (state->queue_mode || state->groups == 0) {
        return ngx_queues_api_queen_queue_status(state, offset);
    }

    return state->passed == state->groups ? "completed" : "pending";
}


/*
 * "status" and "busStatus" follow Queen, and each leaves out some consumers.
 * This covers all groups, the default one too, so it agrees with their lags.
 */

static void
ngx_queues_api_queen_put_consumption(ngx_queues_json_t *out,
    ngx_queues_log_state_t *state, uint64_t offset)
{
    uint64_t     groups, checked, consumed, leased;
    const char  *status;

    groups = state->groups + state->queue_mode;
    checked = state->checked + state->queue_mode;
    consumed = state->passed + (state->committed >= (int64_t) offset);
    leased = state->leased + (state->lease_deadline > 0);

    if (state->dead) {
        status = "dead_letter";

    } else if (leased) {
        status = "processing";

    } else if (groups == 0 || consumed < checked) {
        status = "pending";

    } else {
        status = (checked == groups) ? "completed" : "unknown";
    }

    ngx_queues_json_object(out, "consumption");
    ngx_queues_json_cstring(out, "status", status);
    ngx_queues_json_uint(out, "totalGroups", groups);
    ngx_queues_json_uint(out, "checkedGroups", checked);
    ngx_queues_json_uint(out, "consumedBy", consumed);
    ngx_queues_json_uint(out, "leasedBy", leased);
    ngx_queues_api_queen_put_time(out, "leaseExpiresAt",
                                  ngx_max(state->lease_deadline,
                                          (int64_t) state->leased_until));
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_put_mode(ngx_queues_json_t *out,
    ngx_queues_log_state_t *state)
{
    const char  *type;

    if (state->queue_mode) {
        type = state->groups ? "hybrid" : "queue";

    } else {
        type = state->groups ? "bus" : "none";
    }

    ngx_queues_json_object(out, "mode");
    ngx_queues_json_bool(out, "hasQueueMode", state->queue_mode);
    ngx_queues_json_uint(out, "busGroupsCount", state->groups);
    ngx_queues_json_cstring(out, "type", type);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_put_path(ngx_queues_json_t *out, ngx_str_t *queue,
    ngx_str_t *partition)
{
    ngx_queues_json_open_string(out, "queuePath");
    ngx_queues_json_append(out, queue->data, queue->len);
    ngx_queues_json_append(out, "/", 1);
    ngx_queues_json_append(out, partition->data, partition->len);
    ngx_queues_json_close_string(out);
}


static void
ngx_queues_api_queen_put_entry(ngx_queues_json_t *out,
    ngx_queues_log_entry_t *row, const char *status)
{
    ngx_str_t                data;
    ngx_queues_store_lane_t  place = { row->log_id, row->partition };

    data = ngx_queues_api_queen_strip_headers(&row->payload);

    ngx_queues_json_object(out, NULL);
    ngx_queues_api_queen_put_message(out, "id", &place, row->offset,
                                     row->created);
    ngx_queues_json_escaped(out, "transactionId", &row->transaction_id);
    ngx_queues_api_queen_put_partition(out, "partitionId", row->log_id,
                                       row->partition);
    ngx_queues_api_queen_put_path(out, &row->name, &row->partition_name);
    ngx_queues_json_escaped(out, "queue", &row->name);
    ngx_queues_json_escaped(out, "partition", &row->partition_name);
    ngx_queues_json_escaped(out, "namespace", &row->namespace);
    ngx_queues_json_escaped(out, "task", &row->task);
    ngx_queues_json_cstring(out, "status", status);

    if (row->state.queue_mode) {
        status = ngx_queues_api_queen_queue_status(&row->state, row->offset);
        ngx_queues_json_cstring(out, "queueStatus", status);

    } else {
        ngx_queues_json_null(out, "queueStatus");
    }

    ngx_queues_json_object(out, "busStatus");
    ngx_queues_json_uint(out, "consumedBy", row->state.passed);
    ngx_queues_json_uint(out, "totalGroups", row->state.groups);
    ngx_queues_json_end_object(out);

    ngx_queues_api_queen_put_consumption(out, &row->state, row->offset);
    ngx_queues_api_queen_put_optional(out, "traceId", &row->trace_id);
    ngx_queues_api_queen_put_optional(out, "producerSub", &row->producer);
    ngx_queues_api_queen_put_time(out, "createdAt", row->created);
    ngx_queues_api_queen_put_time(out, "leaseExpiresAt",
                                  row->state.lease_deadline);
    ngx_queues_json_raw(out, "data", &data);
    ngx_queues_json_raw(out, "payload", &row->payload);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_messages_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_entries_t *reply = result->reply;
    ngx_queues_log_entry_t *row = reply->messages.elts;
    ngx_queues_api_queen_messages_t *ctx = api->data;

    ngx_uint_t               i;
    const char              *status;
    ngx_queues_json_t        out;
    ngx_queues_log_state_t   all = { .groups = 0 };

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "messages");

    for (i = 0; i < reply->messages.nelts; i++, row++) {
        all.queue_mode |= row->state.queue_mode;
        all.groups = ngx_max(all.groups, row->state.groups);

        status = ngx_queues_api_queen_status(&row->state, row->offset);

        if (ctx->status.len && !ngx_queues_text_is(&ctx->status, status)) {
            continue;
        }

        if (row->encrypted
            && ngx_queues_api_queen_unseal(api, &row->payload) != NGX_OK)
        {
            return;
        }

        ngx_queues_api_queen_put_entry(&out, row, status);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_api_queen_put_mode(&out, &all);

    ngx_queues_json_object(&out, "pagination");
    ngx_queues_json_uint(&out, "nextOffset", reply->next_offset);
    ngx_queues_json_bool(&out, "hasMore", reply->has_more);
    ngx_queues_json_bool(&out, "truncated", reply->truncated);
    ngx_queues_json_end_object(&out);

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_messages(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_messages_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_messages_t));
    if (ctx == NULL) {
        return;
    }

    ctx->filter.from = ngx_queues_api_queen_now() - NGX_QUEUES_API_QUEEN_HOUR;
    ctx->filter.to = NGX_QUEUES_API_QUEEN_EVER;

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_period_query,
                                   &ctx->filter)
        == NGX_OK
        && ngx_queues_api_queen_page(api, NGX_QUEUES_API_QUEEN_MESSAGES_MAX,
                                     NGX_QUEUES_API_QUEEN_MESSAGES_MAX,
                                     &ctx->filter)
           == NGX_OK
        && ngx_queues_api_queen_query(api, ngx_queues_api_queen_messages_query,
                                      ctx)
           == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_messages, &ctx->filter,
                              ngx_queues_api_queen_messages_respond);
    }
}


#define ngx_queues_api_queen_consumed(consumer, message)                      \
    ((uint64_t) ngx_max((consumer)->committed, 0) >= (message)->offset)


static ngx_queues_log_state_t
ngx_queues_api_queen_message_state(ngx_queues_log_detail_t *message)
{
    ngx_queues_log_consumer_t *row = message->consumers.elts;

    ngx_uint_t              i;
    ngx_queues_log_state_t  state = { .dead = message->dead_letters.nelts };

    for (i = 0; i < message->consumers.nelts; i++, row++) {

        if (ngx_queues_text_is(&row->group, NGX_QUEUES_API_QUEEN_NO_GROUP)) {
            state.queue_mode = 1;
            state.committed = row->committed;
            state.lease_deadline = row->lease_deadline;

        } else {
            state.groups++;
            state.passed += ngx_queues_api_queen_consumed(row, message);
        }
    }

    return state;
}


/* The settings are "w:Q:lease:retry:delay:window:...". */

static void
ngx_queues_api_queen_put_config(ngx_queues_json_t *out, ngx_str_t settings)
{
    ngx_str_t   word;
    ngx_uint_t  i;

    static const char  *names[] = {
        "leaseTime", "retryLimit", "delayedProcessing", "windowBuffer", NULL
    };

    (void) ngx_queues_base_word(&settings, ':', &word);
    (void) ngx_queues_base_word(&settings, ':', &word);

    ngx_queues_json_object(out, "queueConfig");

    for (i = 0; names[i]; i++) {
        if (ngx_queues_base_word(&settings, ':', &word) == NGX_OK) {
            ngx_queues_json_raw(out, names[i], &word);
        }
    }

    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_put_consumers(ngx_queues_json_t *out,
    ngx_queues_log_detail_t *message)
{
    ngx_queues_log_consumer_t *row = message->consumers.elts;

    ngx_uint_t  i;

    ngx_queues_json_array(out, "consumerGroups");

    for (i = 0; i < message->consumers.nelts; i++, row++) {
        ngx_queues_json_object(out, NULL);
        ngx_queues_json_escaped(out, "name", &row->group);
        ngx_queues_json_bool(out, "consumed",
                             ngx_queues_api_queen_consumed(row, message));
        ngx_queues_api_queen_put_time(out, "leaseExpiresAt",
                                      row->lease_deadline);
        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);
}


static void
ngx_queues_api_queen_message_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_message_ref_t *ref = api->data;
    ngx_queues_log_detail_t *m = result->reply;
    ngx_queues_log_dead_letter_t *dead = m->dead_letters.elts;

    ngx_queues_json_t        out;
    ngx_queues_log_state_t   state = ngx_queues_api_queen_message_state(m);
    ngx_queues_store_lane_t  place = { ref->log_id, ref->partition };

    if (m->encrypted && ngx_queues_api_queen_unseal(api, &m->payload) != NGX_OK)
    {
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_api_queen_put_message(&out, "id", &place, m->offset, m->created);
    ngx_queues_json_escaped(&out, "transactionId", &ref->transaction_id);
    ngx_queues_api_queen_put_partition(&out, "partitionId", ref->log_id,
                                       ref->partition);
    ngx_queues_json_escaped(&out, "queue", &m->name);
    ngx_queues_json_escaped(&out, "partition", &m->partition_name);
    ngx_queues_api_queen_put_path(&out, &m->name, &m->partition_name);
    ngx_queues_json_escaped(&out, "namespace", &m->namespace);
    ngx_queues_json_escaped(&out, "task", &m->task);
    ngx_queues_json_cstring(&out, "status",
                            ngx_queues_api_queen_status(&state, m->offset));
    ngx_queues_json_raw(&out, "payload", &m->payload);
    ngx_queues_json_bool(&out, "isEncrypted", m->encrypted);
    ngx_queues_api_queen_put_optional(&out, "traceId", &m->trace_id);
    ngx_queues_api_queen_put_optional(&out, "producerSub", &m->producer);
    ngx_queues_api_queen_put_time(&out, "createdAt", m->created);

    if (m->dead_letters.nelts) {
        dead += m->dead_letters.nelts - 1;    /* the newest */

        ngx_queues_api_queen_put_optional(&out, "errorMessage", &dead->error);
        ngx_queues_json_uint(&out, "retryCount", dead->retries);

    } else {
        ngx_queues_json_null(&out, "errorMessage");
        ngx_queues_json_null(&out, "retryCount");
    }

    ngx_queues_api_queen_put_time(&out, "leaseExpiresAt", state.lease_deadline);
    ngx_queues_api_queen_put_config(&out, m->settings);
    ngx_queues_api_queen_put_consumers(&out, m);
    ngx_queues_api_queen_put_mode(&out, &state);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_message(ngx_queues_api_t *api)
{
    if (ngx_queues_api_queen_message_ref(api)) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_message, api->data,
                              ngx_queues_api_queen_message_respond);
    }
}


static void
ngx_queues_api_queen_begin_success(ngx_queues_api_t *api,
    ngx_queues_json_t *out)
{
    ngx_queues_log_message_ref_t *ref = api->data;

    ngx_queues_api_begin(api, out, 0);
    ngx_queues_json_bool(out, "success", 1);
    ngx_queues_api_queen_put_partition(out, "partitionId", ref->log_id,
                                       ref->partition);
    ngx_queues_json_escaped(out, "transactionId", &ref->transaction_id);
}


/* Messages stay in their log: only dead letters can be deleted. */

static void
ngx_queues_api_queen_message_deleted(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_json_t  out;

    if (*(uint64_t *) result->reply == 0) {
        ngx_queues_api_error(api, NGX_QUEUES_API_MESSAGE_NOT_FOUND, NULL,
                             "Message not found in the dead-letter queue");
        return;
    }

    ngx_queues_api_queen_begin_success(api, &out);
    ngx_queues_json_cstring(&out, "message", "Dead letter deleted");
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_message_delete(ngx_queues_api_t *api)
{
    ngx_queues_log_message_ref_t *ref = ngx_queues_api_queen_message_ref(api);

    if (ref
        && ngx_queues_api_queen_query(api, ngx_queues_api_queen_row_query, ref)
           == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_delete_dead, ref,
                              ngx_queues_api_queen_message_deleted);
    }
}


static void
ngx_queues_api_queen_message_retried(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_message_ref_t *ref = api->data;
    ngx_queues_log_retried_t *reply = result->reply;

    ngx_queues_json_t        out;
    ngx_queues_store_lane_t  place = { reply->log_id, reply->partition };

    ref->log_id = reply->log_id;
    ref->partition = reply->partition;

    ngx_queues_api_queen_begin_success(api, &out);
    ngx_queues_json_escaped(&out, "newTransactionId", &ref->new_transaction_id);
    ngx_queues_api_queen_put_message(&out, "messageId", &place, reply->offset,
                                     reply->created);
    ngx_queues_json_cstring(&out, "message", "Message pushed again");
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_message_retry(ngx_queues_api_t *api)
{
    ngx_queues_log_message_ref_t *ref = ngx_queues_api_queen_message_ref(api);

    if (ref
        && ngx_queues_api_queen_query(api, ngx_queues_api_queen_row_query, ref)
           == NGX_OK
        && ngx_queues_api_queen_uuid(api, &ref->new_transaction_id) == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_retry_dead, ref,
                              ngx_queues_api_queen_message_retried);
    }
}
