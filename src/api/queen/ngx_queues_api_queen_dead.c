
/* Dead letters. */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_DEAD_LIMIT  100
#define NGX_QUEUES_API_QUEEN_DEAD_MAX    1000


typedef struct {
    ngx_queues_log_filter_t  filter;
    uint64_t                 deleted;
} ngx_queues_api_queen_dead_t;


static const ngx_queues_api_field_t  ngx_queues_api_queen_dead_query[] = {
    ngx_queues_api_field("queue", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, name),
    ngx_queues_api_field("consumerGroup", ngx_queues_api_queen_read_name,
                         ngx_queues_log_filter_t, group),
    ngx_queues_api_field("limit", ngx_queues_api_queen_read_clamped,
                         ngx_queues_log_filter_t, limit, .min = 1,
                         .max = NGX_QUEUES_API_QUEEN_DEAD_MAX),
    ngx_queues_api_field("offset", ngx_queues_api_queen_read_clamped,
                         ngx_queues_log_filter_t, offset,
                         .max = NGX_QUEUES_API_QUEEN_OFFSET_MAX),
    ngx_queues_api_null_field
};


static void
ngx_queues_api_queen_put_dead(ngx_queues_json_t *out,
    ngx_queues_log_dead_letter_t *row)
{
    ngx_queues_store_lane_t  place = { row->log_id, row->partition };

    ngx_queues_json_object(out, NULL);
    ngx_queues_api_queen_put_message(out, "id", &place, row->offset,
                                     row->created);
    ngx_queues_json_uint(out, "deadLetterId", row->row);
    ngx_queues_json_escaped(out, "transactionId", &row->transaction_id);
    ngx_queues_api_queen_put_partition(out, "partitionId", row->log_id,
                                       row->partition);
    ngx_queues_json_escaped(out, "queue", &row->name);
    ngx_queues_json_escaped(out, "partition", &row->partition_name);
    ngx_queues_json_escaped(out, "consumerGroup", &row->group);
    ngx_queues_api_queen_put_optional(out, "errorMessage", &row->error);
    ngx_queues_json_uint(out, "retryCount", row->retries);
    ngx_queues_json_raw(out, "data", &row->payload);
    ngx_queues_api_queen_put_optional(out, "producerSub", &row->producer);
    ngx_queues_api_queen_put_time(out, "createdAt", row->created);
    ngx_queues_api_queen_put_time(out, "failedAt", row->failed);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_dead_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_dead_letters_t *reply = result->reply;
    ngx_queues_log_dead_letter_t *row = reply->dead_letters.elts;
    ngx_queues_api_queen_dead_t *ctx = api->data;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "messages");

    for (i = 0; i < reply->dead_letters.nelts; i++, row++) {
        if (row->encrypted
            && ngx_queues_api_queen_unseal(api, &row->payload) != NGX_OK)
        {
            return;
        }

        ngx_queues_api_queen_put_dead(&out, row);
    }

    ngx_queues_json_end_array(&out);
    ngx_queues_api_queen_put_page(&out, &ctx->filter);
    ngx_queues_json_uint(&out, "total", reply->total);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* The dead letters of one group are deleted in steps. */

static void
ngx_queues_api_queen_purged(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_purged_t *reply = result->reply;
    ngx_queues_api_queen_dead_t *ctx = api->data;

    ngx_queues_json_t  out;

    ctx->deleted += reply->deleted;

    if (reply->more) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_purge_dead,
                              &ctx->filter, ngx_queues_api_queen_purged);
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_bool(&out, "success", 1);
    ngx_queues_json_uint(&out, "deleted", ctx->deleted);
    ngx_queues_json_escaped(&out, "queue", &ctx->filter.name);
    ngx_queues_api_queen_put_optional(&out, "consumerGroup",
                                      &ctx->filter.group);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* Lists or purges, by the method. */

void
ngx_queues_api_queen_dead(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_dead_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_dead_t));
    if (ctx == NULL) {
        return;
    }

    ctx->filter.limit = NGX_QUEUES_API_QUEEN_DEAD_LIMIT;

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_dead_query,
                                   &ctx->filter)
        != NGX_OK
        || ngx_queues_api_queen_of(api, &ctx->filter.name) != NGX_OK)
    {
        return;
    }

    if (api->route->method == NGX_HTTP_GET) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_dead, &ctx->filter,
                              ngx_queues_api_queen_dead_respond);

    } else if (ctx->filter.name.len == 0) {
        ngx_queues_api_invalid(api, "queue is required");

    } else {
        ngx_queues_api_invoke(api, ngx_queues_store_log_purge_dead,
                              &ctx->filter, ngx_queues_api_queen_purged);
    }
}
