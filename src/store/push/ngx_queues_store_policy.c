
#include "ngx_queues_store_policy.h"
#include "../../base/text/ngx_queues_base_text.h"


/* Parses up to "limit" comma-separated numbers from 1 to max. */

static ngx_int_t
ngx_queues_store_policy_parse(ngx_str_t text, uint32_t max, uint32_t *numbers,
    ngx_uint_t limit, ngx_uint_t *count)
{
    uint64_t   n;
    ngx_str_t  word;

    for (*count = 0; ngx_queues_base_word(&text, ',', &word) == NGX_OK;
         (*count)++)
    {
        if (*count == limit
            || ngx_queues_base_decimal_parse(&word, &n) != NGX_OK
            || n == 0 || n > max)
        {
            return NGX_ERROR;
        }

        numbers[*count] = (uint32_t) n;
    }

    return NGX_OK;
}


static u_char *
ngx_queues_store_policy_print(u_char *p, const uint32_t *numbers,
    ngx_uint_t count)
{
    ngx_uint_t  i;

    for (i = 0; i < count; i++) {
        p = ngx_sprintf(p, i ? ",%uD" : "%uD", numbers[i]);
    }

    return p;
}


ngx_int_t
ngx_queues_store_retry_parse(const ngx_str_t *text,
    ngx_queues_store_retry_t *retry)
{
    uint32_t    seconds;
    ngx_str_t   rest, delays, pause_on, pause_after;
    ngx_uint_t  count;

    rest = *text;
    ngx_str_null(&delays);
    ngx_str_null(&pause_on);
    ngx_str_null(&pause_after);

    (void) ngx_queues_base_word(&rest, ' ', &delays);
    (void) ngx_queues_base_word(&rest, ' ', &pause_on);
    (void) ngx_queues_base_word(&rest, ' ', &pause_after);

    if (delays.len
        && ngx_queues_store_policy_parse(pause_after,
                                         NGX_QUEUES_STORE_PAUSE_AFTER_MAX,
                                         &seconds, 1, &count)
           == NGX_OK
        && ngx_queues_store_policy_parse(delays,
                               NGX_QUEUES_STORE_RETRY_DELAY_MAX, retry->delays,
                               NGX_QUEUES_STORE_DELAYS_MAX, &retry->ndelays)
           == NGX_OK
        && ngx_queues_store_policy_parse(pause_on,
                                         NGX_QUEUES_STORE_PAUSE_STATUS_MAX,
                                         retry->pause_on.codes,
                                         NGX_QUEUES_STORE_STATUSES_MAX,
                                         &retry->pause_on.count)
           == NGX_OK
        && ngx_queues_store_policy_parse(rest, NGX_QUEUES_STORE_ACK_STATUS_MAX,
                                         retry->acknowledge_on.codes,
                                         NGX_QUEUES_STORE_STATUSES_MAX,
                                         &retry->acknowledge_on.count)
           == NGX_OK)
    {
        retry->pause_after = count ? seconds : 0;
        return NGX_OK;
    }

    ngx_memzero(retry, sizeof(ngx_queues_store_retry_t));

    return text->len ? NGX_ERROR : NGX_OK;
}


ngx_int_t
ngx_queues_store_retry_print(ngx_pool_t *pool,
    const ngx_queues_store_retry_t *retry, ngx_str_t *text)
{
    u_char  *p;

    text->data = ngx_pnalloc(pool, (retry->ndelays + retry->pause_on.count
                                    + retry->acknowledge_on.count + 2)
                                   * (NGX_INT32_LEN + 1));
    if (text->data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_queues_store_policy_print(text->data, retry->delays,
                                      retry->ndelays);
    *p++ = ' ';
    p = ngx_queues_store_policy_print(p, retry->pause_on.codes,
                                      retry->pause_on.count);
    *p++ = ' ';

    if (retry->pause_after) {
        p = ngx_sprintf(p, "%L", retry->pause_after);
    }

    *p++ = ' ';
    p = ngx_queues_store_policy_print(p, retry->acknowledge_on.codes,
                                      retry->acknowledge_on.count);

    while (p > text->data && p[-1] == ' ') {
        p--;
    }

    text->len = p - text->data;

    return NGX_OK;
}


ngx_uint_t
ngx_queues_store_has_status(const ngx_queues_store_http_codes_t *statuses,
    ngx_uint_t status)
{
    ngx_uint_t  i;

    for (i = 0; i < statuses->count; i++) {
        if (statuses->codes[i] == status) {
            return 1;
        }
    }

    return 0;
}


ngx_int_t
ngx_queues_store_rate_parse(const ngx_str_t *text,
    ngx_queues_store_rate_t *rate)
{
    uint32_t    numbers[3];
    ngx_uint_t  count;

    if (ngx_queues_store_policy_parse(*text, NGX_QUEUES_STORE_RATE_REQUESTS_MAX,
                                      numbers, 3, &count)
        == NGX_OK
        && count == 3)
    {
        *rate = (ngx_queues_store_rate_t) { numbers[0], numbers[1],
                                            numbers[2] };
        return NGX_OK;
    }

    ngx_memzero(rate, sizeof(ngx_queues_store_rate_t));

    return text->len ? NGX_ERROR : NGX_OK;
}


static ngx_str_t
ngx_queues_store_rate_text(u_char *buffer, const ngx_queues_store_rate_t *rate)
{
    u_char  *end;

    end = rate->requests ? ngx_sprintf(buffer, "%L,%L,%L", rate->requests,
                                       rate->period, rate->burst)
                         : buffer;

    return (ngx_str_t) { end - buffer, buffer };
}


ngx_int_t
ngx_queues_store_rate_print(ngx_pool_t *pool,
    const ngx_queues_store_rate_t *rate, ngx_str_t *text)
{
    u_char  *buffer;

    buffer = ngx_pnalloc(pool, NGX_QUEUES_STORE_RATE_LEN);
    if (buffer == NULL) {
        return NGX_ERROR;
    }

    *text = ngx_queues_store_rate_text(buffer, rate);

    return NGX_OK;
}


void
ngx_queues_store_rate_keep_burst(u_char *buffer, ngx_str_t *wanted,
    const ngx_str_t *stored)
{
    ngx_queues_store_rate_t  rate, stored_rate;

    (void) ngx_queues_store_rate_parse(wanted, &rate);
    (void) ngx_queues_store_rate_parse(stored, &stored_rate);

    if (rate.requests && stored_rate.requests) {
        rate.burst = stored_rate.burst;
        *wanted = ngx_queues_store_rate_text(buffer, &rate);
    }
}
