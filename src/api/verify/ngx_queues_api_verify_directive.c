
/* Parses queues_signature. */

#include "ngx_queues_api_verify_parts.h"
#include "../core/ngx_queues_api_site.h"
#include "../declared/ngx_queues_api_declared.h"
#include "../../base/jwt/ngx_queues_base_jwt_parts.h"


#define NGX_QUEUES_API_TOLERANCE  300           /* seconds */

/* above the flags of schemes, because a variant of 0 means none */
#define NGX_QUEUES_API_VARIANT    0x40000000

#define ngx_queues_api_signature_flag(slots, slot, flag)                      \
    (((slots) & ngx_queues_base_slot_bit(slot)) ? (flag) : 0)


/* a reader without a field takes this for its first member */
typedef struct {
    ngx_queues_conf_signature_t  signature;
    ngx_str_t                    time_header;   /* as it is spelled */
    ngx_flag_t                   encoding;      /* indexes of the words */
    ngx_flag_t                   time_unit;
} ngx_queues_api_signature_directive_t;


/* reads up to max lines, without comments; returns like a reader */

static const char *
ngx_queues_api_signature_lines(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *file, ngx_str_t *lines, ngx_uint_t max, ngx_uint_t *n)
{
    ngx_str_t   rest, line;
    ngx_uint_t  number;

    if (ngx_queues_conf_read_file(cf, "queues_signature", file,
                                  NGX_QUEUES_CONF_FILE_MAX, &rest)
        != NGX_OK
        || ngx_queues_conf_wipe_later(cf, &rest) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    *n = 0;

    for (number = 1; ngx_queues_conf_next_line(&rest, &line) == NGX_OK;
         number++)
    {
        if (line.len == 0 || line.data[0] == '#') {
            continue;
        }

        if (*n == max) {
            return max == 1 ? "the file must have only one token"
                            : "the file must have at most 8 secrets";
        }

        ngx_queues_api_verify_lint(cf, param->name, file, number, &line);

        lines[(*n)++] = line;
    }

    return *n ? NULL : "the file has no secret (a line that begins with \"#\" "
                       "is a comment)";
}


static const char *
ngx_queues_api_signature_key(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;

    if (ngx_queues_text_is(value, "base64")) {
        signature->signer.scheme.flags |= NGX_QUEUES_BASE_SCHEME_BASE64_KEY;
        return NULL;
    }

    signature->signer.scheme.flags &= ~NGX_QUEUES_BASE_SCHEME_BASE64_KEY;

    return ngx_queues_text_is(value, "text") ? NULL : "specify text or base64";
}


static const char *
ngx_queues_api_signature_secrets(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;
    ngx_queues_base_signer_t *signer = &signature->signer;

    ngx_uint_t   i;
    const char  *rule;

    rule = ngx_queues_api_signature_lines(cf, param, value, signer->secrets,
                                          NGX_QUEUES_BASE_SCHEME_SECRETS,
                                          &signer->nsecrets);

    for (i = 0; rule == NULL && i < signer->nsecrets; i++) {
        if (ngx_queues_base_scheme_key(&signer->scheme, &signer->secrets[i])
            != NGX_OK)
        {
            rule = (signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_BASE64_KEY)
                   ? "each secret must be up to 256 bytes in base64, after "
                     "an optional \"whsec_\"; if its text is the key, specify "
                     "\"key=text\""
                   : "a secret must have no control characters";
        }
    }

    return rule;
}


static void
ngx_queues_api_signature_free_keys(void *keys)
{
    ngx_queues_base_jwt_keys_destroy(keys);
}


static const char *
ngx_queues_api_signature_keys(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;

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
    const ngx_queues_param_t *param, ngx_str_t *value, void *field)
{
    ngx_uint_t  n;

    return ngx_queues_api_signature_lines(cf, param, value, field, 1, &n);
}


static const char *
ngx_queues_api_signature_url(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;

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
ngx_queues_api_signature_header(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;

    signature->header = *value;

    return ngx_queues_api_header_name(cf, value,
           &signature->signer.scheme.headers[NGX_QUEUES_BASE_SIGNATURE_HEADER]);
}


static const char *
ngx_queues_api_signature_time_header(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *conf)
{
    ngx_queues_api_signature_directive_t *given = conf;
    ngx_queues_conf_signature_t *signature = &given->signature;
    ngx_queues_base_scheme_t *scheme = &signature->signer.scheme;

    given->time_header = *value;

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

    return ngx_queues_api_header_name(cf, value,
                            &scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER]);
}


static const char *
ngx_queues_api_signature_text(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;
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
ngx_queues_api_signature_format(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_conf_signature_t *signature = conf;
    ngx_queues_base_scheme_t *scheme = &signature->signer.scheme;

    if (scheme->format.mac.prefix.len) {
        return "it replaces \"prefix=\", so specify only one of them";
    }

    return ngx_queues_base_format_parse(value, &scheme->format);
}


#define ngx_queues_api_signature_field(member)                                \
    ngx_queues_param_field(ngx_queues_api_signature_directive_t, member)

/* read in this order, because a parameter may depend on earlier ones */

static const ngx_queues_param_t  ngx_queues_api_signature_params[] = {
    { "key", ngx_queues_api_signature_key,
      .only = NGX_QUEUES_BASE_SCHEME_SENDS },
    { "secret_file", ngx_queues_api_signature_secrets,
      .only = NGX_QUEUES_BASE_SCHEME_SENDS },
    { "secret_file", ngx_queues_api_signature_secrets,
      .flags = NGX_QUEUES_PARAM_REQUIRED,
      .except = NGX_QUEUES_BASE_SCHEME_PUBLIC|NGX_QUEUES_BASE_SCHEME_SENDS },
    { "key_file", ngx_queues_api_signature_keys,
      .flags = NGX_QUEUES_PARAM_REQUIRED,
      .only = NGX_QUEUES_BASE_SCHEME_PUBLIC },
    { "text", ngx_queues_api_signature_text, .flags = NGX_QUEUES_PARAM_SPACES,
      .only = NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "tolerance", ngx_queues_param_seconds,
      ngx_queues_api_signature_field(signature.tolerance), .min = 1,
      .only = NGX_QUEUES_BASE_SCHEME_TIMESTAMP|NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "verify_token_file", ngx_queues_api_signature_verify_token,
      ngx_queues_api_signature_field(signature.verify_token),
      .only = NGX_QUEUES_BASE_SCHEME_META },
    { "url", ngx_queues_api_signature_url,
      .only = NGX_QUEUES_BASE_SCHEME_URL|NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "header", ngx_queues_api_signature_header,
      .flags = NGX_QUEUES_PARAM_REQUIRED,
      .only = NGX_QUEUES_BASE_SCHEME_TOKEN|NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "algorithm", ngx_queues_param_word,
      ngx_queues_api_signature_field(signature.signer.scheme.digest),
      .words = ngx_queues_base_digests,
      .only = NGX_QUEUES_BASE_SCHEME_CUSTOM,
      .except = NGX_QUEUES_BASE_SCHEME_PUBLIC },
    { "encoding", ngx_queues_param_word,
      ngx_queues_api_signature_field(encoding),
      .words = (const char *const []) { "hex", "base64", "base64url", NULL },
      .only = NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "prefix", ngx_queues_api_param_printable,
      ngx_queues_api_signature_field(signature.signer.scheme.format.mac.prefix),
      .max = NGX_QUEUES_BASE_SCHEME_PREFIX,
      .fix = "specify at most 64 printable ASCII characters",
      .flags = NGX_QUEUES_PARAM_SPACES, .only = NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "format", ngx_queues_api_signature_format,
      .flags = NGX_QUEUES_PARAM_SPACES, .only = NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "time_header", ngx_queues_api_signature_time_header,
      .only = NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { "time_unit", ngx_queues_param_word,
      ngx_queues_api_signature_field(time_unit),
      .words = (const char *const []) { "s", "ms", "rfc3339", NULL },
      .only = NGX_QUEUES_BASE_SCHEME_CUSTOM },
    { .name = NULL }
};


/* sets the default tolerance; returns NGX_CONF_OK or the broken rule */

static char *
ngx_queues_api_signature_check_time(ngx_queues_api_signature_directive_t *given)
{
    ngx_queues_base_scheme_t *scheme = &given->signature.signer.scheme;

    ngx_uint_t  is_sent;

    is_sent = scheme->format.has_time
              || scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER].len;

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP) {
        if (!is_sent) {
            return "has {time} in \"text=\", so it needs \"time_header=\", or "
                   "{time} in \"format=\"";
        }

    } else if (is_sent || given->signature.tolerance
               || given->time_unit != NGX_CONF_UNSET)
    {
        return "has a parameter about the timestamp, so \"text=\" must have "
               "{time}, or the timestamp is not signed";
    }

    if ((scheme->flags & NGX_QUEUES_BASE_SCHEME_RFC3339)
        && scheme->format.has_time)
    {
        return "has \"time_unit=rfc3339\", so it needs \"time_header=\" instead "
               "of {time} in \"format=\"";
    }

    if (given->signature.tolerance == 0) {
        given->signature.tolerance = NGX_QUEUES_API_TOLERANCE;
    }

    return NGX_CONF_OK;
}


/* A signature that is only sent has one set of headers, as they are spelled. */

static void
ngx_queues_api_signature_for_sending(
    ngx_queues_api_signature_directive_t *given)
{
    ngx_queues_base_scheme_t *scheme = &given->signature.signer.scheme;

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_CUSTOM) {
        scheme->headers[NGX_QUEUES_BASE_SIGNATURE_HEADER] =
            given->signature.header;
        scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER] = given->time_header;

    } else if (ngx_strcmp(scheme->name, "svix") == 0) {
        ngx_memcpy(scheme->headers, scheme->alias->headers,
                   sizeof(scheme->headers));

        /* a subscription's signing secrets are stored decoded */

        given->signature.is_secret_optional =
            (scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64_KEY) != 0;
    }
}


static char *
ngx_queues_api_signature_parse(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_str_t                             *args;
    ngx_queues_conf_signing_t             *signing;
    ngx_queues_conf_signature_t           *signature, **list;
    const ngx_queues_base_scheme_t        *scheme;
    ngx_queues_api_signature_directive_t  *given;

    args = cf->args->elts;
    signing = &qmcf->push.signing;

    if (ngx_queues_base_name_check(&args[1], NGX_QUEUES_CONF_SIGNATURE_NAME_MAX)
        != NGX_OK)
    {
        return ngx_queues_conf_reject(cf, &args[1],
                        "a name has 1 to 64 letters, digits, \"_\" or \"-\"");
    }

    if (ngx_queues_conf_signature(signing->signatures, &args[1])
        || ngx_queues_conf_signature(signing->sending, &args[1]))
    {
        return "is duplicate: give each signature its own name";
    }

    scheme = ngx_queues_base_scheme_find(&args[2]);

    if (scheme == NULL) {
        return ngx_queues_conf_reject(cf, &args[2],
                        "the schemes are github, stripe, slack, shopify, meta, "
                        "standard, svix, twilio, zoom, token, hmac and "
                        "public_key");
    }

    given = ngx_pcalloc(cf->pool, sizeof(*given));
    if (given == NULL) {
        return NGX_CONF_ERROR;
    }

    given->time_unit = NGX_CONF_UNSET;

    signature = &given->signature;
    signature->name = args[1];
    signature->signer.scheme = *scheme;

    if (ngx_queues_params_read(cf, 3, ngx_queues_api_signature_params,
                               scheme->flags|NGX_QUEUES_API_VARIANT, given)
        != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    signature->signer.scheme.flags |=
        (given->encoding ? NGX_QUEUES_BASE_SCHEME_BASE64 : 0)
        | (given->encoding == 2 ? NGX_QUEUES_BASE_SCHEME_BASE64URL : 0)
        | (given->time_unit == 1 ? NGX_QUEUES_BASE_SCHEME_MSEC : 0)
        | (given->time_unit == 2 ? NGX_QUEUES_BASE_SCHEME_RFC3339 : 0);

    list = &signing->signatures;

    if (signature->signer.nsecrets + signature->signer.nkeys == 0) {
        if (signature->tolerance
            || (signature->signer.scheme.flags
                & (NGX_QUEUES_BASE_SCHEME_URL|NGX_QUEUES_BASE_SCHEME_METHOD)))
        {
            return "has no \"secret_file=\", so it is only for sending, and "
                   "cannot have {url}, {method} or \"tolerance=\"";
        }

        ngx_queues_api_signature_for_sending(given);
        list = &signing->sending;
    }

    signature->next = *list;
    *list = signature;

    return ngx_queues_api_signature_check_time(given);
}


const ngx_command_t  ngx_queues_api_verify_commands[] = {

    { ngx_string("queues_signature"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_2MORE,
      ngx_queues_api_signature_parse,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

      ngx_null_command
};
