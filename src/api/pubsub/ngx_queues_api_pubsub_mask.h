
/* Update masks of topics, subscriptions and snapshots. */

#ifndef _NGX_QUEUES_API_PUBSUB_MASK_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_MASK_H_INCLUDED_


#include "ngx_queues_api_pubsub.h"


/* the first bit of every resource's mask */
#define NGX_QUEUES_MASK_LABELS  1

/* the three bits of a duration, from the lowest of them */
#define ngx_queues_mask_seconds(bit)  ((uint64_t) (bit) << 1)
#define ngx_queues_mask_nanos(bit)    ((uint64_t) (bit) << 2)


/* Rows of a table of paths. */

#define ngx_queues_mask_path(name, bit)                                       \
    { ngx_string(name), bit, NGX_QUEUES_BASE_BELOW_NOTHING }

#define ngx_queues_mask_labels                                                \
    { ngx_string("labels"), NGX_QUEUES_MASK_LABELS, NGX_QUEUES_BASE_BELOW_KEY }

#define ngx_queues_mask_duration(name, bit)                                   \
    ngx_queues_mask_path(name, bit),                                          \
    ngx_queues_mask_path(name ".seconds", ngx_queues_mask_seconds(bit)),      \
    ngx_queues_mask_path(name ".nanos", ngx_queues_mask_nanos(bit))

/* a message that is always empty, so clearing any part changes nothing */
#define ngx_queues_mask_empty(name, bit)                                      \
    { ngx_string(name), bit, NGX_QUEUES_BASE_BELOW_FIELD }

#define ngx_queues_mask_end  { .bit = 0 }


#pragma GCC visibility push(hidden)


/*
 * Reads the body's updateMask, or else the query's, into a zeroed mask.  Its
 * keys are valid label keys.  NGX_ERROR after an error response.
 */
ngx_int_t ngx_queues_api_pubsub_read_mask(ngx_queues_api_input_t *in,
    ngx_queues_base_field_t *paths, ngx_queues_base_mask_t *mask);

/*
 * Sets or removes the labels that the mask names.  Both strings are as
 * ngx_queues_api_pubsub_read_labels() returns them.  NGX_ERROR after an error
 * response.
 */
ngx_int_t ngx_queues_api_pubsub_merge_labels(ngx_queues_api_t *api,
    ngx_str_t *labels, ngx_str_t *patch, ngx_queues_base_mask_t *mask);

/* Copies the parts of a duration that the mask names; 1 if it names any. */
ngx_uint_t ngx_queues_api_pubsub_merge_duration(
    ngx_queues_api_pubsub_time_t *time, ngx_queues_api_pubsub_time_t *patch,
    uint64_t mask, uint64_t bit);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_MASK_H_INCLUDED_ */
