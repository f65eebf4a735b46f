# Alert rules for ngx_queues. Adjust the thresholds to your workload.
#
# Every node reports the same value for metrics read from Redis (such as
# queues_queue_* and queues_messages_expired_total), so the rules use "max by".
# Per-node metrics are summed or evaluated for each node.

groups:
  # The server decides what is wrong with a resource. These rules decide only how
  # long a problem must last. max_over_time() bridges short interruptions.
  - name: queues-problems
    rules:
      # An error is minor only if it has been so for all of the last 5 minutes.
      # For one failing job, the alert lasts until QueuesNeedsAttention takes over.
      # If a node rejects all sends, QueuesRedisRejectsRequests fires instead of one alert per queue.
      # The clauses with ALERTS only prolong a firing alert, if that job's fourth attempt is late.
      - alert: QueuesFailing
        expr: >
          max by (organization, project, queue, gate, code) (
            max_over_time(queues_problem{severity="error"}[1m])
            and ignoring (minor) max_over_time(queues_problem{minor=""}[5m])
            unless (max_over_time(queues_problem{code="sends_rejected"}[1m]) and on (instance) (
              max_over_time(queues_redis_sends_stopped[5m]) == 1
              or max_over_time(queues_redis_risk{check=~"sends_paused|writes_rejected"}[5m]) == 1)))
          or ignoring (minor) max by (organization, project, queue, code, minor) (
            max_over_time(queues_problem{severity="error", minor="true"}[1m])
            or max_over_time(queues_problem{code="jobs_failing", minor="true"}[12m])
            and on (organization, project, queue) max_over_time(queues_problem{code="retries_failing"}[1m])
            or max_over_time(queues_problem{code="jobs_failing", minor="true"}[15m])
            and on (organization, project, queue) max_over_time(queues_problem{code="retries_failing"}[1m])
            and on (organization, project, queue, code, minor) ALERTS{alertname="QueuesFailing", alertstate="firing"}
            or max_over_time(queues_problem{code="jobs_failing", minor="true"}[4m])
            and on (organization, project, queue) max_over_time(queues_queue_retrying_messages[1m]) > 0
            and on (organization, project, queue, code, minor) ALERTS{alertname="QueuesFailing", alertstate="firing"})
        for: 3m
        labels:
          # A failing endpoint can be a customer's, and its messages wait.
          severity: '{{ if or $labels.minor (eq $labels.code "deliveries_failing") }}warning{{ else }}critical{{ end }}'
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }} {{ $labels.queue }}{{ $labels.gate }}: {{ $labels.code }}"
          description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."

      # A pause or a backlog alerts only while messages wait.
      - alert: QueuesNeedsAttention
        expr: >
          max by (organization, project, queue, gate, code) (
            max_over_time(queues_problem{severity="warning", minor="", code!~"dead_letters|expired"}[3m]))
          unless on (organization, project, queue, code) (
            max_over_time(queues_problem{code=~"paused|subscription_paused|backlog_growing|old_backlog|no_workers"}[3m])
            and on (organization, project, queue) queues_queue_messages{state="visible"} == 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }} {{ $labels.queue }}{{ $labels.gate }}: {{ $labels.code }}"
          description: "For the cause and the next step, open the dashboard, or run 'queuectl queues list' or 'queuectl gates list'. See docs/operate/monitoring.md#problems."

      # The next two problems last for days, so they alert only after new messages.
      # If the metrics show no queue with new ones, the alert names the project.
      - alert: QueuesDeadLetters
        expr: >
          max by (organization, project, queue, code) (queues_problem{code="dead_letters"})
          and on (organization, project, queue) increase(queues_queue_messages_sent_total[10m]) > 0
          or on (organization, project)
          max by (organization, project) (increase(queues_messages_dead_lettered_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }}{{ with $labels.queue }} {{ . }}{{ end }}: new dead letters"
          description: "Group them with 'queuectl messages reasons DEAD_LETTER_QUEUE'. Fix the cause, then redrive them. See docs/jobs/dead-letters.md."

      - alert: QueuesMessagesExpired
        expr: >
          max by (organization, project, queue, code) (queues_problem{code="expired"})
          and on (organization, project, queue) increase(queues_queue_messages_expired_total[1h]) > 0
          or max by (organization, project) (increase(queues_messages_expired_total[1h])) > 0
          unless on (organization, project) increase(queues_queue_messages_expired_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }}{{ with $labels.queue }} {{ . }}{{ end }}: messages expired before they were acknowledged"
          description: "The messages were deleted. Raise the retention, and see docs/troubleshooting.md#growing-backlog."

      # The next two are for inboxes and subscriptions that the metrics omit.
      - alert: QueuesSignaturesRejected
        expr: >
          sum by (reason) (increase(queues_signature_failures_total{reason!="missing"}[10m])) > 0
          and on () max(queues_queues_left_out) > 0
          unless on () queues_problem{code="signatures_rejected"}
        labels:
          severity: warning
        annotations:
          summary: "Webhooks are rejected for their signature ({{ $labels.reason }})"
          description: "If the provider sent them, check the secret file and the clock. Some providers do not retry. See docs/webhooks/providers.md#401-responses-to-webhooks."

      - alert: QueuesMessagesDropped
        expr: >
          max by (organization, project) (increase(queues_messages_dropped_total[5m])) > 0
          unless on (organization, project) queues_problem{code="messages_dropped"}
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }}: messages were dropped after too many deliveries"
          description: "A subscription needs a dead-letter topic that has a subscription. See docs/compatible/pubsub-differences.md#counts."

  # Only you know how long a job may take, so the server reports no problem for this.
  - name: queues-jobs
    rules:
      # If no message is visible or retrying, the oldest one is running. Its age counts
      # from the send, so raise 3600 above your longest job plus its longest wait.
      #
      # The rule misses a hung job while other jobs always wait, or retry for over 20%
      # of the time. In a queue with scheduled messages, it misses a delayed job that
      # deployments keep restarting, because that job's age restarts too.
      #
      # It also fires if a consumer hides a message for over an hour, or retries it
      # for that long by its visibility timeout alone, as SQS consumers do, and for a
      # job that keeps postponing itself, but runs for over 80% of the time.
      - alert: QueuesJobUnfinished
        expr: >
          max by (organization, project, queue) (
            max_over_time(queues_queue_oldest_message_age_seconds[1m])) > 3600
          and on (organization, project, queue) min_over_time(queues_queue_messages{state="visible"}[5m]) == 0
          and max by (organization, project, queue) (
            quantile_over_time(0.8, queues_queue_retrying_messages[30m])) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }} {{ $labels.queue }}: a job from {{ $value | humanizeDuration }} ago is unfinished"
          description: "Find the oldest job with 'queuectl peek QUEUE --state running'. If it hangs, give its handler a timeout, and restart its worker. If its running time restarts at each deployment, raise the worker's shutdown time and the supervisor's grace period. See docs/jobs/packages.md#deploy-workers."

  - name: queues-archives
    rules:
      - alert: QueuesCopiesMissing
        expr: >
          sum by (outcome) (
            increase(queues_enqueue_copies_total{outcome!="stored"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Requests were stored without a copy in their archive ({{ $labels.outcome }})"
          description: "They cannot be replayed. The error log names the archive and the cause. See docs/webhooks/replay.md."

  - name: queues-nodes
    rules:
      - alert: QueuesNodeDown
        expr: up{job="queues"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Check that nginx runs, and that Prometheus has a valid key. See docs/troubleshooting.md#503-responses."

      - alert: QueuesRedisDown
        expr: queues_redis_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis"
          description: "Requests get 503 unless they are spooled. Check the nginx error log, the Redis log and INFO. See docs/troubleshooting.md#503-responses."

      - alert: QueuesRedisLinkDown
        expr: queues_redis_links < on (job, instance) group_left queues_workers
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Workers of {{ $labels.instance }} lack a connection to Redis ({{ $labels.kind }})"
          description: "Without the commands or sends connection, requests get 503. Without the hints connection, long polls see new messages late. See docs/troubleshooting.md#503-responses."

      - alert: QueuesRedisShardDown
        expr: queues_redis_shard_links{kind="commands"} == 0 and on (job, instance) queues_redis_up == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis shard {{ $labels.shard }}"
          description: "Requests for this shard's projects get 503 unless they are spooled. See docs/troubleshooting.md#503-responses."

      - alert: QueuesDeclarationFailing
        expr: queues_declarations_failing > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot apply a queues_queue directive"
          description: "Messages may be accepted but not delivered. Search the nginx error log for 'cannot apply'. See docs/webhooks/receive.md#when-the-application-fails."

      - alert: QueuesBacklogPathFailing
        expr: queues_redis_risk{check="backlog_path"} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot use its backlog directory"
          description: "New messages may fill Redis, and messages in files may be delayed. Run 'queuectl doctor' for the cause. See docs/operate/backlog.md#a-failing-directory."

      - alert: QueuesBacklogUnshared
        expr: queues_redis_risk{check="backlog_unshared"} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The backlog directory of {{ $labels.instance }} lacks another node's writes"
          description: "Messages in files wait, and new messages fill Redis. Run 'queuectl doctor' for the fix. See docs/operate/backlog.md#several-nodes."

      - alert: QueuesBacklogNeedsAttention
        expr: queues_redis_risk{check=~"backlog_foreign|backlog_loss|backlog_full|backlog_forgotten"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The backlog directory of {{ $labels.instance }} fails the check {{ $labels.check }}"
          description: "Files are missing or are not removed, or a project is at max_size. Run 'queuectl doctor' for the fix. See docs/operate/backlog.md#check-the-directory."

      # At the reserve, which is at most 65,536 inodes, QueuesBacklogPathFailing fires.
      - alert: QueuesBacklogInodesRunOut
        expr: predict_linear(queues_backlog_free_inodes[1h], 6 * 3600) < 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The backlog directory of {{ $labels.instance }} will run out of inodes within 6 hours"
          description: "Each message on disk takes one inode. Drain the queues or grow the file system, or new messages will fill Redis. See docs/operate/backlog.md#a-full-disk."

      - alert: QueuesBacklogBodyLost
        expr: increase(queues_backlog_errors_total{reason="lost"}[15m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found a message whose content is missing or damaged"
          description: "Search the nginx error log for 'body_lost', and restore the files from a backup. See docs/operate/backlog.md#a-missing-or-damaged-file."

      - alert: QueuesSpoolFailing
        expr: >
          queues_redis_risk{check=~"spool_failing|spool_rejected"} == 1
          or queues_spool_oldest_age_seconds >= 300
        labels:
          severity: critical
        annotations:
          summary: "The spool of {{ $labels.instance }} {{ with $labels.check }}fails the check {{ . }}{{ else }}has held requests for {{ $labels.folder }} for {{ $value | humanizeDuration }}{{ end }}"
          description: "Keep this node and its disk. Run 'queuectl doctor' against it for the cause. See docs/operate/spool.md#see-what-waits."

      - alert: QueuesScheduleFailing
        expr: increase(queues_schedule_runs_total{outcome=~"failed|missed"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A scheduled run on {{ $labels.instance }} has the outcome {{ $labels.outcome }}"
          description: "A scheduled run was late or was not sent. Search the nginx error log for 'schedule'. See docs/jobs/scheduling.md#a-schedule-sends-nothing."

      # The check eviction passes under a volatile-* policy. This alert also fires if it is accepted.
      - alert: QueuesRedisEvictionEnabled
        expr: >
          queues_redis_eviction_enabled == 1
          unless on (instance) queues_redis_risk{check="eviction"} == 0
        labels:
          severity: critical
        annotations:
          summary: "The Redis of {{ $labels.instance }} may evict keys"
          description: "Under an allkeys-* policy, a full Redis deletes whole queues. See docs/operate/redis.md#beside-a-cache."

      - alert: QueuesRedisDiskFailing
        expr: queues_redis_risk{check="disk_error"} == 1
        labels:
          severity: critical
        annotations:
          summary: "The Redis of {{ $labels.instance }} cannot write to its disk"
          description: "Redis may reject writes, and a crash loses messages. Check the disk and the Redis log. Run 'queuectl doctor' for the fix."

      - alert: QueuesRedisRejectsRequests
        expr: >
          queues_redis_risk{check=~"sends_paused|missing_commands|writes_rejected|redis_full|project_full"} == 1
          or queues_redis_sends_stopped == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Requests to {{ $labels.instance }} fail because of {{ $labels.check }}"
          description: "Run 'queuectl doctor' for the cause and the fix."

      # Every other check, except the notes and those with a rule of their own.
      - alert: QueuesRedisRisk
        expr: >
          queues_redis_risk{check!~"sends_paused|missing_commands|writes_rejected|redis_full|project_full|data_loss|declaration_failing|backlog_path|backlog_unshared|backlog_foreign|backlog_loss|backlog_full|backlog_forgotten|spool_failing|spool_rejected|spool_waiting|disk_error|eviction|queue_full|config_mismatch|partial_wait|min_replicas|low_quorum"} == 1
          unless queues_redis_sends_stopped == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The Redis of {{ $labels.instance }} fails the check {{ $labels.check }}"
          description: "Run 'queuectl doctor' for the fix, or accept the risk with queues_redis_accept."

      # QueuesRedisRisk warns earlier: the check memory_high fails at 75%.
      # It passes if a cache fills Redis and the queues still have room.
      - alert: QueuesRedisMemoryFull
        expr: >
          max by (shard) (
            queues_redis_memory_used_bytes / (queues_redis_memory_max_bytes > 0)
            unless on (instance) queues_redis_risk{check="memory_high"} == 0) > 0.95
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Redis {{ $labels.shard }} uses {{ $value | humanizePercentage }} of maxmemory"
          description: "A full Redis rejects all sends. Drain or purge queues, or raise maxmemory. See docs/operate/memory.md."

      - alert: QueuesSendsRejected
        expr: sum by (reason) (increase(queues_sends_rejected_total[5m])) > 0
        labels:
          # QueuesFailing decides whether a full queue is critical.
          severity: '{{ if eq $labels.reason "queue_full" }}warning{{ else }}critical{{ end }}'
        annotations:
          summary: "Sends are rejected for lack of space ({{ $labels.reason }})"
          description: "Find the largest queues in queues_resource_bytes. Drain or purge them, or raise the limit. See docs/operate/memory.md."

      - alert: QueuesRedisDataDamaged
        expr: increase(queues_redis_damage_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found damaged data in Redis"
          description: "Keys were evicted, deleted or overwritten, and messages may be lost. See the error log. Then follow docs/troubleshooting.md#missing-or-damaged-data."

      - alert: QueuesRedisDataLoss
        expr: increase(queues_redis_data_loss_total[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "Redis lost messages that {{ $labels.instance }} had accepted"
          description: "Search the error log for 'data loss', and have the producers resend. See docs/troubleshooting.md#data-loss."

      - alert: QueuesRedisOverdue
        expr: increase(queues_redis_commands_overdue_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Redis did not respond to {{ $labels.instance }} within queues_redis_timeout"
          description: "{{ $value | humanize }} commands timed out in five minutes. Clients got 503, but their operations may have run. See docs/troubleshooting.md#503-responses."

      - alert: QueuesRedisSlow
        expr: >
          histogram_quantile(0.99, sum by (instance, le) (
            rate(queues_redis_command_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Redis is slow: p99 command latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Check Redis's CPU use and SLOWLOG. See docs/troubleshooting.md#503-responses."

      - alert: QueuesErrors
        expr: >
          sum(rate(queues_requests_total{status=~"5.."}[5m]))
            / sum(rate(queues_requests_total[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests return 5xx"
          description: "Run 'queuectl doctor', and read the nginx error log. See docs/troubleshooting.md#503-responses."

      - alert: QueuesRateLimited
        expr: sum by (operation) (rate(queues_requests_total{status="429"}[10m])) > 0.1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.operation }} keeps getting 429 from a rate, backlog or project limit"
          description: "The response's error code names the limit. See docs/troubleshooting.md#429-responses."

      - alert: QueuesLeftOut
        expr: max(queues_queues_left_out) > 0 or min(queues_projects_complete) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Metrics omit some queues or projects"
          description: "Their problems cause no alert. Adjust the queues= and project= parameters of queues_metrics. For other causes, see queues_projects_complete in docs/reference/metrics.md."

  - name: queues-projects
    rules:
      - alert: QueuesProjectMemoryHigh
        expr: >
          max by (organization, project) (
            queues_project_bytes / queues_project_limit_bytes) > 0.8
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.organization }}/{{ $labels.project }} uses {{ $value | humanizePercentage }} of its memory limit"
          description: "At the limit, its sends are rejected. Find its largest queues in queues_resource_bytes. See docs/operate/memory.md."

  - name: queues-deliveries
    rules:
      - alert: QueuesDeliveriesFail
        expr: >
          sum by (api) (rate(queues_deliveries_total{outcome!="ok"}[10m]))
            / sum by (api) (rate(queues_deliveries_total[10m])) > 0.1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of push deliveries fail ({{ $labels.api }})"
          description: "For webhooks, run 'queuectl subscriptions list'. For Pub/Sub, read the error log at level info. See docs/webhooks/send.md#failed-push-deliveries."

  # This needs node_exporter's systemd collector on each machine that makes backups.
  - name: queues-backups
    rules:
      # Without "activating", each hourly run would reset the alert.
      - alert: QueuesBackupFailing
        expr: >
          max by (instance) (
            node_systemd_unit_state{name="queues-backup.service", state=~"failed|activating"}
            or node_systemd_unit_state{name="queues-backup.timer", state="inactive"}) == 1
        for: 90m
        labels:
          severity: warning
        annotations:
          summary: "The backups on {{ $labels.instance }} fail or are stopped"
          description: "Run 'systemctl status queues-backup.service queues-backup.timer' there. See docs/operate/backup.md."
