
#include "ngx_queues_api_sqs_settings.h"


#define NGX_QUEUES_SQS_TAG_KEY_MAX    128
#define NGX_QUEUES_SQS_TAG_VALUE_MAX  256


static ngx_int_t
ngx_queues_sqs_check_tag(ngx_queues_sqs_t *sqs, ngx_uint_t index,
    ngx_str_t *key, ngx_str_t *value)
{
    if (index == NGX_QUEUES_STORE_TAGS_MAX) {
        return ngx_queues_sqs_invalid(sqs, "A request can have at most 50 "
                                      "tags.");
    }

    if (!ngx_queues_sqs_is_text(key, 1, NGX_QUEUES_SQS_TAG_KEY_MAX)
        || (value
            && !ngx_queues_sqs_is_text(value, 0, NGX_QUEUES_SQS_TAG_VALUE_MAX)))
    {
        return ngx_queues_sqs_invalid(sqs, "Tag \"%*s\" must have a key of 1 "
                                      "to 128 characters and a value of at "
                                      "most 256, without control characters.",
                                      ngx_queues_sqs_excerpt(key));
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_sqs_read_tags(ngx_queues_sqs_t *sqs,
    ngx_queues_store_metadata_t *metadata)
{
    ngx_queues_sqs_param_t  *tag;

    tag = ngx_queues_sqs_param(&sqs->params, NGX_QUEUES_SQS_TAGS);

    metadata->tags.elts = ngx_queues_sqs_alloc(sqs, tag->count
                                                    * sizeof(ngx_keyval_t));
    if (metadata->tags.elts == NULL) {
        return NGX_ERROR;
    }

    for (tag = tag->children; tag; tag = tag->next) {

        if (ngx_queues_sqs_check_tag(sqs, metadata->tags.nelts, &tag->name,
                                     &tag->value)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        ngx_queues_sqs_add_pair(&metadata->tags, tag->name, tag->value);
    }

    return NGX_OK;
}


void
ngx_queues_sqs_tag(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_queues_store_sqs_tag_t  args = { .ref = api->ref };

    if (ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_TAGS)
        && ngx_queues_sqs_read_tags(sqs, &args.metadata) == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_sqs_tag, &args,
                              ngx_queues_sqs_respond_empty);
    }
}


void
ngx_queues_sqs_untag(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_str_t                      keys[NGX_QUEUES_STORE_TAGS_MAX];
    ngx_uint_t                     n;
    ngx_queues_sqs_param_t        *key;
    ngx_queues_store_sqs_untag_t   args = { api->ref, { keys, 0 } };

    key = ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_TAG_KEYS);
    if (key == NULL) {
        return;
    }

    for (key = key->children, n = 0; key; key = key->next) {

        if (ngx_queues_sqs_check_tag(sqs, n, &key->value, NULL) != NGX_OK) {
            return;
        }

        keys[n++] = key->value;
    }

    args.keys.nelts = n;

    ngx_queues_api_invoke(api, ngx_queues_store_sqs_untag, &args,
                          ngx_queues_sqs_respond_empty);
}


static void
ngx_queues_sqs_respond_tags(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_store_sqs_queue_t *stored = result->reply;
    ngx_keyval_t *tags = stored->metadata.tags.elts;

    ngx_uint_t                   i;
    ngx_queues_sqs_collection_t  map = { "Tags", "Tag", "Key", 0 };

    ngx_queues_sqs_open_result(sqs);

    for (i = 0; i < stored->metadata.tags.nelts; i++) {
        ngx_queues_sqs_put_item(&sqs->out, &map, &tags[i].key, &tags[i].value);
    }

    ngx_queues_sqs_close_collection(&sqs->out, &map);
    (void) ngx_queues_sqs_respond(sqs);
}


void
ngx_queues_sqs_list_tags(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_sqs_get, &api->ref,
                          ngx_queues_sqs_respond_tags);
}
