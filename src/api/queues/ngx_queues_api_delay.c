
/* Scheduled messages: "deliverAt", and "delay=" of queues_enqueue. */

#include "ngx_queues_api_messages.h"
#include "../../base/text/ngx_queues_base_moment.h"


/* as in redis/queue/delay.lua */
#define NGX_QUEUES_API_DELAY_MARGIN  60


static ngx_int_t
ngx_queues_api_parse_due_time(ngx_str_t *text, ngx_queues_store_delay_t *delay)
{
    if (ngx_queues_base_moment_parse_strict(text, &delay->value) != NGX_OK) {
        return NGX_ERROR;
    }

    /* all past times mean the same */

    delay->kind = NGX_QUEUES_DELAY_DUE_TIME;
    delay->value = ngx_max(delay->value, 0);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_deliver_at(ngx_queues_api_input_t *in,
    ngx_queues_store_delay_t *delay)
{
    u_char     buf[sizeof("2027-01-05T09:00:00.123456789+01:00")];
    ngx_str_t  text = { 0, buf };

    if (delay->kind != NGX_QUEUES_DELAY_DEFAULT) {
        return ngx_queues_api_reject(in, "cannot be combined with "
                                     "\"delaySeconds\"");
    }

    /* some JSON encoders escape "+" */

    if (in->value.type == NGX_QUEUES_BASE_JSON_STRING
        && ngx_queues_base_json_decoded_length(&in->value.raw) < sizeof(buf))
    {
        text.len = ngx_queues_base_json_decode(buf, &in->value.raw) - buf;
    }

    if (ngx_queues_api_parse_due_time(&text, delay) != NGX_OK) {
        return ngx_queues_api_reject(in, "must be an RFC 3339 timestamp with a "
                                     "time zone, such as "
                                     "\"2027-01-05T09:00:00Z\"");
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_parse_delay(ngx_str_t *text, ngx_queues_store_delay_t *delay)
{
    if (ngx_queues_api_parse_due_time(text, delay) == NGX_OK) {
        return NGX_OK;
    }

    delay->kind = NGX_QUEUES_DELAY_SECONDS;
    delay->value = ngx_parse_time(text, 1);

    return (delay->value < 0 || delay->value > NGX_QUEUES_API_DELAY_MAX)
           ? NGX_ERROR : NGX_OK;
}


int64_t
ngx_queues_api_retention_needed(ngx_queues_store_delay_t *delay)
{
    if (delay->kind == NGX_QUEUES_DELAY_DUE_TIME) {
        return delay->value / 1000 - ngx_time()
               + NGX_QUEUES_API_DELAY_MARGIN;
    }

    return delay->value + (delay->value > NGX_QUEUES_STORE_DELAY_MAX
                           ? NGX_QUEUES_API_DELAY_MARGIN : 1);
}
