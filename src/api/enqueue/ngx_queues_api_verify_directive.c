
/* Parses queues_signature. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/jwt/ngx_queues_base_jwt_parts.h"


#define NGX_QUEUES_API_TOLERANCE  300           /* seconds */

#define ngx_queues_api_signature_flag(slots, slot, flag)                      \
    (((slots) & ngx_queues_base_slot_bit(slot)) ? (flag) : 0)


typedef struct {
    const char   *name;
    ngx_uint_t    schemes;                      /* their flags; 0: all */
    ngx_uint_t    except;                       /* other schemes' flags */
    ngx_uint_t    required;

    /* returns NULL, the broken rule, or NGX_CONF_ERROR after logging */
    const char *(*set)(ngx_conf_t *cf, ngx_queues_conf_signature_t *signature,
                       ngx_str_t *value);
} ngx_queues_api_signature_parameter_t;


static const char  ngx_queues_api_signature_untimed[] =
    "\"text=\" must have {time}, or the timestamp is not signed";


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
                   ? "each secret must be up to 256 bytes in base64, after "
                     "an optional \"whsec_\""
                   : "a secret must have no control characters";
        }
    }

    return rule;
}


static const char *
ngx_queues_api_signature_key(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    if (ngx_queues_text_is(value, "base64")) {
        signature->signer.scheme.flags |= NGX_QUEUES_BASE_SCHEME_BASE64_KEY;
        return NULL;
    }

    return ngx_queues_text_is(value, "text") ? NULL : "specify text or base64";
}


static void
ngx_queues_api_signature_free_keys(void *keys)
{
    ngx_queues_base_jwt_keys_destroy(keys);
}


static const char *
ngx_queues_api_signature_keys(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_str_t                    text;
    ngx_uint_t                   i, number;
    const char                  *error;
    ngx_pool_cleanup_t          *cleanup;
    ngx_queues_base_jwt_keys_t  *keys;

    static const char  begin[] = "-----BEGIN ";

    if (ngx_queues_conf_read_file(cf, "queues_signature", value,
                                  NGX_QUEUES_CONF_FILE_MAX, &text)
        != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    ngx_queues_conf_drop_blank_lines(&text);

    if (text.len == 0
        || memmem(text.data, text.len, begin, sizeof(begin) - 1) == NULL)
    {
        return "the file must have public keys in PEM, which begin with "
               "\"-----BEGIN PUBLIC KEY-----\"";
    }

    cleanup = ngx_pool_cleanup_add(cf->pool, 0);
    keys = cleanup ? ngx_queues_base_jwt_keys_create() : NULL;

    if (keys == NULL) {
        return NGX_CONF_ERROR;
    }

    cleanup->handler = ngx_queues_api_signature_free_keys;
    cleanup->data = keys;

    if (ngx_queues_base_jwt_keys_add(keys, &text, &error, &number) != NGX_OK) {
        ngx_conf_log_error(NGX_LOG_EMERG, cf, 0,
                           "key %ui of \"key_file=%V\" %s",
                           ngx_max(number, 1), value, error);
        return NGX_CONF_ERROR;
    }

    if (keys->nkeys > NGX_QUEUES_BASE_SCHEME_SECRETS) {
        return "the file must have at most 8 keys";
    }

    for (i = 0; i < keys->nkeys; i++) {
        if (keys->keys[i].kind != NGX_QUEUES_BASE_JWT_ED
            && keys->keys[i].kind != NGX_QUEUES_BASE_JWT_EC)
        {
            return "each key must be an Ed25519 or ECDSA P-256 key";
        }

        signature->signer.keys[signature->signer.nkeys++] = keys->keys[i].pkey;
    }

    return NULL;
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
    if (!(signature->signer.scheme.flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP)) {
        return ngx_queues_api_signature_untimed;
    }

    signature->tolerance = ngx_parse_time(value, 1);

    return signature->tolerance > 0
           ? NULL : "specify a time of at least 1s, such as 5m";
}


static const char *
ngx_queues_api_signature_url(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    if (!(signature->signer.scheme.flags & NGX_QUEUES_BASE_SCHEME_URL)) {
        return "\"text=\" must have {url}";
    }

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
ngx_queues_api_signature_header_name(ngx_conf_t *cf, ngx_str_t *value,
    ngx_str_t *name)
{
    if (ngx_queues_base_name_check(value, NGX_QUEUES_BASE_HEADER_NAME_MAX)
        != NGX_OK)
    {
        return "a header name has 1 to 100 letters, digits, \"-\" or \"_\"";
    }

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
ngx_queues_api_signature_header(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    signature->header = *value;

    return ngx_queues_api_signature_header_name(cf, value,
           &signature->signer.scheme.headers[NGX_QUEUES_BASE_SIGNATURE_HEADER]);
}


static const char *
ngx_queues_api_signature_time_header(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_queues_base_scheme_t *scheme = &signature->signer.scheme;

    if (!(scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP)) {
        return ngx_queues_api_signature_untimed;
    }

    if (scheme->format.has_time) {
        return "\"format=\" already has {time}";
    }

    if (value->len == signature->header.len
        && ngx_strncasecmp(value->data, signature->header.data, value->len)
           == 0)
    {
        return "if the timestamp is in the signature's header, put {time} in "
               "\"format=\" instead";
    }

    return ngx_queues_api_signature_header_name(cf, value,
                            &scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER]);
}


static const char *
ngx_queues_api_signature_time_unit(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    if (!(signature->signer.scheme.flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP)) {
        return ngx_queues_api_signature_untimed;
    }

    if (ngx_queues_text_is(value, "ms")) {
        signature->signer.scheme.flags |= NGX_QUEUES_BASE_SCHEME_MSEC;
        return NULL;
    }

    return ngx_queues_text_is(value, "s") ? NULL : "specify s or ms";
}


static const char *
ngx_queues_api_signature_text(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_queues_base_scheme_t *scheme = &signature->signer.scheme;

    ngx_uint_t   slots;
    const char  *rule;

    rule = ngx_queues_base_template_check(value, &slots);

    if (rule || ngx_queues_same_name(value, &scheme->text)) {
        return rule;
    }

    scheme->text = *value;
    scheme->flags |= NGX_QUEUES_BASE_SCHEME_BOUND
        | ngx_queues_api_signature_flag(slots, NGX_QUEUES_BASE_SLOT_TIME,
                                        NGX_QUEUES_BASE_SCHEME_TIMESTAMP)
        | ngx_queues_api_signature_flag(slots, NGX_QUEUES_BASE_SLOT_METHOD,
                                        NGX_QUEUES_BASE_SCHEME_METHOD)
        | ngx_queues_api_signature_flag(slots, NGX_QUEUES_BASE_SLOT_URL,
                                        NGX_QUEUES_BASE_SCHEME_URL);

    return NULL;
}


static const char *
ngx_queues_api_signature_format(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature, ngx_str_t *value)
{
    ngx_queues_base_scheme_t *scheme = &signature->signer.scheme;

    const char  *rule;

    if (scheme->format.mac.prefix.len) {
        return "it replaces \"prefix=\", so specify only one of them";
    }

    rule = ngx_queues_base_format_parse(value, &scheme->format);

    if (rule == NULL
        && scheme->format.has_time
        && !(scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP))
    {
        return ngx_queues_api_signature_untimed;
    }

    return rule;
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

    signature->signer.scheme.format.mac.prefix = *value;

    return NULL;
}


/* applied in this order, because a parameter may depend on earlier ones */

static const ngx_queues_api_signature_parameter_t
    ngx_queues_api_signature_parameters[] =
{
    { "key", NGX_QUEUES_BASE_SCHEME_CUSTOM, NGX_QUEUES_BASE_SCHEME_PUBLIC, 0,
      ngx_queues_api_signature_key },
    { "secret_file", 0, NGX_QUEUES_BASE_SCHEME_PUBLIC, 1,
      ngx_queues_api_signature_secrets },
    { "key_file", NGX_QUEUES_BASE_SCHEME_PUBLIC, 0, 1,
      ngx_queues_api_signature_keys },
    { "text", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_text },
    { "tolerance",
      NGX_QUEUES_BASE_SCHEME_TIMESTAMP|NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_tolerance },
    { "verify_token_file", NGX_QUEUES_BASE_SCHEME_META, 0, 0,
      ngx_queues_api_signature_verify_token },
    { "url", NGX_QUEUES_BASE_SCHEME_URL|NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_url },
    { "header", NGX_QUEUES_BASE_SCHEME_TOKEN|NGX_QUEUES_BASE_SCHEME_CUSTOM, 0,
      1, ngx_queues_api_signature_header },
    { "algorithm", NGX_QUEUES_BASE_SCHEME_CUSTOM, NGX_QUEUES_BASE_SCHEME_PUBLIC,
      0, ngx_queues_api_signature_algorithm },
    { "encoding", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_encoding },
    { "prefix", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_prefix },
    { "format", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_format },
    { "time_header", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_time_header },
    { "time_unit", NGX_QUEUES_BASE_SCHEME_CUSTOM, 0, 0,
      ngx_queues_api_signature_time_unit },
    { .name = NULL }
};


/* applies the scheme's parameters, and rejects any other argument */

static ngx_int_t
ngx_queues_api_signature_arguments(ngx_conf_t *cf,
    ngx_queues_conf_signature_t *signature)
{
    u_char                                      *p, allowed[256];
    ngx_str_t                                   *args, value;
    ngx_uint_t                                   i, n;
    const char                                  *rule;
    const ngx_queues_api_signature_parameter_t  *parameter;

    args = cf->args->elts;
    n = cf->args->nelts;
    p = ngx_sprintf(allowed, "with a value, \"%V\" allows, once each:",
                    &args[2]);

    for (parameter = ngx_queues_api_signature_parameters;
         parameter->name;
         parameter++)
    {
        if ((parameter->schemes
             && !(parameter->schemes & signature->signer.scheme.flags))
            || (parameter->except & signature->signer.scheme.flags))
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
                        "standard, svix, twilio, zoom, token, hmac and "
                        "public_key");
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

    if (ngx_queues_api_signature_arguments(cf, signature) != NGX_OK) {
        return NGX_CONF_ERROR;
    }

    scheme = &signature->signer.scheme;

    if ((scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP)
        && !scheme->format.has_time
        && scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER].len == 0)
    {
        return "has {time} in \"text=\", so it needs \"time_header=\", or "
               "{time} in \"format=\"";
    }

    return NGX_CONF_OK;
}
