
/*
 * The stored forms of a subscription's retry policy, "DELAYS PAUSE_ON
 * PAUSE_AFTER ACKNOWLEDGE_ON" with comma-separated lists, and of its rate
 * limit, "REQUESTS,PERIOD,BURST".  An empty text means none.  A policy's last
 * three words may be empty, and it has no trailing space.  A queue has the same
 * forms, and its rate limit counts messages.
 */

#ifndef _NGX_QUEUES_STORE_POLICY_H_INCLUDED_
#define _NGX_QUEUES_STORE_POLICY_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_STORE_DELAYS_MAX         20
#define NGX_QUEUES_STORE_RETRY_DELAY_MAX    86400      /* seconds */
#define NGX_QUEUES_STORE_STATUSES_MAX       10
#define NGX_QUEUES_STORE_STATUS_MIN         300
#define NGX_QUEUES_STORE_PAUSE_STATUS_MAX   599
#define NGX_QUEUES_STORE_ACK_STATUS_MAX     499
#define NGX_QUEUES_STORE_PAUSE_AFTER_MIN    60         /* seconds */
#define NGX_QUEUES_STORE_PAUSE_AFTER_MAX    1209600

/* with these, Lua's numbers hold a full burst exactly, in microseconds */
#define NGX_QUEUES_STORE_RATE_REQUESTS_MAX  1000000
#define NGX_QUEUES_STORE_RATE_PERIOD_MAX    604800     /* seconds */
#define NGX_QUEUES_STORE_RATE_BURST_MAX     10000

#define NGX_QUEUES_STORE_RATE_LEN           (3 * (NGX_INT64_LEN + 1))


typedef struct {
    ngx_uint_t  count;
    uint32_t    codes[NGX_QUEUES_STORE_STATUSES_MAX];
} ngx_queues_store_http_codes_t;


typedef struct {
    ngx_uint_t                     ndelays;            /* 0: no policy */
    uint32_t                       delays[NGX_QUEUES_STORE_DELAYS_MAX];  /* s */
    ngx_queues_store_http_codes_t  pause_on;
    int64_t                        pause_after;        /* seconds; 0: never */
    ngx_queues_store_http_codes_t  acknowledge_on;
} ngx_queues_store_retry_t;


typedef struct {
    int64_t     requests;                              /* 0: no limit */
    int64_t     period;                                /* seconds */
    int64_t     burst;
} ngx_queues_store_rate_t;


#pragma GCC visibility push(hidden)


/* A malformed text gives NGX_ERROR and the result of an empty text. */
ngx_int_t ngx_queues_store_retry_parse(const ngx_str_t *text,
    ngx_queues_store_retry_t *retry);
ngx_int_t ngx_queues_store_rate_parse(const ngx_str_t *text,
    ngx_queues_store_rate_t *rate);

ngx_uint_t ngx_queues_store_has_status(
    const ngx_queues_store_http_codes_t *statuses, ngx_uint_t status);

/* NGX_ERROR: out of memory.  An empty result still has data. */
ngx_int_t ngx_queues_store_retry_print(ngx_pool_t *pool,
    const ngx_queues_store_retry_t *retry, ngx_str_t *text);
ngx_int_t ngx_queues_store_rate_print(ngx_pool_t *pool,
    const ngx_queues_store_rate_t *rate, ngx_str_t *text);

/*
 * If both texts are limits, gives "wanted" the burst of "stored".  It then
 * points to buffer, which has NGX_QUEUES_STORE_RATE_LEN bytes.
 */
void ngx_queues_store_rate_keep_burst(u_char *buffer, ngx_str_t *wanted,
    const ngx_str_t *stored);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_POLICY_H_INCLUDED_ */
