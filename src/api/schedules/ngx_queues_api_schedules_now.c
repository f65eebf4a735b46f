
/* RunScheduleNow: one extra run of a schedule of either kind. */

#include "ngx_queues_api_schedules.h"
#include "../../stat/ngx_queues_stat_metrics.h"


typedef struct {
    ngx_str_t                   name;
    ngx_uint_t                  is_fifo;
    ngx_queues_api_schedule_t  *declared;
} ngx_queues_api_extra_run_t;


static void
ngx_queues_api_extra_run_missing(ngx_queues_api_t *api)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_SCHEDULE_NOT_FOUND, NULL,
                         "The queue has no schedule of this name. A get of "
                         "the queue lists its schedules.");
}


static void
ngx_queues_api_extra_run_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_extra_run_t *run = result->reply;

    u_char             buf[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_queues_json_t  out;

    if (run->outcome == NGX_QUEUES_STORE_RUN_NOT_DUE) {
        ngx_queues_api_extra_run_missing(api);
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "messages");
    ngx_queues_json_object(&out, NULL);
    ngx_queues_json_string(&out, "messageId", &run->message_id);

    if (run->seq) {
        ngx_queues_json_printed(&out, "seq", buf,
                                ngx_queues_base_decimal_print(buf, run->seq));
    }

    if (run->outcome == NGX_QUEUES_STORE_RUN_SKIPPED) {
        ngx_queues_json_bool(&out, "duplicate", 1);

    } else {
        ngx_queues_stat_add(
                    messages[NGX_QUEUES_STAT_SENT][NGX_QUEUES_STAT_QUEUES], 1);
    }

    ngx_queues_json_end_object(&out);
    ngx_queues_json_end_array(&out);

    (void) ngx_queues_api_end(api, NGX_HTTP_CREATED, &out);
}


static void
ngx_queues_api_extra_run_send(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_extra_run_t *ctx = api->data;
    ngx_queues_store_schedules_t *reply = result->reply;
    ngx_queues_store_schedule_t *stored = reply->entries.elts;

    ngx_uint_t                    i;
    ngx_queues_api_runner_t       runner = { .call.ref = api->ref };
    ngx_queues_schedule_entry_t  *entry;

    entry = ctx->declared ? &ctx->declared->runner.call.entry : NULL;

    for (i = 0; entry == NULL && i < reply->entries.nelts; i++) {
        if (ngx_queues_same_name(&stored[i].entry.name, &ctx->name)) {
            entry = &stored[i].entry;
        }
    }

    if (entry == NULL) {
        ngx_queues_api_extra_run_missing(api);
        return;
    }

    runner.call.entry = *entry;

    if (ngx_queues_api_runner_init(&runner, api->op->pool, ctx->is_fifo)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    (void) ngx_queues_base_time_print(runner.scheduled_for, reply->now);

    ngx_queues_api_invoke(api, ngx_queues_store_schedule_run_now, &runner.call,
                          ngx_queues_api_extra_run_done);
}


static void
ngx_queues_api_extra_run_find(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_queue_t *queue = result->reply;

    ngx_queues_api_extra_run_t         *ctx;
    ngx_queues_store_schedule_names_t   args = { .ref = api->ref };

    static ngx_str_t  send = ngx_string("queues.messages.send");

    if (!ngx_queues_api_permits(api, &send, &queue->name)) {
        ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                             "The credential lacks the permission %V on \"%V\".",
                             &send, &queue->name);
        return;
    }

    ctx = ngx_queues_api_context(api, sizeof(*ctx));
    if (ctx == NULL) {
        return;
    }

    ctx->name = ngx_queues_api_capture(api, "schedule");
    ctx->is_fifo = ngx_queues_text_is(&queue->kind, "fifo");
    ctx->declared = ngx_queues_api_schedule_declared(api->qmcf, &api->root,
                                                     &queue->name, &ctx->name);

    ngx_queues_api_invoke(api, ngx_queues_store_schedule_get, &args,
                          ngx_queues_api_extra_run_send);
}


void
ngx_queues_api_schedules_run_now(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                          ngx_queues_api_extra_run_find);
}
