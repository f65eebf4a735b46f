
/*
 * The "retryPolicy" and "rateLimit" of a subscription or queue, in requests and
 * responses.
 */

#include "ngx_queues_api_subscriptions.h"


/* Reads an array of integers in the field's range. */

static ngx_int_t
ngx_queues_api_read_numbers(ngx_queues_api_input_t *in, uint32_t *numbers,
    ngx_uint_t fewest, ngx_uint_t most, ngx_uint_t *count)
{
    int64_t                      n;
    ngx_queues_api_input_t       item;
    ngx_queues_base_json_iter_t  it;

    if (in->value.type != NGX_QUEUES_BASE_JSON_ARRAY
        || (*count = ngx_queues_api_count_items(in)) < fewest || *count > most)
    {
        return ngx_queues_api_reject(in, "must be an array of %ui to %ui "
                                         "integers", fewest, most);
    }

    ngx_queues_api_items(in, &it, &item);

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) {

        if (ngx_queues_api_read_in_range(&item, in->field, &n) != NGX_OK) {
            return NGX_ERROR;
        }

        numbers[item.index] = (uint32_t) n;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_read_delays(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_retry_t *retry = member;

    return ngx_queues_api_read_numbers(in, retry->delays, 1,
                                       NGX_QUEUES_STORE_DELAYS_MAX,
                                       &retry->ndelays);
}


static ngx_int_t
ngx_queues_api_read_statuses(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_http_codes_t *statuses = member;

    return ngx_queues_api_read_numbers(in, statuses->codes, 0,
                                       NGX_QUEUES_STORE_STATUSES_MAX,
                                       &statuses->count);
}


static ngx_int_t
ngx_queues_api_read_acknowledge_on(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_retry_t *retry = member;

    ngx_uint_t  i, status;

    if (ngx_queues_api_read_statuses(in, &retry->acknowledge_on) != NGX_OK) {
        return NGX_ERROR;
    }

    for (i = 0; i < retry->acknowledge_on.count; i++) {
        status = retry->acknowledge_on.codes[i];

        if (status == NGX_HTTP_REQUEST_TIME_OUT
            || status == NGX_HTTP_TOO_MANY_REQUESTS)
        {
            return ngx_queues_api_reject(in, "must not contain %ui, which asks "
                                             "for a retry", status);
        }

        /* fields are read in the table's order, so pause_on is complete */

        if (ngx_queues_store_has_status(&retry->pause_on, status)) {
            return ngx_queues_api_reject(in, "must not contain %ui, which is "
                                             "also in pauseOn", status);
        }
    }

    return NGX_OK;
}


#define NGX_QUEUES_API_DELAYS_FIELD                                           \
    { ngx_string("delaysSeconds"), ngx_queues_api_read_delays,                \
      .min = 1, .max = NGX_QUEUES_STORE_RETRY_DELAY_MAX,                      \
      .flags = NGX_QUEUES_API_ALWAYS }

static const ngx_queues_api_field_t  ngx_queues_api_queue_retry_fields[] = {
    NGX_QUEUES_API_DELAYS_FIELD,
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_retry_fields[] = {
    NGX_QUEUES_API_DELAYS_FIELD,
    ngx_queues_api_field("pauseOn", ngx_queues_api_read_statuses,
                         ngx_queues_store_retry_t, pause_on,
                         .min = NGX_QUEUES_STORE_STATUS_MIN,
                         .max = NGX_QUEUES_STORE_PAUSE_STATUS_MAX),
    ngx_queues_api_field("pauseAfterSeconds", ngx_queues_api_read_integer,
                         ngx_queues_store_retry_t, pause_after,
                         .min = NGX_QUEUES_STORE_PAUSE_AFTER_MIN,
                         .max = NGX_QUEUES_STORE_PAUSE_AFTER_MAX),
    { ngx_string("acknowledgeOn"), ngx_queues_api_read_acknowledge_on,
      .min = NGX_QUEUES_STORE_STATUS_MIN,
      .max = NGX_QUEUES_STORE_ACK_STATUS_MAX },
    ngx_queues_api_null_field
};

#define ngx_queues_api_rate_fields(unit)                                      \
    ngx_queues_api_field(unit, ngx_queues_api_read_integer,                   \
                         ngx_queues_store_rate_t, requests,                   \
                         .min = 1, .max = NGX_QUEUES_STORE_RATE_REQUESTS_MAX, \
                         .flags = NGX_QUEUES_API_ALWAYS),                     \
    ngx_queues_api_field("periodSeconds", ngx_queues_api_read_integer,        \
                         ngx_queues_store_rate_t, period,                     \
                         .min = 1, .max = NGX_QUEUES_STORE_RATE_PERIOD_MAX),  \
    ngx_queues_api_field("burst", ngx_queues_api_read_integer,                \
                         ngx_queues_store_rate_t, burst,                      \
                         .min = 1, .max = NGX_QUEUES_STORE_RATE_BURST_MAX)

static const ngx_queues_api_field_t  ngx_queues_api_request_rate_fields[] = {
    ngx_queues_api_rate_fields("requests"),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_message_rate_fields[] = {
    ngx_queues_api_rate_fields("messages"),
    ngx_queues_api_null_field
};


static ngx_int_t
ngx_queues_api_read_retry(ngx_queues_api_input_t *in,
    const ngx_queues_api_field_t *fields, ngx_str_t *stored)
{
    ngx_queues_store_retry_t  retry = { .ndelays = 0 };

    if (in->value.raw.data == NULL) {
        return NGX_OK;
    }

    if (!ngx_queues_api_absent(in)
        && ngx_queues_api_read(in, fields, &retry) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_retry_print(in->api->op->pool, &retry, stored)
           == NGX_OK ? NGX_OK : ngx_queues_api_no_memory(in->api);
}


ngx_int_t
ngx_queues_api_read_retry_policy(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_read_retry(in, ngx_queues_api_retry_fields, member);
}


ngx_int_t
ngx_queues_api_read_queue_retry(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_read_retry(in, ngx_queues_api_queue_retry_fields,
                                     member);
}


static ngx_int_t
ngx_queues_api_read_rate(ngx_queues_api_input_t *in,
    const ngx_queues_api_field_t *fields, ngx_str_t *stored)
{
    ngx_queues_store_rate_t  rate = { .period = 1, .burst = 1 };

    if (in->value.raw.data == NULL) {
        return NGX_OK;
    }

    if (!ngx_queues_api_absent(in)
        && ngx_queues_api_read(in, fields, &rate) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_rate_print(in->api->op->pool, &rate, stored)
           == NGX_OK ? NGX_OK : ngx_queues_api_no_memory(in->api);
}


ngx_int_t
ngx_queues_api_read_rate_limit(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_read_rate(in, ngx_queues_api_request_rate_fields,
                                    member);
}


ngx_int_t
ngx_queues_api_read_queue_rate(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_read_rate(in, ngx_queues_api_message_rate_fields,
                                    member);
}


static void
ngx_queues_api_numbers_write(ngx_queues_json_t *out, const char *name,
    uint32_t *numbers, ngx_uint_t count)
{
    ngx_uint_t  i;

    if (count == 0) {
        return;
    }

    ngx_queues_json_array(out, name);

    for (i = 0; i < count; i++) {
        ngx_queues_json_uint(out, NULL, numbers[i]);
    }

    ngx_queues_json_end_array(out);
}


ngx_uint_t
ngx_queues_api_retry_write(ngx_queues_json_t *out, ngx_str_t *stored)
{
    ngx_queues_store_retry_t  retry;

    if (ngx_queues_store_retry_parse(stored, &retry) != NGX_OK
        || retry.ndelays == 0)
    {
        return 0;
    }

    ngx_queues_json_object(out, "retryPolicy");
    ngx_queues_api_numbers_write(out, "delaysSeconds", retry.delays,
                                 retry.ndelays);
    ngx_queues_api_numbers_write(out, "pauseOn", retry.pause_on.codes,
                                 retry.pause_on.count);
    ngx_queues_api_numbers_write(out, "acknowledgeOn",
                                 retry.acknowledge_on.codes,
                                 retry.acknowledge_on.count);

    if (retry.pause_after) {
        ngx_queues_json_int(out, "pauseAfterSeconds", retry.pause_after);
    }

    ngx_queues_json_end_object(out);

    return 1;
}


ngx_uint_t
ngx_queues_api_rate_write(ngx_queues_json_t *out, const char *unit,
    ngx_str_t *stored)
{
    ngx_queues_store_rate_t  rate;

    (void) ngx_queues_store_rate_parse(stored, &rate);

    if (rate.requests == 0) {
        return 0;
    }

    ngx_queues_json_object(out, "rateLimit");
    ngx_queues_json_int(out, unit, rate.requests);
    ngx_queues_json_int(out, "periodSeconds", rate.period);
    ngx_queues_json_int(out, "burst", rate.burst);
    ngx_queues_json_end_object(out);

    return 1;
}


void
ngx_queues_api_policies_write(ngx_queues_json_t *out,
    ngx_queues_store_target_t *target)
{
    /* a malformed setting stops the deliveries, which report it */

    (void) ngx_queues_api_retry_write(out, &target->retry);
    (void) ngx_queues_api_rate_write(out, "requests", &target->rate);
}
