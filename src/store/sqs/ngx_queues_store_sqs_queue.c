
/* Queues with their tags and stored-only attributes. */

#include "ngx_queues_store_sqs.h"
#include "../queue/ngx_queues_store_queue.h"


#define NGX_QUEUES_STORE_SQS_ARGS                                             \
    (2 + 2 * (NGX_QUEUES_STORE_ATTRIBUTES_MAX + NGX_QUEUES_STORE_TAGS_MAX)    \
     + NGX_QUEUES_STORE_QUEUE_ARGS)


typedef struct {
    ngx_str_t   elts[NGX_QUEUES_STORE_SQS_ARGS];
    ngx_uint_t  n;
    u_char     *pos;
    u_char      buf[2 * NGX_QUEUES_BASE_DECIMAL_MAX
                    + NGX_QUEUES_STORE_QUEUE_BUF];
} ngx_queues_store_sqs_args_t;


static void
ngx_queues_store_sqs_pair_args(ngx_queues_store_sqs_args_t *args,
    ngx_keyval_t *pairs, ngx_uint_t n)
{
    ngx_uint_t  i;

    args->pos = ngx_queues_store_number_arg(&args->elts[args->n++], args->pos,
                                            (int64_t) n);

    for (i = 0; i < n; i++) {
        args->elts[args->n++] = pairs[i].key;
        args->elts[args->n++] = pairs[i].value;
    }
}


static void
ngx_queues_store_sqs_metadata_args(ngx_queues_store_sqs_args_t *args,
    ngx_queues_store_metadata_t *metadata)
{
    args->n = 0;
    args->pos = args->buf;

    ngx_queues_store_sqs_pair_args(args, metadata->attributes,
                                   metadata->nattributes);
    ngx_queues_store_sqs_pair_args(args, metadata->tags, metadata->ntags);
}


ngx_int_t
ngx_queues_store_sqs_create(ngx_str_t *root, ngx_queues_store_queue_t *queue,
    ngx_queues_store_metadata_t *metadata, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_queues_store_call_t      *call;
    ngx_queues_store_sqs_args_t   args;

    call = ngx_queues_store_call_create(root, ngx_queues_store_queue_parse,
                                        done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_store_sqs_metadata_args(&args, metadata);
    args.n += ngx_queues_store_queue_create_args(&args.elts[args.n], args.pos,
                                                 queue);

    return ngx_queues_store_create_start(call, "sqs_create", args.elts, args.n,
                                         "queue_get", "n", &queue->name);
}


ngx_int_t
ngx_queues_store_sqs_update(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_settings_t *settings,
    ngx_queues_store_metadata_t *metadata, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_queues_store_sqs_args_t  args;

    ngx_queues_store_sqs_metadata_args(&args, metadata);
    args.n += ngx_queues_store_queue_update_args(&args.elts[args.n], args.pos,
                                                 ref, settings);

    return ngx_queues_store_call("sqs_update", root, args.elts, args.n,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_queue_parse, done, data);
}


ngx_int_t
ngx_queues_store_sqs_tag(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_metadata_t *metadata, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_queues_store_sqs_args_t  args;

    ngx_queues_store_sqs_metadata_args(&args, metadata);
    args.elts[args.n++] = *ref;

    return ngx_queues_store_call("sqs_tag", root, args.elts, args.n,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_queue_parse, done, data);
}


ngx_int_t
ngx_queues_store_sqs_untag(ngx_str_t *root, ngx_str_t *ref, ngx_str_t *keys,
    ngx_uint_t n, ngx_queues_store_done_pt done, void *data)
{
    ngx_str_t  args[1 + NGX_QUEUES_STORE_TAGS_MAX];

    args[0] = *ref;
    ngx_memcpy(&args[1], keys, n * sizeof(ngx_str_t));

    return ngx_queues_store_call("sqs_untag", root, args, 1 + n,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_integer_parse, done, data);
}


ngx_int_t
ngx_queues_store_sqs_permission(ngx_str_t *root, ngx_str_t *ref,
    ngx_str_t *label, ngx_str_t *statement, ngx_str_t *policy_id,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_str_t  args[4];

    args[0] = *ref;
    args[1] = *label;
    args[2] = *statement;
    args[3] = *policy_id;

    return ngx_queues_store_call("sqs_permission", root, args, 4,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_queue_parse, done, data);
}


ngx_int_t
ngx_queues_store_sqs_purge(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_call("sqs_purge", root, ref, 1,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_integer_parse, done, data);
}


/* Parses the metadata of a reply, and the rest with parse. */

static ngx_int_t
ngx_queues_store_sqs_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result,
    ngx_queues_store_parse_pt parse)
{
    uint64_t                  length;
    ngx_queues_redis_reply_t  queue, metadata;

    if (reply->type != NGX_QUEUES_REDIS_ARRAY || reply->nelts == 0
        || ngx_queues_store_unsigned(reply->elts, &length) != NGX_OK
        || length >= reply->nelts)
    {
        return NGX_ERROR;
    }

    queue = *reply;
    queue.elts++;
    queue.nelts = length;

    metadata = *reply;
    metadata.elts += 1 + length;
    metadata.nelts -= 1 + length;

    call->shape = "sn[ss]n[ss]";

    if (ngx_queues_store_rows_parse(call, &metadata, result) != NGX_OK) {
        return NGX_ERROR;
    }

    return parse(call, &queue, result);
}


static ngx_int_t
ngx_queues_store_sqs_parse_get(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    return ngx_queues_store_sqs_parse(call, reply, result,
                                      ngx_queues_store_queue_parse);
}


static ngx_int_t
ngx_queues_store_sqs_parse_count(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    return ngx_queues_store_sqs_parse(call, reply, result,
                                      ngx_queues_store_queue_parse_count);
}


ngx_int_t
ngx_queues_store_sqs_get(ngx_str_t *root, ngx_str_t *ref, ngx_uint_t count,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_call(count ? "sqs_count" : "sqs_get", root, ref, 1,
                                 NGX_QUEUES_STORE_READS,
                                 count ? ngx_queues_store_sqs_parse_count
                                       : ngx_queues_store_sqs_parse_get,
                                 done, data);
}


static ngx_uint_t
ngx_queues_store_sqs_pairs(ngx_queues_store_value_t *list, ngx_keyval_t *pairs,
    ngx_uint_t max)
{
    ngx_uint_t  n;

    for (n = 0; n < list[0].number && n < max; n++) {
        pairs[n].key = list[2 * n + 1].text;
        pairs[n].value = list[2 * n + 2].text;
    }

    return n;
}


void
ngx_queues_store_sqs_metadata(ngx_queues_store_result_t *result,
    ngx_queues_store_metadata_t *metadata)
{
    ngx_queues_store_value_t  *list;

    metadata->dead_letter_name = result->values[0].text;

    list = &result->values[1];
    metadata->nattributes = ngx_queues_store_sqs_pairs(
        list, metadata->attributes, NGX_QUEUES_STORE_ATTRIBUTES_MAX);

    list += 1 + 2 * list->number;
    metadata->ntags = ngx_queues_store_sqs_pairs(list, metadata->tags,
                                                 NGX_QUEUES_STORE_TAGS_MAX);
}
