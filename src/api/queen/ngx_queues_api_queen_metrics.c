
/*
 * Health and metrics: whether Redis responds, and this node's counters for all
 * its projects.  These routes need no credential, so they must stay cheap.
 * The numbers are those of queues_metrics, by other names.
 */

#include "../core/ngx_queues_api_operations.h"
#include "../core/ngx_queues_api_samples.h"
#include "ngx_queues_api_queen.h"

#include <sys/resource.h>


/* the last one is all others */
#define NGX_QUEUES_API_QUEEN_CALLS    5

#define NGX_QUEUES_API_QUEEN_CLASSES  3


/* in the order in which they are written */
typedef enum {
    NGX_QUEUES_API_QUEEN_UP = 0,
    NGX_QUEUES_API_QUEEN_START,
    NGX_QUEUES_API_QUEEN_REQUESTS,
    NGX_QUEUES_API_QUEEN_PUSHED,
    NGX_QUEUES_API_QUEEN_POPPED,
    NGX_QUEUES_API_QUEEN_ACKNOWLEDGED,
    NGX_QUEUES_API_QUEEN_NFAMILIES
} ngx_queues_api_queen_family_e;


typedef struct {
    const char                   *operation;  /* how it begins */
    ngx_str_t                     name;
} ngx_queues_api_queen_call_t;


typedef struct {
    uint64_t                      requests[NGX_QUEUES_API_QUEEN_CALLS]
                                          [NGX_QUEUES_API_QUEEN_CLASSES];
    uint64_t                      total;
    uint64_t                      messages[NGX_QUEUES_STAT_NMOVES];
} ngx_queues_api_queen_counts_t;


static const ngx_queues_api_queen_call_t
    ngx_queues_api_queen_calls[NGX_QUEUES_API_QUEEN_CALLS] =
{
    { "QueenPush", ngx_string("push") },
    { "QueenPop", ngx_string("pop") },
    { "QueenAcknowledge", ngx_string("ack") },
    { "QueenTransaction", ngx_string("transaction") },
    { "Queen", ngx_string("other") }
};


static const ngx_str_t
    ngx_queues_api_queen_classes[NGX_QUEUES_API_QUEEN_CLASSES] =
{
    ngx_string("2xx"),
    ngx_string("4xx"),
    ngx_string("5xx")
};


static const ngx_queues_api_family_t
    ngx_queues_api_queen_families[NGX_QUEUES_API_QUEEN_NFAMILIES] =
{
    [NGX_QUEUES_API_QUEEN_UP] =
        { ngx_string("queen_up"), ngx_string("gauge"),
          ngx_string("1 if Redis responded to this scrape.") },
    [NGX_QUEUES_API_QUEEN_START] =
        { ngx_string("queen_start_time_seconds"), ngx_string("gauge"),
          ngx_string("Time at which this node's counters started.") },
    [NGX_QUEUES_API_QUEEN_REQUESTS] =
        { ngx_string("queen_requests_total"), ngx_string("counter"),
          ngx_string("Queen API requests completed by this node.") },
    [NGX_QUEUES_API_QUEEN_PUSHED] =
        { ngx_string("queen_messages_pushed_total"), ngx_string("counter"),
          ngx_string("Items pushed, including duplicates.") },
    [NGX_QUEUES_API_QUEEN_POPPED] =
        { ngx_string("queen_messages_popped_total"), ngx_string("counter"),
          ngx_string("Messages returned by pops.") },
    [NGX_QUEUES_API_QUEEN_ACKNOWLEDGED] =
        { ngx_string("queen_messages_acknowledged_total"),
          ngx_string("counter"),
          ngx_string("Acknowledgement items of any status.") }
};


static void
ngx_queues_api_queen_count_statuses(ngx_queues_api_queen_counts_t *counts,
    ngx_uint_t call, ngx_atomic_t *statuses)
{
    ngx_uint_t  i, class, status;

    for (i = 0; i < NGX_QUEUES_STAT_STATUSES; i++) {
        status = ngx_queues_stat_statuses[i];

        if (status == NGX_HTTP_REQUEST_TIME_OUT
            || status == NGX_HTTP_CLIENT_CLOSED_REQUEST)
        {
            /* there was no answer */

            continue;
        }

        if (status >= NGX_HTTP_INTERNAL_SERVER_ERROR) {
            class = 2;

        } else if (status >= NGX_HTTP_BAD_REQUEST || status == 0) {

            /* 0: those that only nginx itself gives */

            class = 1;

        } else {
            class = 0;
        }

        counts->requests[call][class] += statuses[i];
        counts->total += statuses[i];
    }
}


/* NGX_ERROR after it has answered */

static ngx_int_t
ngx_queues_api_queen_counted(ngx_queues_api_t *api,
    ngx_queues_api_queen_counts_t *counts)
{
    const char                        *begins;
    ngx_uint_t                         i, n, slot;
    ngx_queues_stat_counters_t        *c;
    const ngx_queues_api_operation_t  *o;

    c = ngx_queues_stat_sum(api->qmcf, api->op->request->pool);
    if (c == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    ngx_memzero(counts, sizeof(ngx_queues_api_queen_counts_t));

    for (n = 0; (o = ngx_queues_api_operation(n)) != NULL; n++) {

        for (i = 0; i < NGX_QUEUES_API_QUEEN_CALLS; i++) {
            begins = ngx_queues_api_queen_calls[i].operation;

            if (ngx_strncmp(o->name->data, begins, ngx_strlen(begins)) == 0) {
                ngx_queues_api_queen_count_statuses(counts, i,
                                                    c->operations[n].statuses);
                break;
            }
        }
    }

    slot = ngx_queues_api_slot(api->surface);

    ngx_queues_api_queen_count_statuses(counts, NGX_QUEUES_API_QUEEN_CALLS - 1,
                                        c->unrouted[slot]);

    for (i = 0; i < NGX_QUEUES_STAT_NMOVES; i++) {
        counts->messages[i] = c->messages[i][slot];
    }

    return NGX_OK;
}


static void
ngx_queues_api_queen_metrics_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    uint64_t                       uptime;
    struct rusage                  usage;
    ngx_queues_json_t              out;
    ngx_queues_api_queen_counts_t  counts;

    if (ngx_queues_api_queen_counted(api, &counts) != NGX_OK) {
        return;
    }

    uptime = ngx_max(ngx_time() - ngx_queues_stat_since(api->qmcf), 1);

    ngx_memzero(&usage, sizeof(usage));
    (void) getrusage(RUSAGE_SELF, &usage);

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_uint(&out, "uptime", uptime);

    ngx_queues_json_object(&out, "requests");
    ngx_queues_json_uint(&out, "total", counts.total);
    ngx_queues_json_uint(&out, "rate", counts.total / uptime);
    ngx_queues_json_end_object(&out);

    ngx_queues_json_object(&out, "messages");
    ngx_queues_json_uint(&out, "pushed", counts.messages[NGX_QUEUES_STAT_SENT]);
    ngx_queues_json_uint(&out, "popped",
                         counts.messages[NGX_QUEUES_STAT_RECEIVED]);
    ngx_queues_json_uint(&out, "acknowledged",
                         counts.messages[NGX_QUEUES_STAT_ACKNOWLEDGED]);
    ngx_queues_json_end_object(&out);

    ngx_queues_json_object(&out, "database");
    ngx_queues_json_bool(&out, "connected",
                         result->code == NGX_QUEUES_STORE_OK);
    ngx_queues_json_end_object(&out);

    /* this worker's peak memory, and its CPU time in microseconds */

    ngx_queues_json_object(&out, "memory");
    ngx_queues_json_uint(&out, "maxRss", (uint64_t) usage.ru_maxrss * 1024);
    ngx_queues_json_end_object(&out);

    ngx_queues_json_object(&out, "cpu");
    ngx_queues_json_uint(&out, "user", usage.ru_utime.tv_usec
                         + (uint64_t) usage.ru_utime.tv_sec * 1000000);
    ngx_queues_json_uint(&out, "system", usage.ru_stime.tv_usec
                         + (uint64_t) usage.ru_stime.tv_sec * 1000000);
    ngx_queues_json_end_object(&out);

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_metrics(ngx_queues_api_t *api)
{
    ngx_queues_api_ping(api, ngx_queues_api_queen_metrics_done);
}


static void
ngx_queues_api_queen_prometheus_answer(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t                     i, k;
    ngx_queues_api_label_t         labels[2];
    ngx_queues_api_samples_t       samples[NGX_QUEUES_API_QUEEN_NFAMILIES];
    ngx_queues_api_queen_counts_t  counts;

    if (ngx_queues_api_queen_counted(api, &counts) != NGX_OK) {
        return;
    }

    for (i = 0; i < NGX_QUEUES_API_QUEEN_NFAMILIES; i++) {
        ngx_queues_api_samples_init(&samples[i], api->op->request->pool,
                                    &ngx_queues_api_queen_families[i]);
    }

    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEEN_UP], NULL, NULL, 0,
                          result->code == NGX_QUEUES_STORE_OK);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEEN_START], NULL, NULL, 0,
                          ngx_queues_stat_since(api->qmcf));

    labels[0].name = "call";
    labels[1].name = "code";

    for (i = 0; i < NGX_QUEUES_API_QUEEN_CALLS; i++) {
        for (k = 0; k < NGX_QUEUES_API_QUEEN_CLASSES; k++) {
            labels[0].value = ngx_queues_api_queen_calls[i].name;
            labels[1].value = ngx_queues_api_queen_classes[k];

            ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEEN_REQUESTS],
                                  NULL, labels, 2, counts.requests[i][k]);
        }
    }

    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEEN_PUSHED], NULL, NULL,
                          0, counts.messages[NGX_QUEUES_STAT_SENT]);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEEN_POPPED], NULL, NULL,
                          0, counts.messages[NGX_QUEUES_STAT_RECEIVED]);
    ngx_queues_api_sample(&samples[NGX_QUEUES_API_QUEEN_ACKNOWLEDGED], NULL,
                          NULL, 0,
                          counts.messages[NGX_QUEUES_STAT_ACKNOWLEDGED]);

    ngx_queues_api_samples_answer(api, samples,
                                  NGX_QUEUES_API_QUEEN_NFAMILIES,
                                  "text/plain; version=0.0.4");
}


void
ngx_queues_api_queen_prometheus(ngx_queues_api_t *api)
{
    ngx_queues_api_ping(api, ngx_queues_api_queen_prometheus_answer);
}


static void
ngx_queues_api_queen_health_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    static u_char  up[] = "{\"status\":\"healthy\",\"database\":\"connected\"}";
    static u_char  down[] = "{\"status\":\"unhealthy\","
                            "\"database\":\"disconnected\"}";

    if (result->code == NGX_QUEUES_STORE_OK) {
        ngx_queues_api_answer(api, NGX_HTTP_OK, up, up + sizeof(up) - 1);

    } else {
        ngx_queues_api_answer(api, NGX_HTTP_SERVICE_UNAVAILABLE, down,
                              down + sizeof(down) - 1);
    }
}


void
ngx_queues_api_queen_health(ngx_queues_api_t *api)
{
    ngx_queues_api_ping(api, ngx_queues_api_queen_health_done);
}


/* For liveness probes, so it does not depend on Redis. */

void
ngx_queues_api_queen_alive(ngx_queues_api_t *api)
{
    static u_char  body[] = "{\"status\":\"ok\"}";

    ngx_queues_api_answer(api, NGX_HTTP_OK, body, body + sizeof(body) - 1);
}
