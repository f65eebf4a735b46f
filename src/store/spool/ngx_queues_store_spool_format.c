
#include "ngx_queues_store_spool_format.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>


#define NGX_QUEUES_SPOOL_MAGIC    "ngxqspl"
#define NGX_QUEUES_SPOOL_VERSION  1

#define ngx_queues_spool_field(codec, field, size)                            \
    (field) = ngx_queues_spool_number(codec, field, size)


typedef struct {
    u_char       magic[sizeof(NGX_QUEUES_SPOOL_MAGIC) - 1];
    u_char       version;
    u_char       key_id[4];
    u_char       salt[16];
    u_char       tag[NGX_QUEUES_BASE_SEAL_TAG_SIZE];
} ngx_queues_spool_header_t;


/* one description of a record measures, writes and reads it */
typedef struct {
    ngx_str_t    text;          /* without data, it measures */
    size_t       position;
    ngx_pool_t  *pool;          /* with this, it reads */
    ngx_int_t    rc;
} ngx_queues_spool_codec_t;


char *
ngx_queues_spool_name_print(u_char *p, const ngx_queues_spool_file_t *file)
{
    ngx_sprintf(p, "%016xL-%08xD-%08xD-%04xD%Z", file->sequence, file->random,
                file->size, file->messages);

    return (char *) p;
}


ngx_int_t
ngx_queues_spool_name_parse(const char *name, ngx_queues_spool_file_t *file)
{
    uint64_t    parts[4];
    ngx_uint_t  i;

    static const size_t  digits[] = { 16, 8, 8, 4 };

    for (i = 0; i < 4; name += digits[i++] + 1) {

        if (strspn(name, "0123456789abcdef") != digits[i]
            || name[digits[i]] != (i < 3 ? '-' : '\0'))
        {
            return NGX_DECLINED;
        }

        parts[i] = strtoull(name, NULL, 16);
    }

    file->sequence = parts[0];
    file->random = (uint32_t) parts[1];
    file->size = (uint32_t) parts[2];
    file->messages = (uint32_t) parts[3];

    return file->sequence > NGX_QUEUES_SPOOL_SEQUENCE_MAX ? NGX_DECLINED : NGX_OK;
}


int
ngx_queues_spool_compare(const void *one, const void *other)
{
    const ngx_queues_spool_file_t *a = one, *b = other;

    if (a->sequence != b->sequence) {
        return a->sequence < b->sequence ? -1 : 1;
    }

    return (a->random > b->random) - (a->random < b->random);
}


static void
ngx_queues_spool_require(ngx_queues_spool_codec_t *codec, ngx_uint_t condition)
{
    if (!condition && codec->rc == NGX_OK) {
        codec->rc = NGX_DECLINED;
    }
}


/* The next bytes; NULL while it measures, and after a failure. */

static u_char *
ngx_queues_spool_take(ngx_queues_spool_codec_t *codec, size_t size)
{
    size_t start = codec->position;

    ngx_queues_spool_require(codec, codec->text.data == NULL
                                    || size <= codec->text.len - start);
    if (codec->rc != NGX_OK) {
        return NULL;
    }

    codec->position += size;

    return codec->text.data ? codec->text.data + start : NULL;
}


/* Little-endian.  A record that is being read starts with zeros. */

static uint64_t
ngx_queues_spool_number(ngx_queues_spool_codec_t *codec, uint64_t n,
    size_t size)
{
    u_char  *p;
    size_t   i;

    p = ngx_queues_spool_take(codec, size);

    for (i = 0; p && i < size; i++) {
        if (codec->pool) {
            n |= (uint64_t) p[i] << (8 * i);

        } else {
            p[i] = (u_char) (n >> (8 * i));
        }
    }

    return n;
}


static void
ngx_queues_spool_string(ngx_queues_spool_codec_t *codec, ngx_str_t *string)
{
    u_char  *p;

    ngx_queues_spool_field(codec, string->len, 4);

    p = ngx_queues_spool_take(codec, string->len);
    if (p == NULL) {
        return;
    }

    if (codec->pool == NULL && string->len) {
        /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): it writes */
        ngx_memcpy(p, string->data, string->len);
    }

    string->data = p;
}


static void
ngx_queues_spool_describe_send(ngx_queues_spool_codec_t *codec,
    ngx_queues_store_sending_t *send, ngx_queues_store_send_t *message)
{
    ngx_uint_t  i;

    ngx_queues_spool_string(codec, &send->ref);
    ngx_queues_spool_string(codec, &send->archive);
    ngx_queues_spool_field(codec, send->fifo, 1);
    ngx_queues_spool_field(codec, send->needs_fair, 1);

    ngx_queues_spool_field(codec, message->delay.kind, 1);
    ngx_queues_spool_field(codec, message->delay.value, 7);
    ngx_queues_spool_field(codec, message->length, 4);
    ngx_queues_spool_string(codec, &message->body);
    ngx_queues_spool_string(codec, &message->attributes);
    ngx_queues_spool_string(codec, &message->id);
    ngx_queues_spool_string(codec, &message->token);
    ngx_queues_spool_string(codec, &message->group);

    for (i = 0; send->fifo && i < sizeof(message->hash); i++) {
        ngx_queues_spool_field(codec, message->hash[i], 1);
    }

    ngx_queues_spool_require(codec, send->ref.len > 1
                                    && message->delay.kind
                                       <= NGX_QUEUES_DELAY_DUE_TIME);
}


static void
ngx_queues_spool_describe_push(ngx_queues_spool_codec_t *codec,
    ngx_queues_store_log_push_t *push)
{
    ngx_uint_t                    i;
    ngx_queues_store_log_item_t  *item;

    ngx_queues_spool_require(codec,
                             push->nitems <= NGX_QUEUES_STORE_LOG_PUSHES);

    if (codec->pool && codec->rc == NGX_OK) {
        push->items = ngx_pcalloc(codec->pool, push->nitems * sizeof(*item));
        if (push->items == NULL) {
            codec->rc = NGX_ERROR;
            return;
        }
    }

    ngx_queues_spool_string(codec, &push->producer);

    for (i = 0; i < push->nitems && codec->rc == NGX_OK; i++) {
        item = &push->items[i];

        ngx_queues_spool_string(codec, &item->queue);
        ngx_queues_spool_string(codec, &item->lane);
        ngx_queues_spool_string(codec, &item->id);
        ngx_queues_spool_string(codec, &item->trace);
        ngx_queues_spool_string(codec, &item->payload);
        ngx_queues_spool_field(codec, item->sealed, 1);

        ngx_queues_spool_require(codec, item->sealed <= 1);
    }
}


static void
ngx_queues_spool_describe(ngx_queues_spool_codec_t *codec,
    ngx_queues_spool_record_t *record)
{
    ngx_queues_spool_field(codec, record->ticket.worker, 8);
    ngx_queues_spool_field(codec, record->ticket.slot, 6);
    ngx_queues_spool_field(codec, record->ticket.serial, 6);
    ngx_queues_spool_field(codec, record->arrived, 6);
    ngx_queues_spool_string(codec, &record->send.root);
    ngx_queues_spool_field(codec, record->push.nitems, 2);

    if (record->push.nitems) {
        ngx_queues_spool_describe_push(codec, &record->push);

    } else {
        ngx_queues_spool_describe_send(codec, &record->send, &record->message);
    }
}


ngx_int_t
ngx_queues_spool_encode(ngx_pool_t *pool, ngx_queues_spool_record_t *record,
    ngx_str_t *text)
{
    ngx_queues_spool_codec_t  codec = { .rc = NGX_OK };

    ngx_queues_spool_describe(&codec, record);

    text->len = codec.position;
    text->data = ngx_pnalloc(pool, text->len);

    if (text->data == NULL) {
        return NGX_ERROR;
    }

    codec.text = *text;
    codec.position = 0;

    ngx_queues_spool_describe(&codec, record);

    return codec.rc == NGX_OK ? NGX_OK : NGX_ERROR;
}


/* The key depends on the header, whose salt is random, so the nonce is 0. */

static ngx_int_t
ngx_queues_spool_crypt(ngx_queues_base_seal_key_t *key,
    ngx_queues_spool_header_t *header, ngx_str_t *from, u_char *to,
    ngx_uint_t encrypt)
{
    u_char     nonce[NGX_QUEUES_BASE_SEAL_NONCE_SIZE] = { 0 };
    ngx_str_t  context = ngx_string("spool");
    ngx_str_t  salt = { offsetof(ngx_queues_spool_header_t, tag),
                        (u_char *) header };

    return ngx_queues_base_seal_salted(key, &salt, &context, nonce, from, to,
                                       header->tag, encrypt);
}


/* The start of the tag of an empty record under a header of zeros. */

static ngx_int_t
ngx_queues_spool_key_id(ngx_queues_base_seal_key_t *key, u_char *id)
{
    ngx_str_t                  empty = ngx_string("");
    ngx_queues_spool_header_t  header = { .version = 0 };

    if (ngx_queues_spool_crypt(key, &header, &empty, id, 1) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_memcpy(id, header.tag, sizeof(header.key_id));

    return NGX_OK;
}


ngx_int_t
ngx_queues_spool_encrypt(ngx_queues_base_seal_key_t *key, ngx_str_t *text,
    u_char *content)
{
    ngx_queues_spool_header_t *header = (ngx_queues_spool_header_t *) content;

    ngx_memcpy(header->magic, NGX_QUEUES_SPOOL_MAGIC, sizeof(header->magic));
    header->version = NGX_QUEUES_SPOOL_VERSION;

    if (ngx_queues_spool_key_id(key, header->key_id) != NGX_OK
        || RAND_bytes(header->salt, sizeof(header->salt)) != 1)
    {
        return NGX_ERROR;
    }

    return ngx_queues_spool_crypt(key, header, text,
                                  content + NGX_QUEUES_SPOOL_HEADER, 1);
}


static ngx_int_t
ngx_queues_spool_decrypt(ngx_queues_base_seal_key_t **keys, ngx_uint_t nkeys,
    u_char *content, ngx_str_t *text, const char **reason)
{
    ngx_queues_spool_header_t *header = (ngx_queues_spool_header_t *) content;

    u_char      id[sizeof(header->key_id)];
    ngx_str_t   encrypted = { text->len, content + NGX_QUEUES_SPOOL_HEADER };
    ngx_uint_t  i, has_key;

    if (ngx_memcmp(header->magic, NGX_QUEUES_SPOOL_MAGIC, sizeof(header->magic))
        != 0)
    {
        return NGX_DECLINED;
    }

    if (header->version != NGX_QUEUES_SPOOL_VERSION) {
        *reason = "its format version is unknown; use the release that wrote it";
        return NGX_DECLINED;
    }

    has_key = 0;

    for (i = 0; i < nkeys; i++) {
        if (ngx_queues_spool_key_id(keys[i], id) != NGX_OK) {
            return NGX_ERROR;
        }

        if (CRYPTO_memcmp(id, header->key_id, sizeof(id)) != 0) {
            continue;
        }

        has_key = 1;

        if (ngx_queues_spool_crypt(keys[i], header, &encrypted, text->data, 0)
            == NGX_OK)
        {
            return NGX_OK;
        }
    }

    if (!has_key) {
        *reason = "its secret is missing from \"queues_secret_file\"";
    }

    return NGX_DECLINED;
}


ngx_int_t
ngx_queues_spool_decode(ngx_pool_t *pool, ngx_queues_base_seal_key_t **keys,
    ngx_uint_t nkeys, ngx_str_t *content, ngx_queues_spool_record_t *record,
    const char **reason)
{
    ngx_queues_spool_codec_t  codec = { .pool = pool };

    *reason = "the file is damaged";

    if (content->len <= NGX_QUEUES_SPOOL_HEADER) {
        return NGX_DECLINED;
    }

    codec.text.len = content->len - NGX_QUEUES_SPOOL_HEADER;
    codec.text.data = ngx_pnalloc(pool, codec.text.len);

    if (codec.text.data == NULL) {
        return NGX_ERROR;
    }

    codec.rc = ngx_queues_spool_decrypt(keys, nkeys, content->data, &codec.text,
                                        reason);

    ngx_memzero(record, sizeof(ngx_queues_spool_record_t));

    ngx_queues_spool_describe(&codec, record);
    ngx_queues_spool_require(&codec, codec.position == codec.text.len);

    return codec.rc;
}
