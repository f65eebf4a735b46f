
/* GetQueueHistory. */

#include "ngx_queues_api_queues.h"
#include "../../store/queue/ngx_queues_store_history.h"


#define NGX_QUEUES_API_POINT_SIZE  200      /* of JSON, as a hint */


static void
ngx_queues_api_history_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_history_t *history = result->reply;
    ngx_queues_store_history_args_t *args = api->data;

    ngx_uint_t                 i;
    ngx_queues_json_t          out;
    ngx_queues_store_point_t  *point;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_store_error(api, result);
        return;
    }

    ngx_queues_api_begin(api, &out,
                         (history->points.nelts + 1) * NGX_QUEUES_API_POINT_SIZE);
    ngx_queues_json_uint(&out, "stepSeconds", args->step);
    ngx_queues_json_array(&out, "points");

    point = history->points.elts;

    for (i = 0; i < history->points.nelts; i++) {
        ngx_queues_json_object(&out, NULL);
        ngx_queues_json_time(&out, "at", point[i].at);
        ngx_queues_json_uint(&out, "sent", point[i].sent);
        ngx_queues_json_uint(&out, "acknowledged", point[i].acknowledged);
        ngx_queues_json_uint(&out, "deadLettered", point[i].dead_lettered);
        ngx_queues_json_uint(&out, "failedAttempts", point[i].failed_attempts);
        ngx_queues_json_uint(&out, "visible", point[i].visible);
        ngx_queues_json_uint(&out, "inFlight", point[i].in_flight);
        ngx_queues_json_uint(&out, "retrying", point[i].retrying);
        ngx_queues_json_uint(&out, "delayed", point[i].delayed);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_history(ngx_queues_api_t *api)
{
    ngx_str_t                         range;
    ngx_queues_store_history_args_t  *args;

    static const ngx_str_t  name = ngx_string("range");

    if (ngx_queues_api_query(api, &name, 1, &range) != NGX_OK) {
        return;
    }

    args = ngx_queues_api_context(api, sizeof(*args));
    if (args == NULL) {
        return;
    }

    args->ref = api->ref;

    if (range.data == NULL || ngx_queues_text_is(&range, "3h")) {
        args->step = 60;

    } else if (ngx_queues_text_is(&range, "7d")) {
        args->step = 3600;

    } else {
        ngx_queues_api_invalid_input(api, "query parameter", &name,
                                     "must be \"3h\" or \"7d\"");
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_history_done,
        ngx_queues_store_queue_history(&api->root, args,
                                       ngx_queues_api_queue_done, api));
}
