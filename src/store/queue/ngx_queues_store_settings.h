
/*
 * The integer settings of a queue.  The store, both APIs and nginx.conf take
 * their names, defaults and ranges from this table; t/docs/settings.t compares
 * everything else with it.
 */

#ifndef _NGX_QUEUES_STORE_SETTINGS_H_INCLUDED_
#define _NGX_QUEUES_STORE_SETTINGS_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/*
 * A row has: the constant, the column of the Redis functions and the field of
 * the settings hash; the names in the Queues API, SQS and nginx.conf; the unit,
 * minimum, maximum, default, and the default of a queue that SQS creates.
 *
 * These five are also in the packed descriptor and at fixed positions of stored
 * replies.  Older nodes read both, so this list must not change.
 */

#define NGX_QUEUES_PACKED_SETTINGS(row)                                       \
    row(VISIBILITY, visibility, "vt",                                         \
        "visibilityTimeoutSeconds", "VisibilityTimeout", "visibility_timeout",\
        "seconds", 0, 43200, 30, 30)                                          \
    row(WAIT, wait, "wait",                                                   \
        "receiveWaitSeconds", "ReceiveMessageWaitTimeSeconds", "receive_wait",\
        "seconds", 0, 20, 0, 0)                                               \
    row(RETENTION, retention, "ret",                                          \
        "retentionSeconds", "MessageRetentionPeriod", "retention",            \
        "seconds", 60, 1209600, 345600, 345600)                               \
    row(DELAY, delay, "delay",                                                \
        "delaySeconds", "DelaySeconds", "delay",                              \
        "seconds", 0, 900, 0, 0)                                              \
    row(MAX_BYTES, max_bytes, "max",                                          \
        "maxMessageBytes", "MaximumMessageSize", "max_message_size",          \
        "bytes", 1024, 1048576, 262144, 1048576)

/*
 * Append new settings here.  They are stored in the settings hash, and follow
 * the fixed columns of a queue in arguments and replies.
 */

#define NGX_QUEUES_EXTRA_SETTINGS(row)                                        \
    row(MAX_BACKLOG, max_backlog, "mx",                                       \
        "maxBacklog", "MaxBacklog", "max_backlog",                            \
        "messages", 0, 1000000000, 0, 0)                                      \
    row(DEDUPLICATION_WINDOW, deduplication_window, "dd",                     \
        "deduplicationWindowSeconds", "DeduplicationWindowSeconds",           \
        "deduplication_window", "seconds", 0, 86400, 0, 0)

#define NGX_QUEUES_SETTINGS(row)                                              \
    NGX_QUEUES_PACKED_SETTINGS(row) NGX_QUEUES_EXTRA_SETTINGS(row)


#define ngx_queues_setting_index(id, ...)           NGX_QUEUES_STORE_##id,
#define ngx_queues_setting_member(id, column, ...)  int64_t column;

#define ngx_queues_setting_range(id, column, field, json, sqs, conf, unit,    \
                                 min, max, ...)                               \
    NGX_QUEUES_STORE_##id##_MIN = (min), NGX_QUEUES_STORE_##id##_MAX = (max),


typedef enum {
    NGX_QUEUES_SETTINGS(ngx_queues_setting_index)
    NGX_QUEUES_STORE_NSETTINGS
} ngx_queues_store_setting_e;


/* NGX_QUEUES_STORE_DELAY_MIN, NGX_QUEUES_STORE_DELAY_MAX and so on */
enum {
    NGX_QUEUES_SETTINGS(ngx_queues_setting_range)
    NGX_QUEUES_STORE_RECEIVES_MAX = 1000,
    NGX_QUEUES_STORE_GROUP_LIMIT_MAX = 10000
};


typedef struct {
    ngx_str_t     field;
    ngx_str_t     json;
    int64_t       initial;
    int64_t       sqs_initial;
} ngx_queues_store_setting_t;


/* an update leaves alone what is -1 */
typedef struct {
    union {
        int64_t   values[NGX_QUEUES_STORE_NSETTINGS];
        struct { NGX_QUEUES_SETTINGS(ngx_queues_setting_member) };
    };

    int64_t       by_content;            /* deduplication: 0, 1 */
    int64_t       max_receives;          /* 0: no dead-letter queue */
    ngx_str_t     dead_letter;           /* a ref; in replies the UUID */
    ngx_str_t     retry;                 /* see ngx_queues_store_policy.h;
                                            no data: unchanged */
    int64_t       paused;                /* 0, 1 */
    int64_t       fair_groups;           /* 0, 1 */
    int64_t       group_limit;           /* in flight per group; 0: none */
} ngx_queues_store_settings_t;


#pragma GCC visibility push(hidden)


extern const ngx_queues_store_setting_t  ngx_queues_store_settings[];


/* Sets everything to "unchanged". */
void ngx_queues_store_settings_init(ngx_queues_store_settings_t *settings);

/* Replaces "unchanged" with the defaults of a new queue. */
void ngx_queues_store_settings_complete(ngx_queues_store_settings_t *settings,
    ngx_uint_t sqs);

/* Turns fair groups on for a group limit.  NGX_ERROR if they are set to off. */
ngx_int_t ngx_queues_store_settings_imply_fair(
    ngx_queues_store_settings_t *settings);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SETTINGS_H_INCLUDED_ */
