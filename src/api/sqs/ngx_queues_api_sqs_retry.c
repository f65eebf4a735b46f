
/* A queue's retry policy as the attribute RetryDelaysSeconds. */

#include "ngx_queues_api_sqs_settings.h"
#include "../../store/push/ngx_queues_store_policy.h"


ngx_int_t
ngx_queues_sqs_read_retry(ngx_queues_sqs_t *sqs, ngx_str_t *value,
    ngx_str_t *stored)
{
    ngx_queues_store_retry_t  retry;

    /* in the stored form, a space starts the statuses of "pauseOn" */

    if (ngx_strlchr(value->data, value->data + value->len, ' ')
        || (value->len && value->data[value->len - 1] == ',')
        || ngx_queues_store_retry_parse(value, &retry) != NGX_OK)
    {
        return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                          "RetryDelaysSeconds must be empty, or 1 to %d "
                          "integers from 1 to %d with commas and no spaces, as "
                          "in \"5,60,300\", not \"%*s\".",
                          NGX_QUEUES_STORE_DELAYS_MAX,
                          NGX_QUEUES_STORE_RETRY_DELAY_MAX,
                          ngx_queues_sqs_excerpt(value));
    }

    return ngx_queues_store_retry_print(sqs->pool, &retry, stored) == NGX_OK
           ? NGX_OK : ngx_queues_api_no_memory(sqs->api);
}


/* an SQS response has no place for a warning */

void
ngx_queues_sqs_log_warning(ngx_queues_sqs_t *sqs,
    ngx_queues_store_settings_t *changes, ngx_queues_store_queue_t *queue)
{
    if (queue->warning.len
        && (changes->retry.data || changes->retention >= 0
            || changes->max_receives >= 0))
    {
        ngx_log_error(NGX_LOG_WARN, ngx_cycle->log, 0,
                      "queue \"%V/%V\" has a retry policy that outlasts its "
                      "retention: %V", &sqs->api->project, &queue->name,
                      &queue->warning);
    }
}
