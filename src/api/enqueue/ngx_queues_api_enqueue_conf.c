
/* Parses and checks queues_enqueue. */

#include "ngx_queues_api_reply.h"
#include "../core/ngx_queues_api_site.h"


/* in milliseconds */
#define NGX_QUEUES_API_REPLY_WAIT_MAX  300000
#define NGX_QUEUES_API_REPLY_TTL_MIN   1000
#define NGX_QUEUES_API_REPLY_TTL_MAX   86400000


/* a reader without a field takes this for its first member */
typedef struct {
    ngx_queues_api_enqueue_t     enqueue;
    ngx_queues_api_reply_conf_t  reply;
} ngx_queues_api_enqueue_directive_t;


static const char *
ngx_queues_api_enqueue_read_header(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *headers)
{
    ngx_str_t    name;
    const char  *fix;

    if (ngx_strchr(value->data, ':')) {
        return "to set a header, use \"set_header=NAME:VALUE\"";
    }

    if (ngx_strchr(value->data, ',')) {
        return "repeat \"header=\" for each header";
    }

    fix = ngx_queues_api_header_name(cf, value, &name);
    if (fix) {
        return fix;
    }

    return ngx_queues_names_add(headers, &name) == NGX_OK ? NULL
                                                          : NGX_CONF_ERROR;
}


static const char *
ngx_queues_api_enqueue_read_attribute(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *conf)
{
    ngx_queues_api_enqueue_t *enqueue = conf;

    const char                        *fix;
    ngx_queues_api_attribute_param_t  *added;

    added = &enqueue->attributes[enqueue->nattributes];
    fix = ngx_queues_api_attribute_param(value, enqueue->attributes,
                                         &enqueue->nattributes);

    if (fix) {
        return fix;
    }

    return ngx_queues_param_complex(cf, param, &added->text, &added->value);
}


static const char *
ngx_queues_api_enqueue_read_status(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *conf)
{
    ngx_queues_api_enqueue_t *enqueue = conf;

    ngx_int_t  status;

    status = ngx_atoi(value->data, value->len);

    if ((status < NGX_HTTP_OK || status > NGX_HTTP_NO_CONTENT)
        && status != NGX_HTTP_SERVICE_UNAVAILABLE
        && status != NGX_HTTP_GATEWAY_TIME_OUT)
    {
        return "specify 200 to 204, or with \"reply=\" also 503 or 504";
    }

    enqueue->status = status;

    return NULL;
}


static const char *
ngx_queues_api_enqueue_read_type(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *field)
{
    if (!ngx_queues_api_printable(value, value->len)
        || ngx_strchr(value->data, '/') == NULL
        || ngx_strchr(value->data, '$'))
    {
        return "specify a media type without variables, such as text/xml";
    }

    return ngx_queues_param_text(cf, param, value, field);
}


static const char *
ngx_queues_api_enqueue_read_delay(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *field)
{
    ngx_queues_store_delay_t  delay;

    if (ngx_http_script_variables_count(value) == 0
        && ngx_queues_api_parse_delay(value, &delay) != NGX_OK)
    {
        return "specify a time of 0 to 400d, an RFC 3339 timestamp or a "
               "variable";
    }

    return ngx_queues_param_complex(cf, param, value, field);
}


static const char *
ngx_queues_api_enqueue_read_deduplication(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *field)
{
    ngx_str_t    name = ngx_string("idempotency_key");
    const char  *prefix = "http_";

    if (ngx_http_script_variables_count(value)) {
        return ngx_queues_param_complex(cf, param, value, field);
    }

    /* the text is probably a header name, or a variable without its "$" */

    if (strpbrk((char *) value->data, "-_")
        && ngx_queues_base_name_check(value, NGX_QUEUES_BASE_HEADER_NAME_MAX)
           == NGX_OK)
    {
        if (ngx_queues_param_variable_name(cf, value, &name) != NGX_OK) {
            return NGX_CONF_ERROR;
        }

        if (ngx_queues_text_starts(&name, "http_")
            || ngx_queues_text_starts(&name, "arg_"))
        {
            prefix = "";
        }
    }

    ngx_conf_log_error(NGX_LOG_EMERG, cf, 0,
                       "\"deduplication_id=%V\" in \"queues_enqueue\" is "
                       "constant, so requests after the first are discarded as "
                       "duplicates: use a variable, as in "
                       "\"deduplication_id=$%s%V\"", value, prefix, &name);

    return NGX_CONF_ERROR;
}


#define ngx_queues_api_enqueue_field(member)                                  \
    ngx_queues_param_field(ngx_queues_api_enqueue_directive_t, member)

static const ngx_queues_param_t  ngx_queues_api_enqueue_params[] = {
    { "request", ngx_queues_param_bare,
      ngx_queues_api_enqueue_field(enqueue.request) },
    { "header", ngx_queues_api_enqueue_read_header,
      ngx_queues_api_enqueue_field(enqueue.headers),
      .flags = NGX_QUEUES_PARAM_REPEATABLE },
    { "set_header", ngx_queues_api_set_header_parse,
      .flags = NGX_QUEUES_PARAM_REPEATABLE|NGX_QUEUES_PARAM_PAIR
               |NGX_QUEUES_PARAM_SPACES|NGX_QUEUES_PARAM_SECRET
               |NGX_QUEUES_PARAM_NO_QUOTES },
    { "attribute", ngx_queues_api_enqueue_read_attribute,
      .flags = NGX_QUEUES_API_ATTRIBUTE_FLAGS },
    { "status", ngx_queues_api_enqueue_read_status, .flags = 0 },
    { "type", ngx_queues_api_enqueue_read_type,
      ngx_queues_api_enqueue_field(enqueue.type) },
    { "body", ngx_queues_param_complex,
      ngx_queues_api_enqueue_field(enqueue.body),
      .flags = NGX_QUEUES_PARAM_MAY_BE_EMPTY|NGX_QUEUES_PARAM_SPACES },
    { "reply", ngx_queues_param_msec, ngx_queues_api_enqueue_field(reply.wait),
      .max = NGX_QUEUES_API_REPLY_WAIT_MAX },
    { "reply_ttl", ngx_queues_param_msec,
      ngx_queues_api_enqueue_field(reply.ttl),
      .min = NGX_QUEUES_API_REPLY_TTL_MIN,
      .max = NGX_QUEUES_API_REPLY_TTL_MAX },
    { "verify", ngx_queues_param_text,
      ngx_queues_api_enqueue_field(enqueue.verifier.name) },
    { "copy", ngx_queues_param_text,
      ngx_queues_api_enqueue_field(enqueue.copy) },
    { "delay", ngx_queues_api_enqueue_read_delay,
      ngx_queues_api_enqueue_field(enqueue.delay) },
    { "group_id", ngx_queues_param_complex,
      ngx_queues_api_enqueue_field(enqueue.group) },
    { "deduplication_id", ngx_queues_api_enqueue_read_deduplication,
      ngx_queues_api_enqueue_field(enqueue.deduplication) },
    { .name = NULL }
};


/* sets the defaults; returns NGX_CONF_OK or the broken rule */

static char *
ngx_queues_api_enqueue_response_check(ngx_queues_api_enqueue_t *enqueue)
{
    ngx_uint_t  has_body, waits;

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

    waits = enqueue->reply && enqueue->reply->wait;

    /*
     * A client takes 202 for success.  But "body=" is a chosen response, and a
     * webhook's provider would repeat its request after an error.
     */

    if (enqueue->status == 0) {
        enqueue->status = (waits && !enqueue->body && !enqueue->verifier.name.len)
                          ? NGX_HTTP_GATEWAY_TIME_OUT : NGX_HTTP_ACCEPTED;
    }

    enqueue->reports_error = enqueue->status >= NGX_HTTP_INTERNAL_SERVER_ERROR;

    if (enqueue->reports_error && !waits) {
        return "would respond to every request with an error; add a "
               "\"reply=\" above 0, or specify a \"status=\" of 200 to 204";
    }

    if (enqueue->type.len == 0) {
        ngx_str_set(&enqueue->type, "text/plain");
    }

    return NGX_CONF_OK;
}


char *
ngx_queues_api_enqueue_parse(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_str_t                           *kept;
    ngx_queues_conf_main_t              *qmcf;
    ngx_http_core_loc_conf_t            *clcf;
    ngx_queues_api_enqueue_t            *enqueue;
    ngx_queues_api_reply_conf_t         *reply;
    ngx_queues_api_enqueue_directive_t  *directive;

    directive = ngx_pcalloc(cf->pool, sizeof(*directive));
    if (directive == NULL) {
        return NGX_CONF_ERROR;
    }

    enqueue = &directive->enqueue;
    reply = &directive->reply;

    if (ngx_queues_api_address(cf, 1, &enqueue->address) != NGX_CONF_OK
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

    reply->wait = NGX_CONF_UNSET_MSEC;
    reply->ttl = NGX_CONF_UNSET_MSEC;

    if (ngx_queues_params_read(cf, 2, ngx_queues_api_enqueue_params, 0,
                               directive)
        != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    if (reply->wait != NGX_CONF_UNSET_MSEC
        || reply->ttl != NGX_CONF_UNSET_MSEC)
    {
        clcf = ngx_http_conf_get_module_loc_conf(cf, ngx_http_core_module);

        reply->location = clcf->name;
        reply->server = ngx_http_conf_get_module_srv_conf(cf,
                                                         ngx_http_core_module);
        enqueue->reply = reply;
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    enqueue->qlcf = conf;
    enqueue->qlcf->enqueue = enqueue;
    enqueue->qlcf->verifies = (enqueue->verifier.name.len > 0);
    enqueue->qlcf->keyless = enqueue->qlcf->verifies;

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


/* Decides the queue's kind.  Returns the broken rule, or NULL. */

static const char *
ngx_queues_api_enqueue_group_link(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_enqueue_t *enqueue)
{
    ngx_queues_api_declared_t *declared = enqueue->declared;

    if (enqueue->group == NULL) {
        return (declared && declared->fifo) ? "a FIFO queue needs \"group_id=\""
                                            : NULL;
    }

    if (declared && !declared->fifo && declared->settings.fair_groups != 1) {
        return NGX_QUEUES_API_GROUP_RULE;
    }

    /* an archive is of its queue's kind */

    if (declared == NULL && enqueue->copy.len) {
        declared = ngx_queues_api_declared_find(qmcf, &enqueue->address.root,
                                                &enqueue->copy);
    }

    if (declared) {
        enqueue->fifo = declared->fifo;

    } else if (ngx_strstr(enqueue->address.path.data, ".fifo")) {
        enqueue->fifo = 1;

    } else if (enqueue->delay == NULL) {
        enqueue->fifo = 1;
        enqueue->learns_kind = 1;
    }

    return (enqueue->fifo && enqueue->delay)
           ? "a FIFO queue has no delays per message; move \"delay=\" to "
             "\"queues_queue\""
           : NULL;
}


ngx_int_t
ngx_queues_api_enqueue_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    const char                 *rule, *group_rule;
    ngx_queues_api_enqueue_t   *enqueue;
    ngx_queues_api_declared_t  *declared;

    static ngx_str_t  authorization = ngx_string("authorization");

    if (ngx_queues_api_enqueue_link_signatures(cf, qmcf) != NGX_OK) {
        return NGX_ERROR;
    }

    for (enqueue = qmcf->enqueues; enqueue; enqueue = enqueue->next) {
        declared = ngx_queues_api_declared_find(qmcf, &enqueue->address.root,
                                                &enqueue->address.names[2]);
        enqueue->declared = declared;

        if ((enqueue->reply && ngx_queues_api_reply_link(cf, enqueue) != NGX_OK)
            || ngx_queues_api_enqueue_spool_link(cf, enqueue) != NGX_OK)
        {
            return NGX_ERROR;
        }

        if (declared == NULL) {
            ngx_queues_api_enqueue_undeclared(cf, qmcf, &enqueue->address);

        } else if (enqueue->request) {
            if (declared->push.len && !declared->unwrap) {
                ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                              "\"queues_enqueue %V\" has \"request\", but "
                              "target \"%V\" gets JSON batches: add \"unwrap\" "
                              "to it to replay the requests",
                              &declared->address.path, &declared->push);
            }

            if (declared->settings.max_bytes < 0) {
                declared->settings.max_bytes = NGX_QUEUES_STORE_MAX_BYTES_MAX;
            }
        }

        if (ngx_queues_api_set_header_check(cf, enqueue) != NGX_OK) {
            return NGX_ERROR;
        }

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
                   "whose maximum is 400 days";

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
               ? "\"delay=\" is too long for the maximum retention, 400 days"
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
