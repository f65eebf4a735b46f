
/* queues_enqueue: a location that stores each request as a message. */

#ifndef _NGX_QUEUES_API_ENQUEUE_H_INCLUDED_
#define _NGX_QUEUES_API_ENQUEUE_H_INCLUDED_


#include "ngx_queues_api_declared.h"
#include "ngx_queues_api_messages.h"
#include "../../base/message/ngx_queues_base_request.h"


typedef struct {
    ngx_str_t                   name;
    ngx_http_complex_value_t   *value;
} ngx_queues_api_variable_t;


typedef struct ngx_queues_api_enqueue_s  ngx_queues_api_enqueue_t;

struct ngx_queues_api_enqueue_s {
    ngx_queues_api_enqueue_t   *next;
    ngx_queues_conf_loc_t      *qlcf;

    ngx_queues_api_address_t    address;
    ngx_queues_api_declared_t  *declared;       /* NULL: created by the API */

    ngx_array_t                 headers;        /* ngx_str_t, in lowercase */
    ngx_http_complex_value_t   *group;
    ngx_http_complex_value_t   *deduplication;
    ngx_queues_api_variable_t   attributes[NGX_QUEUES_API_ATTRIBUTES_MAX];
    ngx_uint_t                  nattributes;
};


#pragma GCC visibility push(hidden)


char *ngx_queues_api_enqueue_parse(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);
ngx_int_t ngx_queues_api_enqueue_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/* NGX_DONE after an error response; NGX_ERROR when out of memory. */
ngx_int_t ngx_queues_api_enqueue_message(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_queues_store_send_t *message);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_ENQUEUE_H_INCLUDED_ */
