
/*
 * Stands in for nginx's header, so that queuectl can share the module's JSON
 * scanner and still build without nginx.
 */


#ifndef QUEUECTL_NGX_CONFIG_H_INCLUDED_
#define QUEUECTL_NGX_CONFIG_H_INCLUDED_


#include <stdint.h>
#include <string.h>
#include <sys/types.h>


#define ngx_inline  inline


typedef intptr_t   ngx_int_t;
typedef uintptr_t  ngx_uint_t;


#endif /* QUEUECTL_NGX_CONFIG_H_INCLUDED_ */
