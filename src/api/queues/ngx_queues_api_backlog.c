
/* The backlog's routes, and the handlers of those that change something. */

#include "ngx_queues_api_backlog.h"
#include "../../conf/ngx_queues_conf_backlog.h"
#include "../../store/backlog/ngx_queues_store_files.h"
#include "../../store/backlog/ngx_queues_store_nodes.h"
#include "../../store/backlog/ngx_queues_store_survey.h"


static void ngx_queues_api_backlog_adopt(ngx_queues_api_t *api);
static void ngx_queues_api_backlog_remove(ngx_queues_api_t *api);


const ngx_queues_api_route_t  ngx_queues_api_backlog_routes[] = {

    { NGX_HTTP_POST,
      ngx_string("/v1/backlog/adopt"),
      ngx_string("AdoptBacklog"),
      NGX_QUEUES_CONF_CONTROL|NGX_QUEUES_API_DESTROYS,
      ngx_string("queues.backlog.manage"),
      .start = ngx_queues_api_backlog_adopt },

    { NGX_HTTP_GET,
      ngx_string("/v1/backlog/check"),
      ngx_string("CheckBacklog"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.diagnostics"),
      .start = ngx_queues_api_backlog_check },

    { NGX_HTTP_DELETE,
      ngx_string("/v1/backlog/forgotten/{org}/{project}/{folder}"),
      ngx_string("DeleteForgottenFolder"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.backlog.manage"),
      .start = ngx_queues_api_backlog_remove },

    ngx_queues_api_null_route
};


static ngx_int_t
ngx_queues_api_backlog_require_directory(ngx_queues_api_t *api)
{
    if (ngx_queues_conf_backlog_path()) {
        return NGX_OK;
    }

    return ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
                                "This node has no backlog directory. Send the "
                                "request to a node with "
                                "\"queues_backlog_path\".");
}


void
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
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
            "This node's backlog directory lacks the latest writes of running "
            "nodes (%uL of them; %uL others were dismissed). Mount one "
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


static void
ngx_queues_api_backlog_removed(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    ngx_queues_api_t *api = data;

    ngx_queues_json_t  out;

    if (api->op->request && result->status != NGX_QUEUES_FILE_OK) {
        ngx_queues_api_backlog_unavailable(api, result->cause);

    } else if (api->op->request) {
        ngx_queues_api_begin(api, &out, 0);
        (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_backlog_explain(ngx_queues_api_t *api,
    const ngx_queues_nodes_verdict_t *verdict)
{
    if (verdict->problem) {
        ngx_queues_api_backlog_unavailable(api, verdict->problem);

    } else if (verdict->foreign) {
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
            "No folder can be removed, because another deployment uses the "
            "backlog directory, or Redis was restored or emptied. Once only "
            "this deployment uses it, and Redis has the right data, run "
            "\"queuectl backlog adopt\".");

    } else if (verdict->unseen) {
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
            "No folder can be removed, because the backlog directory lacks the "
            "latest writes of other nodes. If a node has just started, retry "
            "in a minute. Otherwise mount one directory on every node. If it "
            "was restored and no other copy is left, run \"queuectl backlog "
            "adopt\".");

    } else {
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
            "No folder can be removed yet. After a start, a failover or an "
            "adoption, a node waits for proof that no other deployment uses "
            "the backlog directory. Retry in two minutes.");
    }
}


static void
ngx_queues_api_backlog_remove_if_allowed(void *data,
    const ngx_queues_nodes_verdict_t *verdict)
{
    ngx_queues_survey_t *survey = data;
    ngx_queues_api_t *api = survey->data;

    u_char     buf[NGX_QUEUES_SURVEY_ROOT_SIZE];
    ngx_str_t  root, id, folder, survivors = ngx_string("");

    if (api->op->request && !verdict->may_remove) {
        ngx_queues_api_backlog_explain(api, verdict);

    } else if (api->op->request) {
        root = ngx_queues_survey_root(&survey->batch->position, buf);
        id = (ngx_str_t) { ngx_strlen(survey->directory), survey->directory };
        folder = ngx_queues_api_capture(api, "folder");

        ngx_queues_api_started(api,
            ngx_queues_files_remove_folder(&root, &id, &folder, &survivors,
                                           ngx_queues_api_backlog_removed, api));
    }

    ngx_queues_http_op_release(api->op);
}


/* The nodes are compared last, in case an emptied Redis has just replied. */

static void
ngx_queues_api_backlog_remove_if_forgotten(ngx_queues_survey_t *survey)
{
    ngx_queues_api_t *api = survey->data;

    if (api->op->request == NULL) {
        /* the client has disconnected */

    } else if (survey->problem) {
        ngx_queues_api_backlog_unavailable(api, survey->problem);

    } else if (survey->batch->n == 0) {
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
            "The folder is not forgotten: Redis knows it, or it is less than a "
            "minute old. Run \"queuectl backlog check\" again.");

    } else {
        ngx_queues_api_started(api,
            ngx_queues_nodes_compare(NGX_QUEUES_NODES_COMPARE,
                                     ngx_queues_api_backlog_remove_if_allowed,
                                     survey));
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_backlog_remove(ngx_queues_api_t *api)
{
    ngx_str_t             organization, project, folder;
    ngx_queues_survey_t  *survey;

    if (ngx_queues_api_backlog_require_directory(api) != NGX_OK) {
        return;
    }

    survey = ngx_queues_survey_create(api->op->pool,
                                      ngx_queues_api_backlog_remove_if_forgotten,
                                      api);
    if (survey == NULL) {
        ngx_queues_api_no_memory(api);
        return;
    }

    organization = ngx_queues_api_capture(api, "org");
    project = ngx_queues_api_capture(api, "project");
    folder = ngx_queues_api_capture(api, "folder");

    if (!ngx_queues_survey_is_folder(&folder)
        || ngx_queues_survey_set_project(&survey->batch->position, &organization,
                                         &project)
           != NGX_OK)
    {
        ngx_queues_api_invalid(api, "The path must have an organization, a "
                               "project and a folder of 16 lowercase hex "
                               "digits, as GET /v1/backlog/check lists them.");
        return;
    }

    ngx_sprintf(survey->batch->folders[0].name, "%V%Z", &folder);
    survey->batch->n = 1;

    ngx_queues_api_started(api, ngx_queues_survey_keep_forgotten(survey));
}
