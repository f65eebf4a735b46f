
/*
 * The settings that need the format "raw": attributes as headers, the sender's
 * own signature and the report queue.
 */

#include "ngx_queues_api_subscriptions.h"
#include "../../base/crypto/ngx_queues_base_wipe.h"
#include "../../base/message/ngx_queues_base_lines.h"


typedef struct {
    ngx_queues_conf_signature_t  *signature;
    ngx_str_t                     secret;
    ngx_uint_t                    is_partial;
} ngx_queues_api_signature_t;


ngx_uint_t
ngx_queues_api_setting_absent(ngx_queues_api_input_t *in, ngx_str_t *stored)
{
    if (ngx_queues_api_absent(in) && in->value.raw.data) {
        ngx_str_set(stored, "");
    }

    return ngx_queues_api_absent(in);
}


static ngx_int_t
ngx_queues_api_read_signature_name(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_conf_signature_t **signature = member;

    ngx_str_t  name;

    /* one error hides the names of the signatures that verify */

    static const char  rule[] =
        "must name a queues_signature that has no secret_file";

    if (ngx_queues_api_read_text(in, "", rule, &name) != NGX_OK) {
        return NGX_ERROR;
    }

    *signature = ngx_queues_conf_signature(in->api->qmcf->push.signing.sending,
                                           &name);

    return *signature ? NGX_OK : ngx_queues_api_reject(in, rule);
}


static ngx_int_t
ngx_queues_api_read_signature_secret(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *secret = member;
    ngx_queues_api_signature_t *given = in->target;
    ngx_queues_base_scheme_t *scheme = &given->signature->signer.scheme;

    u_char     buf[NGX_QUEUES_STORE_SIGNATURE_SECRET_MAX];
    ngx_int_t  rc;
    ngx_str_t  key = { 0, buf };

    if (ngx_queues_api_absent(in)) {
        if (given->is_partial) {
            return ngx_queues_api_reject(in, "is required with \"partial\", "
                                         "because responses omit the secret; "
                                         "to keep it, omit \"signature\"");
        }

        return given->signature->is_secret_optional
               ? NGX_OK : ngx_queues_api_reject(in, "is required");
    }

    if (ngx_queues_api_read_wiped(in, secret) != NGX_OK) {
        return NGX_ERROR;
    }

    if (secret->len > sizeof(buf)) {
        return ngx_queues_api_reject(in, "must have at most 256 bytes");
    }

    key.len = secret->len;
    ngx_memcpy(buf, secret->data, secret->len);

    rc = ngx_queues_base_scheme_key(scheme, &key);

    ngx_queues_base_wipe(buf, sizeof(buf));

    if (rc == NGX_OK) {
        return NGX_OK;
    }

    return ngx_queues_api_reject(in, "%s",
               (scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64_KEY)
               ? "must be base64, after an optional \"whsec_\"; if its text is "
                 "the key, use a queues_signature with key=text"
               : "must have no line breaks or other control characters");
}


ngx_int_t
ngx_queues_api_read_signature(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_target_t *target = in->target;

    ngx_queues_api_signature_t  given = { .signature = NULL };

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("name", ngx_queues_api_read_signature_name,
                             ngx_queues_api_signature_t, signature,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("partial", ngx_queues_api_read_bool,
                             ngx_queues_api_signature_t, is_partial),
        ngx_queues_api_field("secret", ngx_queues_api_read_signature_secret,
                             ngx_queues_api_signature_t, secret,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_null_field
    };

    if (ngx_queues_api_setting_absent(in, member)) {
        return NGX_OK;
    }

    if (ngx_queues_api_read(in, fields, &given) != NGX_OK) {
        return NGX_ERROR;
    }

    target->stored.signature = given.signature->name;
    target->secret = given.secret;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_report_queue(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_target_t *target = in->target;

    return ngx_queues_api_setting_absent(in, member)
           ? NGX_OK
           : ngx_queues_api_read_queue(in, &target->report_queue, member);
}


static void
ngx_queues_api_report_queue_found(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_target_t *target = api->data;

    ngx_queues_store_queue_t  *queue;

    static ngx_str_t  send = ngx_string("queues.messages.send");

    queue = (result->code == NGX_QUEUES_STORE_OK) ? result->reply : NULL;

    if (queue == NULL && result->code != NGX_QUEUES_STORE_NO_QUEUE) {
        ngx_queues_api_store_error(api, result);

    } else if (!ngx_queues_api_permits(api, &send,
                                  queue ? &queue->name : &target->report_queue))
    {
        (void) ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                                    "Reports are messages, so "
                                    "\"reportQueueId\" needs the permission %V "
                                    "on \"%V\".", &send, &target->report_queue);

    } else if (queue == NULL || ngx_queues_text_is(&queue->kind, "fifo")) {
        (void) ngx_queues_api_invalid_field(api, "reportQueueId",
                       queue ? "must be a standard queue, not a FIFO queue"
                             : "must be an existing queue of this project");

    } else if (ngx_queues_api_ref(api, &queue->uuid,
                                  &target->stored.report_queue)
               != NGX_OK)
    {
        (void) ngx_queues_api_no_memory(api);

    } else {
        api->next(api);
    }
}


void
ngx_queues_api_with_report_queue(ngx_queues_api_t *api,
    ngx_queues_api_start_pt next)
{
    ngx_queues_api_target_t *target = api->data;

    if (target->report_queue.len == 0) {
        next(api);
        return;
    }

    api->next = next;

    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_get,
                              &target->stored.report_queue,
                              ngx_queues_api_report_queue_found);
}


ngx_str_t
ngx_queues_api_report_queue_id(ngx_queues_store_target_t *target)
{
    ngx_str_t  id = target->report_queue;

    if (id.len > NGX_QUEUES_BASE_UUID_LEN) {
        id.data += id.len - NGX_QUEUES_BASE_UUID_LEN;
        id.len = NGX_QUEUES_BASE_UUID_LEN;
    }

    return id;
}


ngx_int_t
ngx_queues_api_report_queue_check(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target, ngx_str_t *uuid)
{
    ngx_str_t  id = ngx_queues_api_report_queue_id(target);

    return (id.len && ngx_queues_text_equal(&id, uuid))
           ? ngx_queues_api_invalid_field(api, "reportQueueId",
                                     "must not be the subscription's own queue")
           : NGX_OK;
}


ngx_int_t
ngx_queues_api_raw_settings_check(ngx_queues_api_t *api,
    ngx_queues_store_target_t *given, ngx_queues_store_target_t *current)
{
    u_char                      rule[128];
    const char                 *field;
    ngx_queues_store_target_t   kept;

    kept = current ? *current : *given;

    if (given->body_format.data ? given->body_format.len : kept.body_format.len)
    {
        return NGX_OK;
    }

    field = ngx_queues_store_target_raw_setting(given);

    if (field) {
        return ngx_queues_api_invalid_field(api, field,
                                      "needs \"target.format\" to be \"raw\"");
    }

    /* those that are given are null */

    if (given->attribute_headers.data) {
        kept.attribute_headers.len = 0;
    }

    if (given->signature.data) {
        kept.signature.len = 0;
    }

    if (given->report_queue.data) {
        kept.report_queue.len = 0;
    }

    field = ngx_queues_store_target_raw_setting(&kept);

    if (field == NULL) {
        return NGX_OK;
    }

    (void) ngx_sprintf(rule, "must be \"raw\" while the subscription has "
                             "\"%s\". Remove that setting too%Z", field);

    return ngx_queues_api_invalid_field(api, "target.format", (char *) rule);
}


void
ngx_queues_api_raw_settings_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_target_t *target)
{
    ngx_str_t rest = target->attribute_headers;

    ngx_str_t                     name, attribute;
    ngx_queues_conf_signature_t  *signature;

    if (rest.len) {
        ngx_queues_json_object(out, "attributeHeaders");

        while (ngx_queues_base_lines_next(&rest, &name, &attribute) == NGX_OK) {
            ngx_queues_json_key(out, &name);
            ngx_queues_json_string(out, NULL, &attribute);
        }

        ngx_queues_json_end_object(out);
    }

    if (target->signature.len) {
        name = ngx_queues_store_signature_name(&target->signature);

        ngx_queues_json_object(out, "signature");
        ngx_queues_json_string(out, "name", &name);

        /* an update with only this name would succeed, and drop the secret */

        signature = ngx_queues_conf_signature(api->qmcf->push.signing.sending,
                                              &name);

        if (target->signature.len > name.len
            && (signature == NULL || signature->is_secret_optional))
        {
            ngx_queues_json_bool(out, "partial", 1);
        }

        ngx_queues_json_end_object(out);
    }
}
