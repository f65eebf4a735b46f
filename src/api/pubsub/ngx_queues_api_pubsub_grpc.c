
/*
 * Maps gRPC methods to the REST routes, which supply permissions, limits,
 * metrics and, for the admin methods, the whole implementation.
 */

#include "ngx_queues_api_pubsub_grpc.h"
#include "../core/ngx_queues_api_limit.h"


#define NGX_QUEUES_PUBSUB_GRPC_PACKAGE   "/google.pubsub.v1."
#define NGX_QUEUES_PUBSUB_GRPC_ROUTE     "Pubsub"
#define NGX_QUEUES_PUBSUB_GRPC_PROJECT   "/v1/projects/{project}/"

#define NGX_QUEUES_PUBSUB_GRPC_NAME_MAX  512


static const ProtobufCMethodDescriptor *ngx_queues_pubsub_grpc_method(
    ngx_str_t path);
static void ngx_queues_pubsub_grpc_route(ngx_queues_api_t *api,
    const char *method);
static void ngx_queues_pubsub_grpc_unknown(ngx_queues_http_op_t *op);
static void ngx_queues_pubsub_grpc_run(ngx_queues_api_t *api);
static ngx_str_t ngx_queues_pubsub_grpc_name(ProtobufCMessage *message);
static ngx_int_t ngx_queues_pubsub_grpc_choose_name(ngx_queues_api_t *api,
    ngx_str_t *name);
static ngx_int_t ngx_queues_pubsub_grpc_capture(ngx_queues_api_t *api,
    ngx_str_t name);
static void ngx_queues_pubsub_grpc_list(ngx_queues_api_t *api);
static void ngx_queues_pubsub_grpc_admin(ngx_queues_api_t *api);


static const struct {
    const ProtobufCMessageDescriptor  *request;
    ngx_queues_api_start_pt            start;
} ngx_queues_pubsub_grpc_starts[] = {
    { &ngxq__publish_request__descriptor, ngx_queues_pubsub_grpc_publish },
    { &ngxq__acknowledge_request__descriptor,
      ngx_queues_pubsub_grpc_acknowledge },
    { &ngxq__modify_ack_deadline_request__descriptor,
      ngx_queues_pubsub_grpc_modify },
    { &ngxq__pull_request__descriptor, ngx_queues_pubsub_grpc_pull },
    { &ngxq__list_request__descriptor, ngx_queues_pubsub_grpc_list },
    { NULL, ngx_queues_pubsub_grpc_admin }
};


ngx_int_t
ngx_queues_pubsub_grpc_dispatch(ngx_queues_api_t *api)
{
    ngx_int_t                rc;
    ngx_http_request_t      *r;
    ngx_queues_conf_loc_t   *qlcf;
    ngx_queues_grpc_call_t  *call;

    r = api->op->request;

    if (!ngx_queues_grpc_is_call(r)) {
        return NGX_DECLINED;
    }

    call = ngx_pcalloc(api->op->pool, sizeof(ngx_queues_grpc_call_t));
    if (call == NULL) {
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    api->transport = call;
    api->respond = ngx_queues_grpc_respond;

    call->method = ngx_queues_pubsub_grpc_method(r->uri);

    if (call->method && r->method == NGX_HTTP_POST) {
        ngx_queues_pubsub_grpc_route(api, call->method->name);
    }

    if (call->method == NULL || api->route == NULL) {
        return ngx_queues_http_no_body(api->op, ngx_queues_pubsub_grpc_unknown);
    }

    /* the body of an unknown client is never read */

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);
    rc = qlcf->auth ? ngx_queues_api_authenticate(api) : NGX_OK;

    if (rc == NGX_DECLINED) {
        return ngx_queues_http_no_body(api->op, ngx_queues_api_refuse);
    }

    if (rc != NGX_OK) {
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    if (call->method->input == &ngxq__streaming_pull_request__descriptor) {
        return ngx_queues_pubsub_stream_open(api);
    }

    call->handler = ngx_queues_pubsub_grpc_run;

    return ngx_queues_grpc_unary(api);
}


static const ProtobufCMethodDescriptor *
ngx_queues_pubsub_grpc_method(ngx_str_t path)
{
    ngx_uint_t                         i;
    const ProtobufCServiceDescriptor  *service;

    if (!ngx_queues_text_skip(&path, NGX_QUEUES_PUBSUB_GRPC_PACKAGE)) {
        return NULL;
    }

    if (ngx_queues_text_skip(&path, "Publisher/")) {
        service = &ngxq__publisher__descriptor;

    } else if (ngx_queues_text_skip(&path, "Subscriber/")) {
        service = &ngxq__subscriber__descriptor;

    } else {
        return NULL;
    }

    for (i = 0; i < service->n_methods; i++) {
        if (ngx_queues_text_is(&path, service->methods[i].name)) {
            return &service->methods[i];
        }
    }

    return NULL;
}


static void
ngx_queues_pubsub_grpc_route(ngx_queues_api_t *api, const char *method)
{
    ngx_str_t                      name;
    const ngx_queues_api_route_t  *route;

    for (route = ngx_queues_api_pubsub_routes; route->method; route++) {
        name = route->name;

        if (ngx_queues_text_skip(&name, NGX_QUEUES_PUBSUB_GRPC_ROUTE)
            && ngx_queues_text_is(&name, method))
        {
            api->route = route;
            api->op->note->operation = &route->name;
            return;
        }

        api->number++;
    }
}


static void
ngx_queues_pubsub_grpc_unknown(ngx_queues_http_op_t *op)
{
    ngx_queues_api_error(op->data, NGX_QUEUES_API_UNIMPLEMENTED, NULL,
                         "This server does not implement %V %V. It serves "
                         "google.pubsub.v1.Publisher and Subscriber.",
                         &op->request->method_name, &op->request->uri);
}


static void
ngx_queues_pubsub_grpc_run(ngx_queues_api_t *api)
{
    ngx_uint_t         i;
    ProtobufCMessage  *request;

    if (ngx_queues_pubsub_grpc_admit(api) != NGX_OK) {
        return;
    }

    request = ngx_queues_pubsub_grpc_request(api);

    for (i = 0; ngx_queues_pubsub_grpc_starts[i].request; i++) {
        if (ngx_queues_pubsub_grpc_starts[i].request == request->descriptor) {
            break;
        }
    }

    ngx_queues_pubsub_grpc_starts[i].start(api);
}


ngx_int_t
ngx_queues_pubsub_grpc_admit(ngx_queues_api_t *api)
{
    ngx_int_t               rc;
    ngx_str_t               name;
    ngx_http_request_t     *r;
    ngx_queues_conf_loc_t  *qlcf;

    r = api->op->request;
    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    /* the access log needs the name; one that is cut is invalid anyway */

    name = ngx_queues_pubsub_grpc_name(ngx_queues_pubsub_grpc_request(api));
    name.len = ngx_min(name.len, NGX_QUEUES_PUBSUB_GRPC_NAME_MAX);
    name.data = name.len ? ngx_pstrdup(r->pool, &name) : (u_char *) "";

    if (name.len == 0
        && ngx_queues_pubsub_grpc_choose_name(api, &name) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (name.data && ngx_queues_pubsub_grpc_capture(api, name) != NGX_OK) {
        return ngx_queues_api_invalid(api,
                                      "Invalid resource name given (name=%V).",
                                      &name);
    }

    rc = name.data ? api->surface->names(api, qlcf) : NGX_ERROR;

    if (rc == NGX_OK) {
        rc = ngx_queues_api_authorize(api, qlcf);
    }

    if (rc == NGX_OK) {
        rc = ngx_queues_api_limit(api);
    }

    if (rc == NGX_DECLINED) {
        ngx_queues_api_refuse(api->op);
        return NGX_ERROR;
    }

    return rc == NGX_OK ? NGX_OK : ngx_queues_api_no_memory(api);
}


static ngx_str_t
ngx_queues_pubsub_grpc_name(ProtobufCMessage *message)
{
    void                            *value;
    const ProtobufCFieldDescriptor  *field;

    while (message) {
        field = &message->descriptor->fields[0];
        value = ngx_queues_grpc_at(message, field->offset);

        if (field->type == PROTOBUF_C_TYPE_BYTES) {
            return ngx_queues_grpc_str(*(ProtobufCBinaryData *) value);
        }

        message = *(ProtobufCMessage **) value;
    }

    return (ngx_str_t) ngx_null_string;
}


/*
 * Names a new subscription or snapshot, in the project of its topic or
 * subscription.  The name stays empty for other requests.
 */

static ngx_int_t
ngx_queues_pubsub_grpc_choose_name(ngx_queues_api_t *api, ngx_str_t *name)
{
    u_char                       id[NGX_QUEUES_BASE_SHORT_LEN];
    u_char                       uuid[NGX_QUEUES_BASE_UUID_LEN];
    ngx_str_t                    source;
    const char                  *field, *prefix;
    ProtobufCMessage            *request;
    ngx_queues_base_resource_e   kind;
    ngx_queues_base_resource_t   resource;

    request = ngx_queues_pubsub_grpc_request(api);

    if (request->descriptor == &ngxq__subscription__descriptor) {
        source = ngx_queues_grpc_str(((Ngxq__Subscription *) request)->topic);
        kind = NGX_QUEUES_BASE_RESOURCE_TOPIC;
        field = "topic";
        prefix = "subscriptions/subscription";

    } else if (request->descriptor
               == &ngxq__create_snapshot_request__descriptor)
    {
        source = ngx_queues_grpc_str(
                     ((Ngxq__CreateSnapshotRequest *) request)->subscription);
        kind = NGX_QUEUES_BASE_RESOURCE_SUBSCRIPTION;
        field = "subscription";
        prefix = "snapshots/snapshot";

    } else {
        return NGX_OK;
    }

    if (source.len == 0) {
        return ngx_queues_api_pubsub_violation(api, field, "is required");
    }

    if (ngx_queues_base_resource_parse(&source, kind, &resource) != NGX_OK) {
        source.len = ngx_min(source.len, NGX_QUEUES_PUBSUB_GRPC_NAME_MAX);

        return ngx_queues_api_invalid(api,
                                      "Invalid resource name given (name=%V).",
                                      &source);
    }

    name->data = ngx_queues_api_alloc(api, NGX_QUEUES_PUBSUB_GRPC_NAME_MAX);

    if (name->data == NULL || ngx_queues_api_new_id(api, id, uuid) != NGX_OK) {
        return NGX_ERROR;
    }

    name->len = ngx_snprintf(name->data, NGX_QUEUES_PUBSUB_GRPC_NAME_MAX,
                             "projects/%V/%s-%*s", &resource.project, prefix,
                             sizeof(uuid), uuid)
                - name->data;

    return NGX_OK;
}


/* matches a resource name against the route's path, up to its last capture */

static ngx_int_t
ngx_queues_pubsub_grpc_capture(ngx_queues_api_t *api, ngx_str_t name)
{
    ngx_str_t                   path;
    ngx_queues_base_resource_e  kind;
    ngx_queues_base_resource_t  resource;

    path = api->route->path;
    (void) ngx_queues_text_skip(&path, NGX_QUEUES_PUBSUB_GRPC_PROJECT);

    if (ngx_queues_text_skip(&path, "topics/")) {
        kind = NGX_QUEUES_BASE_RESOURCE_TOPIC;

    } else if (ngx_queues_text_skip(&path, "subscriptions/")) {
        kind = NGX_QUEUES_BASE_RESOURCE_SUBSCRIPTION;

    } else if (ngx_queues_text_skip(&path, "snapshots/")) {
        kind = NGX_QUEUES_BASE_RESOURCE_SNAPSHOT;

    } else if (ngx_queues_text_skip(&name, "projects/")) {
        api->captures[0] = name;
        return ngx_queues_base_resource_project(&name);

    } else {
        return NGX_ERROR;
    }

    if (ngx_queues_base_resource_parse(&name, kind, &resource) != NGX_OK) {
        return NGX_ERROR;
    }

    api->captures[0] = resource.project;
    api->captures[1] = resource.id;

    return NGX_OK;
}


/* REST takes the page from the query */

static void
ngx_queues_pubsub_grpc_list(ngx_queues_api_t *api)
{
    u_char             *start, *p;
    Ngxq__ListRequest  *request;

    request = ngx_queues_pubsub_grpc_request(api);

    start = ngx_queues_api_alloc(api, sizeof("pageSize=&pageToken=")
                                      + NGX_INT32_LEN
                                      + 3 * request->page_token.len);
    if (start == NULL) {
        return;
    }

    p = ngx_sprintf(start, "pageSize=%D&pageToken=", request->page_size);
    p = (u_char *) ngx_escape_uri(p, request->page_token.data,
                                  request->page_token.len,
                                  NGX_ESCAPE_URI_COMPONENT);

    api->op->request->args.data = start;
    api->op->request->args.len = p - start;

    api->route->start(api);
}


static void
ngx_queues_pubsub_grpc_admin(ngx_queues_api_t *api)
{
    ngx_uint_t                  first;
    ngx_queues_json_t           out;
    ngx_queues_grpc_decoder_t  *decoder;

    decoder = &ngx_queues_grpc_call(api)->decoder;

    /* REST has the resource name in the path instead */

    first = (decoder->message->descriptor->fields[0].type
             == PROTOBUF_C_TYPE_BYTES);

    ngx_queues_json_init(&out, decoder->pool, decoder->size);
    ngx_queues_grpc_to_json(&out, NULL, decoder->message, first);

    if (ngx_queues_api_finish(api, &out, &api->op->body) == NGX_OK) {
        api->route->start(api);
    }
}
