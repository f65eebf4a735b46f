
#include "ngx_queues_api_queen.h"


/* that there is room for at first */
#define NGX_QUEUES_API_QUEEN_PUSH_ITEMS  16


/* "data" counts only in a transaction, which sets a default payload. */

static ngx_int_t
ngx_queues_api_queen_read_data(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *payload = member;

    return payload->data ? ngx_queues_api_queen_read_json(in, payload) : NGX_OK;
}


static ngx_int_t
ngx_queues_api_queen_read_payload(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *payload = member;

    (void) ngx_queues_api_queen_read_json(in, payload);

    return payload->data ? NGX_OK : ngx_queues_api_reject(in, "is required");
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_item_fields[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_string,
                         ngx_queues_store_log_item_t, queue),
    ngx_queues_api_field("partition", ngx_queues_api_queen_read_string,
                         ngx_queues_store_log_item_t, lane),
    ngx_queues_api_field("transactionId", ngx_queues_api_queen_read_string,
                         ngx_queues_store_log_item_t, id),
    ngx_queues_api_field("traceId", ngx_queues_api_queen_read_string,
                         ngx_queues_store_log_item_t, trace),
    ngx_queues_api_field("data", ngx_queues_api_queen_read_data,
                         ngx_queues_store_log_item_t, payload,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("payload", ngx_queues_api_queen_read_payload,
                         ngx_queues_store_log_item_t, payload,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("headers", ngx_queues_api_queen_read_headers,
                         ngx_queues_store_log_item_t, payload),
    ngx_queues_api_null_field
};


ngx_int_t
ngx_queues_api_queen_item(ngx_queues_api_input_t *in,
    ngx_queues_store_log_item_t *item)
{
    /* of a push in a transaction, too, whose own permission is another one */

    static ngx_str_t  permission = ngx_string("queen.push");

    ngx_str_set(&item->lane, "Default");

    if (ngx_queues_api_read(in, ngx_queues_api_queen_item_fields, item)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* the empty name is one, too */

    if (item->queue.data == NULL) {
        return ngx_queues_api_invalid(in->api, "queue is required");
    }

    if (!ngx_queues_api_permits(in->api, &permission, &item->queue)) {
        return ngx_queues_api_error(in->api, NGX_QUEUES_API_PERMISSION_DENIED,
                                    NULL, "");
    }

    if (item->id.len) {
        return NGX_OK;
    }

    item->made = 1;

    return ngx_queues_api_queen_uuid(in->api, &item->id);
}


/* Counting the items, or finding their ends, would scan all payloads again. */

static ngx_int_t
ngx_queues_api_queen_read_items(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_log_push_t *push = in->target;

    ngx_array_t                   items;
    ngx_queues_api_input_t        element;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_store_log_item_t  *item;

    if (in->value.type != NGX_QUEUES_BASE_JSON_ARRAY) {
        return ngx_queues_api_reject(in, "must be an array");
    }

    if (ngx_array_init(&items, in->api->op->pool,
                       NGX_QUEUES_API_QUEEN_PUSH_ITEMS, sizeof(*item))
        != NGX_OK)
    {
        return ngx_queues_api_no_memory(in->api);
    }

    ngx_queues_api_items(in, &it, &element);

    while (ngx_queues_base_json_enter(&it, &element.value) == NGX_OK) {

        if (items.nelts == NGX_QUEUES_STORE_LOG_PUSHES) {
            return ngx_queues_api_reject(in, "has more than %d elements",
                                         NGX_QUEUES_STORE_LOG_PUSHES);
        }

        item = ngx_array_push(&items);
        if (item == NULL) {
            return ngx_queues_api_no_memory(in->api);
        }

        ngx_memzero(item, sizeof(ngx_queues_store_log_item_t));

        if (ngx_queues_api_queen_item(&element, item) != NGX_OK) {
            return NGX_ERROR;
        }

        ngx_queues_base_json_leave(&it, &element.value);
    }

    push->items = items.elts;
    push->nitems = items.nelts;

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_push_fields[] = {
    ngx_queues_api_field("items", ngx_queues_api_queen_read_items,
                         ngx_queues_store_log_push_t, items,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


ngx_int_t
ngx_queues_api_queen_producer(ngx_queues_api_t *api, ngx_str_t *text)
{
    if (api->principal) {
        *text = api->principal->name;
    }

    return ngx_queues_api_queen_escape(api, "sub", text);
}


static void
ngx_queues_api_queen_push_respond(ngx_queues_api_t *api,
    ngx_queues_store_log_push_t *push, ngx_uint_t is_spooled)
{
    ngx_uint_t                    i;
    ngx_queues_json_t             out;
    ngx_queues_store_log_item_t  *item;

    static ngx_str_t  queued = ngx_string("queued");
    static ngx_str_t  duplicate = ngx_string("duplicate");
    static ngx_str_t  buffered = ngx_string("buffered");

    ngx_queues_api_json(api, &out, 192 * push->nitems);
    ngx_queues_json_array(&out, NULL);

    for (i = 0; i < push->nitems; i++) {
        item = &push->items[i];

        ngx_queues_json_object(&out, NULL);
        ngx_queues_json_uint(&out, "index", i);

        if (is_spooled) {
            ngx_queues_json_null(&out, "message_id");

        } else {
            ngx_queues_api_queen_put_message(&out, "message_id", &item->place,
                                             item->offset, item->ms);
        }

        ngx_queues_json_escaped(&out, "transaction_id", &item->id);
        ngx_queues_json_escaped(&out, "queueName", &item->queue);
        ngx_queues_json_escaped(&out, "status",
                                is_spooled ? &buffered
                                : item->duplicate ? &duplicate : &queued);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = push->nitems;

    ngx_queues_api_respond(api, NGX_HTTP_CREATED, &out);
}


static void ngx_queues_api_queen_push_start(ngx_queues_api_t *api);


static void
ngx_queues_api_queen_push_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t is_spooled = (result->code == NGX_QUEUES_STORE_SPOOLED);

    if (result->code == NGX_QUEUES_STORE_OK || is_spooled) {
        ngx_queues_api_queen_push_respond(api, api->data, is_spooled);

    } else {
        ngx_queues_api_queen_write_failed(api, api->data, result,
                                          ngx_queues_api_queen_push_start);
    }
}


static void
ngx_queues_api_queen_push_directly(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke_any(api, ngx_queues_store_log_push, api->data,
                              ngx_queues_api_queen_push_done);
}


static void
ngx_queues_api_queen_push_start(ngx_queues_api_t *api)
{
    ngx_queues_spool_folder_t *folder = ngx_queues_api_queen_spool(api);

    if (folder == NULL || !ngx_queues_spool_takes(api->data)) {
        ngx_queues_api_queen_after_spool(api, ngx_queues_api_queen_push_directly);
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_queen_push_done,
                         ngx_queues_spool_push(folder, &api->root, api->data,
                                               ngx_queues_api_done_any, api));
}


void
ngx_queues_api_queen_push(ngx_queues_api_t *api)
{
    ngx_queues_store_log_push_t  *push;

    push = ngx_queues_api_context(api, sizeof(ngx_queues_store_log_push_t));

    if (push == NULL
        || ngx_queues_api_queen_body(api, ngx_queues_api_queen_push_fields,
                                     push)
           != NGX_OK
        || ngx_queues_api_queen_producer(api, &push->producer) != NGX_OK)
    {
        return;
    }

    if (push->nitems == 0) {
        ngx_queues_api_queen_push_respond(api, push, 0);
        return;
    }

    ngx_queues_api_queen_admit(api,
                               &(ngx_queues_store_log_tx_t) { .push = *push },
                               ngx_queues_api_queen_push_start);
}
