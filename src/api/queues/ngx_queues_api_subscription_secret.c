
#include "ngx_queues_api_subscriptions.h"
#include "../../base/crypto/ngx_queues_base_wipe.h"

#include <openssl/crypto.h>


ngx_int_t
ngx_queues_api_read_wiped(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *text = member;

    ngx_str_t  *wiped;

    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING
        || in->value.raw.len == 0)
    {
        return ngx_queues_api_reject(in, "must be a non-empty string");
    }

    text->data = ngx_pnalloc(in->api->op->request->pool, in->value.raw.len);
    wiped = ngx_queues_http_secret(in->api->op->request);

    if (text->data == NULL || wiped == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    *wiped = (ngx_str_t) { in->value.raw.len, text->data };

    text->len = ngx_queues_base_json_decode(text->data, &in->value.raw)
                - text->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_signing_secret(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *key = member;

    if (in->value.type == NGX_QUEUES_BASE_JSON_STRING && in->value.raw.len) {
        if (ngx_queues_api_read_wiped(in, key) != NGX_OK) {
            return NGX_ERROR;
        }

        if (ngx_queues_base_secret_parse(key) == NGX_OK) {
            return NGX_OK;
        }
    }

    return ngx_queues_api_reject(in, "must be \"whsec_\", followed by 24 to 64 "
                                     "bytes in base64 or base64url");
}


/* what a secret is bound to: "ngxq:{org/project}/" and the id */

static ngx_str_t
ngx_queues_api_secret_context(u_char *buf, ngx_str_t *root, u_char *id)
{
    u_char  *last;

    last = ngx_snprintf(buf, NGX_QUEUES_STORE_PATH_MAX, "%V/%*s", root,
                        (size_t) NGX_QUEUES_BASE_SHORT_LEN, id);

    return (ngx_str_t) { last - buf, buf };
}


/*
 * A secret that reads the same in both alphabets of base64 is verified by
 * samples and libraries alike.
 */

static ngx_int_t
ngx_queues_api_secret_random(ngx_queues_api_secret_t *secret)
{
    secret->size = NGX_QUEUES_BASE_SECRET_SIZE;

    do {
        if (ngx_queues_store_random(secret->plain, secret->size) != NGX_OK) {
            return NGX_ERROR;
        }

    } while (!ngx_queues_base_secret_portable(secret->plain));

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_secret_generate(ngx_queues_conf_push_t *push, ngx_str_t *root,
    u_char *id, ngx_str_t *key, ngx_queues_api_secret_t *secret)
{
    u_char     *p;
    u_char      buf[NGX_QUEUES_STORE_PATH_MAX];
    ngx_str_t   context, plain;

    if (key && key->len) {
        secret->size = key->len;
        ngx_memcpy(secret->plain, key->data, key->len);

    } else if (ngx_queues_api_secret_random(secret) != NGX_OK) {
        ngx_queues_api_secret_wipe(secret);
        return NGX_ERROR;
    }

    context = ngx_queues_api_secret_context(buf, root, id);
    plain = (ngx_str_t) { secret->size, secret->plain };

    p = ngx_queues_base_seal(push->seal_keys[0], &context, &plain,
                             secret->text);
    if (p == NULL) {
        ngx_queues_api_secret_wipe(secret);
        return NGX_ERROR;
    }

    secret->sealed.data = secret->text;
    secret->sealed.len = p - secret->text;

    ngx_queues_base_wipe_traces();

    return NGX_OK;
}


/* one under an older key is rotated as usual, so that the key can be removed */

ngx_uint_t
ngx_queues_api_secret_is_current(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription,
    ngx_queues_api_secret_t *secret)
{
    u_char      buf[NGX_QUEUES_STORE_PATH_MAX];
    u_char      stored[NGX_QUEUES_BASE_SECRET_MAX];
    ngx_str_t   context;
    ngx_uint_t  is_same;

    context = ngx_queues_api_secret_context(buf, &api->root,
                                            subscription->id.data);

    is_same = ngx_queues_base_seal_open(api->qmcf->push.seal_keys[0], &context,
                                        &subscription->secret, stored,
                                        secret->size)
              == NGX_OK
              && CRYPTO_memcmp(stored, secret->plain, secret->size) == 0;

    ngx_queues_base_wipe(stored, sizeof(stored));
    ngx_queues_base_wipe_traces();

    return is_same;
}


void
ngx_queues_api_secret_wipe(ngx_queues_api_secret_t *secret)
{
    ngx_queues_base_wipe(secret->plain, sizeof(secret->plain));
}


/* printed in place, so that no other copy exists */

static void
ngx_queues_api_secret_write(ngx_queues_json_t *out, const char *name,
    ngx_queues_api_secret_t *secret, u_char *(*print)(u_char *, ngx_str_t *))
{
    ngx_str_t  key;

    if (secret == NULL) {
        ngx_queues_json_null(out, name);
        return;
    }

    key = (ngx_str_t) { secret->size, secret->plain };

    ngx_queues_json_open_string(out, name);

    if (ngx_queues_json_reserve(out, NGX_QUEUES_BASE_SECRET_LEN)) {
        out->pos = print(out->pos, &key);
    }

    ngx_queues_json_close_string(out);
}


void
ngx_queues_api_secret_answer(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_store_subscription_t *subscription,
    ngx_queues_api_secret_t *secret)
{
    ngx_str_t          *wiped;
    ngx_queues_json_t   out;

    wiped = secret ? ngx_queues_http_secret(api->op->request) : NULL;

    if (secret && wiped == NULL) {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_json(api, &out, 1024);
    out.secret = 1;

    ngx_queues_json_object(&out, NULL);
    ngx_queues_api_subscription_write(api, &out, subscription);
    ngx_queues_api_secret_write(&out, "signingSecret", secret,
                                ngx_queues_base_secret_print);

    /* most Standard Webhooks libraries require base64 with padding */

    ngx_queues_api_secret_write(&out, "standardWebhooksSecret", secret,
                                ngx_queues_base_secret_print_padded);
    ngx_queues_json_end_object(&out);

    if (wiped) {
        (void) ngx_queues_json_finish(&out, wiped);
    }

    (void) ngx_queues_api_respond(api, status, &out);
}
