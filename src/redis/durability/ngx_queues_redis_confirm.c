
/* The part of the verdict that decides whether a send is confirmed. */

#include "ngx_queues_redis_verdict.h"


ngx_uint_t
ngx_queues_redis_verdict_wanted(const ngx_queues_redis_verdict_t *verdict)
{
    ngx_uint_t  counted;

    if (!verdict->conf->replicas_all) {
        return verdict->conf->replicas;
    }

    /* only a cluster's slot map still shows the replicas, and their failure */

    if (verdict->conf->replicas_default && ngx_queues_redis_is_blind(verdict)) {
        return verdict->announced;
    }

    counted = ngx_queues_redis_replicas_census(&verdict->replicas).counted;

    return ngx_max(counted, ngx_queues_conf_min_replicas(verdict->conf));
}


ngx_int_t
ngx_queues_redis_verdict_confirm(ngx_queues_redis_verdict_t *verdict,
    ngx_uint_t acks, const ngx_queues_redis_listing_t *listing, ngx_msec_t now)
{
    ngx_uint_t  wanted;

    /* a send from before the pause shows nothing about the primary now */

    if (verdict->may_be_isolated) {
        if ((ngx_msec_int_t) (verdict->served - verdict->released) < 0) {
            return NGX_DECLINED;
        }

        verdict->may_be_isolated = 0;
    }

    if (!verdict->conf->replicas_all || listing == NULL) {

        if (verdict->conf->replicas_all
            && !verdict->conf->replicas_default && verdict->no_info)
        {
            ngx_queues_redis_replicas_expect(&verdict->replicas, acks, now);
        }

        /* the number may have changed during the wait */

        wanted = ngx_queues_redis_verdict_wanted(verdict);

        return acks >= ngx_min(verdict->awaited, wanted) ? NGX_OK
                                                         : NGX_DECLINED;
    }

    if (ngx_queues_redis_replicas_acknowledged(&verdict->replicas, listing,
                                               acks)
        && acks >= ngx_queues_conf_min_replicas(verdict->conf))
    {
        return NGX_OK;
    }

    /* a new replica has ended the wait in the place of another */

    wanted = ngx_queues_redis_verdict_wanted(verdict);

    return acks >= verdict->awaited && wanted > verdict->awaited ? NGX_AGAIN
                                                                 : NGX_DECLINED;
}


ngx_uint_t
ngx_queues_redis_verdict_reached(ngx_queues_redis_verdict_t *verdict,
    off_t offset, ngx_uint_t acks, const ngx_queues_redis_listing_t *listing,
    ngx_msec_t now)
{
    ngx_uint_t  i, count;

    /* the send may be older than the doubt, and a new replica would end it */

    if (!ngx_queues_redis_verdict_is_open(verdict)) {
        return 0;
    }

    count = 0;

    /* a replica at offset 0 may still be loading its copy */

    for (i = 0; offset && listing && i < listing->nelts; i++) {
        count += (listing->elts[i].offset >= offset);
    }

    acks = ngx_max(acks, count);

    verdict->awaited = ngx_queues_redis_verdict_wanted(verdict);

    /* an old acknowledgement must not keep a silent replica in service */

    return acks >= verdict->awaited
           && ngx_queues_redis_verdict_confirm(verdict, acks, listing, now)
              == NGX_OK;
}
