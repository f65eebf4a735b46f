
/*
 * The key files: queues_api_keys and queues_sqs_credentials.
 */

#ifndef _NGX_QUEUES_AUTH_KEYS_H_INCLUDED_
#define _NGX_QUEUES_AUTH_KEYS_H_INCLUDED_


#include "ngx_queues_auth.h"


typedef enum {
    NGX_QUEUES_AUTH_KEYS_API = 0,
    NGX_QUEUES_AUTH_KEYS_SQS
} ngx_queues_auth_keys_e;


typedef struct {
    ngx_str_t                     id;
    ngx_str_t                     secret;    /* SQS only */
    ngx_queues_auth_principal_t   principal;
    ngx_queues_base_keys_grant_t  grant;
} ngx_queues_auth_key_t;


/* a line of a file, for warnings */
typedef struct {
    ngx_log_t                    *log;
    const char                   *directive;
    ngx_str_t                    *file;
    ngx_uint_t                    line;
} ngx_queues_auth_place_t;


typedef struct ngx_queues_auth_keys_s  ngx_queues_auth_keys_t;


#pragma GCC visibility push(hidden)


/* Reads the file; NULL after an [emerg]. */
ngx_queues_auth_keys_t *ngx_queues_auth_keys_load(ngx_conf_t *cf,
    ngx_str_t *file, ngx_queues_auth_keys_e kind);

/* The key with this SHA-256 or access key id, or NULL. */
ngx_queues_auth_key_t *ngx_queues_auth_keys_find(ngx_queues_auth_keys_t *keys,
    ngx_str_t *id);

/* Warn about any line, including a comment, and about a parsed one. */
void ngx_queues_auth_lint_line(ngx_queues_auth_place_t *place, ngx_str_t *line);
void ngx_queues_auth_lint_key(ngx_queues_auth_place_t *place,
    ngx_queues_base_keys_line_t *key);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_AUTH_KEYS_H_INCLUDED_ */
