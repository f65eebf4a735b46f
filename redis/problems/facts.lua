-- Gathers what problems/rules.lua needs to know about a queue or a Pub/Sub
-- subscription.

local Facts = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local History, Keys = require('queue.history'), require('queue.keys')
local RateLimit, Settings = require('queue.rate_limit'), require('queue.settings')
local Failing, Subscription = require('push.failing'), require('push.subscription')
local Sub, Topic = require('pubsub.sub'), require('pubsub.topic')
local Policy, Waiting = require('push.policy'), require('problems.waiting')
local LastRun, Retries = require('schedules.last_run'), require('problems.retries')
local Places, Report = require('keyed.places'), require('lib.report')
local DeadLetterTopic = require('problems.dead_letter_topic')
local Dead, Key = require('queue.dead'), require('queue.key')
local Totals = require('queue.totals')
local call, try, floor = redis.call, redis.pcall, math.floor

local WINDOW = 300              -- seconds of history that describe the present
local LONG_WINDOW = 3 * 3600    -- all that the history keeps by minute
local LONG_RETRY = 10           -- minutes of waiting, after which the example rules alert
local ENOUGH_ATTEMPTS = 10
local SAMPLE_COST = 256         -- for Context.spend()

-- How old (s) a sample must be to measure from it.  A backlog that has started to shrink
-- is reported sooner, or a recovery would still look like growth.
local GROWTH_BASE, SHRINK_BASE = 60, 5


local function push_facts(root, subscription)
    local health, succeeded_at, failed_at, class, status, message, is_unserved, is_retargeted
        = Subscription.health_of(root, subscription)

    return { url = subscription.url, is_paused = subscription.st == 'p',
             paused_by = Failing.paused_by(subscription),
             health = health, is_unserved = is_unserved, succeeded_at = succeeded_at,
             failed_at = failed_at, class = class, status = status, message = message,
             is_retargeted = is_retargeted,
             failing_since = Failing.failure_series(subscription) or 0,
             dropped_reports = { Policy.dropped_reports(root, subscription) },
             deliveries = tonumber(subscription.nd) or 0,
             failures = tonumber(subscription.ne) or 0 }
end


local function topic_name(plan)
    local id = call('HGET', Sub.sub(plan.root, plan.q), 't')

    return id and try('HMGET', Topic.topic(plan.root, id), 'name')[1]
end


-- A history expires while its project is unused, and the totals are then old.
local function is_in_use(plan, now)
    return call('EXISTS', Keys.sampling(plan.root)) == 1
           or now - (tonumber(call('HGET', plan.settings, 'ct')) or 0) * 1000 < Lib.DAY
end


local function add_attempts(attempts, counts)
    attempts.failed = attempts.failed + counts.failed_attempts
    attempts.total = attempts.total + counts.failed_attempts + counts.acknowledged
    attempts.dead_lettered = attempts.dead_lettered + counts.dead_lettered
end


local function add_samples(attempts, samples)
    for _, sample in ipairs(samples) do
        if attempts.total < ENOUGH_ATTEMPTS then
            add_attempts(attempts, sample)
        end
    end
end


-- Retries can wait for longer than WINDOW.  If no attempt has failed while they waited,
-- they were postponed.
local function add_earlier_attempts(attempts, plan, queue)
    local failed_at, is_known = History.failure_during_retries(plan)

    if failed_at then
        add_samples(attempts, select(2, History.latest(plan, queue, failed_at - WINDOW,
                                                       queue.now)))
    end

    if attempts.total == 0 and (failed_at or not is_known) then
        add_attempts(attempts, queue)
    end
end


-- The attempts of the current minute.  If there are fewer than ENOUGH_ATTEMPTS, it adds up to
-- five earlier minutes.  While failed jobs wait for a retry, older attempts count too.
local function latest_attempts(plan, queue, since_sample, samples)
    local attempts = { failed = 0, total = 0, dead_lettered = 0,
                       is_unsampled = not samples[1] }

    if queue.failed_attempts == 0
        or not samples[1] and queue.backlog == 0 and not is_in_use(plan, Context.now())
    then
        return attempts
    end

    add_attempts(attempts, since_sample)
    add_samples(attempts, samples)

    if attempts.total == 0 and queue.retrying > 0 then
        add_earlier_attempts(attempts, plan, queue)
    end

    return attempts
end


local function add_trend(queue, samples)
    queue.grown = 0

    for _, sample in ipairs(samples) do
        local change, age = queue.backlog - sample.backlog, queue.now - sample.at

        if not queue.change_per_minute
            and age >= (change < 0 and SHRINK_BASE or GROWTH_BASE)
        then
            queue.change_per_minute = 60 * change / age
        end

        queue.grown, queue.grown_seconds = change, age
    end
end


local function count_minutes(samples, field)
    local minutes = 0

    for _, sample in ipairs(samples) do
        minutes = minutes + (sample[field] > 0 and 1 or 0)
    end

    return minutes
end


local function add_activity(queue, since_sample, samples)
    queue.ended_attempts = since_sample.acknowledged + since_sample.failed_attempts
    queue.stayed_visible = samples[2] and samples[1].visible > 0 and samples[2].visible > 0
    queue.has_just_failed = since_sample.failed_attempts > 0
    queue.retrying_minutes = count_minutes(samples, 'retrying')

    for _, sample in ipairs(samples) do
        queue.ended_attempts = queue.ended_attempts + sample.acknowledged + sample.failed_attempts
    end
end


-- A damaged record must not hide the queue's other problems.
local function ask(question, ...)
    return (select(2, Report.attempt(question, ...)))
end


local function has_dead_letters(plan)
    local target = plan.dlq ~= '' and Dead.dead_letter_queue(plan)

    return target and (target.fifo and tonumber(call('HGET', target.hot, 'n'))
                       or call('XLEN', target[Key.messages]) + call('XLEN', target[Key.delayed])) > 0
end


local function long_window_start(queue)
    return queue.now - math.min(queue.oldest_age, LONG_WINDOW)
end


-- Whether a job may have succeeded since the oldest one was sent, within LONG_WINDOW.
local function has_progress(plan, queue)
    local since = long_window_start(queue)
    local since_sample, samples = History.latest(plan, queue, since - WINDOW, queue.now)

    Context.spend(#samples * SAMPLE_COST)

    for _, sample in ipairs(samples) do
        -- A sample can be taken late in its minute, and so after the send.
        if sample.acknowledged > 0 and sample.at > since - (sample.backlog > 0 and 60 or 0) then
            return true
        end
    end

    -- The first minute of a history can lack its point.
    local starts_later = queue.oldest_age < LONG_WINDOW and samples[1]
                         and samples[#samples].at > since + 60

    return (starts_later and queue or since_sample).acknowledged > 0
end


-- Adds the other facts to the result of Estimate.counts() or Count.of(), and returns it.
-- subscription is the record of its push subscription, if it has one.  Times are in
-- seconds.
function Facts.read(plan, queue, subscription)
    local now, since_sample, samples, minutes_since, wait = Context.now(), queue, {}, nil, nil
    local expired_at, dropped_at, forwarded_at, max_backlog, packed_options, cursor,
          batched, unrecorded_at, deleted, scheduled, first_place, redrive_mark
        = unpack(call('HMGET', plan.hot, 'xt', 'dr', 'dt', 'mx', 'op', 'cur', 'nb', 'fz',
                      'rd', 'sc', 'pd', 'rv'))
    local options = Settings.options(packed_options)

    queue.id, queue.topic = plan.q, plan.sub and topic_name(plan) or ''
    queue.now = floor(now / 1000)
    queue.is_fifo, queue.is_paused = plan.fifo, options.is_paused
    queue.is_held_by_rate = options.rate and RateLimit.is_holding(plan.root, plan.q)
    queue.has_group_limit = plan.fifo or options.max_per_group > 0
    queue.backlog = queue.visible + queue.in_flight
    queue.max_backlog = tonumber(max_backlog) or 0
    queue.last_expired = queue.expired > 0 and tonumber(expired_at) or 0
    queue.last_dropped = tonumber(dropped_at) or 0
    queue.last_unrecorded = tonumber(unrecorded_at) or 0
    queue.is_subscription = plan.sub
    queue.dead_letter_topic = plan.sub and ask(DeadLetterTopic.inspect, plan)
    queue.last_forwarded = tonumber(forwarded_at) or 0
    queue.sources = queue.sources
                    or tonumber(try('HGET', Keys.sources(plan.root), plan.q)) or 0
    queue.is_redriven = redrive_mark        -- and no attempt has failed since
        and redrive_mark == Totals.failure_mark(plan, Lib.text(queue.failed_attempts))
    queue.push = subscription and push_facts(plan.root, subscription)

    if not plan.sub and queue.backlog + queue.failed_attempts > 0 then
        since_sample, samples, minutes_since
            = History.latest(plan, queue, queue.now - WINDOW, queue.now)
    end

    queue.attempts = latest_attempts(plan, queue, since_sample, samples)
    add_trend(queue, samples)
    add_activity(queue, since_sample, samples)

    -- A replacement, which counts as a deletion, restarts a job's age.  Beside scheduled
    -- messages, so does postponing: see queue/delay.lua.
    queue.can_age_restart = not plan.fifo and (deleted or scheduled)

    local is_slow = queue.stayed_visible
                    and (queue.visible > queue.ended_attempts or Places.has_grouped(first_place))

    queue.key_wait = deleted and is_slow and not plan.fifo and Waiting.longest_of_keys(plan) or 0

    -- A long attempt must not end the alert that its wait has raised.
    queue.may_run_retry = minutes_since and queue.in_flight > queue.retrying
                          and queue.oldest_age >= LONG_RETRY * 60
                          and minutes_since(long_window_start(queue)).retrying >= LONG_RETRY

    function queue.failing_minutes(seconds)
        return minutes_since and minutes_since(queue.now - seconds).failing or 0
    end

    -- These take several commands, and few queues need them.
    function queue.repeated_failures(times) return ask(Retries.count_repeated, plan, times) or 0 end
    function queue.running_failures(times) return ask(Retries.count_running, plan, times) or 0 end
    function queue.lacks_handler(age) return ask(Retries.lack_handler, plan, age) end
    function queue.has_dead_letters() return ask(has_dead_letters, plan) end
    function queue.has_workers() return call('EXISTS', Keys.workers(plan.root, plan.q)) == 1 end

    function queue.runs_only_first_attempts()
        return queue.in_flight == 0 or ask(Retries.are_first_attempts, plan, queue.in_flight)
    end

    function queue.failing_schedule(times)
        return ask(Retries.failing_schedule, plan, times, queue.may_run_retry)
    end

    function queue.has_progress()
        return count_minutes(samples, 'acknowledged') > 0 or has_progress(plan, queue)
    end

    function queue.blocked_schedule(seconds)
        return LastRun.find_blocked(plan, seconds)
    end

    function queue.longest_wait()
        wait = wait or Waiting.longest(plan, queue, cursor or '0-0', batched)

        return math.max(wait, queue.key_wait)
    end

    return queue
end
