
/* What packing needs to know about a message. */

#include "ngx_queues_store_pack.h"

#include <ngx_sha1.h>


/* seconds; a message that is due later would keep its folder for too long */
#define NGX_QUEUES_STORE_FILE_DELAY_MAX  1209600


/* Returns where the value after this start of a member begins, or NULL. */

static u_char *
ngx_queues_pack_find(const ngx_str_t *attributes, char *member)
{
    u_char  *p, *last;

    p = attributes->data;
    last = p + attributes->len;

    do {
        p = ngx_strnstr(p + 1, member, last - p - 1);
    } while (p && p[-1] == '\\');

    return p ? p + ngx_strlen(member) : NULL;
}


uint64_t
ngx_queues_pack_group(const ngx_str_t *attributes)
{
    u_char      *p, *last, *end, digest[20];
    uint64_t     number;
    ngx_uint_t   i;
    ngx_sha1_t   sha1;

    if (attributes->len == 0) {
        return 0;
    }

    p = ngx_queues_pack_find(attributes, "\"ezgh.groupId\":\"");

    if (p == NULL) {
        p = ngx_queues_pack_find(attributes, "\"ezgh.priority\":\"");

        /* see redis/groups/groups.lua */
        return p ? ((uint64_t) 1 << 48) + (*p - '0') : 0;
    }

    last = attributes->data + attributes->len;
    end = ngx_strlchr(p, last, '"');

    ngx_sha1_init(&sha1);
    ngx_sha1_update(&sha1, p, (end ? end : last) - p);
    ngx_sha1_final(digest, &sha1);

    for (number = 0, i = 0; i < 6; i++) {
        number = number << 8 | digest[i];
    }

    return ngx_max(number, 1);
}


ngx_uint_t
ngx_queues_pack_is_distant(const ngx_queues_store_delay_t *delay)
{
    int64_t  seconds;

    if (delay->kind == NGX_QUEUES_DELAY_DEFAULT) {
        return 0;
    }

    seconds = (delay->kind == NGX_QUEUES_DELAY_DUE_TIME)
              ? delay->value / 1000 - ngx_time() : delay->value;

    return seconds > NGX_QUEUES_STORE_FILE_DELAY_MAX;
}


ngx_int_t
ngx_queues_pack_keep(ngx_pool_t *pool, ngx_queues_store_sending_t *send)
{
    ngx_uint_t                i;
    ngx_queues_store_send_t  *m;

    m = ngx_palloc(pool, send->n * sizeof(*m));

    if (m == NULL
        || ngx_queues_text_keep(pool, &send->root) != NGX_OK
        || ngx_queues_text_keep(pool, &send->ref) != NGX_OK
        || ngx_queues_text_keep(pool, &send->slot) != NGX_OK
        || ngx_queues_text_keep(pool, &send->ticket.text) != NGX_OK
        || ngx_queues_text_keep(pool, &send->archive) != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_memcpy(m, send->messages, send->n * sizeof(*m));
    send->messages = m;

    for (i = 0; i < send->n; i++, m++) {

        if (ngx_queues_text_keep(pool, &m->body) != NGX_OK
            || ngx_queues_text_keep(pool, &m->attributes) != NGX_OK
            || ngx_queues_text_keep(pool, &m->id) != NGX_OK
            || ngx_queues_text_keep(pool, &m->token) != NGX_OK
            || ngx_queues_text_keep(pool, &m->job_key) != NGX_OK
            || ngx_queues_text_keep(pool, &m->replaces) != NGX_OK
            || ngx_queues_text_keep(pool, &m->group) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


void
ngx_queues_pack_fail_send(ngx_queues_store_sending_t *send)
{
    ngx_queues_store_result_t  result = {
        .code = NGX_QUEUES_STORE_UNAVAILABLE,
        .reason = "the message could not be packed",
        .transient = 1,
        .no_effect = 1,
        .root = &send->root
    };

    send->done(send->data, &result);
}
