
#include "ngx_queues_store_lookup.h"
#include "../core/ngx_queues_store_call.h"


#define NGX_QUEUES_STORE_LOOKUP_ARGS  3      /* before the ids */
#define NGX_QUEUES_STORE_LOOKUP_ELTS  4      /* before the messages */


static ngx_int_t ngx_queues_store_peek_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);
static ngx_int_t ngx_queues_store_lookup_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);
static ngx_int_t ngx_queues_store_scan_parse(ngx_queues_redis_reply_t *reply,
    ngx_uint_t from, ngx_queues_store_result_t *result);


ngx_int_t
ngx_queues_store_peek(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_peek_e state, ngx_uint_t limit, ngx_str_t *cursor,
    ngx_queues_store_done_pt done, void *data)
{
    u_char     buf[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_str_t  args[4];

    static ngx_str_t  states[] = {
        ngx_string("v"), ngx_string("f"), ngx_string("d")
    };

    args[0] = *ref;
    args[1] = states[state];
    (void) ngx_queues_store_number_arg(&args[2], buf, (int64_t) limit);
    args[3] = *cursor;

    return ngx_queues_store_call("peek", root, args, 4, NGX_QUEUES_STORE_READS,
                                 ngx_queues_store_peek_parse, done, data);
}


ngx_int_t
ngx_queues_store_lookup_add(ngx_queues_store_lookup_t *lookup, ngx_str_t *id)
{
    u_char      *text, uuid[NGX_QUEUES_BASE_UUID_SIZE];
    ngx_uint_t   i;

    if (lookup->nids == NGX_QUEUES_STORE_LOOKUP_MAX
        || ngx_queues_base_uuid_parse(id, uuid) != NGX_OK)
    {
        return NGX_ERROR;
    }

    text = lookup->ids[lookup->nids];
    (void) ngx_queues_base_uuid_print(text, uuid);

    for (i = 0; i < lookup->nids; i++) {
        if (ngx_memcmp(lookup->ids[i], text, NGX_QUEUES_BASE_UUID_LEN) == 0) {
            return NGX_OK;
        }
    }

    lookup->outcomes[lookup->nids++] = NGX_QUEUES_STORE_LOOKUP_PENDING;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_lookup(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_lookup_t *lookup, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_str_t                 args[NGX_QUEUES_STORE_LOOKUP_ARGS
                                   + NGX_QUEUES_STORE_LOOKUP_MAX];
    ngx_uint_t                i, n;
    ngx_queues_store_call_t  *call;

    static const char  *functions[] = {
        "message_get", "message_delete", "message_redrive"
    };

    call = ngx_queues_store_call_create(root, ngx_queues_store_lookup_parse,
                                        done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    args[0] = *ref;
    args[1] = lookup->destination;
    args[2].data = lookup->cursor;
    args[2].len = lookup->cursor_len;

    n = NGX_QUEUES_STORE_LOOKUP_ARGS;

    for (i = 0; i < lookup->nids; i++) {
        if (lookup->outcomes[i] == NGX_QUEUES_STORE_LOOKUP_PENDING) {
            args[n].data = lookup->ids[i];
            args[n++].len = NGX_QUEUES_BASE_UUID_LEN;
        }
    }

    call->nreceipts = n - NGX_QUEUES_STORE_LOOKUP_ARGS;

    return ngx_queues_store_call_start(call, functions[lookup->action], args,
                                       n);
}


ngx_int_t
ngx_queues_store_lookup_advance(ngx_queues_store_lookup_t *lookup,
    ngx_queues_store_result_t *result)
{
    u_char      *outcome;
    ngx_str_t   *cursor;
    ngx_uint_t   i, pending;

    outcome = result->ok;
    pending = 0;

    for (i = 0; i < lookup->nids; i++) {
        if (lookup->outcomes[i] == NGX_QUEUES_STORE_LOOKUP_PENDING) {
            pending += (*outcome == NGX_QUEUES_STORE_LOOKUP_PENDING);
            lookup->outcomes[i] = *outcome++;
        }
    }

    cursor = ngx_queues_store_cursor(result);
    lookup->cursor_len = cursor->len;

    if (cursor->len) {
        ngx_memcpy(lookup->cursor, cursor->data, cursor->len);
    }

    return (pending && result->more) ? NGX_AGAIN : NGX_OK;
}


static ngx_int_t
ngx_queues_store_peek_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    return ngx_queues_store_scan_parse(reply, 1, result);
}


/* cursor outcomes more remaining */

static ngx_int_t
ngx_queues_store_lookup_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    int64_t    more;
    ngx_str_t  outcomes;

    if (ngx_queues_store_scan_parse(reply, NGX_QUEUES_STORE_LOOKUP_ELTS, result)
        != NGX_OK
        || ngx_queues_store_string(&reply->elts[1], &outcomes) != NGX_OK
        || outcomes.len != call->nreceipts
        || ngx_queues_store_integer(&reply->elts[2], &more) != NGX_OK)
    {
        return NGX_ERROR;
    }

    result->ok = outcomes.data;
    result->nok = outcomes.len;
    result->more = (more != 0);

    return ngx_queues_store_integer(&reply->elts[3], &result->remaining);
}


/* the cursor comes first, and a receive reply starts at element "from" */

static ngx_int_t
ngx_queues_store_scan_parse(ngx_queues_redis_reply_t *reply, ngx_uint_t from,
    ngx_queues_store_result_t *result)
{
    ngx_str_t  cursor;

    if (reply->type != NGX_QUEUES_REDIS_ARRAY
        || ngx_queues_store_messages_parse(reply, from, result) != NGX_OK
        || ngx_queues_store_string(&reply->elts[0], &cursor) != NGX_OK
        || cursor.len > NGX_QUEUES_STORE_CURSOR_MAX)
    {
        return NGX_ERROR;
    }

    result->values = ngx_pcalloc(reply->pool, sizeof(ngx_queues_store_value_t));
    if (result->values == NULL) {
        return NGX_ERROR;
    }

    result->values[0].text = cursor;
    result->nvalues = 1;

    return NGX_OK;
}
