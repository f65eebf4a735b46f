
/*
 * Message move tasks.  A TaskHandle is "TASK-ID/QUEUE-NAME".
 */

#include "ngx_queues_api_sqs.h"


#define NGX_QUEUES_SQS_RATE_MAX  500


static void
ngx_queues_sqs_put_task_handle(ngx_queues_sqs_t *sqs,
    ngx_queues_store_task_t *task)
{
    u_char  buf[NGX_QUEUES_BASE_UUID_LEN + 1 + NGX_QUEUES_API_QUEUE_NAME_MAX];

    ngx_queues_sqs_put_verbatim(&sqs->out, "TaskHandle", buf,
                                ngx_snprintf(buf, sizeof(buf), "%V/%V",
                                             &task->id, &sqs->api->queue));
}


static void
ngx_queues_sqs_respond_task(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_store_tasks_t *reply = result->reply;
    ngx_queues_store_task_t *task = reply->tasks.elts;

    if (reply->tasks.nelts == 0) {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_RESOURCE_NOT_FOUND,
                            "TaskHandle does not name a running task. See "
                            "ListMessageMoveTasks.");
        return;
    }

    ngx_queues_sqs_open_result(sqs);

    if (api->route->flags & NGX_QUEUES_SQS_BY_TASK) {
        ngx_queues_sqs_put_number(&sqs->out, "ApproximateNumberOfMessagesMoved",
                                  task->moved);

    } else {
        ngx_queues_sqs_put_task_handle(sqs, task);
    }

    (void) ngx_queues_sqs_respond(sqs);
}


void
ngx_queues_sqs_start_move(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    u_char                        id[NGX_QUEUES_BASE_UUID_LEN];
    ngx_str_t                    *arn;
    ngx_queues_store_sqs_move_t   move = {
        api->ref, ngx_string(""), 0, { sizeof(id), id }
    };

    arn = ngx_queues_sqs_value(&sqs->params, NGX_QUEUES_SQS_DESTINATION_ARN);

    if (ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_MAX_RATE, 1,
                               NGX_QUEUES_SQS_RATE_MAX, &move.rate)
        != NGX_OK
        || (arn->len
            && ngx_queues_sqs_other_queue(sqs, "DestinationArn", arn,
                                          &move.destination)
               != NGX_OK))
    {
        return;
    }

    if (ngx_queues_api_new_id(api, NULL, id) == NGX_OK) {
        ngx_queues_api_invoke(api, ngx_queues_store_sqs_move_start, &move,
                              ngx_queues_sqs_respond_task);
    }
}


void
ngx_queues_sqs_cancel_move(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_queues_store_sqs_move_t  move = { .ref = api->ref };

    move.id = *ngx_queues_sqs_value(&sqs->params, NGX_QUEUES_SQS_TASK_HANDLE);

    if (move.id.len != NGX_QUEUES_BASE_UUID_LEN + 1 + api->queue.len) {
        ngx_queues_sqs_invalid(sqs, "Value for parameter TaskHandle is "
                               "invalid. Use one from StartMessageMoveTask or "
                               "ListMessageMoveTasks.");
        return;
    }

    move.id.len = NGX_QUEUES_BASE_UUID_LEN;

    ngx_queues_api_invoke(api, ngx_queues_store_sqs_move_cancel, &move,
                          ngx_queues_sqs_respond_task);
}


static void
ngx_queues_sqs_put_task(ngx_queues_sqs_t *sqs, ngx_queues_store_task_t *task)
{
    ngx_queues_sqs_out_t *out = &sqs->out;

    u_char     buf[NGX_QUEUES_SQS_ARN_MAX];
    ngx_str_t  arn;

    if (ngx_queues_text_is(&task->status, "RUNNING")) {
        ngx_queues_sqs_put_task_handle(sqs, task);
    }

    ngx_queues_sqs_put_string(out, "Status", &task->status);

    arn = ngx_queues_sqs_arn(sqs, &sqs->api->queue, buf);
    ngx_queues_sqs_put_string(out, "SourceArn", &arn);

    if (task->destination.len) {
        arn = ngx_queues_sqs_arn(sqs, &task->destination, buf);
        ngx_queues_sqs_put_string(out, "DestinationArn", &arn);
    }

    if (task->rate) {
        ngx_queues_sqs_put_number(out, "MaxNumberOfMessagesPerSecond",
                                  task->rate);
    }

    ngx_queues_sqs_put_number(out, "ApproximateNumberOfMessagesMoved",
                              task->moved);
    ngx_queues_sqs_put_number(out, "ApproximateNumberOfMessagesToMove",
                              task->total);

    if (ngx_queues_text_is(&task->status, "FAILED")) {
        ngx_queues_sqs_put_string(out, "FailureReason",
                    &ngx_queues_sqs_codes[NGX_QUEUES_API_QUEUE_NOT_FOUND].code);
    }

    ngx_queues_sqs_put_number(out, "StartedTimestamp", task->started);
}


static void
ngx_queues_sqs_respond_tasks(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_store_tasks_t *reply = result->reply;
    ngx_queues_store_task_t *task = reply->tasks.elts;

    int64_t                      max;
    ngx_queues_sqs_collection_t  list = {
        "Results", "ListMessageMoveTasksResultEntry", NULL, 0
    };

    max = 1;

    if (ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_MAX_RESULTS, 1,
                               NGX_QUEUES_STORE_TASKS_MAX, &max)
        != NGX_OK)
    {
        return;
    }

    ngx_queues_sqs_open_result(sqs);

    while (list.count < (ngx_uint_t) max && list.count < reply->tasks.nelts) {
        ngx_queues_sqs_open_item(&sqs->out, &list, NULL);
        ngx_queues_sqs_put_task(sqs, task++);
        ngx_queues_sqs_close_item(&sqs->out, &list);
    }

    ngx_queues_sqs_close_collection(&sqs->out, &list);
    (void) ngx_queues_sqs_respond(sqs);
}


void
ngx_queues_sqs_list_moves(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_sqs_move_list, &api->ref,
                          ngx_queues_sqs_respond_tasks);
}
