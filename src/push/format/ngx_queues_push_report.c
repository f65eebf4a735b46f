
/*
 * The body of a delivery report.  It is begun with the request, because the
 * message is gone when the response arrives.  Redis adds "pausedBy".
 */

#include "ngx_queues_push_format.h"


ngx_int_t
ngx_queues_push_report_begin(ngx_queues_push_delivery_t *d,
    ngx_str_t *attributes)
{
    u_char                         buf[NGX_QUEUES_PUSH_ID_LEN];
    ngx_int_t                      rc;
    ngx_str_t                      key, queue = { sizeof(buf), buf };
    ngx_queues_json_t             *out;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    out = ngx_palloc(d->pool, sizeof(ngx_queues_json_t));
    if (out == NULL) {
        return NGX_ERROR;
    }

    (void) ngx_queues_base_short_print(buf, d->place.queue);

    ngx_queues_json_init(out, d->pool, NGX_QUEUES_PUSH_ENVELOPE);
    ngx_queues_json_object(out, NULL);
    ngx_queues_json_escaped(out, "subscription", &d->config->name);
    ngx_queues_json_format(out, "queue", "que_%V", &queue);
    ngx_queues_json_escaped(out, "messageId", &d->message_id);
    ngx_queues_json_printed(out, "deliveryId", d->uuid,
                            d->uuid + NGX_QUEUES_BASE_UUID_LEN);
    ngx_queues_json_uint(out, "receiveCount", d->messages[0].count);
    ngx_queues_json_object(out, "attributes");

    rc = ngx_queues_push_attributes_open(&it, attributes);

    while (rc == NGX_OK
           && ngx_queues_base_json_next(&it, &key, &value) == NGX_OK)
    {
        /* reports about reports could circle forever */

        if (ngx_queues_text_is(&key, NGX_QUEUES_BASE_REPORT)) {
            return NGX_OK;
        }

        /* a quote follows the key, and only nginx writes these names */

        if (value.type == NGX_QUEUES_BASE_JSON_STRING
            && ngx_strncmp(key.data, "ezgh.", sizeof("ezgh.") - 1) != 0)
        {
            ngx_queues_json_escaped(out, NULL, &key);
            ngx_queues_json_append(out, ":", 1);
            ngx_queues_json_escaped(out, NULL, &value.raw);
        }
    }

    ngx_queues_json_end_object(out);

    d->draft = out;

    return NGX_OK;
}


/* A body is stored as the content of a JSON string. */

static ngx_int_t
ngx_queues_push_report_escape(ngx_queues_push_delivery_t *d)
{
    ngx_str_t          text, escaped;
    ngx_queues_json_t  out;

    if (ngx_queues_json_finish(d->draft, &text) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_init(&out, d->pool, text.len + text.len / 4);
    ngx_queues_json_append_text(&out, &text);

    if (ngx_queues_json_finish(&out, &escaped) != NGX_OK) {
        return NGX_ERROR;
    }

    d->report.length = text.len;
    d->report.body = escaped;

    return NGX_OK;
}


void
ngx_queues_push_report_finish(ngx_queues_push_delivery_t *d)
{
    ngx_queues_json_t *out = d->draft;

    ngx_queues_json_time(out, "at", (int64_t) (d->now / 1000));
    ngx_queues_json_uint(out, "durationMilliseconds",
                         ngx_current_msec - d->since);
    ngx_queues_json_bool(out, "delivered", d->success);

    if (d->status) {
        ngx_queues_json_uint(out, "status", d->status);
    }

    /* a successful response could disclose an internal service's data */

    if (!d->success) {
        ngx_queues_json_object(out, "error");
        ngx_queues_json_string(out, "class",
                               &ngx_queues_stat_outcomes[d->class]);
        ngx_queues_json_string(out, "message", &d->message);
        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_object(out);

    d->report.queue_ref = d->config->report_queue;
    d->report.uses_receive = !d->undo && !d->deferral;

    if (ngx_queues_push_report_escape(d) != NGX_OK) {
        ngx_queues_stat_add(reports[NGX_QUEUES_STAT_COPY_FAILED], 1);
    }
}
