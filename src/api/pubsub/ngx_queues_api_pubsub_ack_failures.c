
/*
 * The error of an exactly-once request: it lists the ids that are not
 * confirmed.  The others have taken effect.
 *
 * Without a list of ids, the status is ABORTED if some were out of order, so
 * that clients retry, and otherwise INVALID_ARGUMENT.
 */

#include "ngx_queues_api_pubsub_ack.h"


/* protobuf tags and lengths of a map entry, with its key and value */
#define NGX_QUEUES_API_ACK_ENTRY  8


static const ngx_str_t  ngx_queues_api_ack_reasons[] = {
    [NGX_QUEUES_API_ACK_INVALID] =
        ngx_string("PERMANENT_FAILURE_INVALID_ACK_ID"),
    [NGX_QUEUES_API_ACK_UNORDERED] =
        ngx_string("TRANSIENT_FAILURE_UNORDERED_ACK_ID")
};

/* clients decide by the prefix whether to retry */

static const ngx_str_t  ngx_queues_api_ack_short_reasons[] = {
    [NGX_QUEUES_API_ACK_INVALID] = ngx_string("PERMANENT_FAILURE"),
    [NGX_QUEUES_API_ACK_UNORDERED] = ngx_string("TRANSIENT_FAILURE")
};


static size_t
ngx_queues_api_ack_list_size(ngx_queues_api_ack_t *ctx,
    const ngx_str_t *reasons)
{
    size_t                    size;
    ngx_queues_api_ack_id_t  *id;

    for (size = 0, id = ctx->ids; id < ctx->ids + ctx->n; id++) {
        if (id->outcome != NGX_QUEUES_API_ACK_CONFIRMED) {
            size += NGX_QUEUES_API_ACK_ENTRY + id->id.len
                    + reasons[id->outcome].len;
        }
    }

    return size;
}


void
ngx_queues_api_ack_failures(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx)
{
    size_t                    size;
    ngx_str_t                 details;
    const char               *message;
    const ngx_str_t          *reasons;
    ngx_queues_json_t         out;
    ngx_queues_api_ack_id_t  *id;

    message = ctx->nunordered
              ? "Some acknowledgement IDs were sent out of order. Acknowledge "
                "the earlier messages of their ordering keys, then retry."
              : "Some acknowledgement IDs are no longer valid: they have "
                "expired or were already acknowledged.";

    reasons = ngx_queues_api_ack_reasons;
    size = ngx_queues_api_ack_list_size(ctx, reasons);

    if (ctx->list_max && size > ctx->list_max) {
        reasons = ngx_queues_api_ack_short_reasons;
        size = ngx_queues_api_ack_list_size(ctx, reasons);
    }

    if (ctx->list_max && size > ctx->list_max) {

        /* without the list, only the status can make clients retry */

        ngx_queues_api_error(api, ctx->nunordered
                                  ? NGX_QUEUES_API_ABORTED
                                  : NGX_QUEUES_API_INVALID_ARGUMENT,
                             NULL, "%s %ui IDs failed, too many to list.",
                             message, ctx->nrefused);
        return;
    }

    ngx_queues_api_pubsub_error_info(api, &out, "EXACTLY_ONCE_ACKID_FAILURE");

    for (id = ctx->ids; id < ctx->ids + ctx->n; id++) {
        if (id->outcome != NGX_QUEUES_API_ACK_CONFIRMED) {
            ngx_queues_json_escaped(&out, NULL, &id->id);
            ngx_queues_json_append(&out, ":", 1);
            ngx_queues_json_escaped(&out, NULL, &reasons[id->outcome]);
        }
    }

    ngx_queues_json_end_object(&out);
    ngx_queues_json_end_object(&out);

    if (ngx_queues_api_finish(api, &out, &details) == NGX_OK) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &details,
                             "%s", message);
    }
}
