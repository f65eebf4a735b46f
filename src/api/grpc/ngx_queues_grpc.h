
/*
 * gRPC calls on nginx's HTTP/2.  A call is an ordinary API request whose JSON
 * response, or error in Google's JSON format, is converted as it is sent.
 */

#ifndef _NGX_QUEUES_GRPC_H_INCLUDED_
#define _NGX_QUEUES_GRPC_H_INCLUDED_


#include "ngx_queues_grpc_codec.h"
#include "../core/ngx_queues_api.h"


/* smaller buffers do not count against queues_worker_buffer_limit */
#define NGX_QUEUES_GRPC_SMALL       16384

/*
 * Bytes of a google.rpc.Status, before base64.  By default, clients fail a call
 * whose trailers exceed 8 KiB.
 */
#define NGX_QUEUES_GRPC_STATUS_MAX  5400


/* api->transport */

typedef struct {
    const ProtobufCMethodDescriptor  *method;
    ngx_queues_grpc_decoder_t         decoder;
    ngx_queues_api_start_pt           handler;
    ngx_http_event_handler_pt         upload;     /* nginx's body reader */
} ngx_queues_grpc_call_t;


/* one response of a stream */

typedef struct {
    ngx_queue_t                       queue;
    ngx_buf_t                         buf;        /* write to buf.last */
    void                             *data;       /* room for the caller */
    size_t                            counted;    /* in the worker's buffers */

    /* called if the stream closes before all of it is written; may be NULL */
    void                            (*unsent)(ngx_queues_api_t *api,
                                              void *data);
} ngx_queues_grpc_output_t;


/* a bidirectional stream; api->data starts with it */

typedef struct {
    ngx_queues_api_t                 *api;
    ngx_event_t                       event;      /* runs the call's handler */
    ngx_event_t                       tick;

    u_char                            prefix[NGX_QUEUES_GRPC_PREFIX];
    ngx_str_t                         frame;      /* allocated at the prefix */
    size_t                            received;   /* of the current frame */
    ngx_msec_t                        read_at;

    ngx_queue_t                       outputs;    /* not yet fully written */
    ngx_uint_t                        noutputs;
    ngx_uint_t                        exit_ticks;

    const char                       *expired;    /* the handler's reason */

    unsigned                          started:1;  /* a request was read */
    unsigned                          starved:1;  /* the client owes bytes */
} ngx_queues_grpc_stream_t;


#define ngx_queues_grpc_call(api)  ((ngx_queues_grpc_call_t *) (api)->transport)

#define ngx_queues_grpc_ended(api)                                            \
    ((api)->op->request == NULL || (api)->op->answered)


#pragma GCC visibility push(hidden)


ngx_uint_t ngx_queues_grpc_is_call(ngx_http_request_t *r);

/* The value of a request header; empty if it is missing. */
ngx_str_t ngx_queues_grpc_header(ngx_http_request_t *r, const char *name);

/* Sets up the decoder for the call's route. */
void ngx_queues_grpc_init_decoder(ngx_queues_api_t *api);

/* Responds to a result of the decoder other than NGX_OK. */
void ngx_queues_grpc_decode_error(ngx_queues_api_t *api, ngx_int_t rc);

/* Responds that queues_worker_buffer_limit is reached. */
void ngx_queues_grpc_busy(ngx_queues_api_t *api);

/*
 * Reads and decodes a unary request, then runs the call's handler.  Returns as
 * a content handler does.
 */
ngx_int_t ngx_queues_grpc_unary(ngx_queues_api_t *api);


/* The "respond" of a call, and the "headers" of a surface with gRPC. */
void ngx_queues_grpc_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *json);
ngx_int_t ngx_queues_grpc_nginx_error(ngx_http_request_t *r);

/* Room for a unary response message; NULL after an error response. */
u_char *ngx_queues_grpc_alloc(ngx_queues_api_t *api, size_t size);

/* Ends a call with OK, after the message from that room unless it is NULL. */
void ngx_queues_grpc_finish(ngx_queues_api_t *api, u_char *start, u_char *end);

/* Sends the response headers, once. */
ngx_int_t ngx_queues_grpc_send_header(ngx_http_request_t *r);


/*
 * Opens a stream and returns as a content handler does.  Until the call ends,
 * its handler runs after input, after output, and after each wake.
 */
ngx_int_t ngx_queues_grpc_stream_open(ngx_queues_api_t *api,
    ngx_queues_grpc_stream_t *stream);
void ngx_queues_grpc_stream_wake(ngx_queues_grpc_stream_t *stream);

/* Takes the request's events back, after ngx_queues_http_park(). */
void ngx_queues_grpc_stream_listen(ngx_http_request_t *r);

/* Why the stream must end with UNAVAILABLE, or NULL. */
const char *ngx_queues_grpc_stream_expired(ngx_queues_grpc_stream_t *stream);

/*
 * Frees the previous request and decodes the next one.  NGX_OK, NGX_AGAIN,
 * NGX_DONE after the client's half-close, or NGX_ERROR after an error response.
 */
ngx_int_t ngx_queues_grpc_stream_read(ngx_queues_grpc_stream_t *stream);

/*
 * Allocates a response of up to "size" bytes, with "extra" bytes of data; NULL
 * after an error response.  It must be sent unless the call ends first.
 */
ngx_queues_grpc_output_t *ngx_queues_grpc_stream_alloc(
    ngx_queues_grpc_stream_t *stream, size_t size, size_t extra);

/* The call may have ended afterwards. */
void ngx_queues_grpc_stream_send(ngx_queues_grpc_stream_t *stream,
    ngx_queues_grpc_output_t *output);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_GRPC_H_INCLUDED_ */
