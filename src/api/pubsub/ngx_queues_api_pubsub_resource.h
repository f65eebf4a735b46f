
/*
 * What topics, subscriptions and snapshots share.
 *
 * Redis stores a resource's fields as JSON, in the form that responses have.
 * An update reads them, replaces the fields in its mask, and writes them back
 * unless another update came first.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_RESOURCE_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_RESOURCE_H_INCLUDED_


#include "ngx_queues_api_pubsub_mask.h"


/* seconds: the shortest and the longest a message is kept for */
#define NGX_QUEUES_API_PUBSUB_RETENTION_MIN  600
#define NGX_QUEUES_API_PUBSUB_RETENTION_MAX  2678400

/* a duration in seconds, rounded up; 0 if it is not given */
#define ngx_queues_api_pubsub_seconds(time)                                   \
    ((time)->value.seconds + ((time)->value.ns > 0))


#define ngx_queues_api_pubsub_kind(api)                                       \
    ((const ngx_queues_api_pubsub_kind_t *) (api)->route->data)


/* a kind of resource, as the data of its routes; a row is the store's struct */
typedef struct {
    const char                          *plural;
    const ngx_queues_function_t         *get;
    const ngx_queues_function_t         *list;
    size_t                               row_size;
    size_t                               name_offset;
    void                               (*write)(ngx_queues_json_t *out,
                                             ngx_queues_api_t *api, void *row);

    /* updates only: gets the current resource, and starts the store call */
    ngx_queues_api_reply_pt              apply;
} ngx_queues_api_pubsub_kind_t;


#pragma GCC visibility push(hidden)


extern const ngx_queues_api_pubsub_kind_t  ngx_queues_api_topics,
    ngx_queues_api_topic_subs, ngx_queues_api_topic_snaps, ngx_queues_api_snaps,
    ngx_queues_api_pubsub_subs, ngx_queues_api_pubsub_counts;


void ngx_queues_api_topic_create(ngx_queues_api_t *api);
void ngx_queues_api_topic_update(ngx_queues_api_t *api);
void ngx_queues_api_snap_create(ngx_queues_api_t *api);
void ngx_queues_api_snap_update(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_seek(ngx_queues_api_t *api);


/* Respond with the resource in the path, and with a page of a list. */
void ngx_queues_api_pubsub_get(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_list(ngx_queues_api_t *api);

/* Deletes or detaches the resource: the route's data is the Redis function. */
void ngx_queues_api_pubsub_remove(ngx_queues_api_t *api);

/* Responds with the result's resource, or with its error. */
void ngx_queues_api_pubsub_resource(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

/*
 * The first reads the resource in the path for kind->apply.  The second takes
 * the update's result, and starts again after a conflict.
 */
void ngx_queues_api_pubsub_update(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_updated(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


/* The rest return NULL or NGX_ERROR after an error response. */

/* A new resource's short id. */
ngx_int_t ngx_queues_api_pubsub_new_id(ngx_queues_api_t *api, ngx_str_t *id);

/*
 * Reads {"NAME": {...}, "updateMask": "..."} into the resource and the mask.
 * The mask may also be in the query.
 */
ngx_int_t ngx_queues_api_pubsub_read_patch(ngx_queues_api_t *api,
    const char *name, const ngx_queues_api_field_t *fields, void *resource,
    ngx_queues_base_field_t *paths, ngx_queues_base_mask_t *mask);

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
