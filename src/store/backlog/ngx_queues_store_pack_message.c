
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
