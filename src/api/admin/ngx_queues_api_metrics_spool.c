
/* The metrics of queues_spool, which need no Redis. */

#include "ngx_queues_api_metrics.h"
#include "../../store/spool/ngx_queues_store_spool.h"


static void
ngx_queues_api_metrics_folder(void *data, ngx_queues_spool_status_t *status)
{
    ngx_queues_api_samples_t *s = data;

    ngx_queues_api_label_t  labels[] = {
        { .name = "folder", .value = status->name },
        { .name = "state", .value = ngx_string("waiting") }
    };

    ngx_queues_api_sample(&s[NGX_QUEUES_API_SPOOL_REQUESTS], NULL, labels, 2,
                          status->waiting);

    ngx_str_set(&labels[1].value, "rejected");

    ngx_queues_api_sample(&s[NGX_QUEUES_API_SPOOL_REQUESTS], NULL, labels, 2,
                          status->rejected);
    ngx_queues_api_sample(&s[NGX_QUEUES_API_SPOOL_BYTES], NULL, labels, 1,
                          status->bytes);
    ngx_queues_api_sample(&s[NGX_QUEUES_API_SPOOL_OLDEST], NULL, labels, 1,
                          status->oldest_age);
}


void
ngx_queues_api_metrics_spool(ngx_queues_stat_counters_t *c,
    ngx_queues_api_samples_t *s)
{
    ngx_uint_t              i;
    ngx_queues_api_label_t  label = { .name = "outcome" };

    static const ngx_str_t  outcomes[NGX_QUEUES_STAT_NSPOOL_OUTCOMES] = {
        [NGX_QUEUES_STAT_SPOOL_WRITTEN] = ngx_string("spooled"),
        [NGX_QUEUES_STAT_SPOOL_FAILED] = ngx_string("failed"),
        [NGX_QUEUES_STAT_SPOOL_REPLAYED] = ngx_string("replayed"),
        [NGX_QUEUES_STAT_SPOOL_RESTORED] = ngx_string("restored"),
        [NGX_QUEUES_STAT_SPOOL_REJECTED] = ngx_string("rejected")
    };

    for (i = 0; i < NGX_QUEUES_STAT_NSPOOL_OUTCOMES; i++) {
        label.value = outcomes[i];

        ngx_queues_api_sample(&s[NGX_QUEUES_API_SPOOL_OUTCOMES], NULL, &label, 1,
                              (int64_t) c->spool[i]);
    }

    ngx_queues_spool_visit(ngx_queues_api_metrics_folder, s);
}
