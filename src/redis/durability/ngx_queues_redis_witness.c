
/*
 * Gathers the testimonies of the witnesses.  A worker polls every listed
 * sentinel.  In a cluster, a primary supports those that it hears: see _bus.h.
 *
 * With "off" or a number of replicas, it only has to respond.  No send depends
 * on the release of a replica then, so the ACL need not allow PUBLISH.
 */

#include "ngx_queues_redis_fence.h"
#include "../ngx_queues_redis_discovery.h"
#include "../ngx_queues_redis_error.h"


/* before a sentinel that denied SENTINEL MASTER is asked again */
#define NGX_QUEUES_REDIS_DENIED_PAUSE  10000     /* ms */


typedef struct {
    ngx_queues_redis_link_t       *link;
    ngx_queues_redis_testimony_t  *testimony;
    ngx_queues_redis_report_t      report;
    ngx_msec_t                     denied_at;
} ngx_queues_redis_witness_t;


typedef struct {
    ngx_array_t                    testimonies;
    ngx_queues_redis_witness_t    *sentinels;
    ngx_uint_t                     nsentinels;
    void                         (*handler)(ngx_queues_redis_shard_t *shard);
} ngx_queues_redis_witnesses_t;


static void ngx_queues_redis_witness_ready(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_witness_ask(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_witness_lost(ngx_queues_redis_link_t *l,
    ngx_queue_t *sent, ngx_queue_t *unsent);
static void ngx_queues_redis_witness_address_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_witness_master_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_witness_parse(ngx_queues_redis_report_t *report,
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


ngx_int_t
ngx_queues_redis_witness_init(ngx_queues_conf_redis_t *conf,
    void (*handler)(ngx_queues_redis_shard_t *shard))
{
    ngx_uint_t                     i;
    ngx_queues_redis_witnesses_t  *all;

    all = &ngx_queues_redis_witnesses;
    all->handler = handler;

    if (ngx_array_init(&all->testimonies, ngx_cycle->pool, conf->nseeds,
                       sizeof(ngx_queues_redis_testimony_t))
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (!ngx_queues_redis_mode_is(SENTINEL)) {
        return NGX_OK;
    }

    all->sentinels = ngx_pcalloc(ngx_cycle->pool,
                            conf->nseeds * sizeof(ngx_queues_redis_witness_t));
    if (all->sentinels == NULL) {
        return NGX_ERROR;
    }

    for (i = 0; i < conf->nseeds; i++) {
        all->sentinels[i].testimony = ngx_array_push(&all->testimonies);
        if (all->sentinels[i].testimony == NULL) {
            return NGX_ERROR;
        }

        ngx_memzero(all->sentinels[i].testimony,
                    sizeof(ngx_queues_redis_testimony_t));
    }

    all->nsentinels = conf->nseeds;

    return NGX_OK;
}


ngx_array_t *
ngx_queues_redis_witness_testimonies(ngx_queues_redis_shard_t *shard)
{
    ngx_array_t                   *testimonies;
    ngx_queues_redis_shard_t      *other;
    ngx_queues_redis_testimony_t  *testimony;

    testimonies = &ngx_queues_redis_witnesses.testimonies;

    if (ngx_queues_redis_mode_is(SENTINEL)) {
        return testimonies;
    }

    testimonies->nelts = 0;

    for (other = ngx_queues_redis_next_owner(NULL);
         other;
         other = ngx_queues_redis_next_owner(other))
    {
        testimony = ngx_array_push(testimonies);
        if (testimony == NULL) {
            return NULL;
        }

        ngx_memzero(testimony, sizeof(ngx_queues_redis_testimony_t));

        testimony->witnesses = 1;

        if (other == shard) {
            testimony->supports = 1;
            testimony->seen = ngx_current_msec;
            testimony->replicas = shard->fence->mapped;

        } else if (ngx_queues_redis_map.conf->replicas_all) {
            testimony->supports = ngx_queues_redis_bus_heard(shard, other,
                                                             &testimony->seen);

        } else {
            testimony->supports = ngx_queues_redis_link_usable(
                                                        other->commands.link);
            testimony->seen = other->commands.link->received;
        }
    }

    return testimonies;
}


void
ngx_queues_redis_witness_poll(void)
{
    ngx_uint_t                   i;
    ngx_queues_conf_redis_t     *conf;
    ngx_queues_redis_witness_t  *w;

    for (i = 0; i < ngx_queues_redis_witnesses.nsentinels; i++) {
        w = &ngx_queues_redis_witnesses.sentinels[i];

        if (w->link) {
            ngx_queues_redis_witness_ask(w->link);
            continue;
        }

        conf = ngx_queues_redis_sentinel_conf();

        w->link = ngx_queues_redis_link_create(conf, &conf->seeds[i],
                                               &ngx_queues_redis_witness_role);
        if (w->link) {
            w->link->data = w;
            ngx_queues_redis_link_start(w->link);
        }
    }
}


void
ngx_queues_redis_witness_reset(void)
{
    ngx_uint_t                   i;
    ngx_queues_redis_witness_t  *w;

    for (i = 0; i < ngx_queues_redis_witnesses.nsentinels; i++) {
        w = &ngx_queues_redis_witnesses.sentinels[i];

        /* replies that are on their way are about the former primary too */

        if (w->link) {
            ngx_queues_redis_link_destroy(w->link);
            w->link = NULL;
        }

        ngx_memzero(w->testimony, sizeof(ngx_queues_redis_testimony_t));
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
    ngx_queues_redis_witness_t *w = l->data;

    if (ngx_queues_redis_sentinel_ask(l, "GET-MASTER-ADDR-BY-NAME",
                                      ngx_queues_redis_witness_address_done)
        == NGX_OK)
    {
        w->report.asked = ngx_current_msec;
    }
}


static void
ngx_queues_redis_witness_lost(ngx_queues_redis_link_t *l, ngx_queue_t *sent,
    ngx_queue_t *unsent)
{
    ngx_queues_redis_witness_t *w = l->data;

    ngx_queues_redis_link_discard(l, sent, unsent);
    ngx_queues_redis_testimony_lost(w->testimony);
}


static void
ngx_queues_redis_witness_address_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_queues_redis_witness_t  *w;

    w = l->data;

    w->report.names = reply->nelts == 2
                      && ngx_queues_redis_witness_names_owner(
                                     &reply->elts[0].str, &reply->elts[1].str);

    if (!w->report.denied
        || ngx_current_msec - w->denied_at >= NGX_QUEUES_REDIS_DENIED_PAUSE)
    {
        (void) ngx_queues_redis_sentinel_ask(l, "MASTER",
                                         ngx_queues_redis_witness_master_done);
        return;
    }

    ngx_queues_redis_testify(w->testimony, &w->report);
    ngx_queues_redis_witnesses.handler(ngx_queues_redis_owner(0));
}


static void
ngx_queues_redis_witness_master_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_queues_redis_witness_t  *w;

    w = l->data;

    if (reply->type == NGX_QUEUES_REDIS_ARRAY) {
        ngx_queues_redis_witness_parse(&w->report, reply);
        ngx_queues_redis_testify(w->testimony, &w->report);

    } else if (ngx_queues_redis_error_unavailable(&reply->str)
               && ngx_strnstr(reply->str.data, "No such master",
                              reply->str.len)
                  == NULL)
    {
        w->report.denied = 1;
        w->denied_at = ngx_current_msec;

        ngx_queues_redis_testify(w->testimony, &w->report);

    } else {
        ngx_queues_redis_testimony_lost(w->testimony);
    }

    ngx_queues_redis_witnesses.handler(ngx_queues_redis_owner(0));
}


static void
ngx_queues_redis_witness_parse(ngx_queues_redis_report_t *report,
    ngx_queues_redis_reply_t *reply)
{
    ngx_int_t   n;
    ngx_str_t  *flags;

    flags = ngx_queues_redis_witness_field(reply, "flags");

    report->denied = 0;
    report->healthy = ngx_queues_text_is(flags, "master");
    report->failing_over = (ngx_strnstr(flags->data, "failover", flags->len)
                            != NULL);

    report->describes = ngx_queues_redis_witness_names_owner(
                                ngx_queues_redis_witness_field(reply, "ip"),
                                ngx_queues_redis_witness_field(reply, "port"));

    report->reply_age = ngx_queues_redis_witness_number(reply,
                                                        "last-ok-ping-reply");
    report->ping_age = ngx_queues_redis_witness_number(reply, "last-ping-sent");
    report->epoch = ngx_queues_redis_witness_number(reply, "config-epoch");

    n = ngx_queues_redis_witness_number(reply, "quorum");
    report->quorum = ngx_max(n, 0);

    n = ngx_queues_redis_witness_number(reply, "num-slaves");
    report->replicas = ngx_max(n, 0);

    n = ngx_queues_redis_witness_number(reply, "num-other-sentinels");
    report->sentinels = n + 1;
}


static ngx_uint_t
ngx_queues_redis_witness_names_owner(ngx_str_t *host, ngx_str_t *port)
{
    ngx_queues_conf_node_t  *node;

    node = ngx_queues_redis_owner(0)->node;

    return ngx_queues_text_equal(&node->host, host)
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
