
/* Queue management, and the table of settings. */

#include "ngx_queues_store_queue_call.h"


/* TEXT that is also parsed into result->place.queue */
typedef ngx_str_t  ngx_queues_QUEUE_ID_t;

/* the name and value of each setting that an update changes */
typedef ngx_queues_store_settings_t  ngx_queues_CHANGES_t;

typedef struct {
    ngx_queues_store_queue_t   queue;
    ngx_queues_store_once_t   *once;
} ngx_queues_store_queue_create_t;


#define ngx_queues_codec_SWITCH  ngx_queues_codec_INT

#define ngx_queues_setting_entry(id, column, field, type, json, sqs, conf,    \
                                 unit, min, max, initial, sqs_initial)        \
    { NGX_QUEUES_SETTING_##type,                                              \
      offsetof(ngx_queues_store_settings_t, column),                          \
      ngx_string(field), ngx_string(json), initial, sqs_initial },

#define ngx_queues_setting_column(id, column, field, type, ...)               \
    ngx_queues_column(ngx_queues_store_settings_t, column, type),


const ngx_queues_store_setting_t  ngx_queues_store_settings[] = {
    NGX_QUEUES_SETTINGS(ngx_queues_setting_entry)
};


void
ngx_queues_store_settings_init(ngx_queues_store_settings_t *settings)
{
    ngx_uint_t  i;

    *settings = (ngx_queues_store_settings_t) { .max_receives = -1 };

    for (i = 0; i < NGX_QUEUES_STORE_NSETTINGS; i++) {
        if (!ngx_queues_setting_is(i, TEXT)) {
            ngx_queues_setting_number(settings, i) = -1;
        }
    }
}


static ngx_uint_t
ngx_queues_setting_given(const ngx_queues_store_settings_t *settings,
    ngx_uint_t index)
{
    return ngx_queues_setting_is(index, TEXT)
           ? ngx_queues_setting_text(settings, index).data != NULL
           : ngx_queues_setting_number(settings, index) >= 0;
}


void
ngx_queues_store_settings_complete(ngx_queues_store_settings_t *settings,
    ngx_uint_t sqs)
{
    ngx_uint_t  i;

    for (i = 0; i < NGX_QUEUES_STORE_NSETTINGS; i++) {
        if (!ngx_queues_setting_is(i, TEXT)
            && !ngx_queues_setting_given(settings, i))
        {
            ngx_queues_setting_number(settings, i) =
                                  sqs ? ngx_queues_store_settings[i].sqs_initial
                                      : ngx_queues_store_settings[i].initial;
        }
    }

    settings->max_receives = ngx_max(settings->max_receives, 0);
}


ngx_uint_t
ngx_queues_store_settings_differ(ngx_queues_store_settings_t *update,
    ngx_queues_store_settings_t *stored)
{
    ngx_str_t   *wanted, *current;
    ngx_uint_t   i;

    for (i = 0; i < NGX_QUEUES_STORE_NSETTINGS; i++) {
        if (!ngx_queues_setting_given(update, i)) {
            continue;
        }

        if (ngx_queues_setting_is(i, TEXT)) {
            wanted = &ngx_queues_setting_text(update, i);
            current = &ngx_queues_setting_text(stored, i);

            if (wanted->len != current->len
                || ngx_memcmp(wanted->data, current->data, wanted->len) != 0)
            {
                return 1;
            }

        } else if (ngx_queues_setting_number(update, i)
                   != ngx_queues_setting_number(stored, i))
        {
            return 1;
        }
    }

    return 0;
}


ngx_int_t
ngx_queues_store_settings_imply_fair(ngx_queues_store_settings_t *settings)
{
    if (settings->group_limit > 0) {
        if (settings->fair_groups == 0) {
            return NGX_ERROR;
        }

        settings->fair_groups = 1;
    }

    return NGX_OK;
}


static void
ngx_queues_changes_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_settings_t *settings = member;

    ngx_uint_t  i;

    static const ngx_str_t  dead_letter = ngx_string("dlq");
    static const ngx_str_t  max_receives = ngx_string("mrc");
    static const ngx_str_t  nulls = ngx_string("nulls");

    if (settings->nulls.len) {
        ngx_queues_encode_text(encoder, &nulls);
        ngx_queues_encode_text(encoder, &settings->nulls);
    }

    for (i = 0; i < NGX_QUEUES_STORE_NSETTINGS; i++) {
        if (!ngx_queues_setting_given(settings, i)) {
            continue;
        }

        ngx_queues_encode_text(encoder, &ngx_queues_store_settings[i].field);

        if (ngx_queues_setting_is(i, TEXT)) {
            ngx_queues_encode_text(encoder,
                                   &ngx_queues_setting_text(settings, i));

        } else {
            ngx_queues_encode_int(encoder,
                                  ngx_queues_setting_number(settings, i));
        }
    }

    if (settings->max_receives >= 0) {
        ngx_queues_encode_text(encoder, &dead_letter);
        ngx_queues_encode_text(encoder, &settings->dead_letter);
        ngx_queues_encode_text(encoder, &max_receives);
        ngx_queues_encode_int(encoder, settings->max_receives);
    }
}


static void
ngx_queues_hash_encode(ngx_queues_encoder_t *encoder, u_char *hash)
{
    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, 2 * NGX_QUEUES_STORE_HASH_SIZE);

    if (p) {
        p = ngx_hex_dump(p, hash, NGX_QUEUES_STORE_HASH_SIZE);
        ngx_queues_encode_commit(encoder, p);
    }
}


static void
ngx_queues_once_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_store_once_t *once = *(const ngx_queues_ONCE_t *) member;

    if (once) {
        ngx_queues_hash_encode(encoder, once->key);
        ngx_queues_hash_encode(encoder, once->body);
    }
}


static ngx_int_t
ngx_queues_queue_id_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    if (ngx_queues_codec_TEXT.decode(decoder, column, member) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_base_short_parse(member, &decoder->result->place.queue);
}


/* the reply is 1, or [1, active] if a subscription was deleted too */

static ngx_int_t
ngx_queues_store_queue_parse_delete(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    int64_t  n;

    if (reply->type != NGX_QUEUES_REDIS_ARRAY) {
        result->active = -1;

        return ngx_queues_store_integer(reply, &n);
    }

    if (reply->nelts != 2
        || ngx_queues_store_integer(&reply->elts[0], &n) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_integer(&reply->elts[1], &result->active);
}


const ngx_queues_codec_t  ngx_queues_codec_ONCE = {
    .encode = ngx_queues_once_encode
};

static const ngx_queues_codec_t  ngx_queues_codec_CHANGES = {
    .encode = ngx_queues_changes_encode
};

static const ngx_queues_codec_t  ngx_queues_codec_QUEUE_ID = {
    .decode = ngx_queues_queue_id_decode
};


const ngx_queues_column_t  ngx_queues_store_queue_ref_columns[] = {
    ngx_queues_column_value(ref, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_settings_columns[] = {
    NGX_QUEUES_PACKED_SETTINGS(ngx_queues_setting_column)
    NGX_QUEUES_CONTENT_SETTINGS(ngx_queues_setting_column)
    ngx_queues_column(ngx_queues_store_settings_t, dead_letter, TEXT),
    ngx_queues_column(ngx_queues_store_settings_t, max_receives, INT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_later_columns[] = {
    NGX_QUEUES_EXTRA_SETTINGS(ngx_queues_setting_column)
    NGX_QUEUES_OPTION_SETTINGS(ngx_queues_setting_column)
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_new_queue_columns[] = {
    ngx_queues_column(ngx_queues_store_queue_t, id, TEXT),
    ngx_queues_column(ngx_queues_store_queue_t, uuid, TEXT),
    ngx_queues_column(ngx_queues_store_queue_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_queue_t, kind, TEXT),
    ngx_queues_column_struct(ngx_queues_store_queue_t, settings,
                             ngx_queues_store_settings_columns),
    ngx_queues_column_struct(ngx_queues_store_queue_t, settings,
                             ngx_queues_store_later_columns),
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_queue_columns[] = {
    ngx_queues_column(ngx_queues_store_queue_t, id, QUEUE_ID),
    ngx_queues_column(ngx_queues_store_queue_t, uuid, TEXT),
    ngx_queues_column(ngx_queues_store_queue_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_queue_t, kind, TEXT),
    ngx_queues_column_struct(ngx_queues_store_queue_t, settings,
                             ngx_queues_store_settings_columns),
    ngx_queues_column(ngx_queues_store_queue_t, created, INT),
    ngx_queues_column(ngx_queues_store_queue_t, updated, INT),
    ngx_queues_column_struct(ngx_queues_store_queue_t, settings,
                             ngx_queues_store_later_columns),
    ngx_queues_column(ngx_queues_store_queue_t, dead_letters_on_expiry, FLAG),
    ngx_queues_column(ngx_queues_store_queue_t, rate_limited, FLAG),
    ngx_queues_column(ngx_queues_store_queue_t, has_schedules, FLAG),
    ngx_queues_column(ngx_queues_store_queue_t, warning, TEXT),
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_update_columns[] = {
    ngx_queues_column(ngx_queues_store_update_t, ref, TEXT),
    ngx_queues_column(ngx_queues_store_update_t, settings, CHANGES),
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_totals_columns[] = {
    ngx_queues_column(ngx_queues_store_totals_t, sent, UINT),
    ngx_queues_column(ngx_queues_store_totals_t, acknowledged, UINT),
    ngx_queues_column(ngx_queues_store_totals_t, expired, UINT),
    ngx_queues_column(ngx_queues_store_totals_t, dead_lettered, UINT),
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_counted_columns[] = {
    ngx_queues_column_struct(ngx_queues_store_counted_t, queue,
                             ngx_queues_store_queue_columns),
    ngx_queues_column(ngx_queues_store_counted_t, counts.disk_bytes, UINT),
    ngx_queues_column(ngx_queues_store_counted_t, more, FLAG),
    ngx_queues_column(ngx_queues_store_counted_t, counts.visible, INT),
    ngx_queues_column(ngx_queues_store_counted_t, counts.in_flight, INT),
    ngx_queues_column(ngx_queues_store_counted_t, counts.delayed, INT),
    ngx_queues_column(ngx_queues_store_counted_t, counts.oldest, INT),
    ngx_queues_column(ngx_queues_store_counted_t, counts.sources, INT),
    ngx_queues_column_struct(ngx_queues_store_counted_t, totals,
                             ngx_queues_store_totals_columns),
    ngx_queues_column(ngx_queues_store_counted_t, counts.bytes, UINT),
    ngx_queues_column(ngx_queues_store_counted_t, counts.retrying, INT),
    ngx_queues_column(ngx_queues_store_counted_t, totals.failed_attempts, UINT),
    ngx_queues_column(ngx_queues_store_counted_t, counts.expires_in, INT),
    ngx_queues_null_column
};


static const ngx_queues_function_t  ngx_queues_store_queue_create_function = {
    .name = "queue_create",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_queue_create_t, queue,
                                 ngx_queues_store_new_queue_columns),
        ngx_queues_column(ngx_queues_store_queue_create_t, once, ONCE)),
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_queue_get_function = {
    .name = "queue_get",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_LOOKUP,
    .args = ngx_queues_store_queue_ref_columns,
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_queue_count_function = {
    .name = "queue_count",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_store_queue_ref_columns,
    .reply = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_checked_t, counted,
                                 ngx_queues_store_counted_columns),
        ngx_queues_column_struct(ngx_queues_store_checked_t, verdict,
                                 ngx_queues_store_verdict_columns))
};

const ngx_queues_function_t  ngx_queues_store_queue_list_function = {
    .name = "queue_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_queue_list_t, prefix, TEXT),
        ngx_queues_column(ngx_queues_store_queue_list_t, after, TEXT),
        ngx_queues_column(ngx_queues_store_queue_list_t, limit, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_queue_page_t, more, FLAG),
        ngx_queues_column_rows(ngx_queues_store_queue_page_t, queues, ROWS,
                               ngx_queues_store_queue_columns))
};

const ngx_queues_function_t  ngx_queues_store_queue_update_function = {
    .name = "queue_update",
    .args = ngx_queues_store_update_columns,
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_queue_purge_function = {
    .name = "queue_purge",
    .args = ngx_queues_store_queue_ref_columns
};

const ngx_queues_function_t  ngx_queues_store_queue_delete_function = {
    .name = "queue_delete",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_store_queue_ref_columns,
    .parse = ngx_queues_store_queue_parse_delete
};

const ngx_queues_function_t  ngx_queues_store_queue_redrive_function = {
    .name = "redrive",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_redrive_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_redrive_t, destination, TEXT),
        ngx_queues_column(ngx_queues_store_redrive_t, limit, UINT),
        ngx_queues_column(ngx_queues_store_redrive_t, began, INT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_redriven_t, moved, INT),
        ngx_queues_column(ngx_queues_store_redriven_t, remaining, INT),
        ngx_queues_column(ngx_queues_store_redriven_t, more, FLAG),
        ngx_queues_column(ngx_queues_store_redriven_t, began, INT))
};


ngx_int_t
ngx_queues_store_queue_create(ngx_str_t *root, ngx_queues_store_queue_t *queue,
    ngx_queues_store_once_t *once, ngx_queues_store_done_pt done, void *data)
{
    ngx_queues_store_queue_create_t  args = { *queue, once };

    if (once) {
        /* a retry must get its first response, never EXISTS */

        return ngx_queues_store_invoke(&ngx_queues_store_queue_create_function,
                                       root, &args, done, data);
    }

    return ngx_queues_store_invoke_create(
                              &ngx_queues_store_queue_create_function, root,
                              &args, &ngx_queues_store_queue_get_function, "n",
                              &queue->name, done, data);
}
