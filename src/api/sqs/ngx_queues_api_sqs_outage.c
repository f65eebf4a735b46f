
/*
 * Asks AWS's SDKs to wait at the start of a Redis outage.  Without
 * x-amz-retry-after, they use up their three attempts within 0.2 s.
 *
 * Dramatiq retries a job by sending a copy, and deletes the original even if
 * that send fails.  So a delete must not wait once a send can have given up.
 * The period therefore ends before the third attempt of any request in it.
 */

#include "ngx_queues_api_sqs.h"
#include "../../redis/ngx_queues_redis_status.h"


/* ms; the SDKs accept no longer delay */
#define NGX_QUEUES_SQS_OUTAGE_DELAY   5000
#define NGX_QUEUES_SQS_OUTAGE_PERIOD  (2 * NGX_QUEUES_SQS_OUTAGE_DELAY)

/* ms after a failure until the last delay that it has caused is over */
#define NGX_QUEUES_SQS_OUTAGE_SETTLED                                         \
    (NGX_QUEUES_SQS_OUTAGE_PERIOD + NGX_QUEUES_SQS_OUTAGE_DELAY + 1000)


static ngx_uint_t ngx_queues_sqs_has_two_attempts(ngx_http_request_t *r);


ngx_int_t
ngx_queues_sqs_outage(ngx_queues_api_t *api)
{
    ngx_http_request_t *r = api->op->request;

    ngx_queues_stat_outage_t  outage;

    static ngx_str_t  delay =
        ngx_string(ngx_value(NGX_QUEUES_SQS_OUTAGE_DELAY));

    outage = ngx_queues_redis_outage(&api->root);

    if (outage.began == 0
        || ngx_current_msec - outage.began >= NGX_QUEUES_SQS_OUTAGE_PERIOD)
    {
        return NGX_OK;
    }

    /* in these cases, a send can give up within the period */

    if ((api->route->flags & NGX_QUEUES_API_ACKNOWLEDGES)
        && (outage.calm < NGX_QUEUES_SQS_OUTAGE_SETTLED
            || ngx_queues_sqs_has_two_attempts(r)))
    {
        return NGX_OK;
    }

    /* the SDK for JavaScript obeys the first of the two headers */

    api->retry_after = NGX_QUEUES_SQS_OUTAGE_DELAY / 1000;

    return ngx_queues_http_add_header(r, "x-amz-retry-after", &delay);
}


/* amz-sdk-request: attempt=1; max=2 */

static ngx_uint_t
ngx_queues_sqs_has_two_attempts(ngx_http_request_t *r)
{
    ngx_str_t         rest, field;
    ngx_table_elt_t  *header;

    static ngx_str_t  name = ngx_string("amz-sdk-request");

    header = ngx_queues_api_last_header(&r->headers_in.headers, &name);
    if (header == NULL) {
        return 0;
    }

    rest = header->value;

    while (ngx_queues_base_word(&rest, ';', &field) == NGX_OK) {
        ngx_queues_base_trim(&field, " ");

        if (ngx_queues_text_is(&field, "max=2")) {
            return 1;
        }
    }

    return 0;
}
