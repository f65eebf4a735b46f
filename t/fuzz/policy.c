
/*
 * A stored retry policy or rate limit is either rejected, or parsed to values
 * that survive being printed and parsed again.
 */

#include "nginx.h"
#include "../../src/store/push/ngx_queues_store_policy.c" /* NOLINT */


/* Supports only %L and %uD. */

u_char *
ngx_sprintf(u_char *buf, const char *fmt, ...)
{
    int      len;
    char     digits[NGX_INT64_LEN + 1];
    int64_t  number;
    va_list  args;

    va_start(args, fmt);

    while (*fmt) {

        if (*fmt != '%') {
            *buf++ = *fmt++;
            continue;
        }

        if (fmt[1] == 'L') {
            number = va_arg(args, int64_t);
            fmt += sizeof("%L") - 1;

        } else {
            fuzz_assert(fmt[1] == 'u' && fmt[2] == 'D');
            number = va_arg(args, uint32_t);
            fmt += sizeof("%uD") - 1;
        }

        len = snprintf(digits, sizeof(digits), "%lld", (long long) number);
        buf = ngx_cpymem(buf, digits, len);
    }

    va_end(args);

    return buf;
}


static void
fuzz_retry(ngx_pool_t *pool, const ngx_str_t *text)
{
    ngx_str_t                 printed;
    ngx_queues_store_retry_t  retry = { 0 }, again = { 0 };

    if (ngx_queues_store_retry_parse(text, &retry) == NGX_OK) {
        fuzz_assert(retry.ndelays <= NGX_QUEUES_STORE_DELAYS_MAX
                    && retry.pause_on.count <= NGX_QUEUES_STORE_STATUSES_MAX
                    && retry.acknowledge_on.count
                       <= NGX_QUEUES_STORE_STATUSES_MAX);

        fuzz_assert(ngx_queues_store_retry_print(pool, &retry, &printed)
                    == NGX_OK);
        fuzz_assert(ngx_queues_store_retry_parse(&printed, &again) == NGX_OK);
    }

    fuzz_assert(memcmp(&retry, &again, sizeof(retry)) == 0);
}


static void
fuzz_rate(ngx_pool_t *pool, const ngx_str_t *text)
{
    ngx_str_t                printed;
    ngx_queues_store_rate_t  rate, again = { 0 };

    if (ngx_queues_store_rate_parse(text, &rate) == NGX_OK) {
        fuzz_assert(ngx_queues_store_rate_print(pool, &rate, &printed)
                    == NGX_OK);
        fuzz_assert(ngx_queues_store_rate_parse(&printed, &again) == NGX_OK);
    }

    fuzz_assert(memcmp(&rate, &again, sizeof(rate)) == 0);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t    text = fuzz_copy(data, size);
    ngx_pool_t  *pool = ngx_create_pool(NGX_DEFAULT_POOL_SIZE, &fuzz_log);

    fuzz_retry(pool, &text);
    fuzz_rate(pool, &text);

    ngx_destroy_pool(pool);
    free(text.data);

    return 0;
}
