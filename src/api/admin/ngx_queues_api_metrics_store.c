
#include "ngx_queues_api_metrics.h"
#include "../../conf/ngx_queues_conf_project_limit.h"


void
ngx_queues_api_metrics_project(ngx_queues_api_samples_t *samples,
    ngx_queues_api_names_t names, ngx_str_t *root,
    ngx_queues_store_scrape_t *page)
{
    ngx_queues_conf_project_limit_t  *limit;

    ngx_queues_api_sample(&samples[NGX_QUEUES_API_PROJECT_QUEUES], NULL,
                          names, 2, page->queue_count);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_EXPIRED], NULL, names, 2,
                          page->totals.expired);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_DEAD_LETTERED], NULL,
                          names, 2, page->totals.dead_lettered);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_DROPPED], NULL, names, 2,
                          page->totals.dropped);

    if (page->bytes >= 0) {
        ngx_queues_api_sample(&samples[NGX_QUEUES_API_PROJECT_BYTES], NULL,
                              names, 2, page->bytes);
    }

    limit = ngx_queues_conf_project_limit(root);

    if (limit && limit->memory) {
        ngx_queues_api_sample(&samples[NGX_QUEUES_API_PROJECT_LIMIT_BYTES],
                              NULL, names, 2, limit->memory);
    }
}


void
ngx_queues_api_metrics_resource(ngx_queues_api_samples_t *samples,
    ngx_queues_api_names_t names, ngx_queues_store_resource_size_t *resource)
{
    ngx_queues_api_label_t  labels[] = {
        names[0], names[1], { "kind", resource->kind },
        { "name", resource->name }
    };

    ngx_queues_api_sample(&samples[NGX_QUEUES_API_RESOURCE_BYTES], NULL, labels,
                          4, resource->bytes);
}


void
ngx_queues_api_metrics_queue(ngx_queues_api_samples_t *samples,
    ngx_queues_api_names_t names, ngx_queues_store_metrics_queue_t *queue)
{
    ngx_queues_api_samples_t  *s;
    ngx_queues_api_label_t     labels[] = {
        names[0], names[1], { "queue", queue->name },
        { "state", ngx_string("visible") }
    };

    s = &samples[NGX_QUEUES_API_QUEUE_MESSAGES];

    ngx_queues_api_sample(s, NULL, labels, 4, queue->counts.visible);

    ngx_str_set(&labels[3].value, "in_flight");
    ngx_queues_api_sample(s, NULL, labels, 4, queue->counts.in_flight);

    ngx_str_set(&labels[3].value, "delayed");
    ngx_queues_api_sample(s, NULL, labels, 4, queue->counts.delayed);

    if (queue->counts.oldest >= 0) {
        ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_OLDEST], NULL,
                              labels, 3, queue->counts.oldest);
    }

    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_SENT], NULL, labels,
                          3, queue->totals.sent);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_ACKNOWLEDGED], NULL,
                          labels, 3, queue->totals.acknowledged);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_EXPIRED], NULL, labels,
                          3, queue->totals.expired);

    if (queue->push_failing >= 0) {
        ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_PUSH_FAILING], NULL,
                              labels, 3, queue->push_failing);
    }

    if (queue->finished_dropped >= 0) {
        ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_FINISHED_DROPPED],
                              NULL, labels, 3, queue->finished_dropped);
    }

    if (queue->paused < 0) {            /* a Pub/Sub subscription */
        return;
    }

    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_PAUSED], NULL, labels,
                          3, queue->paused);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_RETRYING], NULL, labels,
                          3, queue->counts.retrying);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEUE_FAILED_ATTEMPTS], NULL,
                          labels, 3, queue->totals.failed_attempts);
}
