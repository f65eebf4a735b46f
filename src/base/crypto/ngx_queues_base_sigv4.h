
/* AWS Signature Version 4: its parameters and the canonical request. */

#ifndef _NGX_QUEUES_BASE_SIGV4_H_INCLUDED_
#define _NGX_QUEUES_BASE_SIGV4_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_BASE_SIGV4_ALGORITHM   "AWS4-HMAC-SHA256"
#define NGX_QUEUES_BASE_SIGV4_SIZE        32
#define NGX_QUEUES_BASE_SIGV4_DATE_LEN    8
#define NGX_QUEUES_BASE_SIGV4_TIME_LEN    16
#define NGX_QUEUES_BASE_SIGV4_REGION_MAX  64


typedef struct {
    /* the request as it was received; header names are in lower case */
    ngx_str_t      method;
    ngx_str_t      path;
    ngx_str_t      query;
    ngx_keyval_t  *headers;
    ngx_uint_t     nheaders;

    /* results of parsing */
    ngx_keyval_t  *params;           /* of the query, decoded */
    ngx_uint_t     nparams;
    ngx_str_t      key_id;
    ngx_str_t      scope;            /* DATE/REGION/SERVICE/aws4_request */
    ngx_str_t      region;
    ngx_str_t      service;
    ngx_str_t      signed_headers;
    ngx_str_t      timestamp;
    int64_t        time;             /* the timestamp as Unix time */
    int64_t        expires;          /* seconds; 0: not given */
    u_char         signature[NGX_QUEUES_BASE_SIGV4_SIZE];
} ngx_queues_base_sigv4_t;


#pragma GCC visibility push(hidden)


/*
 * Parses the signature in the Authorization header or the query.  buf is
 * aligned, has parse_size() bytes and holds the decoded query afterwards.
 * NGX_DECLINED if there is no signature; NGX_ERROR sets *error to a constant
 * sentence.
 */
size_t ngx_queues_base_sigv4_parse_size(ngx_queues_base_sigv4_t *sig);
ngx_int_t ngx_queues_base_sigv4_parse(ngx_queues_base_sigv4_t *sig, void *buf,
    const char **error);

/*
 * Writes the canonical request up to the body hash, and returns the end.  Call
 * it once: it consumes sig->headers.
 */
size_t ngx_queues_base_sigv4_canonical_size(ngx_queues_base_sigv4_t *sig);
u_char *ngx_queues_base_sigv4_canonical(ngx_queues_base_sigv4_t *sig,
    u_char *p);

/*
 * Removes empty and dot segments from the path of a canonical request, in
 * place.  NGX_DECLINED if there are none, or if nginx may resolve the path
 * differently; the request is then unusable.
 */
ngx_int_t ngx_queues_base_sigv4_normalize(ngx_queues_base_sigv4_t *sig,
    ngx_str_t *canonical);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_SIGV4_H_INCLUDED_ */
