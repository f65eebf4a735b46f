
#include "ngx_queues_redis_listing.h"
#include "../ngx_queues_redis_text.h"


/* Replicas report once a second, and INFO truncates the lag to seconds. */
#define NGX_QUEUES_REDIS_SILENT_LAG  3          /* s */

/* "redis-cli --rdb" is listed too, but announces no port and no offset. */
#define ngx_queues_redis_is_backup(port, offset)  ((port) == 0 && (offset) == 0)


/* slave0:ip=10.0.0.2,port=6379,state=online,offset=1400,lag=0 */

ngx_int_t
ngx_queues_redis_listing_from_info(ngx_str_t *info,
    ngx_queues_redis_listing_t *listing)
{
    off_t                       port, offset;
    ngx_str_t                   role, rest, line, state, host;
    ngx_queues_redis_listed_t  *listed;

    role = ngx_queues_redis_text_field(info, "\nrole:", CR);

    if (ngx_queues_text_is(&role, "slave")) {
        return NGX_DECLINED;
    }

    listing->offset = ngx_queues_redis_text_number(info,
                                                   "\nmaster_repl_offset:", CR);
    listing->syncing = 0;
    listing->has_placeholder = 0;
    listing->nelts = 0;

    rest = *info;

    while (listing->nelts < NGX_QUEUES_REDIS_MAX_REPLICAS
           && ngx_queues_base_word(&rest, LF, &line) == NGX_OK)
    {
        state = ngx_queues_redis_text_field(&line, ",state=", ',');

        if (state.len == 0) {
            continue;
        }

        port = ngx_queues_redis_text_number(&line, ",port=", ',');
        offset = ngx_queues_redis_text_number(&line, ",offset=", ',');
        host = ngx_queues_redis_text_field(&line, ":ip=", ',');

        if (ngx_queues_redis_is_backup(port, offset)) {

            /* Redis Software's proxy lists this, but a backup has an address */

            listing->has_placeholder |= ngx_queues_text_is(&host, "0.0.0.0")
                                        && ngx_queues_text_is(&state, "online");
            continue;
        }

        if (ngx_queues_text_is(&state, "online")) {
            listed = &listing->elts[listing->nelts++];

        } else {
            listed = &listing->last_syncing;
            listing->syncing++;
        }

        listed->address = ngx_queues_redis_listing_address(&host, port);
        listed->host = host;
        listed->port = port;
        listed->offset = offset;
        listed->lag = ngx_queues_redis_text_number(&line, ",lag=", CR);
        listed->silent = listed->lag >= NGX_QUEUES_REDIS_SILENT_LAG;
    }

    return NGX_OK;
}


/* "master", the offset, the replicas; a replica is host, port and offset */

ngx_int_t
ngx_queues_redis_listing_from_role(ngx_queues_redis_reply_t *reply,
    ngx_queues_redis_listing_t *listing)
{
    off_t                       offset;
    ngx_int_t                   port;
    ngx_uint_t                  i, count;
    ngx_queues_redis_reply_t   *replicas, *fields;
    ngx_queues_redis_listed_t  *listed;

    if (reply->nelts != 3) {
        return NGX_DECLINED;
    }

    replicas = &reply->elts[2];

    listing->offset = reply->elts[1].integer;
    listing->syncing = 0;
    listing->has_placeholder = 0;
    listing->nelts = 0;

    count = ngx_min(replicas->nelts, NGX_QUEUES_REDIS_MAX_REPLICAS);

    for (i = 0; i < count; i++) {
        if (replicas->elts[i].nelts < 3) {
            return NGX_DECLINED;
        }

        fields = replicas->elts[i].elts;
        port = ngx_atoi(fields[1].str.data, fields[1].str.len);
        offset = ngx_atoof(fields[2].str.data, fields[2].str.len);

        if (ngx_queues_redis_is_backup(port, offset)) {
            continue;
        }

        listed = &listing->elts[listing->nelts++];

        listed->host = fields[0].str;
        listed->address = ngx_queues_redis_listing_address(&listed->host, port);
        listed->port = port;
        listed->offset = offset;
        listed->lag = 0;
        listed->silent = 0;
    }

    return NGX_OK;
}


uint32_t
ngx_queues_redis_listing_address(ngx_str_t *host, ngx_uint_t port)
{
    return ngx_murmur_hash2(host->data, host->len) + (uint32_t) port;
}
