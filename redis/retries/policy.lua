-- A queue's retry policy, as the receives of standard queues apply it: the delay
-- is part of the deadline that they write.
--
-- A batch has one deadline, so it gets its delays when it is split.  Older nodes
-- leave no room for a mark in its record.  So a batch of a pull receive ends 1 ms
-- early, which no timeout in whole seconds does.
--
-- Push deliveries ignore the policy, which is why a batch needs that mark.  A
-- FIFO queue instead follows its receive with a visibility change in the same
-- call.  Queues without a policy pay only for reading the state field op.

local RetryPolicy = ...
local Lib, Settings = require('lib.lib'), require('queue.settings')
local Keys, TokenField = require('queue.keys'), require('queue.token_field')
local floor, min, random = math.floor, math.min, math.random

RetryPolicy.EARLY = 1           -- ms

local JITTER = 0.2


-- The ms between a message's attempt with this number and the next.
function RetryPolicy.delay(delays, count)
    if not delays or count == 0 then
        return 0
    end

    return floor(delays[min(count, #delays)] * 1000
                 * (1 + JITTER * (2 * random() - 1)))
end


-- Returns the token field and the deadline of a delivery whose visibility timeout
-- ends at a time.  The last attempt has no retry.  Nor has a message that would
-- expire before it, if it can be dead-lettered instead.
function RetryPolicy.apply(queue, delays, id, field, count, ends)
    if queue.mrc > 0 and count >= queue.mrc then
        return field, ends
    end

    local due = ends + RetryPolicy.delay(delays, count)

    if queue.mrc > 0 and Lib.sent(id) + queue.ret <= due then
        return TokenField.with_final(field), ends
    end

    return TokenField.with_wait(field, ends, due), due
end


-- Has maintenance come when a visibility timeout ends, as it does anyway in a
-- queue with a dead-letter queue.
function RetryPolicy.watch(queue, ends)
    if queue.mrc == 0 then
        Keys.due(queue, ends)
    end
end


-- Returns the delays for a batch with this receive time and deadline, if any, and
-- the end of its visibility timeout.
function RetryPolicy.of_batch(queue, received, deadline)
    if queue.sub or (deadline + RetryPolicy.EARLY - received) % 1000 ~= 0 then
        return nil, deadline
    end

    return Settings.read_options(queue.hot).retry_delays, deadline + RetryPolicy.EARLY
end
