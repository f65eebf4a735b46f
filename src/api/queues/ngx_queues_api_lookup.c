
/* Get and delete a message by its id. */

#include "ngx_queues_api_messages.h"
#include "../../store/queue/ngx_queues_store_lookup.h"


static void ngx_queues_api_lookup(ngx_queues_api_t *api,
    ngx_queues_store_lookup_e action);
static void ngx_queues_api_lookup_step(ngx_queues_api_t *api);
static void ngx_queues_api_lookup_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_lookup_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, u_char state);
static void ngx_queues_api_lookup_missing(ngx_queues_api_t *api);


void
ngx_queues_api_message_get(ngx_queues_api_t *api)
{
    ngx_queues_api_lookup(api, NGX_QUEUES_STORE_LOOKUP_GET);
}


void
ngx_queues_api_message_delete(ngx_queues_api_t *api)
{
    ngx_queues_api_lookup(api, NGX_QUEUES_STORE_LOOKUP_DELETE);
}


static void
ngx_queues_api_lookup(ngx_queues_api_t *api, ngx_queues_store_lookup_e action)
{
    ngx_str_t                   id;
    ngx_queues_store_lookup_t  *lookup;

    lookup = ngx_queues_api_context(api, sizeof(ngx_queues_store_lookup_t));
    if (lookup == NULL) {
        return;
    }

    lookup->action = action;
    id = ngx_queues_api_capture(api, "messageId");

    if (ngx_queues_store_lookup_add(lookup, &id) != NGX_OK) {
        ngx_queues_api_lookup_missing(api);
        return;
    }

    ngx_queues_api_lookup_step(api);
}


static void
ngx_queues_api_lookup_step(ngx_queues_api_t *api)
{
    api->reply = ngx_queues_api_lookup_done;

    ngx_queues_api_started(api,
        ngx_queues_store_lookup(&api->root, &api->ref, api->data,
                                ngx_queues_api_done, api));
}


static void
ngx_queues_api_lookup_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_lookup_t *lookup = api->data;

    if (ngx_queues_store_lookup_advance(lookup, result) == NGX_AGAIN) {
        ngx_queues_api_lookup_step(api);

    } else if (lookup->outcomes[0] == NGX_QUEUES_STORE_LOOKUP_DONE) {
        api->op->note->messages = 1;
        ngx_queues_api_answer(api, NGX_HTTP_NO_CONTENT, NULL, NULL);

    } else if (result->nmessages) {
        ngx_queues_api_lookup_respond(api, result, lookup->outcomes[0]);

    } else {
        ngx_queues_api_lookup_missing(api);
    }
}


static void
ngx_queues_api_lookup_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, u_char state)
{
    u_char      *p, *start;
    const char  *name;

    start = ngx_queues_api_alloc(api, sizeof(",\"state\":\"inFlight\"")
              + ngx_queues_api_message_length(&api->project, result->messages));
    if (start == NULL) {
        return;
    }

    switch (state) {

    case NGX_QUEUES_STORE_LOOKUP_IN_FLIGHT:
        name = "inFlight";
        break;

    case NGX_QUEUES_STORE_LOOKUP_DELAYED:
        name = "delayed";
        break;

    default:
        name = "visible";
    }

    p = ngx_queues_api_message_print(start, &api->project, NULL, result,
                                     result->messages);

    /* overwrites the closing brace */
    p = ngx_sprintf(p - 1, ",\"state\":\"%s\"}", name);

    api->op->note->messages = 1;

    ngx_queues_api_answer(api, NGX_HTTP_OK, start, p);
}


static void
ngx_queues_api_lookup_missing(ngx_queues_api_t *api)
{
    ngx_str_t  id;

    id = ngx_queues_api_capture(api, "messageId");

    ngx_queues_api_error(api, NGX_QUEUES_API_MESSAGE_NOT_FOUND, NULL,
                         "The queue has no message \"%V\". It may have been "
                         "acknowledged, moved or deleted, or have expired.",
                         &id);
}
