
/*
 * Witnesses are the servers that elect a primary: the sentinels, or a cluster's
 * primaries.  An election needs more than half of them, so half of them can
 * confirm the present primary.  A worker connects to all sentinels only while
 * a replica is missing.
 */

#include "ngx_queues_redis_fence.h"
#include "../ngx_queues_redis_discovery.h"
#include "../ngx_queues_redis_error.h"
#include "../ngx_queues_redis_text.h"


/* before a sentinel that denied SENTINEL MASTER is asked again */
#define NGX_QUEUES_REDIS_DENIED_PAUSE  10000     /* ms */


typedef struct {
    ngx_queues_redis_link_t     *link;
    ngx_msec_t                   asked;
    ngx_msec_t                   seen;      /* when it last heard the primary */
    ngx_msec_t                   denied_at;

    ngx_int_t                    epoch;     /* of its configuration */
    ngx_uint_t                   replicas;
    ngx_uint_t                   sentinels; /* including itself */

    unsigned                     agrees:1;  /* on the primary's address */
    unsigned                     supports:1;    /* and seen is set */
    unsigned                     disagrees:1;
    unsigned                     failing_over:1;
    unsigned                     denied:1;
} ngx_queues_redis_witness_t;


typedef struct {
    ngx_queues_conf_redis_t     *conf;      /* with sentinel credentials */
    ngx_queues_redis_witness_t  *elts;      /* one per seed */
    ngx_uint_t                   nelts;     /* 0 without Sentinel */
    ngx_uint_t                   total;     /* listed or not */
} ngx_queues_redis_witnesses_t;


static ngx_uint_t ngx_queues_redis_witness_primaries(
    ngx_queues_redis_shard_t *shard, ngx_msec_t since);
static void ngx_queues_redis_witness_ready(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_witness_ask(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_witness_lost(ngx_queues_redis_link_t *l,
    ngx_queue_t *sent, ngx_queue_t *unsent);
static void ngx_queues_redis_witness_address_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_witness_master_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_witness_testify(ngx_queues_redis_witness_t *w,
    ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_witness_count(ngx_queues_redis_witness_t *w,
    ngx_queues_redis_reply_t *reply);
static ngx_uint_t ngx_queues_redis_witness_names_owner(ngx_str_t *host,
    ngx_str_t *port);
static ngx_str_t *ngx_queues_redis_witness_field(
    ngx_queues_redis_reply_t *reply, const char *name);
static ngx_int_t ngx_queues_redis_witness_number(
    ngx_queues_redis_reply_t *reply, const char *name);


static const ngx_queues_redis_role_t  ngx_queues_redis_witness_role = {
    ngx_string("fencing"),
    ngx_string("ngx_queues-fencing"),
    NGX_QUEUES_STAT_LINK_DISCOVERY,
    0,
    ngx_queues_redis_witness_ready,
    ngx_queues_redis_discovery_reply,
    ngx_queues_redis_witness_lost
};

static ngx_queues_redis_witnesses_t  ngx_queues_redis_witnesses;


#define ngx_queues_redis_each_witness(w)                                      \
    for ((w) = ngx_queues_redis_witnesses.elts;                               \
         (w) && (w) < ngx_queues_redis_witnesses.elts                         \
                      + ngx_queues_redis_witnesses.nelts;                     \
         (w)++)

#define ngx_queues_redis_witness_of(l)                                        \
    (&ngx_queues_redis_witnesses.elts[(l)->node - (l)->conf->seeds])


ngx_int_t
ngx_queues_redis_witness_init(ngx_queues_conf_redis_t *conf)
{
    ngx_queues_redis_witnesses_t  *all;

    if (!ngx_queues_redis_mode_is(SENTINEL)) {
        return NGX_OK;
    }

    all = &ngx_queues_redis_witnesses;

    all->elts = ngx_pcalloc(ngx_cycle->pool,
                            conf->nseeds * sizeof(ngx_queues_redis_witness_t));
    if (all->elts == NULL) {
        return NGX_ERROR;
    }

    all->conf = ngx_queues_redis_sentinel_conf();
    all->nelts = conf->nseeds;
    all->total = conf->nseeds;

    return NGX_OK;
}


ngx_uint_t
ngx_queues_redis_witness_confirms(ngx_queues_redis_shard_t *shard,
    ngx_msec_t since)
{
    ngx_int_t                    ours, theirs;
    ngx_uint_t                   votes;
    ngx_queues_redis_witness_t  *w;

    if (!ngx_queues_redis_mode_is(SENTINEL)) {
        return ngx_queues_redis_witness_primaries(shard, since);
    }

    votes = 0;
    ours = 0;
    theirs = 0;

    ngx_queues_redis_each_witness(w) {

        if (w->supports && !ngx_queues_redis_is_before(w->seen, since)) {
            votes++;
            ours = ngx_max(ours, w->epoch);

        } else if (w->disagrees) {
            theirs = ngx_max(theirs, w->epoch);
        }
    }

    /* a sentinel that names another primary may just be out of date */

    return 2 * votes >= ngx_queues_redis_witnesses.total && theirs <= ours;
}


/* A worker that reaches the primary and half of all is with the majority. */

static ngx_uint_t
ngx_queues_redis_witness_primaries(ngx_queues_redis_shard_t *shard,
    ngx_msec_t since)
{
    ngx_uint_t                 total, votes;
    ngx_queues_redis_shard_t  *other;

    total = 0;
    votes = 0;

    for (other = ngx_queues_redis_next_owner(NULL);
         other;
         other = ngx_queues_redis_next_owner(other))
    {
        total++;

        votes += other == shard
                 || (ngx_queues_redis_link_usable(other->commands.link)
                     && !ngx_queues_redis_is_before(
                                       other->commands.link->received, since));
    }

    return 2 * votes >= total;
}


ngx_uint_t
ngx_queues_redis_witness_failing_over(void)
{
    ngx_queues_redis_witness_t  *w;

    ngx_queues_redis_each_witness(w) {
        if (w->failing_over) {
            return 1;
        }
    }

    return 0;
}


ngx_uint_t
ngx_queues_redis_witness_denied(void)
{
    ngx_queues_redis_witness_t  *w;

    ngx_queues_redis_each_witness(w) {
        if (w->denied) {
            return 1;
        }
    }

    return 0;
}


ngx_uint_t
ngx_queues_redis_witness_unlisted(void)
{
    return ngx_queues_redis_witnesses.total - ngx_queues_redis_witnesses.nelts;
}


void
ngx_queues_redis_witness_poll(void)
{
    ngx_queues_conf_redis_t     *conf;
    ngx_queues_redis_witness_t  *w;

    conf = ngx_queues_redis_witnesses.conf;

    ngx_queues_redis_each_witness(w) {

        if (w->link) {
            ngx_queues_redis_witness_ask(w->link);
            continue;
        }

        w->link = ngx_queues_redis_link_create(conf,
                              &conf->seeds[w - ngx_queues_redis_witnesses.elts],
                              &ngx_queues_redis_witness_role);
        if (w->link) {
            ngx_queues_redis_link_start(w->link);
        }
    }
}


void
ngx_queues_redis_witness_stop(void)
{
    ngx_queues_redis_witness_t  *w;

    ngx_queues_redis_each_witness(w) {

        if (w->link == NULL) {
            continue;
        }

        ngx_queues_redis_link_destroy(w->link);

        w->link = NULL;
        w->supports = 0;
        w->disagrees = 0;
        w->replicas = 0;
        w->sentinels = 0;
    }
}


static void
ngx_queues_redis_witness_ready(ngx_queues_redis_link_t *l)
{
    /* each query has a time limit, and a PING would confuse the replies */

    ngx_del_timer(&l->alive);

    ngx_queues_redis_witness_ask(l);
}


static void
ngx_queues_redis_witness_ask(ngx_queues_redis_link_t *l)
{
    if (ngx_queues_redis_sentinel_ask(l, "GET-MASTER-ADDR-BY-NAME",
                                      ngx_queues_redis_witness_address_done)
        == NGX_OK)
    {
        ngx_queues_redis_witness_of(l)->asked = ngx_current_msec;
    }
}


/* What a sentinel has seen stays true, but its counts and plans may not. */

static void
ngx_queues_redis_witness_lost(ngx_queues_redis_link_t *l, ngx_queue_t *sent,
    ngx_queue_t *unsent)
{
    ngx_queues_redis_witness_t  *w;

    ngx_queues_redis_link_discard(l, sent, unsent);

    w = ngx_queues_redis_witness_of(l);

    w->failing_over = 0;
    w->replicas = 0;
    w->sentinels = 0;
}


static void
ngx_queues_redis_witness_address_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_queues_redis_witness_t  *w;

    w = ngx_queues_redis_witness_of(l);

    w->agrees = reply->nelts == 2
                && ngx_queues_redis_witness_names_owner(&reply->elts[0].str,
                                                        &reply->elts[1].str);

    if (w->denied) {

        /* enough for the start of "all", the only use while fencing is off */

        w->supports = w->agrees;
        w->seen = w->asked;
    }

    ngx_queues_redis_witness_survey(l);
}


void
ngx_queues_redis_witness_survey(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_witness_t  *w;

    w = ngx_queues_redis_witness_of(l);

    if (!w->denied
        || ngx_current_msec - w->denied_at >= NGX_QUEUES_REDIS_DENIED_PAUSE)
    {
        (void) ngx_queues_redis_sentinel_ask(l, "MASTER",
                                         ngx_queues_redis_witness_master_done);
        return;
    }

    ngx_queues_redis_fence_update(ngx_queues_redis_owner(0));
}


static void
ngx_queues_redis_witness_master_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_queues_redis_witness_t  *w;

    w = ngx_queues_redis_witness_of(l);

    if (reply->type == NGX_QUEUES_REDIS_ARRAY) {
        w->denied = 0;

        ngx_queues_redis_witness_count(w, reply);

        if (l == w->link) {
            ngx_queues_redis_witness_testify(w, reply);
        }

    } else if (ngx_queues_redis_error_unavailable(&reply->str)
               && ngx_strnstr(reply->str.data, "No such master",
                              reply->str.len)
                  == NULL)
    {
        w->denied = 1;
        w->denied_at = ngx_current_msec;
    }

    ngx_queues_redis_fence_update(ngx_queues_redis_owner(0));
}


static void
ngx_queues_redis_witness_testify(ngx_queues_redis_witness_t *w,
    ngx_queues_redis_reply_t *reply)
{
    ngx_int_t    age;
    ngx_str_t   *flags;
    ngx_uint_t   leads;

    flags = ngx_queues_redis_witness_field(reply, "flags");
    age = ngx_queues_redis_witness_number(reply, "last-ok-ping-reply");
    leads = (ngx_strnstr(flags->data, "failover", flags->len) != NULL);

    w->epoch = ngx_queues_redis_witness_number(reply, "config-epoch");
    w->disagrees = !w->agrees;
    w->failing_over = 0;

    if (!ngx_queues_redis_witness_names_owner(
                                 ngx_queues_redis_witness_field(reply, "ip"),
                                 ngx_queues_redis_witness_field(reply, "port")))
    {
        /*
         * The leader of a failover names the new primary, but describes the old
         * one until it has reconfigured all replicas.
         */

        w->supports = w->agrees && leads;
        w->seen = w->asked;
        return;
    }

    w->supports = w->agrees && age >= 0
                  && ngx_queues_text_is(flags, "master");
    w->seen = w->asked - age;
    w->failing_over = leads;
}


/* A sentinel that was just started or reset knows too few, so the most win. */

static void
ngx_queues_redis_witness_count(ngx_queues_redis_witness_t *w,
    ngx_queues_redis_reply_t *reply)
{
    ngx_int_t   n;
    ngx_uint_t  replicas, total;

    n = ngx_queues_redis_witness_number(reply, "num-slaves");
    w->replicas = ngx_max(n, 0);

    n = ngx_queues_redis_witness_number(reply, "num-other-sentinels");
    w->sentinels = n + 1;

    replicas = w->replicas;
    total = ngx_max(w->sentinels, ngx_queues_redis_witnesses.nelts);

    ngx_queues_redis_each_witness(w) {
        if (w->link) {
            replicas = ngx_max(replicas, w->replicas);
            total = ngx_max(total, w->sentinels);
        }
    }

    ngx_queues_redis_witnesses.total = total;

    ngx_queues_redis_replicas_announce(ngx_queues_redis_owner(0), replicas);
}


static ngx_uint_t
ngx_queues_redis_witness_names_owner(ngx_str_t *host, ngx_str_t *port)
{
    ngx_queues_conf_node_t  *node;

    node = ngx_queues_redis_owner(0)->node;

    return ngx_queues_redis_text_equal(&node->host, host)
           && ngx_atoi(port->data, port->len) == node->port;
}


/* The reply alternates names and values.  A missing value is empty. */

static ngx_str_t *
ngx_queues_redis_witness_field(ngx_queues_redis_reply_t *reply,
    const char *name)
{
    ngx_uint_t  i;

    static ngx_str_t  none = ngx_string("");

    for (i = 0; i + 1 < reply->nelts; i += 2) {
        if (ngx_queues_text_is(&reply->elts[i].str, name)
            && reply->elts[i + 1].str.len)
        {
            return &reply->elts[i + 1].str;
        }
    }

    return &none;
}


static ngx_int_t
ngx_queues_redis_witness_number(ngx_queues_redis_reply_t *reply,
    const char *name)
{
    ngx_str_t  *value;

    value = ngx_queues_redis_witness_field(reply, name);

    return ngx_atoi(value->data, value->len);
}
