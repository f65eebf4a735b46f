
/*
 * What topics, subscriptions and snapshots share.
 *
 * Redis stores a resource's fields as JSON, in the form that responses have.
 * An update reads them, replaces the fields in its mask, and writes them back
 * unless another update came first.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_RESOURCE_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_RESOURCE_H_INCLUDED_


#include "ngx_queues_api_pubsub.h"


/* seconds: the shortest and the longest a message is kept for */
#define NGX_QUEUES_API_PUBSUB_RETENTION_MIN  600
#define NGX_QUEUES_API_PUBSUB_RETENTION_MAX  2678400

/* a duration in seconds, rounded up; 0 if it is not given */
#define ngx_queues_api_pubsub_seconds(time)                                   \
    ((time)->value.seconds + ((time)->value.ns > 0))


/* how to get, list and write a kind of resource; a row is the store's struct */
typedef struct {
    const char                          *plural;
    const ngx_queues_function_t         *get;
    const ngx_queues_function_t         *list;
    size_t                               row_size;
    size_t                               name_offset;
    void                               (*write)(ngx_queues_json_t *out,
                                             ngx_queues_api_t *api, void *row);
} ngx_queues_api_pubsub_kind_t;


/* the start of api->data */
typedef struct {
    const ngx_queues_api_pubsub_kind_t  *kind;

    /* updates only: gets the current resource, and starts the store call */
    ngx_queues_api_reply_pt              apply;
    uint64_t                             mask;
} ngx_queues_api_pubsub_call_t;


/* the body of an update: {"topic": {...}, "updateMask": "..."} */
typedef struct {
    ngx_queues_api_input_t               resource;
    ngx_queues_api_input_t               mask;
} ngx_queues_api_pubsub_patch_t;

#define ngx_queues_api_pubsub_patch_fields(name, fields)                      \
    ngx_queues_api_field(name, ngx_queues_api_read_later,                     \
                         ngx_queues_api_pubsub_patch_t, resource,             \
                         .flags = NGX_QUEUES_API_ALWAYS, .data = fields),     \
    ngx_queues_api_field("updateMask", ngx_queues_api_read_later,             \
                         ngx_queues_api_pubsub_patch_t, mask,                 \
                         .flags = NGX_QUEUES_API_ALWAYS)


#pragma GCC visibility push(hidden)


/* Respond with the resource in the path, and with a page of a list. */
void ngx_queues_api_pubsub_get(ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind);
void ngx_queues_api_pubsub_list(ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind);

/* Responds with the result's resource, or with its error. */
void ngx_queues_api_pubsub_resource(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

/*
 * The first reads the resource in the path for call->apply.  The second takes
 * the update's result, and starts again after a conflict.
 */
void ngx_queues_api_pubsub_update(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_updated(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


/* The rest return NULL or NGX_ERROR after an error response. */

/* Creates api->data, of "size" bytes.  Sets api->reply to send the resource. */
void *ngx_queues_api_pubsub_call(ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind, size_t size);

/* A new resource's short id. */
ngx_int_t ngx_queues_api_pubsub_new_id(ngx_queues_api_t *api, ngx_str_t *id);

/*
 * Reads an update, by a table of ngx_queues_api_pubsub_patch_fields(), into
 * the resource and call->mask.  The mask may also be in the query.
 */
ngx_int_t ngx_queues_api_pubsub_read_patch(ngx_queues_api_t *api,
    const ngx_queues_api_field_t *fields, ngx_queues_base_field_t *paths,
    void *resource);

/* Reads the fields that Redis stores. */
ngx_int_t ngx_queues_api_pubsub_read_config(ngx_queues_api_t *api,
    ngx_str_t *config, const ngx_queues_api_field_t *fields, void *resource);

/* The short id of a full name in this project. */
ngx_int_t ngx_queues_api_pubsub_id_of(ngx_queues_api_t *api,
    ngx_str_t *name, ngx_queues_base_resource_e kind, ngx_str_t *id);

/* Checks that the principal has a further permission on a resource. */
ngx_int_t ngx_queues_api_pubsub_may(ngx_queues_api_t *api,
    const char *permission, ngx_str_t *id);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_RESOURCE_H_INCLUDED_ */
