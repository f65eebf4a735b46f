
/*
 * Numbers as big-endian bytes.
 */

#ifndef _NGX_QUEUES_BASE_BYTES_H_INCLUDED_
#define _NGX_QUEUES_BASE_BYTES_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/*
 * Writes the low size bytes (1 to 8) of a number and returns the end.
 */
static ngx_inline u_char *
ngx_queues_base_bytes_write(u_char *p, uint64_t n, size_t size)
{
    uint32_t  words[2];

    words[0] = htonl((uint32_t) (n >> 32));
    words[1] = htonl((uint32_t) n);

    return ngx_cpymem(p, (u_char *) words + 8 - size, size);
}


/*
 * Reads a number of size bytes (1 to 8).
 */
static ngx_inline uint64_t
ngx_queues_base_bytes_read(u_char *p, size_t size)
{
    uint32_t  words[2] = { 0, 0 };

    ngx_memcpy((u_char *) words + 8 - size, p, size);

    return (uint64_t) ntohl(words[0]) << 32 | ntohl(words[1]);
}


#endif /* _NGX_QUEUES_BASE_BYTES_H_INCLUDED_ */
