
/*
 * Applies an update mask to the field types that several resources have.
 *
 * A mask names at most 128 labels.  Clearing expirationPolicy.ttl means that
 * the subscription never expires.  Clearing pushConfig.pushEndpoint clears all
 * of pushConfig.
 */

#include "ngx_queues_api_pubsub_mask.h"


typedef struct {
    ngx_str_t               key;
    ngx_str_t               value;           /* NULL data: removed */
} ngx_queues_api_mask_label_t;

typedef struct {
    ngx_uint_t                   n;
    ngx_queues_api_mask_label_t  items[NGX_QUEUES_BASE_LABELS_MAX
                                       + NGX_QUEUES_BASE_MASK_KEYS];
} ngx_queues_api_labels_t;


/* the text is already validated, and labels need no escapes */

static void
ngx_queues_api_labels_split(ngx_str_t *text, ngx_queues_api_labels_t *labels)
{
    ngx_str_t                     key;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  value = { NGX_QUEUES_BASE_JSON_OBJECT,
                                            *text };

    labels->n = 0;

    if (text->len == 0) {
        return;
    }

    ngx_queues_base_json_open(&it, &value);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {
        labels->items[labels->n++] =
            (ngx_queues_api_mask_label_t) { key, value.raw };
    }
}


static ngx_int_t
ngx_queues_api_labels_join(ngx_queues_api_t *api,
    ngx_queues_api_labels_t *labels, ngx_str_t *text)
{
    ngx_uint_t         i, n;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, text->len);

    for (i = 0, n = 0; i < labels->n; i++) {
        if (labels->items[i].value.data) {
            ngx_queues_json_key(&out, &labels->items[i].key);
            ngx_queues_json_string(&out, NULL, &labels->items[i].value);
            n++;
        }
    }

    ngx_queues_json_end_object(&out);

    if (n > NGX_QUEUES_BASE_LABELS_MAX) {
        return ngx_queues_api_pubsub_violation(api, "labels", "must have at "
                                               "most 64 labels after the "
                                               "update");
    }

    ngx_str_null(text);

    return n ? ngx_queues_api_finish(api, &out, text) : NGX_OK;
}


static ngx_queues_api_mask_label_t *
ngx_queues_api_labels_find(ngx_queues_api_labels_t *labels, ngx_str_t *key)
{
    ngx_uint_t  i;

    for (i = 0; i < labels->n; i++) {
        if (ngx_queues_same_name(&labels->items[i].key, key)) {
            return &labels->items[i];
        }
    }

    return NULL;
}


/*
 * Converting a path to camelCase loses each underscore that no letter follows,
 * so Google's PHP client sends "labels.tier1" for the label "tier_1".
 */

static ngx_uint_t
ngx_queues_api_label_sent_as(ngx_str_t *key, ngx_str_t *path)
{
    size_t  i, n;

    for (i = 0, n = 0; i < key->len; i++) {

        if (key->data[i] == '_'
            && (i + 1 == key->len
                || key->data[i + 1] < 'a' || key->data[i + 1] > 'z'))
        {
            continue;
        }

        if (n == path->len || key->data[i] != path->data[n++]) {
            return 0;
        }
    }

    return n == path->len;
}


/* finds the request's label for a key of the mask; no value if it has none */

static ngx_int_t
ngx_queues_api_label_for(ngx_queues_api_t *api, ngx_str_t *path,
    ngx_queues_api_labels_t *current, ngx_queues_api_labels_t *patch,
    ngx_queues_api_mask_label_t *label)
{
    ngx_uint_t                    found;
    ngx_queues_api_mask_label_t  *item;

    item = ngx_queues_api_labels_find(patch, path);
    found = item || ngx_queues_api_labels_find(current, path);

    *label = item ? *item : (ngx_queues_api_mask_label_t) { .key = *path };

    for (item = patch->items; item < patch->items + patch->n; item++) {

        if (item->key.len == path->len
            || !ngx_queues_api_label_sent_as(&item->key, path))
        {
            continue;
        }

        if (found) {
            return ngx_queues_api_invalid(api, "Invalid update_mask provided "
                                          "in the request: \"labels.%V\" can "
                                          "mean the label \"%V\" or \"%V\". "
                                          "Use the path \"labels\" and send "
                                          "all labels.", path, &label->key,
                                          &item->key);
        }

        *label = *item;
        found = 1;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_pubsub_merge_labels(ngx_queues_api_t *api, ngx_str_t *labels,
    ngx_str_t *patch, ngx_queues_base_mask_t *mask)
{
    ngx_uint_t                   i;
    ngx_queues_api_labels_t      merged, requested;
    ngx_queues_api_mask_label_t  label, *slot;

    if (mask->bits & NGX_QUEUES_MASK_LABELS) {
        *labels = *patch;
        return NGX_OK;
    }

    ngx_queues_api_labels_split(labels, &merged);
    ngx_queues_api_labels_split(patch, &requested);

    for (i = 0; i < mask->nkeys; i++) {

        if (ngx_queues_api_label_for(api, &mask->keys[i], &merged, &requested,
                                     &label)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        slot = ngx_queues_api_labels_find(&merged, &label.key);

        if (slot == NULL) {
            slot = &merged.items[merged.n++];
        }

        *slot = label;
    }

    return ngx_queues_api_labels_join(api, &merged, labels);
}


ngx_uint_t
ngx_queues_api_pubsub_merge_duration(ngx_queues_api_pubsub_time_t *time,
    ngx_queues_api_pubsub_time_t *patch, uint64_t mask, uint64_t bit)
{
    if (mask & bit) {
        *time = *patch;
        return 1;
    }

    if (!(mask & (ngx_queues_mask_seconds(bit)|ngx_queues_mask_nanos(bit)))) {
        return 0;
    }

    if (mask & ngx_queues_mask_seconds(bit)) {
        time->value.seconds = patch->value.seconds;
    }

    if (mask & ngx_queues_mask_nanos(bit)) {
        time->value.ns = patch->value.ns;
    }

    time->given |= patch->given;

    return 1;
}
