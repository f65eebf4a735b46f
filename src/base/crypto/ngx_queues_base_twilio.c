
/*
 * Twilio signs the URL and the sorted fields of a form.  For any other body,
 * the URL has a parameter with the body's hash.
 */

#include "ngx_queues_base_scheme.h"
#include "../text/ngx_queues_base_text.h"
#include "../url/ngx_queues_base_path.h"


/* bounds the sorting that an unauthenticated request causes */
#define NGX_QUEUES_BASE_TWILIO_FIELDS  1000


static int
ngx_queues_base_twilio_order(const ngx_str_t *a, const ngx_str_t *b)
{
    int  rc;

    rc = ngx_memcmp(a->data, b->data, ngx_min(a->len, b->len));

    return rc ? rc : (a->len > b->len) - (a->len < b->len);
}


static int ngx_libc_cdecl
ngx_queues_base_twilio_order_fields(const void *one, const void *two)
{
    const ngx_keyval_t *a = one, *b = two;

    int  rc;

    rc = ngx_queues_base_twilio_order(&a->key, &b->key);

    return rc ? rc : ngx_queues_base_twilio_order(&a->value, &b->value);
}


/* text->data has twice the body's length; NGX_ERROR: the body is no form */

static ngx_int_t
ngx_queues_base_twilio_form(ngx_str_t *body, ngx_str_t *text)
{
    u_char                   *p;
    ngx_int_t                 rc;
    ngx_uint_t                i, n;
    ngx_keyval_t              fields[NGX_QUEUES_BASE_TWILIO_FIELDS + 1];
    ngx_queues_base_query_t   form;

    ngx_queues_base_query_open(&form, body, 1, text->data + body->len);

    for (n = 0; /* void */ ; n++) {
        rc = ngx_queues_base_query_next(&form, &fields[n].key,
                                        &fields[n].value);
        if (rc == NGX_DONE) {
            break;
        }

        if (rc != NGX_OK || n == NGX_QUEUES_BASE_TWILIO_FIELDS) {
            return NGX_ERROR;
        }
    }

    ngx_qsort(fields, n, sizeof(fields[0]),
              ngx_queues_base_twilio_order_fields);

    for (p = text->data, i = 0; i < n; i++) {

        /* a repeated value is signed once */

        if (i == 0
            || ngx_queues_base_twilio_order_fields(&fields[i - 1], &fields[i]))
        {
            p = ngx_cpymem(p, fields[i].key.data, fields[i].key.len);
            p = ngx_cpymem(p, fields[i].value.data, fields[i].value.len);
        }
    }

    text->len = p - text->data;

    return NGX_OK;
}


/* NGX_OK with the value of "bodySHA256", or NGX_DECLINED */

static ngx_int_t
ngx_queues_base_twilio_hash(ngx_str_t query, ngx_str_t *hash)
{
    ngx_str_t  name;

    (void) ngx_queues_base_word(&query, '?', &name);

    while (ngx_queues_base_word(&query, '&', hash) == NGX_OK) {
        if (ngx_queues_base_word(hash, '=', &name) == NGX_OK
            && ngx_queues_text_is(&name, "bodySHA256"))
        {
            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}


ngx_queues_base_verdict_e
ngx_queues_base_twilio_verify(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request)
{
    u_char                     given[32], actual[32];
    ngx_str_t                  hash, form, *body;
    ngx_queues_base_signed_t   sorted;
    ngx_queues_base_verdict_e  verdict;

    body = &request->body;
    ngx_str_null(&form);

    if (ngx_queues_base_twilio_hash(request->uri, &hash) == NGX_OK) {

        if (ngx_queues_base_sha256(body->data, body->len, actual) != NGX_OK) {
            return NGX_QUEUES_BASE_UNCHECKED;
        }

        if (hash.len != 2 * sizeof(given)
            || ngx_queues_base_hex_parse(&hash, given) != NGX_OK
            || ngx_memcmp(given, actual, sizeof(given)) != 0)
        {
            return NGX_QUEUES_BASE_INVALID;
        }

    } else if (body->len) {

        /* whatever its Content-Type, so that no body goes unsigned */

        form.data = malloc(2 * body->len);
        if (form.data == NULL) {
            return NGX_QUEUES_BASE_UNCHECKED;
        }

        if (ngx_queues_base_twilio_form(body, &form) != NGX_OK) {
            free(form.data);
            return NGX_QUEUES_BASE_INVALID;
        }
    }

    sorted = *request;
    sorted.body = form;

    verdict = ngx_queues_base_scheme_compare(signer, &sorted);

    free(form.data);

    return verdict;
}
