
/*
 * An acknowledgement, of a call by itself or in a transaction: how it is read,
 * and what is said of it.
 */

#include "ngx_queues_api_queen.h"
#include "../../base/text/ngx_queues_base_utf8.h"


/* bytes of an error that a dead letter keeps */
#define NGX_QUEUES_API_QUEEN_ERROR_MAX  4096


typedef struct {
    ngx_queues_store_log_ack_t     ack;
    ngx_str_t                      partition_id;
} ngx_queues_api_queen_ack_input_t;


/* all other words mean that it failed */

static const ngx_conf_enum_t  ngx_queues_api_queen_statuses[] = {
    { ngx_string("completed"), NGX_QUEUES_STORE_LOG_COMPLETED },
    { ngx_string("success"), NGX_QUEUES_STORE_LOG_COMPLETED },
    { ngx_string("acked"), NGX_QUEUES_STORE_LOG_COMPLETED },
    { ngx_string("ok"), NGX_QUEUES_STORE_LOG_COMPLETED },
    { ngx_string("retry"), NGX_QUEUES_STORE_LOG_RETRY },
    { ngx_string("dlq"), NGX_QUEUES_STORE_LOG_DLQ },
    { ngx_null_string, NGX_QUEUES_STORE_LOG_FAILED }
};


/* A value that is not a string counts as missing. */

static ngx_int_t
ngx_queues_api_queen_read_id(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING) {
        return NGX_OK;
    }

    return ngx_queues_api_queen_canonical(in->api, &in->value.raw, member);
}


static ngx_int_t
ngx_queues_api_queen_read_place(ngx_queues_api_input_t *in, void *member)
{
    return in->value.type == NGX_QUEUES_BASE_JSON_STRING
           ? ngx_queues_api_queen_read_raw(in, member) : NGX_OK;
}


static ngx_int_t
ngx_queues_api_queen_read_lease(ngx_queues_api_input_t *in, void *member)
{
    /* a value that is not a string matches no lease */

    ngx_str_set((ngx_str_t *) member, "-");

    return ngx_queues_api_queen_read_id(in, member);
}


static ngx_int_t
ngx_queues_api_queen_read_status(ngx_queues_api_input_t *in, void *member)
{
    const ngx_conf_enum_t  *s;

    for (s = ngx_queues_api_queen_statuses; s->name.len; s++) {
        if (in->value.type == NGX_QUEUES_BASE_JSON_STRING
            && ngx_queues_base_json_equal(&in->value.raw,
                                          (ngx_str_t *) &s->name))
        {
            break;
        }
    }

    *(ngx_queues_store_log_status_e *) member = s->value;

    return NGX_OK;
}


/* A long error is truncated between two characters. */

static ngx_int_t
ngx_queues_api_queen_read_error(ngx_queues_api_input_t *in, void *member)
{
    u_char             *p;
    ngx_str_t           decoded;
    ngx_queues_json_t   out;

    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING
        || in->value.raw.len <= NGX_QUEUES_API_QUEEN_ERROR_MAX)
    {
        return ngx_queues_api_queen_read_id(in, member);
    }

    p = ngx_pnalloc(in->api->op->pool, in->value.raw.len);
    if (p == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    decoded.data = p;
    decoded.len = ngx_queues_base_json_decode(p, &in->value.raw) - p;
    decoded.len = ngx_queues_base_utf8_prefix(p, decoded.len,
                                              NGX_QUEUES_API_QUEEN_ERROR_MAX);

    ngx_queues_json_init(&out, in->api->op->pool, 0);
    ngx_queues_json_append_text(&out, &decoded);

    return ngx_queues_api_finish(in->api, &out, member);
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_ack_fields[] = {
    ngx_queues_api_field("transactionId", ngx_queues_api_queen_read_id,
                         ngx_queues_api_queen_ack_input_t, ack.id),
    ngx_queues_api_field("partitionId", ngx_queues_api_queen_read_place,
                         ngx_queues_api_queen_ack_input_t, partition_id),
    ngx_queues_api_field("leaseId", ngx_queues_api_queen_read_lease,
                         ngx_queues_api_queen_ack_input_t, ack.lease),
    ngx_queues_api_field("status", ngx_queues_api_queen_read_status,
                         ngx_queues_api_queen_ack_input_t, ack.status),
    ngx_queues_api_field("error", ngx_queues_api_queen_read_error,
                         ngx_queues_api_queen_ack_input_t, ack.error),
    ngx_queues_api_null_field
};


/* An invalid ack fails alone: the client needs the results of the others. */

ngx_int_t
ngx_queues_api_queen_read_ack(ngx_queues_api_input_t *in, ngx_str_t *group,
    ngx_queues_store_log_ack_t *ack, ngx_queues_api_queen_ack_t *item)
{
    ngx_queues_api_queen_ack_input_t  input = {
        .ack = { .group = *group, .status = NGX_QUEUES_STORE_LOG_COMPLETED }
    };

    if (in->value.type == NGX_QUEUES_BASE_JSON_OBJECT
        && ngx_queues_api_read(in, ngx_queues_api_queen_ack_fields, &input)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    *ack = input.ack;

    item->id = ack->id;
    item->ack = NULL;

    if (input.partition_id.len == 0 || ack->id.len == 0) {
        item->error = "transactionId and partitionId are required";

    } else if (ack->id.len > NGX_QUEUES_API_QUEEN_NAME_MAX) {
        item->error = "unresolvable transactionId";

    } else if (ngx_queues_base_lane_parse(&input.partition_id,
                                          &ack->place.queue, &ack->place.lane)
               != NGX_OK)
    {
        item->error = "consumer not found";

    } else if (ack->lease.len > NGX_QUEUES_API_QUEEN_NAME_MAX) {
        item->error = "invalid or expired lease";

    } else {
        item->ack = ack;
    }

    return NGX_OK;
}


const char *
ngx_queues_api_queen_verdict(ngx_queues_api_queen_ack_t *item)
{
    if (item->ack == NULL) {
        return item->error;
    }

    switch (item->ack->verdict) {

    case NGX_QUEUES_STORE_LOG_COMMITTED:
        return "already committed";

    case NGX_QUEUES_STORE_LOG_UNRESOLVABLE:
        return "unresolvable transactionId";

    case NGX_QUEUES_STORE_LOG_BEYOND:
        return "position beyond leased batch";

    case NGX_QUEUES_STORE_LOG_NO_LEASE:
        return "invalid or expired lease";

    case NGX_QUEUES_STORE_LOG_NO_CONSUMER:
        return "consumer not found";

    default: /* ACKED, NOOP, BURIED, DROPPED */
        return NULL;
    }
}
