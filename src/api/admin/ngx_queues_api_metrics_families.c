
/*
 * "make docs" writes docs/reference/metrics.md from this table.  Only that page shows a
 * row's labels and the comment above it.  t/admin/metrics.t checks the labels.
 */

#include "ngx_queues_api_metrics.h"


#define ngx_queues_family(ID, type, name, labels, help)                       \
    [NGX_QUEUES_API_##ID] =                                                   \
        { ngx_string(name), ngx_string(#type), ngx_string(help) }


const ngx_queues_api_family_t
    ngx_queues_api_families[NGX_QUEUES_API_NFAMILIES] =
{
    ngx_queues_family(BUILD_INFO, gauge,
        "queues_build_info", "version,library",
        "Always 1. Labels give the module version and Redis function library."),

    ngx_queues_family(WORKERS, gauge, "queues_workers", "",
        "nginx workers, including those exiting after a reload."),

    ngx_queues_family(REQUESTS, counter,
        "queues_requests_total", "operation,status",
        "Completed requests. With `reply=`, the status is not the "
        "application's. Status 499 is a disconnected client. Operation "
        "`unknown` is an unknown path or a rejection by nginx."),

    ngx_queues_family(REQUEST_SECONDS, histogram,
        "queues_request_duration_seconds", "operation",
        "Response time, excluding long polls that waited and the wait for a "
        "reply."),

    ngx_queues_family(WAIT_SECONDS, histogram,
        "queues_wait_duration_seconds", "operation",
        "Duration of long polls that waited."),

    ngx_queues_family(PARKED, gauge, "queues_parked_requests", "",
        "Waiting long polls."),

    ngx_queues_family(SENT, counter, "queues_messages_sent_total", "api",
        "Messages sent, including duplicates."),

    ngx_queues_family(RECEIVED, counter,
        "queues_messages_received_total", "api",
        "Messages returned to consumers or pushed to endpoints."),

    ngx_queues_family(ACKNOWLEDGED, counter,
        "queues_messages_acknowledged_total", "api",
        "Messages acknowledged by consumers or endpoints. For Queen, ack "
        "items of any status."),

    /* See [401 responses](docs/webhooks/providers.md#401-responses-to-webhooks). */
    ngx_queues_family(SIGNATURE_FAILURES, counter,
        "queues_signature_failures_total", "reason",
        "Requests that `verify=` rejected, by reason."),

    /* See [Memory](docs/operate/memory.md). */
    ngx_queues_family(REJECTED, counter,
        "queues_sends_rejected_total", "reason",
        "Sends and other writes that were rejected for lack of space, by "
        "reason."),

    /* See the [classes](docs/webhooks/send.md#failed-push-deliveries). */
    ngx_queues_family(DELIVERIES, counter,
        "queues_deliveries_total", "api,outcome",
        "Push delivery attempts. The outcome is `ok` or a failure class."),

    ngx_queues_family(DELIVERY_SECONDS, histogram,
        "queues_delivery_duration_seconds", "",
        "Time from claiming messages to the endpoint's response."),

    ngx_queues_family(IN_FLIGHT, gauge, "queues_deliveries_in_flight", "",
        "Push delivery attempts in progress."),

    ngx_queues_family(WINDOW, gauge, "queues_delivery_window", "",
        "Sum of the concurrency limits of this node's subscriptions."),

    ngx_queues_family(OWNED, gauge, "queues_subscriptions_owned", "",
        "Push subscriptions assigned to this node."),

    ngx_queues_family(DECLARATIONS, gauge, "queues_declarations_failing", "",
        "`queues_queue` directives that this node cannot apply."),

    /* See [Schedules](docs/jobs/scheduling.md). */
    ngx_queues_family(SCHEDULE_RUNS, counter,
        "queues_schedule_runs_total", "outcome",
        "Runs of schedules: `sent`, `skipped` (`overlap=skip`), `missed`, or "
        "`failed` and to be retried."),

    /* See [Archives](docs/webhooks/replay.md). */
    ngx_queues_family(COPIES, counter,
        "queues_enqueue_copies_total", "outcome",
        "Copies for an archive: `stored`, `skipped` (to save space) or "
        "`failed`."),

    /* See [Reports](docs/reference/queues-api.md#reports). */
    ngx_queues_family(REPORTS, counter, "queues_push_reports_total", "outcome",
        "Delivery reports: `stored`, `skipped` (to save memory) or `failed`."),

    /* See [Replies](docs/requests/replies.md). */
    ngx_queues_family(REPLIES, counter, "queues_replies_total", "outcome",
        "Requests that asked for a reply. The client got the application's "
        "response (`returned`), a reply URL (`pending`, or `limited` if too "
        "many requests were waiting) or an error (`too_large`, `gone`, "
        "`conflict`, `invalid_token`), or it `disconnected`."),

    ngx_queues_family(REPLY_WAITERS, gauge,
        "queues_reply_waiting_requests", "",
        "Requests that are waiting for a reply, or for a job to finish."),

    /* See the [variables](docs/operate/monitoring.md#access-log-variables). */
    ngx_queues_family(GATE_REQUESTS, counter,
        "queues_gate_requests_total", "organization,project,gate,outcome",
        "Requests that have left the gate. The outcomes are the values of "
        "`$queues_gate_status`."),

    ngx_queues_family(GATE_RUNNING, gauge,
        "queues_gate_running_requests", "organization,project,gate",
        "This node's requests that hold a slot."),

    ngx_queues_family(GATE_WAITING, gauge,
        "queues_gate_waiting_requests", "organization,project,gate",
        "This node's requests that wait for a slot."),

    ngx_queues_family(GATE_SECONDS, histogram,
        "queues_gate_wait_duration_seconds", "organization,project,gate",
        "Time that requests spent waiting and reconnecting."),

    ngx_queues_family(GATE_PAUSED, gauge,
        "queues_gate_paused", "organization,project,gate",
        "1 if the gate is paused, as far as this node knows."),

    /* See [Backlogs](docs/operate/backlog.md). */
    ngx_queues_family(BACKLOG_PACKED, counter,
        "queues_backlog_packed_total", "form",
        "Messages of long queues that `queues_backlog` stored compressed in "
        "Redis (`record`) or on disk (`file`)."),

    ngx_queues_family(BACKLOG_ERRORS, counter,
        "queues_backlog_errors_total", "reason",
        "Failures of `queues_backlog`, counted per message and attempt: "
        "`write` (the message stays in Redis), `read` (it is retried) or "
        "`lost` (its content is missing or damaged)."),

    ngx_queues_family(BACKLOG_FREE, gauge, "queues_backlog_free_bytes", "",
        "Free space in the file system of `queues_backlog_path`. Absent while "
        "the directory cannot be read."),

    ngx_queues_family(BACKLOG_INODES, gauge, "queues_backlog_free_inodes", "",
        "Free inodes in the file system of `queues_backlog_path`. Absent "
        "while the directory cannot be read, or if inodes are not limited."),

    ngx_queues_family(SPOOL_REQUESTS, gauge, "queues_spool_requests",
        "folder,state",
        "Requests in a folder of `queues_spool`: `waiting` (until 10 seconds "
        "after their replay) or `rejected`. Absent until the folder has been "
        "listed."),

    ngx_queues_family(SPOOL_BYTES, gauge, "queues_spool_bytes", "folder",
        "Size of a spool folder, which `max_size` limits. Each file is rounded "
        "up to 4 KiB."),

    ngx_queues_family(SPOOL_OLDEST, gauge, "queues_spool_oldest_age_seconds",
        "folder",
        "Age of the oldest request in a spool folder that waits for Redis."),

    ngx_queues_family(SPOOL_OUTCOMES, counter, "queues_spool_outcomes_total",
        "outcome",
        "Requests that were `spooled` to a file, or whose write `failed`; and "
        "files that were `replayed`, `restored` after Redis lost them, or "
        "`rejected`."),

    ngx_queues_family(REDIS_UP, gauge, "queues_redis_up", "",
        "1 if Redis (in a cluster, any shard) responded to this scrape. If 0, "
        "project and queue metrics are absent."),

    ngx_queues_family(REDIS_LINKS, gauge, "queues_redis_links", "kind",
        "Ready Redis connections, normally one per worker and shard: "
        "`commands`, `hints` (wake-up notifications) and, with "
        "replicas, `sends`. Those to sentinels have the kind "
        "`sentinel`."),

    ngx_queues_family(REDIS_SHARD_LINKS, gauge,
        "queues_redis_shard_links", "shard,kind",
        "1 if the connection to a shard works in the worker that served the "
        "scrape. `shard` is the primary's address."),

    ngx_queues_family(REDIS_REDIRECTS, counter,
        "queues_redis_redirects_total", "",
        "`MOVED` replies from Redis Cluster."),

    ngx_queues_family(REDIS_HELD, counter,
        "queues_redis_commands_held_total", "",
        "Redis calls that waited because their slot was moving or the cluster "
        "was down."),

    ngx_queues_family(REDIS_RECONNECTS, counter,
        "queues_redis_reconnects_total", "",
        "Reconnections to Redis."),

    ngx_queues_family(REDIS_SECONDS, histogram,
        "queues_redis_command_duration_seconds", "",
        "Redis command latency."),

    ngx_queues_family(REDIS_IN_FLIGHT, gauge,
        "queues_redis_commands_in_flight", "",
        "Redis commands awaiting a reply."),

    ngx_queues_family(REDIS_OVERDUE, counter,
        "queues_redis_commands_overdue_total", "",
        "Redis commands that exceeded `queues_redis_timeout`."),

    ngx_queues_family(REDIS_RETRIED, counter,
        "queues_redis_commands_retried_total", "",
        "Redis commands retried after a failover."),

    /* See the [policies](docs/operate/redis.md#beside-a-cache). */
    ngx_queues_family(REDIS_EVICTION, gauge,
        "queues_redis_eviction_enabled", "",
        "1 if `maxmemory-policy` is not `noeviction`, also if the policy is "
        "supported. Absent while disconnected or without `INFO`."),

    /* See [Checks](docs/reference/metrics.md#checks). */
    ngx_queues_family(REDIS_RISK, gauge, "queues_redis_risk", "check",
        "1 if the check fails for any shard, 0 if it passes for all. Absent "
        "if the result is unknown or the risk is accepted."),

    /* See [the checks](docs/operate/redis.md#checks-that-stop-sends). */
    ngx_queues_family(REDIS_SENDS_STOPPED, gauge, "queues_redis_sends_stopped",
        "check",
        "1 while the check stops the sends to any shard, otherwise 0."),

    ngx_queues_family(REDIS_MEMORY_USED, gauge,
        "queues_redis_memory_used_bytes", "shard",
        "The primary's memory that counts towards `maxmemory`."),

    ngx_queues_family(REDIS_MEMORY_MAX, gauge,
        "queues_redis_memory_max_bytes", "shard",
        "The primary's `maxmemory`; 0 means no limit."),

    ngx_queues_family(REDIS_DAMAGE, counter, "queues_redis_damage_total", "",
        "Redis calls that skipped or repaired damaged data."),

    /* See [Data loss](docs/troubleshooting.md#data-loss). */
    ngx_queues_family(REDIS_DATA_LOSS, counter,
        "queues_redis_data_loss_total", "",
        "Times that Redis lost messages that this node had accepted."),

    ngx_queues_family(ZONE, gauge, "queues_zone_bytes", "state",
        "`used` and `free` bytes of `queues_zone`."),

    /* projects and queues */

    /* See [Problems](docs/operate/monitoring.md#problems). */
    ngx_queues_family(PROBLEM, gauge,
        "queues_problem", "organization,project,queue,gate,code,severity,minor",
        "1 while a queue, Pub/Sub subscription or gate has the problem. A "
        "series has either `queue` or `gate`, and `minor` only if it is "
        "`true`. Problems with rejected requests differ between nodes."),

    ngx_queues_family(COMPLETE, gauge, "queues_projects_complete", "",
        "0 if the scrape omitted projects: there are over 1,000, it took over "
        "5 s, Redis returned an error, or a shard is unavailable."),

    ngx_queues_family(LEFT_OUT, gauge, "queues_queues_left_out", "",
        "Queues omitted because of `queues_metrics queues=N`."),

    ngx_queues_family(PROJECT_QUEUES, gauge,
        "queues_project_queues", "organization,project",
        "Queues and Pub/Sub subscriptions in the project."),

    ngx_queues_family(PROJECT_BYTES, gauge,
        "queues_project_bytes", "organization,project",
        "Approximate Redis memory of the project, once it is measured."),

    ngx_queues_family(PROJECT_LIMIT_BYTES, gauge,
        "queues_project_limit_bytes", "organization,project",
        "The `memory=` of this node's `queues_project_limit`, if any."),

    ngx_queues_family(RESOURCE_BYTES, gauge,
        "queues_resource_bytes", "organization,project,kind,name",
        "Approximate Redis memory of each of the project's 10 largest "
        "resources. `kind` is `queue`, `subscription`, `topic`, `snapshot` or "
        "`log`. Absent with `queues_metrics queues=0`."),

    ngx_queues_family(EXPIRED, counter,
        "queues_messages_expired_total", "organization,project",
        "Messages deleted when their retention or their Pub/Sub subscription "
        "expired."),

    ngx_queues_family(DEAD_LETTERED, counter,
        "queues_messages_dead_lettered_total", "organization,project",
        "Messages moved to a dead-letter queue or topic."),

    ngx_queues_family(DROPPED, counter,
        "queues_messages_dropped_total", "organization,project",
        "Pub/Sub messages that used up their attempts, and that no dead-letter "
        "topic stored."),

    ngx_queues_family(QUEUE_MESSAGES, gauge,
        "queues_queue_messages", "organization,project,queue,state",
        "Messages by state: `visible`, `in_flight` or `delayed`."),

    ngx_queues_family(QUEUE_RETRYING, gauge,
        "queues_queue_retrying_messages", "organization,project,queue",
        "Messages in flight that wait for a retry. Absent for Pub/Sub "
        "subscriptions."),

    ngx_queues_family(QUEUE_OLDEST, gauge,
        "queues_queue_oldest_message_age_seconds", "organization,project,queue",
        "Age of the oldest message, without the wait of scheduled messages. "
        "Absent if there is none."),

    ngx_queues_family(QUEUE_SENT, counter,
        "queues_queue_messages_sent_total", "organization,project,queue",
        "Messages sent or moved to the queue since it was created or purged."),

    ngx_queues_family(QUEUE_ACKNOWLEDGED, counter,
        "queues_queue_messages_acknowledged_total",
        "organization,project,queue",
        "Messages acknowledged since the queue was created or purged."),

    ngx_queues_family(QUEUE_EXPIRED, counter,
        "queues_queue_messages_expired_total", "organization,project,queue",
        "Messages deleted at expiry since the queue was created or purged."),

    ngx_queues_family(QUEUE_FAILED_ATTEMPTS, counter,
        "queues_queue_failed_attempts_total", "organization,project,queue",
        "Failed attempts since the queue was created or purged, including "
        "visibility timeouts. Absent for Pub/Sub subscriptions."),

    /* See their [limits](docs/jobs/results.md#limits). */
    ngx_queues_family(QUEUE_FINISHED_DROPPED, counter,
        "queues_queue_finished_dropped_total", "organization,project,queue",
        "Records of finished jobs that were dropped early or not stored, for "
        "lack of memory. Only for queues that keep them."),

    ngx_queues_family(QUEUE_PUSH_FAILING, gauge,
        "queues_queue_push_failing", "organization,project,queue",
        "1 if the queue's last push delivery failed, or no node delivers its "
        "subscription. Absent without a subscription."),

    ngx_queues_family(QUEUE_PAUSED, gauge,
        "queues_queue_paused", "organization,project,queue",
        "1 if the queue is paused, or else 0. Absent for Pub/Sub "
        "subscriptions.")
};
