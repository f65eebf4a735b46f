
#include "ngx_queues_api_metrics.h"


const ngx_queues_api_family_t
    ngx_queues_api_families[NGX_QUEUES_API_NFAMILIES] =
{
    [NGX_QUEUES_API_BUILD_INFO] =
        { ngx_string("queues_build_info"), ngx_string("gauge"),
          ngx_string("Always 1. Labels give the module version and Redis "
                     "function library.") },
    [NGX_QUEUES_API_WORKERS] =
        { ngx_string("queues_workers"), ngx_string("gauge"),
          ngx_string("Workers, including those exiting after a reload.") },
    [NGX_QUEUES_API_REQUESTS] =
        { ngx_string("queues_requests_total"), ngx_string("counter"),
          ngx_string("Completed requests, by operation and status.") },
    [NGX_QUEUES_API_REQUEST_SECONDS] =
        { ngx_string("queues_request_duration_seconds"),
          ngx_string("histogram"),
          ngx_string("Request duration, excluding long polls that waited.") },
    [NGX_QUEUES_API_WAIT_SECONDS] =
        { ngx_string("queues_wait_duration_seconds"), ngx_string("histogram"),
          ngx_string("Duration of long polls that waited.") },
    [NGX_QUEUES_API_PARKED] =
        { ngx_string("queues_parked_requests"), ngx_string("gauge"),
          ngx_string("Waiting long polls.") },
    [NGX_QUEUES_API_SENT] =
        { ngx_string("queues_messages_sent_total"), ngx_string("counter"),
          ngx_string("Messages sent, including duplicates.") },
    [NGX_QUEUES_API_RECEIVED] =
        { ngx_string("queues_messages_received_total"), ngx_string("counter"),
          ngx_string("Messages returned to consumers or pushed to "
                     "endpoints.") },
    [NGX_QUEUES_API_ACKNOWLEDGED] =
        { ngx_string("queues_messages_acknowledged_total"),
          ngx_string("counter"),
          ngx_string("Messages acknowledged by consumers or endpoints.") },
    [NGX_QUEUES_API_SIGNATURE_FAILURES] =
        { ngx_string("queues_signature_failures_total"), ngx_string("counter"),
          ngx_string("Requests that verify= rejected, by reason.") },
    [NGX_QUEUES_API_REJECTED] =
        { ngx_string("queues_sends_rejected_total"), ngx_string("counter"),
          ngx_string("Sends and other writes that were rejected for lack of "
                     "space, by reason.") },
    [NGX_QUEUES_API_DELIVERIES] =
        { ngx_string("queues_deliveries_total"), ngx_string("counter"),
          ngx_string("Push delivery attempts, by outcome.") },
    [NGX_QUEUES_API_DELIVERY_SECONDS] =
        { ngx_string("queues_delivery_duration_seconds"),
          ngx_string("histogram"),
          ngx_string("Time from claiming messages to the endpoint's "
                     "response.") },
    [NGX_QUEUES_API_IN_FLIGHT] =
        { ngx_string("queues_deliveries_in_flight"), ngx_string("gauge"),
          ngx_string("Push delivery attempts in progress.") },
    [NGX_QUEUES_API_WINDOW] =
        { ngx_string("queues_delivery_window"), ngx_string("gauge"),
          ngx_string("Sum of the concurrency limits of this node's "
                     "subscriptions.") },
    [NGX_QUEUES_API_OWNED] =
        { ngx_string("queues_subscriptions_owned"), ngx_string("gauge"),
          ngx_string("Push subscriptions assigned to this node.") },
    [NGX_QUEUES_API_DECLARATIONS] =
        { ngx_string("queues_declarations_failing"), ngx_string("gauge"),
          ngx_string("queues_queue directives that this node cannot apply.") },
    [NGX_QUEUES_API_SCHEDULE_RUNS] =
        { ngx_string("queues_schedule_runs_total"), ngx_string("counter"),
          ngx_string("Runs of schedules, by outcome.") },
    [NGX_QUEUES_API_COPIES] =
        { ngx_string("queues_enqueue_copies_total"), ngx_string("counter"),
          ngx_string("Copies that queues_enqueue makes for an archive, by "
                     "outcome.") },
    [NGX_QUEUES_API_REPORTS] =
        { ngx_string("queues_push_reports_total"), ngx_string("counter"),
          ngx_string("Reports of push deliveries, by outcome.") },
    [NGX_QUEUES_API_REPLIES] =
        { ngx_string("queues_replies_total"), ngx_string("counter"),
          ngx_string("Requests that asked for a reply, by outcome.") },
    [NGX_QUEUES_API_REPLY_WAITERS] =
        { ngx_string("queues_reply_waiting_requests"), ngx_string("gauge"),
          ngx_string("Requests that are waiting for a reply.") },
    [NGX_QUEUES_API_GATE_REQUESTS] =
        { ngx_string("queues_gate_requests_total"), ngx_string("counter"),
          ngx_string("Requests that have left the gate, by outcome.") },
    [NGX_QUEUES_API_GATE_RUNNING] =
        { ngx_string("queues_gate_running_requests"), ngx_string("gauge"),
          ngx_string("This node's requests that hold a slot.") },
    [NGX_QUEUES_API_GATE_WAITING] =
        { ngx_string("queues_gate_waiting_requests"), ngx_string("gauge"),
          ngx_string("This node's requests that wait for a slot.") },
    [NGX_QUEUES_API_GATE_SECONDS] =
        { ngx_string("queues_gate_wait_duration_seconds"),
          ngx_string("histogram"),
          ngx_string("Time that requests spent waiting and reconnecting.") },
    [NGX_QUEUES_API_GATE_PAUSED] =
        { ngx_string("queues_gate_paused"), ngx_string("gauge"),
          ngx_string("1 if the gate is paused, as far as this node knows.") },
    [NGX_QUEUES_API_BACKLOG_PACKED] =
        { ngx_string("queues_backlog_packed_total"), ngx_string("counter"),
          ngx_string("Messages that queues_backlog stored as a compressed "
                     "record in Redis or as a file.") },
    [NGX_QUEUES_API_BACKLOG_ERRORS] =
        { ngx_string("queues_backlog_errors_total"), ngx_string("counter"),
          ngx_string("Failed writes and reads of packed messages, by "
                     "reason.") },
    [NGX_QUEUES_API_BACKLOG_FREE] =
        { ngx_string("queues_backlog_free_bytes"), ngx_string("gauge"),
          ngx_string("Free space in the file system of "
                     "queues_backlog_path.") },
    [NGX_QUEUES_API_BACKLOG_INODES] =
        { ngx_string("queues_backlog_free_inodes"), ngx_string("gauge"),
          ngx_string("Free inodes in the file system of queues_backlog_path, "
                     "if it limits them.") },
    [NGX_QUEUES_API_REDIS_UP] =
        { ngx_string("queues_redis_up"), ngx_string("gauge"),
          ngx_string("1 if Redis responded to this scrape.") },
    [NGX_QUEUES_API_REDIS_LINKS] =
        { ngx_string("queues_redis_links"), ngx_string("gauge"),
          ngx_string("Ready Redis connections, normally one of each kind per "
                     "worker and shard.") },
    [NGX_QUEUES_API_REDIS_SHARD_LINKS] =
        { ngx_string("queues_redis_shard_links"), ngx_string("gauge"),
          ngx_string("1 if the connection to a shard works, in the worker "
                     "that served the scrape.") },
    [NGX_QUEUES_API_REDIS_REDIRECTS] =
        { ngx_string("queues_redis_redirects_total"), ngx_string("counter"),
          ngx_string("MOVED replies from Redis Cluster.") },
    [NGX_QUEUES_API_REDIS_HELD] =
        { ngx_string("queues_redis_commands_held_total"), ngx_string("counter"),
          ngx_string("Redis calls that waited because their slot was moving "
                     "or the cluster was down.") },
    [NGX_QUEUES_API_REDIS_RECONNECTS] =
        { ngx_string("queues_redis_reconnects_total"), ngx_string("counter"),
          ngx_string("Reconnections to Redis.") },
    [NGX_QUEUES_API_REDIS_SECONDS] =
        { ngx_string("queues_redis_command_duration_seconds"),
          ngx_string("histogram"),
          ngx_string("Redis command latency.") },
    [NGX_QUEUES_API_REDIS_IN_FLIGHT] =
        { ngx_string("queues_redis_commands_in_flight"), ngx_string("gauge"),
          ngx_string("Redis commands awaiting a reply.") },
    [NGX_QUEUES_API_REDIS_OVERDUE] =
        { ngx_string("queues_redis_commands_overdue_total"),
          ngx_string("counter"),
          ngx_string("Redis commands that exceeded queues_redis_timeout.") },
    [NGX_QUEUES_API_REDIS_RETRIED] =
        { ngx_string("queues_redis_commands_retried_total"),
          ngx_string("counter"),
          ngx_string("Redis commands retried after a failover.") },
    [NGX_QUEUES_API_REDIS_EVICTION] =
        { ngx_string("queues_redis_eviction_enabled"), ngx_string("gauge"),
          ngx_string("1 if the maxmemory-policy of Redis is not noeviction. "
                     "Absent if the policy is unknown.") },
    [NGX_QUEUES_API_REDIS_RISK] =
        { ngx_string("queues_redis_risk"), ngx_string("gauge"),
          ngx_string("1 if the check of the Redis setup fails. Absent if its "
                     "result is unknown or the risk is accepted.") },
    [NGX_QUEUES_API_REDIS_MEMORY_USED] =
        { ngx_string("queues_redis_memory_used_bytes"), ngx_string("gauge"),
          ngx_string("The memory of the shard's primary that counts towards "
                     "maxmemory.") },
    [NGX_QUEUES_API_REDIS_MEMORY_MAX] =
        { ngx_string("queues_redis_memory_max_bytes"), ngx_string("gauge"),
          ngx_string("The maxmemory of the shard's primary; 0 means no "
                     "limit.") },
    [NGX_QUEUES_API_REDIS_DAMAGE] =
        { ngx_string("queues_redis_damage_total"), ngx_string("counter"),
          ngx_string("Redis calls that skipped or repaired damaged data.") },
    [NGX_QUEUES_API_REDIS_DATA_LOSS] =
        { ngx_string("queues_redis_data_loss_total"), ngx_string("counter"),
          ngx_string("Times that Redis lost messages that this node had "
                     "accepted.") },
    [NGX_QUEUES_API_ZONE] =
        { ngx_string("queues_zone_bytes"), ngx_string("gauge"),
          ngx_string("Used and free bytes of queues_zone.") },
    [NGX_QUEUES_API_PROBLEM] =
        { ngx_string("queues_problem"), ngx_string("gauge"),
          ngx_string("1 while a queue, Pub/Sub subscription or gate has the "
                     "problem.") },

    [NGX_QUEUES_API_COMPLETE] =
        { ngx_string("queues_projects_complete"), ngx_string("gauge"),
          ngx_string("0 if the scrape omitted projects because of the project "
                     "limit, the time limit or a Redis error.") },
    [NGX_QUEUES_API_LEFT_OUT] =
        { ngx_string("queues_queues_left_out"), ngx_string("gauge"),
          ngx_string("Queues omitted from the per-queue metrics.") },
    [NGX_QUEUES_API_PROJECT_QUEUES] =
        { ngx_string("queues_project_queues"), ngx_string("gauge"),
          ngx_string("Queues and Pub/Sub subscriptions in the project.") },
    [NGX_QUEUES_API_PROJECT_BYTES] =
        { ngx_string("queues_project_bytes"), ngx_string("gauge"),
          ngx_string("Approximate Redis memory of the project.") },
    [NGX_QUEUES_API_PROJECT_LIMIT_BYTES] =
        { ngx_string("queues_project_limit_bytes"), ngx_string("gauge"),
          ngx_string("The project's memory limit. Absent without one.") },
    [NGX_QUEUES_API_RESOURCE_BYTES] =
        { ngx_string("queues_resource_bytes"), ngx_string("gauge"),
          ngx_string("Approximate Redis memory of each of the project's 10 "
                     "largest resources.") },
    [NGX_QUEUES_API_EXPIRED] =
        { ngx_string("queues_messages_expired_total"), ngx_string("counter"),
          ngx_string("Messages deleted when their retention or their Pub/Sub "
                     "subscription expired.") },
    [NGX_QUEUES_API_DEAD_LETTERED] =
        { ngx_string("queues_messages_dead_lettered_total"),
          ngx_string("counter"),
          ngx_string("Messages moved to a dead-letter queue or topic.") },
    [NGX_QUEUES_API_DROPPED] =
        { ngx_string("queues_messages_dropped_total"), ngx_string("counter"),
          ngx_string("Pub/Sub messages dropped after too many attempts, with "
                     "no dead-letter topic.") },
    [NGX_QUEUES_API_QUEUE_MESSAGES] =
        { ngx_string("queues_queue_messages"), ngx_string("gauge"),
          ngx_string("Messages in the queue, by state.") },
    [NGX_QUEUES_API_QUEUE_RETRYING] =
        { ngx_string("queues_queue_retrying_messages"), ngx_string("gauge"),
          ngx_string("Messages in flight that wait for a retry.") },
    [NGX_QUEUES_API_QUEUE_OLDEST] =
        { ngx_string("queues_queue_oldest_message_age_seconds"),
          ngx_string("gauge"),
          ngx_string("Age of the oldest message in the queue.") },
    [NGX_QUEUES_API_QUEUE_SENT] =
        { ngx_string("queues_queue_messages_sent_total"),
          ngx_string("counter"),
          ngx_string("Messages sent or moved to the queue since it was created "
                     "or purged.") },
    [NGX_QUEUES_API_QUEUE_ACKNOWLEDGED] =
        { ngx_string("queues_queue_messages_acknowledged_total"),
          ngx_string("counter"),
          ngx_string("Messages acknowledged since the queue was created or "
                     "purged.") },
    [NGX_QUEUES_API_QUEUE_EXPIRED] =
        { ngx_string("queues_queue_messages_expired_total"),
          ngx_string("counter"),
          ngx_string("Messages deleted at expiry since the queue was created "
                     "or purged.") },
    [NGX_QUEUES_API_QUEUE_FAILED_ATTEMPTS] =
        { ngx_string("queues_queue_failed_attempts_total"),
          ngx_string("counter"),
          ngx_string("Delivery attempts that failed since the queue was "
                     "created or purged.") },
    [NGX_QUEUES_API_QUEUE_FINISHED_DROPPED] =
        { ngx_string("queues_queue_finished_dropped_total"),
          ngx_string("counter"),
          ngx_string("Records of finished jobs that were dropped early or not "
                     "stored, for lack of memory.") },
    [NGX_QUEUES_API_QUEUE_PUSH_FAILING] =
        { ngx_string("queues_queue_push_failing"), ngx_string("gauge"),
          ngx_string("1 if the queue's last push delivery failed, or no node "
                     "delivers its subscription.") },
    [NGX_QUEUES_API_QUEUE_PAUSED] =
        { ngx_string("queues_queue_paused"), ngx_string("gauge"),
          ngx_string("1 if the queue is paused and delivers no messages.") }
};
