
/*
 * A probe is "ID TIME": the shard's id, and the worker's clock when it was
 * sent.  So one that is delayed or repeated proves no more than it did then.
 */

#include "ngx_queues_redis_fence.h"
#include "../ngx_queues_redis_error.h"
#include "../../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_REDIS_BUS_CHANNEL  "ngxq:bus:"

/* ms before a SUBSCRIBE that is not confirmed is repeated */
#define NGX_QUEUES_REDIS_BUS_RETRY    1000

/* ms; no verdict needs an older probe */
#define NGX_QUEUES_REDIS_BUS_MAX_AGE  60000


static ngx_uint_t ngx_queues_redis_bus_free_index(
    ngx_queues_redis_shard_t *shard);
static ngx_str_t *ngx_queues_redis_bus_channel(void);
static void ngx_queues_redis_bus_subscribe(ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_bus_publish(ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_bus_publish_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_bus_subscribed(ngx_queues_redis_shard_t *witness);
static ngx_int_t ngx_queues_redis_bus_receive(ngx_queues_redis_shard_t *witness,
    ngx_str_t probe);


ngx_int_t
ngx_queues_redis_bus_open(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_bus_t *bus = &shard->fence->bus;

    static ngx_uint_t  last_id;

    bus->id = ++last_id;
    bus->index = ngx_queues_redis_bus_free_index(shard);

    return ngx_array_init(&bus->heard, shard->pool, 2,
                          sizeof(ngx_queues_redis_heard_t));
}


static ngx_uint_t
ngx_queues_redis_bus_free_index(ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t                 index, first;
    ngx_queues_redis_shard_t  *other;

    index = 0;

    do {
        first = index;

        for (other = ngx_queues_redis_shard_next(NULL);
             other;
             other = ngx_queues_redis_shard_next(other))
        {
            index += (other != shard && other->fence->bus.index == index);
        }

    } while (index != first);

    return index;
}


/* Of one or two primaries, the shard's own is the half that must confirm it. */

ngx_uint_t
ngx_queues_redis_bus_applies(void)
{
    ngx_uint_t                 primaries;
    ngx_queues_redis_shard_t  *shard;

    if (!ngx_queues_redis_map.conf->replicas_all) {
        return 0;
    }

    shard = ngx_queues_redis_next_owner(NULL);

    for (primaries = 0; shard && primaries < 3; primaries++) {
        shard = ngx_queues_redis_next_owner(shard);
    }

    return primaries == 3;
}


ngx_uint_t
ngx_queues_redis_bus_needed(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_verdict_t *verdict = &shard->fence->verdict;

    return (ngx_queues_redis_known_replicas(verdict)
            || ngx_queues_redis_verdict_wanted(verdict)
            || verdict->sends == NGX_QUEUES_REDIS_GATE_CLOSED)
           && ngx_queues_redis_bus_applies();
}


void
ngx_queues_redis_bus_poll(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_bus_t *bus = &shard->fence->bus;

    ngx_uint_t                 subscribed;
    ngx_queues_redis_shard_t  *other;

    /* a rejection stops sends, so the command is tried until it succeeds */

    if (bus->rejects_subscribe) {
        ngx_queues_redis_bus_subscribe(shard);
    }

    if (bus->rejects_publish) {
        ngx_queues_redis_bus_publish(shard);
    }

    if (!ngx_queues_redis_bus_needed(shard)
        || !ngx_queues_redis_verdict_needs_witnesses(&shard->fence->verdict,
                                                     shard->fence->mapped))
    {
        return;
    }

    subscribed = 0;

    for (other = ngx_queues_redis_next_owner(NULL);
         other;
         other = ngx_queues_redis_next_owner(other))
    {
        if (other != shard) {
            ngx_queues_redis_bus_subscribe(other);
            subscribed |= other->fence->bus.subscribed;
        }
    }

    if (subscribed) {
        ngx_queues_redis_bus_publish(shard);
    }
}


void
ngx_queues_redis_bus_inspected(ngx_queues_redis_shard_t *shard,
    ngx_uint_t is_denied)
{
    ngx_queues_redis_bus_t *bus = &shard->fence->bus;

    bus->paused = is_denied;

    /* the ACL explains a rejection, and will also show its end */

    if (is_denied) {
        bus->rejects_publish = 0;
        bus->rejects_subscribe = 0;
    }

    ngx_queues_redis_bus_poll(shard);
}


static ngx_str_t *
ngx_queues_redis_bus_channel(void)
{
    static ngx_str_t  channel;
    static u_char     name[sizeof(NGX_QUEUES_REDIS_BUS_CHANNEL) - 1
                           + NGX_QUEUES_REDIS_WORKER_LEN];

    if (channel.len == 0) {
        channel.data = name;
        channel.len = ngx_sprintf(name, NGX_QUEUES_REDIS_BUS_CHANNEL "%V",
                                  &ngx_queues_redis_worker)
                      - name;
    }

    return &channel;
}


static void
ngx_queues_redis_bus_subscribe(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_bus_t *bus = &shard->fence->bus;

    ngx_str_t  args[] = {
        ngx_string("SUBSCRIBE"), *ngx_queues_redis_bus_channel()
    };

    if (bus->subscribed || bus->paused
        || !ngx_queues_redis_link_usable(shard->hints)
        || (bus->subscribing
            && ngx_current_msec - bus->asked < NGX_QUEUES_REDIS_BUS_RETRY))
    {
        return;
    }

    bus->asked = ngx_current_msec;
    bus->subscribing = (ngx_queues_redis_link_post(shard->hints, args, 2)
                        == NGX_OK);
}


static void
ngx_queues_redis_bus_publish(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_bus_t *bus = &shard->fence->bus;

    u_char  probe[2 * NGX_INT_T_LEN + 1];

    ngx_str_t  args[] = {
        ngx_string("PUBLISH"), *ngx_queues_redis_bus_channel(), { 0, probe }
    };

    if (bus->publishing || bus->paused) {
        return;
    }

    args[2].len = ngx_sprintf(probe, "%ui %M", bus->id, ngx_current_msec)
                  - probe;

    if (ngx_queues_redis_link_query(shard->commands.link, args, 3,
                                    ngx_queues_redis_bus_publish_done)
        == NGX_OK)
    {
        bus->publishing = 1;
        bus->repeat = 0;
        bus->published = ngx_current_msec;
    }
}


static void
ngx_queues_redis_bus_publish_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;
    ngx_queues_redis_bus_t *bus = &l->shard->fence->bus;

    bus->publishing = 0;

    if (reply == NULL) {
        return;
    }

    if (reply->type != NGX_QUEUES_REDIS_ERROR) {
        bus->rejects_publish = 0;

    } else if (ngx_queues_redis_error_unavailable(&reply->str)) {
        bus->rejects_publish = 1;
        bus->paused = 1;
    }

    if (bus->repeat) {
        ngx_queues_redis_bus_poll(l->shard);
    }
}


ngx_int_t
ngx_queues_redis_bus_notified(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_bus_t *bus = &shard->fence->bus;

    if (reply->type == NGX_QUEUES_REDIS_ERROR) {

        /*
         * A proxy's error may name no command.  If it is for SSUBSCRIBE, a
         * second one follows for _wake.c, and the confirmation undoes this.
         */

        if (!bus->subscribing
            || !ngx_queues_redis_error_unavailable(&reply->str)
            || ngx_queues_redis_error_of_ping(&reply->str))
        {
            return NGX_DECLINED;
        }

        bus->subscribing = 0;
        bus->rejects_subscribe = 1;
        bus->paused = 1;

        return NGX_OK;
    }

    if (reply->nelts != 3
        || !ngx_queues_text_equal(&reply->elts[1].str,
                                  ngx_queues_redis_bus_channel()))
    {
        return NGX_DECLINED;
    }

    if (ngx_queues_text_is(&reply->elts[0].str, "subscribe")) {
        ngx_queues_redis_bus_subscribed(shard);
        return NGX_OK;
    }

    if (ngx_queues_text_is(&reply->elts[0].str, "message")) {
        return ngx_queues_redis_bus_receive(shard, reply->elts[2].str);
    }

    return NGX_DECLINED;
}


/* A new worker holds sends, so its first probes do not wait for the timer. */

static void
ngx_queues_redis_bus_subscribed(ngx_queues_redis_shard_t *witness)
{
    ngx_queues_redis_bus_t *bus = &witness->fence->bus;

    ngx_queues_redis_shard_t  *shard;

    bus->subscribing = 0;
    bus->subscribed = 1;

    if (bus->rejects_subscribe) {
        bus->rejects_subscribe = 0;
        bus->paused = 0;
    }

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        if (shard == witness) {
            continue;
        }

        if (shard->fence->bus.publishing) {
            shard->fence->bus.repeat = 1;

        } else {
            ngx_queues_redis_bus_poll(shard);
        }
    }
}


void
ngx_queues_redis_bus_unsubscribed(ngx_queues_redis_shard_t *shard)
{
    shard->fence->bus.subscribing = 0;
    shard->fence->bus.subscribed = 0;
}


/* NGX_DECLINED: this worker cannot have sent it. */

static ngx_int_t
ngx_queues_redis_bus_receive(ngx_queues_redis_shard_t *witness, ngx_str_t probe)
{
    off_t                      time;
    ngx_int_t                  id;
    ngx_str_t                  word;
    ngx_msec_t                 age, since;
    ngx_queues_redis_bus_t    *bus;
    ngx_queues_redis_heard_t  *heard;
    ngx_queues_redis_shard_t  *shard;

    if (ngx_queues_base_word(&probe, ' ', &word) != NGX_OK) {
        return NGX_DECLINED;
    }

    id = ngx_atoi(word.data, word.len);
    time = ngx_atoof(probe.data, probe.len);

    if (id == NGX_ERROR || time == NGX_ERROR) {
        return NGX_DECLINED;
    }

    shard = ngx_queues_redis_next_owner(NULL);

    while (shard && shard->fence->bus.id != (ngx_uint_t) id) {
        shard = ngx_queues_redis_next_owner(shard);
    }

    /* a primary also delivers its own probes */

    if (shard == NULL || shard == witness) {
        return NGX_OK;
    }

    /* the age of a time after the last probe wraps around */

    bus = &shard->fence->bus;
    age = bus->published - (ngx_msec_t) time;

    if (age > NGX_QUEUES_REDIS_BUS_MAX_AGE) {
        return NGX_DECLINED;
    }

    if (ngx_queues_redis_bus_heard(shard, witness, &since)
        && bus->published - since <= age)
    {
        return NGX_OK;
    }

    /* without memory, the witness does not count */

    while (bus->heard.nelts <= witness->fence->bus.index) {
        heard = ngx_array_push(&bus->heard);
        if (heard == NULL) {
            return NGX_OK;
        }

        heard->witness = 0;
    }

    heard = bus->heard.elts;
    heard += witness->fence->bus.index;

    heard->witness = witness->fence->bus.id;
    heard->sent = (ngx_msec_t) time;

    ngx_queues_redis_fence_update(shard);

    return NGX_OK;
}


ngx_uint_t
ngx_queues_redis_bus_heard(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_shard_t *witness, ngx_msec_t *since)
{
    ngx_uint_t index = witness->fence->bus.index;
    ngx_queues_redis_heard_t *heard = shard->fence->bus.heard.elts;

    if (index >= shard->fence->bus.heard.nelts
        || heard[index].witness != witness->fence->bus.id)
    {
        return 0;
    }

    /* an old timestamp must not wrap around */

    if (ngx_current_msec - heard[index].sent > NGX_QUEUES_REDIS_BUS_MAX_AGE) {
        heard[index].witness = 0;
        return 0;
    }

    *since = heard[index].sent;

    return 1;
}
