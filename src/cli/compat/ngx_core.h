
/* The part of nginx's header that the JSON scanner uses; see ngx_config.h. */


#ifndef QUEUECTL_NGX_CORE_H_INCLUDED_
#define QUEUECTL_NGX_CORE_H_INCLUDED_


#include "ngx_config.h"


#define NGX_OK       0
#define NGX_ERROR    (-1)
#define NGX_DONE     (-4)

#define ngx_memcmp   memcmp
#define ngx_memcpy   memcpy
#define ngx_memmove  memmove

#define ngx_cpymem(dst, src, n)  ((u_char *) memcpy(dst, src, n) + (n))


typedef struct {
    size_t   len;
    u_char  *data;
} ngx_str_t;


#endif /* QUEUECTL_NGX_CORE_H_INCLUDED_ */
