
/*
 * Queue URLs and ARNs, and permissions on the queues that they name.
 */

#include "ngx_queues_api_sqs.h"
#include "../../net/ngx_queues_net_authority.h"


static ngx_str_t
ngx_queues_sqs_trim_slashes(ngx_str_t path)
{
    while (path.len && path.data[path.len - 1] == '/') {
        path.len--;
    }

    return path;
}


/* the request path after the location's prefix: empty, or "/ACCOUNT/NAME" */

static ngx_str_t
ngx_queues_sqs_queue_path(ngx_http_request_t *r)
{
    size_t                     skip;
    ngx_http_core_loc_conf_t  *clcf;

    clcf = ngx_http_get_module_loc_conf(r, ngx_http_core_module);
    skip = ngx_queues_sqs_trim_slashes(clcf->name).len;

    if (skip
        && (clcf->name.len > r->uri.len
            || ngx_memcmp(clcf->name.data, r->uri.data, clcf->name.len) != 0))
    {
        skip = 0;
    }

    return ngx_queues_sqs_trim_slashes(
               (ngx_str_t) { r->uri.len - skip, r->uri.data + skip });
}


/* what the client sent before the queue path; a rewrite may have changed it */

static ngx_str_t
ngx_queues_sqs_endpoint_path(ngx_http_request_t *r)
{
    ngx_str_t  sent, query, queue;

    sent = r->unparsed_uri;
    ngx_http_split_args(r, &sent, &query);

    sent = ngx_queues_sqs_trim_slashes(sent);
    queue = ngx_queues_sqs_queue_path(r);

    if (sent.len >= queue.len
        && ngx_memcmp(sent.data + sent.len - queue.len, queue.data, queue.len)
           == 0)
    {
        return (ngx_str_t) { sent.len - queue.len, sent.data };
    }

    return (ngx_str_t) { queue.data - r->uri.data, r->uri.data };
}


ngx_str_t
ngx_queues_sqs_url(ngx_queues_sqs_t *sqs, ngx_str_t *name)
{
    u_char              *p, address[NGX_SOCKADDR_STRLEN];
    ngx_str_t            host, prefix;
    ngx_uint_t           tls;
    ngx_table_elt_t     *proto;
    ngx_http_request_t  *r;

    static ngx_str_t  forwarded = ngx_string("X-Forwarded-Proto");

    r = sqs->api->op->request;

    proto = ngx_queues_api_last_header(&r->headers_in.headers, &forwarded);
    tls = (r->connection->ssl != NULL);

    if (proto) {
        tls = tls ? !ngx_queues_text_is(&proto->value, "http")
                  : ngx_queues_text_is(&proto->value, "https");
    }

    host = ngx_queues_net_authority(r);

    if (host.len == 0) {
        host = (ngx_str_t) { sizeof(address), address };

        if (ngx_connection_local_sockaddr(r->connection, &host, 1) != NGX_OK) {
            host.len = 0;
        }
    }

    prefix = ngx_queues_sqs_endpoint_path(r);

    p = ngx_pnalloc(sqs->pool, sizeof("https:///" NGX_QUEUES_SQS_ACCOUNT "/")
                               + host.len + prefix.len + name->len);
    if (p == NULL) {
        sqs->out.json.failed = 1;
        return *name;
    }

    return (ngx_str_t) {
        ngx_sprintf(p, "http%s://%V%V/" NGX_QUEUES_SQS_ACCOUNT "/%V",
                    tls ? "s" : "", &host, &prefix, name) - p,
        p
    };
}


ngx_str_t
ngx_queues_sqs_arn(ngx_queues_sqs_t *sqs, ngx_str_t *name, u_char *buf)
{
    u_char  *end;

    end = ngx_snprintf(buf, NGX_QUEUES_SQS_ARN_MAX,
                       "arn:aws:sqs:%V:" NGX_QUEUES_SQS_ACCOUNT ":%V",
                       &sqs->auth.region, name);

    return (ngx_str_t) { end - buf, buf };
}


/* arn:PARTITION:sqs:REGION:ACCOUNT:NAME */

ngx_str_t
ngx_queues_sqs_arn_name(ngx_str_t *arn)
{
    ngx_str_t   rest, fields[5];
    ngx_uint_t  i, fifo;

    rest = *arn;

    for (i = 0; i < 5; i++) {
        if (ngx_queues_base_word(&rest, ':', &fields[i]) != NGX_OK
            || ngx_queues_base_name_check(&fields[i], NGX_QUEUES_CONF_NAME_MAX)
               != NGX_OK)
        {
            return (ngx_str_t) ngx_null_string;
        }
    }

    if (arn->len > NGX_QUEUES_SQS_ARN_MAX
        || !ngx_queues_text_is(&fields[0], "arn")
        || !ngx_queues_text_is(&fields[2], "sqs")
        || ngx_queues_base_queue_name_check(&rest, &fifo) != NGX_OK)
    {
        rest.len = 0;
    }

    return rest;
}


static ngx_int_t
ngx_queues_sqs_read_arn(ngx_queues_sqs_t *sqs, const char *member,
    ngx_str_t *arn, ngx_str_t *name)
{
    *name = ngx_queues_sqs_arn_name(arn);

    if (name->len) {
        return NGX_OK;
    }

    return ngx_queues_sqs_invalid(sqs, "%s \"%*s\" must be a queue ARN: "
                                  "arn:aws:sqs:REGION:ACCOUNT:NAME.", member,
                                  ngx_queues_sqs_excerpt(arn));
}


static ngx_str_t
ngx_queues_sqs_last_segment(ngx_str_t path)
{
    size_t  start;

    path = ngx_queues_sqs_trim_slashes(path);

    for (start = path.len; start && path.data[start - 1] != '/'; start--) {
        /* void */
    }

    return (ngx_str_t) { path.len - start, path.data + start };
}


static ngx_int_t
ngx_queues_sqs_read_queue_name(ngx_queues_sqs_t *sqs, ngx_str_t *name)
{
    ngx_str_t                 text;
    ngx_uint_t                flags;
    ngx_http_request_t       *r;
    ngx_queues_sqs_member_e   member;

    r = sqs->api->op->request;
    flags = sqs->api->route->flags;

    member = (flags & NGX_QUEUES_SQS_BY_NAME) ? NGX_QUEUES_SQS_QUEUE_NAME
             : (flags & NGX_QUEUES_SQS_BY_ARN) ? NGX_QUEUES_SQS_SOURCE_ARN
             : (flags & NGX_QUEUES_SQS_BY_TASK) ? NGX_QUEUES_SQS_TASK_HANDLE
             : NGX_QUEUES_SQS_QUEUE_URL;

    text = *ngx_queues_sqs_value(&sqs->params, member);

    if (text.len == 0 && member == NGX_QUEUES_SQS_QUEUE_URL) {
        text = ngx_queues_sqs_queue_path(r);
    }

    if (text.len == 0) {
        (void) ngx_queues_sqs_required(sqs, member);
        return NGX_ERROR;
    }

    if (member == NGX_QUEUES_SQS_SOURCE_ARN) {
        return ngx_queues_sqs_read_arn(sqs, "SourceArn", &text, name);
    }

    /* a task handle ends in the queue name, like a URL */

    *name = (member == NGX_QUEUES_SQS_QUEUE_NAME)
            ? text : ngx_queues_sqs_last_segment(text);

    return NGX_OK;
}


ngx_int_t
ngx_queues_sqs_ref(ngx_queues_sqs_t *sqs, ngx_str_t *name, ngx_str_t *ref)
{
    /* in the request's pool, because the access log shows the name */

    ref->len = 1 + name->len;
    ref->data = ngx_queues_api_alloc(sqs->api, ref->len);

    if (ref->data == NULL) {
        return NGX_ERROR;
    }

    ref->data[0] = 'n';
    ngx_memcpy(ref->data + 1, name->data, name->len);

    return NGX_OK;
}


static ngx_str_t  ngx_queues_sqs_pause_permission = ngx_string("queues.pause");


static ngx_int_t
ngx_queues_sqs_lacks(ngx_queues_sqs_t *sqs, const ngx_str_t *permission,
    ngx_str_t *resource)
{
    return ngx_queues_sqs_fail(sqs, NGX_QUEUES_API_PERMISSION_DENIED,
                               "The access key lacks the permission %V on "
                               "\"%V\".", permission, resource);
}


static ngx_int_t
ngx_queues_sqs_denied(ngx_queues_sqs_t *sqs, ngx_str_t *resource)
{
    return ngx_queues_sqs_lacks(sqs, &sqs->api->route->permission, resource);
}


ngx_int_t
ngx_queues_sqs_authorize_pause(ngx_queues_sqs_t *sqs)
{
    ngx_str_t *permission = &ngx_queues_sqs_pause_permission;

    return ngx_queues_api_permits(sqs->api, permission, &sqs->api->queue)
           ? NGX_OK : ngx_queues_sqs_lacks(sqs, permission, &sqs->api->queue);
}


/* Paused needs queues.pause, and all other attributes need queues.update. */

static ngx_int_t
ngx_queues_sqs_authorize_attributes(ngx_queues_sqs_t *sqs)
{
    ngx_uint_t               paused, others;
    ngx_queues_sqs_param_t  *item;

    paused = 0;
    others = 0;

    item = ngx_queues_sqs_param(&sqs->params, NGX_QUEUES_SQS_ATTRIBUTES);

    for (item = item->children; item; item = item->next) {
        if (ngx_queues_text_is(&item->name, "Paused")) {
            paused = 1;

        } else {
            others = 1;
        }
    }

    if ((others || !paused)
        && !ngx_queues_api_permits(sqs->api, NULL, &sqs->api->queue))
    {
        return ngx_queues_sqs_denied(sqs, &sqs->api->queue);
    }

    return paused ? ngx_queues_sqs_authorize_pause(sqs) : NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_authorize_project(ngx_queues_sqs_t *sqs)
{
    ngx_queues_api_t *api = sqs->api;

    u_char     buf[2 * (NGX_QUEUES_CONF_NAME_MAX + 1)];
    ngx_str_t  prefix, permission;

    if (api->principal) {
        prefix.data = buf;
        prefix.len = ngx_sprintf(buf, "%V/", &api->project) - buf;
        permission = api->route->permission;

        api->scope = ngx_queues_auth_scope(api->principal, &permission,
                                           &prefix);
    }

    return api->scope == NGX_QUEUES_BASE_GLOB_NONE
           ? ngx_queues_sqs_denied(sqs, &api->project) : NGX_OK;
}


static ngx_uint_t
ngx_queues_sqs_permits_any(ngx_queues_api_t *api)
{
    ngx_str_t                      permission;
    const ngx_queues_api_route_t  *action;

    for (action = ngx_queues_sqs_actions; action->method; action++) {
        permission = action->permission;

        if (permission.len
            && ngx_queues_api_permits(api, &permission, &api->queue))
        {
            return 1;
        }
    }

    return ngx_queues_api_permits(api, &ngx_queues_sqs_pause_permission,
                                  &api->queue);
}


ngx_int_t
ngx_queues_sqs_authorize(ngx_queues_sqs_t *sqs)
{
    ngx_queues_api_t *api = sqs->api;

    ngx_str_t   name;
    ngx_uint_t  error;

    if (api->route->flags & NGX_QUEUES_SQS_STS) {
        return NGX_OK;
    }

    if (api->route->flags & NGX_QUEUES_SQS_NO_QUEUE) {
        return ngx_queues_sqs_authorize_project(sqs);
    }

    if (ngx_queues_sqs_read_queue_name(sqs, &name) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_queue_name_check(&name, &sqs->fifo_suffix) != NGX_OK) {
        error = (api->route->start == ngx_queues_sqs_create_queue
                 || (api->route->flags & NGX_QUEUES_SQS_BY_TASK))
                ? NGX_QUEUES_API_INVALID_ARGUMENT
                : NGX_QUEUES_API_QUEUE_NOT_FOUND;

        return ngx_queues_sqs_fail(sqs, error,
                                   "%sQueue name \"%*s\" must have 1 to 80 "
                                   "characters: letters, digits, \"_\" and "
                                   "\"-\", then \".fifo\" for a FIFO queue.",
                                   error == NGX_QUEUES_API_QUEUE_NOT_FOUND
                                   ? NGX_QUEUES_SQS_NO_SUCH_QUEUE : "",
                                   ngx_queues_sqs_excerpt(&name));
    }

    if (ngx_queues_sqs_ref(sqs, &name, &api->ref) != NGX_OK) {
        return NGX_ERROR;
    }

    api->queue = (ngx_str_t) { name.len, api->ref.data + 1 };
    api->op->note->names[2] = api->queue;

    if (api->route->start == ngx_queues_sqs_set_attributes) {
        return ngx_queues_sqs_authorize_attributes(sqs);
    }

    /* frameworks look up the URL before any other action */

    if (api->route->start == ngx_queues_sqs_get_url
        ? ngx_queues_sqs_permits_any(api)
        : ngx_queues_api_permits(api, NULL, &name))
    {
        return NGX_OK;
    }

    return ngx_queues_sqs_denied(sqs, &name);
}


ngx_int_t
ngx_queues_sqs_other_queue(ngx_queues_sqs_t *sqs, const char *member,
    ngx_str_t *arn, ngx_str_t *ref)
{
    ngx_str_t  name;

    if (ngx_queues_sqs_read_arn(sqs, member, arn, &name) != NGX_OK) {
        return NGX_ERROR;
    }

    if (!ngx_queues_api_permits(sqs->api, NULL, &name)) {
        return ngx_queues_sqs_denied(sqs, &name);
    }

    return ngx_queues_sqs_ref(sqs, &name, ref);
}
