
/*
 * The routes of the Queen API, the most frequent first.  Every DELETE counts as
 * a bulk operation.
 */

#include "ngx_queues_api_queen.h"


#define ngx_queues_queen_route(method, path, name, right, ...)                \
    { method, ngx_string(path), ngx_string(name),                             \
      .permission = ngx_string(right), .start = __VA_ARGS__ }

#define ngx_queues_queen_get(...)                                             \
    ngx_queues_queen_route(NGX_HTTP_GET, __VA_ARGS__)

#define ngx_queues_queen_post(...)                                            \
    ngx_queues_queen_route(NGX_HTTP_POST, __VA_ARGS__,                        \
                           .body = NGX_QUEUES_API_ANY_BODY)

#define ngx_queues_queen_delete(...)                                          \
    ngx_queues_queen_route(NGX_HTTP_DELETE, __VA_ARGS__,                      \
                           .flags = NGX_QUEUES_API_BULK)

#define ngx_queues_queen_receive(path, name)                                  \
    ngx_queues_queen_route(NGX_HTTP_GET|NGX_QUEUES_API_NO_HEAD, path, name,   \
                           "queen.use.pop", ngx_queues_api_queen_pop,         \
                           .flags = NGX_QUEUES_API_RECEIVES)


const ngx_queues_api_route_t  ngx_queues_api_queen_routes[] = {

    ngx_queues_queen_post("/api/v1/push", "QueenPush", "queen.push",
                          ngx_queues_api_queen_push,
                          .flags = NGX_QUEUES_API_SENDS),

    ngx_queues_queen_receive("/api/v1/pop/queue/{queue}", "QueenPop"),

    ngx_queues_queen_receive("/api/v1/pop/queue/{queue}/partition/{partition}",
                             "QueenPopPartition"),

    ngx_queues_queen_receive("/api/v1/pop", "QueenPopLabels"),

    ngx_queues_queen_post("/api/v1/ack", "QueenAcknowledge", "queen.use.ack",
                          ngx_queues_api_queen_ack,
                          .flags = NGX_QUEUES_API_ACKNOWLEDGES
                                   |NGX_QUEUES_API_ACK_RATE),

    ngx_queues_queen_post("/api/v1/ack/batch", "QueenAcknowledgeBatch",
                          "queen.use.ack", ngx_queues_api_queen_ack_batch,
                          .flags = NGX_QUEUES_API_ACKNOWLEDGES
                                   |NGX_QUEUES_API_ACK_RATE),

    ngx_queues_queen_post("/api/v1/transaction", "QueenTransaction",
                          "queen.use.transaction", ngx_queues_api_queen_tx),

    ngx_queues_queen_post("/api/v1/lease/{leaseId}/extend", "QueenExtendLease",
                          "queen.use.extend", ngx_queues_api_queen_extend,
                          .flags = NGX_QUEUES_API_ACK_RATE),

    ngx_queues_queen_get("/health", "QueenHealth", "",
                         ngx_queues_api_queen_health),

    ngx_queues_queen_get("/status", "QueenAlive", "",
                         ngx_queues_api_queen_alive),

    ngx_queues_queen_post("/api/v1/configure", "QueenConfigure",
                          "queen.use.configure", ngx_queues_api_queen_configure,
                          .max = NGX_QUEUES_API_SMALL_BODY),

    ngx_queues_queen_delete("/api/v1/resources/queues/{queue}",
                            "QueenDeleteQueue", "queen.admin.deleteQueue",
                            ngx_queues_api_queen_delete),

    ngx_queues_queen_get("/api/v1/dlq", "QueenDeadLetters",
                         "queen.read.deadLetters", ngx_queues_api_queen_dead),

    ngx_queues_queen_delete("/api/v1/dlq", "QueenPurgeDeadLetters",
                            "queen.admin.purgeDeadLetters",
                            ngx_queues_api_queen_dead),

    ngx_queues_queen_get("/api/v1/consumer-groups", "QueenGroups",
                         "queen.read.groups", ngx_queues_api_queen_groups),

    /* before the one whose group may be any */

    ngx_queues_queen_get("/api/v1/consumer-groups/lagging", "QueenLagging",
                         "queen.read.groups", ngx_queues_api_queen_lagging),

    ngx_queues_queen_get("/api/v1/consumer-groups/{group}", "QueenGroup",
                         "queen.read.groups", ngx_queues_api_queen_one_group),

    ngx_queues_queen_post("/api/v1/consumer-groups/{group}/subscription",
                          "QueenSubscription", "queen.use.subscription",
                          ngx_queues_api_queen_subscription,
                          .flags = NGX_QUEUES_API_BULK,
                          .max = NGX_QUEUES_API_SMALL_BODY),

    ngx_queues_queen_post(
        "/api/v1/consumer-groups/{group}/queues/{queue}/seek", "QueenSeek",
        "queen.use.seek", ngx_queues_api_queen_seek,
        .flags = NGX_QUEUES_API_BULK, .max = NGX_QUEUES_API_SMALL_BODY),

    ngx_queues_queen_post(
        "/api/v1/consumer-groups/{group}/queues/{queue}"
        "/partitions/{partition}/seek",
        "QueenSeek", "queen.use.seek", ngx_queues_api_queen_seek,
        .flags = NGX_QUEUES_API_BULK, .max = NGX_QUEUES_API_SMALL_BODY),

    ngx_queues_queen_delete("/api/v1/consumer-groups/{group}",
                            "QueenDeleteGroup", "queen.admin.deleteGroup",
                            ngx_queues_api_queen_forget),

    ngx_queues_queen_delete("/api/v1/consumer-groups/{group}/queues/{queue}",
                            "QueenDeleteGroup", "queen.admin.deleteGroup",
                            ngx_queues_api_queen_forget),

    ngx_queues_queen_get("/api/v1/resources/queues", "QueenQueues",
                         "queen.read.queues", ngx_queues_api_queen_queues),

    ngx_queues_queen_get("/api/v1/resources/queues/{queue}", "QueenQueue",
                         "queen.read.queues", ngx_queues_api_queen_queue),

    ngx_queues_queen_get("/api/v1/status/queues", "QueenQueues",
                         "queen.read.queues", ngx_queues_api_queen_queues),

    ngx_queues_queen_get("/api/v1/status/queues/{queue}", "QueenQueue",
                         "queen.read.queues", ngx_queues_api_queen_queue),

    ngx_queues_queen_get("/api/v1/resources/queues/{queue}/depth",
                         "QueenQueueDepth", "queen.read.queues",
                         ngx_queues_api_queen_depth),

    ngx_queues_queen_get("/api/v1/resources/namespaces", "QueenNamespaces",
                         "queen.read.overview", ngx_queues_api_queen_labels,
                         .data = "N"),

    ngx_queues_queen_get("/api/v1/resources/tasks", "QueenTasks",
                         "queen.read.overview", ngx_queues_api_queen_labels,
                         .data = "T"),

    ngx_queues_queen_get("/api/v1/resources/overview", "QueenOverview",
                         "queen.read.overview", ngx_queues_api_queen_overview),

    ngx_queues_queen_get("/api/v1/status", "QueenOverview",
                         "queen.read.overview", ngx_queues_api_queen_overview),

    ngx_queues_queen_get("/api/v1/status/analytics", "QueenAnalytics",
                         "queen.read.overview", ngx_queues_api_queen_analytics),

    ngx_queues_queen_get("/api/v1/status/buffers", "QueenBuffers",
                         "queen.read.overview", ngx_queues_api_queen_buffers),

    ngx_queues_queen_route(NGX_HTTP_POST, "/api/v1/stats/refresh",
                           "QueenRefreshStats", "queen.admin.maintenance",
                           ngx_queues_api_queen_refresh),

    ngx_queues_queen_get("/api/v1/messages", "QueenMessages",
                         "queen.read.messages", ngx_queues_api_queen_messages),

    ngx_queues_queen_get("/api/v1/messages/{partitionId}/{transactionId}",
                         "QueenMessage", "queen.read.messages",
                         ngx_queues_api_queen_message),

    ngx_queues_queen_delete("/api/v1/messages/{partitionId}/{transactionId}",
                            "QueenDeleteMessage", "queen.use.deleteMessage",
                            ngx_queues_api_queen_message_delete),

    ngx_queues_queen_route(
        NGX_HTTP_POST, "/api/v1/messages/{partitionId}/{transactionId}/retry",
        "QueenRetryMessage", "queen.use.retryMessage",
        ngx_queues_api_queen_message_retry, .flags = NGX_QUEUES_API_BULK),

    ngx_queues_queen_post("/api/v1/traces", "QueenTrace", "queen.use.trace",
                          ngx_queues_api_queen_trace,
                          .max = NGX_QUEUES_API_SMALL_BODY),

    ngx_queues_queen_get("/api/v1/traces/names", "QueenTraceNames",
                         "queen.read.traces", ngx_queues_api_queen_trace_names),

    /* before the one whose partition may be any */

    ngx_queues_queen_get("/api/v1/traces/by-name/{name}", "QueenTracesByName",
                         "queen.read.traces",
                         ngx_queues_api_queen_traces_named),

    ngx_queues_queen_get("/api/v1/traces/{partitionId}/{transactionId}",
                         "QueenTraces", "queen.read.traces",
                         ngx_queues_api_queen_traces),

    ngx_queues_queen_get("/api/v1/system/maintenance", "QueenMaintenance",
                         "queen.admin.maintenance", ngx_queues_api_queen_switch,
                         .data = "push"),

    ngx_queues_queen_post("/api/v1/system/maintenance", "QueenMaintenance",
                          "queen.admin.maintenance",
                          ngx_queues_api_queen_switch,
                          .max = NGX_QUEUES_API_SMALL_BODY, .data = "push"),

    ngx_queues_queen_get("/api/v1/system/maintenance/pop", "QueenMaintenance",
                         "queen.admin.maintenance", ngx_queues_api_queen_switch,
                         .data = "pop"),

    ngx_queues_queen_post("/api/v1/system/maintenance/pop", "QueenMaintenance",
                          "queen.admin.maintenance",
                          ngx_queues_api_queen_switch,
                          .max = NGX_QUEUES_API_SMALL_BODY, .data = "pop"),

    ngx_queues_queen_get("/metrics", "QueenMetrics", "",
                         ngx_queues_api_queen_metrics),

    ngx_queues_queen_get("/metrics/prometheus", "QueenMetrics", "",
                         ngx_queues_api_queen_prometheus),

    ngx_queues_api_null_route
};
