-- What can be wrong with a queue or a Pub/Sub subscription.  docs/operate/monitoring.md lists
-- the problems, and src/api/core adds those that only nginx knows.
--
-- A rule gets the result of Facts.read(), and the problems that earlier rules found,
-- by code.  It returns a message and advice, or nothing.  Both are plain text.
--
-- nginx omits a problem with one of these scopes:
--
--     push       If the credential may not list subscriptions
--     backlog    If the queue is an archive
--     unsampled  With "queues_history off".  A rule returns this as a third value.
--
-- A minor problem keeps its severity, because alert rules read both.  The tools and the
-- example rules treat it as one level lower.  These are minor:
--
--     jobs_failing  If the queue's only job caused all the attempts
--     old_backlog   While it drains at its rate limit, and will end within the retention
--     full          If the retry policy has paused the queue's subscription to a URL

local Rules = ...
local Limits, Waits = require('queue.limits'), require('retries.waits')
local floor, max, min = math.floor, math.max, math.min
local format, match = string.format, string.match

local ERROR, WARNING, INFO = 0, 1, 2

-- seconds
local GROWING_AGE = 60              -- a younger backlog is only a burst
local OLD_AGE = 900
local RECENT_EXPIRY = 7 * 86400
local RECENT_EXIT = 600             -- of a Pub/Sub message after too many attempts
local BRIEF_FAILURE = 3
local BLOCKED_SCHEDULE = 3600       -- a long job on a short schedule is a way to run always
local RECENT_LOST_RESULT = 3600
local RECURRING = 900               -- batches can fail several minutes apart
local LASTING = 300                 -- longer than a rollout or a few quick retries

local GROWING_MESSAGES = 5
local FAILING_RETRIES, REPEATED_FAILURES = 5, 4
local BURST_MINUTES = 2             -- with failures, within RECURRING
local MOST_MINUTES = 4              -- of the last five
local PROVEN_DELIVERIES = 10
local UNITS = { { 86400, 'day' }, { 3600, 'hour' }, { 60, 'minute' } }


local function plural(count, noun)
    return format('%.0f %s%s', count, noun, count == 1 and '' or 's')
end


local function duration(seconds)
    for _, unit in ipairs(UNITS) do
        if seconds >= 2 * unit[1] then
            return plural(floor(seconds / unit[1]), unit[2])
        end
    end

    return plural(max(0, seconds), 'second')
end


local function is_failing(failed, total)
    return failed >= 5 and failed * 4 >= total or failed >= 3 and failed == total
end


-- One failure among many successes is also the last delivery for a while.
local function is_isolated_failure(push, attempts)
    return not push.is_unserved and push.failed_at - push.failing_since < BRIEF_FAILURE
           and push.deliveries >= PROVEN_DELIVERIES
           and not is_failing(push.failures, push.deliveries)
           and not is_failing(attempts.failed, attempts.total)
end


-- ngx_queues_push_proxy.c has these errors.  An endpoint's own text never starts one.
local function what_to_check(push)
    local location = match(push.url, '^location:([^/]*)')

    if match(push.message, "^The sender's proxy is unreachable") then
        return 'Check that the proxy of "queues_push_proxy" in nginx.conf is running. '
    end

    if match(push.message, "^The sender's proxy .*%(status 5") then
        return 'The endpoint may be down, or the proxy full. Check the log of the proxy of '
               .. '"queues_push_proxy" in nginx.conf. '
    end

    if match(push.message, "^The sender's proxy")
        or match(push.message, "^Connecting to the endpoint through the sender's proxy")
    then
        return 'Check the log, rules and connection limit of the proxy of '
               .. '"queues_push_proxy" in nginx.conf. '
    end

    return location and format('Check the application behind "queues_push_target %s" '
                               .. 'in nginx.conf. ', location)
           or "Check the subscription's endpoint. "
end


local function delivery_advice(queue)
    local push = queue.push

    if push.is_unserved or push.class == 'backlog' then
        return "Check nginx's error log and the diagnostics."
    end

    local while_waiting = not push.is_retargeted and 'nginx keeps retrying.'
        or 'nginx tries it with the next message that is due.'
           .. (queue.is_subscription and '' or ' To skip that wait, run the retries now.')

    return (push.is_retargeted and '' or what_to_check(push))
           .. ((queue.is_paused or push.is_paused)
               and 'nginx does not retry until you resume.'
               or queue.backlog > 0 and while_waiting
               or 'No message is waiting. This problem ends with the next successful '
                  .. 'delivery.')
end


local function deliveries_failing(queue)
    local push = queue.push

    if push and push.health > 0 and not is_isolated_failure(push, queue.attempts) then
        return push.is_retargeted
               and 'The previous target failed, and the new one has yet to get a delivery.'
               or push.message,
               delivery_advice(queue)
    end
end


-- A burst of failures is over, and has left no job behind.  An empty queue alone does not
-- show that: other hosts finish the jobs of a broken one, and Laravel acknowledges final
-- failures.  A redrive without a later failure does, however long the failures lasted.
local function has_recovered(queue)
    local attempts = queue.attempts

    return queue.visible + queue.retrying == 0 and attempts.total > attempts.failed
           and (queue.is_redriven
                or attempts.dead_lettered == 0 and not queue.has_just_failed
                   and queue.failing_minutes(RECURRING) <= BURST_MINUTES)
           and queue.runs_only_first_attempts()
end


local function failure_advice(queue)
    if queue.retrying > 0 then
        return 'Read the failure reasons of the waiting retries.'
    end

    if queue.is_redriven and queue.backlog > 0 then
        return 'No attempt has failed since the last redrive. This problem ends when those '
               .. 'jobs succeed.'
    end

    if queue.attempts.dead_lettered > 0 and queue.has_dead_letters() then
        return 'Read the reasons of the dead letters.'
    end

    return queue.backlog > 0 and "Look for the cause in the failure reasons and the workers' logs."
           or "No failed job is left in the queue, so look for the cause in the workers' logs."
end


local function jobs_failing(queue)
    local attempts = queue.attempts

    -- Receiving a dead letter to inspect it is no failure.
    if queue.push or queue.sources > 0 and queue.retrying == 0
        or not is_failing(attempts.failed, attempts.total) or has_recovered(queue)
    then
        return
    end

    return format('%.0f of the last %.0f attempts failed.', attempts.failed,
                  attempts.total),
           failure_advice(queue),
           attempts.is_unsampled and queue.backlog == 0 and 'unsampled'
end


local function is_one_job(queue)
    return queue.backlog + queue.attempts.dead_lettered <= 1
           and queue.attempts.failed == queue.attempts.total
end


-- Counts the jobs in a sample that have failed REPEATED_FAILURES times.  Once the queue's
-- oldest job is LASTING old, one is enough, also while it runs again.  It must then be a
-- schedule's last run, or the history must show no success since that oldest job was sent,
-- or for 3 hours.
local function retries_failing(queue)
    local is_lasting = queue.oldest_age >= LASTING and queue.failed_attempts > 0

    if queue.push
        or queue.retrying < (is_lasting and 1 or FAILING_RETRIES) and not queue.may_run_retry
    then
        return
    end

    local count = queue.repeated_failures(REPEATED_FAILURES)

    if count >= FAILING_RETRIES then
        return format('At least %d waiting retries have each failed %d times or more.', count,
                      REPEATED_FAILURES),
               'Read their failure reasons.'
    end

    local while_running = queue.retrying == 0 and 'It is running again, so watch its worker.'
    local schedule = is_lasting and queue.failing_schedule(REPEATED_FAILURES)

    if schedule then
        return format('The last run of the schedule "%s" has failed %d times or more.', schedule,
                      REPEATED_FAILURES),
               while_running or 'Read its failure reason.'
    end

    count = count + (queue.may_run_retry and queue.running_failures(REPEATED_FAILURES) or 0)

    if is_lasting and count > 0 and not queue.has_progress() then
        return format('%s failed %d times or more, and no job is succeeding.',
                      plural(count, 'job'), REPEATED_FAILURES),
               while_running or 'Read the failure reasons.'
    end
end


-- The message omits the job's name, because queues.get does not allow reading messages.
local function no_handler(queue)
    local age = queue.can_age_restart and queue.retrying_minutes >= MOST_MINUTES and 0 or LASTING

    if queue.retrying > 0 and queue.oldest_age >= age and not queue.push
        and queue.lacks_handler(age)
    then
        return 'Workers receive jobs for which they have no handler.',
               "Find the job's name in the failure reasons. Deploy its handler and run the "
               .. 'retries now, or correct the sender and delete those jobs.'
    end
end


local function schedule_blocked(queue)
    if queue.oldest_age < BLOCKED_SCHEDULE or queue.is_subscription then
        return
    end

    local name, last_run = queue.blocked_schedule(BLOCKED_SCHEDULE)

    if name then
        return format('The schedule "%s" skips its runs, because its job from %s ago has not '
                      .. 'finished.', name, duration(queue.now - last_run)),
               'Find that job under the last run of the schedule. Fix it, or delete it. '
               .. 'If it hangs, also restart its worker.'
    end
end


local function in_flight_limit(queue)
    local limit = queue.is_fifo and Limits.CAP_FIFO or Limits.CAP

    if queue.in_flight - min(queue.retrying, Waits.MAX_EXEMPT) >= limit then
        return format('No new message is delivered until fewer than %d are running.',
                      limit),
               'Check that the workers acknowledge their messages.'
    end
end


local function full(queue)
    if queue.max_backlog > 0 and queue.backlog + queue.delayed >= queue.max_backlog then
        return format('Sends are rejected until the queue has fewer than %s.',
                      plural(queue.max_backlog, 'message')),
               "Consume messages, or raise the queue's maximum backlog."
    end
end


-- The endpoint can be a customer's.
local function has_paused_endpoint(queue)
    local push = queue.push

    return push and push.is_paused and push.paused_by ~= 'request'
           and not match(push.url, '^location:')
end


local function messages_dropped(queue)
    local age = queue.now - queue.last_dropped

    if queue.dropped > 0 and age < RECENT_EXIT then
        return format('%s dropped after too many attempts, most recently %s ago.',
                      plural(queue.dropped, 'message'), duration(age)),
               'Fix the subscriber. To keep such messages, set a dead-letter topic '
               .. 'that has a subscription.'
    end
end


-- The message names no other subscription, because the key may not be allowed to see it.
local function dead_letter_loop(queue)
    local topic = queue.dead_letter_topic

    if topic and topic.is_loop then
        return format(topic.name == queue.topic and 'Its dead-letter topic "%s" is its own topic.'
                      or 'Dead letters can return from its dead-letter topic "%s" to its own topic.',
                      topic.name)
               .. ' A message that keeps failing is copied to all subscriptions again and again.',
               'Choose a dead-letter topic whose subscriptions do not dead-letter back.'
    end
end


local function dead_letter_topic_deleted(queue)
    local topic = queue.dead_letter_topic

    if topic and topic.is_deleted then
        return format('Its dead-letter topic "%s" was deleted, so failing messages are '
                      .. 'redelivered until they expire.', topic.name),
               'Create that topic again and subscribe to it, or choose another dead-letter topic.'
    end
end


local function dead_letters_not_kept(queue, found)
    local topic = queue.dead_letter_topic

    if topic and topic.keeps_nothing and not found.messages_dropped then
        return format('Its dead-letter topic "%s" has no subscription or retention, so dead '
                      .. 'letters will be dropped.', topic.name),
               'Subscribe to that topic. If its subscription is rarely pulled, turn off that '
               .. "subscription's expiration."
    end
end


local function paused(queue)
    if queue.is_paused then
        return 'No message is delivered until you resume the queue.',
               'Resume it before its messages expire.'
    end
end


local function subscription_paused(queue)
    if queue.push and queue.push.is_paused then
        return 'No message is pushed until you resume the subscription.',
               'Resume it before the messages expire.'
    end
end


local function reports_dropped(queue)
    return unpack(queue.push and queue.push.dropped_reports or {})
end


local function dead_letters(queue)
    local age = queue.now - queue.last_forwarded

    if queue.dead_lettered > 0 and age < RECENT_EXIT then
        return format('%s moved to the dead-letter topic, most recently %s ago.',
                      plural(queue.dead_lettered, 'message'), duration(age)),
               "Look for the cause in the subscriber's logs."
    end

    if queue.sources > 0 and queue.visible > 0 then
        return format('%s waiting. The oldest expires in %s.',
                      plural(queue.visible, 'message'),
                      duration(queue.expires_in)),
               'Read their reasons, fix the cause, and redrive them.'
    end
end


local function is_rate_limited(queue)
    return queue.is_held_by_rate and queue.visible > 0 and not queue.is_paused
end


local function has_waited(queue, seconds)
    return queue.visible > 0 and queue.sources == 0
           and max(queue.oldest_age, queue.key_wait) > seconds and queue.longest_wait() > seconds
end


local function worker_advice(queue)
    if queue.is_fifo and queue.retrying > 0 then
        return 'A waiting retry blocks its group, so read the failure reasons. '
               .. 'If other groups wait too, check the workers.'
    end

    if queue.in_flight <= queue.retrying then
        return 'No job is running. Check the workers.'
    end

    return (queue.has_group_limit and 'Look for a running job that blocks its group. '
            or 'Look for a running job that hangs. ')
           .. 'If there is none, add workers, or make them faster.'
end


local function describe_backlog(queue, found, growth)
    return format('%s waiting%s. The oldest has waited %s.',
                  plural(queue.visible, 'message'), growth,
                  duration(queue.longest_wait())),
           (next(found) or is_rate_limited(queue))
           and 'Another problem of this queue may be the cause.'
           or queue.push and queue.is_subscription and 'Make the endpoint respond faster.'
           or queue.push and "Check the subscription's concurrency and rate limits."
           or worker_advice(queue)
end


-- In a FIFO queue, a waiting retry blocks its group, and so counts as running.
local function no_workers(queue)
    if queue.visible > 0 and queue.ended_attempts == 0
        and queue.in_flight <= (queue.is_fifo and 0 or queue.retrying)
        and not (queue.push or queue.is_paused or queue.is_held_by_rate or queue.is_subscription)
        and queue.sources == 0 and (queue.stayed_visible or has_waited(queue, GROWING_AGE))
    then
        return plural(queue.visible, 'message') .. ' waiting, and none is running.',
               queue.has_workers()
               and 'A worker has checked in, but takes none of them. It may be busy with '
                   .. 'another queue, or a handler may hang.'
               or 'Start a worker, or check its log, its project and its key.'
    end
end


local function backlog_growing(queue, found)
    if queue.grown >= GROWING_MESSAGES and (queue.change_per_minute or 0) >= 0
        and has_waited(queue, GROWING_AGE)
    then
        return describe_backlog(queue, found, format(', %.0f more than %s ago',
                                queue.grown, duration(queue.grown_seconds)))
    end
end


local function old_backlog(queue, found)
    if not found.backlog_growing and has_waited(queue, OLD_AGE) then
        return describe_backlog(queue, found, '')
    end
end


local function drains_at_its_rate(queue)
    return is_rate_limited(queue) and queue.grown < 0
           and queue.backlog * queue.grown_seconds / -queue.grown < queue.expires_in
end


local function results_dropped(queue)
    local age = queue.now - queue.last_unrecorded

    if age < RECENT_LOST_RESULT then
        return format("A finished job's record was not stored, most recently %s ago.",
                      duration(age)),
               'Free memory in Redis or the project, or return smaller results.'
    end
end


local function expired(queue)
    local age = queue.now - queue.last_expired

    if queue.expired > 0 and age < RECENT_EXPIRY then
        return format('%s expired unacknowledged, most recently %s ago.',
                      plural(queue.expired, 'message'), duration(age)),
               'Consume messages sooner, or raise the retention.'
    end
end


local function retrying(queue, found)
    if queue.retrying > 0 and not found.deliveries_failing and not found.jobs_failing then
        return plural(queue.retrying, 'message') .. ' waiting for a retry.',
               'Retries run by themselves when they are due.'
    end
end


local function rate_limited(queue)
    if is_rate_limited(queue) then
        return "Workers wait for the queue's rate limit.",
               'To go faster, raise the limit. More workers do not help.'
    end
end


-- code, title, severity, rule and scope; the worst first
Rules.LIST = {
    { 'deliveries_failing', 'Deliveries are failing', ERROR, deliveries_failing, 'push' },
    { 'jobs_failing', 'Jobs are failing', ERROR, jobs_failing, is_minor = is_one_job },
    { 'in_flight_limit', 'In-flight limit', ERROR, in_flight_limit },
    { 'full', 'Full', ERROR, full, is_minor = has_paused_endpoint },
    { 'messages_dropped', 'Messages are dropped', ERROR, messages_dropped },
    { 'paused', 'Paused', WARNING, paused },
    { 'subscription_paused', 'Paused (subscription)', WARNING, subscription_paused,
      'push' },
    { 'dead_letter_loop', 'Dead-letter loop', WARNING, dead_letter_loop },
    { 'dead_letter_topic_deleted', 'Dead-letter topic is deleted', WARNING,
      dead_letter_topic_deleted },
    { 'dead_letters', 'Dead letters', WARNING, dead_letters },
    { 'no_workers', 'No workers', WARNING, no_workers, 'backlog' },
    { 'no_handler', 'No handler', WARNING, no_handler },
    { 'retries_failing', 'Retries are failing', WARNING, retries_failing },
    { 'schedule_blocked', 'Schedule is blocked', WARNING, schedule_blocked },
    { 'backlog_growing', 'Backlog is growing', WARNING, backlog_growing, 'backlog' },
    { 'old_backlog', 'Old backlog', WARNING, old_backlog, 'backlog',
      is_minor = drains_at_its_rate },
    { 'expired', 'Expired messages', WARNING, expired, 'backlog' },
    { 'reports_dropped', 'Reports are dropped', WARNING, reports_dropped, 'push' },
    { 'results_dropped', 'Results are dropped', WARNING, results_dropped },
    { 'dead_letters_not_kept', 'Dead letters are not kept', WARNING, dead_letters_not_kept },
    { 'retrying', 'Retrying', INFO, retrying },
    { 'rate_limited', 'Rate limited', INFO, rate_limited },
}
