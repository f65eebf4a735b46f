
/* The routes of the Pub/Sub API, the most frequent first. */

#include "ngx_queues_api_pubsub_ack.h"
#include "ngx_queues_api_pubsub_message.h"
#include "ngx_queues_api_pubsub_sub.h"


#define NGX_QUEUES_PUBSUB_TOPIC  "topics/{topic}"
#define NGX_QUEUES_PUBSUB_SUB    "subscriptions/{subscription}"
#define NGX_QUEUES_PUBSUB_SNAP   "snapshots/{snapshot}"

/* the body of an administrative request */
#define NGX_QUEUES_PUBSUB_CONFIG                                              \
    .body = NGX_QUEUES_API_BODY, .max = NGX_QUEUES_API_SMALL_BODY

#define ngx_queues_pubsub_route(verb, resource, operation, right, ...)        \
    { NGX_HTTP_##verb, ngx_string("/v1/projects/{project}/" resource),        \
      ngx_string("Pubsub" operation), .permission = ngx_string(right),        \
      .start = __VA_ARGS__ }

/* an operation of Google's Pub/Sub that gets 501 */
#define ngx_queues_pubsub_none(verb, resource, operation)                     \
    ngx_queues_pubsub_route(verb, resource, operation, "",                    \
                            ngx_queues_api_pubsub_none, .data = (operation))

#define ngx_queues_pubsub_none_iam(resource)                                  \
    ngx_queues_pubsub_none(GET, resource ":getIamPolicy", "GetIamPolicy"),    \
    ngx_queues_pubsub_none(POST, resource ":getIamPolicy", "GetIamPolicy"),   \
    ngx_queues_pubsub_none(POST, resource ":setIamPolicy", "SetIamPolicy"),   \
    ngx_queues_pubsub_none(POST, resource ":testIamPermissions",              \
                           "TestIamPermissions")


static void
ngx_queues_api_pubsub_none(ngx_queues_api_t *api)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_UNIMPLEMENTED, NULL,
                         "This server does not implement %s.",
                         api->route->data);
}


const ngx_queues_api_route_t  ngx_queues_api_pubsub_routes[] = {

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_TOPIC ":publish", "Publish",
                            "pubsub.publish", ngx_queues_api_publish,
                            .flags = NGX_QUEUES_API_SENDS,
                            .body = NGX_QUEUES_API_BODY,
                            .max = NGX_QUEUES_API_PUBSUB_BODY),

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB ":pull", "Pull",
                            "pubsub.consume", ngx_queues_api_pull,
                            .flags = NGX_QUEUES_API_RECEIVES,
                            .body = NGX_QUEUES_API_BODY,
                            .max = NGX_QUEUES_API_RECEIVE_BODY),

    /* gRPC only: no location has these parts, so no path leads here */

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB, "StreamingPull",
                            "pubsub.consume", NULL,
                            .flags = NGX_QUEUES_API_RECEIVES
                                     |NGX_QUEUES_API_PARTS,
                            .body = NGX_QUEUES_API_BODY,
                            .max = NGX_QUEUES_API_ACK_BODY),

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB ":acknowledge",
                            "Acknowledge", "pubsub.consume", ngx_queues_api_ack,
                            .flags = NGX_QUEUES_API_ACKNOWLEDGES
                                     |NGX_QUEUES_API_ACK_RATE,
                            .body = NGX_QUEUES_API_ANY_BODY,
                            .max = NGX_QUEUES_API_ACK_BODY),

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB ":modifyAckDeadline",
                            "ModifyAckDeadline", "pubsub.consume",
                            ngx_queues_api_ack,
                            .flags = NGX_QUEUES_API_ACK_RATE,
                            .body = NGX_QUEUES_API_ANY_BODY,
                            .max = NGX_QUEUES_API_ACK_BODY),

    ngx_queues_pubsub_route(GET, NGX_QUEUES_PUBSUB_TOPIC, "GetTopic",
                            "pubsub.topics.get", ngx_queues_api_pubsub_get,
                            .data = &ngx_queues_api_topics),

    ngx_queues_pubsub_route(PUT, NGX_QUEUES_PUBSUB_TOPIC, "CreateTopic",
                            "pubsub.topics.create", ngx_queues_api_topic_create,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_topics),

    ngx_queues_pubsub_route(PATCH, NGX_QUEUES_PUBSUB_TOPIC, "UpdateTopic",
                            "pubsub.topics.update", ngx_queues_api_topic_update,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_topics),

    ngx_queues_pubsub_route(DELETE, NGX_QUEUES_PUBSUB_TOPIC, "DeleteTopic",
                            "pubsub.topics.delete",
                            ngx_queues_api_pubsub_remove,
                            .data = &ngx_queues_store_topic_delete_function),

    ngx_queues_pubsub_route(GET, "topics", "ListTopics", "pubsub.topics.list",
                            ngx_queues_api_pubsub_list,
                            .data = &ngx_queues_api_topics),

    ngx_queues_pubsub_route(GET, NGX_QUEUES_PUBSUB_TOPIC "/subscriptions",
                            "ListTopicSubscriptions", "pubsub.topics.get",
                            ngx_queues_api_pubsub_list,
                            .data = &ngx_queues_api_topic_subs),

    ngx_queues_pubsub_route(GET, NGX_QUEUES_PUBSUB_TOPIC "/snapshots",
                            "ListTopicSnapshots", "pubsub.topics.get",
                            ngx_queues_api_pubsub_list,
                            .data = &ngx_queues_api_topic_snaps),

    ngx_queues_pubsub_route(GET, NGX_QUEUES_PUBSUB_SUB, "GetSubscription",
                            "pubsub.subscriptions.get",
                            ngx_queues_api_pubsub_get,
                            .data = &ngx_queues_api_pubsub_subs),

    /* of this server alone */

    ngx_queues_pubsub_route(GET, NGX_QUEUES_PUBSUB_SUB ":counts",
                            "CountSubscription", "pubsub.subscriptions.get",
                            ngx_queues_api_pubsub_get,
                            .data = &ngx_queues_api_pubsub_counts),

    ngx_queues_pubsub_route(GET, "subscriptions:counts", "CountSubscriptions",
                            "pubsub.subscriptions.get",
                            ngx_queues_api_pubsub_list,
                            .data = &ngx_queues_api_pubsub_counts),

    ngx_queues_pubsub_route(PUT, NGX_QUEUES_PUBSUB_SUB, "CreateSubscription",
                            "pubsub.subscriptions.create",
                            ngx_queues_api_pubsub_sub_create,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_pubsub_subs),

    ngx_queues_pubsub_route(DELETE, NGX_QUEUES_PUBSUB_SUB, "DeleteSubscription",
                            "pubsub.subscriptions.delete",
                            ngx_queues_api_pubsub_remove,
                            .data = &ngx_queues_store_sub_delete_function),

    ngx_queues_pubsub_route(GET, "subscriptions", "ListSubscriptions",
                            "pubsub.subscriptions.list",
                            ngx_queues_api_pubsub_list,
                            .data = &ngx_queues_api_pubsub_subs),

    /* the body is ignored: Google's client sends "" */

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB ":detach",
                            "DetachSubscription", "pubsub.subscriptions.detach",
                            ngx_queues_api_pubsub_remove,
                            .flags = NGX_QUEUES_API_DESTROYS,
                            .data = &ngx_queues_store_sub_detach_function),

    ngx_queues_pubsub_route(PATCH, NGX_QUEUES_PUBSUB_SUB, "UpdateSubscription",
                            "pubsub.subscriptions.update",
                            ngx_queues_api_pubsub_sub_patch,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_pubsub_subs),

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB ":modifyPushConfig",
                            "ModifyPushConfig", "pubsub.subscriptions.update",
                            ngx_queues_api_pubsub_push_modify,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_pubsub_subs),

    ngx_queues_pubsub_route(POST, NGX_QUEUES_PUBSUB_SUB ":seek", "Seek",
                            "pubsub.subscriptions.seek",
                            ngx_queues_api_pubsub_seek,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .flags = NGX_QUEUES_API_BULK),

    ngx_queues_pubsub_route(GET, NGX_QUEUES_PUBSUB_SNAP, "GetSnapshot",
                            "pubsub.snapshots.get", ngx_queues_api_pubsub_get,
                            .data = &ngx_queues_api_snaps),

    ngx_queues_pubsub_route(PUT, NGX_QUEUES_PUBSUB_SNAP, "CreateSnapshot",
                            "pubsub.snapshots.create",
                            ngx_queues_api_snap_create,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_snaps),

    ngx_queues_pubsub_route(PATCH, NGX_QUEUES_PUBSUB_SNAP, "UpdateSnapshot",
                            "pubsub.snapshots.update",
                            ngx_queues_api_snap_update,
                            NGX_QUEUES_PUBSUB_CONFIG,
                            .data = &ngx_queues_api_snaps),

    ngx_queues_pubsub_route(DELETE, NGX_QUEUES_PUBSUB_SNAP, "DeleteSnapshot",
                            "pubsub.snapshots.delete",
                            ngx_queues_api_pubsub_remove,
                            .data = &ngx_queues_store_snap_delete_function),

    ngx_queues_pubsub_route(GET, "snapshots", "ListSnapshots",
                            "pubsub.snapshots.list", ngx_queues_api_pubsub_list,
                            .data = &ngx_queues_api_snaps),

    ngx_queues_pubsub_none_iam(NGX_QUEUES_PUBSUB_TOPIC),
    ngx_queues_pubsub_none_iam(NGX_QUEUES_PUBSUB_SUB),
    ngx_queues_pubsub_none_iam(NGX_QUEUES_PUBSUB_SNAP),
    ngx_queues_pubsub_none_iam("schemas/{schema}"),

    ngx_queues_pubsub_none(GET, "schemas", "ListSchemas"),
    ngx_queues_pubsub_none(POST, "schemas", "CreateSchema"),
    ngx_queues_pubsub_none(POST, "schemas:validate", "ValidateSchema"),
    ngx_queues_pubsub_none(POST, "schemas:validateMessage", "ValidateMessage"),
    ngx_queues_pubsub_none(GET, "schemas/{schema}", "GetSchema"),
    ngx_queues_pubsub_none(DELETE, "schemas/{schema}", "DeleteSchema"),
    ngx_queues_pubsub_none(POST, "schemas/{schema}:commit", "CommitSchema"),
    ngx_queues_pubsub_none(POST, "schemas/{schema}:rollback", "RollbackSchema"),
    ngx_queues_pubsub_none(GET, "schemas/{schema}:listRevisions",
                           "ListSchemaRevisions"),
    ngx_queues_pubsub_none(DELETE, "schemas/{schema}:deleteRevision",
                           "DeleteSchemaRevision"),

    ngx_queues_api_null_route
};
