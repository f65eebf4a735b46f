-- Settles a delivery whose response is the reply to its message.

local PushReply = ...
local Report, Delivery = require('lib.report'), require('push.delivery')
local Dead = require('queue.dead')
local Failure, Receipt = require('queue.failure'), require('queue.receipt')
local ReplyCalls = require('replies.calls')
local StoredReply = require('replies.stored')
local gsub, match = string.gsub, string.match


-- Removes a message whose rejection no sender has seen.  A retry would repeat the
-- request, so it becomes a dead letter even beyond that queue's max_backlog.
-- Returns whether it has left the queue.
local function reject(queue, delivery, place, now)
    local reason = gsub(delivery.outcome, '^%-(%S+ %d+) ', '%1: ')

    if queue.mrc > 0 and Dead.dead_letter_queue(queue) then
        return Failure.report(queue.root, { delivery.q, delivery.gen, delivery.token,
                                            '', reason, place }) == '1'
    end

    if Delivery.acked(queue.root, { delivery.q, delivery.gen, delivery.token,
                                    place }, now) ~= 1
    then
        return false
    end

    Report.notice(queue, 'has no dead-letter queue, so it removed a request '
                  .. 'that the application rejected after its client had '
                  .. 'stopped waiting', match(reason, '^[^:]*'))

    return true
end


-- Replaces Delivery.finish().
local function finish(text, root, delivery, failed, now)
    local queue = Receipt.open(root, delivery.q, delivery.gen, now)

    if not queue then
        return 0
    end

    if ReplyCalls.is_too_large(queue, text) then
        text = StoredReply.TOO_LARGE
    end

    local rejected = failed[1] and failed[1].text
    local message = ReplyCalls.read_message(queue, rejected or delivery.ok)
    local acknowledged = rejected and 0 or Delivery.finish(root, delivery, failed, now)

    if acknowledged == 1 or rejected and reject(queue, delivery, rejected, now) then
        ReplyCalls.store_reply(queue.root, message, text)
    end

    return acknowledged
end


-- push_reply: push_settle for one message, after the stored form of the response,
-- which is empty if it was too large.  The message gets it as its reply, and is
-- never retried: a failed one is dead-lettered if possible.
-- Cost: that of push_settle, and the size of the message and the reply.
function PushReply.push_reply(root, args)
    local text = table.remove(args, 1)

    if not text then
        return Report.wrong('push_reply')
    end

    return Delivery.push_settle(root, args, function(...)
        return finish(text, ...)
    end)
end
