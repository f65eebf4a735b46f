
/* Queues that nginx.conf declares with queues_queue. */

#ifndef _NGX_QUEUES_API_DECLARED_H_INCLUDED_
#define _NGX_QUEUES_API_DECLARED_H_INCLUDED_


#include "../queues/ngx_queues_api_messages.h"
#include "../core/ngx_queues_api_problems.h"
#include "../queues/ngx_queues_api_subscriptions.h"


#define NGX_QUEUES_API_ATTRIBUTE_FLAGS                                        \
    (NGX_QUEUES_PARAM_REPEATABLE|NGX_QUEUES_PARAM_PAIR|NGX_QUEUES_PARAM_SPACES)


/* "attribute=" of queues_enqueue and queues_schedule */
typedef struct {
    ngx_str_t                   name;
    ngx_str_t                   text;
    ngx_http_complex_value_t   *value;          /* only in queues_enqueue */
} ngx_queues_api_attribute_param_t;


/* a queue in a directive; the strings are those of ngx_queues_api_t */
typedef struct {
    ngx_str_t                      path;        /* "org/project/queue" */
    ngx_str_t                      names[NGX_QUEUES_HTTP_NAMES];
    ngx_str_t                      root;
    ngx_str_t                      ref;
} ngx_queues_api_address_t;


typedef struct ngx_queues_api_declared_s  ngx_queues_api_declared_t;

/* an omitted number is -1 */
struct ngx_queues_api_declared_s {
    ngx_queues_api_declared_t     *next;
    ngx_queues_conf_main_t        *qmcf;

    ngx_queues_api_address_t       address;
    ngx_flag_t                     fifo;
    ngx_queues_store_settings_t    settings;
    ngx_str_t                      dead_letter_name;
    ngx_queues_api_declared_t     *dead_letter;
    ngx_str_t                      push;        /* empty: no subscription */
    ngx_queues_store_target_t      target;
    ngx_flag_t                     unwrap;      /* of that target */
    ngx_flag_t                     gets_copies; /* a "copy=" names it */

    /* only a "dead_letter=" names it, so an existing queue is left as it is */
    ngx_flag_t                     is_implied;
    int64_t                        initial_retention;

    /* a worker's progress with the stored queue of this UUID */
    u_char                         uuid[NGX_QUEUES_BASE_UUID_LEN];
    const char                    *problem;     /* the last one logged */
    ngx_queues_store_code_e        last_code;   /* of the last attempt */
    ngx_msec_t                     last_since;  /* when it first had that code */
    uint64_t                       removed;     /* a bit for each parameter
                                                   that still applies */
    unsigned                       is_recorded:1;
    unsigned                       busy:1;
    unsigned                       queue_applied:1;
    unsigned                       push_applied:1;
    unsigned                       retry_warned:1;
};


#pragma GCC visibility push(hidden)


/* Parses that argument of the current directive. */
char *ngx_queues_api_address(ngx_conf_t *cf, ngx_uint_t argument,
    ngx_queues_api_address_t *address);

/* Appends NAME:VALUE to the n attributes.  Returns NULL, or the fix. */
const char *ngx_queues_api_attribute_param(ngx_str_t *pair,
    ngx_queues_api_attribute_param_t *attributes, ngx_uint_t *n);

/* Reads printable ASCII of at most "max" characters into an ngx_str_t. */
ngx_queues_param_reader_t  ngx_queues_api_param_printable;

/* Convert the value of "retry=" or of a rate limit to its stored form. */
ngx_queues_param_reader_t  ngx_queues_api_declare_retry;
ngx_queues_param_reader_t  ngx_queues_api_declare_rate;

/* Adds the stored fields for which queues_queue has no parameter. */
ngx_int_t ngx_queues_api_declared_merge_policies(ngx_pool_t *pool,
    ngx_queues_store_target_t *target, ngx_queues_store_target_t *stored);

/* Warns if messages expire before their last retry. */
void ngx_queues_api_declared_check_retry(ngx_conf_t *cf,
    ngx_queues_api_declared_t *declared);

char *ngx_queues_api_declare(ngx_conf_t *cf, ngx_command_t *cmd, void *conf);
ngx_int_t ngx_queues_api_declared_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/* NULL unless the queue has its own directive. */
ngx_queues_api_declared_t *ngx_queues_api_declared_find(
    ngx_queues_conf_main_t *qmcf, ngx_str_t *root, ngx_str_t *name);

ngx_queues_api_queue_members_t  ngx_queues_api_declared_write;
ngx_queues_api_is_archive_t     ngx_queues_api_declared_is_archive;

/* The retention of a new queue without "retention=", and all of its settings. */
int64_t ngx_queues_api_declared_default_retention(
    ngx_queues_api_declared_t *declared);
ngx_queues_store_settings_t ngx_queues_api_declared_initial(
    ngx_queues_api_declared_t *declared);

void ngx_queues_api_declared_start(ngx_cycle_t *cycle,
    ngx_queues_conf_main_t *qmcf);

/* Starts to create or update the queue, unless that is in progress. */
void ngx_queues_api_declared_sync(ngx_queues_api_declared_t *declared);

/* Records an applied declaration, and reports its removed parameters. */
void ngx_queues_api_declared_check_removed(ngx_queues_api_declared_t *declared);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_DECLARED_H_INCLUDED_ */
