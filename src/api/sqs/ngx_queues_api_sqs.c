
/*
 * The path of an SQS request.  The signature, the action and the queue all
 * depend on the body, so routing and authorization follow reading it.
 */

#include "ngx_queues_api_sqs.h"
#include "../core/ngx_queues_api_limit.h"
#include "../core/ngx_queues_api_request.h"


#define NGX_QUEUES_SQS_TARGET_PREFIX  "AmazonSQS."

/* in the location's parts */
#define NGX_QUEUES_SQS_STORE_UNENFORCED  0x01   /* the index of "store" */

/* the largest message takes 3 MiB when it is percent-encoded */
#define NGX_QUEUES_SQS_BODY_SIZE   (4 * 1024 * 1024)

/* also the limit of a receive, which keeps its parameters while it waits */
#define NGX_QUEUES_SQS_SMALL_BODY  16384

#define NGX_QUEUES_SQS_DELETES                                                \
    (NGX_QUEUES_SQS_UNLIMITED|NGX_QUEUES_API_ACKNOWLEDGES)

#define ngx_queues_sqs_action(action, right, handler, options)                \
    { .method = NGX_HTTP_GET|NGX_HTTP_POST,                                   \
      .path = ngx_string(action),                                             \
      .name = ngx_string("Sqs" action),                                       \
      .flags = (options),                                                     \
      .permission = ngx_string("queues." right),                              \
      .body = NGX_QUEUES_API_ANY_BODY,                                        \
      .max = ((options) & NGX_QUEUES_API_RECEIVES)                            \
             ? NGX_QUEUES_SQS_SMALL_BODY : 0,                                 \
      .start = ngx_queues_sqs_##handler }


static char *ngx_queues_sqs_parse(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);
static ngx_int_t ngx_queues_sqs_dispatch(ngx_queues_api_t *api);
static void ngx_queues_sqs_reject(ngx_queues_http_op_t *op);
static ngx_int_t ngx_queues_sqs_other_service(ngx_queues_sqs_t *sqs);
static void ngx_queues_sqs_run(ngx_queues_http_op_t *op);
static ngx_int_t ngx_queues_sqs_authenticate(ngx_queues_sqs_t *sqs);
static ngx_int_t ngx_queues_sqs_decode(ngx_queues_sqs_t *sqs);
static ngx_int_t ngx_queues_sqs_route(ngx_queues_sqs_t *sqs);


const ngx_queues_api_route_t  ngx_queues_sqs_actions[] = {
    ngx_queues_sqs_action("ReceiveMessage", "messages.receive", receive,
                          NGX_QUEUES_API_RECEIVES),
    ngx_queues_sqs_action("SendMessage", "messages.send", send,
                          NGX_QUEUES_API_SENDS),
    ngx_queues_sqs_action("SendMessageBatch", "messages.send", send,
                          NGX_QUEUES_API_SENDS|NGX_QUEUES_SQS_BATCH),
    ngx_queues_sqs_action("DeleteMessage", "messages.receive", receipts,
                          NGX_QUEUES_SQS_DELETES),
    ngx_queues_sqs_action("DeleteMessageBatch", "messages.receive", receipts,
                          NGX_QUEUES_SQS_DELETES|NGX_QUEUES_SQS_BATCH),
    ngx_queues_sqs_action("ChangeMessageVisibility", "messages.receive",
                          receipts, NGX_QUEUES_SQS_UNLIMITED),
    ngx_queues_sqs_action("ChangeMessageVisibilityBatch", "messages.receive",
                          receipts,
                          NGX_QUEUES_SQS_UNLIMITED|NGX_QUEUES_SQS_BATCH),

    ngx_queues_sqs_action("CreateQueue", "create", create_queue,
                          NGX_QUEUES_SQS_BY_NAME),
    ngx_queues_sqs_action("GetQueueUrl", "get", get_url,
                          NGX_QUEUES_SQS_BY_NAME),
    ngx_queues_sqs_action("GetQueueAttributes", "get", get_attributes, 0),
    ngx_queues_sqs_action("SetQueueAttributes", "update", set_attributes, 0),
    ngx_queues_sqs_action("PurgeQueue", "purge", purge_queue,
                          NGX_QUEUES_API_BULK),
    ngx_queues_sqs_action("DeleteQueue", "delete", delete_queue,
                          NGX_QUEUES_API_BULK),
    ngx_queues_sqs_action("ListQueues", "list", list_queues,
                          NGX_QUEUES_SQS_NO_QUEUE),
    ngx_queues_sqs_action("ListDeadLetterSourceQueues", "get", list_queues, 0),

    ngx_queues_sqs_action("TagQueue", "update", tag, 0),
    ngx_queues_sqs_action("UntagQueue", "update", untag, 0),
    ngx_queues_sqs_action("ListQueueTags", "get", list_tags, 0),
    ngx_queues_sqs_action("AddPermission", "update", add_permission, 0),
    ngx_queues_sqs_action("RemovePermission", "update", remove_permission, 0),

    ngx_queues_sqs_action("StartMessageMoveTask", "redrive", start_move,
                          NGX_QUEUES_SQS_BY_ARN|NGX_QUEUES_API_BULK),
    ngx_queues_sqs_action("CancelMessageMoveTask", "redrive", cancel_move,
                          NGX_QUEUES_SQS_BY_TASK),
    ngx_queues_sqs_action("ListMessageMoveTasks", "redrive", list_moves,
                          NGX_QUEUES_SQS_BY_ARN),

    { .method = NGX_HTTP_GET|NGX_HTTP_POST,
      .path = ngx_string("GetCallerIdentity"),
      .name = ngx_string("SqsGetCallerIdentity"),
      .flags = NGX_QUEUES_SQS_STS,
      .start = ngx_queues_sqs_caller_identity },

    ngx_queues_api_null_route
};


static const ngx_queues_api_route_t *const  ngx_queues_sqs_tables[] = {
    ngx_queues_sqs_actions,
    NULL
};


static const ngx_queues_api_options_t  ngx_queues_sqs_options[] = {
    { "SqsStartMessageMoveTask",
      ngx_string("DestinationArn MaxNumberOfMessagesPerSecond"),
      ngx_string("DestinationArn MaxNumberOfMessagesPerSecond") },
    { .route = NULL }
};


static const ngx_queues_api_surface_t  ngx_queues_api_sqs_surface = {
    .conf.parse = ngx_queues_sqs_parse,
    .conf.body_size = NGX_QUEUES_SQS_BODY_SIZE,
    .conf.sigv4 = 1,
    .label = ngx_string("sqs"),
    .tables = ngx_queues_sqs_tables,
    .options = ngx_queues_sqs_options,
    .codes = ngx_queues_sqs_codes,
    .dispatch = ngx_queues_sqs_dispatch,
    .error = ngx_queues_sqs_error,
    .outage = ngx_queues_sqs_outage,
    .headers = ngx_queues_sqs_error_headers,
    .store_error = ngx_queues_sqs_store_error
};


const ngx_command_t  ngx_queues_api_sqs_commands[] = {

    { ngx_string("queues_sqs_api"),
      NGX_HTTP_LOC_CONF|NGX_CONF_1MORE,
      ngx_queues_conf_set_api,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      (void *) &ngx_queues_api_sqs_surface },

      ngx_null_command
};


static const ngx_uint_t  ngx_queues_sqs_auth_errors[] = {
    [NGX_QUEUES_AUTH_SIGV4_MISSING] = NGX_QUEUES_SQS_NO_SIGNATURE,
    [NGX_QUEUES_AUTH_SIGV4_MALFORMED] = NGX_QUEUES_SQS_INCOMPLETE_SIGNATURE,
    [NGX_QUEUES_AUTH_SIGV4_UNKNOWN_KEY] = NGX_QUEUES_SQS_UNKNOWN_KEY,
    [NGX_QUEUES_AUTH_SIGV4_MISMATCH] = NGX_QUEUES_SQS_WRONG_SIGNATURE,
    [NGX_QUEUES_AUTH_SIGV4_ERROR] = NGX_QUEUES_API_UNAVAILABLE
};


static char *
ngx_queues_sqs_parse(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_loc_t *qlcf = conf;

    static const char *const  words[] = { "reject", "store", NULL };

    static const ngx_queues_param_t  params[] = {
        { "unenforced", ngx_queues_param_word,
          ngx_queues_param_field(ngx_queues_conf_loc_t, parts), .words = words },
        { "max_delay", ngx_queues_param_seconds,
          ngx_queues_param_field(ngx_queues_conf_loc_t, max_delay),
          .min = NGX_QUEUES_STORE_DELAY_MAX,
          .max = NGX_QUEUES_STORE_RETENTION_MAX },
        { .name = NULL }
    };

    if (ngx_queues_conf_set_project(cf, cmd, conf) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    qlcf->max_delay = NGX_QUEUES_STORE_DELAY_MAX;

    return ngx_queues_params_read(cf, 2, params, 0, conf);
}


static ngx_int_t
ngx_queues_sqs_dispatch(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t       *sqs;
    ngx_http_request_t     *r;
    ngx_queues_conf_loc_t  *qlcf;

    r = api->op->request;
    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    sqs = ngx_pcalloc(api->op->pool, sizeof(ngx_queues_sqs_t));

    if (sqs == NULL
        || ngx_queues_http_mask_argument(r, "X-Amz-Signature") != NGX_OK
        || ngx_queues_api_set_project(api, &qlcf->organization, &qlcf->project)
           != NGX_OK)
    {
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    sqs->api = api;
    sqs->pool = r->pool;
    sqs->target = ngx_queues_sqs_target(r);
    sqs->out.json.pool = r->pool;
    sqs->out.xml = (sqs->target == NULL);
    sqs->store_unenforced = qlcf->parts & NGX_QUEUES_SQS_STORE_UNENFORCED;
    sqs->max_delay = qlcf->max_delay;

    api->data = sqs;
    api->allow = NGX_HTTP_POST | (sqs->target ? 0 : NGX_HTTP_GET);
    api->scope = NGX_QUEUES_BASE_GLOB_SOME;

    api->op->type = ngx_queues_sqs_content_type(sqs->out.xml);
    api->op->note->names[0] = qlcf->organization;
    api->op->note->names[1] = qlcf->project;

    sqs->auth_status = ngx_queues_auth_sigv4_begin(api->qmcf, r, r->pool,
                                                   &sqs->auth);

    if (!qlcf->auth) {
        api->scope = NGX_QUEUES_BASE_GLOB_ALL;
        sqs->auth_status = NGX_QUEUES_AUTH_SIGV4_OK;
    }

    if (sqs->auth.region.len == 0) {
        ngx_str_set(&sqs->auth.region, "us-east-1");
    }

    /* the signature covers the body as sent, so it must not be decompressed */

    if (sqs->auth_status != NGX_QUEUES_AUTH_SIGV4_OK
        || !(r->method & api->allow)
        || ngx_queues_http_encoding(r) != NGX_QUEUES_HTTP_IDENTITY)
    {
        return ngx_queues_http_no_body(api->op, ngx_queues_sqs_reject);
    }

    return ngx_queues_http_read_body(api->op, ngx_queues_sqs_run);
}


static void
ngx_queues_sqs_reject(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;
    ngx_queues_sqs_t *sqs = api->data;

    if (sqs->auth_status == NGX_QUEUES_AUTH_SIGV4_OTHER_SERVICE) {
        ngx_queues_sqs_other_service(sqs);

    } else if (!(op->request->method & api->allow)) {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_API_METHOD_NOT_ALLOWED,
                            "Method %V is not allowed. Use POST.",
                            &op->request->method_name);

    } else if (op->request->method == NGX_HTTP_GET
               && op->request->args.len == 0)
    {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_NO_ACTION, "");

    } else if (sqs->auth_status != NGX_QUEUES_AUTH_SIGV4_OK) {
        ngx_queues_sqs_fail(sqs, ngx_queues_sqs_auth_errors[sqs->auth_status],
                            "%s", sqs->auth.message);

    } else {
        ngx_queues_sqs_invalid(sqs, "Content-Encoding is not supported. Send "
                               "the body uncompressed.");
    }
}


static ngx_int_t
ngx_queues_sqs_other_service(ngx_queues_sqs_t *sqs)
{
    return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ACTION,
                               "The request is signed for the service \"%*s\". "
                               "This endpoint serves only SQS, and "
                               "GetCallerIdentity of STS.",
                               ngx_queues_sqs_excerpt(&sqs->auth.service));
}


static void
ngx_queues_sqs_run(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;
    ngx_queues_sqs_t *sqs = api->data;

    if (ngx_queues_api_request_check(api) != NGX_OK
        || ngx_queues_sqs_authenticate(sqs) != NGX_OK
        || ngx_queues_sqs_decode(sqs) != NGX_OK
        || ngx_queues_sqs_route(sqs) != NGX_OK
        || ngx_queues_sqs_authorize(sqs) != NGX_OK)
    {
        return;
    }

    if (api->route->max && op->body.len > api->route->max) {
        ngx_queues_api_request_too_large(api);
        return;
    }

    if (!(api->route->flags & NGX_QUEUES_SQS_UNLIMITED)
        && ngx_queues_api_limit(api) != NGX_OK)
    {
        ngx_queues_api_refuse(op);
        return;
    }

    if (ngx_queues_api_destructive(api->route)
        && ngx_queues_api_check_destructive(api) != NGX_OK)
    {
        return;
    }

    api->route->start(api);
}


static ngx_int_t
ngx_queues_sqs_authenticate(ngx_queues_sqs_t *sqs)
{
    ngx_queues_api_t *api = sqs->api;

    if (api->scope == NGX_QUEUES_BASE_GLOB_ALL) {
        return NGX_OK;
    }

    sqs->auth_status = ngx_queues_auth_sigv4_verify(&sqs->auth, &api->op->body);

    if (sqs->auth_status != NGX_QUEUES_AUTH_SIGV4_OK) {
        ngx_queues_sqs_reject(api->op);
        return NGX_ERROR;
    }

    api->principal = sqs->auth.principal;

    if (ngx_queues_http_note_principal(api->op, &api->principal->name)
        != NGX_OK)
    {
        return ngx_queues_api_no_memory(api);
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_decode(ngx_queues_sqs_t *sqs)
{
    ngx_int_t                  rc;
    ngx_str_t                  uri, query;
    ngx_queues_http_op_t      *op;
    ngx_queues_sqs_decoder_t   decoder;

    op = sqs->api->op;

    if (op->body.len > NGX_QUEUES_SQS_SMALL_BODY) {
        sqs->pool = ngx_queues_http_scratch(op);
    }

    decoder.pool = sqs->pool;

    if (sqs->pool == NULL) {
        rc = NGX_ERROR;

    } else if (sqs->target) {
        rc = ngx_queues_sqs_decode_json(&decoder, &op->body, &sqs->params);

    } else {

        /* the query that was signed, whatever a rewrite has made of it */

        uri = op->request->unparsed_uri;
        ngx_http_split_args(op->request, &uri, &query);

        rc = ngx_queues_sqs_decode_form(&decoder, &query, &sqs->params);

        if (rc == NGX_OK) {
            rc = ngx_queues_sqs_decode_form(&decoder, &op->body, &sqs->params);
        }
    }

    if (rc == NGX_ABORT) {
        return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_MALFORMED_QUERY,
                                   "Parameters must be percent-encoded UTF-8.");
    }

    if (rc == NGX_DECLINED) {
        return ngx_queues_sqs_invalid(sqs, "%*s %s.",
                                      ngx_queues_sqs_excerpt(&decoder.subject),
                                      decoder.error);
    }

    if (rc != NGX_OK) {
        ngx_queues_api_no_memory(sqs->api);
    }

    return rc;
}


static const ngx_queues_api_route_t *
ngx_queues_sqs_find_action(ngx_queues_sqs_t *sqs, ngx_str_t *name)
{
    ngx_uint_t                     sts;
    const ngx_queues_api_route_t  *action;

    for (action = ngx_queues_sqs_actions; action->method; action++) {

        if (!ngx_queues_text_equal(&action->path, name)) {
            continue;
        }

        sts = (action->flags & NGX_QUEUES_SQS_STS) != 0;

        /* STS has no JSON protocol, and a signature is valid for one service */

        if ((sts && sqs->target)
            || (sqs->api->principal
                && sts != ngx_queues_text_is(&sqs->auth.service, "sts")))
        {
            return NULL;
        }

        return action;
    }

    return NULL;
}


static ngx_int_t
ngx_queues_sqs_route(ngx_queues_sqs_t *sqs)
{
    ngx_str_t                      name = ngx_null_string;
    const ngx_queues_api_route_t  *action;

    if (sqs->target == NULL) {
        name = *ngx_queues_sqs_value(&sqs->params, NGX_QUEUES_SQS_ACTION);

    } else if (ngx_queues_text_starts(sqs->target,
                                      NGX_QUEUES_SQS_TARGET_PREFIX))
    {
        name = *sqs->target;
        name.data += sizeof(NGX_QUEUES_SQS_TARGET_PREFIX) - 1;
        name.len -= sizeof(NGX_QUEUES_SQS_TARGET_PREFIX) - 1;
    }

    action = ngx_queues_sqs_find_action(sqs, &name);

    if (action) {
        sqs->api->route = action;
        sqs->api->number = action - ngx_queues_sqs_actions;
        sqs->api->op->note->operation = &action->name;

        return NGX_OK;
    }

    if (sqs->auth.service.len
        && !ngx_queues_text_is(&sqs->auth.service, "sqs"))
    {
        return ngx_queues_sqs_other_service(sqs);
    }

    if (name.data) {
        return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ACTION,
                                   "\"%*s\" is not an SQS action. This "
                                   "endpoint serves only SQS.",
                                   ngx_queues_sqs_excerpt(&name));
    }

    if (sqs->target) {
        return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ACTION,
                                   "X-Amz-Target \"%*s\" must start with \""
                                   NGX_QUEUES_SQS_TARGET_PREFIX "\".",
                                   ngx_queues_sqs_excerpt(sqs->target));
    }

    return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_NO_ACTION, "");
}
