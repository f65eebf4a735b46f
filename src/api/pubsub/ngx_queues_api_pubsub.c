
/*
 * What of the Pub/Sub API is not a route: its names and its errors.
 */

#include "ngx_queues_api_pubsub.h"

#if (NGX_QUEUES_GRPC)
#include "ngx_queues_api_pubsub_grpc.h"
#endif


static ngx_int_t ngx_queues_api_pubsub_names(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);
static void ngx_queues_api_pubsub_error(ngx_queues_json_t *out,
    ngx_queues_api_t *api, ngx_queues_api_told_t *told);


static const ngx_queues_api_route_t *const  ngx_queues_api_pubsub_tables[] = {
    ngx_queues_api_pubsub_routes,
    NULL
};


/*
 * The codes of google.rpc.  There is none for a method that a path does not
 * have, so that it is told by the status.
 */

static const ngx_queues_api_code_t
    ngx_queues_api_pubsub_codes[NGX_QUEUES_API_NERRORS] =
{
    [NGX_QUEUES_API_INVALID_JSON] = { 400, ngx_string("INVALID_ARGUMENT") },
    [NGX_QUEUES_API_INVALID_ARGUMENT] =
        { 400, ngx_string("INVALID_ARGUMENT") },
    [NGX_QUEUES_API_UNAUTHENTICATED] = { 401, ngx_string("UNAUTHENTICATED") },
    [NGX_QUEUES_API_PERMISSION_DENIED] =
        { 403, ngx_string("PERMISSION_DENIED") },
    [NGX_QUEUES_API_QUEUE_NOT_FOUND] = { 404, ngx_string("NOT_FOUND") },
    [NGX_QUEUES_API_SUBSCRIPTION_NOT_FOUND] = { 404, ngx_string("NOT_FOUND") },
    [NGX_QUEUES_API_PARTITION_NOT_FOUND] = { 404, ngx_string("NOT_FOUND") },
    [NGX_QUEUES_API_MESSAGE_NOT_FOUND] = { 404, ngx_string("NOT_FOUND") },
    [NGX_QUEUES_API_NOT_FOUND] = { 404, ngx_string("NOT_FOUND") },
    [NGX_QUEUES_API_METHOD_NOT_ALLOWED] = { 405, ngx_string("UNIMPLEMENTED") },
    [NGX_QUEUES_API_QUEUE_EXISTS] = { 409, ngx_string("ALREADY_EXISTS") },
    [NGX_QUEUES_API_SUBSCRIPTION_EXISTS] =
        { 409, ngx_string("ALREADY_EXISTS") },
    [NGX_QUEUES_API_IDEMPOTENCY_CONFLICT] = { 409, ngx_string("ABORTED") },
    [NGX_QUEUES_API_QUEUE_IN_USE] = { 409, ngx_string("ABORTED") },
    [NGX_QUEUES_API_REQUEST_TOO_LARGE] =
        { 400, ngx_string("INVALID_ARGUMENT") },
    [NGX_QUEUES_API_UNSUPPORTED_MEDIA_TYPE] =
        { 400, ngx_string("INVALID_ARGUMENT") },
    [NGX_QUEUES_API_RATE_LIMITED] = { 429, ngx_string("RESOURCE_EXHAUSTED") },
    [NGX_QUEUES_API_PROJECT_LIMIT] = { 429, ngx_string("RESOURCE_EXHAUSTED") },
    [NGX_QUEUES_API_INTERNAL] = { 500, ngx_string("INTERNAL") },
    [NGX_QUEUES_API_UNAVAILABLE] = { 503, ngx_string("UNAVAILABLE") },
    [NGX_QUEUES_API_FAILED_PRECONDITION] =
        { 400, ngx_string("FAILED_PRECONDITION") },
    [NGX_QUEUES_API_RESOURCE_EXISTS] = { 409, ngx_string("ALREADY_EXISTS") },
    [NGX_QUEUES_API_ABORTED] = { 409, ngx_string("ABORTED") },
    [NGX_QUEUES_API_UNIMPLEMENTED] = { 501, ngx_string("UNIMPLEMENTED") }
};


static const ngx_queues_api_surface_t  ngx_queues_api_pubsub_surface = {
    .conf.parse = ngx_queues_conf_set_organization,
    .conf.body_size = NGX_QUEUES_API_PUBSUB_BODY,
    .conf.control = 1,
    .identify = ngx_queues_api_find,
    .sends_to = NGX_QUEUES_TRAFFIC_TOPIC,
    .label = ngx_string("pubsub"),
    .prefix = ngx_string("/v1/projects/"),
    .tables = ngx_queues_api_pubsub_tables,
    .codes = ngx_queues_api_pubsub_codes,
    .names = ngx_queues_api_pubsub_names,
    .error = ngx_queues_api_pubsub_error,
    .store_error = ngx_queues_api_pubsub_store_error,
#if (NGX_QUEUES_GRPC)
    .dispatch = ngx_queues_pubsub_grpc_dispatch,
    .headers = ngx_queues_grpc_nginx_error,
#endif
    .charset = ngx_string("UTF-8"),
    .verbs = 1,
    .method_override = 1
};


const ngx_command_t  ngx_queues_api_pubsub_commands[] = {

    { ngx_string("queues_pubsub_api"),
      NGX_HTTP_LOC_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_api,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      (void *) &ngx_queues_api_pubsub_surface },

    { ngx_string("queues_pubsub_max_delivery_attempts"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_number,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, max_attempts),
      &ngx_queues_conf_attempts },

      ngx_null_command
};


/* the organization is the location's; one resource at most is in a path */

static ngx_int_t
ngx_queues_api_pubsub_names(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf)
{
    u_char     *p;
    ngx_str_t  *names;

    names = api->op->note->names;

    names[0] = qlcf->organization;
    names[1] = ngx_queues_api_capture(api, "project");
    names[2] = ngx_queues_api_capture(api, "topic");

    if (names[2].len == 0) {
        names[2] = ngx_queues_api_capture(api, "subscription");
    }

    if (names[2].len == 0) {
        names[2] = ngx_queues_api_capture(api, "snapshot");
    }

    if (ngx_queues_base_resource_project(&names[1]) != NGX_OK) {
        api->wrong = names[1];

    } else if (names[2].len
               && ngx_queues_base_resource_id(&names[2]) != NGX_OK)
    {
        api->wrong = names[2];
    }

    if (api->wrong.len) {
        api->error = NGX_QUEUES_API_INVALID_ARGUMENT;
        return NGX_DECLINED;
    }

    if (ngx_queues_api_set_project(api, &names[0], &names[1]) != NGX_OK) {
        return NGX_ERROR;
    }

    if (names[2].len == 0) {
        return NGX_OK;
    }

    /* as a name's ref, which credentials and rate limits know */

    p = ngx_pnalloc(api->op->pool, 1 + names[2].len);
    if (p == NULL) {
        return NGX_ERROR;
    }

    api->ref.data = p;
    api->ref.len = 1 + names[2].len;

    *p++ = 'n';
    ngx_memcpy(p, names[2].data, names[2].len);

    api->queue.data = p;
    api->queue.len = names[2].len;

    return NGX_OK;
}


static void
ngx_queues_api_pubsub_error(ngx_queues_json_t *out, ngx_queues_api_t *api,
    ngx_queues_api_told_t *told)
{
    ngx_queues_json_object(out, NULL);
    ngx_queues_json_object(out, "error");
    ngx_queues_json_uint(out, "code", told->status);
    ngx_queues_json_string(out, "message", &told->message);
    ngx_queues_json_string(out, "status", &told->code);

    if (told->field) {
        ngx_queues_json_array(out, "details");
        ngx_queues_json_raw(out, NULL, told->field);
        ngx_queues_json_end_array(out);
    }

    ngx_queues_json_end_object(out);
    ngx_queues_json_end_object(out);
}


void
ngx_queues_api_pubsub_not_found(ngx_queues_api_t *api, ngx_str_t *id)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_NOT_FOUND, NULL,
                         "Resource not found (resource=%V).",
                         id ? id : &api->queue);
}


void
ngx_queues_api_pubsub_store_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    switch (result->code) {

    case NGX_QUEUES_STORE_NO_TOPIC:
    case NGX_QUEUES_STORE_NO_SUBSCRIPTION:
    case NGX_QUEUES_STORE_NO_SNAPSHOT:
        ngx_queues_api_pubsub_not_found(api, NULL);
        return;

    case NGX_QUEUES_STORE_EXISTS:
        ngx_queues_api_error(api, NGX_QUEUES_API_RESOURCE_EXISTS, NULL,
                             "Resource already exists in the project "
                             "(resource=%V).", &api->queue);
        return;

    case NGX_QUEUES_STORE_TOO_MANY:
        ngx_queues_api_error(api, NGX_QUEUES_API_RATE_LIMITED, NULL,
                             "Limit reached: a topic can have 1,000 snapshots, "
                             "and a subscription 100 unfinished seeks. Delete "
                             "a snapshot or wait for the seeks to finish "
                             "(resource=%V).", &api->queue);
        return;

    case NGX_QUEUES_STORE_IS_PUSH:
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
                             "This method is not supported for this "
                             "subscription type.");
        return;

    case NGX_QUEUES_STORE_DETACHED:
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
                             "The subscription is detached from its topic.");
        return;

    default:
        ngx_queues_api_store_error(api, result);
    }
}


void
ngx_queues_api_pubsub_error_info(ngx_queues_api_t *api, ngx_queues_json_t *out,
    const char *reason)
{
    ngx_queues_api_begin(api, out, 0);
    ngx_queues_json_cstring(out, "@type",
                            "type.googleapis.com/google.rpc.ErrorInfo");
    ngx_queues_json_cstring(out, "reason", reason);
    ngx_queues_json_cstring(out, "domain", "pubsub.googleapis.com");
    ngx_queues_json_object(out, "metadata");
}


void
ngx_queues_api_pubsub_write_name(ngx_queues_json_t *out, const char *name,
    ngx_queues_api_t *api, const char *plural, ngx_str_t *id)
{
    ngx_queues_json_format(out, name,
                           id->len ? "projects/%V/%s/%V" : "_deleted-topic_",
                           &api->op->note->names[1], plural, id);
}


void
ngx_queues_api_pubsub_write_time(ngx_queues_json_t *out, const char *name,
    uint64_t ms)
{
    u_char  buf[NGX_QUEUES_BASE_PROTO_TIME_MAX];

    ngx_queues_json_printed(out, name, buf,
                            ngx_queues_base_proto_time_print(buf, ms));
}


void
ngx_queues_api_pubsub_write_duration(ngx_queues_json_t *out, const char *name,
    ngx_queues_api_pubsub_time_t *time)
{
    u_char  buf[NGX_QUEUES_BASE_PROTO_DURATION_MAX];

    if (time->given) {
        ngx_queues_json_printed(out, name, buf,
                       ngx_queues_base_proto_duration_print(buf, &time->value));
    }
}


void
ngx_queues_api_pubsub_empty(ngx_queues_api_t *api)
{
    static u_char  empty[] = "{}";

    ngx_queues_api_answer(api, NGX_HTTP_OK, empty, empty + sizeof(empty) - 1);
}
