
/* Reads update masks. */

#include "ngx_queues_api_pubsub_mask.h"


/*
 * Clients write "labels.cost_center" as "labels.costCenter" in JSON.  Keys have
 * no capitals, so the underscore can be restored.  Backticks may quote a key.
 */

static ngx_int_t
ngx_queues_api_mask_decode_key(ngx_queues_api_t *api, ngx_str_t *key)
{
    u_char     *start, *p;
    size_t      i, quoted;
    ngx_str_t   text;

    text = *key;
    quoted = text.len > 2 && text.data[0] == '`'
             && text.data[text.len - 1] == '`';

    start = ngx_queues_api_alloc(api, 2 * text.len);
    if (start == NULL) {
        return NGX_ERROR;
    }

    for (p = start, i = quoted; i < text.len - quoted; i++) {
        if (text.data[i] >= 'A' && text.data[i] <= 'Z') {
            *p++ = '_';
        }

        *p++ = ngx_tolower(text.data[i]);
    }

    key->data = start;
    key->len = p - start;

    if (ngx_queues_base_label_key(key) != NGX_OK) {
        return ngx_queues_api_invalid(api, "Invalid update_mask provided in "
                                      "the request: \"labels.%V\" does not "
                                      "name a valid label key.", &text);
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_mask_add(ngx_queues_api_t *api, ngx_str_t *text,
    ngx_queues_base_field_t *paths, ngx_queues_base_mask_t *mask)
{
    ngx_int_t   rc;
    ngx_str_t   path;
    ngx_uint_t  i;

    i = mask->nkeys;
    rc = ngx_queues_base_mask_parse(text, paths, mask, &path);

    if (rc == NGX_DECLINED) {
        return ngx_queues_api_invalid(api, "Invalid update_mask provided in "
                                      "the request: it names more than %d "
                                      "labels.", NGX_QUEUES_BASE_MASK_KEYS);
    }

    if (rc != NGX_OK) {
        return ngx_queues_api_invalid(api, "Invalid update_mask provided in "
                                      "the request: the field \"%V\" is "
                                      "unknown or cannot be updated.", &path);
    }

    for ( /* void */ ; i < mask->nkeys; i++) {
        if (ngx_queues_api_mask_decode_key(api, &mask->keys[i]) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* combines the masks in the query; NGX_DECLINED if it has no valid one */

static ngx_int_t
ngx_queues_api_mask_from_query(ngx_queues_api_t *api,
    ngx_queues_base_field_t *paths, ngx_queues_base_mask_t *mask)
{
    u_char                   *buf;
    ngx_int_t                 rc, found;
    ngx_str_t                 args, pair, name, value;
    ngx_queues_base_query_t   query;

    args = api->op->request->args;

    buf = ngx_queues_api_alloc(api, args.len + 1);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    found = NGX_DECLINED;

    /* a parameter that cannot be decoded must not hide the others */

    while (ngx_queues_base_word(&args, '&', &pair) == NGX_OK) {
        ngx_queues_base_query_open(&query, &pair, 0, buf);

        rc = ngx_queues_base_query_next(&query, &name, &value);

        if (rc == NGX_ERROR && pair.len > sizeof("update") - 1
            && ngx_strncmp(pair.data, "update", sizeof("update") - 1) == 0)
        {
            return NGX_DECLINED;
        }

        if (rc != NGX_OK
            || value.len == 0
            || (!ngx_queues_text_is(&name, "updateMask")
                && !ngx_queues_text_is(&name, "update_mask")))
        {
            continue;
        }

        if (ngx_queues_api_mask_add(api, &value, paths, mask) != NGX_OK) {
            return NGX_ERROR;
        }

        found = NGX_OK;
    }

    return found;
}


/* 1 if the first mask has every key of the second */

static ngx_uint_t
ngx_queues_api_mask_has_keys(ngx_queues_base_mask_t *mask,
    ngx_queues_base_mask_t *other)
{
    ngx_uint_t  i, k;

    for (i = 0; i < other->nkeys; i++) {

        for (k = 0; k < mask->nkeys; k++) {
            if (ngx_queues_same_name(&mask->keys[k], &other->keys[i])) {
                break;
            }
        }

        if (k == mask->nkeys) {
            return 0;
        }
    }

    return 1;
}


ngx_int_t
ngx_queues_api_pubsub_read_mask(ngx_queues_api_input_t *in,
    ngx_queues_base_field_t *paths, ngx_queues_base_mask_t *mask)
{
    ngx_int_t               rc;
    ngx_str_t               text = ngx_null_string;
    ngx_queues_base_mask_t  in_query = { 0 };

    if (!ngx_queues_api_absent(in)
        && ngx_queues_api_pubsub_read_string(in, &text) != NGX_OK)
    {
        return NGX_ERROR;
    }

    rc = ngx_queues_api_mask_from_query(in->api, paths, &in_query);

    if (rc == NGX_ERROR) {
        return NGX_ERROR;
    }

    if (text.len == 0 && rc == NGX_OK) {
        *mask = in_query;
        return NGX_OK;
    }

    if (text.len == 0) {
        return ngx_queues_api_invalid(in->api, "The update_mask in the request "
                                      "must be set, and must contain a "
                                      "non-empty paths list.");
    }

    if (ngx_queues_api_mask_add(in->api, &text, paths, mask) != NGX_OK) {
        return NGX_ERROR;
    }

    if (rc == NGX_OK
        && (in_query.bits != mask->bits
            || !ngx_queues_api_mask_has_keys(mask, &in_query)
            || !ngx_queues_api_mask_has_keys(&in_query, mask)))
    {
        return ngx_queues_api_reject(in, "differs from updateMask in the "
                                     "query");
    }

    return NGX_OK;
}
