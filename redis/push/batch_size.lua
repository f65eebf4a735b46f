-- Smaller batches for an endpoint that is too slow for whole ones.
--
-- After a batch has timed out, deliveries have one message.  Each success then sets the
-- size to what the endpoint handles in half of the timeout.  An endpoint that handles a
-- batch concurrently needs as long for one message as for all, and only a whole batch shows
-- that.  So now and then, one is a trial.  A trial that times out repeats its messages, so
-- the interval then grows.
--
-- The record's field cb exists only during a reduction.  It has these members of a subscription:
--
--     reduced          the size
--     trial_at         when (ms) the next trial is due
--     trial_interval   in timeouts
--     trial_token      of the last trial, or 0

local BatchSize = ...
local Lib, Probe = require('lib.lib'), require('push.probe')
local Keys, Receive = require('queue.keys'), require('queue.receive')
local Reply, State = require('queue.reply'), require('queue.state')
local call, find, floor, max, min = redis.call, string.find, math.floor, math.max, math.min

local FIRST_INTERVAL, LONGEST_INTERVAL = 5, 320     -- timeouts
local INTERVAL_GROWTH = 4


function BatchSize.read(subscription, field)
    local size, trial_at, interval, token = string.match(field, '^(%d+) (%d+) (%d+) (%d+)$')

    subscription.reduced = size and min(tonumber(size), tonumber(subscription.bs))
    subscription.trial_at, subscription.trial_interval = tonumber(trial_at), tonumber(interval)
    subscription.trial_token = token
end


local function interval_ms(subscription)
    return subscription.trial_interval * subscription.to * 1000
end


local function reduce(subscription, size, trial_at)
    subscription.reduced, subscription.trial_at = size, trial_at
    call('HSET', Keys.subscription(subscription.root, subscription.k), 'cb',
         size .. ' ' .. Lib.text(trial_at) .. ' ' .. subscription.trial_interval .. ' '
         .. subscription.trial_token)
end


-- A gateway in front of the endpoint reports its own timeout as 504.  A lone message's
-- timeout says nothing about the size, unless the endpoint is known to be slow.
function BatchSize.failed(subscription, outcome, token, count, now)
    if count == 1 and not subscription.reduced
        or not (find(outcome, '^%-timeout ') or find(outcome, '^%-http 504 '))
    then
        return
    end

    local started, trial_at = now - subscription.to * 1000, subscription.trial_at

    if not subscription.reduced then
        subscription.trial_interval, subscription.trial_token = FIRST_INTERVAL, '0'
        trial_at = started + interval_ms(subscription)

    elseif token == subscription.trial_token then
        subscription.trial_interval = min(INTERVAL_GROWTH * subscription.trial_interval,
                                          LONGEST_INTERVAL)
        trial_at = started + interval_ms(subscription)

    elseif count == 1 then      -- the endpoint hangs, so the failed trials show nothing
        subscription.trial_interval = FIRST_INTERVAL
        trial_at = min(trial_at, now + interval_ms(subscription))
    end

    reduce(subscription, 1, trial_at)
end


-- During a reduction, the endpoint has handled count messages in so many ms.
function BatchSize.succeeded(subscription, count, ms)
    local size = max(1, floor(count * subscription.to * 500 / max(ms, 1)))

    if max(size, count) < tonumber(subscription.bs) then
        reduce(subscription, size, subscription.trial_at)
    else
        subscription.reduced, subscription.trial_at = nil, nil
        call('HDEL', Keys.subscription(subscription.root, subscription.k), 'cb')
    end
end


-- Receives a batch during a reduction.  A trial may fail, so it takes retries only if
-- there is no untried message, and they have no last attempt.  One that is no larger than
-- usual is repeated after a timeout, because a trial at every claim would starve the retries.
-- If messages have only one attempt, a failed trial dead-letters them.  That risk is taken only
-- at the size one, because from two on a concurrent endpoint's batches can grow by themselves.
function BatchSize.receive(subscription, queue, fields, token, visibility, now)
    local size, whole, reply = subscription.reduced, tonumber(subscription.bs), nil
    local wait, next_trial = subscription.trial_at - now, nil

    -- The wait is too long if the clock has gone back.
    local is_due = wait <= 0 or wait > interval_ms(subscription)

    if is_due and queue.mrc == 1 and size > 1 then
        next_trial = now + interval_ms(subscription)

    elseif is_due then
        reply = Probe.receive_untried(queue, fields, whole, token, visibility, now)
        size = queue.mrc == 0 and whole or size

        if reply then
            next_trial = now + subscription.to * 1000
        else
            queue, fields = State.reread(queue)
        end
    end

    reply = reply or Receive.receive(queue, fields, size, token, visibility, 1, now)

    if not reply.err and #Reply.ids(queue, reply) > subscription.reduced then
        next_trial, subscription.trial_token = now + interval_ms(subscription), token
    end

    if next_trial then
        reduce(subscription, subscription.reduced, next_trial)
    end

    return reply
end
