
/*
 * The Queen API: what its files of routes share.  Texts of names are canonical,
 * as ngx_queues_store_log.h says.
 */

#ifndef _NGX_QUEUES_API_QUEEN_H_INCLUDED_
#define _NGX_QUEUES_API_QUEEN_H_INCLUDED_


#include "../core/ngx_queues_api_fields.h"
#include "../../base/message/ngx_queues_base_lane.h"
#include "../../base/text/ngx_queues_base_moment.h"
#include "../../store/log/ngx_queues_store_log_inspect.h"
#include "../../store/spool/ngx_queues_store_spool.h"


/* bytes of a name, once canonical */
#define NGX_QUEUES_API_QUEEN_NAME_MAX     1024

/* the longest lease, seconds: a year */
#define NGX_QUEUES_API_QUEEN_LEASE_MAX    31536000

/* of a list: what is beyond costs as much as what is shown */
#define NGX_QUEUES_API_QUEEN_OFFSET_MAX   1000000000


/* an acknowledgement of a request */
typedef struct {
    ngx_str_t                     id;          /* of the transaction */
    ngx_queues_store_log_ack_t   *ack;         /* NULL: it never goes to the
                                                  store */
    const char                   *error;       /* and why */
} ngx_queues_api_queen_ack_t;


/* an ack batch that is split into several calls */
typedef struct {
    ngx_uint_t    nsteps;
    ngx_uint_t    step;       /* the current one, from 0 */
    ngx_uint_t   *ack_steps;  /* the step of each ack; NULL: not split */
} ngx_queues_api_queen_batch_t;


#define ngx_queues_api_queen_in_step(batch, i)                                \
    ((batch)->ack_steps == NULL || (batch)->ack_steps[i] == (batch)->step)


#pragma GCC visibility push(hidden)


extern const ngx_queues_api_route_t  ngx_queues_api_queen_routes[];

/* Their handlers. */
void ngx_queues_api_queen_push(ngx_queues_api_t *api);
void ngx_queues_api_queen_pop(ngx_queues_api_t *api);
void ngx_queues_api_queen_ack(ngx_queues_api_t *api);
void ngx_queues_api_queen_ack_batch(ngx_queues_api_t *api);
void ngx_queues_api_queen_tx(ngx_queues_api_t *api);
void ngx_queues_api_queen_extend(ngx_queues_api_t *api);
void ngx_queues_api_queen_health(ngx_queues_api_t *api);
void ngx_queues_api_queen_alive(ngx_queues_api_t *api);
void ngx_queues_api_queen_configure(ngx_queues_api_t *api);
void ngx_queues_api_queen_delete(ngx_queues_api_t *api);
void ngx_queues_api_queen_dead(ngx_queues_api_t *api);
void ngx_queues_api_queen_groups(ngx_queues_api_t *api);
void ngx_queues_api_queen_lagging(ngx_queues_api_t *api);
void ngx_queues_api_queen_one_group(ngx_queues_api_t *api);
void ngx_queues_api_queen_subscription(ngx_queues_api_t *api);
void ngx_queues_api_queen_seek(ngx_queues_api_t *api);
void ngx_queues_api_queen_forget(ngx_queues_api_t *api);
void ngx_queues_api_queen_queues(ngx_queues_api_t *api);
void ngx_queues_api_queen_queue(ngx_queues_api_t *api);
void ngx_queues_api_queen_depth(ngx_queues_api_t *api);
void ngx_queues_api_queen_labels(ngx_queues_api_t *api);
void ngx_queues_api_queen_overview(ngx_queues_api_t *api);
void ngx_queues_api_queen_analytics(ngx_queues_api_t *api);
void ngx_queues_api_queen_messages(ngx_queues_api_t *api);
void ngx_queues_api_queen_message(ngx_queues_api_t *api);
void ngx_queues_api_queen_message_delete(ngx_queues_api_t *api);
void ngx_queues_api_queen_message_retry(ngx_queues_api_t *api);
void ngx_queues_api_queen_trace(ngx_queues_api_t *api);
void ngx_queues_api_queen_trace_names(ngx_queues_api_t *api);
void ngx_queues_api_queen_traces_named(ngx_queues_api_t *api);
void ngx_queues_api_queen_traces(ngx_queues_api_t *api);
void ngx_queues_api_queen_switch(ngx_queues_api_t *api);
void ngx_queues_api_queen_buffers(ngx_queues_api_t *api);
void ngx_queues_api_queen_refresh(ngx_queues_api_t *api);
void ngx_queues_api_queen_metrics(ngx_queues_api_t *api);
void ngx_queues_api_queen_prometheus(ngx_queues_api_t *api);


/* the group of those who name none */
#define NGX_QUEUES_API_QUEEN_NO_GROUP  "__QUEUE_MODE__"


/*
 * Reading requests.  Unless noted, these functions return NGX_OK, or NGX_ERROR
 * after they have sent an error response.
 */

/* Unknown members are ignored; repeated ones are errors. */
extern const ngx_queues_api_policy_t  ngx_queues_api_queen_policy;

#define ngx_queues_api_queen_body(api, fields, target)                        \
    ngx_queues_api_read_body(api, &ngx_queues_api_queen_policy, 0, fields,    \
                             target)

/*
 * Reads the query by a field table.  Values are decoded strings, and an empty
 * one is absent.  Unknown parameters and repeats are ignored.
 */
ngx_int_t ngx_queues_api_queen_query(ngx_queues_api_t *api,
    const ngx_queues_api_field_t *fields, void *target);

/* Types of query parameters: a string as it is, and as a canonical name. */
ngx_int_t ngx_queues_api_queen_read_raw(ngx_queues_api_input_t *in,
    void *member);
ngx_int_t ngx_queues_api_queen_read_name(ngx_queues_api_input_t *in,
    void *member);

/* uint64_t, the timestamp "from" or "to" in ms */
ngx_int_t ngx_queues_api_queen_read_bound(ngx_queues_api_input_t *in,
    void *member);

/* uint64_t, clamped to the field's range */
ngx_int_t ngx_queues_api_queen_read_clamped(ngx_queues_api_input_t *in,
    void *member);

/* Types of JSON fields: a canonical name, and ngx_uint_t from a boolean. */
ngx_int_t ngx_queues_api_queen_read_string(ngx_queues_api_input_t *in,
    void *member);
ngx_int_t ngx_queues_api_queen_read_bool(ngx_queues_api_input_t *in,
    void *member);

/* in a query: any value but "true" and "1" leaves the flag as it is */
ngx_int_t ngx_queues_api_queen_read_flag(ngx_queues_api_input_t *in,
    void *member);

/* any value as it was written, also null */
ngx_int_t ngx_queues_api_queen_read_json(ngx_queues_api_input_t *in,
    void *member);

/* a consumer group; that of queue mode if it is absent or empty */
ngx_int_t ngx_queues_api_queen_read_group(ngx_queues_api_input_t *in,
    void *member);

/* Rejects a field or parameter of Queen that is not implemented. */
ngx_int_t ngx_queues_api_queen_read_unsupported(ngx_queues_api_input_t *in,
    void *member);

/* Checks an array against the field's max.  Returns its size, or NGX_ERROR. */
ngx_int_t ngx_queues_api_queen_count(ngx_queues_api_input_t *array);

/* Calls a reader for each item of an array, with the same member. */
ngx_int_t ngx_queues_api_queen_each(ngx_queues_api_input_t *array,
    ngx_queues_api_read_pt read, void *member);

/* The canonical form of a JSON string's content; it may be raw itself. */
ngx_int_t ngx_queues_api_queen_canonical(ngx_queues_api_t *api, ngx_str_t *raw,
    ngx_str_t *text);

/* Makes a decoded name canonical, in place. */
ngx_int_t ngx_queues_api_queen_escape(ngx_queues_api_t *api, const char *what,
    ngx_str_t *text);

/* The canonical text of "{name}" in the path; empty if there is none. */
ngx_int_t ngx_queues_api_queen_capture(ngx_queues_api_t *api, const char *name,
    ngx_str_t *text);

/* A new UUIDv7, behind those before; NGX_ERROR after it has answered. */
ngx_int_t ngx_queues_api_queen_uuid(ngx_queues_api_t *api, ngx_str_t *text);


/*
 * Reads an item to push, and checks the permission on its queue.  If
 * item->payload has a default, "payload" is optional and "data" is an alias.
 */
ngx_int_t ngx_queues_api_queen_item(ngx_queues_api_input_t *in,
    ngx_queues_store_log_item_t *item);

/* The type of an item's headers, which are appended to the payload. */
ngx_int_t ngx_queues_api_queen_read_headers(ngx_queues_api_input_t *in,
    void *member);

/* Returns a stored, decrypted payload without its headers. */
ngx_str_t ngx_queues_api_queen_strip_headers(ngx_str_t *payload);

/* Who pushes, as messages have it; NGX_ERROR after it has answered. */
ngx_int_t ngx_queues_api_queen_producer(ngx_queues_api_t *api,
    ngx_str_t *text);

/* Reads an ack.  Sets item->ack to ack, or to NULL if Redis is not needed. */
ngx_int_t ngx_queues_api_queen_read_ack(ngx_queues_api_input_t *in,
    ngx_str_t *group, ngx_queues_store_log_ack_t *ack,
    ngx_queues_api_queen_ack_t *item);

/* What is said of an item after the store's call; NULL: it succeeded. */
const char *ngx_queues_api_queen_verdict(ngx_queues_api_queen_ack_t *item);


/*
 * Checks the limits of an atomic write, encrypts its payloads and calls commit,
 * possibly later; or sends an error response.
 */
void ngx_queues_api_queen_admit(ngx_queues_api_t *api,
    ngx_queues_store_log_tx_t *tx, ngx_queues_api_start_pt commit);

/* Returns NGX_ERROR after sending an error response. */
ngx_int_t ngx_queues_api_queen_split_acks(ngx_queues_api_t *api,
    ngx_queues_store_log_ack_t *acks, ngx_uint_t n,
    ngx_queues_api_queen_batch_t *batch);

/* Responds to a failed step; earlier steps applied "applied" acks. */
void ngx_queues_api_queen_step_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_uint_t applied);


/*
 * Seals the payloads of those queues that are known to want it.  NGX_ERROR
 * after it has answered.
 */
ngx_int_t ngx_queues_api_queen_seal(ngx_queues_api_t *api,
    ngx_queues_store_log_push_t *push);

/*
 * Responds to a failed push or transaction.  If Redis asks for other payloads
 * to be encrypted, does that and calls retry.
 */
void ngx_queues_api_queen_write_failed(ngx_queues_api_t *api,
    ngx_queues_store_log_push_t *push, ngx_queues_store_result_t *result,
    ngx_queues_api_start_pt retry);

/*
 * Opens a sealed payload; one that no key opens stays what it is.  NGX_ERROR
 * after it has answered.
 */
ngx_int_t ngx_queues_api_queen_unseal(ngx_queues_api_t *api,
    ngx_str_t *payload);


/* A canonical string, or null if it is empty. */
void ngx_queues_api_queen_put_optional(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *text);

/* A timestamp in ms, or null unless it is positive. */
void ngx_queues_api_queen_put_time(ngx_queues_json_t *out, const char *name,
    int64_t ms);

/* The ids of a partition and of a message. */
void ngx_queues_api_queen_put_partition(ngx_queues_json_t *out,
    const char *name, uint64_t log_id, uint64_t partition);
void ngx_queues_api_queen_put_message(ngx_queues_json_t *out, const char *name,
    const ngx_queues_store_lane_t *place, uint64_t offset, uint64_t ms);

/* Members that never change. */
#define ngx_queues_api_queen_put_constant(out, json)                          \
    ngx_queues_json_raw(out, NULL, &(ngx_str_t) ngx_string(json))


/* For what is not of one queue: 403 for who may not use all of them. */
ngx_int_t ngx_queues_api_queen_any(ngx_queues_api_t *api);

/* The same for what is of a queue where that is named. */
ngx_int_t ngx_queues_api_queen_of(ngx_queues_api_t *api, ngx_str_t *queue);

/* The type of a query's "queue", which is followed by that check. */
ngx_int_t ngx_queues_api_queen_read_queue(ngx_queues_api_input_t *in,
    void *member);

/*
 * Calls next, possibly later, if the route's permission covers the logs of the
 * acks and leases in tx; or sends an error response.
 */
void ngx_queues_api_queen_authorize_ids(ngx_queues_api_t *api,
    ngx_queues_store_log_tx_t *tx, ngx_queues_api_start_pt next);

/* Reads "limit", "offset" and "after"; the limit argument is the default. */
ngx_int_t ngx_queues_api_queen_page(ngx_queues_api_t *api, uint64_t limit,
    uint64_t max, ngx_queues_log_filter_t *filter);
void ngx_queues_api_queen_put_page(ngx_queues_json_t *out,
    ngx_queues_log_filter_t *filter);

/* Parses a partition id; 404 if it is none. */
ngx_int_t ngx_queues_api_queen_partition(ngx_queues_api_t *api, ngx_str_t *text,
    ngx_queues_log_message_ref_t *message);

/* The message in the path, as api->data; NULL after an error response. */
ngx_queues_log_message_ref_t *ngx_queues_api_queen_message_ref(
    ngx_queues_api_t *api);

/* ms since 1970, by the worker's clock. */
uint64_t ngx_queues_api_queen_now(void);

/* Writes the options of a queue that was not configured. */
void ngx_queues_api_queen_put_defaults(ngx_queues_json_t *out,
    const char *name);

/* Writes the message counts of a project, queue or partition; -1 is null. */
void ngx_queues_api_queen_put_counts(ngx_queues_json_t *out, uint64_t total,
    uint64_t pending, int64_t leased, int64_t dead_letters);

/* The surface's store_error. */
void ngx_queues_api_queen_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

/* Records a merged Queen location's project, and gives it its spool folder. */
ngx_int_t ngx_queues_api_queen_merge(ngx_conf_t *cf,
    ngx_queues_conf_loc_t *qlcf);

/* That folder for a request, or NULL. */
ngx_queues_spool_folder_t *ngx_queues_api_queen_spool(ngx_queues_api_t *api);

/* Calls next, or responds with 503 if it would overtake spooled pushes. */
void ngx_queues_api_queen_after_spool(ngx_queues_api_t *api,
    ngx_queues_api_start_pt next);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_QUEEN_H_INCLUDED_ */
