
/* Parses and checks queues_enqueue. */

#include "ngx_queues_api_reply.h"
#include "../core/ngx_queues_api_site.h"


const ngx_command_t  ngx_queues_api_enqueue_commands[] = {

    { ngx_string("queues_signature"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_2MORE,
      ngx_queues_api_signature_parse,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

    { ngx_string("queues_enqueue"),
      NGX_HTTP_LOC_CONF|NGX_CONF_1MORE,
      ngx_queues_conf_set_api,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      (void *) &ngx_queues_api_enqueue_surface },

      ngx_null_command
};


ngx_int_t
ngx_queues_api_enqueue_header_name(ngx_conf_t *cf, ngx_str_t *name)
{
    if (ngx_queues_base_name_check(name, NGX_QUEUES_BASE_HEADER_NAME_MAX)
        != NGX_OK)
    {
        return ngx_queues_api_parameter_error(cf, name,
                          "a header name has 1 to 100 letters, digits, \"-\" "
                          "or \"_\"; repeat \"header=\" for several headers, "
                          "or use \"set_header=NAME:VALUE\" to set one");
    }

    ngx_strlow(name->data, name->data, name->len);

    if (ngx_queues_api_connection_header(name)) {
        return ngx_queues_api_parameter_error(cf, name,
                        "this header is reserved for the delivery; remove it");
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_enqueue_compile(ngx_conf_t *cf, ngx_str_t *text,
    ngx_http_complex_value_t **value)
{
    ngx_http_compile_complex_value_t  ccv = { .cf = cf, .value = text };

    *value = ngx_palloc(cf->pool, sizeof(ngx_http_complex_value_t));
    ccv.complex_value = *value;

    return *value ? ngx_http_compile_complex_value(&ccv) : NGX_ERROR;
}


static ngx_int_t
ngx_queues_api_enqueue_attribute(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue, ngx_str_t *pair)
{
    ngx_str_t                     name, text;
    ngx_uint_t                    i;
    ngx_queues_base_json_value_t  empty = { NGX_QUEUES_BASE_JSON_STRING,
                                            ngx_string("") };

    text = *pair;

    /* without a backslash, the name is the same in JSON */

    if (ngx_queues_base_word(&text, ':', &name) != NGX_OK
        || text.len == 0
        || ngx_strlchr(name.data, name.data + name.len, '\\')
        || ngx_queues_api_attribute_error(&name, &empty))
    {
        return ngx_queues_api_parameter_error(cf, pair,
                 "write attribute=NAME:VALUE; a name has 1 to 128 letters, "
                 "digits, \"_\", \".\" or \"-\" and no \"ezgh.\" prefix");
    }

    for (i = 0; i < enqueue->nattributes; i++) {
        if (i + 1 == NGX_QUEUES_API_ATTRIBUTES_MAX
            || ngx_queues_base_json_equal(&enqueue->attributes[i].name, &name))
        {
            return ngx_queues_api_parameter_error(cf, pair,
                       "specify at most 10 attributes, with different names");
        }
    }

    enqueue->attributes[enqueue->nattributes++].name = name;

    return ngx_queues_api_enqueue_compile(cf, &text,
                                          &enqueue->attributes[i].value);
}


/* NGX_DECLINED: the argument is not about the response, or is repeated */

static ngx_int_t
ngx_queues_api_enqueue_response(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue, ngx_str_t *arg)
{
    ngx_int_t  status;
    ngx_str_t  value;

    if (ngx_queues_conf_parameter(arg, "status", &value) && !enqueue->status) {
        status = ngx_atoi(value.data, value.len);

        if ((status < NGX_HTTP_OK || status > NGX_HTTP_NO_CONTENT)
            && status != NGX_HTTP_SERVICE_UNAVAILABLE
            && status != NGX_HTTP_GATEWAY_TIME_OUT)
        {
            return ngx_queues_api_parameter_error(cf, arg,
                        "specify 200 to 204, or with \"reply=\" also 503 or "
                        "504");
        }

        enqueue->status = status;

        return NGX_OK;
    }

    if (ngx_queues_conf_parameter(arg, "type", &value) && !enqueue->type.len) {
        if (!ngx_queues_api_printable(&value, value.len)
            || ngx_strchr(value.data, '/') == NULL
            || ngx_strchr(value.data, '$'))
        {
            return ngx_queues_api_parameter_error(cf, arg,
                        "specify a media type without variables, such as "
                        "text/xml");
        }

        enqueue->type = value;

        return NGX_OK;
    }

    /* the body may be empty */

    if (ngx_queues_conf_after(arg, "body=", &value) && !enqueue->body) {
        return ngx_queues_api_enqueue_compile(cf, &value, &enqueue->body);
    }

    return NGX_DECLINED;
}


/* sets the defaults; returns NGX_CONF_OK or the broken rule */

static char *
ngx_queues_api_enqueue_response_check(ngx_queues_api_enqueue_t *enqueue)
{
    ngx_uint_t  has_body;

    static ngx_http_complex_value_t  empty = { .value = ngx_string("") };

    has_body = enqueue->body && enqueue->body->value.len;

    if (enqueue->type.len && !has_body) {
        return "has \"type=\" but no response body; add \"body=TEXT\"";
    }

    if (enqueue->status == NGX_HTTP_NO_CONTENT) {
        if (has_body) {
            return "cannot send \"body=\" with \"status=204\"; remove one";
        }

        enqueue->body = &empty;
    }

    if (ngx_queues_api_enqueue_reports_error(enqueue)
        && (enqueue->reply == NULL || enqueue->reply->wait == 0))
    {
        return "would respond to every request with an error; add a "
               "\"reply=\" above 0, or specify a \"status=\" of 200 to 204";
    }

    if (enqueue->status == 0) {
        enqueue->status = NGX_HTTP_ACCEPTED;
    }

    if (enqueue->type.len == 0) {
        ngx_str_set(&enqueue->type, "text/plain");
    }

    return NGX_CONF_OK;
}


static ngx_int_t
ngx_queues_api_enqueue_compile_delay(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue, ngx_str_t *text)
{
    ngx_queues_store_delay_t  delay;

    if (ngx_http_script_variables_count(text) == 0
        && ngx_queues_api_parse_delay(text, &delay) != NGX_OK)
    {
        return ngx_queues_api_parameter_error(cf, text,
                        "\"delay=\" takes a time of 0 to 14d, an RFC 3339 "
                        "timestamp or a variable");
    }

    return ngx_queues_api_enqueue_compile(cf, text, &enqueue->delay);
}


static ngx_int_t
ngx_queues_api_enqueue_argument(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue, ngx_str_t *arg)
{
    ngx_int_t  rc;
    ngx_str_t  value;

    if (ngx_queues_text_is(arg, "request") && !enqueue->request) {
        enqueue->request = 1;
        return NGX_OK;
    }

    rc = ngx_queues_api_enqueue_response(cf, enqueue, arg);

    if (rc == NGX_DECLINED) {
        rc = ngx_queues_api_reply_parameter(cf, enqueue, arg);
    }

    if (rc != NGX_DECLINED) {
        return rc;
    }

    if (ngx_queues_conf_parameter(arg, "verify", &value)
        && !enqueue->verify.len)
    {
        enqueue->verify = value;
        return NGX_OK;
    }

    if (ngx_queues_conf_parameter(arg, "copy", &value) && !enqueue->copy.len) {
        enqueue->copy = value;
        return NGX_OK;
    }

    if (ngx_queues_conf_parameter(arg, "header", &value)) {
        return ngx_queues_api_enqueue_header_name(cf, &value) == NGX_OK
               ? ngx_queues_names_add(&enqueue->headers, &value) : NGX_ERROR;
    }

    if (ngx_queues_conf_parameter(arg, "set_header", &value)) {
        return ngx_queues_api_set_header_parse(cf, enqueue, &value);
    }

    if (ngx_queues_conf_parameter(arg, "attribute", &value)) {
        return ngx_queues_api_enqueue_attribute(cf, enqueue, &value);
    }

    if (ngx_queues_conf_parameter(arg, "delay", &value) && !enqueue->delay) {
        return ngx_queues_api_enqueue_compile_delay(cf, enqueue, &value);
    }

    if (ngx_queues_conf_parameter(arg, "group_id", &value) && !enqueue->group) {
        return ngx_queues_api_enqueue_compile(cf, &value, &enqueue->group);
    }

    if (ngx_queues_conf_parameter(arg, "deduplication_id", &value)
        && !enqueue->deduplication)
    {
        return ngx_queues_api_enqueue_compile(cf, &value,
                                              &enqueue->deduplication);
    }

    /* spaces as in proxy_set_header */

    if (ngx_queues_conf_after(arg, "set_header", &value)
        || (ngx_queues_conf_after(arg - 1, "set_header", &value)
            && ngx_strchr(arg->data, '=') == NULL))
    {
        return ngx_queues_api_parameter_error(cf, arg,
                                              NGX_QUEUES_API_SET_HEADER_FORM);
    }

    return ngx_queues_api_parameter_error(cf, arg,
                                   "allowed: header=, set_header=, attribute=, "
                                   "and once each request, status=, type=, "
                                   "body=, reply=, reply_ttl=, verify=, "
                                   "copy=, delay=, group_id= and "
                                   "deduplication_id=");
}


char *
ngx_queues_api_enqueue_parse(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_str_t                 *args, *kept;
    ngx_uint_t                 i;
    ngx_queues_conf_main_t    *qmcf;
    ngx_queues_api_enqueue_t  *enqueue;

    enqueue = ngx_pcalloc(cf->pool, sizeof(ngx_queues_api_enqueue_t));

    if (enqueue == NULL
        || ngx_queues_api_address(cf, 1, &enqueue->address) != NGX_OK
        || ngx_array_init(&enqueue->headers, cf->pool, 4, sizeof(ngx_str_t))
           != NGX_OK
        || ngx_array_init(&enqueue->set_headers, cf->pool, 1,
                          sizeof(ngx_queues_api_set_header_t))
           != NGX_OK
        || (kept = ngx_array_push_n(&enqueue->headers, 2)) == NULL)
    {
        return NGX_CONF_ERROR;
    }

    ngx_str_set(&kept[0], "content-type");
    ngx_str_set(&kept[1], "content-encoding");

    args = cf->args->elts;

    for (i = 2; i < cf->args->nelts; i++) {
        if (ngx_queues_api_enqueue_argument(cf, enqueue, &args[i]) != NGX_OK) {
            return NGX_CONF_ERROR;
        }
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    enqueue->qlcf = conf;
    enqueue->qlcf->enqueue = enqueue;
    enqueue->qlcf->keyless = (enqueue->verify.len > 0);

    enqueue->next = qmcf->enqueues;
    qmcf->enqueues = enqueue;

    return ngx_queues_api_enqueue_response_check(enqueue);
}


/* in a project with declared queues, another name is probably misspelled */

static void
ngx_queues_api_enqueue_undeclared(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_address_t *address)
{
    ngx_queues_api_declared_t  *other;

    for (other = qmcf->declared; other; other = other->next) {
        if (ngx_queues_same_name(&other->address.root, &address->root)) {
            ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                          "\"queues_enqueue %V\" names none of the project's "
                          "declared queues: correct the name, or add "
                          "\"queues_queue %V;\"",
                          &address->path, &address->path);
            return;
        }
    }
}


static void
ngx_queues_api_enqueue_check_target(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf, ngx_queues_api_declared_t *queue)
{
    ngx_uint_t                 i;
    ngx_queues_conf_target_t  *targets;

    targets = qmcf->push.targets.elts;

    for (i = 0; i < qmcf->push.targets.nelts; i++) {
        if (ngx_queues_same_name(&targets[i].name, &queue->push)
            && !targets[i].unwrap)
        {
            ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                          "\"queues_enqueue %V\" has \"request\", but target "
                          "\"%V\" gets JSON batches: add \"unwrap\" to it to "
                          "replay the requests",
                          &queue->address.path, &queue->push);
        }
    }
}


/* whether a constant "delay=" is too long for a declared "retention=" */

static ngx_uint_t
ngx_queues_api_enqueue_too_late(ngx_queues_api_enqueue_t *enqueue)
{
    ngx_queues_store_delay_t  delay;

    return enqueue->delay && enqueue->delay->lengths == NULL
           && enqueue->declared && enqueue->declared->settings.retention > 0
           && ngx_queues_api_parse_delay(&enqueue->delay->value, &delay)
              == NGX_OK
           && ngx_queues_api_retention_needed(&delay)
              > enqueue->declared->settings.retention;
}


ngx_int_t
ngx_queues_api_enqueue_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    const char                 *rule, *group_rule;
    ngx_queues_api_enqueue_t   *enqueue;
    ngx_queues_api_declared_t  *declared;

    static ngx_str_t  authorization = ngx_string("authorization");

    for (enqueue = qmcf->enqueues; enqueue; enqueue = enqueue->next) {
        declared = ngx_queues_api_declared_find(qmcf, &enqueue->address.root,
                                                &enqueue->address.names[2]);
        enqueue->declared = declared;

        if (enqueue->reply && ngx_queues_api_reply_link(cf, enqueue) != NGX_OK) {
            return NGX_ERROR;
        }

        if (declared == NULL) {
            ngx_queues_api_enqueue_undeclared(cf, qmcf, &enqueue->address);

        } else if (enqueue->request) {
            ngx_queues_api_enqueue_check_target(cf, qmcf, declared);

            if (declared->settings.max_bytes < 0) {
                declared->settings.max_bytes = NGX_QUEUES_STORE_MAX_BYTES_MAX;
            }
        }

        ngx_queues_api_set_header_check(cf, enqueue);

        group_rule = ngx_queues_api_enqueue_group_link(qmcf, enqueue);

        if (enqueue->deduplication && declared && !declared->fifo
            && declared->settings.deduplication_window <= 0)
        {
            rule = "\"deduplication_id=\" needs a FIFO queue, or a queue with "
                   "\"deduplication_window=\"";

        } else if (group_rule) {
            rule = group_rule;

        } else if (ngx_queues_api_enqueue_too_late(enqueue)) {
            rule = "\"delay=\" is too long for the queue's \"retention=\", "
                   "whose maximum is 14 days";

        } else if (enqueue->qlcf->auth && !enqueue->qlcf->keyless
                   && ngx_queues_names_have(&enqueue->headers, &authorization)
                   && !ngx_queues_api_set_header_replaces(enqueue,
                                                          &authorization))
        {
            rule = "\"header=Authorization\" would store API keys; remove it "
                   "or add \"queues_auth off;\"";

        } else if (enqueue->copy.len
                   && ngx_queues_api_enqueue_copy_link(cf, qmcf, enqueue)
                      != NGX_OK)
        {
            return NGX_ERROR;

        } else {
            continue;
        }

        return ngx_queues_conf_error(cf,
                      "invalid \"queues_enqueue %V\": %s",
                      &enqueue->address.path, rule);
    }

    return qmcf->enqueues ? ngx_queues_api_fallback_headers_init(cf) : NGX_OK;
}


const char *
ngx_queues_api_enqueue_mismatch(ngx_queues_api_enqueue_t *conf,
    ngx_queues_store_send_t *message, ngx_uint_t detached,
    ngx_queues_store_code_e code)
{
    ngx_queues_api_declared_t *declared = conf->declared;

    switch (code) {

    case NGX_QUEUES_STORE_NO_DEDUPLICATION:

        if (declared && declared->settings.deduplication_window > 0) {
            return "it lacks its declared \"deduplication_window=\"; reload "
                   "nginx to apply it again";
        }

        return "it has no deduplication window; set one, or remove "
               "\"deduplication_id=\"";

    case NGX_QUEUES_STORE_LIMIT:

        if (message->delay.kind == NGX_QUEUES_DELAY_DEFAULT) {
            return "its delay is not shorter than its retention";
        }

        /* a delay from variables is the sender's, who gets 400 */

        if (conf->delay->lengths && !detached) {
            return NULL;
        }

        return ngx_queues_api_retention_needed(&message->delay)
               > NGX_QUEUES_STORE_RETENTION_MAX
               ? "\"delay=\" is too long for the maximum retention, 14 days"
               : "its retention is too short for \"delay=\"";

    case NGX_QUEUES_STORE_IS_FIFO:
        return conf->group == NULL ? "it is a FIFO queue; add \"group_id=\""
               : conf->delay ? "it is a FIFO queue; remove \"delay=\""
               : "it is a FIFO queue, but the configuration expects a standard "
                 "queue";

    case NGX_QUEUES_STORE_NOT_FAIR:
        return declared ? "it lacks its declared \"fair_groups=on\"; reload "
                          "nginx to apply it again"
                        : "it is not a FIFO queue; remove \"group_id=\", or "
                          "turn on its fairGroups";

    case NGX_QUEUES_STORE_NOT_FIFO:
        return "it is not a FIFO queue, but the configuration expects one";

    default:
        return NULL;
    }
}
