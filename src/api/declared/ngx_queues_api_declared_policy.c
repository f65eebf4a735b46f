
/* Parses and checks the retry policy and the rate limits of queues_queue. */

#include "ngx_queues_api_declared.h"


#define ngx_queues_api_rate_fix(unit)                                         \
    "specify \"off\", or 1 to 1000000 " unit " per period of 1s to 7d, as in "\
    "\"100/m\" or \"5/10s\""


const char *
ngx_queues_api_declare_retry(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *stored)
{
    ngx_int_t                 seconds;
    ngx_str_t                 delay;
    ngx_queues_store_retry_t  retry = { .ndelays = 0 };

    if (ngx_queues_text_is(value, "off")) {
        value->len = 0;
    }

    while (ngx_queues_base_word(value, ',', &delay) == NGX_OK) {
        seconds = ngx_parse_time(&delay, 1);

        if (seconds < 1 || seconds > NGX_QUEUES_STORE_RETRY_DELAY_MAX
            || retry.ndelays == NGX_QUEUES_STORE_DELAYS_MAX)
        {
            return "specify \"off\", or 1 to 20 delays of 1s to 24h, as in "
                   "\"5s,1m,2h\"";
        }

        retry.delays[retry.ndelays++] = (uint32_t) seconds;
    }

    return ngx_queues_store_retry_print(cf->pool, &retry, stored) == NGX_OK
           ? NULL : NGX_CONF_ERROR;
}


const char *
ngx_queues_api_declare_rate(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *stored)
{
    ngx_str_t                requests;
    ngx_queues_store_rate_t  rate = { .burst = 1 };

    if (!ngx_queues_text_is(value, "off")) {
        (void) ngx_queues_base_word(value, '/', &requests);

        /* "10r/s", as in limit_req_zone */

        if (requests.len && requests.data[requests.len - 1] == 'r') {
            requests.len--;
        }

        /* a period can be only its unit, as in "100/m" */

        if (value->len == 1 && value->data[0] > '9'
            && ngx_queues_format(cf->temp_pool, value, "1%V", value) != NGX_OK)
        {
            return NGX_CONF_ERROR;
        }

        rate.requests = ngx_atoi(requests.data, requests.len);
        rate.period = ngx_parse_time(value, 1);

        if (rate.requests < 1
            || rate.requests > NGX_QUEUES_STORE_RATE_REQUESTS_MAX
            || rate.period < 1
            || rate.period > NGX_QUEUES_STORE_RATE_PERIOD_MAX)
        {
            return ngx_strcmp(param->name, "push_rate") == 0
                   ? ngx_queues_api_rate_fix("requests")
                   : ngx_queues_api_rate_fix("messages");
        }
    }

    return ngx_queues_store_rate_print(cf->pool, &rate, stored) == NGX_OK
           ? NULL : NGX_CONF_ERROR;
}


ngx_int_t
ngx_queues_api_declared_merge_policies(ngx_pool_t *pool,
    ngx_queues_store_target_t *target, ngx_queues_store_target_t *stored)
{
    u_char                    *rate;
    ngx_queues_store_retry_t   retry, stored_retry;

    (void) ngx_queues_store_retry_parse(&target->retry, &retry);
    (void) ngx_queues_store_retry_parse(&stored->retry, &stored_retry);

    if (retry.ndelays) {
        retry.pause_after = stored_retry.pause_after;
        retry.pause_on = stored_retry.pause_on;
        retry.acknowledge_on = stored_retry.acknowledge_on;

        if (ngx_queues_store_retry_print(pool, &retry, &target->retry)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    rate = ngx_pnalloc(pool, NGX_QUEUES_STORE_RATE_LEN);
    if (rate == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_store_rate_keep_burst(rate, &target->rate, &stored->rate);

    return NGX_OK;
}


/* The same rule as Settings.retention_warning(), for "nginx -t". */

void
ngx_queues_api_declared_check_retry(ngx_conf_t *cf,
    ngx_queues_api_declared_t *declared)
{
    u_char                       times[2][NGX_QUEUES_PARAM_AMOUNT_LEN];
    int64_t                      span;
    ngx_uint_t                   i, retries;
    ngx_queues_store_retry_t     retry;
    ngx_queues_store_settings_t  settings;

    (void) ngx_queues_store_retry_parse(&declared->settings.retry, &retry);

    if (retry.ndelays == 0) {
        return;
    }

    settings = declared->settings;
    retries = (settings.max_receives > 0)
              ? (ngx_uint_t) settings.max_receives - 1 : retry.ndelays;

    for (span = 0, i = 0; i < retries; i++) {
        span += retry.delays[ngx_min(i, retry.ndelays - 1)];
    }

    ngx_queues_store_settings_complete(&settings, 0);

    if (span >= settings.retention) {
        declared->retry_warned = (declared->push.len == 0);

        ngx_conf_log_error(NGX_LOG_WARN, cf, 0,
                           "the retries of queue \"%V\" take %s, but its "
                           "messages expire after %s: raise \"retention=\", or "
                           "shorten \"retry=\" or \"max_receives=\"",
                           &declared->address.path,
                           ngx_queues_param_print_time(times[0], span),
                           ngx_queues_param_print_time(times[1],
                                                       settings.retention));
    }
}
