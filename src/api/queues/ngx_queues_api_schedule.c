
/* Scheduled messages: "deliverAt", and "delay=" of queues_enqueue. */

#include "ngx_queues_api_messages.h"
#include "../../base/text/ngx_queues_base_moment.h"


/* as in redis/queue/schedule.lua */
#define NGX_QUEUES_API_SCHEDULE_MARGIN  60


static ngx_int_t
ngx_queues_api_parse_due_time(ngx_str_t *text, int64_t *delay)
{
    if (ngx_queues_base_moment_parse_strict(text, delay) != NGX_OK) {
        return NGX_ERROR;
    }

    /* all past times mean the same */

    *delay = ngx_max(*delay, NGX_QUEUES_API_ABSOLUTE);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_deliver_at(ngx_queues_api_input_t *in, int64_t *delay)
{
    u_char     buf[sizeof("2027-01-05T09:00:00.123456789+01:00")];
    ngx_str_t  text = { 0, buf };

    if (*delay >= 0) {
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
ngx_queues_api_parse_delay(ngx_str_t *text, int64_t *delay)
{
    if (ngx_queues_api_parse_due_time(text, delay) == NGX_OK) {
        return NGX_OK;
    }

    *delay = ngx_parse_time(text, 1);

    return (*delay < 0 || *delay > NGX_QUEUES_API_DELAY_MAX) ? NGX_ERROR
                                                             : NGX_OK;
}


int64_t
ngx_queues_api_retention_needed(int64_t delay)
{
    if (delay >= NGX_QUEUES_API_ABSOLUTE) {
        return delay / 1000 - ngx_time() + NGX_QUEUES_API_SCHEDULE_MARGIN;
    }

    return delay + (delay > NGX_QUEUES_STORE_DELAY_MAX
                    ? NGX_QUEUES_API_SCHEDULE_MARGIN : 1);
}
