-- A subscription's retry policy (field rp) and rate limit (rl), in the forms of
-- ngx_queues_store_policy.h.  See "Rate limit" in docs/internals/push.md.
--
-- A claim takes a token only if it got messages.

local Policy = ...
local Context, Rate = require('lib.context'), require('lib.rate')
local Keys, Report = require('queue.keys'), require('lib.report')
local Records, Settings = require('queue.records'), require('queue.settings')
local match, ceil, max, min = string.match, math.ceil, math.max, math.min

local RECENT_DROP = 600     -- seconds


-- Whether a text may be stored in rp or rl.
function Policy.is_valid(field, text)
    return text == ''
           or field == 'rp' and (match(text, '^%d[%d,]* ?[%d,]*$')
                                 or match(text, '^%d[%d,]* [%d,]* %d+$')
                                 or match(text, '^%d[%d,]* [%d,]* %d* %d[%d,]*$'))
           or field == 'rl' and Rate.parse(text)
end


-- Returns the fields and values that store a setting.  The last two words of a retry
-- policy go to pt and ao, and ao ends with a copy of rp.
function Policy.split_retry(field, text)
    if field ~= 'rp' then
        return field, text
    end

    local delays, pause_on, seconds, acknowledge_on =
        match(text, '^([^ ]*) ?([^ ]*) ?(%d*) ?([^ ]*)$')
    local policy = pause_on == '' and delays or delays .. ' ' .. pause_on

    return 'rp', policy, 'pt', seconds,
           'ao', acknowledge_on == '' and '' or acknowledge_on .. ' ' .. policy
end


-- The reverse.  pt and ao can be absent, or left over from a policy that was replaced or
-- removed.  A leftover ao would discard messages, so it applies only to the rp that it quotes.
function Policy.join_retry(subscription)
    local policy, suffix = subscription.rp, subscription.pt or ''
    local acknowledge_on, quoted_policy = match(subscription.ao or '', '^([^ ]+) (.+)$')

    if quoted_policy == policy then
        suffix = suffix .. ' ' .. acknowledge_on
    end

    if policy == '' or suffix == '' then
        return policy
    end

    return policy .. (match(policy, ' ') and ' ' or '  ') .. suffix
end


-- Returns in how many ms the rate limit allows a request, or 0.
function Policy.rate_wait(root, subscription, now)
    local rate = Rate.parse(subscription.rl)

    if not rate then
        Report.fail('DAMAGED', 'The rate limit of subscription qsb_'
                    .. subscription.k .. ' is malformed. Set it again.')
    end

    subscription.rate = rate
    subscription.full_at = Rate.read(Keys.subscription(root, subscription.k), rate, now)

    return max(0, ceil(Rate.token_at(rate, subscription.full_at) / 1000 - now))
end


-- Counts a request that Policy.rate_wait() has just allowed.
function Policy.count_request(root, subscription)
    Rate.take(Keys.subscription(root, subscription.k), subscription.rate,
              subscription.full_at, 1)
end


-- Takes back a request that was counted, but not made.
function Policy.refund_request(root, subscription)
    local rate = Rate.parse(subscription.rl)

    if rate then
        Rate.refund(Keys.subscription(root, subscription.k), rate, 1)
    end
end


-- Returns when (seconds) the backoff after a failure (na) and the rate limit
-- allow the next attempt, or 0 if neither delays it.
function Policy.next_attempt(subscription)
    local now, rate = Context.now(), Rate.parse(subscription.rl)
    local due = subscription.fl == '1' and tonumber(subscription.na) or 0

    if rate then
        local full_at = min(tonumber(subscription.rt) or 0, now * 1000 + rate.capacity)

        due = max(due, Rate.token_at(rate, full_at) / 1000)
    end

    return due > now and subscription.st ~= 'p' and ceil(due / 1000) or 0
end


-- Returns a sentence if reports are dropped (see push/reports.lua), and advice.
function Policy.dropped_reports(root, subscription)
    if subscription.rq == '' then
        return
    end

    local is_readable, queue = pcall(Records.find_plan, root, subscription.rq)

    if is_readable and not queue then
        return 'Delivery reports are dropped, because the report queue was deleted.',
               "Set the subscription's report queue again, or remove it."
    end

    local time, cause = match(subscription.rd or '', '^(%d+) (.-)%.?$')

    if time and math.abs(Context.now() / 1000 - time) < RECENT_DROP then
        return 'Delivery reports were dropped in the last 10 minutes: ' .. cause .. '.',
               'Consume the reports, or raise the limit. Deliveries continue.'
    end
end


-- Returns a subscription's warning, or an empty string.  queue_settings has the
-- field rl of its queue, if that is stored.
function Policy.warning(root, subscription, queue_settings)
    local queue = subscription.rp ~= '' and Keys.load_plan(root, subscription.q)
    local warning = queue and Settings.retention_warning(
        match(subscription.rp, '^[^ ]*'), queue.mrc, queue.ret / 1000)

    warning = Settings.add_rate_warning(warning or '', (queue_settings.rl or '') ~= '')

    local dropped = Policy.dropped_reports(root, subscription)

    if dropped then
        warning = warning == '' and dropped or dropped .. ' ' .. warning
    end

    return warning
end
