-- Smaller batches for an endpoint that is too slow for whole ones.
--
-- After a batch has timed out, deliveries have one message.  Each success then sets the
-- size to what the endpoint handles in half of the timeout.  An endpoint that handles a
-- batch concurrently needs as long for one message as for all, and only a whole batch shows
-- that.  So now and then, one is a trial.
--
-- The record's field cb has the size and the time (ms) of the next trial.  It exists only
-- during a reduction, and so do the members reduced and trial_at of a subscription.

local BatchSize = ...
local Lib, Probe = require('lib.lib'), require('push.probe')
local Keys, Receive = require('queue.keys'), require('queue.receive')
local Reply, State = require('queue.reply'), require('queue.state')
local call, find, floor, max, min = redis.call, string.find, math.floor, math.max, math.min

local TRIAL_INTERVAL = 5        -- timeouts


function BatchSize.read(subscription, field)
    local size, trial_at = string.match(field, '^(%d+) (%d+)$')

    subscription.reduced = size and min(tonumber(size), tonumber(subscription.bs))
    subscription.trial_at = tonumber(trial_at)
end


local function trial_interval(subscription)
    return TRIAL_INTERVAL * subscription.to * 1000
end


local function reduce(subscription, size, trial_at)
    subscription.reduced, subscription.trial_at = size, trial_at
    call('HSET', Keys.subscription(subscription.root, subscription.k), 'cb',
         size .. ' ' .. Lib.text(trial_at))
end


-- A gateway in front of the endpoint reports its own timeout as 504.  A lone message's
-- timeout says nothing about the size, unless the endpoint is known to be slow.
function BatchSize.failed(subscription, outcome, count, now)
    if (count > 1 or subscription.reduced)
        and (find(outcome, '^%-timeout ') or find(outcome, '^%-http 504 '))
    then
        local started = now - subscription.to * 1000

        reduce(subscription, 1, subscription.trial_at or started + trial_interval(subscription))
    end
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
function BatchSize.receive(subscription, queue, fields, token, visibility, now)
    local size, whole, reply = subscription.reduced, tonumber(subscription.bs), nil
    local wait, next_trial = subscription.trial_at - now, nil

    -- The wait is too long if the clock has gone back.
    if wait <= 0 or wait > trial_interval(subscription) then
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
        next_trial = now + trial_interval(subscription)
    end

    if next_trial then
        reduce(subscription, subscription.reduced, next_trial)
    end

    return reply
end
