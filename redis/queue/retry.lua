-- What happens between a message's attempts: the delay of the queue's retry
-- policy, the record of a failure, and the wait for the retry.
--
-- A lease is a group of Receipt.move_run().  These members concern retries:
--
--     delays           the retry policy (seconds), if it applies
--     needs_backoff    without a policy, the default delays apply
--     has_failed       the delivery failed, so the wait starts now
--     reason           its packed reason, if any
--     is_uncharged     memory is short, so that reason must be admitted here
--     is_fatal         the worker dead-letters the message
--     is_unattempted   the delivery ends without using a receive
--     max_ms           its ms grow fourfold with each receive, up to this
--     on_final         if a last attempt has failed, or a wait starts now and would
--                      end after the expiry, the message is dead-lettered now, and
--                      on_final(id) is called
--     failures         set here: how many failed attempts it has recorded

local Retry = ...
local Fifo, Lib = require('fifo.fifo'), require('lib.lib')
local Key, Reason = require('queue.key'), require('queue.reason')
local RetryPolicy, TokenField = require('retries.policy'), require('queue.token_field')
local Dead = require('queue.dead')
local Overrun = require('queue.overrun')
local call, min = redis.call, math.min


-- How many ms a Pub/Sub retry policy adds to the visibility timeout of a
-- message that was received count times.
function Retry.backoff(queue, count)
    return queue.low_backoff
           and min(queue.low_backoff * 2 ^ min(count - 1, 30),
                   queue.high_backoff)
           or 0
end


-- In how many ms from now the visibility of a message ends that a group g is to
-- move, which was received count times: of Pub/Sub later by the backoff, unless
-- it goes to the dead letters.
function Retry.delay_of(p, g, count)
    if g.max_ms then
        return min(g.ms * 4 ^ min(count - 1, 10), g.max_ms)
    end

    if not g.backs_off or (g.dead and count >= p.mrc) then
        return g.ms
    end

    return g.ms + Retry.backoff(p, count)
end


-- Whether a lease changes more than deadlines, which a batch cannot record.
function Retry.changes_records(lease)
    return lease.delays or lease.has_failed or lease.is_fatal
           or lease.is_unattempted or lease.progress
end


function Retry.expires_by(queue, id, time)
    local value = queue.fifo and call('HGET', queue[Key.fifo_messages], id)
    local sent = value and Fifo.head(value) or not queue.fifo and Lib.sent(id)

    return sent and sent + queue.ret <= time
end


-- Sets the wait for the next attempt, and returns the message's deadline.  The
-- last attempt has no retry, and so neither a delay nor a wait.
local function plan_retry(queue, lease, id, field, count, ends, now)
    local is_last = queue.mrc > 0 and count >= queue.mrc
    local start = (lease.has_failed or lease.is_unattempted) and now or ends
    local due = (is_last or lease.is_unattempted) and ends
                or RetryPolicy.due_time(lease.delays, count, ends)

    if field.is_final
        or is_last and lease.has_failed and lease.on_final
           and Dead.dead_letter_queue(queue)
        or due > start and queue.mrc > 0 and (lease.delays or lease.on_final)
           and Retry.expires_by(queue, id, due)
    then
        field.is_final = not is_last

        if lease.on_final then
            lease.on_final(id)
        end

        return start
    end

    if due > start and not is_last then
        field.start, field.due = start, due
    end

    return due
end


-- Applies a lease to a delivery, which has token (its token field), count and
-- first.  ends is when the lease's visibility timeout ends.  Returns the
-- message's deadline.
function Retry.apply(queue, lease, id, delivery, ends, now)
    local field, deadline = TokenField.parse(delivery.token), ends
    local was_counted = TokenField.has_own_failure(field)

    field.start = nil
    field.is_final = not lease.is_fatal
                     and Overrun.stays_final(queue, id, delivery.token, delivery.count)

    if lease.reason and (not lease.is_uncharged
                         or Reason.admit(queue, lease.reason, field.failure))
    then
        field.failure, field.is_earlier = lease.reason, false

    elseif lease.reason and lease.has_failed
        or lease.is_fatal and field.failure == Reason.UNKNOWN
    then
        -- Without a failure of its own, the delivery would count as a timeout.
        field.failure, field.is_earlier = Reason.UNKNOWN, false

    elseif lease.is_unattempted and lease.ms > 0 and Reason.is_missing_handler(field.failure) then
        -- The job's own handler postpones it now, which must not look like no_handler.
        field.failure = nil
    end

    if lease.is_fatal then
        field.token, field.failure = '', field.failure or Reason.UNKNOWN

    else
        if lease.is_unattempted then    -- the 12-hour cap ends with the delivery
            field.token, field.is_earlier = TokenField.NOBODY, true
            delivery.count, ends = delivery.count - 1, now + lease.ms
            delivery.first = delivery.count > 0 and delivery.first or '0'
        end

        deadline = plan_retry(queue, lease, id, field, delivery.count, ends, now)
    end

    if not was_counted and TokenField.has_own_failure(field) then
        lease.failures = (lease.failures or 0) + 1
    end

    delivery.token = TokenField.format(field)

    return deadline
end


-- Returns when a message's wait for a retry started, or nothing if it does not
-- wait.  field is its parsed token field.
function Retry.waiting_since(field, deadline, now)
    return field.start and field.due == deadline and now < deadline
           and field.start <= now and field.start
end
