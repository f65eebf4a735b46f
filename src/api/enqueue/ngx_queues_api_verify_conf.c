
/* Parses queues_signature, and connects it to locations and targets. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_site.h"


#define NGX_QUEUES_API_TOLERANCE  300           /* seconds */


typedef struct {
    const char   *name;
    ngx_uint_t    schemes;                      /* their flags; 0: all */
    ngx_uint_t    required;

    /* returns NULL, the broken rule, or NGX_CONF_ERROR after logging */
    const char *(*set)(ngx_conf_t *cf, ngx_queues_conf_signature_t *signature,
                       ngx_str_t *value);
} ngx_queues_api_signature_parameter_t;


/* reads up to max lines, without comments; returns like a parameter's "set" */

static const char *
ngx_queues_api_signature_lines(ngx_conf_t *cf, ngx_str_t *file,
    ngx_str_t *lines, ngx_uint_t max, ngx_uint_t *n)
{
    ngx_str_t  rest, line;

    if (ngx_queues_conf_read_file(cf, "queues_signature", file,
                                  NGX_QUEUES_CONF_FILE_MAX, &rest)
        != NGX_OK
        || ngx_queues_conf_wipe_later(cf, &rest) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    *n = 0;

    while (ngx_queues_conf_next_line(&rest, &line) == NGX_OK) {

        if (line.len == 0 || line.data[0] == '#') {
            continue;
        }

        if (*n == max) {
            return max == 1 ? "the file must have only one token"
                            : "the file must have at most 8 secrets";
        }

        lines[(*n)++] = line;
    }

    return *n ? NULL : "the file has no secret (a line that begins with \"#\" "
                       "is a comment)";
}


static const char *
ngx_queues_api_signature_secrets(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_queues_base_signer_t *signer = &signature->signer;

    ngx_uint_t   i;
    const char  *rule;

    rule = ngx_queues_api_signature_lines(cf, value, signer->secrets,
                                          NGX_QUEUES_BASE_SCHEME_SECRETS,
                                          &signer->nsecrets);

    for (i = 0; rule == NULL && i < signer->nsecrets; i++) {
        if (ngx_queues_base_scheme_key(&signer->scheme, &signer->secrets[i])
            != NGX_OK)
        {
            rule = (signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_BASE64_KEY)
                   ? "each secret must be \"whsec_\" and up to 256 bytes in "
                     "base64"
                   : "a secret must have no control characters";
        }
    }

    return rule;
}


static const char *
ngx_queues_api_signature_verify_token(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_uint_t  n;

    return ngx_queues_api_signature_lines(cf, value, &signature->verify_token,
                                          1, &n);
}


static const char *
ngx_queues_api_signature_tolerance(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    signature->tolerance = ngx_parse_time(value, 1);

    return signature->tolerance > 0
           ? NULL : "specify a time of at least 1s, such as 5m";
}


static const char *
ngx_queues_api_signature_url(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    if ((ngx_strncmp(value->data, "https://", 8) != 0
         && ngx_strncmp(value->data, "http://", 7) != 0)
        || value->data[value->len - 1] == '/'
        || strpbrk((char *) value->data, "$?# "))
    {
        return "write what precedes the request's URI, such as "
               "https://shop.example.com, without variables or a final \"/\"";
    }

    signature->signer.origin = *value;

    return NULL;
}


static const char *
ngx_queues_api_signature_header(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_str_t  *name;

    if (ngx_queues_base_name_check(value, NGX_QUEUES_BASE_HEADER_NAME_MAX)
        != NGX_OK)
    {
        return "a header name has 1 to 100 letters, digits, \"-\" or \"_\"";
    }

    signature->header = *value;

    name = &signature->signer.scheme.headers[NGX_QUEUES_BASE_SIGNATURE_HEADER];
    name->len = value->len;

    name->data = ngx_pnalloc(cf->pool, name->len);
    if (name->data == NULL) {
        return NGX_CONF_ERROR;
    }

    ngx_strlow(name->data, value->data, name->len);

    return ngx_queues_api_connection_header(name)
           ? "this header is reserved for the delivery" : NULL;
}


static const char *
ngx_queues_api_signature_algorithm(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_queues_base_digest_e  digest;

    for (digest = 0; digest < NGX_QUEUES_BASE_NDIGESTS; digest++) {
        if (ngx_queues_text_is(value, ngx_queues_base_digests[digest])) {
            signature->signer.scheme.digest = digest;
            return NULL;
        }
    }

    return "specify sha1, sha256 or sha512";
}


static const char *
ngx_queues_api_signature_encoding(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    if (ngx_queues_text_is(value, "base64")) {
        signature->signer.scheme.flags |= NGX_QUEUES_BASE_SCHEME_BASE64;
        return NULL;
    }

    return ngx_queues_text_is(value, "hex") ? NULL : "specify hex or base64";
}


static const char *
ngx_queues_api_signature_prefix(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    if (!ngx_queues_api_printable(value, NGX_QUEUES_BASE_SCHEME_PREFIX)) {
        return "specify at most 64 printable ASCII characters";
    }

    signature->signer.scheme.prefix = *value;

    return NULL;
}


static const ngx_queues_api_signature_parameter_t
    ngx_queues_api_signature_parameters[] =
{
    { "secret_file", 0, 1, ngx_queues_api_signature_secrets },
    { "tolerance", NGX_QUEUES_BASE_SCHEME_TIMESTAMP, 0,
      ngx_queues_api_signature_tolerance },
    { "verify_token_file", NGX_QUEUES_BASE_SCHEME_META, 0,
      ngx_queues_api_signature_verify_token },
    { "url", NGX_QUEUES_BASE_SCHEME_URL, 0, ngx_queues_api_signature_url },
    { "header", NGX_QUEUES_BASE_SCHEME_TOKEN|NGX_QUEUES_BASE_SCHEME_CUSTOM, 1,
      ngx_queues_api_signature_header },
    { "algorithm", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0,
      ngx_queues_api_signature_algorithm },
    { "encoding", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0,
      ngx_queues_api_signature_encoding },
    { "prefix", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0,
      ngx_queues_api_signature_prefix },
    { .name = NULL }
};


/* applies the scheme's parameters, and rejects any other argument */

static ngx_int_t
ngx_queues_api_signature_arguments(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature)
{
    u_char                                      *p, allowed[128];
    ngx_str_t                                   *args, value;
    ngx_uint_t                                   i, n;
    const char                                  *rule;
    const ngx_queues_api_signature_parameter_t  *parameter;

    args = cf->args->elts;
    n = cf->args->nelts;
    p = ngx_sprintf(allowed, "\"%V\" allows, once each:", &args[2]);

    for (parameter = ngx_queues_api_signature_parameters;
         parameter->name;
         parameter++)
    {
        if (parameter->schemes
            && !(parameter->schemes & signature->signer.scheme.flags))
        {
            continue;
        }

        p = ngx_sprintf(p, " %s=", parameter->name);

        for (i = 3; i < n; i++) {
            if (ngx_queues_conf_parameter(&args[i], parameter->name, &value)) {
                break;
            }
        }

        if (i == n) {
            if (!parameter->required) {
                continue;
            }

            ngx_conf_log_error(NGX_LOG_EMERG, cf, 0,
                               "\"queues_signature %V %V\" needs \"%s=\"",
                               &args[1], &args[2], parameter->name);
            return NGX_ERROR;
        }

        rule = parameter->set(cf, signature, &value);

        if (rule) {
            return rule == NGX_CONF_ERROR
                   ? NGX_ERROR
                   : ngx_queues_api_parameter_error(cf, &args[i], rule);
        }

        args[i] = args[--n];
    }

    *p = '\0';

    return n > 3
           ? ngx_queues_api_parameter_error(cf, &args[3], (char *) allowed)
           : NGX_OK;
}


char *
ngx_queues_api_signature_parse(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_str_t                       *args;
    ngx_queues_conf_signing_t       *signing;
    ngx_queues_conf_signature_t     *signature;
    const ngx_queues_base_scheme_t  *scheme;

    args = cf->args->elts;
    signing = &qmcf->push.signing;

    if (ngx_queues_base_name_check(&args[1], NGX_QUEUES_CONF_SIGNATURE_NAME_MAX)
        != NGX_OK)
    {
        (void) ngx_queues_api_parameter_error(cf, &args[1],
                        "a name has 1 to 64 letters, digits, \"_\" or \"-\"");
        return NGX_CONF_ERROR;
    }

    if (ngx_queues_conf_signature(signing, &args[1])) {
        return "is duplicate: give each signature its own name";
    }

    scheme = ngx_queues_base_scheme_find(&args[2]);

    if (scheme == NULL) {
        (void) ngx_queues_api_parameter_error(cf, &args[2],
                        "the schemes are github, stripe, slack, shopify, meta, "
                        "standard, svix, twilio, token and hmac");
        return NGX_CONF_ERROR;
    }

    signature = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_signature_t));
    if (signature == NULL) {
        return NGX_CONF_ERROR;
    }

    signature->name = args[1];
    signature->signer.scheme = *scheme;
    signature->tolerance = NGX_QUEUES_API_TOLERANCE;

    signature->next = signing->signatures;
    signing->signatures = signature;

    return ngx_queues_api_signature_arguments(cf, signature) == NGX_OK
           ? NGX_CONF_OK : NGX_CONF_ERROR;
}


static ngx_int_t
ngx_queues_api_verify_link(ngx_conf_t *cf, ngx_queues_conf_signing_t *signing,
    ngx_queues_api_enqueue_t *enqueue)
{
    ngx_str_t                        name;
    ngx_uint_t                       i;
    const ngx_queues_base_scheme_t  *scheme;

    enqueue->signature = ngx_queues_conf_signature(signing, &enqueue->verify);

    if (enqueue->signature == NULL) {
        return ngx_queues_conf_error(cf,
                      "invalid \"queues_enqueue %V\": \"verify=%V\" must name "
                      "a \"queues_signature\"", &enqueue->address.path,
                      &enqueue->verify);
    }

    scheme = &enqueue->signature->signer.scheme;

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_TOKEN) {
        enqueue->hidden = scheme->headers[NGX_QUEUES_BASE_SIGNATURE_HEADER];
        return NGX_OK;
    }

    for ( /* void */ ; scheme; scheme = scheme->alias) {
        for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
            name = scheme->headers[i];

            if (name.len
                && ngx_queues_names_add(&enqueue->headers, &name) != NGX_OK)
            {
                return NGX_ERROR;
            }
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_verify_recipient(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_conf_target_t *target, ngx_str_t *queue, ngx_str_t *arrival)
{
    ngx_queues_conf_recipient_t  *recipient;

    recipient = ngx_palloc(cf->pool, sizeof(ngx_queues_conf_recipient_t));
    if (recipient == NULL) {
        return NGX_ERROR;
    }

    recipient->target = target;
    recipient->queue = *queue;
    recipient->arrival = *arrival;

    recipient->next = qmcf->push.signing.recipients;
    qmcf->push.signing.recipients = recipient;

    return NGX_OK;
}


/*
 * The API can point a subscription at any target whose pattern matches, and
 * can move messages between queues.  So only nginx.conf decides who gets
 * signatures: a queue's "push=", or else a pattern that is the queue's name.
 */

static ngx_int_t
ngx_queues_api_verify_recipients(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_conf_target_t *target)
{
    ngx_str_t                  *path;
    ngx_uint_t                  i;
    ngx_queues_api_declared_t  *queue;

    for (queue = qmcf->declared; queue; queue = queue->next) {
        path = &queue->address.path;

        if (!ngx_queues_same_name(&queue->push, &target->name)) {
            continue;
        }

        if (ngx_queues_api_verify_recipient(cf, qmcf, target, path, path)
            != NGX_OK
            || (queue->dead_letter
                && ngx_queues_same_name(&queue->dead_letter->push,
                                            &target->name)
                && ngx_queues_api_verify_recipient(cf, qmcf, target,
                                      &queue->dead_letter->address.path, path)
                   != NGX_OK))
        {
            return NGX_ERROR;
        }
    }

    /* a pattern with "*" equals no queue's name */

    for (i = 0; i < target->nglobs; i++) {
        path = &target->globs[i];

        for (queue = qmcf->declared; queue; queue = queue->next) {
            if (queue->push.len
                && ngx_queues_same_name(&queue->address.path, path))
            {
                break;
            }
        }

        if (queue == NULL
            && ngx_queues_api_verify_recipient(cf, qmcf, target, path, path)
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_verify_keys(ngx_conf_t *cf, ngx_queues_conf_push_t *push)
{
    ngx_str_t   keys;
    ngx_uint_t  i;

    keys.len = push->nseal_keys * sizeof(ngx_queues_base_proof_key_t);
    keys.data = ngx_palloc(cf->pool, keys.len);

    if (keys.data == NULL || ngx_queues_conf_wipe_later(cf, &keys) != NGX_OK) {
        return NGX_ERROR;
    }

    push->signing.keys = (ngx_queues_base_proof_key_t *) keys.data;

    for (i = 0; i < push->nseal_keys; i++) {
        if (ngx_queues_base_proof_key(push->seal_keys[i],
                                      &push->signing.keys[i])
            != NGX_OK)
        {
            return ngx_queues_conf_error(cf,
                          "could not derive a key for \"queues_signature\"");
        }
    }

    push->signing.nkeys = push->nseal_keys;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_verify_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_uint_t                 i;
    ngx_queues_api_enqueue_t  *enqueue;
    ngx_queues_conf_target_t  *targets;

    for (enqueue = qmcf->enqueues; enqueue; enqueue = enqueue->next) {
        if (enqueue->verify.len
            && ngx_queues_api_verify_link(cf, &qmcf->push.signing, enqueue)
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    /* a node without signatures must still recognize what it cannot deliver */

    targets = qmcf->push.targets.elts;

    for (i = 0; i < qmcf->push.targets.nelts; i++) {
        if (targets[i].unwrap
            && ngx_queues_api_verify_recipients(cf, qmcf, &targets[i])
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return ngx_queues_api_verify_keys(cf, &qmcf->push);
}
