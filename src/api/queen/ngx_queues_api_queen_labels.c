
/* Namespaces, tasks, and sums over a project. */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_LABELS_MAX  100


static void
ngx_queues_api_queen_labels_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_labels_t *reply = result->reply;
    ngx_queues_log_label_t *row = reply->labels.elts;

    ngx_uint_t         i, tasks;
    ngx_queues_json_t  out;

    tasks = (ngx_strcmp(api->route->data, "T") == 0);

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, tasks ? "tasks" : "namespaces");

    for (i = 0; i < reply->labels.nelts; i++, row++) {
        ngx_queues_json_object(&out, NULL);
        ngx_queues_json_escaped(&out, tasks ? "task" : "namespace", &row->name);
        ngx_queues_json_uint(&out, "queues", row->logs);
        ngx_queues_json_uint(&out, "partitions", row->partitions);
        ngx_queues_json_object(&out, "messages");
        ngx_queues_json_uint(&out, "total", row->messages);
        ngx_queues_json_uint(&out, "pending", row->pending);
        ngx_queues_json_end_object(&out);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_json_end_array(&out);

    if (i && reply->more) {
        ngx_queues_json_escaped(&out, "next", &row[-1].name);

    } else {
        ngx_queues_json_null(&out, "next");
    }

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* The route's data is "N" for namespaces, or "T" for tasks. */

void
ngx_queues_api_queen_labels(ngx_queues_api_t *api)
{
    ngx_queues_log_filter_t  filter = {
        .label = { 1, (u_char *) api->route->data }
    };

    if (ngx_queues_api_queen_any(api) == NGX_OK
        && ngx_queues_api_queen_page(api, NGX_QUEUES_API_QUEEN_LABELS_MAX,
                                     NGX_QUEUES_API_QUEEN_LABELS_MAX, &filter)
           == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_labels, &filter,
                              ngx_queues_api_queen_labels_respond);
    }
}


/* Adds up the pages, and responds after the last one. */

static void
ngx_queues_api_queen_overview_page(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_overview_t *sum = api->data, *page = result->reply;

    ngx_queues_json_t        out;
    ngx_queues_log_filter_t  filter = { .after = page->next };

    sum->logs += page->logs;
    sum->partitions += page->partitions;
    sum->messages += page->messages;
    sum->pushed += page->pushed;
    sum->dead_letters += page->dead_letters;
    sum->pending += page->pending;
    sum->groups += page->groups;
    sum->leased = (sum->leased < 0 || page->leased < 0)
                  ? -1 : sum->leased + page->leased;

    if (page->next.len) {
        if (!ngx_queues_api_abandoned(api)) {
            ngx_queues_api_invoke(api, ngx_queues_store_log_overview, &filter,
                                  ngx_queues_api_queen_overview_page);
        }

        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_uint(&out, "queues", sum->logs);
    ngx_queues_json_uint(&out, "partitions", sum->partitions);
    ngx_queues_json_uint(&out, "namespaces", page->namespaces);
    ngx_queues_json_uint(&out, "tasks", page->tasks);
    ngx_queues_json_uint(&out, "consumerGroups", sum->groups);

    ngx_queues_json_object(&out, "messages");
    ngx_queues_api_queen_put_counts(&out, sum->messages, sum->pending,
                                    sum->leased, sum->dead_letters);
    ngx_queues_json_uint(&out, "pushed", sum->pushed);
    ngx_queues_json_end_object(&out);

    /* no rates are kept, and lags would take a scan of every group */

    ngx_queues_api_queen_put_constant(&out,
        "\"lag\":{"
        "\"time\":{\"avg\":null,\"median\":null,\"min\":null,\"max\":null},"
        "\"offset\":{\"avg\":null,\"median\":null,\"min\":null,\"max\":null}},"
        "\"throughput\":{"
        "\"ingestedPerSecond\":null,\"processedPerSecond\":null}");

    ngx_queues_api_queen_put_time(&out, "timestamp",
                                  ngx_queues_api_queen_now());
    ngx_queues_json_uint(&out, "statsAge", 0);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_overview(ngx_queues_api_t *api)
{
    ngx_queues_log_filter_t  filter = { .after = ngx_null_string };

    if (ngx_queues_api_context(api, sizeof(ngx_queues_log_overview_t))
        && ngx_queues_api_queen_any(api) == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_overview, &filter,
                              ngx_queues_api_queen_overview_page);
    }
}
