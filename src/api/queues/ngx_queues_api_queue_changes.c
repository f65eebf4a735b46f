
/* CreateQueue, UpdateQueue, PauseQueue and ResumeQueue. */

#include "ngx_queues_api_queues.h"
#include "../core/ngx_queues_api_limit.h"
#include "../../store/queue/ngx_queues_store_schedule.h"


#define NGX_QUEUES_API_CREATE_TRIES  4


/* the context of a create or an update */
typedef struct {
    ngx_queues_store_queue_t   queue;
    ngx_queues_list_t          schedules;
    ngx_uint_t                 sets_schedules;
    ngx_queues_store_once_t   *once;
    u_char                     id[NGX_QUEUES_BASE_SHORT_LEN];
    u_char                     uuid[NGX_QUEUES_BASE_UUID_LEN];
} ngx_queues_api_change_t;


static void ngx_queues_api_create_try(ngx_queues_api_t *api);


ngx_int_t
ngx_queues_api_read_schedules(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_change_t *change = in->api->data;

    /* null removes all; a missing field keeps them */

    change->sets_schedules = (in->value.raw.data != NULL);

    return ngx_queues_api_absent(in)
           ? NGX_OK : ngx_queues_api_scheduler->read(in, &change->schedules);
}


/* The schedules must also start if the client has gone or the reply is lost. */

static void
ngx_queues_api_schedules_stored(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;
    ngx_queues_api_change_t *change = api->data;

    if (change->schedules.nelts
        && (result->code == NGX_QUEUES_STORE_OK
            || (result->code == NGX_QUEUES_STORE_UNAVAILABLE && !result->unsent)))
    {
        ngx_queues_api_scheduler->changed(&api->root);
    }

    ngx_queues_api_done_any(api, result);
}


static void
ngx_queues_api_answer_change(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_change_t *change = api->data;     /* NULL for a pause */
    ngx_queues_store_queue_t *queue = result->reply;

    ngx_queues_json_t  out;

    if (change && result->code == NGX_QUEUES_STORE_BAD_SCHEDULE) {
        ngx_queues_api_scheduler->reject(api, &change->schedules, result->detail);
        return;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_settings_error(api, result);
        return;
    }

    ngx_queues_api_begin(api, &out, 512);
    ngx_queues_api_queue_write(api, &out, queue);

    if (change == NULL || !change->sets_schedules) {
        (void) ngx_queues_api_end(api, status, &out);
        return;
    }

    /* the stored reply of a repeated create lacks this */

    queue->has_schedules = (change->schedules.nelts > 0);

    ngx_queues_api_scheduler->respond(api, status, &out, queue);
}


static void
ngx_queues_api_create_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_ID_TAKEN
        && ++api->repeats < NGX_QUEUES_API_CREATE_TRIES)
    {
        ngx_queues_api_create_try(api);

    } else {
        ngx_queues_api_answer_change(api, NGX_HTTP_CREATED, result);
    }
}


static void
ngx_queues_api_create_try(ngx_queues_api_t *api)
{
    ngx_queues_api_change_t  *create;

    create = api->data;

    if (ngx_queues_api_new_id(api, create->id, create->uuid) != NGX_OK) {
        return;
    }

    create->queue.id = (ngx_str_t) { sizeof(create->id), create->id };
    create->queue.uuid = (ngx_str_t) { sizeof(create->uuid), create->uuid };

    ngx_queues_api_await(api, ngx_queues_api_create_done,
        create->sets_schedules
        ? ngx_queues_store_schedule_create(&api->root, &create->schedules,
                                           &create->queue, create->once,
                                           ngx_queues_api_schedules_stored, api)
        : ngx_queues_store_queue_create(&api->root, &create->queue,
                                        create->once,
                                        ngx_queues_api_done_any, api));
}


void
ngx_queues_api_create(ngx_queues_api_t *api)
{
    ngx_queues_api_change_t  *create;

    create = ngx_queues_api_context(api, sizeof(ngx_queues_api_change_t));

    if (create == NULL
        || ngx_queues_api_idempotency(api, "CreateQueue", &create->once)
           != NGX_OK
        || ngx_queues_api_settings_read(api, &create->queue,
                                        &create->queue.settings)
           != NGX_OK)
    {
        return;
    }

    if (!ngx_queues_api_permits(api, NULL, &create->queue.name)) {
        ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                             "The credential lacks the permission "
                             "queues.create on \"%V\".", &create->queue.name);
        return;
    }

    if (create->sets_schedules
        && ngx_queues_api_scheduler->admit(api, &create->schedules,
                                           &create->queue.name)
           != NGX_OK)
    {
        return;
    }

    ngx_queues_api_with_other(api, &create->queue.settings.dead_letter,
                              ngx_queues_api_create_try);
}


static void
ngx_queues_api_update_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_answer_change(api, NGX_HTTP_OK, result);
}


static void
ngx_queues_api_update_start(ngx_queues_api_t *api)
{
    ngx_queues_api_change_t *update = api->data;

    ngx_queues_schedule_update_t  args = {
        update->schedules, { api->ref, update->queue.settings }
    };

    ngx_queues_api_await(api, ngx_queues_api_update_done,
        update->sets_schedules
        ? ngx_queues_store_schedule_update(&api->root, &args,
                                           ngx_queues_api_schedules_stored, api)
        : ngx_queues_store_queue_update(&api->root, &args.update,
                                        ngx_queues_api_queue_done, api));
}


static void
ngx_queues_api_update_check(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_change_t *update = api->data;
    ngx_queues_store_queue_t *stored = result->reply;

    if (update->sets_schedules) {
        ngx_queues_api_limit_learn(api, result->place.queue);

        if (ngx_queues_api_scheduler->admit(api, &update->schedules,
                                            &stored->name)
            != NGX_OK)
        {
            return;
        }
    }

    if (ngx_queues_api_settings_delay(api, &update->queue.settings,
                                      &stored->settings)
        == NGX_OK)
    {
        ngx_queues_api_update_start(api);
    }
}


/* not atomic with the update, but each send checks its delay again */

static void
ngx_queues_api_update_read(ngx_queues_api_t *api)
{
    ngx_queues_api_change_t *update = api->data;
    ngx_queues_store_settings_t *settings = &update->queue.settings;

    if (settings->delay <= 0 && settings->retention < 0
        && !update->sets_schedules)
    {
        ngx_queues_api_update_start(api);
        return;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                          ngx_queues_api_update_check);
}


void
ngx_queues_api_update(ngx_queues_api_t *api)
{
    ngx_queues_api_change_t  *update;

    update = ngx_queues_api_context(api, sizeof(ngx_queues_api_change_t));

    if (update
        && ngx_queues_api_settings_read(api, NULL, &update->queue.settings)
           == NGX_OK)
    {
        ngx_queues_api_with_other(api, &update->queue.settings.dead_letter,
                                  ngx_queues_api_update_read);
    }
}


void
ngx_queues_api_set_paused(ngx_queues_api_t *api)
{
    ngx_queues_store_update_t  args = { .ref = api->ref };

    if (ngx_queues_api_no_fields(api) != NGX_OK) {
        return;
    }

    ngx_queues_store_settings_init(&args.settings);
    args.settings.paused = (api->route->data != NULL);

    ngx_queues_api_await(api, ngx_queues_api_update_done,
        ngx_queues_store_queue_update(&api->root, &args,
                                      ngx_queues_api_queue_done, api));
}
