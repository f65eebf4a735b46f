
#include "ngx_queues_api_queues.h"
#include "../core/ngx_queues_api_limit.h"
#include "../core/ngx_queues_api_problems.h"


#define NGX_QUEUES_API_QUEUE  "/v1/organizations/{org}/projects/{project}"    \
                              "/queues"


static void ngx_queues_api_get(ngx_queues_api_t *api);


ngx_queues_api_queue_members_t  *ngx_queues_api_queue_declaration;
ngx_queues_api_scheduler_t      *ngx_queues_api_scheduler;


static void
ngx_queues_api_answer_queue(ngx_queues_api_t *api,
    ngx_queues_store_checked_t *checked)
{
    ngx_queues_store_counted_t *counted = &checked->counted;

    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 512);
    ngx_queues_api_queue_write(api, &out, &counted->queue);
    ngx_queues_api_counts_write(&out, &counted->counts, &counted->totals);
    ngx_queues_api_verdict_write(api, &out, &counted->queue.name,
                                 &counted->totals, &checked->verdict);
    ngx_queues_api_scheduler->respond(api, NGX_HTTP_OK, &out, &counted->queue);
}


static void
ngx_queues_api_get_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_checked_t *checked = result->reply;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_store_error(api, result);

    } else if (ngx_queues_api_should_recount(api, &checked->counted)) {

        if (!ngx_queues_api_abandoned(api)) {
            ngx_queues_api_get(api);
        }

    } else {
        ngx_queues_api_answer_queue(api, checked);
    }
}


static void
ngx_queues_api_get(ngx_queues_api_t *api)
{
    ngx_queues_api_await(api, ngx_queues_api_get_done,
        ngx_queues_store_queue_count(&api->root, &api->ref,
                                     ngx_queues_api_queue_done, api));
}


void
ngx_queues_api_no_content(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_answer(api, NGX_HTTP_NO_CONTENT, NULL, NULL);
}


static void
ngx_queues_api_delete(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_queue_delete, &api->ref,
                          ngx_queues_api_no_content);
}


static void
ngx_queues_api_purge_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    static u_char  empty[] = "{}";

    ngx_queues_api_answer(api, NGX_HTTP_ACCEPTED, empty,
                          empty + sizeof(empty) - 1);
}


static void
ngx_queues_api_purge(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_queue_purge, &api->ref,
                          ngx_queues_api_purge_done);
}


static void
ngx_queues_api_run_schedule(ngx_queues_api_t *api)
{
    ngx_queues_api_scheduler->run_now(api);
}


const ngx_queues_api_route_t  ngx_queues_api_queues_routes[] = {

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE),
      ngx_string("CreateQueue"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.create"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_create },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_QUEUE),
      ngx_string("ListQueues"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.list"),
      .start = ngx_queues_api_list },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}"),
      ngx_string("GetQueue"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.get"),
      .start = ngx_queues_api_get },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/history"),
      ngx_string("GetQueueHistory"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.get"),
      .start = ngx_queues_api_history },

    { NGX_HTTP_PATCH,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}"),
      ngx_string("UpdateQueue"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.update"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_update },

    { NGX_HTTP_DELETE,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}"),
      ngx_string("DeleteQueue"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_BULK,
      ngx_string("queues.delete"),
      .start = ngx_queues_api_delete },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/purge"),
      ngx_string("PurgeQueue"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_BULK,
      ngx_string("queues.purge"),
      .start = ngx_queues_api_purge },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/pause"),
      ngx_string("PauseQueue"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.pause"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_set_paused, .data = "paused" },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/resume"),
      ngx_string("ResumeQueue"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.pause"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_set_paused },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/redrive"),
      ngx_string("RedriveMessages"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_BULK,
      ngx_string("queues.redrive"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_redrive },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/messages/run-now"),
      ngx_string("RunMessagesNow"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_BULK,
      ngx_string("queues.redrive"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_run_now },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/schedules/{schedule}/run-now"),
      ngx_string("RunScheduleNow"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_BULK,
      ngx_string("queues.redrive"),
      .start = ngx_queues_api_run_schedule },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/messages/delete"),
      ngx_string("DeleteMessages"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_BULK,
      ngx_string("queues.messages.delete"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_delete_messages },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/messages"),
      ngx_string("PeekMessages"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.messages.peek"),
      .start = ngx_queues_api_peek },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/messages/{messageId}"),
      ngx_string("GetMessage"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_UUID_LAST,
      ngx_string("queues.messages.peek"),
      .start = ngx_queues_api_lookup },

    { NGX_HTTP_DELETE,
      ngx_string(NGX_QUEUES_API_QUEUE "/{queue}/messages/{messageId}"),
      ngx_string("DeleteMessage"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_UUID_LAST,
      ngx_string("queues.messages.delete"),
      .start = ngx_queues_api_lookup },

    { NGX_HTTP_GET,
      ngx_string("/v1/organizations/-/projects"),
      ngx_string("ListProjects"),
      NGX_QUEUES_CONF_CONTROL,
      .start = ngx_queues_api_projects },

    { NGX_HTTP_GET,
      ngx_string("/v1/organizations/-/diagnostics"),
      ngx_string("GetDiagnostics"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.diagnostics"),
      .start = ngx_queues_api_diagnostics },

    ngx_queues_api_null_route
};


void
ngx_queues_api_queue_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_limit_learn(data, result->place.queue);
    ngx_queues_api_done_any(data, result);
}


void
ngx_queues_api_queue_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_queue_t *queue)
{
    char                         *name;
    ngx_uint_t                    i;
    ngx_queues_store_settings_t  *settings;

    settings = &queue->settings;

    ngx_queues_json_string(out, "queueId", &queue->uuid);
    ngx_queues_json_format(out, "queue", "que_%V", &queue->id);
    ngx_queues_json_string(out, "name", &queue->name);
    ngx_queues_json_string(out, "kind", &queue->kind);

    for (i = 0; i < NGX_QUEUES_STORE_NSETTINGS; i++) {
        name = (char *) ngx_queues_store_settings[i].json.data;

        if (*name && ngx_queues_setting_is(i, INT)) {
            ngx_queues_json_int(out, name,
                                ngx_queues_setting_number(settings, i));

        } else if (*name && ngx_queues_setting_is(i, SWITCH)) {
            ngx_queues_json_bool(out, name,
                                 ngx_queues_setting_number(settings, i) != 0);
        }
    }

    if (!ngx_queues_api_rate_write(out, "messages", &settings->rate)) {
        ngx_queues_json_null(out, "rateLimit");
    }

    if (queue->rate_limited) {
        ngx_queues_json_bool(out, "rateLimited", 1);
    }

    if (settings->dead_letter.len) {
        ngx_queues_json_object(out, "redrivePolicy");
        ngx_queues_json_string(out, "deadLetterQueueId",
                               &settings->dead_letter);
        ngx_queues_json_int(out, "maxReceiveCount", settings->max_receives);

        if (settings->on_expiry != NGX_QUEUES_ON_EXPIRY_UNSET) {
            ngx_queues_json_format(out, "onExpiry", "%s",
                        settings->on_expiry == NGX_QUEUES_ON_EXPIRY_DEAD_LETTER
                        ? "deadLetter" : "delete");
        }

        ngx_queues_json_end_object(out);

    } else {
        ngx_queues_json_null(out, "redrivePolicy");
    }

    ngx_queues_json_bool(out, "deadLettersOnExpiry",
                         queue->dead_letters_on_expiry);

    if (!ngx_queues_api_retry_write(out, &settings->retry)) {
        ngx_queues_json_null(out, "retryPolicy");
    }

    ngx_queues_json_format(out, "state", "%s",
                           settings->paused ? "paused" : "active");

    if (queue->warning.len) {
        ngx_queues_json_string(out, "warning", &queue->warning);
    }

    ngx_queues_api_queue_declaration(api, out, &queue->name);

    ngx_queues_json_time(out, "createdAt", queue->created);
    ngx_queues_json_time(out, "updatedAt", queue->updated);
}


void
ngx_queues_api_counts_write(ngx_queues_json_t *out,
    ngx_queues_store_counts_t *counts, ngx_queues_store_totals_t *totals)
{
    ngx_queues_json_object(out, "counts");
    ngx_queues_json_int(out, "visible", counts->visible);
    ngx_queues_json_int(out, "inFlight", counts->in_flight);
    ngx_queues_json_int(out, "delayed", counts->delayed);
    ngx_queues_json_int(out, "running", counts->in_flight - counts->retrying);
    ngx_queues_json_int(out, "retrying", counts->retrying);
    ngx_queues_json_int(out, "deadLetterSource", counts->sources);
    ngx_queues_json_int(out, "oldestMessageAgeSeconds",
                        ngx_max(counts->oldest, 0));

    if (counts->expires_in >= 0) {
        ngx_queues_json_int(out, "nextExpiryInSeconds", counts->expires_in);
    }

    ngx_queues_json_uint(out, "approximateBytes", counts->bytes);
    ngx_queues_json_uint(out, "approximateDiskBytes", counts->disk_bytes);
    ngx_queues_json_end_object(out);

    ngx_queues_json_object(out, "totals");
    ngx_queues_json_uint(out, "sent", totals->sent);
    ngx_queues_json_uint(out, "acknowledged", totals->acknowledged);
    ngx_queues_json_uint(out, "expired", totals->expired);
    ngx_queues_json_uint(out, "deadLettered", totals->dead_lettered);
    ngx_queues_json_uint(out, "failedAttempts", totals->failed_attempts);
    ngx_queues_json_end_object(out);
}
