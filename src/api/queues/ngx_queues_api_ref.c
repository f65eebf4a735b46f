
#include "ngx_queues_api_queues.h"
#include "../../base/message/ngx_queues_base_queue_name.h"
#include "../../store/push/ngx_queues_store_push.h"


/*
 * A name cannot be told from an id by its form alone, so the store tries the
 * id first and then the text as a name.
 */

ngx_int_t
ngx_queues_api_ref(ngx_queues_api_t *api, ngx_str_t *queue, ngx_str_t *ref)
{
    u_char     *p;
    u_char      uuid[NGX_QUEUES_BASE_UUID_SIZE];
    u_char      printed[NGX_QUEUES_BASE_UUID_LEN];
    uint64_t    id;
    ngx_str_t   text;

    p = ngx_pnalloc(api->op->pool, 1 + NGX_QUEUES_BASE_SHORT_LEN + queue->len);
    if (p == NULL) {
        return NGX_ERROR;
    }

    ref->data = p;

    /* in other letters than we write them it can be a name only */

    if (queue->len == sizeof(printed)
        && ngx_queues_base_uuid_parse(queue, uuid) == NGX_OK
        && ngx_queues_base_uuid_print(printed, uuid)
        && ngx_memcmp(queue->data, printed, sizeof(printed)) == 0)
    {
        *p++ = 'u';
        p = ngx_queues_base_short_print(p, ngx_queues_base_short_id(uuid));
        p = ngx_cpymem(p, printed, sizeof(printed));

    } else if (queue->len == sizeof("que_") - 1 + NGX_QUEUES_BASE_SHORT_LEN
               && ngx_queues_conf_after(queue, "que_", &text)
               && ngx_queues_base_short_parse(&text, &id) == NGX_OK)
    {
        *p++ = 'q';
        p = ngx_cpymem(p, text.data, text.len);

    } else {
        *p++ = 'n';
        p = ngx_cpymem(p, queue->data, queue->len);
    }

    ref->len = p - ref->data;

    return NGX_OK;
}


/* a subscription has no name, so a UUID in any letters is one */

ngx_int_t
ngx_queues_api_sub(ngx_queues_api_t *api, ngx_str_t *subscription,
    ngx_str_t *sub)
{
    u_char     *p;
    u_char      uuid[NGX_QUEUES_BASE_UUID_SIZE];
    uint64_t    id;
    ngx_str_t   text;

    p = ngx_pnalloc(api->op->pool, 1 + NGX_QUEUES_BASE_SHORT_LEN
                                   + NGX_QUEUES_BASE_UUID_LEN);
    if (p == NULL) {
        return NGX_ERROR;
    }

    sub->data = p;

    if (ngx_queues_base_uuid_parse(subscription, uuid) == NGX_OK) {
        *p++ = 'u';
        p = ngx_queues_base_short_print(p, ngx_queues_base_short_id(uuid));
        p = ngx_queues_base_uuid_print(p, uuid);

    } else if (ngx_queues_conf_after(subscription, "qsb_", &text)
               && ngx_queues_base_short_parse(&text, &id) == NGX_OK)
    {
        *p++ = 'q';
        p = ngx_queues_base_short_print(p, id);
    }

    sub->len = p - sub->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_text(ngx_queues_api_input_t *in, const char *prefix,
    const char *rule, ngx_str_t *text)
{
    u_char  *p;

    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING) {
        return ngx_queues_api_reject(in, "%s", rule);
    }

    text->data = ngx_queues_api_alloc(in->api, ngx_strlen(prefix)
                                               + in->value.raw.len + 1);
    if (text->data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_cpymem(text->data, prefix, ngx_strlen(prefix));
    text->len = ngx_queues_base_json_decode(p, &in->value.raw) - text->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_queue(ngx_queues_api_input_t *in, ngx_str_t *text,
    ngx_str_t *ref)
{
    ngx_uint_t  suffix;

    static const char  rule[] = "must be the id or name of a queue";

    if (ngx_queues_api_read_text(in, "", rule, text) != NGX_OK) {
        return NGX_ERROR;
    }

    /* every id is also a valid name */

    if (ngx_queues_base_queue_name_check(text, &suffix) != NGX_OK) {
        return ngx_queues_api_reject(in, rule);
    }

    if (ngx_queues_api_ref(in->api, text, ref) != NGX_OK) {
        return ngx_queues_api_no_memory(in->api);
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_ref(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t  text;

    return ngx_queues_api_read_queue(in, &text, member);
}


static void
ngx_queues_api_other_denied(ngx_queues_api_t *api)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                         "The credential lacks the permission %V on a queue "
                         "named in the request.", &api->route->permission);
}


/*
 * Checks the permission on a queue that was looked up by id, or on the queue of
 * a subscription.  One that does not exist is NGX_DECLINED too, which reveals
 * nothing.  NGX_DONE after responding that Redis is unavailable.
 */

static ngx_int_t
ngx_queues_api_named_permits(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_uint_t subscription)
{
    ngx_str_t  *name;

    if (result->code == NGX_QUEUES_STORE_UNAVAILABLE) {
        ngx_queues_api_store_error(api, result);
        return NGX_DONE;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {
        return NGX_DECLINED;
    }

    name = subscription
           ? &((ngx_queues_store_subscription_t *) result->reply)->queue_name
           : &((ngx_queues_store_queue_t *) result->reply)->name;

    return ngx_queues_api_permits(api, NULL, name) ? NGX_OK : NGX_DECLINED;
}


static void
ngx_queues_api_other_named(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    switch (ngx_queues_api_named_permits(api, result, 0)) {

    case NGX_OK:
        api->next(api);
        break;

    case NGX_DECLINED:
        ngx_queues_api_other_denied(api);
    }
}


void
ngx_queues_api_with_other(ngx_queues_api_t *api, ngx_str_t *ref,
    ngx_queues_api_start_pt next)
{
    ngx_str_t  name;

    if (ref->len == 0 || api->scope == NGX_QUEUES_BASE_GLOB_ALL) {
        next(api);
        return;
    }

    if (ref->data[0] == 'n') {
        name.data = ref->data + 1;
        name.len = ref->len - 1;

        if (!ngx_queues_api_permits(api, NULL, &name)) {
            ngx_queues_api_other_denied(api);
            return;
        }

        next(api);
        return;
    }

    /* an id: the queue's name tells */

    api->next = next;

    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_get, ref,
                              ngx_queues_api_other_named);
}


static void
ngx_queues_api_named(ngx_queues_api_t *api, ngx_queues_store_result_t *result)
{
    ngx_int_t  rc;

    rc = ngx_queues_api_named_permits(api, result, api->sub.len != 0);

    if (rc != NGX_DONE) {
        ngx_queues_api_resolved(api, rc == NGX_OK);
    }
}


void
ngx_queues_api_resolve(ngx_queues_api_t *api)
{
    ngx_int_t  rc;

    api->reply = ngx_queues_api_named;

    rc = api->sub.len
         ? ngx_queues_store_subscription_get(&api->root, &api->sub,
                                             ngx_queues_api_done_any, api)
         : ngx_queues_store_queue_get(&api->root, &api->ref,
                                      ngx_queues_api_done_any, api);

    ngx_queues_api_started(api, rc);
}
