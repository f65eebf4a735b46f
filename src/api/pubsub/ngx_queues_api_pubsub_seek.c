
/* Seeks of the Pub/Sub API. */

#include "ngx_queues_api_pubsub_resource.h"


typedef struct {
    int64_t    time;                         /* ms, -1: not given */
    ngx_str_t  snapshot;
    ngx_str_t  snapshot_id;
} ngx_queues_api_seek_t;


/* nothing is older than 1970, so earlier times mean the same */

static ngx_int_t
ngx_queues_api_seek_read_time(ngx_queues_api_input_t *in, void *member)
{
    int64_t  ms;

    if (ngx_queues_base_proto_time(&in->value, &ms) != NGX_OK) {
        return ngx_queues_api_reject(in, "must be a timestamp such as "
                                     "\"2026-10-13T17:02:40Z\"");
    }

    *(int64_t *) member = ngx_max(ms, 0);

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_seek_fields[] = {
    ngx_queues_api_field("time", ngx_queues_api_seek_read_time,
                         ngx_queues_api_seek_t, time),
    ngx_queues_api_field("snapshot", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_seek_t, snapshot),
    ngx_queues_api_pubsub_in_path("subscription"),
    ngx_queues_api_null_field
};


static void
ngx_queues_api_seek_reply(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_seek_t *seek = api->data;

    switch (result->code) {

    case NGX_QUEUES_STORE_OK:
        ngx_queues_api_pubsub_empty(api);
        break;

    case NGX_QUEUES_STORE_NO_SNAPSHOT:
        ngx_queues_api_pubsub_not_found(api, &seek->snapshot_id);
        break;

    case NGX_QUEUES_STORE_OTHER_TOPIC:
        ngx_queues_api_invalid(api, "The snapshot and the subscription must "
                               "belong to the same topic. A snapshot of an "
                               "ordered subscription also needs an ordered "
                               "one.");
        break;

    default:
        ngx_queues_api_pubsub_store_error(api, result);
    }
}


void
ngx_queues_api_pubsub_seek(ngx_queues_api_t *api)
{
    u_char                    ms[NGX_INT64_LEN];
    ngx_queues_api_seek_t    *seek;
    ngx_queues_store_seek_t   args = { .name = api->queue };

    seek = ngx_queues_api_context(api, sizeof(ngx_queues_api_seek_t));
    if (seek == NULL) {
        return;
    }

    seek->time = -1;

    if (ngx_queues_api_pubsub_body(api, ngx_queues_api_seek_fields, seek)
        != NGX_OK)
    {
        return;
    }

    if ((seek->time < 0) == (seek->snapshot.len == 0)) {
        ngx_queues_api_invalid(api,
                               "Specify exactly one of time and snapshot.");
        return;
    }

    if (seek->time >= 0) {
        ngx_str_set(&args.kind, "t");
        args.target.data = ms;
        args.target.len = ngx_sprintf(ms, "%L", seek->time) - ms;

    } else {
        if (ngx_queues_api_pubsub_id_of(api, &seek->snapshot,
                                        NGX_QUEUES_BASE_RESOURCE_SNAPSHOT,
                                        &seek->snapshot_id)
            != NGX_OK
            || ngx_queues_api_pubsub_may(api, "pubsub.snapshots.seek",
                                         &seek->snapshot_id)
               != NGX_OK)
        {
            return;
        }

        ngx_str_set(&args.kind, "s");
        args.target = seek->snapshot_id;
    }

    ngx_queues_api_invoke_any(api, ngx_queues_store_sub_seek, &args,
                              ngx_queues_api_seek_reply);
}
