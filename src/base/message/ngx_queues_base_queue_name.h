
/* Queue names, as the Queues API and the SQS API accept them. */

#ifndef _NGX_QUEUES_BASE_QUEUE_NAME_H_INCLUDED_
#define _NGX_QUEUES_BASE_QUEUE_NAME_H_INCLUDED_


#include "../url/ngx_queues_base_path.h"


#define NGX_QUEUES_BASE_QUEUE_NAME_MAX  80


/* NGX_OK for [A-Za-z0-9_-]+ and an optional ".fifo", 80 characters in all. */

static ngx_inline ngx_int_t
ngx_queues_base_queue_name_check(ngx_str_t *name, ngx_uint_t *fifo_suffix)
{
    size_t     suffix;
    ngx_str_t  stem;

    suffix = sizeof(".fifo") - 1;

    if (name->len < suffix
        || ngx_memcmp(name->data + name->len - suffix, ".fifo", suffix) != 0)
    {
        suffix = 0;
    }

    *fifo_suffix = (suffix != 0);

    stem.data = name->data;
    stem.len = name->len - suffix;

    return ngx_queues_base_name_check(&stem,
                                      NGX_QUEUES_BASE_QUEUE_NAME_MAX - suffix);
}


#endif /* _NGX_QUEUES_BASE_QUEUE_NAME_H_INCLUDED_ */
