
/* Pub/Sub: the functions that publish, lease and settle messages. */

#include "ngx_queues_store_pubsub.h"
#include "../queue/ngx_queues_store_queue_call.h"


typedef ngx_queues_store_layout_t  ngx_queues_LAYOUT_t;
typedef ngx_queues_store_fanout_t  ngx_queues_FANOUT_t;
typedef int64_t                    ngx_queues_UNLESS_ZERO_t;
typedef ngx_queues_list_t          ngx_queues_PULL_GROUPS_t;


/* empty, or "OFFSET:LENGTH:KEY" */

static void
ngx_queues_store_layout_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_layout_t *layout = member;

    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, 2 * (NGX_QUEUES_BASE_DECIMAL_MAX + 1)
                                           + layout->key.len);
    if (p == NULL) {
        return;
    }

    if (layout->attributes || layout->key.len) {
        p = ngx_queues_base_decimal_print(p, layout->attributes);
        *p++ = ':';
        p = ngx_queues_base_decimal_print(p, layout->length);
        *p++ = ':';
        p = ngx_cpymem(p, layout->key.data, layout->key.len);
    }

    ngx_queues_encode_commit(encoder, p);
}


static void
ngx_queues_store_fanout_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_fanout_t *fanout = member;

    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, NGX_INT_T_LEN + 1 + NGX_SIZE_T_LEN);

    if (p) {
        p = ngx_sprintf(p, "%ui %uz", fanout->count, fanout->size);
        ngx_queues_encode_commit(encoder, p);
    }
}


/* a trailing argument that is omitted if it is 0 */

static void
ngx_queues_store_unless_zero_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const int64_t *n = member;

    if (*n) {
        ngx_queues_encode_int(encoder, *n);
    }
}


/* adjacent receipts of one pull are a group: queue, generation, token, ids */

static void
ngx_queues_store_groups_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_list_t *list = member;

    ngx_queues_store_receipt_t  *receipt, *next, *end;

    receipt = list->elts;
    end = receipt + list->nelts;

    while (receipt < end) {
        next = receipt + 1;

        while (next < end
               && next->token == receipt->token
               && next->place.queue == receipt->place.queue
               && next->place.generation == receipt->place.generation)
        {
            next++;
        }

        ngx_queues_codec_SHORT_ID.encode(encoder, NULL, &receipt->place.queue);
        ngx_queues_encode_int(encoder, (int64_t) receipt->place.generation);
        ngx_queues_encode_int(encoder, (int64_t) receipt->token);
        ngx_queues_store_join_spots(encoder, &receipt->spot, next - receipt,
                                    sizeof(*receipt));
        receipt = next;
    }
}


static void
ngx_queues_store_sub_flags_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_sub_flags_t *flags = member;

    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, sizeof("oer"));

    if (p) {
        p = ngx_sprintf(p, "%s%s%s", flags->ordered ? "o" : "",
                        flags->exactly_once ? "e" : "",
                        flags->retains_acked ? "r" : "");
        ngx_queues_encode_commit(encoder, p);
    }
}


static ngx_int_t
ngx_queues_store_sub_flags_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    ngx_queues_store_sub_flags_t *flags = member;

    size_t     i;
    ngx_str_t  letters;

    if (ngx_queues_codec_TEXT.decode(decoder, column, &letters) != NGX_OK) {
        return NGX_ERROR;
    }

    for (i = 0; i < letters.len; i++) {

        switch (letters.data[i]) {

        case 'd':
            flags->dead_letters = 1;
            break;

        case 'e':
            flags->exactly_once = 1;
            break;

        case 'o':
            flags->ordered = 1;
            break;

        default:
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static const ngx_queues_codec_t
    ngx_queues_codec_LAYOUT = { ngx_queues_store_layout_encode, NULL },
    ngx_queues_codec_FANOUT = { ngx_queues_store_fanout_encode, NULL },
    ngx_queues_codec_PULL_GROUPS = { ngx_queues_store_groups_encode, NULL },
    ngx_queues_codec_UNLESS_ZERO = { ngx_queues_store_unless_zero_encode,
                                     NULL };

const ngx_queues_codec_t  ngx_queues_codec_SUB_FLAGS = {
    ngx_queues_store_sub_flags_encode, ngx_queues_store_sub_flags_decode
};


static ngx_int_t
ngx_queues_store_publish_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_str_t  text;

    result->reply = call->context;

    if (ngx_queues_store_string(reply, &text) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_store_spot(&text, result->reply);
}


static ngx_int_t
ngx_queues_store_pull_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_pulled_t *pulled = call->context;

    ngx_queues_decoder_t  decoder = { 0 };

    if (reply->type != NGX_QUEUES_REDIS_ARRAY || reply->nelts == 0) {
        return NGX_ERROR;
    }

    result->reply = pulled;

    decoder.pos = reply->elts;
    decoder.end = reply->elts + 1;

    if (ngx_queues_store_sub_flags_decode(&decoder, NULL, &pulled->flags)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_messages_parse(reply, 1, result);
}


static ngx_int_t
ngx_queues_store_settled_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_sub_settled_t  *settled;

    if (ngx_queues_decode_reply(call, reply, result) != NGX_OK) {
        return NGX_ERROR;
    }

    settled = result->reply;

    return settled->outcomes.len == call->messages ? NGX_OK : NGX_ERROR;
}


static const ngx_queues_column_t  ngx_queues_pubsub_message_row[] = {
    ngx_queues_column(ngx_queues_store_published_t, body, TEXT),
    ngx_queues_column(ngx_queues_store_published_t, layout, LAYOUT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_settled[] = {
    ngx_queues_column(ngx_queues_store_sub_settled_t, flags, SUB_FLAGS),
    ngx_queues_column(ngx_queues_store_sub_settled_t, outcomes, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_lease_group[] = {
    ngx_queues_column(ngx_queues_store_lease_group_t, leased, TEXT),
    ngx_queues_column(ngx_queues_store_lease_group_t, expires_in, UINT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_lease_report[] = {
    ngx_queues_column(ngx_queues_store_lease_report_t, token, UINT),
    ngx_queues_column(ngx_queues_store_lease_report_t, count, UINT),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_store_topic_publish_function = {
    .name = "topic_publish",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_publish_t, name, TEXT),
        ngx_queues_column_rows(ngx_queues_store_publish_t, messages, ROWS,
                               ngx_queues_pubsub_message_row),
        ngx_queues_column(ngx_queues_store_publish_t, max_fanout, FANOUT)),
    .parse = ngx_queues_store_publish_parse
};

static const ngx_queues_function_t  ngx_queues_store_sub_pull_function = {
    .name = "sub_pull",
    .flags = NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_pull_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_pull_t, max, INT),
        ngx_queues_column(ngx_queues_store_pull_t, wait, INT),
        ngx_queues_column(ngx_queues_store_pull_t, token, UINT),
        ngx_queues_column(ngx_queues_store_pull_t, bytes, UNLESS_ZERO),
        ngx_queues_column(ngx_queues_store_pull_t, deadline, UNLESS_ZERO)),
    .parse = ngx_queues_store_pull_parse
};

static const ngx_queues_function_t  ngx_queues_store_sub_ack_function = {
    .name = "sub_ack",
    .flags = NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sub_receipts_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, receipts,
                          PULL_GROUPS)),
    .reply = ngx_queues_pubsub_settled,
    .parse = ngx_queues_store_settled_parse
};

static const ngx_queues_function_t  ngx_queues_store_sub_modify_function = {
    .name = "sub_modify",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sub_receipts_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, deadline, INT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, receipts,
                          PULL_GROUPS)),
    .reply = ngx_queues_pubsub_settled,
    .parse = ngx_queues_store_settled_parse
};

const ngx_queues_function_t  ngx_queues_store_sub_leases_function = {
    .name = "sub_leases",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sub_receipts_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, tag, UINT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, owner, UINT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, deadline, INT),
        ngx_queues_column(ngx_queues_store_sub_receipts_t, receipts,
                          PULL_GROUPS)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sub_leases_t, mailbox, UINT),
        ngx_queues_column_rows(ngx_queues_store_sub_leases_t, groups, LIST,
                               ngx_queues_pubsub_lease_group),
        ngx_queues_column_rows(ngx_queues_store_sub_leases_t, reports, ROWS,
                               ngx_queues_pubsub_lease_report))
};


ngx_int_t
ngx_queues_store_topic_publish(ngx_str_t *root,
    const ngx_queues_store_publish_t *args, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_queues_store_call_t  *call;

    call = ngx_queues_store_prepare(&ngx_queues_store_topic_publish_function,
                                    root, sizeof(ngx_queues_base_spot_t), done,
                                    data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    call->messages = args->messages.nelts;

    return ngx_queues_store_start(call, args);
}


u_char *
ngx_queues_store_pubsub_id(u_char *p, ngx_queues_base_spot_t *spot,
    ngx_uint_t n)
{
    u_char     digits[NGX_QUEUES_BASE_DECIMAL_MAX], *last;
    ngx_int_t  pad;

    p = ngx_queues_base_decimal_print(p, spot->major);

    last = ngx_queues_base_decimal_print(digits, spot->minor + n);
    pad = NGX_QUEUES_STORE_PUBSUB_DIGITS - (last - digits);

    while (pad-- > 0) {
        *p++ = '0';
    }

    return ngx_cpymem(p, digits, last - digits);
}


ngx_int_t
ngx_queues_store_sub_pull(ngx_str_t *root, ngx_queues_store_pull_t *pull,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_queues_store_call_t  *call;

    if (pull->deadline == 0 && ngx_queues_store_token(&pull->token) != NGX_OK) {
        return NGX_ERROR;
    }

    call = ngx_queues_store_prepare(&ngx_queues_store_sub_pull_function, root,
                                    sizeof(ngx_queues_store_pulled_t), done,
                                    data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    call->token = pull->token;
    call->late = ngx_queues_store_receive_late;
    call->messages = (ngx_uint_t) pull->max;

    return ngx_queues_store_start(call, pull);
}


ngx_int_t
ngx_queues_store_stream_init(ngx_queues_store_pull_t *pull)
{
    if (ngx_queues_store_token(&pull->token) != NGX_OK) {
        return NGX_ERROR;
    }

    /* the tag lasts for at least 2^19 pulls, and the token never overflows */

    pull->token &= ~((uint64_t) 1 << 39 | (uint64_t) 1 << 19);

    return ngx_queues_store_token(&pull->owner);
}


ngx_int_t
ngx_queues_store_sub_settle(ngx_str_t *root,
    const ngx_queues_store_sub_receipts_t *args, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_queues_store_call_t  *call;

    call = ngx_queues_store_prepare(args->deadline < 0
                                    ? &ngx_queues_store_sub_ack_function
                                    : &ngx_queues_store_sub_modify_function,
                                    root, 0, done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    call->messages = args->receipts.nelts;

    return ngx_queues_store_start(call, args);
}
