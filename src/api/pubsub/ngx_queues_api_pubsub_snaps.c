
/* Snapshots of the Pub/Sub API. */

#include "ngx_queues_api_pubsub_resource.h"


typedef struct {
    ngx_str_t                     subscription;
    ngx_str_t                     labels;
    ngx_queues_store_snap_t       stored;
} ngx_queues_api_snap_t;

typedef struct {
    ngx_queues_base_mask_t        mask;
    ngx_queues_api_snap_t         patch;
} ngx_queues_api_snap_update_t;


static const ngx_queues_api_field_t  ngx_queues_api_snap_create_fields[] = {
    ngx_queues_api_pubsub_unsupported("tags"),
    ngx_queues_api_field("subscription", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_snap_t, subscription),
    ngx_queues_api_field("labels", ngx_queues_api_pubsub_read_labels,
                         ngx_queues_api_snap_t, labels),
    ngx_queues_api_pubsub_ignored("name"),
    ngx_queues_api_pubsub_ignored("topic"),
    ngx_queues_api_pubsub_ignored("expireTime"),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_snap_fields[] = {
    ngx_queues_api_field("labels", ngx_queues_api_pubsub_read_labels,
                         ngx_queues_api_snap_t, labels),
    ngx_queues_api_pubsub_ignored("name"),
    ngx_queues_api_pubsub_ignored("subscription"),
    ngx_queues_api_pubsub_ignored("topic"),
    ngx_queues_api_pubsub_ignored("expireTime"),
    ngx_queues_api_pubsub_ignored("tags"),
    ngx_queues_api_null_field
};

static ngx_queues_base_field_t  ngx_queues_api_snap_paths[] = {
    ngx_queues_mask_labels,
    ngx_queues_mask_end
};


static void
ngx_queues_api_snap_write(ngx_queues_json_t *out, ngx_queues_api_t *api,
    void *row)
{
    ngx_queues_store_snap_t *snap = row;

    ngx_queues_json_object(out, NULL);
    ngx_queues_api_pubsub_write_name(out, "name", api, "snapshots",
                                     &snap->name);
    ngx_queues_api_pubsub_write_name(out, "topic", api, "topics", &snap->topic);
    ngx_queues_api_pubsub_write_time(out, "expireTime", snap->expires);
    ngx_queues_json_raw(out, NULL, &snap->config);
    ngx_queues_json_end_object(out);
}


static ngx_int_t
ngx_queues_api_snap_encode(ngx_queues_api_t *api, ngx_queues_api_snap_t *snap)
{
    ngx_queues_json_t  out;

    snap->stored.name = api->queue;

    ngx_queues_api_json(api, &out, snap->labels.len);

    if (snap->labels.len) {
        ngx_queues_json_raw(&out, "labels", &snap->labels);
    }

    return ngx_queues_api_finish(api, &out, &snap->stored.config);
}


static void
ngx_queues_api_snap_created(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_snap_t   *snap = api->data;
    ngx_queues_store_snap_t *created = result->reply;

    if (result->code == NGX_QUEUES_STORE_OK && created->version == 0) {

        /* a large backlog is copied in steps */

        ngx_queues_api_invoke_any(api, ngx_queues_store_snap_create,
                                  &snap->stored, ngx_queues_api_snap_created);
        return;
    }

    switch (result->code) {

    case NGX_QUEUES_STORE_NO_SUBSCRIPTION:
        ngx_queues_api_pubsub_not_found(api, &snap->stored.subscription);
        break;

    case NGX_QUEUES_STORE_TOO_OLD:
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
                             "The snapshot would expire in less than an hour. "
                             "Acknowledge the subscription's oldest messages "
                             "first.");
        break;

    case NGX_QUEUES_STORE_TOO_BIG:
        ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION, NULL,
                             "The backlog exceeds the snapshot limit of %L. "
                             "A snapshot holds up to 268435456 bytes and "
                             "1000000 messages, or %uL ordered messages "
                             "(queues_pubsub_max_ordered_snapshot). "
                             "Acknowledge messages first.",
                             result->limit, snap->stored.max_ordered);
        break;

    case NGX_QUEUES_STORE_SEEKING:
        ngx_queues_api_error(api, NGX_QUEUES_API_ABORTED, NULL,
                             "A seek is in progress on the subscription. Retry "
                             "when it has finished.");
        break;

    default:
        ngx_queues_api_pubsub_resource(api, result);
    }
}


void
ngx_queues_api_snap_create(ngx_queues_api_t *api)
{
    ngx_str_t              *source;
    ngx_queues_api_snap_t  *snap;

    snap = ngx_queues_api_context(api, sizeof(ngx_queues_api_snap_t));

    if (snap == NULL
        || ngx_queues_api_pubsub_body(api, ngx_queues_api_snap_create_fields,
                                      snap)
           != NGX_OK)
    {
        return;
    }

    if (snap->subscription.len == 0) {
        ngx_queues_api_pubsub_violation(api, "subscription", "is required");
        return;
    }

    /* a snapshot gives access to the subscription's messages */

    source = &snap->stored.subscription;

    if (ngx_queues_api_pubsub_id_of(api, &snap->subscription,
                                    NGX_QUEUES_BASE_RESOURCE_SUBSCRIPTION,
                                    source)
        != NGX_OK
        || ngx_queues_api_pubsub_may(api, "pubsub.consume", source) != NGX_OK
        || ngx_queues_api_snap_encode(api, snap) != NGX_OK
        || ngx_queues_api_pubsub_new_id(api, &snap->stored.id) != NGX_OK)
    {
        return;
    }

    snap->stored.max_ordered = api->qmcf->pubsub_max_ordered_snapshot;

    ngx_queues_api_invoke_any(api, ngx_queues_store_snap_create, &snap->stored,
                              ngx_queues_api_snap_created);
}


static void
ngx_queues_api_snap_apply(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_snap_t      *current = result->reply;
    ngx_queues_api_snap_update_t *update = api->data;

    ngx_queues_api_snap_t  snap = { 0 };

    /* the config has only labels, so replacing them all needs no read */

    if (!(update->mask.bits & NGX_QUEUES_MASK_LABELS)
        && ngx_queues_api_pubsub_read_config(api, &current->config,
                                             ngx_queues_api_snap_fields, &snap)
           != NGX_OK)
    {
        return;
    }

    if (ngx_queues_api_pubsub_merge_labels(api, &snap.labels,
                                           &update->patch.labels, &update->mask)
        != NGX_OK
        || ngx_queues_api_snap_encode(api, &snap) != NGX_OK)
    {
        return;
    }

    snap.stored.version = current->version;

    ngx_queues_api_invoke_any(api, ngx_queues_store_snap_update, &snap.stored,
                              ngx_queues_api_pubsub_updated);
}


void
ngx_queues_api_snap_update(ngx_queues_api_t *api)
{
    ngx_queues_api_snap_update_t  *update;

    update = ngx_queues_api_context(api, sizeof(ngx_queues_api_snap_update_t));

    if (update
        && ngx_queues_api_pubsub_read_patch(api, "snapshot",
                                     ngx_queues_api_snap_fields, &update->patch,
                                     ngx_queues_api_snap_paths, &update->mask)
           == NGX_OK)
    {
        ngx_queues_api_pubsub_update(api);
    }
}


const ngx_queues_api_pubsub_kind_t  ngx_queues_api_snaps = {
    .plural = "snapshots",
    .get = &ngx_queues_store_snap_get_function,
    .list = &ngx_queues_store_snap_list_function,
    .row_size = sizeof(ngx_queues_store_snap_t),
    .name_offset = offsetof(ngx_queues_store_snap_t, name),
    .write = ngx_queues_api_snap_write,
    .apply = ngx_queues_api_snap_apply
};
