
/*
 * The routes of the APIs.  Each file of routes exports one constant table, and
 * a constant record, the API's surface, lists those of one API; the router
 * finds the route, checks the credential, reads the body and calls the route's
 * start, which makes one store call and answers in its done.
 */

#ifndef _NGX_QUEUES_API_H_INCLUDED_
#define _NGX_QUEUES_API_H_INCLUDED_


#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/json/ngx_queues_base_writer.h"
#include "../../base/url/ngx_queues_base_path.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../base/message/ngx_queues_base_id.h"
#include "../../conf/ngx_queues_conf.h"
#include "../../stat/ngx_queues_stat_traffic.h"
#include "../../auth/ngx_queues_auth.h"
#include "../../store/push/ngx_queues_store_push.h"
#include "../../http/ngx_queues_http.h"


/* the errors of the APIs; each surface has a table of what they are to it */
typedef enum {
    NGX_QUEUES_API_INVALID_JSON = 0,
    NGX_QUEUES_API_INVALID_ARGUMENT,
    NGX_QUEUES_API_UNAUTHENTICATED,
    NGX_QUEUES_API_PERMISSION_DENIED,
    NGX_QUEUES_API_QUEUE_NOT_FOUND,
    NGX_QUEUES_API_SUBSCRIPTION_NOT_FOUND,
    NGX_QUEUES_API_PARTITION_NOT_FOUND,
    NGX_QUEUES_API_MESSAGE_NOT_FOUND,
    NGX_QUEUES_API_NOT_FOUND,
    NGX_QUEUES_API_METHOD_NOT_ALLOWED,
    NGX_QUEUES_API_QUEUE_EXISTS,
    NGX_QUEUES_API_SUBSCRIPTION_EXISTS,
    NGX_QUEUES_API_IDEMPOTENCY_CONFLICT,
    NGX_QUEUES_API_QUEUE_IN_USE,
    NGX_QUEUES_API_REQUEST_TOO_LARGE,
    NGX_QUEUES_API_UNSUPPORTED_MEDIA_TYPE,
    NGX_QUEUES_API_RATE_LIMITED,
    NGX_QUEUES_API_QUEUE_FULL,
    NGX_QUEUES_API_PROJECT_LIMIT,
    NGX_QUEUES_API_INTERNAL,
    NGX_QUEUES_API_UNAVAILABLE,
    NGX_QUEUES_API_FAILED_PRECONDITION,

    NGX_QUEUES_API_RESOURCE_EXISTS,      /* of Pub/Sub alone: */
    NGX_QUEUES_API_ABORTED,
    NGX_QUEUES_API_UNIMPLEMENTED,

    NGX_QUEUES_API_REPLY_GONE,           /* of queues_enqueue alone: */
    NGX_QUEUES_API_REPLY_TOO_LARGE,

    NGX_QUEUES_API_GATE_NOT_FOUND,
    NGX_QUEUES_API_SCHEDULE_NOT_FOUND,
    NGX_QUEUES_API_NERRORS
} ngx_queues_api_error_e;


/*
 * Bytes of a body that is no message.  A receive keeps its own while it waits,
 * so that must be small.
 */
#define NGX_QUEUES_API_SMALL_BODY    65536
#define NGX_QUEUES_API_RECEIVE_BODY  4096


#define NGX_QUEUES_API_QUEUE_NAME_MAX  80


/* what a request's body is */
typedef enum {
    NGX_QUEUES_API_NO_BODY = 0,
    NGX_QUEUES_API_BODY,                 /* JSON, of a JSON media type */
    NGX_QUEUES_API_ANY_BODY              /* JSON, whatever the header says */
} ngx_queues_api_body_e;


typedef struct ngx_queues_api_s  ngx_queues_api_t;

typedef void (*ngx_queues_api_start_pt)(ngx_queues_api_t *api);
typedef void (*ngx_queues_api_reply_pt)(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


typedef struct {
    ngx_uint_t                    method;
    ngx_str_t                     path;        /* a template of src/base */
    ngx_str_t                     name;        /* of the call, for the log */
    ngx_uint_t                    flags;
    ngx_str_t                     permission;  /* empty: no credential */
    ngx_queues_api_body_e         body;
    size_t                        max;         /* bytes of a body, 0: nginx'
                                                  own limit */
    ngx_queues_api_start_pt       start;
    const void                   *data;        /* for start's own use */
} ngx_queues_api_route_t;


#define ngx_queues_api_null_route  { .method = 0 }

#define ngx_queues_api_one_table(routes)                                      \
    ((const ngx_queues_api_route_t *const []) { routes, NULL })


/* flags of a route */
#define NGX_QUEUES_API_PARTS         0x00ff  /* an API's own: the route needs
                                               them in its location's parts */
#define NGX_QUEUES_API_CORS          0x0100  /* any origin may call its path */
#define NGX_QUEUES_API_SENDS         0x0200  /* how its messages are counted */
#define NGX_QUEUES_API_RECEIVES      0x0400
#define NGX_QUEUES_API_ACKNOWLEDGES  0x0800
#define NGX_QUEUES_API_DESTROYS      0x1000  /* implied by the method DELETE */
#define NGX_QUEUES_API_BULK          0x2000  /* deletes, moves or skips many
                                               messages; implies DESTROYS */
#define NGX_QUEUES_API_ACK_RATE      0x4000  /* an ack or an extension: counts
                                               in NGX_QUEUES_API_ACK_BUCKETS */
#define NGX_QUEUES_API_UUID_LAST     0x8000  /* its path ends with a UUID, so
                                               other words do not match it */


#define ngx_queues_api_destructive(route)                                     \
    ((route)->method == NGX_HTTP_DELETE                                       \
     || ((route)->flags & (NGX_QUEUES_API_DESTROYS|NGX_QUEUES_API_BULK)))


/* the options that a destructive route applies, as space-separated names */
typedef struct {
    const char                   *route;       /* its name; NULL ends a table */
    ngx_str_t                     parameters;  /* in the query string */
    ngx_str_t                     fields;      /* in the body */
} ngx_queues_api_options_t;


/* in the method of a GET route that changes state: HEAD is not allowed */
#define NGX_QUEUES_API_NO_HEAD  0x40000000


/* the most braces of a route's path */
#define NGX_QUEUES_API_CAPTURES  4


/* an error of an API */
typedef struct {
    ngx_uint_t                    status;      /* 0: it is none of the API's */
    ngx_str_t                     code;
} ngx_queues_api_code_t;


/* an error as it is answered: by src/api/core/ngx_queues_api_error.c */
typedef struct {
    ngx_queues_api_error_e        error;
    ngx_uint_t                    status;
    ngx_str_t                     code;
    ngx_str_t                     message;
    ngx_str_t                    *field;       /* JSON text, or NULL; of Pub/Sub
                                                  what "details" has */
    ngx_http_request_t           *request;
} ngx_queues_api_told_t;


#define NGX_QUEUES_API_MESSAGE_MAX  512

/* of an unknown member's name in an error */
#define NGX_QUEUES_API_FIELD_MAX  128


/* what tells the APIs apart, one constant record each */
typedef struct {
    ngx_queues_conf_api_t         conf;        /* must be first */

    /* serves the location without routes; NULL for a protocol */
    ngx_http_handler_pt           handler;

    /*
     * Takes over a request that is not routed by its path, and returns as a
     * content handler does; NGX_DECLINED leaves it to the router.  May be NULL.
     */
    ngx_int_t                   (*dispatch)(ngx_queues_api_t *api);

    /* for a request that nginx has rejected: as ngx_queues_api_find() */
    ngx_int_t                   (*identify)(ngx_queues_api_t *api,
                                            ngx_queues_conf_loc_t *qlcf);

    ngx_queues_traffic_kind_e     sends_to;
    ngx_str_t                     label;       /* "api" in metrics, or empty */
    ngx_str_t                     prefix;      /* of its paths, or empty */
    const ngx_queues_api_route_t *const *tables; /* the most frequent first,
                                                    NULL ends them */

    const ngx_queues_api_options_t *options;   /* may be NULL */

    const ngx_queues_api_code_t  *codes;       /* by the error's number */

    /* finds the path's names and project, as ngx_queues_api_find(); or NULL */
    ngx_int_t                   (*names)(ngx_queues_api_t *api,
                                         ngx_queues_conf_loc_t *qlcf);

    /* writes the body of an error; api is NULL for one of nginx itself */
    void                        (*error)(ngx_queues_json_t *out,
                                         ngx_queues_api_t *api,
                                         ngx_queues_api_told_t *told);

    /* responds to a failed store call; NULL: ngx_queues_api_store_error() */
    ngx_queues_api_reply_pt       store_error;

    /* prepares the 503 of ngx_queues_api_outage(); may be NULL */
    ngx_int_t                   (*outage)(ngx_queues_api_t *api);

    /* headers of an error of nginx itself; may be NULL */
    ngx_int_t                   (*headers)(ngx_http_request_t *r);

    ngx_uint_t                    loose;       /* as of credentials, see
                                                  ngx_queues_auth_bearer() */
    ngx_str_t                     charset;     /* of answers; may be empty */
    ngx_uint_t                    tail;        /* so many segments at the end
                                                  of a path are its routes',
                                                  0: all */
    ngx_uint_t                    any_path;    /* every path is routed as
                                                  "/-" */
    ngx_uint_t                    verbs;       /* a ':' in a path's end, unless
                                                  it is escaped, begins a verb,
                                                  which is part of no name */
    ngx_uint_t                    controls;    /* control characters may be in
                                                  names: nginx itself refuses
                                                  %00 in a path */
    ngx_uint_t                    method_override; /* X-HTTP-Method-Override */
} ngx_queues_api_surface_t;


typedef struct ngx_queues_api_verifier_s  ngx_queues_api_verifier_t;


/* one request, in its operation's pool */
struct ngx_queues_api_s {
    ngx_queues_http_op_t         *op;
    const ngx_queues_api_surface_t *surface;
    const ngx_queues_api_route_t *route;
    ngx_queues_conf_main_t       *qmcf;

    ngx_queues_auth_principal_t  *principal;   /* NULL: everyone may */
    ngx_queues_base_glob_scope_e  scope;

    ngx_str_t                     captures[NGX_QUEUES_API_CAPTURES];
                                               /* in the request's pool */

    ngx_str_t                     root;        /* "ngxq:{org/project}" */
    ngx_str_t                     project;     /* "org/project", in root */
    ngx_str_t                     queue;       /* as in the path, decoded */
    ngx_str_t                     ref;         /* and as the store has it */
    ngx_str_t                     subscription; /* the same of one */
    ngx_str_t                     sub;         /* empty: there can be none */

    /*
     * The surface's names handler may set these.  If the path has an id,
     * resolve looks up the name that permissions apply to.  If the resource
     * cannot exist, missing sends the 404 to an authorized client.
     */
    ngx_queues_api_start_pt       resolve;
    ngx_queues_api_start_pt       missing;

    ngx_queues_api_error_e        error;       /* found before the body */
    ngx_str_t                     wrong;       /* a name that cannot be one */
    const char                   *refused;     /* why a JWT was, or NULL */
    ngx_queues_api_verifier_t    *verifier;    /* NULL: no "verify=" */
    ngx_str_t                     binding;     /* of a verified webhook */
    ngx_uint_t                    allow;       /* methods, for a 405 */
    ngx_uint_t                    retry_after; /* seconds, 0: one */
    ngx_uint_t                    flags;       /* of the routes at the path */
    ngx_queues_api_start_pt       next;        /* after a check in Redis */
    ngx_queues_api_reply_pt       reply;       /* for the store call's result */

    ngx_queues_conf_limits_t     *limits;      /* NULL: none */
    uint64_t                      spelling;    /* the queue's key in the rate
                                                  limit, 0: not counted */
    uint64_t                      counted;     /* where a token was taken */
    const char                   *over;        /* the limit: what has none */
    ngx_uint_t                    repeats;     /* of a call, by the route */
    ngx_uint_t                    steps;       /* of a loop over store calls */
    ngx_uint_t                    effects;     /* started store calls that may
                                                  change something, or have */

    ngx_uint_t                    number;      /* of the route in its surface */
    uint64_t                      since;       /* us, when the request came */

    void                         *data;        /* of the route */

    /* sends a JSON response in another wire format; may be NULL */
    void                        (*respond)(ngx_queues_api_t *api,
                                           ngx_uint_t status, ngx_str_t *json);
    void                         *transport;   /* context of respond */

    unsigned                      is_unsigned:1;  /* despite verify= */
    unsigned                      is_rejected:1;  /* and counted as such */
    unsigned                      no_effect:1;    /* a 5xx may report that the
                                                     request changed nothing */
    unsigned                      cause:4;        /* ngx_queues_cause_e of a
                                                     store's error */
};


#pragma GCC visibility push(hidden)


/* for APIs without error codes of their own */
extern const ngx_queues_api_code_t  ngx_queues_api_codes[];


/* The API of a location that has one. */
#define ngx_queues_api_surface(qlcf)                                          \
    ((const ngx_queues_api_surface_t *) (qlcf)->api)

/*
 * The API that an answer of nginx itself is for, also where nginx had not got
 * to a location; NULL: it is for none.
 */
const ngx_queues_api_surface_t *ngx_queues_api_surface_of(
    ngx_http_request_t *r);


/* For APIs without an error format of their own. */
void ngx_queues_api_default_error(ngx_queues_json_t *out,
    ngx_queues_api_t *api, ngx_queues_api_told_t *told);

/* The content handler of a location with an API. */
ngx_int_t ngx_queues_api_handler(ngx_http_request_t *r);

/* Continues a request after its resolve handler. */
void ngx_queues_api_resolved(ngx_queues_api_t *api, ngx_uint_t permitted);

/*
 * Finds the route of a request and the names in its path.  NGX_DECLINED with
 * api->error set where there is none, or NGX_ERROR.
 */
ngx_int_t ngx_queues_api_find(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);

/* After a 404: the fixed path that the client may have meant, or NULL. */
const ngx_str_t *ngx_queues_api_similar_path(ngx_queues_api_t *api);

/* What the path has where the route's has "{name}"; empty: nothing. */
ngx_str_t ngx_queues_api_capture(ngx_queues_api_t *api, const char *name);

/* Makes the root of a project.  NGX_ERROR when out of memory. */
ngx_int_t ngx_queues_api_set_project(ngx_queues_api_t *api, ngx_str_t *org,
    ngx_str_t *project);

/*
 * The names handler of a route about all projects: the credential must cover
 * them all, and no organization's rate limit applies.
 */
ngx_int_t ngx_queues_api_all_projects(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);

/* Callback of ngx_queues_http_filter_init(). */
ngx_int_t ngx_queues_api_nginx_error(ngx_http_request_t *r, ngx_uint_t status,
    ngx_str_t *body);

/* Responds with api->error, as set by routing, authorization or a limit. */
void ngx_queues_api_refuse(ngx_queues_http_op_t *op);

/*
 * The first sets api->principal from a bearer credential.  The second does so
 * unless it is set, and checks the route's permission.  NGX_DECLINED with
 * api->error set, or NGX_ERROR.
 */
ngx_int_t ngx_queues_api_authenticate(ngx_queues_api_t *api);
ngx_int_t ngx_queues_api_authorize(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);

/*
 * 1 if the principal has the permission, NULL: the route's own, on the queue so
 * named.
 */
ngx_uint_t ngx_queues_api_permits(ngx_queues_api_t *api,
    ngx_str_t *permission, ngx_str_t *name);

/* 1 if it has the permission on every queue of the project. */
ngx_uint_t ngx_queues_api_permits_all(ngx_queues_api_t *api,
    ngx_str_t *permission);

/*
 * A new resource's ids: id has NGX_QUEUES_BASE_SHORT_LEN bytes, uuid
 * NGX_QUEUES_BASE_UUID_LEN.  NGX_ERROR after it has answered.
 */
ngx_int_t ngx_queues_api_new_id(ngx_queues_api_t *api, u_char *id,
    u_char *uuid);


/*
 * Applies the limit on invalid receipt handles, and counts so many more for the
 * client's address.  NGX_ERROR after it has responded with 429.
 */
ngx_int_t ngx_queues_api_handle_limit(ngx_queues_api_t *api,
    ngx_uint_t ninvalid);

/* As ngx_queues_base_handle_parse(); raw is the content of a JSON string. */
ngx_int_t ngx_queues_api_handle_open(ngx_queues_api_t *api, ngx_str_t *raw,
    ngx_queues_base_handle_t *handle, u_char *buf);
ngx_int_t ngx_queues_api_own_handle_open(ngx_queues_api_t *api, ngx_str_t *text,
    ngx_queues_base_handle_t *handle, u_char *buf);


/*
 * Answers an error.  field is the one to blame, JSON text without quotes, or
 * NULL; the message is a format of ngx_sprintf() whose result is escaped.
 * Returns NGX_ERROR, as do the other errors that have a result.
 */
ngx_int_t ngx_queues_api_error(ngx_queues_api_t *api,
    ngx_queues_api_error_e error, const ngx_str_t *field, const char *fmt, ...);

/* Responds with 400, without a field. */
#define ngx_queues_api_invalid(api, ...)                                      \
    ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,          \
                         __VA_ARGS__)

/* Responds with 400 for a "field", "query parameter" or "header". */
ngx_int_t ngx_queues_api_invalid_input(ngx_queues_api_t *api, const char *kind,
    const ngx_str_t *name, const char *what);

/* Lists names for an error; buf has NGX_QUEUES_API_MESSAGE_MAX bytes. */
ngx_str_t ngx_queues_api_join(u_char *buf, const ngx_str_t *names,
    ngx_uint_t n);

ngx_int_t ngx_queues_api_retry_after(ngx_http_request_t *r, ngx_uint_t seconds);

/* Adds the header of a 5xx whose request certainly changed nothing. */
ngx_int_t ngx_queues_api_report_no_effect(ngx_http_request_t *r);

/* Answers the outcome of a store operation that was not OK. */
void ngx_queues_api_store_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

/* Responds that Redis is temporarily unavailable. */
void ngx_queues_api_outage(ngx_queues_api_t *api);

/*
 * Answers that there is no such queue as api->queue; name is the field that
 * named it, or NULL.
 */
void ngx_queues_api_no_queue(ngx_queues_api_t *api, const ngx_str_t *name);

/* The same for api->subscription. */
void ngx_queues_api_no_subscription(ngx_queues_api_t *api);

/* Answers 503 for a worker that is out of memory. */
ngx_int_t ngx_queues_api_no_memory(ngx_queues_api_t *api);

/* Headers that let a page of any origin call the receipt routes. */
ngx_int_t ngx_queues_api_cors(ngx_http_request_t *r);

/* The additional headers of their preflight. */
ngx_int_t ngx_queues_api_cors_preflight(ngx_http_request_t *r);


/* 1 for the value of a Content-Type header that is JSON in UTF-8. */
ngx_uint_t ngx_queues_api_json_type(ngx_str_t *type);


/*
 * Rejects a request to a destructive route if it may ask for less than the
 * route does.  Returns NGX_ERROR after an error response.
 */
ngx_int_t ngx_queues_api_check_destructive(ngx_queues_api_t *api);


/*
 * Reads the query: n values by their names, without data where they are
 * missing; of several with one name the first one counts.  odd is the first
 * parameter that is not known or there again, without data where there is none.
 * NGX_DECLINED where what follows is not well-formed; NGX_ERROR after it has
 * answered.
 */
ngx_int_t ngx_queues_api_query_read(ngx_queues_api_t *api,
    const ngx_str_t *names, ngx_uint_t n, ngx_str_t *values, ngx_str_t *odd);

/*
 * The parameters of the query by their names: n values, without data where
 * they are missing.
 */
ngx_int_t ngx_queues_api_query(ngx_queues_api_t *api, const ngx_str_t *names,
    ngx_uint_t n, ngx_str_t *values);

/* An integer of the query; *n is untouched where it is missing. */
ngx_int_t ngx_queues_api_query_integer(ngx_queues_api_t *api,
    ngx_str_t *value, const ngx_str_t *name, ngx_uint_t min, ngx_uint_t max,
    ngx_uint_t *n);

/*
 * The same for an operation that ignores unknown parameters, even malformed
 * ones.  The case of the name does not matter.
 */
ngx_int_t ngx_queues_api_query_option(ngx_queues_api_t *api,
    const ngx_str_t *name, int64_t min, int64_t max, int64_t *n);


/* Allocates and zeroes api->data; NULL after an error response. */
void *ngx_queues_api_context(ngx_queues_api_t *api, size_t size);

/* Zeroed memory in the operation's pool; NULL after an error response. */
void *ngx_queues_api_pcalloc(ngx_queues_api_t *api, size_t size);

/* Adds a constant response header; NGX_ERROR after an error response. */
ngx_int_t ngx_queues_api_add_header(ngx_queues_api_t *api, const char *name,
    const char *value);

/* Room for an answer in the request's pool; NULL after it has answered. */
u_char *ngx_queues_api_alloc(ngx_queues_api_t *api, size_t size);

/* Starts a response in the request's pool; hint is its likely size, or 0. */
#define ngx_queues_api_json(api, out, hint)                                   \
    ngx_queues_json_init(out, (api)->op->request->pool, hint)

/* Sends it.  NGX_ERROR if it ran out of memory: the client then gets 503. */
ngx_int_t ngx_queues_api_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out);

/* The same two, which also open and close the response's object. */
void ngx_queues_api_begin(ngx_queues_api_t *api, ngx_queues_json_t *out,
    size_t hint);
ngx_int_t ngx_queues_api_end(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out);

/* The text of any JSON writer; NGX_ERROR after an error response. */
#define ngx_queues_api_finish(api, out, text)                                 \
    (ngx_queues_json_finish(out, text) == NGX_OK                              \
     ? NGX_OK : ngx_queues_api_no_memory(api))

/* Answers with the JSON that was written from start to end. */
void ngx_queues_api_answer(ngx_queues_api_t *api, ngx_uint_t status,
    u_char *start, u_char *end);

/* Starts a store call that reads nothing: whether it is there. */
void ngx_queues_api_ping(ngx_queues_api_t *api, ngx_queues_api_reply_pt reply);

/*
 * Done handlers of store calls, with the api as data.  Both call api->reply if
 * the client is still there, and release the operation.  The first responds to
 * a failed call itself; the second passes on any result.
 *
 * Only these set api->no_effect, and only while api->reply runs.  So a route with
 * its own done handler, as for concurrent calls, leaves its outcome uncertain.
 */
void ngx_queues_api_done(void *data, ngx_queues_store_result_t *result);
void ngx_queues_api_done_any(void *data, ngx_queues_store_result_t *result);

/*
 * Holds the operation for a store call that was started with rc; answers where
 * that failed.  The done handler releases.
 */
void ngx_queues_api_started(ngx_queues_api_t *api, ngx_int_t rc);

/* The same, and sets api->reply for the done handlers above. */
void ngx_queues_api_await(ngx_queues_api_t *api, ngx_queues_api_reply_pt reply,
    ngx_int_t rc);

/* Call a store function on the project, with each of those done handlers. */
#define ngx_queues_api_invoke(api, function, args, reply)                     \
    ngx_queues_api_await(api, reply,                                          \
        function(&(api)->root, args, ngx_queues_api_done, api))

#define ngx_queues_api_invoke_any(api, function, args, reply)                 \
    ngx_queues_api_await(api, reply,                                          \
        function(&(api)->root, args, ngx_queues_api_done_any, api))

/*
 * For a loop over store calls, before its next one.  Returns 1, and ends the
 * request, if the client has closed or half-closed its connection, but not
 * before the fifth call.
 *
 * Requests by message id, GetQueue, the full view of ListQueues, metrics
 * scrapes, Queen's overview, and SQS's GetQueueAttributes and queue lists stop
 * in this way.  An interrupted delete or redrive by id is safe to retry.  Other
 * requests that change data run to their end.
 */
ngx_uint_t ngx_queues_api_abandoned(ngx_queues_api_t *api);

/*
 * Whether to repeat a count, which does a bounded part of the queue's overdue
 * work.  After the last call, the response has estimates, and maintenance does
 * the rest.  ngx_queues_api_abandoned() counts the repeats.
 */
#define NGX_QUEUES_API_COUNT_CALLS  20

#define ngx_queues_api_should_recount(api, counted)                           \
    ((counted)->more && (api)->steps + 1 < NGX_QUEUES_API_COUNT_CALLS)


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_H_INCLUDED_ */
