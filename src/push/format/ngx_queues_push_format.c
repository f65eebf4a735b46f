
#include "ngx_queues_push_format.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/url/ngx_queues_base_retry.h"

#include <ngx_sha1.h>


/* the root of a project, "/" and a short id */
#define NGX_QUEUES_PUSH_CONTEXT_MAX    512

/* the header lines at most, without d->head and their two prefixes */
#define NGX_QUEUES_PUSH_LINES_MAX                                             \
    (sizeof(NGX_QUEUES_PUSH_AGENT) - 1                                        \
     + sizeof("-Signature: " CRLF) + NGX_QUEUES_BASE_SIGNATURE_MAX            \
     + sizeof("-Delivery-Id: " CRLF) + NGX_QUEUES_BASE_UUID_LEN               \
     + sizeof("webhook-id: " CRLF) + NGX_QUEUES_PUSH_WEBHOOK_ID_MAX           \
     + sizeof("webhook-timestamp: " CRLF) + NGX_QUEUES_BASE_DECIMAL_MAX       \
     + sizeof("webhook-signature: " CRLF) + NGX_QUEUES_BASE_WEBHOOK_MAX)


static void ngx_queues_push_format_configure(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned, ngx_str_t *url,
    u_char *buf, ngx_str_t *text);
static void ngx_queues_push_format_seals(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned);
static ngx_int_t ngx_queues_push_format_sealed(
    ngx_queues_push_config_t *config, ngx_str_t *context, ngx_str_t *until,
    ngx_str_t *sealed);
static ngx_int_t ngx_queues_push_format_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed);
static ngx_int_t ngx_queues_push_format_raw_request(
    ngx_queues_push_delivery_t *d, ngx_queues_store_claimed_t *claimed);
static void ngx_queues_push_format_prepare(ngx_queues_push_delivery_t *d);
static u_char *ngx_queues_push_format_lines(void *data, u_char *p);
static void ngx_queues_push_format_webhook_id(ngx_queues_push_delivery_t *d,
    u_char *id);
static int ngx_libc_cdecl ngx_queues_push_format_compare_ids(const void *one,
    const void *two);
static void ngx_queues_push_format_secrets(ngx_queues_push_config_t *config,
    uint64_t t, ngx_queues_base_secrets_t *secrets);
static void ngx_queues_push_format_failed(ngx_queues_push_delivery_t *d,
    ngx_queues_push_answer_t *answer);
static uint32_t ngx_queues_push_format_random(void);


/* subscriptions of the Queues API */

const ngx_queues_push_format_t  ngx_queues_push_format_queues = {
    .configure = ngx_queues_push_format_configure,
    .request = ngx_queues_push_format_request,
    .lines = ngx_queues_push_format_lines,
    .failed = ngx_queues_push_format_failed,
    .delay = ngx_queues_push_format_delay,
    .api = NGX_QUEUES_STAT_QUEUES
};


const ngx_queues_push_format_t  ngx_queues_push_format_raw = {
    .configure = ngx_queues_push_format_configure,
    .request = ngx_queues_push_format_raw_request,
    .lines = ngx_queues_push_format_lines,
    .delay = ngx_queues_push_format_delay,
    .api = NGX_QUEUES_STAT_QUEUES
};


static void
ngx_queues_push_format_configure(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned, ngx_str_t *url,
    u_char *buf, ngx_str_t *text)
{
    config->wrong = ngx_queues_base_endpoint_parse(url,
                                   &ngx_queues_push_engine.conf->rules, buf,
                                   &config->endpoint);

    ngx_queues_push_format_seals(config, root, owned);

    /*
     * Without a secret nothing can be signed.  That is nothing an endpoint
     * can be blamed for: the messages wait.
     */

    config->ready = (config->secrets.n > 0);
}


/* UNTIL SEALED, and so on; what no key opens any more is left out */

static void
ngx_queues_push_format_seals(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned)
{
    u_char      buf[NGX_QUEUES_PUSH_CONTEXT_MAX];
    ngx_str_t   text, until, sealed, context;

    if (root->len + 1 + owned->id.len > sizeof(buf)) {
        return;
    }

    context.data = buf;
    context.len = ngx_sprintf(buf, "%V/%V", root, &owned->id) - buf;

    text = owned->secrets;

    while (ngx_queues_base_word(&text, ' ', &until) == NGX_OK
           && ngx_queues_base_word(&text, ' ', &sealed) == NGX_OK)
    {
        if (config->secrets.n == NGX_QUEUES_BASE_SECRETS_MAX) {
            return;
        }

        if (ngx_queues_push_format_sealed(config, &context, &until, &sealed)
            != NGX_OK
            && owned->fencing_token)
        {
            ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                          "cannot decrypt a signing secret of \"%V\": rotate "
                          "it, or restore the old secret in "
                          "\"queues_secret_file\"", &context);
        }
    }
}


static ngx_int_t
ngx_queues_push_format_sealed(ngx_queues_push_config_t *config,
    ngx_str_t *context, ngx_str_t *until, ngx_str_t *sealed)
{
    size_t                   size;
    uint64_t                 ends;
    ngx_uint_t               i, n;
    ngx_queues_conf_push_t  *conf;

    conf = ngx_queues_push_engine.conf;
    n = config->secrets.n;

    size = ngx_queues_base_base64url_parsed_length(sealed->len);

    if (ngx_queues_base_decimal_parse(until, &ends) != NGX_OK
        || size < NGX_QUEUES_BASE_SEAL_OVERHEAD + NGX_QUEUES_BASE_SECRET_MIN
        || size > NGX_QUEUES_BASE_SEAL_OVERHEAD + NGX_QUEUES_BASE_SECRET_MAX)
    {
        return NGX_ERROR;
    }

    size -= NGX_QUEUES_BASE_SEAL_OVERHEAD;

    for (i = 0; i < conf->nseal_keys; i++) {

        if (ngx_queues_base_seal_open(conf->seal_keys[i], context, sealed,
                                      config->secrets.keys[n], size)
            == NGX_OK)
        {
            config->until[n] = ends;
            config->secrets.sizes[n] = size;
            config->secrets.n++;

            return NGX_OK;
        }
    }

    return NGX_ERROR;
}


static ngx_int_t
ngx_queues_push_format_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed)
{
    ngx_queues_store_message_t *messages = claimed->received.messages;

    u_char             *p, *id, queue[sizeof("que_") + NGX_QUEUES_PUSH_ID_LEN];
    size_t              hint;
    ngx_uint_t          i;
    ngx_queues_json_t   out;

    ngx_queues_push_format_prepare(d);

    ngx_str_set(&d->head, NGX_QUEUES_PUSH_JSON_TYPE);

    hint = NGX_QUEUES_PUSH_ENVELOPE;

    for (i = 0; i < d->nmessages; i++) {
        hint += ngx_queues_store_message_hint(&messages[i])
                + sizeof("{\"messageId\":\"\"},") + NGX_QUEUES_BASE_UUID_LEN;
    }

    p = ngx_queues_base_copy(queue, "que_");
    p = ngx_queues_base_short_print(p, d->place.queue);

    ngx_queues_json_init(&out, d->pool, hint);
    ngx_queues_json_object(&out, NULL);
    ngx_queues_json_escaped(&out, "subscription", &d->config->name);
    ngx_queues_json_printed(&out, "queue", queue, p);
    ngx_queues_json_printed(&out, "deliveryId", d->uuid,
                            d->uuid + NGX_QUEUES_BASE_UUID_LEN);
    ngx_queues_json_array(&out, "messages");

    for (i = 0; i < d->nmessages; i++) {
        id = d->messages[i].id;

        ngx_queues_json_object(&out, NULL);
        ngx_queues_json_printed(&out, "messageId", id,
                                id + NGX_QUEUES_BASE_UUID_LEN);
        ngx_queues_store_message_write(&out, &messages[i]);
        ngx_queues_store_message_write_count(&out, &messages[i]);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_json_end_object(&out);

    return ngx_queues_json_finish(&out, &d->body);
}


static ngx_int_t
ngx_queues_push_format_raw_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed)
{
    ngx_queues_push_format_prepare(d);

    return ngx_queues_push_raw(d, &claimed->received.messages[0]);
}


static void
ngx_queues_push_format_prepare(ngx_queues_push_delivery_t *d)
{
    d->lines_max = NGX_QUEUES_PUSH_LINES_MAX
                   + 2 * ngx_queues_push_engine.conf->header_prefix.len
                   + (d->config->signer ? NGX_QUEUES_PUSH_SIGNER_LINES : 0);

    if (d->nmessages == 1) {
        d->message_id.data = d->messages[0].id;
        d->message_id.len = NGX_QUEUES_BASE_UUID_LEN;
    }
}


/* made where the request is sent: a signature is good for some minutes */

static u_char *
ngx_queues_push_format_lines(void *data, u_char *p)
{
    u_char                      webhook_id[NGX_QUEUES_BASE_UUID_LEN];
    uint64_t                    now, t;
    ngx_str_t                   lines = { 0, p };
    ngx_str_t                  *prefix, id = { sizeof(webhook_id), webhook_id };
    ngx_queues_base_secrets_t   secrets;
    ngx_queues_push_delivery_t *d = data;

    static ngx_str_t  user_agent = ngx_string("User-Agent");

    prefix = &ngx_queues_push_engine.conf->header_prefix;

    if (d->webhook_id.len) {
        id = d->webhook_id;

    } else {
        ngx_queues_push_format_webhook_id(d, webhook_id);
    }

    now = d->now + (ngx_current_msec - d->since);
    t = now / 1000;

    ngx_queues_push_format_secrets(d->config, t, &secrets);

    if (!ngx_queues_push_has_header(&d->config->headers, &user_agent)
        && !(d->config->attribute_headers.len
             && ngx_queues_push_has_header(&d->head, &user_agent)))
    {
        p = ngx_queues_base_copy(p, NGX_QUEUES_PUSH_AGENT);
    }

    p = ngx_cpymem(p, d->head.data, d->head.len);

    p = ngx_cpymem(p, prefix->data, prefix->len);
    p = ngx_queues_base_copy(p, "-Signature: ");
    p = ngx_queues_base_sign(p, &secrets, t, &d->body);

    if (p) {
        *p++ = CR;
        *p++ = LF;

        p = ngx_cpymem(p, prefix->data, prefix->len);
        p = ngx_queues_base_copy(p, "-Delivery-Id: ");
        p = ngx_cpymem(p, d->uuid, NGX_QUEUES_BASE_UUID_LEN);

        p = ngx_queues_base_copy(p, CRLF "webhook-id: ");
        p = ngx_cpymem(p, id.data, id.len);

        p = ngx_queues_base_copy(p, CRLF "webhook-timestamp: ");
        p = ngx_queues_base_decimal_print(p, t);

        p = ngx_queues_base_copy(p, CRLF "webhook-signature: ");
        p = ngx_queues_base_sign_webhook(p, &secrets, &id, t, &d->body);
    }

    if (p) {
        *p++ = CR;
        *p++ = LF;
    }

    if (p && d->config->signer) {
        lines.len = p - lines.data;

        p = ngx_queues_push_signer_sign(d, &lines, &id, now, &secrets) == NGX_OK
            ? lines.data + lines.len : NULL;
    }

    ngx_explicit_memzero(&secrets, sizeof(ngx_queues_base_secrets_t));

    return p;
}


/*
 * Receivers deduplicate by webhook-id, so it depends only on the set of
 * messages: a single message's id, or a UUIDv8 from a hash of the sorted ids.
 */

static void
ngx_queues_push_format_webhook_id(ngx_queues_push_delivery_t *d, u_char *id)
{
    u_char      hash[20];
    u_char      ids[NGX_QUEUES_STORE_BATCH_MAX][NGX_QUEUES_BASE_UUID_LEN];
    ngx_uint_t  i;
    ngx_sha1_t  sha1;

    if (d->nmessages == 1) {
        ngx_memcpy(id, d->messages[0].id, NGX_QUEUES_BASE_UUID_LEN);
        return;
    }

    for (i = 0; i < d->nmessages; i++) {
        ngx_memcpy(ids[i], d->messages[i].id, NGX_QUEUES_BASE_UUID_LEN);
    }

    ngx_qsort(ids, d->nmessages, sizeof(ids[0]),
              ngx_queues_push_format_compare_ids);

    ngx_sha1_init(&sha1);
    ngx_sha1_update(&sha1, ids, d->nmessages * sizeof(ids[0]));
    ngx_sha1_final(hash, &sha1);

    /* the version and the variant */

    hash[6] = (hash[6] & 0x0f) | 0x80;
    hash[8] = (hash[8] & 0x3f) | 0x80;

    (void) ngx_queues_base_uuid_print(id, hash);
}


static int ngx_libc_cdecl
ngx_queues_push_format_compare_ids(const void *one, const void *two)
{
    return ngx_memcmp(one, two, NGX_QUEUES_BASE_UUID_LEN);
}


/* those that have not ended; the newest one never does */

static void
ngx_queues_push_format_secrets(ngx_queues_push_config_t *config, uint64_t t,
    ngx_queues_base_secrets_t *secrets)
{
    ngx_uint_t  i;

    secrets->n = 0;

    for (i = 0; i < config->secrets.n; i++) {
        if (config->until[i] == 0 || config->until[i] > t) {
            secrets->sizes[secrets->n] = config->secrets.sizes[i];
            ngx_memcpy(secrets->keys[secrets->n++], config->secrets.keys[i],
                       config->secrets.sizes[i]);
        }
    }
}


/* anything but the list means that there are none */

static void
ngx_queues_push_format_failed(ngx_queues_push_delivery_t *d,
    ngx_queues_push_answer_t *answer)
{
    ngx_str_t                      id;
    ngx_uint_t                     i;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   list, value;

    if (!answer->whole
        || ngx_queues_base_failures(&answer->body, &list) != NGX_OK)
    {
        return;
    }

    ngx_queues_base_json_open(&it, &list);

    while (ngx_queues_base_json_next(&it, NULL, &value) == NGX_OK) {

        for (i = 0; i < d->nmessages; i++) {
            id.data = d->messages[i].id;
            id.len = NGX_QUEUES_BASE_UUID_LEN;

            if (ngx_queues_base_json_equal(&value.raw, &id)) {
                d->messages[i].failed = 1;
            }
        }
    }
}


uint64_t
ngx_queues_push_format_delay(ngx_queues_push_delivery_t *d,
    ngx_queues_push_message_t *message)
{
    uint64_t                   ms;
    ngx_queues_store_retry_t  *retry;

    retry = &d->config->retry;

    if (d->retry_after && (retry->ndelays == 0 || message->count == 1)) {
        return (uint64_t) d->retry_after;
    }

    if (retry->ndelays == 0) {
        return ngx_queues_base_backoff(message->count, d->longest,
                                       ngx_queues_push_format_random());
    }

    /* the last delay repeats */

    ms = retry->delays[ngx_min(message->count - 1, retry->ndelays - 1)] * 1000;
    ms = ngx_queues_base_jitter(ms, UINT64_MAX,
                                ngx_queues_push_format_random());

    /* a maintenance page's short Retry-After must not use up the attempts */

    return ngx_max(ms, (uint64_t) d->retry_after);
}


static uint32_t
ngx_queues_push_format_random(void)
{
    uint32_t  bits;

    if (ngx_queues_store_random((u_char *) &bits, sizeof(bits)) != NGX_OK) {
        return (uint32_t) ngx_random();
    }

    return bits;
}
