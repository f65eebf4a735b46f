
#include "ngx_queues_redis_discovery.h"
#include "ngx_queues_redis_error.h"
#include "ngx_queues_redis_watch.h"
#include "../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_REDIS_QUEUE_MAX    64

/* ms; the pause after a refused subscription doubles between these limits */
#define NGX_QUEUES_REDIS_MIN_PAUSE    500
#define NGX_QUEUES_REDIS_MAX_PAUSE    60000


static void ngx_queues_redis_wake_reply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_wake_error(ngx_queues_redis_link_t *l,
    ngx_str_t *text);
static void ngx_queues_redis_wake_push(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply);
static ngx_queues_redis_watch_t *ngx_queues_redis_wake_channel(
    ngx_queues_redis_reply_t *reply, ngx_uint_t *own);
static void ngx_queues_redis_wake_lost(ngx_queues_redis_link_t *l,
    ngx_queue_t *sent, ngx_queue_t *unsent);


static const ngx_queues_redis_role_t  ngx_queues_redis_wake_role = {
    ngx_string("hints"),
    ngx_string("ngx_queues-hints"),
    NGX_QUEUES_STAT_LINK_HINTS,
    0,
    ngx_queues_redis_wake_ready,
    ngx_queues_redis_wake_reply,
    ngx_queues_redis_wake_lost
};


ngx_int_t
ngx_queues_redis_wake_open(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_link_t  *l;

    l = ngx_queues_redis_link_create(ngx_queues_redis_map.conf, shard->node,
                                     &ngx_queues_redis_wake_role);
    if (l == NULL) {
        return NGX_ERROR;
    }

    l->shard = shard;
    l->leader = shard->commands.link;

    shard->hints = l;

    ngx_queues_redis_link_start(l);

    return NGX_OK;
}


void
ngx_queues_redis_wake_drop(ngx_queues_redis_link_t *l, const char *reason)
{
    if (ngx_queues_redis_link_usable(l)) {
        l->peers.turn++;
        ngx_queues_redis_link_drop(l, reason);
    }
}


void
ngx_queues_redis_wake_follow(ngx_queues_redis_link_t *commands)
{
    ngx_queues_redis_link_t  *l;

    l = commands->shard->hints;

    if (l->drop
        || l->state == NGX_QUEUES_REDIS_LINK_IDLE
        || l->state == NGX_QUEUES_REDIS_LINK_RESOLVING)
    {
        return;
    }

    /*
     * A replica takes subscribers, and the one that was the primary may have
     * taken this before the name or the socket led to the new one.
     */

    if (commands->moved) {
        ngx_queues_redis_link_drop(l, "the Redis primary changed");

    } else {
        ngx_queues_redis_peers_follow(l);
    }
}


static void
ngx_queues_redis_wake_reply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply)
{
    if (ngx_queues_redis_map.durability->notified(l->shard, reply) == NGX_OK) {
        return;
    }

    /* +PONG, or a rejected PING, only proves that the connection is alive */

    if (reply->type == NGX_QUEUES_REDIS_ARRAY) {
        ngx_queues_redis_wake_push(l, reply);

    } else if (reply->type == NGX_QUEUES_REDIS_ERROR
               && !ngx_queues_redis_error_of_ping(&reply->str))
    {
        ngx_queues_redis_wake_error(l, &reply->str);
    }
}


static void
ngx_queues_redis_wake_error(ngx_queues_redis_link_t *l, ngx_str_t *text)
{
    ngx_uint_t                  refused, news;
    ngx_queue_t                *q, *watches;
    ngx_queues_redis_watch_t   *watch;
    ngx_queues_redis_result_e   rc;

    watches = &ngx_queues_redis_wake.watches;
    rc = ngx_queues_redis_error_parse(text);

    refused = ngx_queues_redis_error_unavailable(text);
    news = !refused;

    /* the check of the commands sees an ACL, but not a proxy's rules */

    l->shard->no_hints |= (refused && rc != NGX_QUEUES_REDIS_NOPERM);

    /* MISCONF rejects PING, but never SSUBSCRIBE */

    if (rc != NGX_QUEUES_REDIS_MISCONF) {

        /* The error names no channel.  The next long poll subscribes again. */

        for (q = ngx_queue_head(watches); q != watches; q = ngx_queue_next(q)) {
            watch = ngx_queue_data(q, ngx_queues_redis_watch_t, queue);

            if (watch->link != l || watch->joined) {
                continue;
            }

            watch->link = NULL;

            if (refused) {
                news |= (watch->pause == 0);

                watch->refused = ngx_current_msec;
                watch->pause = watch->pause
                               ? ngx_min(2 * watch->pause,
                                         NGX_QUEUES_REDIS_MAX_PAUSE)
                               : NGX_QUEUES_REDIS_MIN_PAUSE;
            }
        }

        if (ngx_queues_redis_mode_is(CLUSTER)) {

            if (rc == NGX_QUEUES_REDIS_MOVED) {
                ngx_queues_redis_cluster_moved(l, text);
                ngx_queues_redis_wake_remap();
                return;
            }

            l->shard->unsubscribed = 1;
        }
    }

    if (!news || ngx_queues_redis_wake.logged == ngx_time()) {
        return;
    }

    ngx_queues_redis_wake.logged = ngx_time();

    if (rc == NGX_QUEUES_REDIS_MISCONF || rc == NGX_QUEUES_REDIS_BUSY
        || ngx_queues_redis_error_moved_on(rc))
    {
        ngx_queues_redis_error_log(NGX_LOG_ERR, &l->log, rc, text);
        return;
    }

    ngx_log_error(NGX_LOG_ERR, &l->log, 0,
                  "could not subscribe to wake-up notifications: \"%V\"; check "
                  "that the Redis user has +ssubscribe and &ngxq:* (meanwhile, "
                  "long polls can miss new messages)", text);
}


static void
ngx_queues_redis_wake_push(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply)
{
    ngx_str_t                  none, kind = ngx_null_string;
    ngx_uint_t                 own;
    ngx_queues_redis_reply_t  *queue;
    ngx_queues_redis_watch_t  *watch;

    if (reply->nelts && reply->elts[0].type == NGX_QUEUES_REDIS_STRING) {
        kind = reply->elts[0].str;
    }

    if (ngx_queues_text_is(&kind, "pong")) {
        return;
    }

    watch = ngx_queues_redis_wake_channel(reply, &own);

    if (watch == NULL) {
        goto unknown;
    }

    if (own && !ngx_queues_text_is(&kind, "smessage")) {
        return;
    }

    if (ngx_queues_text_is(&kind, "ssubscribe")) {

        if (ngx_queues_redis_owner(watch->slot) != l->shard) {

            if (watch->link == l) {
                ngx_queues_redis_watch_lost(watch);
            }

            return;
        }

        watch->link = l;
        watch->joined = 1;
        watch->pause = 0;

        l->shard->no_hints = 0;

        /* what was sent before it was joined gave no hint */

        ngx_str_null(&none);
        ngx_queues_redis_wake.handler(&watch->sn.str, &none, 0);
        return;
    }

    /* an empty id would say that anything may have changed */

    queue = &reply->elts[2];

    if (ngx_queues_text_is(&kind, "smessage")
        && queue->type == NGX_QUEUES_REDIS_STRING
        && queue->str.len && queue->str.len <= NGX_QUEUES_REDIS_QUEUE_MAX)
    {
        ngx_queues_redis_wake.handler(&watch->sn.str, &queue->str, own);
        return;
    }

    if (ngx_queues_text_is(&kind, "sunsubscribe")) {

        /* the slot has moved to another node */

        if (watch->link == l) {
            ngx_queues_redis_watch_lost(watch);
            ngx_queues_redis_watch_join(watch);
        }

        return;
    }

unknown:

    ngx_log_error(NGX_LOG_INFO, &l->log, 0,
                  "ignored an unexpected message from Redis");
}


static ngx_queues_redis_watch_t *
ngx_queues_redis_wake_channel(ngx_queues_redis_reply_t *reply, ngx_uint_t *own)
{
    ngx_str_t  key;

    if (reply->nelts != 3 || reply->elts[1].type != NGX_QUEUES_REDIS_STRING) {
        return NULL;
    }

    key = reply->elts[1].str;

    /* a worker's name is hexadecimal, so it does not end like the other one */

    *own = (key.len > NGX_QUEUES_REDIS_OWN_LEN && key.data[key.len - 1] != 'w');

    if (*own) {
        key.len -= NGX_QUEUES_REDIS_OWN_LEN;
    }

    if (key.len < NGX_QUEUES_REDIS_CHANNEL_LEN) {
        return NULL;
    }

    key.len -= NGX_QUEUES_REDIS_CHANNEL_LEN;

    if (ngx_memcmp(key.data + key.len, NGX_QUEUES_REDIS_CHANNEL,
                   NGX_QUEUES_REDIS_CHANNEL_LEN)
        != 0)
    {
        return NULL;
    }

    return ngx_queues_redis_watch_find(&key);
}


static void
ngx_queues_redis_wake_lost(ngx_queues_redis_link_t *l, ngx_queue_t *sent,
    ngx_queue_t *unsent)
{
    ngx_queue_t               *q, *watches;
    ngx_queues_redis_watch_t  *watch;

    watches = &ngx_queues_redis_wake.watches;

    ngx_queues_redis_link_discard(l, sent, unsent);
    ngx_queues_redis_map.durability->unsubscribed(l->shard);

    l->shard->no_hints = 0;

    for (q = ngx_queue_head(watches); q != watches; q = ngx_queue_next(q)) {
        watch = ngx_queue_data(q, ngx_queues_redis_watch_t, queue);

        if (watch->link == l
            || ngx_queues_redis_owner(watch->slot) == l->shard)
        {
            ngx_queues_redis_watch_lost(watch);
        }
    }
}
