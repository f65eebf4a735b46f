
#include "ngx_queues_store_queue_call.h"
#include "../backlog/ngx_queues_store_pack.h"


/* a message's deduplication key, for send_fifo and for send_unique */
typedef ngx_queues_store_send_t  ngx_queues_DEDUPLICATION_t;
typedef ngx_queues_store_send_t  ngx_queues_DEDUPLICATION_KEY_t;

typedef ngx_queues_store_delay_t  ngx_queues_DELAY_t;

typedef struct {
    uint64_t              length;      /* of the longest decoded body */
    const ngx_str_t      *declaration; /* or NULL */
    ngx_uint_t            needs_fair;  /* see redis/queue/send.lua */
} ngx_queues_LONGEST_t;

typedef struct {
    ngx_str_t             ref;
    ngx_queues_LONGEST_t  longest;
    ngx_str_t             attributes;  /* of send_with */
    ngx_queues_list_t     messages;
} ngx_queues_store_send_args_t;

/* the context of a send: decoded lengths, to report which one is too big */
typedef struct {
    ngx_uint_t         n;
    size_t             lengths[];
} ngx_queues_store_lengths_t;


/* "id"; of a FIFO queue "id:seq", of a duplicate "id:seq:G" or "id:0:G" */

static ngx_int_t
ngx_queues_store_sent_word(ngx_str_t *word, ngx_queues_store_sent_t *sent)
{
    ngx_str_t  text, id;

    text = *word;

    if (ngx_queues_base_word(&text, ':', &id) != NGX_OK
        || ngx_queues_store_spot(&id, &sent->spot) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (text.len == 0) {
        return NGX_OK;
    }

    if (ngx_queues_store_number(&text, ':', &sent->seq) != NGX_OK) {
        return NGX_ERROR;
    }

    if (text.len == 0) {
        return NGX_OK;
    }

    sent->duplicate = 1;

    return ngx_queues_base_decimal_parse(&text, &sent->place.generation);
}


/* "Q G id ...", and what became of a copy */

static ngx_int_t
ngx_queues_store_copy_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_lengths_t *lengths = call->context;

    size_t                          taken;
    ngx_str_t                       text, word;
    ngx_uint_t                      i;
    ngx_queues_store_send_reply_t  *send;

    if (ngx_queues_store_string(reply, &text) != NGX_OK
        || ngx_queues_store_place_words(&text, ' ', &result->place) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (call->shared) {

        /* merged calls take one id each */

        taken = ngx_min(call->shared->taken, text.len);

        word.data = text.data + taken;
        word.len = text.len - taken;

        if (ngx_queues_base_word(&word, ' ', &text) != NGX_OK) {
            return NGX_ERROR;
        }

        call->shared->taken += text.len + 1;
    }

    send = ngx_pcalloc(reply->pool,
                       sizeof(*send) + lengths->n * sizeof(*send->sent));
    if (send == NULL) {
        return NGX_ERROR;
    }

    send->sent = (ngx_queues_store_sent_t *) &send[1];
    send->nsent = lengths->n;

    result->reply = send;

    for (i = 0; i < send->nsent; i++) {
        send->sent[i].place = result->place;

        if (ngx_queues_base_word(&text, ' ', &word) != NGX_OK
            || ngx_queues_store_sent_word(&word, &send->sent[i]) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    send->copy = text;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_send_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_send_reply_t  *send;

    if (ngx_queues_store_copy_parse(call, reply, result) != NGX_OK) {
        return NGX_ERROR;
    }

    send = result->reply;

    return send->copy.len ? NGX_ERROR : NGX_OK;
}


ngx_int_t
ngx_queues_store_send_error(ngx_queues_store_call_t *call, ngx_str_t *text,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_lengths_t *lengths = call->context;

    uint64_t    limit;
    ngx_uint_t  i;

    if (result->code == NGX_QUEUES_STORE_PACK) {
        result->detail = *text;
    }

    if (result->code != NGX_QUEUES_STORE_TOO_BIG
        || ngx_queues_base_decimal_parse(text, &limit) != NGX_OK)
    {
        return NGX_OK;
    }

    result->limit = (int64_t) limit;

    for (i = 0; i < lengths->n; i++) {
        if (lengths->lengths[i] > limit) {
            result->index = i;
            break;
        }
    }

    return NGX_OK;
}


static ngx_inline void
ngx_queues_store_key_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_store_send_t *message, size_t hash_size)
{
    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, 1 + message->id.len + 2 * hash_size
                                           + message->token.len);
    if (p == NULL) {
        return;
    }

    if (message->id.len) {
        *p++ = 'd';
        p = ngx_cpymem(p, message->id.data, message->id.len);

    } else if (message->token.len) {
        *p++ = 'k';
        p = ngx_hex_dump(p, (u_char *) message->hash, hash_size);
        p = ngx_cpymem(p, message->token.data, message->token.len);

    } else if (hash_size) {
        *p++ = 'h';
        p = ngx_hex_dump(p, (u_char *) message->hash, hash_size);
    }

    ngx_queues_encode_commit(encoder, p);
}


static void
ngx_queues_deduplication_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_store_key_encode(encoder, member, NGX_QUEUES_STORE_HASH_SIZE);
}


static void
ngx_queues_deduplication_key_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_store_key_encode(encoder, member, 0);
}


/* see redis/queue/delay.lua */

static void
ngx_queues_delay_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_delay_t *delay = member;

    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, 1 + NGX_QUEUES_BASE_DECIMAL_MAX);
    if (p == NULL) {
        return;
    }

    if (delay->kind == NGX_QUEUES_DELAY_OPTIONAL) {
        *p++ = '?';

    } else if (delay->kind == NGX_QUEUES_DELAY_DUE_TIME) {
        *p++ = '@';
    }

    if (delay->kind != NGX_QUEUES_DELAY_DEFAULT) {
        p = ngx_queues_base_decimal_print(p, (uint64_t) delay->value);
    }

    ngx_queues_encode_commit(encoder, p);
}


static void
ngx_queues_longest_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_LONGEST_t *longest = member;

    u_char  *p;
    size_t   len;

    len = longest->declaration ? longest->declaration->len : 0;

    p = ngx_queues_encode_reserve(encoder, 1 + NGX_QUEUES_BASE_DECIMAL_MAX + len);
    if (p == NULL) {
        return;
    }

    if (longest->needs_fair) {
        *p++ = '+';
    }

    p = ngx_queues_base_decimal_print(p, longest->length);

    if (len) {
        p = ngx_cpymem(p, longest->declaration->data, len);
    }

    ngx_queues_encode_commit(encoder, p);
}


static const ngx_queues_codec_t  ngx_queues_codec_LONGEST = {
    .encode = ngx_queues_longest_encode
};

static const ngx_queues_codec_t  ngx_queues_codec_DELAY = {
    .encode = ngx_queues_delay_encode
};

static const ngx_queues_codec_t  ngx_queues_codec_DEDUPLICATION = {
    .encode = ngx_queues_deduplication_encode
};

static const ngx_queues_codec_t  ngx_queues_codec_DEDUPLICATION_KEY = {
    .encode = ngx_queues_deduplication_key_encode
};


static const ngx_queues_column_t  ngx_queues_store_body_columns[] = {
    ngx_queues_column(ngx_queues_store_send_t, body, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_send_with_columns[] = {
    ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
    ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
    ngx_queues_column(ngx_queues_store_send_args_t, attributes, TEXT),
    ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
                           ngx_queues_store_body_columns),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_send_unique_columns[] = {
    ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
    ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
    ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
        ngx_queues_columns(
            ngx_queues_column_value(key, DEDUPLICATION_KEY),
            ngx_queues_column(ngx_queues_store_send_t, delay, DELAY),
            ngx_queues_column(ngx_queues_store_send_t, body, TEXT),
            ngx_queues_column(ngx_queues_store_send_t, attributes, TEXT))),
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_send_fifo_columns[] = {
    ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
    ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
    ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
        ngx_queues_columns(
            ngx_queues_column(ngx_queues_store_send_t, group, TEXT),
            ngx_queues_column_value(deduplication, DEDUPLICATION),
            ngx_queues_column(ngx_queues_store_send_t, body, TEXT),
            ngx_queues_column(ngx_queues_store_send_t, attributes, TEXT))),
    ngx_queues_null_column
};


static const ngx_queues_function_t  ngx_queues_store_send_function = {
    .name = "send",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
        ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
                               ngx_queues_store_body_columns)),
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_send_with_function = {
    .name = "send_with",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_send_with_columns,
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_send_each_function = {
    .name = "send_each",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
        ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_send_t, delay, DELAY),
                ngx_queues_column(ngx_queues_store_send_t, body, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, attributes, TEXT)))),
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_send_unique_function = {
    .name = "send_unique",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_send_unique_columns,
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_send_fifo_function = {
    .name = "send_fifo",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_send_fifo_columns,
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_enqueue_function = {
    .name = "enqueue",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_send_with_columns,
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_enqueue_unique_function = {
    .name = "enqueue_unique",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_send_unique_columns,
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_enqueue_fifo_function = {
    .name = "enqueue_fifo",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_send_fifo_columns,
    .parse = ngx_queues_store_send_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_copy_function = {
    .name = "enqueue_copy",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
        ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
            ngx_queues_columns(
                ngx_queues_column_value(key, DEDUPLICATION_KEY),
                ngx_queues_column(ngx_queues_store_send_t, delay, DELAY),
                ngx_queues_column(ngx_queues_store_send_t, body, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, attributes, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, archive, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, packed_copy, TEXT)))),
    .parse = ngx_queues_store_copy_parse,
    .error = ngx_queues_store_send_error
};

static const ngx_queues_function_t  ngx_queues_store_copy_fifo_function = {
    .name = "enqueue_copy_fifo",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_send_args_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_send_args_t, longest, LONGEST),
        ngx_queues_column_rows(ngx_queues_store_send_args_t, messages, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_send_t, group, TEXT),
                ngx_queues_column_value(deduplication, DEDUPLICATION),
                ngx_queues_column(ngx_queues_store_send_t, body, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, attributes, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, archive, TEXT),
                ngx_queues_column(ngx_queues_store_send_t, packed_copy, TEXT)))),
    .parse = ngx_queues_store_copy_parse,
    .error = ngx_queues_store_send_error
};


ngx_int_t
ngx_queues_store_send_start(const ngx_queues_store_sending_t *send,
    const ngx_str_t *declaration)
{
    const ngx_queues_function_t *function = send->function;

    ngx_uint_t                     i;
    ngx_queues_store_call_t       *call;
    ngx_queues_store_lengths_t    *lengths;
    ngx_queues_store_send_args_t   args = {
        send->ref, { 0, declaration, 0 }, send->messages->attributes,
        { send->messages, send->n }
    };

    call = ngx_queues_store_prepare(function, (ngx_str_t *) &send->root,
                                    sizeof(*lengths) + send->n * sizeof(size_t),
                                    send->done, send->data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    lengths = call->context;
    lengths->n = send->n;
    call->messages = send->n;

    for (i = 0; i < send->n; i++) {
        lengths->lengths[i] = send->messages[i].length;
        args.longest.length = ngx_max(args.longest.length, lengths->lengths[i]);
        args.longest.needs_fair |= send->messages[i].needs_fair;
    }

    if (send->n == 1 && declaration == NULL
        && (function == &ngx_queues_store_send_function
            || function == &ngx_queues_store_send_with_function
            || function == &ngx_queues_store_enqueue_function))
    {
        call->merge = NGX_QUEUES_STORE_MERGE_ARGS;

        /* messages that fit into any queue can merge whatever their length */

        if (args.longest.length <= NGX_QUEUES_STORE_MAX_BYTES_MIN) {
            args.longest.length = 0;
        }
    }

    return ngx_queues_store_start(call, &args);
}


ngx_int_t
ngx_queues_store_send_as(const ngx_queues_function_t *function, ngx_str_t *root,
    ngx_str_t *ref, ngx_queues_store_send_t *messages, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_int_t                   rc;
    ngx_uint_t                  i;
    ngx_queues_store_sending_t  send = {
        function, *root, *ref, messages, n, done, data
    };

    rc = NGX_DECLINED;

    for (i = 0; i < n; i++) {
        if (ngx_queues_store_plain_size(&messages[i])
            >= NGX_QUEUES_STORE_PACK_MIN)
        {
            rc = ngx_queues_store_pack(&send);
            break;
        }
    }

    return rc == NGX_DECLINED ? ngx_queues_store_send_start(&send, NULL) : rc;
}


ngx_int_t
ngx_queues_store_send(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_send_t *messages, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_uint_t                    i;
    const ngx_queues_function_t  *function;

    function = &ngx_queues_store_send_function;

    for (i = 0; i < n; i++) {
        if (messages[i].id.len || messages[i].token.len) {
            function = &ngx_queues_store_send_unique_function;
            break;
        }

        if (messages[i].delay.kind || messages[i].attributes.len) {
            function = (n == 1 && !messages->delay.kind)
                       ? &ngx_queues_store_send_with_function
                       : &ngx_queues_store_send_each_function;
        }
    }

    return ngx_queues_store_send_as(function, root, ref, messages, n, done,
                                    data);
}


ngx_int_t
ngx_queues_store_send_fifo(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_send_t *messages, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_send_as(&ngx_queues_store_send_fifo_function, root,
                                    ref, messages, n, done, data);
}


ngx_int_t
ngx_queues_store_enqueue(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_send_t *message, ngx_uint_t fifo,
    ngx_queues_store_done_pt done, void *data)
{
    const ngx_queues_function_t  *function;

    if (message->archive.len) {
        function = fifo ? &ngx_queues_store_copy_fifo_function
                        : &ngx_queues_store_copy_function;

    } else if (fifo) {
        function = &ngx_queues_store_enqueue_fifo_function;

    } else if (message->id.len || message->delay.kind) {
        function = &ngx_queues_store_enqueue_unique_function;

    } else {
        function = &ngx_queues_store_enqueue_function;
    }

    return ngx_queues_store_send_as(function, root, ref, message, 1, done,
                                    data);
}
