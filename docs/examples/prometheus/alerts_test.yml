# promtool test rules alerts_test.yml

rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  - name: nothing is wrong
    interval: 1m
    input_series:
      - series: up{job="queues", instance="a"}
        values: 1x120
      - series: queues_redis_up{job="queues", instance="a"}
        values: 1x120
      - series: queues_workers{job="queues", instance="a"}
        values: 2x120
      - series: queues_redis_links{job="queues", instance="a", kind="commands"}
        values: 2x120
      - series: queues_redis_commands_overdue_total{job="queues", instance="a"}
        values: 7x120
      - series: queues_redis_command_duration_seconds_bucket{job="queues", instance="a", le="0.001"}
        values: 0+600x120
      - series: queues_redis_command_duration_seconds_bucket{job="queues", instance="a", le="+Inf"}
        values: 0+600x120
      - series: queues_requests_total{job="queues", instance="a", operation="SendMessages", status="201"}
        values: 0+600x120
      - series: queues_requests_total{job="queues", instance="a", operation="SendMessages", status="503"}
        values: 0+1x120
      - series: queues_queues_left_out{job="queues", instance="a"}
        values: 0x120
      - series: queues_projects_complete{job="queues", instance="a"}
        values: 1x120
      - series: queues_queue_oldest_message_age_seconds{job="queues", instance="a", organization="o", project="p", queue="q"}
        values: 30x120
      - series: queues_queue_messages{job="queues", instance="a", organization="o", project="p", queue="q", state="visible"}
        values: 5000-10x120
      - series: queues_queue_messages{job="queues", instance="a", organization="o", project="p", queue="small", state="visible"}
        values: 0+1x120
      - series: queues_messages_expired_total{job="queues", instance="a", organization="o", project="p"}
        values: 4x120
      - series: queues_messages_dead_lettered_total{job="queues", instance="a", organization="o", project="p"}
        values: 4x120
      - series: queues_messages_dropped_total{job="queues", instance="a", organization="o", project="p"}
        values: 4x120
      - series: queues_deliveries_total{job="queues", instance="a", api="queues", outcome="ok"}
        values: 0+600x120
      - series: queues_deliveries_total{job="queues", instance="a", api="queues", outcome="http"}
        values: 0+6x120
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 2h
        exp_samples:
          - value: 0

  - name: the eviction policy of one Redis changes
    interval: 1m
    input_series:
      - series: queues_redis_eviction_enabled{job="queues", instance="a"}
        values: 0 0 1 1
      - series: queues_redis_eviction_enabled{job="queues", instance="b"}
        values: 0x3
      - series: queues_redis_eviction_enabled{job="queues", instance="cache"}
        values: 1x3
      - series: queues_redis_risk{job="queues", instance="cache", check="eviction"}
        values: 0x3
    alert_rule_test:
      - alertname: QueuesRedisEvictionEnabled
        eval_time: 1m
      - alertname: QueuesRedisEvictionEnabled
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a }
            exp_annotations:
              summary: "The Redis of a may evict keys"
              description: "Under an allkeys-* policy, a full Redis deletes whole queues. See docs/operate/redis.md#beside-a-cache."

  - name: a declared queue cannot be applied
    interval: 1m
    input_series:
      - series: queues_declarations_failing{job="queues", instance="a"}
        values: 0 1x5
    alert_rule_test:
      - alertname: QueuesDeclarationFailing
        eval_time: 2m
      - alertname: QueuesDeclarationFailing
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a }
            exp_annotations:
              summary: "a cannot apply a queues_queue directive"
              description: "Messages may be accepted but not delivered. Search the nginx error log for 'cannot apply'. See docs/webhooks/receive.md#when-the-application-fails."

  - name: the backlog directory fails, and a file is lost
    interval: 1m
    input_series:
      - series: queues_redis_risk{job="queues", instance="a", check="backlog_path"}
        values: 0 1x6
      - series: queues_backlog_errors_total{job="queues", instance="a", reason="write"}
        values: 0+5x7
      - series: queues_backlog_errors_total{job="queues", instance="a", reason="lost"}
        values: 0x4 1x2
    alert_rule_test:
      - alertname: QueuesBacklogPathFailing
        eval_time: 2m
      - alertname: QueuesBacklogPathFailing
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a, check: backlog_path }
            exp_annotations:
              summary: "a cannot use its backlog directory"
              description: "New messages may fill Redis, and messages in files may be delayed. Run 'queuectl doctor' for the cause. See docs/operate/backlog.md#a-failing-directory."
      - alertname: QueuesRedisRisk
        eval_time: 4m
      - alertname: QueuesBacklogBodyLost
        eval_time: 4m
      - alertname: QueuesBacklogBodyLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a, reason: lost }
            exp_annotations:
              summary: "a found a message whose content is missing or damaged"
              description: "Search the nginx error log for 'body_lost', and restore the files from a backup. See docs/operate/backlog.md#a-missing-or-damaged-file."

  - name: a schedule misses a run
    interval: 1m
    input_series:
      - series: queues_schedule_runs_total{job="queues", instance="a", outcome="sent"}
        values: 0+1x20
      - series: queues_schedule_runs_total{job="queues", instance="a", outcome="missed"}
        values: 0x4 1x20
    alert_rule_test:
      - alertname: QueuesScheduleFailing
        eval_time: 3m
      - alertname: QueuesScheduleFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: queues, instance: a, outcome: missed }
            exp_annotations:
              summary: "A scheduled run on a has the outcome missed"
              description: "A scheduled run was late or was not sent. Search the nginx error log for 'schedule'. See docs/jobs/scheduling.md#a-schedule-sends-nothing."

  - name: a node finds damaged data once
    interval: 1m
    input_series:
      - series: queues_redis_damage_total{job="queues", instance="a"}
        values: 0 0 1x20
    alert_rule_test:
      - alertname: QueuesRedisDataDamaged
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a }
            exp_annotations:
              summary: "a found damaged data in Redis"
              description: "Keys were evicted, deleted or overwritten, and messages may be lost. See the error log. Then follow docs/troubleshooting.md#missing-or-damaged-data."
      - alertname: QueuesRedisDataDamaged
        eval_time: 20m

  - name: Redis loses data once
    interval: 1m
    input_series:
      - series: queues_redis_data_loss_total{job="queues", instance="a"}
        values: 0 0 1x70
    alert_rule_test:
      - alertname: QueuesRedisDataLoss
        eval_time: 1m
      - alertname: QueuesRedisDataLoss
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a }
            exp_annotations:
              summary: "Redis lost messages that a had accepted"
              description: "Search the error log for 'data loss', and have the producers resend. See docs/troubleshooting.md#data-loss."
      - alertname: QueuesRedisDataLoss
        eval_time: 70m

  - name: a node is down, and the other one has no Redis
    interval: 1m
    input_series:
      - series: up{job="queues", instance="a"}
        values: 0x10
      - series: up{job="queues", instance="b"}
        values: 1x10
      - series: queues_redis_up{job="queues", instance="b"}
        values: 0x10
    alert_rule_test:
      - alertname: QueuesNodeDown
        eval_time: 1m
      - alertname: QueuesNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              severity: critical
              job: queues
              instance: a
            exp_annotations:
              summary: a cannot be scraped
              description: "Check that nginx runs, and that Prometheus has a valid key. See docs/troubleshooting.md#503-responses."
      - alertname: QueuesRedisDown
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              severity: critical
              job: queues
              instance: b
            exp_annotations:
              summary: b cannot reach Redis
              description: "Requests get 503 unless they are spooled. Check the nginx error log, the Redis log and INFO. See docs/troubleshooting.md#503-responses."

  - name: one of two workers hears no hints
    interval: 1m
    input_series:
      - series: queues_workers{job="queues", instance="a"}
        values: 2x10
      - series: queues_redis_links{job="queues", instance="a", kind="commands"}
        values: 2x10
      - series: queues_redis_links{job="queues", instance="a", kind="hints"}
        values: 1x10
    alert_rule_test:
      - alertname: QueuesRedisLinkDown
        eval_time: 4m
      - alertname: QueuesRedisLinkDown
        eval_time: 6m
        exp_alerts:
          - exp_labels:
              severity: warning
              job: queues
              instance: a
              kind: hints
            exp_annotations:
              summary: Workers of a lack a connection to Redis (hints)
              description: "Without the commands or sends connection, requests get 503. Without the hints connection, long polls see new messages late. See docs/troubleshooting.md#503-responses."

  - name: a node that rejects all sends does not alert for each queue
    interval: 1m
    input_series:
      - series: queues_redis_sends_stopped{instance="a", check="no_aof"}
        values: 1x5 0x9
      - series: queues_redis_risk{instance="b", check="sends_paused"}
        values: 1x5 0x9
      - series: queues_redis_sends_stopped{instance="c", check="no_aof"}
        values: 0x15
      - series: queues_problem{instance="a", queue="unsafe", code="sends_rejected", severity="error"}
        values: 1x10 stale
      - series: queues_problem{instance="b", queue="unconfirmed", code="sends_rejected", severity="error"}
        values: 1x10 stale
      - series: queues_problem{instance="c", queue="oversized", code="sends_rejected", severity="error"}
        values: 1x10 stale
      - series: queues_problem{instance="a", queue="jobs", code="jobs_failing", severity="error"}
        values: 1x10 stale
    promql_expr_test:
      - expr: max by (queue) (max_over_time(ALERTS{alertname="QueuesFailing", alertstate="firing"}[15m]))
        eval_time: 15m
        exp_samples:
          - { labels: '{queue="oversized"}', value: 1 }
          - { labels: '{queue="jobs"}', value: 1 }

  - name: Redis checks fail
    interval: 1m
    input_series:
      - series: queues_redis_risk{instance="a", check="disk_error"}
        values: 1x5
      - series: queues_redis_risk{instance="a", check="missing_commands"}
        values: 1x5
      - series: queues_redis_risk{instance="a", check="no_aof"}
        values: 1x5
      - series: queues_redis_sends_stopped{instance="a", check="no_aof"}
        values: 1x5
      - series: queues_redis_risk{instance="a", check="shared_database"}
        values: 1x5
      - series: queues_redis_sends_stopped{instance="a", check="shared_database"}
        values: 0x5
      - series: queues_redis_risk{instance="a", check="unsafe_replica"}
        values: 1x5
      - series: queues_redis_risk{instance="a", check="partial_wait"}
        values: 1x5
      - series: queues_redis_risk{instance="a", check="clock"}
        values: 0x5
      - series: queues_redis_memory_used_bytes{instance="a", shard="full:6379"}
        values: 97x5
      - series: queues_redis_memory_max_bytes{instance="a", shard="full:6379"}
        values: 100x5
      - series: queues_redis_memory_used_bytes{instance="b", shard="cache:6379"}
        values: 99x5
      - series: queues_redis_memory_max_bytes{instance="b", shard="cache:6379"}
        values: 100x5
      - series: queues_redis_risk{instance="b", check="memory_high"}
        values: 0x5
      - series: queues_redis_memory_used_bytes{instance="a", shard="unlimited:6379"}
        values: 97x5
      - series: queues_redis_memory_max_bytes{instance="a", shard="unlimited:6379"}
        values: 0x5
    alert_rule_test:
      - alertname: QueuesRedisRejectsRequests
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, check: missing_commands }
            exp_annotations:
              summary: Requests to a fail because of missing_commands
              description: Run 'queuectl doctor' for the cause and the fix.
          - exp_labels: { severity: critical, instance: a, check: no_aof }
            exp_annotations:
              summary: Requests to a fail because of no_aof
              description: Run 'queuectl doctor' for the cause and the fix.
      - alertname: QueuesRedisDiskFailing
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, check: disk_error }
            exp_annotations:
              summary: The Redis of a cannot write to its disk
              description: "Redis may reject writes, and a crash loses messages. Check the disk and the Redis log. Run 'queuectl doctor' for the fix."
      - alertname: QueuesRedisRisk
        eval_time: 1m
      - alertname: QueuesRedisRisk
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, check: shared_database }
            exp_annotations:
              summary: The Redis of a fails the check shared_database
              description: Run 'queuectl doctor' for the fix, or accept the risk with queues_redis_accept.
          - exp_labels: { severity: warning, instance: a, check: unsafe_replica }
            exp_annotations:
              summary: The Redis of a fails the check unsafe_replica
              description: Run 'queuectl doctor' for the fix, or accept the risk with queues_redis_accept.
      - alertname: QueuesRedisMemoryFull
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, shard: "full:6379" }
            exp_annotations:
              summary: Redis full:6379 uses 97% of maxmemory
              description: "A full Redis rejects all sends. Drain or purge queues, or raise maxmemory. See docs/operate/memory.md."

  - name: Redis is slow
    interval: 1m
    input_series:
      - series: queues_redis_commands_overdue_total{job="queues", instance="a"}
        values: 0 0 0 5x20
      - series: queues_redis_command_duration_seconds_bucket{job="queues", instance="a", le="0.1"}
        values: 0+90x30
      - series: queues_redis_command_duration_seconds_bucket{job="queues", instance="a", le="0.5"}
        values: 0+100x30
      - series: queues_redis_command_duration_seconds_bucket{job="queues", instance="a", le="+Inf"}
        values: 0+100x30
    alert_rule_test:
      - alertname: QueuesRedisOverdue
        eval_time: 2m
      - alertname: QueuesRedisOverdue
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              severity: warning
              job: queues
              instance: a
            exp_annotations:
              summary: Redis did not respond to a within queues_redis_timeout
              description: "5 commands timed out in five minutes. Clients got 503, but their operations may have run. See docs/troubleshooting.md#503-responses."
      - alertname: QueuesRedisOverdue
        eval_time: 15m
      - alertname: QueuesRedisSlow
        eval_time: 5m
      - alertname: QueuesRedisSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: a
            exp_annotations:
              summary: "Redis is slow: p99 command latency on a is 460ms"
              description: "Check Redis's CPU use and SLOWLOG. See docs/troubleshooting.md#503-responses."

  - name: clients see errors
    interval: 1m
    input_series:
      - series: queues_requests_total{job="queues", instance="a", operation="SendMessages", status="201"}
        values: 0+900x30
      - series: queues_requests_total{job="queues", instance="b", operation="SendMessages", status="503"}
        values: 0+100x30
      - series: queues_requests_total{job="queues", instance="a", operation="ReceiveMessages", status="429"}
        values: 0+1000x30
    alert_rule_test:
      - alertname: QueuesErrors
        eval_time: 3m
      - alertname: QueuesErrors
        eval_time: 10m
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: 5% of requests return 5xx
              description: "Run 'queuectl doctor', and read the nginx error log. See docs/troubleshooting.md#503-responses."
      - alertname: QueuesRateLimited
        eval_time: 20m
        exp_alerts:
          - exp_labels:
              severity: info
              operation: ReceiveMessages
            exp_annotations:
              summary: ReceiveMessages keeps getting 429 from a rate, backlog or project limit
              description: "The response's error code names the limit. See docs/troubleshooting.md#429-responses."

  - name: there are more queues than are told of
    interval: 1m
    input_series:
      - series: queues_queues_left_out{job="queues", instance="a"}
        values: 12x90
      - series: queues_projects_complete{job="queues", instance="a"}
        values: 1x90
    alert_rule_test:
      - alertname: QueuesLeftOut
        eval_time: 50m
      - alertname: QueuesLeftOut
        eval_time: 70m
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: Metrics omit some queues or projects
              description: "Their problems cause no alert. Adjust the queues= and project= parameters of queues_metrics. For other causes, see queues_projects_complete in docs/reference/metrics.md."

  - name: copies are skipped
    interval: 1m
    input_series:
      - series: queues_enqueue_copies_total{job="queues", instance="a", outcome="stored"}
        values: 0+10x30
      - series: queues_enqueue_copies_total{job="queues", instance="a", outcome="skipped"}
        values: 0x10 1x20
    alert_rule_test:
      - alertname: QueuesCopiesMissing
        eval_time: 8m
      - alertname: QueuesCopiesMissing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, outcome: skipped }
            exp_annotations:
              summary: Requests were stored without a copy in their archive (skipped)
              description: "They cannot be replayed. The error log names the archive and the cause. See docs/webhooks/replay.md."

  - name: endpoints fail
    interval: 1m
    input_series:
      - series: queues_deliveries_total{job="queues", instance="a", api="queues", outcome="ok"}
        values: 0+60x40
      - series: queues_deliveries_total{job="queues", instance="b", api="queues", outcome="timeout"}
        values: 0+20x40
      - series: queues_deliveries_total{job="queues", instance="a", api="pubsub", outcome="ok"}
        values: 0+60x40
    alert_rule_test:
      - alertname: QueuesDeliveriesFail
        eval_time: 10m
      - alertname: QueuesDeliveriesFail
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              severity: warning
              api: queues
            exp_annotations:
              summary: 25% of push deliveries fail (queues)
              description: "For webhooks, run 'queuectl subscriptions list'. For Pub/Sub, read the error log at level info. See docs/webhooks/send.md#failed-push-deliveries."

  - name: one shard is down
    interval: 1m
    input_series:
      - series: queues_redis_up{job="queues", instance="a"}
        values: 1x5
      - series: queues_redis_shard_links{job="queues", instance="a", shard="r1:6379", kind="commands"}
        values: 1x5
      - series: queues_redis_shard_links{job="queues", instance="a", shard="r2:6379", kind="commands"}
        values: 0x5
    alert_rule_test:
      - alertname: QueuesRedisShardDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: queues, instance: a, shard: "r2:6379", kind: commands }
            exp_annotations:
              summary: a cannot reach Redis shard r2:6379
              description: "Requests for this shard's projects get 503 unless they are spooled. See docs/troubleshooting.md#503-responses."

  - name: a project nears its memory limit
    interval: 1m
    input_series:
      - series: queues_project_bytes{job="queues", instance="a", organization="o", project="p"}
        values: 700 700 900x8
      - series: queues_project_limit_bytes{job="queues", instance="a", organization="o", project="p"}
        values: 1000x10
      - series: queues_project_bytes{job="queues", instance="a", organization="o", project="unlimited"}
        values: 5000x10
    alert_rule_test:
      - alertname: QueuesProjectMemoryHigh
        eval_time: 3m
      - alertname: QueuesProjectMemoryHigh
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, organization: o, project: p }
            exp_annotations:
              summary: o/p uses 90% of its memory limit
              description: "At the limit, its sends are rejected. Find its largest queues in queues_resource_bytes. See docs/operate/memory.md."

  - name: a full queue rejects one send
    interval: 1m
    input_series:
      - series: queues_sends_rejected_total{job="queues", instance="a", reason="queue_full"}
        values: 0 0 0 1x10
      - series: queues_sends_rejected_total{job="queues", instance="a", reason="redis_full"}
        values: 0x13
    alert_rule_test:
      - alertname: QueuesSendsRejected
        eval_time: 2m
      - alertname: QueuesSendsRejected
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, reason: queue_full }
            exp_annotations:
              summary: Sends are rejected for lack of space (queue_full)
              description: "Find the largest queues in queues_resource_bytes. Drain or purge them, or raise the limit. See docs/operate/memory.md."
      - alertname: QueuesSendsRejected
        eval_time: 12m

  - name: the backlog directory is unshared, full and short of inodes
    interval: 1m
    input_series:
      - series: queues_redis_risk{instance="a", check="backlog_unshared"}
        values: 1x30
      - series: queues_redis_risk{instance="a", check="backlog_full"}
        values: 1x30
      - series: queues_backlog_free_inodes{instance="a"}
        values: 200000-1000x30
      - series: queues_backlog_free_inodes{instance="steady"}
        values: 200000x30
    alert_rule_test:
      - alertname: QueuesRedisRisk
        eval_time: 3m
      - alertname: QueuesBacklogUnshared
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, check: backlog_unshared }
            exp_annotations:
              summary: "The backlog directory of a lacks another node's writes"
              description: "Messages in files wait, and new messages fill Redis. Run 'queuectl doctor' for the fix. See docs/operate/backlog.md#several-nodes."
      - alertname: QueuesBacklogNeedsAttention
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, check: backlog_full }
            exp_annotations:
              summary: "The backlog directory of a fails the check backlog_full"
              description: "Files are missing or are not removed, or a project is at max_size. Run 'queuectl doctor' for the fix. See docs/operate/backlog.md#check-the-directory."
      - alertname: QueuesBacklogInodesRunOut
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "The backlog directory of a will run out of inodes within 6 hours"
              description: "Each message on disk takes one inode. Drain the queues or grow the file system, or new messages will fill Redis. See docs/operate/backlog.md#a-full-disk."

  - name: the spool alerts after five minutes without Redis, or for an error
    interval: 1m
    input_series:
      - series: queues_redis_up{instance="a"}
        values: 0x10
      - series: queues_redis_risk{instance="a", check="spool_waiting"}
        values: 1x10
      - series: queues_spool_oldest_age_seconds{instance="a", folder="o.p.inbox"}
        values: 0+60x5 0x4
      - series: queues_redis_risk{instance="b", check="spool_failing"}
        values: 0x5 1x4
      - series: queues_redis_risk{instance="b", check="spool_rejected"}
        values: 0x5 1x4
    alert_rule_test:
      - alertname: QueuesSpoolFailing
        eval_time: 4m
      - alertname: QueuesSpoolFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, folder: o.p.inbox }
            exp_annotations:
              summary: The spool of a has held requests for o.p.inbox for 5m 0s
              description: "Keep this node and its disk. Run 'queuectl doctor' against it for the cause. See docs/operate/spool.md#see-what-waits."
      - alertname: QueuesSpoolFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, instance: b, check: spool_failing }
            exp_annotations:
              summary: The spool of b fails the check spool_failing
              description: "Keep this node and its disk. Run 'queuectl doctor' against it for the cause. See docs/operate/spool.md#see-what-waits."
          - exp_labels: { severity: critical, instance: b, check: spool_rejected }
            exp_annotations:
              summary: The spool of b fails the check spool_rejected
              description: "Keep this node and its disk. Run 'queuectl doctor' against it for the cause. See docs/operate/spool.md#see-what-waits."
      - alertname: QueuesRedisRisk
        eval_time: 10m

  - name: an error alerts once for all nodes, unless it is brief
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", instance="a", queue="q", code="jobs_failing", severity="error"}
        values: 1x10 stale
      - series: queues_problem{organization="o", project="p", instance="b", queue="q", code="jobs_failing", severity="error"}
        values: 1x10 stale
      - series: queues_problem{organization="o", project="p", gate="app", code="application_failing", severity="error"}
        values: 1x10 stale
      - series: queues_problem{organization="o", project="p", queue="app", code="deliveries_failing", severity="error"}
        values: 1x10 stale
      - series: queues_problem{organization="o", project="p", gate="deploy", code="application_failing", severity="error"}
        values: _x4 1 1 stale
    alert_rule_test:
      - alertname: QueuesFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {organization: o, project: p, queue: q, code: jobs_failing, severity: critical}
            exp_annotations:
              summary: "o/p q: jobs_failing"
              description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."
          - exp_labels: {organization: o, project: p, gate: app, code: application_failing, severity: critical}
            exp_annotations:
              summary: "o/p app: application_failing"
              description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."
          - exp_labels: {organization: o, project: p, queue: app, code: deliveries_failing, severity: warning}
            exp_annotations:
              summary: "o/p app: deliveries_failing"
              description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."
      - alertname: QueuesFailing
        eval_time: 13m

  - name: a warning alerts later; info and an empty paused queue do not
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="q", code="old_backlog", severity="warning"}
        values: 1x20
      - series: queues_problem{organization="o", project="p", gate="app", code="paused", severity="warning"}
        values: 1x20
      - series: queues_problem{organization="o", project="p", queue="q", code="retrying", severity="info"}
        values: 1x20
      - series: queues_problem{organization="o", project="p", queue="dead", code="dead_letters", severity="warning"}
        values: 1x20
      - series: queues_problem{organization="o", project="p", queue="empty", code="paused", severity="warning"}
        values: 1x20
      - series: queues_problem{organization="o", project="p", queue="empty", code="senders_denied", severity="warning"}
        values: 1x20
      - series: queues_queue_messages{organization="o", project="p", queue="empty", state="visible"}
        values: 0x20
    alert_rule_test:
      - alertname: QueuesNeedsAttention
        eval_time: 9m
      - alertname: QueuesNeedsAttention
        eval_time: 11m
        exp_alerts:
          - exp_labels: {organization: o, project: p, queue: q, code: old_backlog, severity: warning}
            exp_annotations:
              summary: "o/p q: old_backlog"
              description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."
          - exp_labels: {organization: o, project: p, queue: empty, code: senders_denied, severity: warning}
            exp_annotations:
              summary: "o/p empty: senders_denied"
              description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."
          - exp_labels: {organization: o, project: p, gate: app, code: paused, severity: warning}
            exp_annotations:
              summary: "o/p app: paused"
              description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."
      - alertname: QueuesFailing
        eval_time: 11m

  - name: a minor problem is one level lower, and an empty queue hides no other warning
    interval: 1m
    input_series:
      - series: queues_problem{queue="one", code="jobs_failing", severity="error", minor="true"}
        values: 1x20
      - series: queues_problem{queue="mailing", code="old_backlog", severity="warning", minor="true"}
        values: 1x20
      - series: queues_problem{queue="empty", code="no_workers", severity="warning"}
        values: 1x20
      - series: queues_problem{queue="empty", code="retries_failing", severity="warning"}
        values: 1x20
      - series: queues_problem{queue="empty", code="unknown", severity="warning"}
        values: 1x20
      - series: queues_queue_messages{queue="empty", state="visible"}
        values: 0x20
      - series: queues_sends_rejected_total{reason="redis_full"}
        values: 0+1x20
    promql_expr_test:
      - expr: max by (code, reason, severity) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{code="jobs_failing", severity="warning"}', value: 1 }
          - { labels: '{code="retries_failing", severity="warning"}', value: 1 }
          - { labels: '{code="unknown", severity="warning"}', value: 1 }
          - { labels: '{reason="redis_full", severity="critical"}', value: 1 }

  - name: an error that is only sometimes minor is critical
    interval: 1m
    input_series:
      - series: queues_problem{queue="q", code="jobs_failing", severity="error"}
        values: 1 stale _ _ 1 stale _ _ 1
      - series: queues_problem{queue="q", code="jobs_failing", severity="error", minor="true"}
        values: _ 1 1 1 stale 1 1 1 stale
    promql_expr_test:
      - expr: max by (severity) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{severity="critical"}', value: 1 }

  - name: dead letters alert while new ones arrive
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="dead", code="dead_letters", severity="warning"}
        values: 1x30
      - series: queues_queue_messages_sent_total{organization="o", project="p", queue="dead"}
        values: 1x4 2x25
      - series: queues_messages_dead_lettered_total{organization="o", project="p"}
        values: 1x4 2x25
      - series: queues_messages_dead_lettered_total{organization="o", project="topics"}
        values: 1x4 2x25
    alert_rule_test:
      - alertname: QueuesDeadLetters
        eval_time: 4m
      - alertname: QueuesDeadLetters
        eval_time: 6m
        exp_alerts:
          - exp_labels: {organization: o, project: p, queue: dead, code: dead_letters, severity: warning}
            exp_annotations:
              summary: "o/p dead: new dead letters"
              description: "Group them with 'queuectl messages reasons DEAD_LETTER_QUEUE'. Fix the cause, then redrive them. See docs/jobs/dead-letters.md."
          - exp_labels: {organization: o, project: topics, severity: warning}
            exp_annotations:
              summary: "o/topics: new dead letters"
              description: "Group them with 'queuectl messages reasons DEAD_LETTER_QUEUE'. Fix the cause, then redrive them. See docs/jobs/dead-letters.md."
      - alertname: QueuesDeadLetters
        eval_time: 20m

  - name: an expiry alerts, except in an archive
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="q", code="expired", severity="warning"}
        values: 1x90
      - series: queues_queue_messages_expired_total{organization="o", project="p", queue="q"}
        values: 1x4 2x85
      - series: queues_queue_messages_expired_total{organization="o", project="p", queue="copies"}
        values: 0+1x90
      - series: queues_messages_expired_total{organization="o", project="p"}
        values: 0+1x90
      - series: queues_messages_expired_total{organization="o", project="omitted"}
        values: 1x4 2x85
    alert_rule_test:
      - alertname: QueuesMessagesExpired
        eval_time: 6m
        exp_alerts:
          - exp_labels: {organization: o, project: p, queue: q, code: expired, severity: warning}
            exp_annotations:
              summary: "o/p q: messages expired before they were acknowledged"
              description: "The messages were deleted. Raise the retention, and see docs/troubleshooting.md#growing-backlog."
          - exp_labels: {organization: o, project: omitted, severity: warning}
            exp_annotations:
              summary: "o/omitted: messages expired before they were acknowledged"
              description: "The messages were deleted. Raise the retention, and see docs/troubleshooting.md#growing-backlog."
      - alertname: QueuesMessagesExpired
        eval_time: 80m

  - name: a subscription that the metrics omit drops messages
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="gcp.sub.s", code="messages_dropped", severity="error"}
        values: 1x10
      - series: queues_messages_dropped_total{organization="o", project="p"}
        values: 0+1x10
      - series: queues_messages_dropped_total{organization="o", project="omitted"}
        values: 0+1x10
    alert_rule_test:
      - alertname: QueuesMessagesDropped
        eval_time: 6m
        exp_alerts:
          - exp_labels: {organization: o, project: omitted, severity: critical}
            exp_annotations:
              summary: "o/omitted: messages were dropped after too many deliveries"
              description: "A subscription needs a dead-letter topic that has a subscription. See docs/compatible/pubsub-differences.md#counts."

  - name: a wrong signature for an omitted inbox alerts, and a missing one does not
    interval: 1m
    input_series:
      - series: queues_queues_left_out{job="queues", instance="a"}
        values: 1x16
      - series: queues_signature_failures_total{job="queues", instance="a", reason="invalid"}
        values: 0 0 0 1x13
      - series: queues_signature_failures_total{job="queues", instance="a", reason="missing"}
        values: 0+5x16
    alert_rule_test:
      - alertname: QueuesSignaturesRejected
        eval_time: 2m
      - alertname: QueuesSignaturesRejected
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, reason: invalid }
            exp_annotations:
              summary: Webhooks are rejected for their signature (invalid)
              description: "If the provider sent them, check the secret file and the clock. Some providers do not retry. See docs/webhooks/providers.md#401-responses-to-webhooks."
      - alertname: QueuesSignaturesRejected
        eval_time: 15m

  - name: a job hangs, and other old jobs wait or retry
    interval: 1m
    input_series:
      - series: queues_queue_oldest_message_age_seconds{organization="o", project="p", queue="hung"}
        values: 0+60x80 stale
      - series: queues_queue_messages{organization="o", project="p", queue="hung", state="visible"}
        values: 0x71 3 3 0x16
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="hung"}
        values: 0x70 1 1 0x17
      - series: queues_queue_oldest_message_age_seconds{organization="o", project="p", queue="backlog"}
        values: 0+60x90
      - series: queues_queue_messages{organization="o", project="p", queue="backlog", state="visible"}
        values: 100-1x90
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="backlog"}
        values: 0x90
      - series: queues_queue_oldest_message_age_seconds{organization="o", project="p", queue="late-retry"}
        values: 0+60x85 stale
      - series: queues_queue_messages{organization="o", project="p", queue="late-retry", state="visible"}
        values: 0x90
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="late-retry"}
        values: 1x70 0x19
      - series: queues_queue_oldest_message_age_seconds{organization="o", project="p", queue="postponed"}
        values: 7200+60x19 stale
      - series: queues_queue_messages{organization="o", project="p", queue="postponed", state="visible"}
        values: 0x19
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="postponed"}
        values: 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0
    alert_rule_test:
      - alertname: QueuesJobUnfinished
        eval_time: 70m
      - alertname: QueuesJobUnfinished
        eval_time: 75m
        exp_alerts:
          - exp_labels: { severity: warning, organization: o, project: p, queue: hung }
            exp_annotations:
              summary: "o/p hung: a job from 1h 15m 0s ago is unfinished"
              description: "Find the oldest job with 'queuectl peek QUEUE --state running'. If it hangs, give its handler a timeout, and restart its worker. If its running time restarts at each deployment, raise the worker's shutdown time and the supervisor's grace period. See docs/jobs/packages.md#deploy-workers."
      - alertname: QueuesJobUnfinished
        eval_time: 82m
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing", queue!="hung"}[2h])
        eval_time: 90m

  - name: one job waits for its fourth attempt
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="failing", code="jobs_failing", severity="error", minor="true"}
        values: _ 1x4 stale
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="failing"}
        values: 1x20
      - series: queues_problem{organization="o", project="p", queue="fixed", code="jobs_failing", severity="error", minor="true"}
        values: _ 1x4 stale
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="fixed"}
        values: 1x6 0x13
      # Another job succeeds before the alert fires.
      - series: queues_problem{organization="o", project="p", queue="brief", code="jobs_failing", severity="error", minor="true"}
        values: _ 1 1 stale
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="brief"}
        values: 1x20
    promql_expr_test:
      - expr: count by (queue, severity) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - labels: '{queue="failing", severity="warning"}'
            value: 1
      - expr: ALERTS
        eval_time: 10m
      - expr: count_over_time(ALERTS{alertstate="firing", queue="brief"}[20m])
        eval_time: 20m

  - name: a late fourth attempt leaves no gap between the two alerts
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="q", code="jobs_failing", severity="error", minor="true"}
        values: _ 1x4 stale
      - series: queues_problem{organization="o", project="p", queue="q", code="retries_failing", severity="warning"}
        values: _x9 1x21
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="q"}
        values: 1x30
    promql_expr_test:
      - expr: count_over_time(absent(ALERTS{alertstate="firing"})[25m:1m])
        eval_time: 30m

  - name: two brief problems of one job start no alert
    interval: 1m
    input_series:
      - series: queues_problem{organization="o", project="p", queue="q", code="jobs_failing", severity="error", minor="true"}
        values: _ 1 1 stale
      - series: queues_problem{organization="o", project="p", queue="q", code="retries_failing", severity="warning"}
        values: _x12 1x5 stale
      - series: queues_queue_retrying_messages{organization="o", project="p", queue="q"}
        values: 1x17 0x9
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[25m])
        eval_time: 25m

  - name: backups that fail twice or are stopped, but not one that fails once
    interval: 1m
    input_series:
      - series: node_systemd_unit_state{instance="twice", name="queues-backup.service", state="failed"}
        values: 1x59 0x1 1x40
      - series: node_systemd_unit_state{instance="twice", name="queues-backup.service", state="activating"}
        values: 0x59 1x1 0x40
      - series: node_systemd_unit_state{instance="once", name="queues-backup.service", state="failed"}
        values: 1x59 0x42
      - series: node_systemd_unit_state{instance="once", name="queues-backup.service", state="activating"}
        values: 0x59 1x1 0x40
      - series: node_systemd_unit_state{instance="once", name="queues-backup.service", state="inactive"}
        values: 0x61 1x40
      - series: node_systemd_unit_state{instance="once", name="queues-backup.timer", state="inactive"}
        values: 0x102
      - series: node_systemd_unit_state{instance="stopped", name="queues-backup.timer", state="inactive"}
        values: 1x102
    alert_rule_test:
      - alertname: QueuesBackupFailing
        eval_time: 89m
      - alertname: QueuesBackupFailing
        eval_time: 91m
        exp_alerts:
          - exp_labels: { severity: warning, instance: twice }
            exp_annotations:
              summary: The backups on twice fail or are stopped
              description: Run 'systemctl status queues-backup.service queues-backup.timer' there. See docs/operate/backup.md.
          - exp_labels: { severity: warning, instance: stopped }
            exp_annotations:
              summary: The backups on stopped fail or are stopped
              description: Run 'systemctl status queues-backup.service queues-backup.timer' there. See docs/operate/backup.md.
