
/* Job keys: the fields of a send, and get and delete by key. */

#include "ngx_queues_api_messages.h"
#include "../../store/queue/ngx_queues_store_lookup.h"


typedef struct {
    ngx_uint_t  n;
    ngx_str_t   keys[NGX_QUEUES_STORE_LOOKUP_MAX];
} ngx_queues_api_keys_t;


void
ngx_queues_api_job_key_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_str_t *key)
{
    ngx_str_t  replaces = ngx_string("replaces");

    if (result->code == NGX_QUEUES_STORE_KEY_GROUP) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, key,
                             "The field \"%V\" names a job with another "
                             "groupId, so nothing was stored. Put the group in "
                             "the key, or cancel that job first.", key);
        return;
    }

    ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, &replaces,
                         "The field \"replaces\" must name the key's "
                         "unreceived message, but %V. Nothing was stored. "
                         "Peek with ?key= before you send again.",
                         &result->detail);
}


static const ngx_str_t  ngx_queues_api_key_parameter = ngx_string("key");

static ngx_str_t  ngx_queues_api_replace_permission =
    ngx_string("queues.messages.delete");


static ngx_uint_t
ngx_queues_api_value_is(ngx_queues_api_input_t *in, const char *text)
{
    ngx_str_t  word = { ngx_strlen(text), (u_char *) text };

    return in->value.type == NGX_QUEUES_BASE_JSON_STRING
           && ngx_queues_base_json_equal(&in->value.raw, &word);
}


ngx_int_t
ngx_queues_api_read_job_key(ngx_queues_api_input_t *key,
    ngx_queues_api_input_t *if_exists, ngx_queues_store_send_t *message)
{
    if (ngx_queues_api_absent(key)) {
        return ngx_queues_api_absent(if_exists)
               ? NGX_OK : ngx_queues_api_reject(if_exists, "needs \"key\"");
    }

    if (ngx_queues_api_read_fifo_id(key, &message->job_key) != NGX_OK) {
        return NGX_ERROR;
    }

    if (message->id.len) {
        return ngx_queues_api_reject(key, "cannot be combined with "
                                     "\"deduplicationId\"");
    }

    if (ngx_queues_api_absent(if_exists)
        || ngx_queues_api_value_is(if_exists, "replace"))
    {
        message->if_exists = NGX_QUEUES_IF_EXISTS_REPLACE;

    } else if (ngx_queues_api_value_is(if_exists, "keep")) {
        message->if_exists = NGX_QUEUES_IF_EXISTS_KEEP;

    } else if (ngx_queues_api_value_is(if_exists, "keepUnfinished")) {
        message->if_exists = NGX_QUEUES_IF_EXISTS_KEEP_UNFINISHED;

    } else {
        return ngx_queues_api_reject(if_exists, "must be \"replace\", \"keep\" "
                                     "or \"keepUnfinished\"");
    }

    if (ngx_queues_api_attribute_add(key->api->op->request->pool,
                                     NGX_QUEUES_API_KEY_ATTRIBUTE,
                                     &message->job_key, &message->attributes)
        != NGX_OK)
    {
        return ngx_queues_api_no_memory(key->api);
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_replaces(ngx_queues_api_input_t *in,
    ngx_queues_store_send_t *message)
{
    u_char     uuid[NGX_QUEUES_BASE_UUID_SIZE];
    ngx_str_t  id;

    if (message->if_exists != NGX_QUEUES_IF_EXISTS_REPLACE) {
        return ngx_queues_api_reject(in, message->job_key.len
                                         ? "needs \"ifExists\" to be "
                                           "\"replace\" or omitted"
                                         : "needs \"key\"");
    }

    id.len = 0;
    id.data = ngx_queues_api_alloc(in->api, NGX_QUEUES_BASE_UUID_LEN);
    if (id.data == NULL) {
        return NGX_ERROR;
    }

    if (in->value.type == NGX_QUEUES_BASE_JSON_STRING
        && ngx_queues_base_json_decoded_length(&in->value.raw)
           == NGX_QUEUES_BASE_UUID_LEN)
    {
        id.len = ngx_queues_base_json_decode(id.data, &in->value.raw) - id.data;
    }

    if (ngx_queues_base_uuid_parse(&id, uuid) != NGX_OK) {
        return ngx_queues_api_reject(in, "must be a messageId (a UUID)");
    }

    /* Redis compares it as text */

    ngx_strlow(id.data, id.data, id.len);
    message->replaces = id;

    return NGX_OK;
}


static ngx_uint_t
ngx_queues_api_may_replace_in(ngx_queues_api_t *api, ngx_str_t *name)
{
    if (ngx_queues_api_permits(api, &ngx_queues_api_replace_permission, name)) {
        return 1;
    }

    ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                         "A send with \"key\" replaces the key's earlier "
                         "message, so it needs the permission %V. Grant it, or "
                         "send \"ifExists\": \"keep\".",
                         &ngx_queues_api_replace_permission);
    return 0;
}


static void
ngx_queues_api_replace_named(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_queue_t *queue = result->reply;

    if (ngx_queues_api_may_replace_in(api, &queue->name)) {
        api->next(api);
    }
}


ngx_uint_t
ngx_queues_api_may_replace(ngx_queues_api_t *api, ngx_queues_api_start_pt later)
{
    if (ngx_queues_api_permits_all(api, &ngx_queues_api_replace_permission)) {
        return 1;
    }

    if (api->ref.data[0] == 'n') {
        return ngx_queues_api_may_replace_in(api, &api->queue);
    }

    api->next = later;

    ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                          ngx_queues_api_replace_named);
    return 0;
}


static void
ngx_queues_api_key_found(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_IS_FIFO) {
        ngx_queues_api_invalid_input(api, "query parameter",
                                     &ngx_queues_api_key_parameter,
                                     NGX_QUEUES_API_NO_FIFO_KEYS);
        return;
    }

    ngx_queues_api_peek_done(api, result);
}


void
ngx_queues_api_peek_key(ngx_queues_api_t *api, ngx_str_t *key,
    ngx_uint_t has_position)
{
    ngx_queues_store_key_get_t  args = { api->ref, *key };

    if (has_position || !ngx_queues_api_printable(key, NGX_QUEUES_API_ID_MAX)) {
        ngx_queues_api_invalid_input(api, "query parameter",
            &ngx_queues_api_key_parameter,
            has_position ? "cannot be combined with \"state\" or \"pageToken\""
                         : "must be 1 to 128 printable ASCII characters");
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_key_found,
        ngx_queues_store_key_get(&api->root, &args, ngx_queues_api_queue_done,
                                 api));
}


/* A repeated key counts once, as a repeated id does. */

static ngx_int_t
ngx_queues_api_read_listed_key(ngx_queues_api_input_t *item, void *data)
{
    ngx_queues_api_keys_t *list = data;

    ngx_str_t   *key;
    ngx_uint_t   i;

    key = &list->keys[list->n];

    if (ngx_queues_api_read_fifo_id(item, key) != NGX_OK) {
        return NGX_ERROR;
    }

    for (i = 0; i < list->n; i++) {
        if (ngx_queues_same_name(&list->keys[i], key)) {
            return NGX_OK;
        }
    }

    list->n++;

    return ngx_queues_text_keep(item->api->op->pool, key) == NGX_OK
           ? NGX_OK : ngx_queues_api_no_memory(item->api);
}


const ngx_queues_api_array_t  ngx_queues_api_listed_keys = {
    1, NGX_QUEUES_STORE_LOOKUP_MAX, NGX_QUEUES_BASE_JSON_STRING,
    ngx_queues_api_read_listed_key, "1 to 100 strings"
};


static void
ngx_queues_api_key_failure(ngx_queues_json_t *out, ngx_str_t *key,
    ngx_str_t *outcome)
{
    ngx_str_t  id;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_string(out, "key", key);

    if (outcome->len >= NGX_QUEUES_BASE_UUID_LEN) {

        /* the id follows a "+" if another message of the key was deleted */

        id.len = NGX_QUEUES_BASE_UUID_LEN;
        id.data = outcome->data + outcome->len - id.len;

        ngx_queues_json_string(out, "messageId", &id);
        ngx_queues_json_cstring(out, "error", "message_already_received");

    } else {
        ngx_queues_json_cstring(out, "error", "message_not_found");
    }

    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_keys_deleted(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_keys_t *list = api->data;
    ngx_queues_store_keys_deleted_t *reply = result->reply;

    ngx_int_t           deleted;
    ngx_str_t          *outcomes;
    ngx_uint_t          i, n;
    ngx_queues_json_t   out;

    static const ngx_queues_api_cause_t  causes[] = {
        { NGX_QUEUES_STORE_IS_FIFO, "keys", NGX_QUEUES_API_NO_FIFO_KEYS },
        { .field = NULL }
    };

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_blame(api, result, causes);
        return;
    }

    outcomes = reply->outcomes.elts;
    n = ngx_min(list->n, reply->outcomes.nelts);

    for (deleted = 0, i = 0; i < n; i++) {
        deleted += (outcomes[i].len > 0 && outcomes[i].data[0] == '+');
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_int(&out, "deleted", deleted);
    ngx_queues_json_int(&out, "remaining", reply->remaining);
    ngx_queues_json_array(&out, "failed");

    for (i = 0; i < n; i++) {
        if (!ngx_queues_text_is(&outcomes[i], "+")) {
            ngx_queues_api_key_failure(&out, &list->keys[i], &outcomes[i]);
        }
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = deleted;

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_delete_keys(ngx_queues_api_input_t *keys)
{
    ngx_queues_api_t *api = keys->api;

    ngx_queues_api_keys_t          *list;
    ngx_queues_store_key_delete_t   args;

    list = ngx_queues_api_context(api, sizeof(ngx_queues_api_keys_t));

    if (list == NULL || ngx_queues_api_read_array(keys, list) != NGX_OK) {
        return;
    }

    args = (ngx_queues_store_key_delete_t) { api->ref, { list->keys, list->n } };

    ngx_queues_api_invoke_any(api, ngx_queues_store_key_delete, &args,
                              ngx_queues_api_keys_deleted);
}
