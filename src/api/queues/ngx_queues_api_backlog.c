
/* The backlog's routes, and the handlers of those that change something. */

#include "ngx_queues_api_backlog.h"
#include "../../conf/ngx_queues_conf_backlog.h"
#include "../../store/backlog/ngx_queues_store_nodes.h"


static void ngx_queues_api_backlog_adopt(ngx_queues_api_t *api);


const ngx_queues_api_route_t  ngx_queues_api_backlog_routes[] = {

    { NGX_HTTP_POST,
      ngx_string("/v1/backlog/adopt"),
      ngx_string("AdoptBacklog"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_DESTROYS,
      ngx_string("queues.backlog.manage"),
      .start = ngx_queues_api_backlog_adopt },

    ngx_queues_api_null_route
};


/* Responds with 409, whose code only these routes have. */

static void
ngx_queues_api_backlog_reject(ngx_queues_api_t *api, const char *fmt, ...)
{
    u_char                 *end, text[NGX_QUEUES_API_MESSAGE_MAX];
    va_list                 args;
    ngx_queues_json_t       out;
    ngx_queues_api_told_t   error;

    static const ngx_str_t  code = ngx_string("failed_precondition");

    va_start(args, fmt);
    end = ngx_vslprintf(text, text + sizeof(text), fmt, args);
    va_end(args);

    error = (ngx_queues_api_told_t) {
        .error = NGX_QUEUES_API_FAILED_PRECONDITION,
        .status = NGX_HTTP_CONFLICT, .code = code,
        .message = { end - text, text }, .request = api->op->request
    };

    api->op->note->error = &code;

    ngx_queues_api_json(api, &out, 0);
    ngx_queues_api_default_error(&out, api, &error);

    (void) ngx_queues_api_respond(api, error.status, &out);
}


static ngx_int_t
ngx_queues_api_backlog_require_directory(ngx_queues_api_t *api)
{
    if (ngx_queues_conf_backlog_path()) {
        return NGX_OK;
    }

    ngx_queues_api_backlog_reject(api, "This node has no backlog directory. "
                                  "Send the request to a node with "
                                  "\"queues_backlog_path\".");

    return NGX_ERROR;
}


static void
ngx_queues_api_backlog_unavailable(ngx_queues_api_t *api, const char *problem)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                         "The operation failed, because %s. Run \"queuectl "
                         "doctor\" for the fix, then retry.", problem);
}


static void
ngx_queues_api_backlog_report_adoption(ngx_queues_api_t *api,
    const ngx_queues_nodes_verdict_t *verdict)
{
    ngx_queues_json_t  out;

    if (verdict->problem) {
        ngx_queues_api_backlog_unavailable(api, verdict->problem);
        return;
    }

    if (verdict->unseen) {
        ngx_queues_api_backlog_reject(api,
            "This node's backlog directory lacks the latest writes of running "
            "nodes (nodes: %uL; other tokens dropped: %uL). Mount one "
            "directory on every node, or stop the nodes that have another. If "
            "a node has just started or stopped, retry in a minute.",
            verdict->unseen, verdict->dropped);
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_uint(&out, "droppedTokens", verdict->dropped);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_backlog_adopted(void *data,
    const ngx_queues_nodes_verdict_t *verdict)
{
    ngx_queues_api_t *api = data;

    if (api->op->request) {
        ngx_queues_api_backlog_report_adoption(api, verdict);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_backlog_adopt(ngx_queues_api_t *api)
{
    if (ngx_queues_api_backlog_require_directory(api) == NGX_OK) {
        ngx_queues_api_started(api,
            ngx_queues_nodes_compare(NGX_QUEUES_NODES_ADOPT,
                                     ngx_queues_api_backlog_adopted, api));
    }
}
