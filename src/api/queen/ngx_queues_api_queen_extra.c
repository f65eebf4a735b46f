
/* What routes share: permission checks, paging and response values. */

#include "ngx_queues_api_queen.h"


ngx_int_t
ngx_queues_api_queen_any(ngx_queues_api_t *api)
{
    if (api->scope == NGX_QUEUES_BASE_GLOB_ALL) {
        return NGX_OK;
    }

    return ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                                "");
}


ngx_int_t
ngx_queues_api_queen_of(ngx_queues_api_t *api, ngx_str_t *queue)
{
    if (queue->len && ngx_queues_api_permits(api, NULL, queue)) {
        return NGX_OK;
    }

    return ngx_queues_api_queen_any(api);
}


ngx_int_t
ngx_queues_api_queen_read_queue(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_queen_read_name(in, member) == NGX_OK
           ? ngx_queues_api_queen_of(in->api, member) : NGX_ERROR;
}


ngx_int_t
ngx_queues_api_queen_page(ngx_queues_api_t *api, uint64_t limit, uint64_t max,
    ngx_queues_log_filter_t *filter)
{
    const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("limit", ngx_queues_api_queen_read_clamped,
                             ngx_queues_log_filter_t, limit, .min = 1,
                             .max = max),
        ngx_queues_api_field("offset", ngx_queues_api_queen_read_clamped,
                             ngx_queues_log_filter_t, offset,
                             .max = NGX_QUEUES_API_QUEEN_OFFSET_MAX),
        ngx_queues_api_field("after", ngx_queues_api_queen_read_name,
                             ngx_queues_log_filter_t, after),
        ngx_queues_api_null_field
    };

    filter->limit = limit;

    return ngx_queues_api_queen_query(api, fields, filter);
}


void
ngx_queues_api_queen_put_page(ngx_queues_json_t *out,
    ngx_queues_log_filter_t *filter)
{
    ngx_queues_json_object(out, "pagination");
    ngx_queues_json_uint(out, "limit", filter->limit);
    ngx_queues_json_uint(out, "offset", filter->offset);
    ngx_queues_json_end_object(out);
}


ngx_int_t
ngx_queues_api_queen_partition(ngx_queues_api_t *api, ngx_str_t *text,
    ngx_queues_log_message_ref_t *message)
{
    if (ngx_queues_base_lane_parse(text, &message->log_id, &message->partition)
        != NGX_OK)
    {
        return ngx_queues_api_error(api, NGX_QUEUES_API_MESSAGE_NOT_FOUND, NULL,
                                    "Message not found");
    }

    return NGX_OK;
}


ngx_queues_log_message_ref_t *
ngx_queues_api_queen_message_ref(ngx_queues_api_t *api)
{
    ngx_str_t                      text;
    ngx_queues_log_message_ref_t  *message;

    message = ngx_queues_api_context(api, sizeof(*message));
    text = ngx_queues_api_capture(api, "partitionId");

    /* an id does not reveal the queue name, so all queues must be permitted */

    if (message == NULL
        || ngx_queues_api_queen_any(api) != NGX_OK
        || ngx_queues_api_queen_partition(api, &text, message) != NGX_OK
        || ngx_queues_api_queen_capture(api, "transactionId",
                                        &message->transaction_id)
           != NGX_OK)
    {
        return NULL;
    }

    return message;
}


uint64_t
ngx_queues_api_queen_now(void)
{
    ngx_time_t  *tp;

    tp = ngx_timeofday();

    return (uint64_t) tp->sec * 1000 + tp->msec;
}


void
ngx_queues_api_queen_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    switch (result->code) {

    case NGX_QUEUES_STORE_NO_QUEUE:
        ngx_queues_api_error(api, NGX_QUEUES_API_QUEUE_NOT_FOUND, NULL,
                             "Queue not found");
        return;

    case NGX_QUEUES_STORE_NO_LANE:
        ngx_queues_api_error(api, NGX_QUEUES_API_PARTITION_NOT_FOUND, NULL,
                             "Partition not found");
        return;

    case NGX_QUEUES_STORE_NO_SUBSCRIPTION:
        ngx_queues_api_error(api, NGX_QUEUES_API_SUBSCRIPTION_NOT_FOUND, NULL,
                             "Consumer group not found. It may have been "
                             "deleted. Nothing was changed.");
        return;

    case NGX_QUEUES_STORE_NO_MESSAGE:
        ngx_queues_api_error(api, NGX_QUEUES_API_MESSAGE_NOT_FOUND, NULL,
                             "Message not found");
        return;

    default:
        ngx_queues_api_store_error(api, result);
    }
}


void
ngx_queues_api_queen_put_optional(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *text)
{
    if (text->len) {
        ngx_queues_json_escaped(out, name, text);

    } else {
        ngx_queues_json_null(out, name);
    }
}


void
ngx_queues_api_queen_put_time(ngx_queues_json_t *out, const char *name,
    int64_t ms)
{
    u_char  buf[NGX_QUEUES_BASE_MOMENT_LEN];

    if (ms > 0) {
        ngx_queues_json_printed(out, name, buf,
                                ngx_queues_base_moment_print(buf, ms));

    } else {
        ngx_queues_json_null(out, name);
    }
}


void
ngx_queues_api_queen_put_partition(ngx_queues_json_t *out, const char *name,
    uint64_t log_id, uint64_t partition)
{
    u_char  buf[NGX_QUEUES_BASE_UUID_LEN];

    ngx_queues_json_printed(out, name, buf,
                            ngx_queues_base_lane_print(buf, log_id, partition));
}


void
ngx_queues_api_queen_put_message(ngx_queues_json_t *out, const char *name,
    const ngx_queues_store_lane_t *place, uint64_t offset, uint64_t ms)
{
    u_char  uuid[NGX_QUEUES_BASE_UUID_SIZE], buf[NGX_QUEUES_BASE_UUID_LEN];

    ngx_queues_base_lane_message(uuid, ms, place->queue, place->lane, offset);
    ngx_queues_json_printed(out, name, buf,
                            ngx_queues_base_uuid_print(buf, uuid));
}
