
/* queues_enqueue: a location that stores each request as a message. */

#ifndef _NGX_QUEUES_API_ENQUEUE_H_INCLUDED_
#define _NGX_QUEUES_API_ENQUEUE_H_INCLUDED_


#include "../declared/ngx_queues_api_declared.h"
#include "../queues/ngx_queues_api_messages.h"
#include "../verify/ngx_queues_api_verify.h"
#include "../../base/message/ngx_queues_base_request.h"
#include "../../store/spool/ngx_queues_store_spool.h"


typedef struct {
    ngx_str_t                   name;           /* in lowercase */
    ngx_str_t                   spelling;
    ngx_http_complex_value_t   *value;
} ngx_queues_api_set_header_t;


typedef struct ngx_queues_api_enqueue_s     ngx_queues_api_enqueue_t;
typedef struct ngx_queues_api_reply_conf_s  ngx_queues_api_reply_conf_t;
typedef struct ngx_queues_api_waiter_s      ngx_queues_api_waiter_t;

struct ngx_queues_api_enqueue_s {
    ngx_queues_api_enqueue_t   *next;
    ngx_queues_conf_loc_t      *qlcf;

    ngx_queues_api_address_t    address;
    ngx_queues_api_declared_t  *declared;       /* NULL: created by the API */
    ngx_queues_spool_folder_t  *spool;          /* or NULL */
    ngx_flag_t                  fifo;
    ngx_flag_t                  learns_kind;    /* fifo is only a guess */

    ngx_queues_api_verifier_t   verifier;

    ngx_str_t                   copy;           /* the archive's name */
    ngx_queues_api_declared_t  *archive;

    /* a worker's last line about a copy: its time, and its cause's checksum */
    time_t                      copy_logged_at;
    uint32_t                    copy_logged;

    ngx_array_t                 headers;        /* ngx_str_t, in lowercase */
    ngx_array_t                 set_headers;    /* ..._set_header_t */
    ngx_str_t                   hidden;         /* a header that is never kept,
                                                   in lowercase */
    ngx_flag_t                  request;        /* keeps the whole request */
    ngx_http_complex_value_t   *delay;
    ngx_http_complex_value_t   *group;
    ngx_http_complex_value_t   *deduplication;
    ngx_queues_api_attribute_param_t  attributes[NGX_QUEUES_API_ATTRIBUTES_MAX];
    ngx_uint_t                  nattributes;

    /* the response to a stored request */
    ngx_uint_t                  status;
    ngx_flag_t                  reports_error;  /* that there is no reply */
    ngx_str_t                   type;
    ngx_http_complex_value_t   *body;           /* NULL: the message's id */
    ngx_queues_api_reply_conf_t  *reply;        /* NULL: no "reply=" */
    ngx_flag_t                  cookie_logged;  /* by this worker */
};


/* a request's api->data */
typedef struct {
    ngx_queues_api_enqueue_t   *conf;
    ngx_queues_store_send_t     message;
    ngx_queues_store_send_t    *other;          /* for the other kind of queue */
    ngx_queues_api_waiter_t    *waiter;         /* NULL: it gets no reply */
    unsigned                    fifo:1;         /* the message's kind */
    unsigned                    switched:1;
    unsigned                    detached:1;     /* outlives a mirrored request */
} ngx_queues_api_enqueuing_t;


#pragma GCC visibility push(hidden)


char *ngx_queues_api_enqueue_parse(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);
ngx_int_t ngx_queues_api_enqueue_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/* Why a location does not fit its queue, or NULL.  detached: no client. */
const char *ngx_queues_api_enqueue_mismatch(ngx_queues_api_enqueue_t *conf,
    ngx_queues_store_send_t *message, ngx_uint_t detached,
    ngx_queues_store_code_e code);

/* Builds the request's message.  Anything but NGX_OK follows a response. */
ngx_int_t ngx_queues_api_enqueue_prepare(ngx_queues_api_t *api);

/*
 * Adapts the message after Redis has named the other kind of queue.
 * NGX_DECLINED if that is an error, and NGX_DONE after a response.
 */
ngx_int_t ngx_queues_api_enqueue_switch_kind(ngx_queues_api_t *api);

/* Responds with 400 because of the "group" or "deduplication" id. */
void ngx_queues_api_enqueue_invalid_id(ngx_queues_api_t *api, const char *name);

/*
 * Fills a zeroed message, whose body may be that of an earlier call.  NGX_DONE
 * after an error response; NGX_ERROR when out of memory.
 */
ngx_int_t ngx_queues_api_enqueue_message(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_uint_t fifo,
    ngx_queues_store_send_t *message);

/*
 * Writes the attributes of "request" that precede the headers, and initializes
 * "names" with those of "headers" to keep.  Returns like the function above.
 */
ngx_int_t ngx_queues_api_enqueue_request(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_list_t *headers, ngx_array_t *names,
    ngx_queues_json_t *out);

/* Creates api->data.  NULL after an error response. */
ngx_queues_api_enqueuing_t *ngx_queues_api_enqueue_context(
    ngx_queues_api_t *api);

/* Stores the message.  Responds to a failure, or else calls "stored". */
void ngx_queues_api_enqueue_store(ngx_queues_api_t *api,
    ngx_queues_api_reply_pt stored);

/* The op->lost of a mirrored request: lets its message outlive it. */
void ngx_queues_api_enqueue_detach(ngx_queues_http_op_t *op);

/* Logs that a mirrored request was not stored. */
void ngx_queues_api_enqueue_lost(ngx_queues_api_t *api, const char *reason);

/* Sets $queues_message_id.  NGX_ERROR when out of memory. */
ngx_int_t ngx_queues_api_enqueue_note(ngx_queues_api_t *api,
    ngx_queues_store_sent_t *sent);

/* Sends the location's response.  sent is NULL for a spooled request. */
void ngx_queues_api_enqueue_accept(ngx_queues_api_t *api,
    ngx_queues_store_sent_t *sent);

/* Responds with the message's id instead of the location's body. */
void ngx_queues_api_enqueue_identify(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_store_sent_t *sent);

/* An api->respond that passes an error to its fallback location, if any. */
void ngx_queues_api_enqueue_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *json);

/* Responds with 503 after an operator's mistake was logged. */
void ngx_queues_api_enqueue_not_ready(ngx_queues_api_t *api);

/* Resolves "copy=".  NGX_ERROR after an [emerg]. */
ngx_int_t ngx_queues_api_enqueue_copy_link(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf, ngx_queues_api_enqueue_t *enqueue);

/* Counts and logs what became of a stored request's copy. */
void ngx_queues_api_enqueue_copied(ngx_queues_api_enqueue_t *conf,
    ngx_queues_store_send_reply_t *reply);


/* queues_spool */

extern const ngx_queues_spool_hooks_t  ngx_queues_api_enqueue_spool_hooks;

/* Sets the location's folder, or warns that it gets none. */
ngx_int_t ngx_queues_api_enqueue_spool_link(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue);

/* Whether the queue's declared or default settings allow the message. */
ngx_uint_t ngx_queues_api_enqueue_fits(ngx_queues_api_enqueue_t *conf,
    ngx_queues_store_send_t *message);


/* "set_header=" of queues_enqueue. */

ngx_queues_param_reader_t  ngx_queues_api_set_header_parse;

/* Rejects the location's "proxy_set_header", which would not be applied. */
ngx_int_t ngx_queues_api_set_header_check(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue);

/* What replaces or removes the header with this name, or NULL. */
ngx_queues_api_set_header_t *ngx_queues_api_set_header_replaces(
    ngx_queues_api_enqueue_t *conf, ngx_str_t *name);

/*
 * Lists the request's headers as the application must get them.  NGX_DECLINED
 * if the value for the header "invalid" is not allowed.
 */
ngx_int_t ngx_queues_api_set_headers(ngx_http_request_t *r,
    ngx_queues_api_enqueue_t *conf, ngx_list_t **headers, ngx_str_t **invalid);

/*
 * Prepares these headers for a fallback location, in whose precontent phase a
 * handler applies them.  NGX_ERROR: the request must not go there.
 */
ngx_int_t ngx_queues_api_fallback_headers_record(ngx_http_request_t *r);

/* Installs that handler. */
ngx_int_t ngx_queues_api_fallback_headers_init(ngx_conf_t *cf);


/* "verify=" of queues_enqueue. */

/* Resolves it for each location.  NGX_ERROR after an [emerg]. */
ngx_int_t ngx_queues_api_enqueue_link_signatures(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/*
 * Rejects a message that has a token, and adds the proof for "verify=".
 * Returns like ngx_queues_api_enqueue_message().
 */
ngx_int_t ngx_queues_api_enqueue_add_proof(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_queues_store_send_t *message);


/* _address.c */

/* Sets the route, the project, the queue and the verifier. */
void ngx_queues_api_enqueue_address(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf);

ngx_int_t ngx_queues_api_enqueue_find(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_ENQUEUE_H_INCLUDED_ */
