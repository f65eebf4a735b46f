
/*
 * Actions that create, read and change one queue.
 */

#include "ngx_queues_api_sqs_settings.h"
#include "../core/ngx_queues_api_limit.h"


static void ngx_queues_sqs_create_try(ngx_queues_sqs_t *sqs);


static void
ngx_queues_sqs_respond_url(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_str_t  url;

    url = ngx_queues_sqs_url(sqs, &api->queue);

    ngx_queues_sqs_open_result(sqs);
    ngx_queues_sqs_put_string(&sqs->out, "QueueUrl", &url);
    (void) ngx_queues_sqs_respond(sqs);
}


static void
ngx_queues_sqs_fifo_only(ngx_queues_sqs_t *sqs, const ngx_str_t *name)
{
    ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_NAME,
                        "%V applies only to FIFO queues. Omit it for a "
                        "standard queue.", name);
}


static ngx_queues_sqs_settings_t *
ngx_queues_sqs_read_queue(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_settings_t  *settings;

    settings = ngx_queues_sqs_read_settings(sqs);

    if (settings
        && ngx_queues_store_settings_imply_fair(&settings->queue.settings)
           != NGX_OK)
    {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                            NGX_QUEUES_SQS_LIMIT_NEEDS_FAIR);
        return NULL;
    }

    return settings;
}


static void
ngx_queues_sqs_compare_existing(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;

    const ngx_str_t  *different;

    if (result->code == NGX_QUEUES_STORE_NO_QUEUE) {
        ngx_queues_sqs_create_try(sqs);
        return;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_sqs_store_error(api, result);
        return;
    }

    different = ngx_queues_sqs_different_setting(sqs, sqs->data, result->reply);

    if (different) {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_API_QUEUE_EXISTS,
                            "A queue already exists with the same name and a "
                            "different value for attribute %V. Use "
                            "SetQueueAttributes to change \"%V\".", different,
                            &api->queue);
        return;
    }

    ngx_queues_sqs_respond_url(api, result);
}


static void
ngx_queues_sqs_create_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_settings_t *settings = sqs->data;

    switch (result->code) {

    case NGX_QUEUES_STORE_OK:
        ngx_queues_sqs_log_warning(sqs, &settings->queue.settings,
                                   result->reply);
        ngx_queues_sqs_respond_url(api, result);
        break;

    case NGX_QUEUES_STORE_ID_TAKEN:
        ngx_queues_sqs_create_try(sqs);
        break;

    case NGX_QUEUES_STORE_EXISTS:
        ngx_queues_api_invoke_any(api, ngx_queues_store_sqs_get, &api->ref,
                                  ngx_queues_sqs_compare_existing);
        break;

    default:
        ngx_queues_sqs_store_error(api, result);
    }
}


static void
ngx_queues_sqs_create_try(ngx_queues_sqs_t *sqs)
{
    ngx_queues_api_t *api = sqs->api;
    ngx_queues_sqs_settings_t *settings = sqs->data;

    u_char                    id[NGX_QUEUES_BASE_SHORT_LEN];
    u_char                    uuid[NGX_QUEUES_BASE_UUID_LEN];
    ngx_queues_store_queue_t  queue;

    if (ngx_queues_sqs_repeat(sqs) != NGX_OK
        || ngx_queues_api_new_id(api, id, uuid) != NGX_OK)
    {
        return;
    }

    queue = settings->queue;
    queue.id = (ngx_str_t) { sizeof(id), id };
    queue.uuid = (ngx_str_t) { sizeof(uuid), uuid };

    ngx_queues_api_await(api, ngx_queues_sqs_create_done,
        ngx_queues_store_sqs_create(&api->root, &queue, &settings->metadata,
                                    ngx_queues_api_done_any, api));
}


void
ngx_queues_sqs_create_queue(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_uint_t                  fifo;
    ngx_queues_sqs_settings_t  *settings;

    static ngx_str_t  kinds[] = { ngx_string("standard"), ngx_string("fifo") };

    settings = ngx_queues_sqs_read_queue(sqs);

    if (settings == NULL
        || ngx_queues_sqs_read_tags(sqs, &settings->metadata) != NGX_OK)
    {
        return;
    }

    fifo = (settings->fifo == 1);

    if (fifo != sqs->fifo_suffix) {
        ngx_queues_sqs_invalid(sqs, "QueueName \"%V\" must end in \".fifo\" if "
                               "and only if the attribute FifoQueue is true.",
                               &api->queue);
        return;
    }

    if (!fifo && settings->fifo_only) {
        ngx_queues_sqs_fifo_only(sqs, settings->fifo_only);
        return;
    }

    if (settings->queue.settings.paused == 1
        && ngx_queues_sqs_authorize_pause(sqs) != NGX_OK)
    {
        return;
    }

    ngx_queues_store_settings_complete(&settings->queue.settings, 1);

    settings->queue.name = api->queue;
    settings->queue.kind = kinds[fifo];
    sqs->data = settings;

    ngx_queues_sqs_create_try(sqs);
}


void
ngx_queues_sqs_get_url(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                          ngx_queues_sqs_respond_url);
}


static void
ngx_queues_sqs_get_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_uint_t *selected = sqs->data;
    ngx_queues_store_sqs_queue_t *stored = result->reply;

    ngx_queues_api_limit_learn(api, result->place.queue);

    if (ngx_queues_api_should_recount(api, &stored->counted)) {
        if (!ngx_queues_api_abandoned(api)) {
            ngx_queues_sqs_get_attributes(api);
        }

        return;
    }

    ngx_queues_sqs_open_result(sqs);
    ngx_queues_sqs_put_settings(sqs, *selected, stored);
    (void) ngx_queues_sqs_respond(sqs);
}


void
ngx_queues_sqs_get_attributes(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_uint_t  counts;

    sqs->data = ngx_queues_sqs_alloc(sqs, sizeof(ngx_uint_t));

    if (sqs->data == NULL
        || ngx_queues_sqs_select_settings(sqs, sqs->data, &counts) != NGX_OK)
    {
        return;
    }

    ngx_queues_api_invoke(api, (counts ? ngx_queues_store_sqs_count
                                       : ngx_queues_store_sqs_get),
                          &api->ref, ngx_queues_sqs_get_done);
}


static void
ngx_queues_sqs_update_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_settings_t *settings = sqs->data;

    ngx_queues_sqs_log_warning(sqs, &settings->queue.settings, result->reply);
    ngx_queues_sqs_respond_empty(api, result);
}


static void
ngx_queues_sqs_update(ngx_queues_api_t *api, ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_settings_t *settings = sqs->data;
    ngx_queues_store_queue_t *queue = result->reply;

    ngx_queues_store_sqs_update_t  args = {
        settings->metadata, { api->ref, settings->queue.settings }
    };

    if (settings->fifo_only && !ngx_queues_sqs_is_fifo(queue)) {
        ngx_queues_sqs_fifo_only(sqs, settings->fifo_only);
        return;
    }

    if (settings->fifo == 0) {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                            "FifoQueue cannot be changed. Create a new queue.");
        return;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_sqs_update, &args,
                          ngx_queues_sqs_update_done);
}


void
ngx_queues_sqs_set_attributes(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    if (ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_ATTRIBUTES)) {
        sqs->data = ngx_queues_sqs_read_queue(sqs);
    }

    if (sqs->data == NULL) {
        return;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                          ngx_queues_sqs_update);
}


void
ngx_queues_sqs_purge_queue(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_sqs_purge, &api->ref,
                          ngx_queues_sqs_respond_empty);
}
