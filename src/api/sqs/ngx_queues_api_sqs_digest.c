
/*
 * Values that are computed from a message and never stored.  nginx's own MD5
 * also works when OpenSSL is in FIPS mode.
 */

#include "ngx_queues_api_sqs_message.h"
#include "../../base/text/ngx_queues_base_bytes.h"

#include <ngx_md5.h>
#include <openssl/evp.h>


#define NGX_QUEUES_SQS_MD5_SIZE  16


static void
ngx_queues_sqs_put_digest(ngx_queues_sqs_out_t *out, const char *name,
    ngx_md5_t *md5)
{
    u_char  digest[NGX_QUEUES_SQS_MD5_SIZE], hex[2 * NGX_QUEUES_SQS_MD5_SIZE];

    ngx_md5_final(digest, md5);

    ngx_queues_sqs_put_verbatim(out, name, hex,
                                ngx_hex_dump(hex, digest, sizeof(digest)));
}


void
ngx_queues_sqs_put_md5(ngx_queues_sqs_out_t *out, const char *name,
    ngx_str_t *text)
{
    ngx_md5_t  md5;

    ngx_md5_init(&md5);
    ngx_md5_update(&md5, text->data, text->len);

    ngx_queues_sqs_put_digest(out, name, &md5);
}


static void
ngx_queues_sqs_md5_field(ngx_md5_t *md5, ngx_str_t *field)
{
    u_char  length[4];

    (void) ngx_queues_base_bytes_write(length, field->len, sizeof(length));

    ngx_md5_update(md5, length, sizeof(length));
    ngx_md5_update(md5, field->data, field->len);
}


static int ngx_libc_cdecl
ngx_queues_sqs_compare_names(const void *one, const void *two)
{
    const ngx_queues_sqs_attribute_t *a = one;
    const ngx_queues_sqs_attribute_t *b = two;

    return (int) ngx_memn2cmp(a->name.data, b->name.data, a->name.len,
                              b->name.len);
}


void
ngx_queues_sqs_put_attributes_md5(ngx_queues_sqs_out_t *out, const char *name,
    ngx_queues_sqs_attributes_t *attributes)
{
    u_char                       transport;
    ngx_md5_t                    md5;
    ngx_str_t                    value;
    ngx_uint_t                   i;
    ngx_queues_sqs_attribute_t  *item;

    if (attributes->count == 0) {
        return;
    }

    ngx_qsort(attributes->items, attributes->count, sizeof(*item),
              ngx_queues_sqs_compare_names);

    ngx_md5_init(&md5);

    for (i = 0; i < attributes->count; i++) {
        item = &attributes->items[i];
        value = item->value;
        transport = 1;

        if (ngx_queues_sqs_is_binary(item)) {
            transport = 2;

            /* the unused end of the response serves as a work buffer */

            value.data = ngx_queues_json_reserve(&out->json, value.len);

            if (value.data == NULL
                || ngx_decode_base64(&value, &item->value) != NGX_OK)
            {
                return;
            }
        }

        ngx_queues_sqs_md5_field(&md5, &item->name);
        ngx_queues_sqs_md5_field(&md5, &item->type);
        ngx_md5_update(&md5, &transport, 1);
        ngx_queues_sqs_md5_field(&md5, &value);
    }

    ngx_queues_sqs_put_digest(out, name, &md5);
}


void
ngx_queues_sqs_sha256(ngx_queues_sqs_t *sqs, ngx_str_t *text, u_char *hash)
{
    if (!EVP_Digest(text->data, text->len, hash, NULL, EVP_sha256(), NULL)) {
        sqs->out.json.failed = 1;
    }
}


/* a message's id rises across the queue, unlike its number in its group */

u_char *
ngx_queues_sqs_sequence_number(u_char *p, ngx_queues_base_spot_t *spot)
{
    return ngx_sprintf(p, "%uL%010uL", spot->major, spot->minor);
}
