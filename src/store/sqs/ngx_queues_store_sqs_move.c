
/* Message move tasks. */

#include "ngx_queues_store_sqs.h"
#include "../core/ngx_queues_store_call.h"


#define NGX_QUEUES_STORE_TASK_SHAPE  "sssnnnn"
#define NGX_QUEUES_STORE_TASK_ELTS   (sizeof(NGX_QUEUES_STORE_TASK_SHAPE) - 1)


static ngx_int_t
ngx_queues_store_sqs_parse_tasks(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    call->shape = "n[" NGX_QUEUES_STORE_TASK_SHAPE "]";

    return ngx_queues_store_rows_parse(call, reply, result);
}


ngx_int_t
ngx_queues_store_sqs_move_start(ngx_str_t *root, ngx_str_t *ref,
    ngx_str_t *destination, ngx_uint_t rate, ngx_queues_store_done_pt done,
    void *data)
{
    u_char     id[NGX_QUEUES_BASE_UUID_LEN];
    u_char     buf[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_str_t  args[4];

    if (ngx_queues_store_new_id(NULL, id) != NGX_OK) {
        return NGX_ERROR;
    }

    args[0] = *ref;
    args[1] = *destination;
    (void) ngx_queues_store_number_arg(&args[2], buf, (int64_t) rate);
    args[3].data = id;
    args[3].len = sizeof(id);

    return ngx_queues_store_call("sqs_move_start", root, args, 4,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_sqs_parse_tasks, done, data);
}


ngx_int_t
ngx_queues_store_sqs_move_cancel(ngx_str_t *root, ngx_str_t *ref, ngx_str_t *id,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_str_t  args[2];

    args[0] = *ref;
    args[1] = *id;

    return ngx_queues_store_call("sqs_move_cancel", root, args, 2,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_sqs_parse_tasks, done, data);
}


ngx_int_t
ngx_queues_store_sqs_move_list(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_call("sqs_move_list", root, ref, 1,
                                 NGX_QUEUES_STORE_WRITES,
                                 ngx_queues_store_sqs_parse_tasks, done, data);
}


ngx_int_t
ngx_queues_store_sqs_task(ngx_queues_store_result_t *result, ngx_uint_t i,
    ngx_queues_store_task_t *task)
{
    ngx_queues_store_value_t  *row;

    if (i >= result->values[0].number) {
        return NGX_DONE;
    }

    row = &result->values[1 + i * NGX_QUEUES_STORE_TASK_ELTS];

    task->id = row[0].text;
    task->status = row[1].text;
    task->destination = row[2].text;
    task->rate = row[3].number;
    task->moved = row[4].number;
    task->total = row[5].number;
    task->started = row[6].number;

    return NGX_OK;
}
